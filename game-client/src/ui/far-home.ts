/** The warning before a player takes land that is at home in another region. */

import type { FarHome } from "../sites.ts";
import { grouped, text } from "../text/index.ts";
import { button, h } from "./dom.ts";

export function farHomeNote({ region, rttMs, hasNearer }: FarHome, showNearer?: () => void): HTMLElement {
  const says = rttMs === null ? text.homeUnreachable(region) : text.homeFar(region, grouped(Math.ceil(rttMs)));
  const nearer = hasNearer && showNearer && button(text.nearerLand, {}, showNearer);
  return h("p", { class: "far-home", role: "note" }, says, nearer);
}
