/** What a `Game` tells its listeners. */

import type { CheerCount } from "./cheers.ts";
import type { DocumentRow, FreshFrame } from "./codec.ts";
import type { Answer, AnyAnswer } from "./commands.ts";
import type { Renewal, Status } from "./connection.ts";
import type { BlockAt } from "./grid.ts";
import type { Me } from "./me.ts";
import type { AnyDeed, Deed, Player, ProblemDetails, PushedLines, Rules, SharedDocument, Welcome } from "./messages.ts";

/** A command and its outcome. */
export interface AnySettled {
  readonly x: number;
  readonly y: number;
  readonly deed: AnyDeed;
  readonly answer: AnyAnswer;
  /** Whether the command was applied; otherwise its predicted result has been taken back. */
  readonly done: boolean;
  /** For how many fields it was given at once. */
  readonly together: number;
}

/** The same for a `Deed`. */
export interface Settled extends AnySettled {
  readonly deed: Deed;
  readonly answer: Answer;
}

export interface Events {
  status: Status;
  /** A gateway has welcomed the client, for the first time or after a reconnect. */
  welcome: Welcome;
  /** The game goes on under a new token, which the program must store. */
  renewed: Renewal;
  /** Land has changed: the fields at these offsets in the block, or the whole block. */
  land: { readonly block: BlockAt; readonly offsets: readonly number[] | undefined };
  /** The known cheer counts of these fields have changed. */
  cheers: readonly CheerCount[];
  /** Rows as the gateway pushes them after `followDocuments`, with repeats. `FieldDocuments` keeps the latest. */
  documents: readonly DocumentRow[];
  /** A document as the gateway pushes it after `followShared`. */
  shared: SharedDocument;
  /** The gateway has refused a `followShared`, and goes on with the previous list. */
  followRefused: ProblemDetails;
  /** What is new in a channel, as the gateway pushes it after `listen`. */
  lines: PushedLines;
  /** The gateway has refused or ended a `listen`. */
  listenRefused: { readonly id: number; readonly problem: ProblemDetails };
  /** Every command. A program that gives more than `Deed`s declares its listener for `AnySettled`. */
  settled: Settled;
  /** The player's own state: soon after each welcome, and after every change. It never goes back. */
  me: Me;
  /** The wallet: after a change, after every batch of commands, and every five seconds. */
  wallet: Player;
  /** An operator has changed the rules. */
  rules: Rules;
  fresh: FreshFrame;
  latency: number;
  /** The gateway refused a view. */
  problem: ProblemDetails;
}
