/** Draws the live audit: what each consistency level costs and buys, how long replicas take to converge, and false receipts. */

import type { messages } from "@icefarm/sdk";
import { grouped } from "../text/index.ts";
import { byId, h } from "../ui/dom.ts";
import { alarmText, duration, percent, scaleOf } from "./audit.ts";

type Scale = (ms: number) => number;
type Pair = { readonly region?: string; readonly leader_region?: string };

/** The alert lists this many false receipts. */
const ALARMS = 5;

const alarmsRoot = byId("alarms", HTMLElement);
const note = byId("audit-note", HTMLElement);
const pairLevel = byId("pair-level", HTMLSelectElement);
let latest: messages.Consistency | undefined;

/** Draws the audit, or says why there is none. An alert stays while the audit cannot be read. */
export function drawConsistency(audit: messages.Consistency | string): void {
  latest = typeof audit === "string" ? undefined : audit;
  const { levels = [], convergence = [], missing = [] } = latest ?? {};
  if (latest) drawAlarms(latest);
  const partial = missing.length > 0 ? `Without the samples of ${missing.join(", ")}: no answer.` : "";
  note.textContent = typeof audit === "string" ? `The audit cannot be read: ${audit}` : partial;
  byId("audit-empty", HTMLElement).hidden = !latest || levels.length > 0;
  const latency = scaleOf(levels.map((row) => row.latency_ms));
  const age = scaleOf(levels.flatMap((row) => [row.bound_ms, row.staleness_ms]));
  fill(
    "levels",
    levels.map((row) => levelRow(row, latency, age)),
  );
  drawPairs();
  const time = scaleOf(convergence.map((row) => row.time_ms));
  fill(
    "convergence",
    matrix("Replica in", convergence, ({ time_ms, samples, timed_out }) => [
      spread(time_ms, time),
      h("small", { class: timed_out > 0 && "problem" }, `${grouped(timed_out)} of ${grouped(samples)} timed out`),
    ]),
  );
}

function drawPairs(): void {
  const reads = latest?.reads ?? [];
  const latency = scaleOf(reads.map((row) => row.latency_ms));
  const rows = matrix(
    "Reader in",
    reads.filter(({ level }) => level === pairLevel.value),
    (row) => [
      spread(row.latency_ms, latency),
      freshness(row),
      h("small", {}, `${percent(row.answered, row.samples)} answered`),
    ],
  );
  fill("pairs", rows.length > 0 ? rows : [h("tr", {}, h("td", {}, "No read of this level was sampled."))]);
  // With one region, the pairs would repeat the levels.
  byId("pairs", HTMLElement).hidden = regionsOf(reads, "region", "leader_region").length < 2;
}
pairLevel.addEventListener("change", drawPairs);

function drawAlarms({ false_receipts: count, alarms }: messages.Consistency): void {
  const title = `${grouped(count)} false ${count === 1 ? "receipt" : "receipts"}: answers were staler than their nodes stated`;
  const lines = alarms.slice(0, ALARMS).map((alarm) => h("li", {}, alarmText(alarm)));
  const alert = h("div", { class: "card", role: "alert" }, h("h2", {}, title), h("ul", {}, ...lines));
  if (count === 0) alarmsRoot.replaceChildren();
  // A screen reader announces the alert whenever it is replaced.
  else if (alert.textContent !== alarmsRoot.textContent) alarmsRoot.replaceChildren(alert);
}

/** Replaces the rows of the table in a part of the section, and hides a part without any. */
function fill(id: string, rows: readonly HTMLElement[]): void {
  const part = byId(id, HTMLElement);
  part.hidden = rows.length === 0;
  part.querySelector("tbody")?.replaceChildren(...rows);
}

function levelRow(row: messages.AuditedReads, latency: Scale, age: Scale): HTMLElement {
  const { level, samples, answered } = row;
  return h(
    "tr",
    {},
    h("th", { scope: "row" }, level, h("small", {}, `${grouped(samples)} sampled`)),
    h("td", {}, spread(row.latency_ms, latency)),
    h("td", {}, bar(percent(answered, samples), ["p50", answered / samples], ["stale", 1 - answered / samples])),
    h("td", {}, freshness(row)),
    h("td", {}, spread(row.bound_ms, age, "stated "), spread(row.staleness_ms, age, "proven ")),
  );
}

/** A row for each region and a column for each leader's region. */
function matrix<Row extends Pair>(
  title: string,
  rows: readonly Row[],
  cell: (row: Row) => HTMLElement[],
): HTMLElement[] {
  if (rows.length === 0) return [];
  const leaders = regionsOf(rows, "leader_region");
  const line = (region: string) => {
    const cells = leaders.map((leader) => {
      const row = rows.find((row) => row.region === region && row.leader_region === leader);
      return h("td", {}, ...(row ? cell(row) : ["–"]));
    });
    return h("tr", {}, h("th", { scope: "row" }, region), ...cells);
  };
  const head = [title, ...leaders.map((leader) => `Leader in ${leader}`)];
  return [h("tr", {}, ...head.map((name) => h("th", { scope: "col" }, name))), ...regionsOf(rows, "region").map(line)];
}

function regionsOf(rows: readonly Pair[], ...keys: readonly (keyof Pair)[]): string[] {
  return [...new Set(rows.flatMap((row) => keys.flatMap((key) => row[key] ?? [])))].sort();
}

function freshness({ answered, fresh, undetermined, stale }: messages.AuditedReads): HTMLElement {
  const parts = Object.entries({ fresh, undetermined, stale });
  const says = parts.filter(([, count]) => count > 0).map(([kind, count]) => `${percent(count, answered)} ${kind}`);
  return bar(says.join(", ") || "–", ...parts.map(([kind, count]) => [kind, count / answered] as const));
}

function spread(times: messages.Spread | null, scale: Scale, name = ""): HTMLElement {
  if (!times) return bar(`${name}–`);
  const { p50, p99, max } = times;
  const drawn = bar(
    `${name}${duration(p50)} / ${duration(p99)}`,
    ["p50", scale(p50)],
    ["p99", scale(p99) - scale(p50)],
  );
  drawn.title = `maximum ${duration(max)}`;
  return drawn;
}

/** A stacked bar, with its figures as text below it. */
function bar(says: string, ...parts: readonly (readonly [kind: string, share: number])[]): HTMLElement {
  const drawn = parts
    .filter(([, share]) => share > 0)
    .map(([kind, share]) => {
      const part = h("span", { class: kind });
      // The security policy forbids the attribute `style`, but not the property.
      part.style.width = `${100 * share}%`;
      return part;
    });
  return h("div", {}, h("div", { class: "stack" }, ...drawn), h("small", {}, says));
}
