/** Amounts of acorns. Callers may give a `number` or a `bigint`; the socket needs a `bigint`. */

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

/** Throws a `RangeError` if one of these amounts is more than a wallet holds. */
export function checkAmounts(amounts: Readonly<Record<string, Amount | undefined>>): void {
  for (const [name, amount] of Object.entries(amounts)) {
    if (typeof amount === "bigint" && !Number.isSafeInteger(Number(amount)))
      throw new RangeError(`${name} is ${amount}: at most 2^53 - 1`);
  }
}
