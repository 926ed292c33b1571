/** An invitation is a link with `?invite=NAME`. The server stores nothing for it, and it follows its host to wherever the host farms. */

import { BLOCK, campsIn, estateOf, type Game } from "@icefarm/sdk";
import { withoutPunctuation } from "../address.ts";
import { farmsIn, middleOf } from "../map/farms.ts";
import type { At } from "../map/marks.ts";
import { peek } from "../neighbours/peek.ts";
import { within } from "../within.ts";

const PARAMETER = "invite";
/** How many of the host's chunks are searched for room. */
const SEARCHED = 3;
/** Cap on the search, because the host's land may be in a region that is down; in milliseconds. */
const SEARCH_MS = 8_000;

/** The player who has invited. */
export interface Host {
  readonly name: string;
  /** The middle of the farm beside which guests settle; `undefined` if none was found. */
  readonly farm: At | undefined;
}

/** The link that a player passes on. It leaves the language to the guest's browser. */
export function invitationFrom(player: string): string {
  // Chat programs cut signs off the end of a link, or read them as markup. Letters, digits and escapes are safe.
  const escaped = (sign: string) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`;
  const name = encodeURIComponent(player).replace(/[^a-z\d%]/gi, escaped);
  return new URL(`./?${PARAMETER}=${name}`, location.href).href;
}

/** The name in the page's address. Anybody can write a link, so it is shown only once `findHost` has confirmed it. */
export function invitedBy(): string | undefined {
  return new URLSearchParams(withoutPunctuation(location.search)).get(PARAMETER) || undefined;
}

/** Removes the invitation from the address. Until then it outlasts a reload and a login. */
export function forgetInvitation(): void {
  const address = new URL(location.href);
  address.searchParams.delete(PARAMETER);
  history.replaceState(null, "", address);
}

/** `undefined` if nobody has this name, or without an answer. */
export function findHost(game: Game, name: string): Promise<Host | undefined> {
  return within(SEARCH_MS, search(game, name)).catch(() => undefined);
}

/** Prefers the largest farm whose chunk takes another camp. */
async function search(game: Game, typed: string): Promise<Host> {
  const { name, ...land } = await game.chunksOf(typed);
  const chunks = estateOf(land).sort((one, other) => other.fields - one.fields);

  let crowded: At | undefined;
  for (const { x, y } of chunks.slice(0, SEARCHED)) {
    const block = { bx: x / BLOCK, by: y / BLOCK };
    const fields = (await peek(game, { x: block.bx, y: block.by })) ?? new Map();
    const farm = middleOf(farmsIn(block, fields).find(({ owner }) => owner === name)?.fields ?? []);

    const { rules } = game;
    const isFull = rules?.camps && campsIn(fields, rules).length >= rules.camps.per_chunk;
    if (farm && !isFull) return { name, farm };
    crowded ??= farm;
  }
  return { name, farm: crowded };
}
