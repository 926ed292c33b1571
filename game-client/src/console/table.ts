/** Plain tables. */

import { h } from "../ui/dom.ts";

type Cell = Node | string;

/** A table with a heading for each column. */
export function table(head: readonly string[], rows: readonly (readonly Cell[])[]): HTMLElement {
  return h(
    "table",
    { class: "plain" },
    h("thead", {}, h("tr", {}, ...head.map((name) => h("th", { scope: "col" }, name)))),
    h("tbody", {}, ...rows.map((cells) => h("tr", {}, ...cells.map((cell) => h("td", {}, cell))))),
  );
}
