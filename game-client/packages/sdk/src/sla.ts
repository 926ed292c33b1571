/** Consistency levels and SLAs: how a read asks for them, and which rank its answer met. */

import type { Receipt } from "./messages.ts";

/** The consistency level of a view or a read. */
export type ReadLevel = "session" | "eventual" | "strong" | `bounded:${number}`;

/** What an answer is worth if it has this level and arrives within this time. */
export interface SlaRank {
  readonly level: ReadLevel;
  /** Whole milliseconds, counted from when the gateway has the request. */
  readonly latencyMs: number;
  /** At most three decimals, and no more than that of the rank before. */
  readonly utility: number;
}

/** At most eight ranks, best first; as text, `strong@20ms=1,bounded:500@50ms=0.7,eventual@2s=0.2`. The gateway validates it. */
export type Sla = string | readonly SlaRank[];

/** A fixed level or an SLA. Without either, the gateway's default applies. */
export type ReadOptions =
  | { readonly read?: ReadLevel; readonly sla?: never }
  | { readonly read?: never; readonly sla: Sla };

/** An answer with the rank that it met, from 1, if the read ran under an SLA. With several receipts it is the worst of their ranks. */
export type Ranked<Answer> = Answer & { readonly slaRank?: number };

/** The keys of a request that carry the options. */
export function readKeys({ read, sla }: ReadOptions): { read: string } | { sla: string } | Record<string, never> {
  if (sla === undefined) return read === undefined ? {} : { read };
  if (read !== undefined) throw new RangeError("give `read` or `sla`, not both");
  if (typeof sla === "string") return { sla };
  return { sla: sla.map(({ level, latencyMs, utility }) => `${level}@${latencyMs}ms=${utility}`).join() };
}

/** Adds the rank that the receipts state. */
export function ranked<Answer>(answer: Answer, receipts: readonly Receipt[]): Ranked<Answer> {
  const slaRank = Math.max(0, ...receipts.map(({ sla_rank }) => sla_rank ?? 0));
  return { ...answer, ...(slaRank > 0 && { slaRank }) };
}
