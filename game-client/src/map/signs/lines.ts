/** Breaks a sign's text into lines. Anybody may have written it. */

/** A letter with its marks, a flag, or emoji that are joined into one. */
const LETTER = /(?:\p{RI}{2}|\P{M})[\p{M}\p{EMod}]*(?:\u200d\P{M}[\p{M}\p{EMod}]*)*/gu;
const RIGHT_TO_LEFT = /^\P{L}*[\p{sc=Arabic}\p{sc=Hebrew}\p{sc=Syriac}\p{sc=Thaana}\p{sc=Nko}\p{sc=Adlam}]/u;

/** The direction of a text, which is that of its first letter. */
export function directionOf(text: string): "ltr" | "rtl" {
  return RIGHT_TO_LEFT.test(text) ? "rtl" : "ltr";
}

/** At most `most` lines that `fit`, broken at spaces where possible. An ellipsis stands for the rest. */
export function wrap(text: string, most: number, fits: (line: string) => boolean): string[] {
  const lines: string[] = [];
  let rest: string[] = text.match(LETTER) ?? [];

  while (rest.length > 0 && lines.length < most) {
    if (fits(rest.join(""))) return [...lines, rest.join("")];

    // A line takes one letter even if that is too wide.
    const ending = lines.length === most - 1 ? "…" : "";
    let count = 1;
    while (count < rest.length && fits(rest.slice(0, count + 1).join("") + ending)) count += 1;
    const space = rest.lastIndexOf(" ", count);
    if (space > 0 && !ending) count = space;

    lines.push(rest.slice(0, count).join("").trimEnd() + (count < rest.length ? ending : ""));
    rest = rest.slice(rest[count] === " " ? count + 1 : count);
  }
  return lines;
}
