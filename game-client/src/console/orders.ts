/** What operators have the cluster do. Nothing is ordered before it was confirmed. */

import type { messages } from "@icefarm/sdk";
import { button, byId, h } from "../ui/dom.ts";
import { askFirst, type Question } from "./confirm.ts";
import { askIfOffered } from "./requests.ts";
import { authorization, signedIn } from "./sign-in.ts";

/** The time that an order may take, in milliseconds. */
const PATIENCE_MS = 10_000;
const dialog = byId("ask", HTMLDialogElement);

/** An order, in the operator's words. */
interface Order extends Omit<Question, "act"> {
  readonly method?: "POST" | "DELETE";
  readonly path: () => string;
  readonly body?: () => object;
}

/** Asks whether the order is meant, and for a reason for the audit log; then gives it. */
export function confirm(order: Order): void {
  const reason = h("input", { maxlength: "512", placeholder: "optional, for the audit log" });
  askFirst({
    ...order,
    about: [...order.about, h("label", {}, "Reason", reason)],
    act: () => give(order, reason.value.trim()),
  });
}

/** Gives an order; returns why it was refused, if it was. */
async function give({ method = "POST", path, body }: Order, reason: string): Promise<string | undefined> {
  try {
    const response = await fetch(path(), {
      method,
      headers: {
        ...authorization(),
        "content-type": "application/json",
        ...(reason && { "icefarm-reason": encodeURIComponent(reason) }),
      },
      body: JSON.stringify(body?.() ?? {}),
      signal: AbortSignal.timeout(PATIENCE_MS),
    });
    if (response.ok) return undefined;
    const { title, detail } = (await response.json()) as messages.ProblemDetails;
    return detail ?? title;
  } catch (error) {
    return `It may or may not have been heard: ${error instanceof Error ? error.message : String(error)}`;
  }
}

/** The ways to empty a node, from the mildest. */
const DRAINS = [
  ["drain-leaders", "its leaders: for a short maintenance, while its replicas stay"],
  ["drain", "all that it holds: before a long one"],
  ["remove-node", "all that it holds, and take it out of the cluster for good"],
] as const;

/** A warning that appears if `node` cannot be stopped now. A drain of its leaders suggests that it could. */
function stopWarning(node: string): HTMLElement {
  const warning = h("p", { id: "stop-warning", class: "problem", role: "alert" });
  void askIfOffered<messages.StopCheck>(`./v1/cluster/ok-to-stop?nodes=${encodeURIComponent(node)}`).then((check) => {
    if (typeof check === "string") warning.append(`It is unknown whether ${node} can be stopped: ${check}`);
    else if (check && !check.is_ok) warning.append(`Do not stop ${node}, even without its leaders: ${check.reason}`);
  });
  return warning;
}

/** What can be done with a node; nothing for those who have not signed in. */
export function nodeOrders(node: string): HTMLElement | undefined {
  if (!signedIn()) return undefined;
  const drain = () => {
    const choices = DRAINS.map(([kind, about], nth) =>
      h("label", {}, h("input", { type: "radio", name: "kind", value: kind, checked: nth === 0 }), ` ${about}`),
    );
    confirm({
      title: `Move away from ${node}`,
      about: [h("fieldset", {}, h("legend", {}, "What shall move"), ...choices), stopWarning(node)],
      verb: `Move away from ${node}`,
      path: () => "./v1/cluster/jobs",
      body: () => ({ kind: dialog.querySelector<HTMLInputElement>("input:checked")?.value, node }),
    });
  };
  const undrain = () =>
    confirm({
      title: `Take ${node} back`,
      about: [h("p", {}, `${node} may hold and lead shards again, and gets its share by and by.`)],
      verb: `Undrain ${node}`,
      path: () => `./v1/cluster/nodes/${node}/undrain`,
    });
  return h(
    "div",
    { class: "buttons" },
    button(`Drain ${node}`, { id: `drain-${node}` }, drain, "Drain…"),
    button(`Undrain ${node}`, { id: `undrain-${node}` }, undrain, "Undrain…"),
  );
}

/** What a placement by hand means for balancing. */
const PINS = "This pins the shard until somebody unpins it or evens out the nodes. The other shards stay balanced.";

/** Lets `node` lead `shard`; nothing for those who have not signed in. */
export function leadOrder(shard: number, node: string): HTMLElement | undefined {
  if (!signedIn()) return undefined;
  const ask = () =>
    confirm({
      title: `Shard ${shard}: ${node} shall lead`,
      about: [
        h("p", {}, "The leader hands over as soon as the other has caught up. Players notice nothing."),
        h("p", {}, PINS),
      ],
      verb: `Let ${node} lead`,
      path: () => `./v1/cluster/shards/${shard}/lead`,
      body: () => ({ node }),
    });
  return button(`Let ${node} lead shard ${shard}`, { id: `lead-${shard}-${node}`, class: "quiet" }, ask, "Lead…");
}

