/** The parts of the page that show one position of a run. */

import { button, h } from "../src/ui/dom.ts";
import type { Envelope, NodeState, Report, Trace } from "./api.ts";

/** Makes a fault by hand, such as `kill.2`. Absent where the run cannot be changed. */
export type Edit = ((action: string) => void) | undefined;

function stateAt(trace: Trace, node: number, position: number): NodeState | undefined {
  const last = trace.steps.slice(0, position).findLast((step) => step.node === node);
  return last?.state ?? trace.initial[node - 1];
}

export function describeStep(trace: Trace, position: number): string {
  const step = trace.steps[position - 1];
  if (!step) return `Step 0 of ${trace.steps.length}: nothing has happened yet. The arrow keys step, too.`;
  const event = step.kind === "receive" ? `n${step.node} receives “${step.text}”` : step.text;
  const parts = [event, ...step.notes, ...step.decisions];
  if (step.chosen) parts.push(`${step.chosen} is chosen`);
  if (step.conflict) parts.push(`agreement is broken: ${step.conflict}`);
  return `Step ${position} of ${trace.steps.length}: ${parts.join("; ")}`;
}

/** One card for each node. Values that the current step has changed are marked. */
export function nodeCards(trace: Trace, position: number, edit: Edit): HTMLElement[] {
  return trace.initial.map((initial, index) => {
    const node = index + 1;
    const state = stateAt(trace, node, position) ?? initial;
    const before = new Map(stateAt(trace, node, Math.max(position - 1, 0))?.variables);
    const [label, verb] = state.condition === "down" ? ["Restart", "restart"] : ["Kill", "kill"];
    const tags = [trace.liars.includes(node) && "liar", state.condition !== "up" && state.condition];
    const acts = trace.steps[position - 1]?.node === node;
    return h(
      "article",
      { id: `n${node}`, class: `${state.condition}${acts ? " acts" : ""}` },
      h("h3", {}, [`n${node}`, ...tags.filter(Boolean)].join(", ")),
      edit && button(`${label} n${node}`, { id: `toggle-${node}` }, () => edit(`${verb}.${node}`), label),
      h(
        "dl",
        {},
        ...state.variables.flatMap(([name, value]) => [
          h("dt", {}, name),
          h("dd", {}, before.get(name) === value ? value : h("mark", {}, value)),
        ]),
      ),
      h("p", { class: "decisions" }, state.decisions.join(", ")),
    );
  });
}

function isInFlight({ sent, fate }: Envelope, position: number): boolean {
  return sent <= position && (fate.is === "in-flight" || position < fate.step);
}

export function messagesInFlight(trace: Trace, position: number, edit: Edit): HTMLElement[] {
  const items = trace.messages.flatMap((message, index) => {
    if (!isInFlight(message, position)) return [];
    const text = `n${message.from} → n${message.to}: ${message.label}${message.forged ? " (a lie)" : ""}`;
    const drop = edit && button(`Drop ${text}`, {}, () => edit(`drop.${index}`), "Drop");
    return [h("li", {}, drop, text)];
  });
  return items.length > 0 ? items : [h("li", { class: "muted" }, "No messages")];
}

/** Fades what happens after `position`, and returns the row of that step. */
export function fadeDiagram(diagram: Element, position: number): Element | undefined {
  let current: Element | undefined;
  for (const row of diagram.querySelectorAll<SVGElement>("[data-step]")) {
    const step = Number(row.dataset["step"]);
    row.classList.toggle("later", step > position);
    if (row.classList.toggle("now", step === position)) current = row;
  }
  for (const arrow of diagram.querySelectorAll<SVGElement>("[data-sent]")) {
    const [sent, ends] = [Number(arrow.dataset["sent"]), Number(arrow.dataset["ends"])];
    arrow.classList.toggle("later", sent > position);
    arrow.classList.toggle("flying", sent <= position && position < ends);
  }
  return current;
}

export function tableRows(reports: readonly Report[], shown: string, select: (name: string) => void): HTMLElement[] {
  const timed = reports.some((report) => report.time_ms !== undefined);
  const names = ["protocol", "outcome", "delays", "messages", "syncs", ...(timed ? ["ms"] : [])];
  const rows = reports.map(({ protocol, outcome, decided, delays, messages, syncs, time_ms }) => {
    const numbers = [decided ? delays : "", messages, syncs, ...(timed ? [time_ms?.toFixed(1) ?? ""] : [])];
    const attributes = { id: `row-${protocol}`, class: "link", "aria-current": protocol === shown && "true" };
    const link = button(protocol, attributes, () => select(protocol));
    const cells = [h("td", { class: outcome }, outcome), ...numbers.map((number) => h("td", {}, String(number)))];
    return h("tr", {}, h("th", { scope: "row" }, link), ...cells);
  });
  return [h("tr", {}, ...names.map((name) => h("th", { scope: "col" }, name))), ...rows];
}
