/** A sign is a JSON string in the field collection `sign`. These are its rules, for the page and the console. */

import type { messages } from "@icefarm/sdk";
import { textOf } from "./map/signs/lines.ts";

export const SIGN = "sign";

/** The most bytes that a sign's JSON may have; `undefined` in a world without signs. */
export function signLimit(rules: messages.Rules | undefined): number | undefined {
  const isSigns = ({ name, on, read, write }: messages.Collection) =>
    name === SIGN && on === "field" && read === "public" && write === "owner";
  return rules?.collections?.find(isSigns)?.max_bytes;
}

/** The text of a sign as the map shows it, which is also what the page writes. */
export function signText(value: unknown): string | undefined {
  // Half of a surrogate pair is no valid JSON string for the server.
  return textOf(typeof value === "string" ? value.replace(/\p{Cs}/gu, "") : value);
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
