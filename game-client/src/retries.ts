/** Requests a file of the page again after it has failed to load. */

import { Backoff } from "@icefarm/sdk";
import { reloadIfOutdated } from "./outdated.ts";

/** The first pause before a file is requested again, in milliseconds. */
export const LOAD_AGAIN_MS = 2_000;

/** Wraps a dynamic import, so that a call after a failure really tries again. */
export function lazy<Module>(load: () => Promise<Module>): () => Promise<Module> {
  let loading: Promise<Module> | undefined;
  let failures = 0;

  // Browsers may remember a failed import by its URL, so each attempt needs another. The file's name is in the code of `load`, but not in
  // every browser's error. All scripts are in one folder.
  const file = /\.\/[\w.-]+\.js\b/.exec(String(load))?.[0];
  const attempt = () => (failures > 0 && file ? import(/* @vite-ignore */ `${file}?retry=${failures}`) : load());

  return () => {
    loading ??= attempt().catch((error: unknown) => {
      loading = undefined;
      failures += 1;
      void reloadIfOutdated();
      throw error;
    });
    return loading;
  };
}

/** Repeats `load`, with growing pauses, until it succeeds. */
export async function untilLoaded<T>(load: () => Promise<T>): Promise<T> {
  const backoff = new Backoff(LOAD_AGAIN_MS);
  for (;;) {
    try {
      return await load();
    } catch {
      backoff.failed();
      await backoff.wait();
    }
  }
}
