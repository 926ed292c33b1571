/** Finds out what came of commands that got no answer, by looking at their fields once the cluster can be read again. */

import {
  type AnyAnswer,
  type AnyDeed,
  type AnySettled,
  BLOCK,
  type FieldState,
  type Game,
  type messages,
} from "@icefarm/sdk";
import { cornerOf } from "./holdings.ts";

/** The pause between attempts, in milliseconds. */
const AGAIN_MS = 1_500;

const NOT_DONE: AnyAnswer = {
  outcome: "problem",
  problem: { type: "urn:icefarm:problem:unanswered", title: "It has not taken effect", status: 0, applied: "no" },
};

/** The outcome of a command, with its field as it was before. */
export interface Result extends AnySettled {
  readonly before?: FieldState | undefined;
  /** What the command earns, in case no answer says so. */
  readonly brings?: number;
}

/** Whether a command may or may not have taken effect. */
export function isUnsure({ done, answer }: Pick<AnySettled, "done" | "answer">): boolean {
  const said = "problem" in answer ? answer.problem : answer;
  return !done && "applied" in said && said.applied === "unknown";
}

/** Whether a field shows that `player` has done `deed`. `now` is `undefined` for a free field. */
export function tookEffect(
  deed: AnyDeed,
  before: FieldState | undefined,
  now: messages.Field | undefined,
  player: string,
): boolean {
  const isOwn = now?.owner === player;
  const isSameCrop = now?.crop?.planted_ms === before?.crop?.plantedMs;
  switch (deed.do) {
    case "claim":
    case "buy":
      return isOwn;
    case "abandon":
      return !isOwn;
    case "plant":
      return isOwn && now.crop?.name === deed.crop;
    case "tend":
      return isSameCrop && (now?.crop?.ripe_ms ?? 0) < (before?.crop?.ripeMs ?? 0);
    case "harvest":
    case "uproot":
      return isOwn && !isSameCrop;
    case "build":
      return isOwn && now.structures.includes(deed.building);
    case "offer":
      // A field that is gone was bought at its new price.
      return isOwn ? String(now.price) === String(deed.price) : deed.price !== null;
  }
}

/** The same results without any that is unsure, however long that takes; `undefined` if another player plays by then. */
export async function findOut(game: Game, results: readonly Result[]): Promise<Result[] | undefined> {
  const { player, cluster } = game;
  let all = [...results];
  for (let doubt = all.find(isUnsure); doubt; doubt = all.find(isUnsure)) {
    if (player === undefined || player !== game.player || cluster !== game.cluster) return undefined;
    const corner = cornerOf(doubt);
    // Only a strong read is sure to include a command that was decided at the last moment.
    const view = await game.api.readView({ ...corner, w: BLOCK, h: BLOCK }, { read: "strong" }).catch(() => undefined);
    if (!view) {
      await new Promise((settle) => setTimeout(settle, AGAIN_MS));
      continue;
    }
    all = all.map((result) => {
      const { x, y } = cornerOf(result);
      if (!isUnsure(result) || x !== corner.x || y !== corner.y) return result;
      const now = view.fields.find(({ x, y }) => x === result.x && y === result.y);
      const done = tookEffect(result.deed, result.before, now, player);
      return done ? { ...result, done } : { ...result, answer: NOT_DONE };
    });
  }
  return all;
}
