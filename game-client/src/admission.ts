/** Waits for a place while overloaded gateways turn newcomers away. */

import { ApiError, Backoff } from "@icefarm/sdk";
import { isFull } from "./refusals.ts";

/** The first pause, unless the gateway asks for more; in milliseconds. */
const FIRST_PAUSE_MS = 1_000;

/** Repeats `enter` while it is refused for overload, and calls `waits` before each pause. If `signal` aborts, the last refusal is thrown. */
export async function whenAdmitted<T>(enter: () => Promise<T>, waits: () => void, signal?: AbortSignal): Promise<T> {
  const backoff = new Backoff(FIRST_PAUSE_MS);
  for (let hasWaited = false; ; hasWaited = true) {
    try {
      return await enter();
    } catch (error) {
      if (!(error instanceof ApiError) || error.kind === "key-expired" || signal?.aborted) throw error;
      // The player was promised a place, so a gateway that restarts meanwhile does not end the wait.
      const { reason, status } = error.problem;
      const isOutage = (status === 0 || status >= 500) && !isFull(error.problem);
      if (reason !== "overloaded" && !(hasWaited && isOutage)) throw error;

      waits();
      backoff.failed(error);
      await backoff.wait(signal);
      if (signal?.aborted) throw error;
    }
  }
}
