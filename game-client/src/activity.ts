/** Knows when the player last used the page. What is not pushed is refreshed then, and hardly at all on an idle page. */

let usedAt = 0;

/** When the player last did anything, by `performance.now()`. */
export function lastUse(): number {
  return usedAt;
}

export function noteUse(): void {
  usedAt = performance.now();
}

export function watchUse(): void {
  for (const event of ["pointerdown", "keydown", "visibilitychange"])
    addEventListener(event, noteUse, { capture: true });
  addEventListener("focus", noteUse);
}
