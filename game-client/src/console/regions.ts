/** The regions in which the nodes stand, and how far they are apart. */

import type { messages } from "@icefarm/sdk";
import { h } from "../ui/dom.ts";

/** A table of the regions, or nothing if there is only one. */
export function regionTable({ regions }: messages.Regions): HTMLElement | undefined {
  if (regions.length < 2) return undefined;
  const names = regions.map(({ region }) => region);
  const head = ["Region", "Leads", "Home of", "Remote copies", "Standbys for readers", ...names].map((name) =>
    h("th", { scope: "col" }, name),
  );
  const rows = regions.map(({ region, leads, homes, standbys, rtt_ms }) => {
    const far = names.map((name) => {
      const ms = rtt_ms[name];
      return h("td", {}, name === region ? "–" : ms === undefined ? "?" : `${Math.round(ms)} ms`);
    });
    return h(
      "tr",
      {},
      h("th", { scope: "row" }, region),
      h("td", {}, String(leads)),
      h("td", {}, String(homes)),
      h("td", {}, String(standbys?.remote_copies ?? "?")),
      h("td", {}, standbys ? `${standbys.for_readers} of ${standbys.budget}` : "?"),
      ...far,
    );
  });
  return h("table", {}, h("thead", {}, h("tr", {}, ...head)), h("tbody", {}, ...rows));
}
