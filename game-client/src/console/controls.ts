/** What operators have taken into their own hands: pinned shards, paused balancing, and a rolling restart. */

import type { messages } from "@icefarm/sdk";
import { button, byId, h } from "../ui/dom.ts";
import { confirm } from "./orders.ts";
import { signedIn } from "./sign-in.ts";

/** The number of pinned shards that are listed. The tiles mark all of them. */
const LISTED = 32;

const root = byId("controls", HTMLElement);

/** Shows the controls, or why they are unknown; nothing for a cluster that has none. */
export function drawControls(
  controls: messages.Controls | string | undefined,
  showShard: (shard: number) => void,
): void {
  if (typeof controls !== "object") {
    root.replaceChildren(controls ? h("p", { class: "problem" }, `Pins and restarts are unknown: ${controls}`) : "");
    return;
  }

  const { is_balancing_paused, pinned, restart } = controls;
  const pins = pinned
    .slice(0, LISTED)
    .map((shard) =>
      button(`Pinned shard ${shard}`, { id: `pinned-${shard}`, class: "link" }, () => showShard(shard), String(shard)),
    );
  const more = pinned.length > LISTED && `and ${pinned.length - LISTED} more`;
  root.replaceChildren(
    restart ? restartLine(restart) : "",
    balancingLine(is_balancing_paused),
    pins.length > 0 ? h("p", {}, "Pinned shards:", ...pins, more) : "",
  );
}

function balancingLine(isPaused: boolean): HTMLElement {
  const verb = isPaused ? "Resume" : "Pause";
  const about = isPaused
    ? "The cluster evens out replicas and leaders again. Pinned shards stay where they are."
    : "The cluster stops evening out replicas and leaders, until somebody resumes it.";
  const ask = () =>
    confirm({
      title: `${verb} balancing`,
      about: [h("p", {}, about)],
      verb,
      path: () => `./v1/cluster/balancing/${verb.toLowerCase()}`,
    });

  return h(
    "p",
    {},
    isPaused ? h("strong", {}, "Balancing is paused.") : "Balancing is on.",
    signedIn() && button(`${verb} balancing…`, { id: "balancing" }, ask),
  );
}

function restartLine({ nodes, done, of }: NonNullable<messages.Controls["restart"]>): HTMLElement {
  const ask = () =>
    confirm({
      title: "Cancel the rolling restart",
      about: [h("p", {}, "No further node is restarted. This does not start a node that is down.")],
      verb: "Cancel the restart",
      isDestructive: true,
      method: "DELETE",
      path: () => "./v1/cluster/restart",
    });

  return h(
    "p",
    {},
    h("strong", {}, `A rolling restart is ${nodes.length > 0 ? `at ${nodes.join(", ")}` : "under way"}.`),
    h("progress", { max: String(Math.max(1, of)), value: String(done), "aria-label": "Rolling restart" }),
    `${done} of ${of} done`,
    signedIn() && button("Cancel the restart…", { id: "cancel-restart" }, ask),
  );
}

/** Says whether `shard` is pinned, with the order that changes it. */
export function pinLine(shard: number, { pinned }: messages.Controls): HTMLElement {
  const isPinned = pinned.includes(shard);
  const verb = isPinned ? "Unpin" : "Pin";
  const about = isPinned
    ? "Balancing may move its replicas and its leader again."
    : "Balancing leaves its replicas and its leader where they are. The other shards stay balanced.";
  const ask = () =>
    confirm({
      title: `${verb} shard ${shard}`,
      about: [h("p", {}, about)],
      verb,
      path: () => `./v1/cluster/shards/${shard}/${verb.toLowerCase()}`,
    });

  return h(
    "p",
    {},
    isPinned ? h("strong", {}, "pinned: balancing leaves it where it is ") : "not pinned ",
    signedIn() && button(`${verb} shard ${shard}`, { id: `pin-${shard}`, class: "quiet" }, ask, `${verb}…`),
  );
}
