/** Compares typed names on the page as a gateway does. The table follows `typing.rs` of the crate `names`. */

const KEYS: readonly (readonly [RegExp, string])[] = [
  [/[‘’‚]/gu, "'"],
  [/[“”„«»]/gu, '"'],
  [/[\u2010-\u2013\u2212]/gu, "-"],
  [/—/gu, "--"],
  [/〜/gu, "~"],
  [/。/gu, "."],
  [/、/gu, ","],
  [/「/gu, "["],
  [/」/gu, "]"],
  [/[\u200e\u200f\u061c\p{Variation_Selector}]/gu, ""],
  [/\s+/gu, " "],
];

/** `typed` without what phones and input methods do to the keys. Apply it to both sides of a comparison. */
export function plainName(typed: string): string {
  // NFKC would turn the accent into a space with a mark.
  const narrow = typed.replaceAll("´", "'").normalize("NFKC");
  const plain = KEYS.reduce((name, [signs, keys]) => name.replace(signs, keys), narrow).trim();
  return plain.replace(/[.\u066b](\p{Nd}{4,9})$/u, (_, tag: string) => `.${Array.from(tag, digitValue).join("")}`);
}

/** Unicode encodes each set of digits in order, from zero. Sets may follow each other without a gap. */
function digitValue(digit: string): number {
  const code = digit.codePointAt(0) ?? 0;
  let below = 0;
  while (/\p{Nd}/u.test(String.fromCodePoint(code - below - 1))) below++;
  return below % 10;
}
