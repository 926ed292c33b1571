/** The shape of a change: acorns, a player's documents and timers, and one more holder, all or nothing. */

import type { Amount } from "./amounts.ts";
import type { ChangeAnswer } from "./messages.ts";

/** What a change does with one document. */
export interface DocumentChange {
  /** A condition: the document's version, or 0 for none. */
  readonly version?: number | undefined;
  /** The new value; `null` removes the document. Without it or `add`, the entry is only a condition. */
  readonly value?: unknown;
  /** In place of `value`: amounts to add to integer members. A sum below 0 rejects with `out_of_range`. */
  readonly add?: Readonly<Record<string, number>> | undefined;
}

/** The same under a key. */
export interface SharedDocumentChange extends DocumentChange {
  /** Only under a key: the exact names of up to 256 players who may read the document. Without it, the readers stay. */
  readonly readers?: readonly string[] | undefined;
}

/** The part of a change that concerns a key. */
export interface ChangeOfKey {
  readonly key: string;
  /** By collection. */
  readonly documents?: Readonly<Record<string, SharedDocumentChange>> | undefined;
}

/** The part of a change that concerns another player. */
export interface ChangeOfOther {
  /** The exact name. */
  readonly player: string;
  /** The acorns that go from the change's player to this one. */
  readonly pay?: Amount | undefined;
  /** By collection. */
  readonly documents?: Readonly<Record<string, DocumentChange>> | undefined;
}

/** What a growing crop gains, within the world's `[boosts]`. */
export interface Boost {
  /** It ripens sooner by this percentage of its `ripens_after`. */
  readonly ripening?: number | undefined;
  /** Its harvest brings this many percent more. */
  readonly harvest?: number | undefined;
}

/** The part of a change that concerns a field. */
export interface ChangeOfField {
  readonly x: number;
  readonly y: number;
  /** A condition: the field's owner. For a field without one, use `free`. */
  readonly owner?: string | undefined;
  /** If `true`, a condition: nobody owns the field. */
  readonly free?: boolean | undefined;
  /** A condition: the field's own version, which documents do not raise. */
  readonly version?: number | undefined;
  readonly boost?: Boost | undefined;
  /** The exact name of the player who gets the field, with its crop and its buildings. */
  readonly give_to?: string | undefined;
  /** If `true`, the field becomes free, and loses all that is on it. */
  readonly release?: boolean | undefined;
  /** By collection. */
  readonly documents?: Readonly<Record<string, DocumentChange>> | undefined;
}

/** Sets a timer, in place of any of its name, or cancels it. Times are the world's, and `arguments` have at most 1 KiB. */
export type TimerChange =
  | { readonly in_ms: number; readonly arguments?: unknown }
  | { readonly at_ms: number; readonly arguments?: unknown }
  | { readonly cancel: true };

/** A change for one player. It has at most one of `field`, `shared` and `other`. */
export interface Change {
  readonly charge?: Amount | undefined;
  readonly grant?: Amount | undefined;
  /** The player's, by collection. */
  readonly documents?: Readonly<Record<string, DocumentChange>> | undefined;
  readonly field?: ChangeOfField | undefined;
  readonly shared?: ChangeOfKey | undefined;
  readonly other?: ChangeOfOther | undefined;
  /** The player's, by name. */
  readonly timers?: Readonly<Record<string, TimerChange>> | undefined;
}

/** A change that a service sends. */
export interface KeyedChange extends Change {
  /** The change takes effect once for this key and this player. At most 128 bytes. */
  readonly key: string;
  /** For the audit log. */
  readonly reason?: string | undefined;
}

/** The answer to a service's change. */
export interface Changed extends Omit<ChangeAnswer, "result"> {
  readonly outcome: "changed";
  /** Whether an earlier request with this key had done it. */
  readonly repeated: boolean;
}
