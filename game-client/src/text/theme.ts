/** What the world calls itself, its currency and its terrains. Its words are the same in every language, unless it is a shipped world. */

import type { messages } from "@icefarm/sdk";

type Theme = messages.Rules["theme"];
type Currency = { readonly one: string; readonly many: string };

let current: Theme;

/** Texts speak of this world from now on. */
export function setTheme(theme: Theme): void {
  current = theme;
}

export function theme(): Theme {
  return current;
}

/** The world's currency. `acorns` are a language's words for that of the shipped worlds, which is also the default. */
export function currency(acorns: Currency): Currency {
  const own = current?.currency;
  return own === undefined || own.many === "acorns" ? acorns : own;
}

/** The world's own name for a terrain, if it has one. */
export function terrainName(word: string): string | undefined {
  return current?.terrains.find(({ terrain }) => terrain === word)?.name;
}
