/** Puts the host of an invitation on the guest's list of friends. */

import type { Farm } from "../harvest.ts";
import { text } from "../text/index.ts";
import { FriendList, keepsFriends } from "./list.ts";
import { says, whyNoList } from "./words.ts";

/** For a newcomer, who has accepted the invitation by entering. */
export async function befriend({ game, say }: Farm, host: string): Promise<void> {
  if (game.player === undefined || !keepsFriends(game.rules)) return;
  try {
    await new FriendList(game, game.player).add(host);
    say(says.added(host), false);
  } catch (error) {
    say(whyNoList(error), true);
  }
}

/** A player who has a farm already is asked first. */
export function offerFriendship(farm: Farm, host: string): void {
  const { rules } = farm.game;
  const add = { label: says.addNamed(host), does: () => void befriend(farm, host) };
  farm.notices.show("invitation", {
    title: text.invitedBy(host),
    lines: rules?.helping ? [says.helpHow] : [],
    action: keepsFriends(rules) ? add : undefined,
    closes: text.close,
    isUrgent: true,
  });
}
