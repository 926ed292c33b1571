/** The warnings about clocks, keys and services, as `icefarm admin status` gives them. */

import type { messages } from "@icefarm/sdk";
import { byId, h } from "../ui/dom.ts";

const root = byId("warnings", HTMLElement);

/** Shows the warnings, or why there is no report. Returns the number of lines. */
export function drawWarnings(vitals: messages.Vitals | string): number {
  const lines =
    typeof vitals === "string"
      ? [h("li", {}, `The state of the services is unknown: ${vitals}`)]
      : vitals.warnings.map(({ problem, advice }) => h("li", {}, h("strong", {}, problem), ": ", ...withCode(advice)));
  const card = h("div", { class: "card" }, h("h2", {}, "Needs attention"), h("ul", {}, ...lines));

  if (lines.length === 0) root.replaceChildren();
  // Replacing the card would drop the selection of an operator who copies a command.
  else if (card.textContent !== root.textContent) root.replaceChildren(card);
  return lines.length;
}

/** Advice has its commands in backticks. */
function withCode(advice: string): (HTMLElement | string)[] {
  return advice.split("`").map((part, nth) => (nth % 2 === 1 ? h("code", {}, part) : part));
}
