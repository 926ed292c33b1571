/** The audit log: what operators and services have done, a page at a time. */

import type { messages } from "@icefarm/sdk";
import { button, byId, h } from "../ui/dom.ts";
import { service } from "./service.ts";

/** The number of entries on a page. */
const PAGE = 20;

const root = byId("log", HTMLElement);
const filter = byId("log-player", HTMLInputElement);
/** Counts requests, so that an answer that a later one has overtaken is dropped. */
let asked = 0;

byId("log-filter", HTMLFormElement).addEventListener("submit", (event) => {
  event.preventDefault();
  void showLog();
});

/** Shows the page after the last of `cursors`, which has one for each newer page. */
export async function showLog(cursors: readonly string[] = [], player = filter.value.trim()): Promise<void> {
  asked += 1;
  const turn = asked;
  const page = await service()
    .audit({ player: player || undefined, before: cursors.at(-1), limit: PAGE })
    .catch((error: Error) => error);
  if (turn !== asked) return;
  if (page instanceof Error) {
    root.replaceChildren(h("p", { class: "problem" }, page.message));
    return;
  }
  const { entries, next } = page;
  const head = ["When", "Who", "What", "Player", "Why"].map((name) => h("th", { scope: "col" }, name));
  const turnTo = (label: string, to: readonly string[], disabled: boolean) =>
    button(label, { disabled }, () => void showLog(to, player));
  const pager = [
    turnTo("Newer", cursors.slice(0, -1), cursors.length === 0),
    turnTo("Older", [...cursors, next ?? ""], next === null),
  ];
  const hadFocus = root.contains(document.activeElement);
  root.replaceChildren(
    entries.length === 0
      ? h("p", { class: "aside" }, "No entries.")
      : h("table", {}, h("thead", {}, h("tr", {}, ...head)), h("tbody", {}, ...entries.map(row))),
    h("div", { class: "buttons" }, ...pager),
  );
  if (hadFocus) pager.findLast(({ disabled }) => !disabled)?.focus();
}

function row({
  time_ms,
  role,
  actor,
  token_id,
  action,
  detail,
  player,
  key,
  reason,
  rejected,
}: messages.AuditEntry): HTMLElement {
  return h(
    "tr",
    {},
    h("td", {}, new Date(time_ms).toLocaleString()),
    h("td", {}, actor === null ? role : `${role} ${actor}`, h("small", {}, `token ${token_id}`)),
    h(
      "td",
      {},
      h("b", {}, action),
      ` ${detail}`,
      key !== null && h("small", {}, `key ${key}`),
      rejected !== null && h("small", { class: "problem" }, `rejected: ${rejected}`),
    ),
    h("td", {}, player ?? ""),
    h("td", {}, reason ?? ""),
  );
}
