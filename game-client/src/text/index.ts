/** Chooses the page's language, and formats numbers, times and names in it. */

import { DELETED_PLAYER, TERRAINS } from "@icefarm/sdk";
import { departure } from "../keep.ts";
import { de } from "./de.ts";
import { en, type Text } from "./en.ts";
import { terrainName } from "./theme.ts";

const LANGUAGES: Readonly<Record<string, Text>> = { en, de };

/** The first of the preferred languages that the page has; otherwise English. */
export function choose(wanted: readonly string[]): string {
  return (
    wanted.map((tag) => tag.toLowerCase().split("-")[0] ?? "").find((tag) => Object.hasOwn(LANGUAGES, tag)) ?? "en"
  );
}

/** The language in the address (`?lang=de`), followed by the browser's preferences. */
function wanted(): readonly string[] {
  if (typeof document === "undefined") return [];
  // A player who returns from a login provider has another address for a moment.
  return [new URLSearchParams(departure()?.search ?? location.search).get("lang") ?? "", ...navigator.languages];
}

/** The language's tag, as in HTML. */
export const language = choose(wanted());
/** All texts in this language. */
export const text: Text = LANGUAGES[language] ?? en;

/** Who drew the pictures, which needs no translation. */
export const CREDITS = "Fluent Emoji: Microsoft (MIT).";

const numbers = new Intl.NumberFormat(language);

/** Formats a number in groups of three digits. */
export function grouped(number: number | bigint): string {
  return numbers.format(number);
}

const [SECONDS, MINUTES, HOURS] = ["second", "minute", "hour"].map(
  (unit) => new Intl.NumberFormat(language, { style: "unit", unit, unitDisplay: "short" }),
);
const DAYS = new Intl.NumberFormat(language, { style: "unit", unit: "day", unitDisplay: "long" });

/** Formats a duration in the largest unit that is precise enough. */
export function span(ms: number): string {
  const seconds = Math.max(0, Math.ceil(ms / 1_000));
  if (seconds < 90) return SECONDS?.format(seconds) ?? "";
  const minutes = Math.ceil(seconds / 60);
  if (minutes < 90) return MINUTES?.format(minutes) ?? "";
  const hours = Math.round(minutes / 60);
  return hours < 24 ? (HOURS?.format(hours) ?? "") : DAYS.format(Math.round(hours / 24));
}

/** The name of a character, a crop or a building of the rule book: `woolly-rhino` becomes "woolly rhino". */
export function named(entry: string): string {
  return (Object.hasOwn(text.names, entry) ? text.names[entry] : undefined) ?? entry.replaceAll("-", " ");
}

/** The name of a player in an event or a trade, who may be deleted by now. */
export function playerNamed(name: string): string {
  return name === DELETED_PLAYER ? text.deletedPlayer : name;
}

/** The name of a terrain, by its number or by its word in the rule book. */
export function groundNamed(terrain: number | string): string {
  const word = TERRAINS.find((word, nth) => word === terrain || nth === terrain);
  return word === undefined ? "" : (terrainName(word) ?? text.terrain[word]);
}

/** Joins words as in "a, b and c", or with "or". */
export function listed(words: readonly string[], type: "conjunction" | "disjunction" = "conjunction"): string {
  // The English texts are British, which has no comma before the last word.
  return new Intl.ListFormat(language === "en" ? "en-GB" : language, { type }).format(words);
}

/** Fills in the texts that `data-text` and `data-label` name in the page. */
export function write(root: Document): void {
  root.documentElement.lang = language;
  const said = (key: string | undefined) => {
    const words = text[key as keyof Text];
    if (typeof words !== "string") throw new Error(`the page names a text that is not there: ${key}`);
    return words;
  };
  for (const element of root.querySelectorAll<HTMLElement>("[data-text]")) {
    element.textContent = said(element.dataset["text"]);
  }
  for (const element of root.querySelectorAll<HTMLElement>("[data-label]")) {
    element.setAttribute("aria-label", said(element.dataset["label"]));
  }
}