/** Moves the replica of `shard` on `node` to one of `others`; nothing for those who have not signed in, or if there is no other node. */
export function moveOrder(shard: number, node: string, others: readonly string[]): HTMLElement | undefined {
  if (!signedIn() || others.length === 0) return undefined;
  const ask = () => {
    const to = h("select", { name: "to" }, ...others.map((other) => h("option", { value: other }, other)));
    confirm({
      title: `Shard ${shard}: move the replica on ${node}`,
      about: [h("label", {}, "To ", to), h("p", {}, `Players notice nothing. ${PINS}`)],
      verb: "Move",
      path: () => `./v1/cluster/shards/${shard}/move`,
      body: () => ({ from: node, to: to.value }),
    });
  };
  return button(`Move shard ${shard} away from ${node}`, { id: `move-${shard}-${node}`, class: "quiet" }, ask, "Move…");
}

/** The highest number of a shard that a world may be founded with: those that were split off have higher ones. */
const FOUNDED = 65_536;

/**
 * Splits `shard`, or merges it with the one `before` it if it was split off; nothing for those who have not signed in. A shard that holds a
 * single bucket stays whole.
 */
export function shapeOrders({ shard, buckets }: messages.Shard, before: number | undefined): HTMLElement | undefined {
  if (!signedIn()) return undefined;
  const split = () =>
    confirm({
      title: `Split shard ${shard}`,
      about: [h("p", {}, "Another node can then lead one half. Claims there may have to wait for a moment.")],
      verb: "Split",
      path: () => "./v1/cluster/jobs",
      body: () => ({ kind: "split", shard }),
    });
  const merge = () =>
    confirm({
      title: `Merge shards ${before} and ${shard}`,
      about: [h("p", {}, `Shard ${shard} ends, and ${before} has all that it had.`)],
      verb: "Merge",
      path: () => "./v1/cluster/jobs",
      body: () => ({ kind: "merge", shard: before, with: shard }),
    });
  return h(
    "div",
    { class: "buttons" },
    buckets[0] < buckets[1] && button(`Split shard ${shard}`, { id: `split-${shard}` }, split, "Split…"),
    shard > FOUNDED &&
      before !== undefined &&
      button(`Merge shard ${shard} with ${before}`, { id: `merge-${shard}` }, merge, "Merge…"),
  );
}

/** Pauses a job, or lets it go on; nothing once it has ended, or for those who have not signed in. */
export function jobOrder({ id, state, paused }: messages.Job): HTMLElement | undefined {
  if (!signedIn() || state === "done" || state === "failed") return undefined;
  const [verb, path] = paused ? ["Resume", "resume"] : ["Pause", "pause"];
  const ask = () =>
    confirm({
      title: `${verb} job ${id}`,
      about: [h("p", {}, paused ? "It goes on where it was." : "What is on its way arrives; nothing more sets out.")],
      verb,
      path: () => `./v1/cluster/jobs/${id}/${path}`,
    });
  return button(`${verb} job ${id}`, { id: `job-${id}`, class: "quiet" }, ask, `${verb}…`);
}

/** Shows what evening out would do, and has it done. */
export async function rebalance(): Promise<void> {
  const response = await fetch("./v1/cluster/plan", {
    headers: authorization(),
    signal: AbortSignal.timeout(PATIENCE_MS),
  });
  const answer: unknown = await response.json();
  if (!response.ok) {
    const { title, detail } = answer as messages.ProblemDetails;
    throw new Error(detail ?? title);
  }
  const { moves, leaders, nodes } = answer as messages.RebalancePlan;
  const change = ({ now, then }: messages.NowAndThen) => (now === then ? String(now) : `${now} → ${then}`);
  const row = ({ node, replicas, leads }: messages.Effect) =>
    h("tr", {}, h("td", {}, node), h("td", {}, change(replicas)), h("td", {}, change(leads)));
  const head = ["Node", "Replicas", "Leads"].map((name) => h("th", { scope: "col" }, name));
  const what =
    moves.length + leaders.length === 0
      ? "Every node has its share already."
      : `${moves.length} replicas move, and ${leaders.length} shards get another leader.`;
  confirm({
    title: "Even out the nodes",
    about: [
      h("p", {}, `${what} All shards are unpinned.`),
      h("table", {}, h("thead", {}, h("tr", {}, ...head)), h("tbody", {}, ...nodes.map(row))),
    ],
    verb: "Even out",
    path: () => "./v1/cluster/jobs",
    body: () => ({ kind: "rebalance" }),
  });
}
