/** The problems that a `Game` words itself. */

import { MAX_BLOCKS, type Outcome, type ProblemDetails } from "./messages.ts";

export const CLOSED: ProblemDetails = { type: "urn:icefarm:problem:closed", title: "The game was closed", status: 0 };
export const REPLACED: ProblemDetails = {
  type: "urn:icefarm:problem:replaced",
  title: "Somebody else plays now, or in another world",
  status: 0,
};

/** A failed read as the problem that HTTP reports for it. */
export function problemOf({ outcome, ...details }: Outcome): ProblemDetails {
  const title = "message" in details ? details.message : `The read failed: ${outcome}`;
  const status = outcome === "unavailable" ? 503 : outcome === "not_allowed" ? 403 : 400;
  return { ...details, type: `urn:icefarm:problem:${outcome.replace("_", "-")}`, title, status };
}

/** What a gateway says of a view that touches too many blocks. */
export function tooLarge(count: number): ProblemDetails {
  return {
    type: "urn:icefarm:problem:too-large",
    title: "This request asks for too much at once",
    status: 413,
    detail: `a view that touches ${count} blocks is refused: at most ${MAX_BLOCKS}; look from a coarser level`,
  };
}
