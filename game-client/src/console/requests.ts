/** Reads the routes for which the SDK has no method. */

import type { messages } from "@icefarm/sdk";
import { authorization } from "./sign-in.ts";

/** A node that has not answered within this time is given up for the update, in milliseconds. */
export const PATIENCE_MS = 5_000;

function get(path: string): Promise<Response> {
  return fetch(path, { headers: authorization(), signal: AbortSignal.timeout(PATIENCE_MS) });
}

/** What the gateway answers, or why it does not. `absent` stands in for a route that an older server lacks. */
export async function ask<Answer>(path: string, absent?: Answer): Promise<Answer | string> {
  const response = await get(path);
  if (response.status === 404 && absent) return absent;
  return answerIn(response);
}

/** Like `ask`, but it never rejects. The answer is `undefined` if the gateway lacks the route, or the cluster its feature level. */
export async function askIfOffered<Answer>(path: string): Promise<Answer | string | undefined> {
  try {
    const response = await get(path);
    if (response.status === 400 || response.status === 404) return undefined;
    return await answerIn<Answer>(response);
  } catch (error) {
    return String(error);
  }
}

async function answerIn<Answer>(response: Response): Promise<Answer | string> {
  const body: unknown = await response.json();
  if (response.ok) return body as Answer;
  const { title, detail } = body as messages.ProblemDetails;
  return detail ?? title;
}
