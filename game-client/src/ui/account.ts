/** The player's account: the recovery code, logins, and signing out. What few players ever do is loaded on demand. */

import { ApiError, drawId, type Game } from "@icefarm/sdk";
import { forgetPlayers, forgetTab, type Identity } from "../keep.ts";
import { loadDialogs } from "../lazy.ts";
import type { Career } from "../progress.ts";
import { whyFailed } from "../refusals.ts";
import { text } from "../text/index.ts";
import { button, h } from "./dom.ts";
import { loginButton, loginOptions } from "./entrance.ts";

/** What the account's dialogs need from the page. */
export interface Seat {
  readonly game: Game;
  readonly dialog: HTMLDialogElement;
  readonly career: Career;
  /** The player, with the latest token. */
  readonly player: Identity | undefined;
  playAs(player: Identity | undefined): void;
  say(words: string, bad: boolean): void;
  /** The player has deleted the account. */
  deleted(player: Identity): void;
  /** The player may only look around for now, and is told why. */
  barred(player: Identity, why: string): void;
}

/** Shows a dialog with a row of `buttons`, which ends with one that closes it. */
export function show(
  { dialog }: Seat,
  title: string,
  parts: readonly Node[],
  buttons: readonly Node[] = [],
  closes = text.close,
): void {
  const close = button(closes, { autofocus: true }, () => dialog.close());
  dialog.replaceChildren(h("h2", {}, title), ...parts, h("div", { class: "buttons" }, ...buttons, close));
  dialog.showModal();
  // If the dialog was open already, the focus has gone with its content.
  close.focus();
}

/** A recovery code, with what it is for. */
export function codeParts(about: string, code: Node | string): readonly Node[] {
  return [
    h("p", {}, about),
    h("p", {}, h("output", { class: "code" }, code)),
    h("p", { class: "aside" }, text.otherDeviceKeep),
  ];
}

/** Asks for the recovery code. A token that expires does not get it. */
async function codeOf({ game }: Seat, { name, token }: Identity): Promise<string | undefined> {
  return (await game.api.enter(name, drawId(), { token })).recovery_code;
}

/** Fills in the recovery code, or why there is none. */
async function fill(code: Text, seat: Seat, player: Identity): Promise<void> {
  const failed = (error: unknown) =>
    error instanceof ApiError && error.problem.status === 403 ? undefined : whyFailed(error, text.noAnswer);
  code.data = (await codeOf(seat, player).catch(failed)) ?? text.codeNotShown;
}

/** Shows players the recovery code that they should write down. */
export function showCode(seat: Seat, player: Identity): Promise<void> {
  const code = new Text("…");
  show(seat, text.otherDevice, codeParts(text.otherDeviceHow(player.name), code));
  return fill(code, seat, player);
}

/** Shows a new player's code if this is the only chance: where tokens expire, the farm would be lost without it. */
export async function showCodeOnce(seat: Seat, player: Identity, code: string): Promise<void> {
  if ((await codeOf(seat, player).catch(() => code)) === undefined)
    show(seat, text.recoveryCode, codeParts(text.codeOnce, code));
}

/** Shows what players can do with their accounts. */
export async function showAccount(seat: Seat, player: Identity): Promise<void> {
  const { game } = seat;
  const problem = h("p", { class: "problem", role: "alert" });
  const logins = h("div", { class: "list", hidden: true });
  const linked = h("div", { class: "list menu", hidden: true });
  const blocked = h("div", { class: "list menu", hidden: true });
  const failed = (error: unknown) => {
    problem.textContent = whyFailed(error, text.noAnswer);
  };
  const action = (label: string, does: "signOutEverywhere" | "download" | "deleteAccount") =>
    button(label, does === "deleteAccount" ? { class: "danger" } : {}, () => {
      problem.textContent = "";
      loadDialogs()
        .then(({ account }) => account[does](seat, seat.player ?? player))
        .catch(failed);
    });
  const actions = [
    button(text.signOut, {}, () => void askSignOut(seat, seat.player ?? player)),
    action(text.signOutAll, "signOutEverywhere"),
    action(text.download, "download"),
    logins,
    action(text.delete, "deleteAccount"),
  ];
  show(seat, `${text.account}: ${player.name}`, [
    h("div", { class: "list menu" }, ...actions),
    linked,
    blocked,
    problem,
  ]);
  void game.refreshMe().then(() => listBlocked(blocked, seat.career));
  loadDialogs()
    .then(({ account }) => account.listLogins(linked, seat, player))
    .catch(failed);
  const { providers } = await loginOptions(game);
  logins.hidden = providers.length === 0;
  logins.append(...providers.map((provider) => loginButton(game, provider, true, problem)));
}

/** Lists the names that the player has blocked, each with the way back. */
function listBlocked(list: HTMLElement, career: Career): void {
  const names = career.progress?.blocked ?? [];
  const unblock = (name: string) => () => void career.unblock(name).then(() => listBlocked(list, career));
  list.hidden = names.length === 0;
  list.replaceChildren(
    h("h3", {}, text.blockedNames),
    ...names.map((name) => button(text.unblock(name), {}, unblock(name))),
  );
}

/** Tells a player of a ban, or of a deletion that waits. */
export function showBarred(seat: Seat, player: Identity, why: string): void {
  const out = button(text.signOut, {}, () => void askSignOut(seat, player));
  show(seat, text.title, [h("p", { role: "alert" }, why)], [out], text.lookAround);
}

function askSignOut(seat: Seat, player: Identity): Promise<void> {
  const code = new Text("…");
  const out = button(text.signOut, { class: "danger" }, () => {
    forgetPlayers();
    leave(seat);
  });
  show(seat, text.signOut, codeParts(text.signOutSure, code), [out], text.cancel);
  return fill(code, seat, player);
}

/** Loads the page anew, so that nothing of the player stays in memory, or in the address. */
export function leave(seat: Seat): void {
  // A welcome or a renewal must not store the player again.
  seat.playAs(undefined);
  forgetTab();
  history.replaceState(null, "", location.pathname + location.search);
  location.reload();
}
