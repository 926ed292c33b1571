/** Picks the drawings that the page uses out of the icon collection, as one module: `virtual:drawings`. */

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import type { Plugin } from "vite";
import { DRAWN, type Drawn } from "../src/art/names.ts";

interface Collection {
  readonly icons: Readonly<
    Record<string, { readonly body: string; readonly width?: number; readonly height?: number }>
  >;
  readonly width?: number;
  readonly height?: number;
}

const MODULE = "virtual:drawings";

export function drawings(): Plugin {
  return {
    name: "drawings",
    resolveId: (id) => (id === MODULE ? `\0${MODULE}` : undefined),
    load: (id) => (id === `\0${MODULE}` ? source() : undefined),
  };
}

function svg(width: number, height: number, body: string): string {
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">${body}</svg>`;
}

function source(): string {
  const require = createRequire(import.meta.url);
  const file = require.resolve("@iconify-json/fluent-emoji-flat/icons.json");
  const collection = JSON.parse(readFileSync(file, "utf8")) as Collection;
  const drawn = (drawing: Drawn): string => {
    if (drawing.from === "here") return svg(32, 32, drawing.body);
    const icon = collection.icons[drawing.icon];
    if (!icon) throw new Error(`${drawing.from} has no ${drawing.icon}`);
    const [width, height] = [icon.width ?? collection.width ?? 16, icon.height ?? collection.height ?? 16];
    return svg(width, height, icon.body);
  };
  const all = Object.fromEntries(Object.entries(DRAWN).map(([name, drawing]) => [name, drawn(drawing)]));
  return `export const drawings = ${JSON.stringify(all)};`;
}
