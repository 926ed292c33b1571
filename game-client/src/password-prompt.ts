/** A token takes the header that a proxy's password needs, so the proxy refuses such a request. */

import { ApiError } from "@icefarm/sdk";

/** Whether a 401 comes from a proxy. A gateway's own has a type. */
export function isPasswordPrompt(error: unknown): boolean {
  return error instanceof ApiError && error.problem.status === 401 && error.problem.type === "about:blank";
}
