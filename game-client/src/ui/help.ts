/** The help: the rules and hints of this world, the keys, and the credits. */

import type { messages } from "@icefarm/sdk";
import { bySpeed, fastestHint, groundsOf, limitsOf } from "../hints.ts";
import { CREDITS, grouped, named, span, text } from "../text/index.ts";
import type { Seat } from "./account.ts";
import { button, h } from "./dom.ts";
import { says } from "./help-words.ts";

/** A crop is worth sowing before a break if it takes this long, in milliseconds. */
const LONG_MS = 3_600_000;
/** The crop that takes about a night is suggested, in milliseconds. */
const NIGHT_MS = 8 * 3_600_000;

/** `buttons` lead to the player's account, which has no room elsewhere on a phone. */
export function showHelp({ game: { rules }, dialog }: Seat, buttons: readonly HTMLElement[]): void {
  const list = (lines: readonly string[]) => h("ul", {}, ...lines.map((line) => h("li", {}, line)));
  const hints = rules ? hintsOf(rules) : [];
  dialog.replaceChildren(
    h("h2", {}, text.help),
    buttons.length > 0 ? h("div", { class: "buttons" }, ...buttons) : "",
    rules ? list(rulesOf(rules)) : "",
    ...(hints.length > 0 ? [h("h3", {}, says.hints), list(hints)] : []),
    matchMedia("(any-hover: hover)").matches ? h("p", {}, text.keys) : "",
    h("p", { class: "aside" }, CREDITS),
    h("p", { class: "aside" }, h("a", { href: "./console" }, says.operators)),
    button(text.close, { autofocus: true }, () => dialog.close()),
  );
  dialog.showModal();
  // The focus is on the last button, but reading begins at the top.
  dialog.scrollTop = 0;
}

/** The hints of a world, from its theme or else from its rule book. */
export function hintsOf(rules: messages.Rules): string[] {
  const own = rules.theme?.hints ?? [];
  if (own.length > 0) return own;
  const misses = (crop: messages.CropEntry) => Math.abs(crop.ripens_after_ms - NIGHT_MS);
  const long = bySpeed(rules)
    .filter(({ ripens_after_ms }) => ripens_after_ms >= LONG_MS)
    .sort((one, other) => misses(one) - misses(other));
  const beforeBed = (crop: messages.CropEntry) =>
    text.beforeBed(named(crop.name), span(crop.ripens_after_ms), groundsOf(crop)) +
    (crop.needs === undefined ? "" : ` ${text.needsBuilding(named(crop.needs))}.`);
  return [...fastestHint(rules), ...long.slice(0, 1).map(beforeBed)];
}

/** The rules of a world. */
export function rulesOf(rules: messages.Rules): string[] {
  return [
    ...(rules.camps ? [text.campRule] : []),
    ...text.rules(grouped(rules.fields_per_chunk)),
    ...(rules.crops.some(({ needs }) => needs) ? [says.needsRule] : []),
    ...(rules.helping ? [says.helpRule] : []),
    ...(rules.orders ? [says.ordersRule] : []),
    ...limitsOf(rules),
  ];
}
