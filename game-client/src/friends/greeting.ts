/** Introduces the guest and the host of an invitation to each other. */

import { Channels } from "@icefarm/sdk";
import { canSendMail, MAIL } from "../chat/rules.ts";
import type { Farm } from "../harvest.ts";
import { text } from "../text/index.ts";
import type { Notice } from "../ui/notices.ts";
import { FriendList, keepsFriends } from "./list.ts";
import { says, whyNoList } from "./words.ts";

/** Tells the host of the guest, and puts the host on the guest's list. A newcomer has accepted the invitation by entering. */
export async function befriend(farm: Farm, host: string): Promise<void> {
  if (canSendMail(farm.game)) {
    // The guest has not written this, so a refusal is not shown. The text is for clients that do not know `arrived`.
    const arrival = { text: says.accepted, arrived: true };
    new Channels(farm.game).post({ name: MAIL, player: host }, arrival).catch(() => {});
  }
  await addFriend(farm, host);
}

export async function addFriend({ game, say }: Farm, name: string): Promise<void> {
  if (game.player === undefined || !keepsFriends(game.rules)) return;
  try {
    await new FriendList(game, game.player).add(name);
    say(says.added(name), false);
  } catch (error) {
    say(whyNoList(error), true);
  }
}

/** The button of a notice that adds a friend, in a world that has lists of friends. */
export function friendOffer(farm: Farm, name: string, add = addFriend): Notice["action"] {
  return keepsFriends(farm.game.rules) ? { label: says.addNamed(name), does: () => void add(farm, name) } : undefined;
}

/** A player who has a farm already is asked first. */
export function offerFriendship(farm: Farm, host: string): void {
  farm.notices.show("invitation", {
    title: text.invitedBy(host),
    lines: farm.game.rules?.helping ? [says.helpHow] : [],
    action: friendOffer(farm, host, befriend),
    closes: text.close,
    isUrgent: true,
  });
}
