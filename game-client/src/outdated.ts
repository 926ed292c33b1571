/** Loads the page again when an upgrade has removed a file that it still needs. */

/** One answer of another version proves little while only some gateways are upgraded. */
const PROBES = 6;
const PROBE_TIMEOUT_MS = 5_000;
const BUSY_POLL_MS = 500;

let hasUnsavedWork = () => false;
let isChecking = false;

/** Delays a reload for as long as `condition` holds. */
export function delayReloadWhile(condition: () => boolean): void {
  hasUnsavedWork = condition;
}

/** For a file that has failed to load. If the gateway is merely down, the page stays: it plays on through other gateways. */
export async function reloadIfOutdated(): Promise<void> {
  if (isChecking) return;
  isChecking = true;

  while (isBusy()) await new Promise((resume) => setTimeout(resume, BUSY_POLL_MS));
  const answers = await Promise.all(Array.from({ length: PROBES }, () => servesOtherVersion().catch(() => false)));
  if (answers.every(Boolean) && !isBusy()) location.reload();
  isChecking = false;
}

/** A dialog may hold what somebody has typed, or a recovery code that is shown only once. */
function isBusy(): boolean {
  const wasUsed = navigator.userActivation?.hasBeenActive ?? true;
  return hasUnsavedWork() || (wasUsed && document.querySelector("dialog[open], input:focus") !== null);
}

/** The name of the page's script has a hash, which covers the names of all other files. */
async function servesOtherVersion(): Promise<boolean> {
  const script = document.querySelector('script[src^="./assets/"]')?.getAttribute("src");
  const response = await fetch(location.pathname, { cache: "no-store", signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) });
  const html = await response.text();
  return response.ok && html.includes("./assets/") && !html.includes(script ?? "");
}
