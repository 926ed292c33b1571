/** The help: the rules and hints of this world, the keys, and the credits. */

import { hintsOf, rulesOf } from "../hints.ts";
import { CREDITS, text } from "../text/index.ts";
import type { Seat } from "./account.ts";
import { button, h } from "./dom.ts";

/** `buttons` lead to the player's account, which has no room elsewhere on a phone. */
export function showHelp({ game: { rules }, dialog }: Seat, buttons: readonly HTMLElement[]): void {
  const list = (lines: readonly string[]) => h("ul", {}, ...lines.map((line) => h("li", {}, line)));
  const hints = rules ? hintsOf(rules) : [];
  dialog.replaceChildren(
    h("h2", {}, text.help),
    buttons.length > 0 ? h("div", { class: "buttons" }, ...buttons) : "",
    rules ? list(rulesOf(rules)) : "",
    ...(hints.length > 0 ? [h("h3", {}, text.hints), list(hints)] : []),
    matchMedia("(any-hover: hover)").matches ? h("p", {}, text.keys) : "",
    h("p", { class: "aside" }, CREDITS),
    h("p", { class: "aside" }, h("a", { href: "./console" }, text.operators)),
    button(text.close, { autofocus: true }, () => dialog.close()),
  );
  dialog.showModal();
  // The focus is on the last button, but reading begins at the top.
  dialog.scrollTop = 0;
}
