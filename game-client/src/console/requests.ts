/** Reads the routes for which the SDK has no method. */

import type { messages } from "@icefarm/sdk";
import { authorization } from "./sign-in.ts";

/** A node that has not answered within this time is given up for the update, in milliseconds. */
export const PATIENCE_MS = 5_000;

/** What the gateway answers, or why it does not. `absent` stands in for a route that an older server lacks. */
export async function ask<Answer>(path: string, absent?: Answer): Promise<Answer | string> {
  const response = await fetch(path, { headers: authorization(), signal: AbortSignal.timeout(PATIENCE_MS) });
  if (response.status === 404 && absent) return absent;

  const body: unknown = await response.json();
  if (response.ok) return body as Answer;
  const { title, detail } = body as messages.ProblemDetails;
  return detail ?? title;
}
