/** Hands data to the browser as a file. */

import { stringifyJson } from "@icefarm/sdk";
import { h } from "./dom.ts";

/** How long the browser gets to begin the download, in milliseconds. */
const KEPT_MS = 60_000;

/** Saves a player's data as JSON. */
export function saveJson(player: string, data: unknown): void {
  const href = URL.createObjectURL(new Blob([`${stringifyJson(data, 2)}\n`], { type: "application/json" }));
  h("a", { href, download: `icefarm-${player.replace(/[^\p{L}\p{N}-]/gu, "_")}.json` }).click();
  setTimeout(() => URL.revokeObjectURL(href), KEPT_MS);
}
