/** Sentences about the outcome of a command, and about the state of a field. */

import type { Deed, FieldState, messages, Settled, Shown } from "@icefarm/sdk";
import { bannerOf, claimable, growth } from "@icefarm/sdk";
import { groundNamed, grouped, named, text } from "./text/index.ts";

/** Whether the problem is that the gateway does not know the token. */
export function isUnknownToken(problem: messages.ProblemDetails): boolean {
  return problem.type === "urn:icefarm:problem:bad-token";
}

/** Why a token of this world is void for good; `undefined` if the gateway does not say. */
export function whyVoid({ reason = "" }: messages.ProblemDetails): string | undefined {
  return Object.hasOwn(text.voided, reason) ? text.voided[reason as keyof typeof text.voided] : undefined;
}

/** The outcome of a command of `player`. */
export function outcome({ x, y, deed, answer, done }: Settled, player: string | undefined): string {
  if (done) return text.done[deedOf(deed)](text.field(x, y), grouped("acorns" in answer ? (answer.acorns ?? 0) : 0));
  const said = "problem" in answer ? answer.problem : answer;
  if ("applied" in said && said.applied === "unknown") return text.unanswered;
  if ("problem" in answer) return answer.problem.status === 429 ? text.tooFast : text.tryAgain;
  if (answer.outcome === "rejected") return refused(answer, player);
  return text.tryAgain;
}

/** The outcome of one kind of command that `player` has given for several fields. */
export function outcomeOfAll(all: readonly Settled[], player: string | undefined): string {
  const refused = all.find(({ done }) => !done);
  const count = all.filter(({ done }) => done).length;
  const kind = all[0]?.deed.do ?? "";
  const says = refused ? undefined : text.doneEach[kind as keyof typeof text.doneEach];
  if (says) {
    const brings = all.reduce((sum, { answer }) => sum + ("acorns" in answer ? (answer.acorns ?? 0) : 0), 0);
    return says(grouped(count), grouped(brings));
  }
  const some = text.doneSeveral(grouped(count), grouped(all.length));
  return refused ? `${some} ${outcome(refused, player)}` : some;
}

function deedOf(deed: Deed): keyof typeof text.done {
  return deed.do === "offer" && deed.price === null ? "withdraw" : deed.do;
}

function refused({ reason, owner, limit }: messages.Rejected, player: string | undefined): string {
  if (reason === "too_many_in_chunk" && limit !== undefined) return text.areaFull(grouped(limit));
  if (reason === "already_owned" && owner !== player) return text.tooLate(owner ?? text.somebody);
  if (reason === "not_owner" && owner) return text.belongsTo(owner);
  return text.refused[reason as keyof typeof text.refused] ?? text.impossible;
}

/** Why a player can do nothing of this kind on a field now. */
export function whyNothing(
  deed: keyof typeof text.nothingTo,
  state: FieldState | undefined,
  player: string | undefined,
  nowMs: number,
): string {
  const owner = state?.owner ?? null;
  if (!state || owner === null || player === undefined) return text.nothingTo[deed];
  if (owner !== player) return text.belongsTo(owner);
  if (deed === "claim") return text.refused.already_owned;
  if (!state.crop) return text.nothingTo[deed];
  if (deed === "plant") return text.refused.already_planted;
  const ripe = growth(state, nowMs) >= 1;
  if (deed === "tend") return ripe ? text.refused.ripe : text.refused.already_tended;
  return ripe ? text.nothingTo[deed] : text.refused.not_ripe;
}

/** What has become of a trade that stood before, unless `player` has ended it and knows; and whether that is bad news. */
export function tradeNews(
  { by, with: other, state }: messages.Trade,
  player: string,
): readonly [says: string, bad: boolean] | undefined {
  if (by !== player) return state === "withdrawn" ? [text.ended.withdrawn(by), true] : undefined;
  if (state === "done") return [text.ended.accepted(other), false];
  if (state === "declined") return [text.ended.declined(other), true];
  return state === "expired" ? [text.ended.expired(other), true] : undefined;
}

/** The effects of a character or a building on its field. */
export function effects({ effects }: messages.Entry, without: string): string {
  const said = (["harvest", "ripening", "tending"] as const).flatMap((of) =>
    effects[of] > 0 ? [text.effects[of](effects[of])] : [],
  );
  return said.join(", ") || without;
}

/** A field in one sentence, for people who use a screen reader. */
export function described(
  x: number,
  y: number,
  terrain: number,
  { state, seen }: Pick<Shown, "state" | "seen">,
  rules: messages.Rules | undefined,
  player: string | undefined,
  nowMs: number,
  cheers = 0,
): string {
  const parts = [`${x}, ${y}: ${groundNamed(terrain)}`];
  if (!claimable(terrain)) parts.push(text.unclaimable);
  else if (!state && seen === "never") parts.push(text.notKnown);
  else if (!state || state.owner === null) parts.push(text.free);
  else {
    parts.push(state.owner === player ? text.you : `${state.owner}, ${text.banners[bannerOf(state.owner)] ?? ""}`);
    const character = state.character === null ? undefined : rules?.characters[state.character];
    if (character) parts.push(named(character.name));
    const crop = state.crop ? rules?.crops[state.crop.kind] : undefined;
    if (crop) {
      const grown = growth(state, nowMs);
      parts.push(named(crop.name), grown >= 1 ? text.ripe : text.grown(Math.floor(grown * 100)));
    }
    for (const at of state.structures) {
      const building = rules?.buildings[at];
      if (building) parts.push(named(building.name));
    }
    if (state.price !== null) parts.push(`${text.forSale}: ${text.price(grouped(state.price))}`);
  }
  if (cheers > 0) parts.push(`${text.cheers}: ${grouped(cheers)}`);
  return parts.join(", ") + (seen === "before" ? `. ${text.lastSeen}` : "");
}
