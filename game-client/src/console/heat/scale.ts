/** The colours, legends and axes that both pictures of heat share. */

import { grouped } from "../../text/index.ts";
import { h } from "../../ui/dom.ts";

/** From cold to hot, after Matplotlib's "inferno". It gets steadily lighter, so it can be read without telling hues apart. */
const RAMP = ["#2a1a5e", "#781c6d", "#cf4446", "#fb9b06", "#fcffa4"];

/** A label, at a part of an axis' length. */
export interface Tick {
  readonly at: number;
  readonly label: string;
}

/** The colour of `writes` on a scale up to `most`. By the square root, the warm stays visible beside the hot. */
export function colourOf(writes: number, most: number): string {
  const at = Math.sqrt(writes / most) * (RAMP.length - 1);
  const below = Math.min(RAMP.length - 2, Math.floor(at));
  const mixed = [1, 3, 5].map((digit) => {
    const channel = (nth: number) => Number.parseInt(RAMP[nth]?.slice(digit, digit + 2) ?? "", 16);
    return Math.round(channel(below) + (channel(below + 1) - channel(below)) * (at - below));
  });
  return `rgb(${mixed.join(" ")})`;
}

/** A rate in words: a small one has two digits. */
export function rate(perSecond: number): string {
  return grouped(perSecond < 10 ? Number(perSecond.toPrecision(2)) : Math.round(perSecond));
}

/** A part of a length, for CSS. */
export function percent(part: number): string {
  return `${part * 100}%`;
}

/** The labels along the bottom or the left of a picture. */
export function axis(along: "x" | "y", ticks: readonly Tick[]): HTMLElement {
  const labels = ticks.map(({ at, label }) => {
    const element = h("span", {}, label);
    // The security policy forbids the attribute `style`, but not the property.
    element.style[along === "x" ? "left" : "top"] = percent(at);
    return element;
  });
  return h("div", { class: `axis ${along}`, "aria-hidden": "true" }, ...labels);
}

/** Explains the colours of a scale up to `most` writes a second. */
export function legend(most: number): HTMLElement {
  const bar = h("div", { class: "ramp" });
  bar.style.background = `linear-gradient(to right, ${RAMP.join()})`;
  const ticks = [0, 0.25, 0.5, 0.75, 1].map((at) => ({ at, label: rate(at * at * most) }));
  return h("div", { class: "legend" }, h("span", {}, "Writes/s"), bar, axis("x", ticks));
}
