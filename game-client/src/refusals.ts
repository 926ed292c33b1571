/** The cause and the wait of the refusals that any request can meet (`docs/reference/refusals.md`). */

import { ApiError, type messages } from "@icefarm/sdk";
import { isPasswordPrompt } from "./password-prompt.ts";
import { span, text } from "./text/index.ts";

/** A problem, or the outcome `unavailable` with the status 503. */
type Refusal = Pick<messages.ProblemDetails, "status" | "reason" | "retry_after_ms"> & { readonly type?: string };

/** A wait up to this long is "a moment", in milliseconds. */
const MOMENT_MS = 3_000;

/** Whether the refusal lasts until an operator acts. Its `retry_after_ms` then only paces programs. */
export function isFull({ reason }: Refusal): boolean {
  return reason === "memory_full" || reason === "disk_full";
}

/** A cause, followed by when to try again. */
export function withWait(cause: string, { retry_after_ms: waitMs = 0 }: Refusal): string {
  return `${cause} ${waitMs > MOMENT_MS ? text.tryIn(span(waitMs)) : text.trySoon}`;
}

/** Why the servers take no such request now; `undefined` if the fault lies with the request, or nothing has answered. */
export function whyNotNow(refusal: Refusal): string | undefined {
  const { status, reason, type = "" } = refusal;
  if (isFull(refusal)) return text.serversFull;
  if (status === 429) return withWait(text.tooFast, refusal);
  if (status < 500) return undefined;

  if (reason === "overloaded" || reason === "over_share") return withWait(text.tooBusy, refusal);
  if (reason === "closed" || /:(starting|stopping)$/.test(type)) return withWait(text.restarting, refusal);
  return withWait(text.unreachable, refusal);
}

/** The same for what a request has thrown. */
export function whyFailed(error: unknown, otherwise: string): string {
  if (isPasswordPrompt(error)) return text.passwordPrompt;
  return (error instanceof ApiError ? whyNotNow(error.problem) : undefined) ?? otherwise;
}
