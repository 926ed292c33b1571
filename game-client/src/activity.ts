/** Knows when the player last used the page. What is not pushed is refreshed then, and hardly at all on an idle page. */

import { steadyNow } from "@icefarm/sdk";

let usedAt = 0;

/** When the player last did anything, by `steadyNow()`. */
export function lastUse(): number {
  return usedAt;
}

export function noteUse(): void {
  usedAt = steadyNow();
}

export function watchUse(): void {
  for (const event of ["pointerdown", "keydown", "visibilitychange"])
    addEventListener(event, noteUse, { capture: true });
  addEventListener("focus", noteUse);
}
