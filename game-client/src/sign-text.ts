/** A sign is a JSON string in the field collection `sign`. These are its rules, for the page and the console. */

import type { messages } from "@icefarm/sdk";

export const SIGN = "sign";

/** Scripts need up to three marks on a letter; more only pile up. */
const EXCESS_MARKS = /(\p{M}{3})\p{M}+/gu;

/** The most bytes that a sign's JSON may have; `undefined` in a world without signs. */
export function signLimit(rules: messages.Rules | undefined): number | undefined {
  const isSigns = ({ name, on, read, write }: messages.Collection) =>
    name === SIGN && on === "field" && read === "public" && write === "owner";
  return rules?.collections?.find(isSigns)?.max_bytes;
}

/** The text of a sign as the page shows and writes it, on one line; `undefined` unless it is a string with something to see. */
export function signText(value: unknown): string | undefined {
  if (typeof value !== "string") return undefined;

  // Half of a surrogate pair is no valid JSON string for the server.
  const text = value
    .replace(/[\p{Cs}\p{Bidi_Control}]/gu, "")
    .replace(/[\s\p{Cc}]+/gu, " ")
    .replace(EXCESS_MARKS, "$1")
    .trim();
  return /[^\s\p{M}\p{DI}]/u.test(text) ? text : undefined;
}

/** The size that the server counts: UTF-8, with quotes and escapes. */
export function signBytes(sign: string): number {
  return new TextEncoder().encode(JSON.stringify(sign)).length;
}

/** How many characters must go from the end of a sign for it to fit. */
export function excess(sign: string, limit: number): number {
  const characters = [...sign];
  let bytes = signBytes("");
  const fitting = characters.findIndex((character) => {
    bytes += signBytes(character) - signBytes("");
    return bytes > limit;
  });
  return fitting < 0 ? 0 : characters.length - fitting;
}
