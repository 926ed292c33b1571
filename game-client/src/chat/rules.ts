/** The channels that the page uses: `town` on chunks, and `mail` on players. A world may lack either. */

import type { Game, messages } from "@icefarm/sdk";

export const TOWN = "town";
export const MAIL = "mail";

export function townRules(game: Game): messages.ChannelEntry | undefined {
  return channelsOf(game).find(({ name, on, read }) => name === TOWN && on === "chunk" && read !== "service");
}

/** The page presents mail as private, so it uses none that others can read. */
export function mailRules(game: Game): messages.ChannelEntry | undefined {
  return channelsOf(game).find(({ name, on, read }) => name === MAIL && on === "player" && read === "owner");
}

/** Whether the game's player can write to other players. */
export function canSendMail(game: Game): boolean {
  return mailRules(game)?.post === "anybody";
}

function channelsOf(game: Game): readonly messages.ChannelEntry[] {
  if (game.player === undefined || !game.supports("channels")) return [];
  return game.rules?.channels ?? [];
}
