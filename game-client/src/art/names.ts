/**
 * Maps names to drawings. The rule book names the characters, crops and buildings; one without a drawing here is shown by its glyph. Fluent
 * Emoji Flat: Microsoft, MIT. Game-icons: game-icons.net (Delapouite, Lorc, Caro Asercion), CC BY 3.0; the page credits them.
 */

export type Drawn =
  | { readonly from: "fluent-emoji-flat"; readonly icon: string }
  | { readonly from: "game-icons"; readonly icon: string; readonly colour: string }
  /** The content of an SVG that is 32 units wide and high, for what neither collection has. */
  | { readonly from: "here"; readonly body: string };

const flat = (icon: string): Drawn => ({ from: "fluent-emoji-flat", icon });
const line = (icon: string, colour: string): Drawn => ({ from: "game-icons", icon, colour });
const shapes = (...parts: readonly (readonly [fill: string, path: string])[]): Drawn => ({
  from: "here",
  body: parts.map(([fill, path]) => `<path fill="${fill}" d="${path}"/>`).join(""),
});
const oval = (x: number, y: number, rx: number, ry = rx) =>
  `M${x - rx} ${y}a${rx} ${ry} 0 1 0 ${2 * rx} 0a${rx} ${ry} 0 1 0 ${-2 * rx} 0z`;
const stone = (x: number, y: number, w: number, h: number) =>
  `M${x} ${y}l.6 ${1.5 - h}q${w / 2 - 0.6}-3 ${w - 1.2} 0l.6 ${h - 1.5}z`;

export const DRAWN: Readonly<Record<string, Drawn>> = {
  // Characters.
  mammoth: flat("mammoth"),
  sloth: flat("sloth"),
  squirrel: flat("chipmunk"),
  "sabre-tooth": flat("tiger"),
  "woolly-rhino": flat("rhinoceros"),
  "giant-beaver": flat("beaver"),
  "dire-wolf": flat("wolf"),
  "snow-owl": flat("owl"),
  // Crops.
  lichen: flat("herb"),
  "snow-moss": flat("four-leaf-clover"),
  "frost-berry": flat("blueberries"),
  "tundra-root": flat("carrot"),
  "cotton-grass": flat("sheaf-of-rice"),
  "pine-nut": flat("chestnut"),
  "ice-lily": flat("lotus"),
  oak: flat("deciduous-tree"),
  // Buildings.
  igloo: line("igloo", "#e8f4ff"),
  hut: flat("hut"),
  fence: line("wooden-fence", "#7a4f2a"),
  burrow: flat("hole"),
  totem: flat("moai"),
  "hot-spring": flat("hot-springs"),
  granary: line("granary", "#6b4524"),
  windbreak: shapes(
    ["#7d4533", "M6 22h2v7H6zM15 22h2v7h-2zM24 22h2v7h-2z"],
    ["#44911b", oval(7, 15, 4.8, 10) + oval(25, 15, 4.8, 10)],
    ["#86d72f", oval(16, 13.5, 5.2, 11.5)],
    ["#a56953", "M2 24.5h28v2H2z"],
  ),
  "bee-log": shapes(
    ["#a56953", "M6 10h16v18q-8 4-16 0z"],
    ["#7d4533", "M8 13h1.2v14H8zM19 13h1.2v14H19z"],
    ["#ffb02e", "M2.5 12 14 2l11.5 10z"],
    ["#321b41", oval(14, 20, 3, 3.6)],
    ["#aeddff", oval(23.5, 16.5, 2, 2.8) + oval(27, 16.5, 2, 2.8)],
    ["#fcd53f", oval(25.5, 21.5, 5, 3.6)],
    ["#321b41", "M23.4 18.2H25v6.6h-1.6zM26.6 18.1h1.6v6.8h-1.6z"],
  ),
  "stone-circle": shapes(
    ["#86b85a", oval(16, 22.5, 15, 7.5)],
    ["#7f7f8c", stone(2.5, 22, 5, 11) + stone(24.5, 22, 5, 11)],
    ["#636370", "M10 7h4v13h-4zM18 7h4v13h-4z"],
    ["#8f8f9c", "M8.5 3.5h15V8h-15z"],
    ["#b4acbc", stone(6.5, 28.5, 6, 10) + stone(19.5, 28.5, 6, 10)],
  ),
  camp: shapes(
    ["#7d4533", "M12 1.5l1.5-.7L20 13h-3zM20 1.5 18.5.8 12 13h3z"],
    ["#e39d59", "M16 6l14 23H2z"],
    ["#ca0b4a", "M11.7 13h8.6l1.8 3H9.9zM4.4 25h23.2l1.2 2H3.2z"],
    ["#321b41", "M16 17.5 21 29H11z"],
  ),
  // The land itself and the page.
  "land-pine": flat("evergreen-tree"),
  "land-rock": flat("rock"),
  seedling: flat("seedling"),
  acorn: flat("chestnut"),
  price: flat("label"),
};
