/**
 * What the page makes of a line. It writes `{ text }`, with `to` in the sender's copy of a mail, and with `arrived` to the host of an
 * invitation. Other clients may write any JSON.
 */

import type { messages } from "@icefarm/sdk";
import { excess, signBytes, signText } from "../sign-text.ts";

/** The other side of a conversation: a player's name, or `null` for the game. */
export type Partner = string | null;

export interface Message {
  readonly number: number;
  readonly timeMs: number;
  /** `null` for the game. */
  readonly author: string | null;
  /** `undefined` if the value has none. */
  readonly text: string | undefined;
  /** In mail, whose conversation it belongs to. */
  readonly partner: Partner;
  /** Whether it says that its author has accepted the reader's invitation. */
  readonly isArrival: boolean;
}

/** A line as the player `reader` sees it. */
export function messageOf({ number, time_ms, player, value }: messages.Line, reader: string | undefined): Message {
  const { text, to, arrived }: Record<string, unknown> = typeof value === "object" ? { ...value } : { text: value };
  // Anybody can write `to`, and would otherwise get into the reader's conversation with somebody else.
  const isCopy = player === reader && typeof to === "string";

  return {
    number,
    timeMs: time_ms,
    author: player,
    text: signText(text),
    partner: isCopy ? to : player,
    isArrival: arrived === true && player !== null && player !== reader,
  };
}

/** How many characters must go from the end of the text for the line to fit. */
export function excessOf(value: { readonly text: string; readonly to?: string }, maxBytes: number): number {
  const emptyBytes = new TextEncoder().encode(JSON.stringify({ ...value, text: "" })).length;
  return excess(value.text, maxBytes - emptyBytes + signBytes(""));
}
