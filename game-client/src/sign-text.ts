/** A sign is a JSON string in the field collection `sign`. These are its rules, for the page and the console. */

import type { messages } from "@icefarm/sdk";

export const SIGN = "sign";

/** More than the four nonspacing marks in a row that UTS #39, section 5.4, allows. A joiner does not end such a pile. */
const PILE = /(?:[\p{Mn}\p{Me}]\p{Cf}*){5,}/gu;
/** Real words of these scripts have up to eight: Tibetan stacks, Burmese medials, and Hebrew with cantillation. */
const STACKING_SCRIPT = /^[\p{sc=Tibetan}\p{sc=Myanmar}\p{sc=Hebrew}]/u;
/** One no-break or ideographic space is spelling, as in Mongolian, French and Japanese. */
const SPELLED_SPACE = /^[\u00a0\u202f\u3000]$/u;

function cutPile(pile: string): string {
  const marks = pile.split(/(?=\p{M})/u);
  return marks.slice(0, STACKING_SCRIPT.test(pile) ? 8 : 4).join("");
}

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
    .replace(/[\s\p{Cc}]+/gu, (spaces) => (SPELLED_SPACE.test(spaces) ? spaces : " "))
    .replace(PILE, cutPile)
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
