/** Amounts of acorns. Callers may give a `number` or a `bigint`; the socket needs a `bigint`, and JSON a `number`. */

import type { AnyDeed, Deed } from "./messages.ts";

/** A whole number of acorns. */
export type Amount = number | bigint;

/** A `Deed` whose price may be any `Amount`. */
export type NewDeed =
  | Deed
  | { readonly do: "offer"; readonly price: Amount | null }
  | { readonly do: "buy"; readonly at_most: Amount; readonly version?: number };

/** The deed as it is sent. Throws a `RangeError` if its price is not a whole number. */
export function toDeed(deed: NewDeed | AnyDeed): AnyDeed {
  if (deed.do === "offer" && typeof deed.price === "number") return { ...deed, price: BigInt(deed.price) };
  if (deed.do === "buy" && typeof deed.at_most === "number") return { ...deed, at_most: BigInt(deed.at_most) };
  return deed as AnyDeed;
}

/** A replacer for `JSON.stringify`. Throws a `RangeError` rather than round an amount. */
export function jsonAmount(key: string, value: unknown): unknown {
  if (typeof value !== "bigint") return value;
  if (!Number.isSafeInteger(Number(value))) throw new RangeError(`${key} is ${value}: at most 2^53 - 1`);
  return Number(value);
}
