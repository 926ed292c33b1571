/** The standalone gateways, as `icefarm admin gateways` lists them. */

import type { messages } from "@icefarm/sdk";
import { grouped } from "../text/index.ts";
import { byId, h } from "../ui/dom.ts";

const section = byId("gateways", HTMLElement);
const root = byId("gateway-list", HTMLElement);

/** Shows the gateways, or why there is no list. A cluster without any has no such section. */
export function drawGateways(answer: messages.Gateways | string): void {
  const failed = typeof answer === "string";
  const content = failed ? h("p", { class: "problem" }, `The gateways are unknown: ${answer}`) : table(answer.gateways);

  section.hidden = !failed && answer.gateways.length === 0;
  // Replacing the table would drop the selection of an operator who copies an address.
  if (content.textContent !== root.textContent) root.replaceChildren(content);
}

function table(gateways: readonly messages.Gateway[]): HTMLElement {
  const head = ["Name", "Address", "Region", "PID", "Sockets", "State"].map((name) => h("th", { scope: "col" }, name));
  const rows = gateways.map(({ name, http, region, pid, sockets, state }) =>
    h(
      "tr",
      {},
      h("th", { scope: "row" }, name),
      ...[http, region, String(pid), grouped(sockets)].map((value) => h("td", {}, value)),
      h("td", { class: state === "overloaded" && "problem" }, state),
    ),
  );
  return h("table", {}, h("thead", {}, h("tr", {}, ...head)), h("tbody", {}, ...rows));
}
