/** The number of players who are online in the whole cluster. */

import type { messages } from "@icefarm/sdk";
import { grouped } from "../text/index.ts";
import { byId, put } from "../ui/dom.ts";

const root = byId("online", HTMLElement);

/** Shows the number, or that it is unknown. */
export function drawOnline(vitals?: messages.Vitals | string): void {
  const players = typeof vitals === "object" ? vitals.players_online : undefined;
  const noun = players === 1 ? "player" : "players";
  put(root, players === undefined ? "Players online: unknown" : `${grouped(players)} ${noun} online`);
}
