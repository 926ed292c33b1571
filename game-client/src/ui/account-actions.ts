/** What few players ever do with their accounts: finish a login, sign out everywhere, download their data, and delete the account. */

import { ApiError, drawId, type Login, type PendingLogin } from "@icefarm/sdk";
import { whenAdmitted } from "../admission.ts";
import { type Identity, keepIdentity } from "../keep.ts";
import { text } from "../text/index.ts";
import { codeParts, type Seat, show } from "./account.ts";
import { button, form, h } from "./dom.ts";
import { saveJson } from "./download.ts";
import { askName, type Entered, enteredAs, whyRefused } from "./entrance.ts";

/** Enters as the player of the login from which the browser has returned. The first login asks for a name. */
export async function finishLogin(
  { game, dialog, say }: Seat,
  pending: PendingLogin,
  returnedTo: string,
): Promise<Entered | undefined> {
  let login: Login | undefined;
  try {
    login = game.accounts.resumeLogin(pending, returnedTo);
    return enteredAs(await whenAdmitted(login.finish.bind(login), () => say(text.overloaded, false)));
  } catch (error) {
    if (kindOf(error) === "not-linked") return askName(dialog, game, undefined, login);
    return askName(dialog, game, whyRefused(error, "", text.loginFailed));
  }
}

/** Links the login from which the browser has returned to the player's farm. */
export async function linkLogin(
  seat: Seat,
  player: Identity,
  pending: PendingLogin,
  returnedTo: string,
): Promise<void> {
  let login: Login | undefined;
  const link = async (recoveryCode?: string) => {
    login ??= seat.game.accounts.resumeLogin(pending, returnedTo);
    await login.finish({ link: player.token, recoveryCode });
    seat.dialog.close();
    seat.say(text.linked(pending.provider), false);
  };
  try {
    await link();
  } catch (error) {
    const title = text.link(pending.provider);
    if (kindOf(error) === "not-allowed")
      ask(seat, player, { title, about: text.codeToo, yes: title, needsCode: true }, link);
    else seat.say(whyRefused(error, player.name, text.loginFailed), true);
  }
}

/** Revokes the tokens of all devices and the recovery code, and goes on with new ones. */
export function signOutEverywhere(seat: Seat, player: Identity): void {
  // One key for all attempts, because only a repeat gets the new token if an answer is lost.
  const key = drawId();
  const question = { title: text.signOutAllYes, about: text.signOutAllSure, yes: text.signOutAllYes };
  const pause = pausing(seat);
  ask(seat, player, question, async (code) => {
    const { name, token } = pause.begin() ?? player;
    const fresh = await seat.game.accounts.signOutEverywhere(name, token, key, code);
    pause.end();
    const next = { name, token: fresh.token };
    if (!keepIdentity(next, seat.game.cluster)) seat.say(text.notSaved, true);
    seat.playAs(next);
    show(seat, text.recoveryCode, codeParts(text.signedOutAll, fresh.recovery_code ?? ""));
  });
}

/** Saves everything that the world holds about the player as a file. */
export async function download({ game }: Seat, { name, token }: Identity): Promise<void> {
  saveJson(name, await game.accounts.export(name, token));
}

/** Deletes the account, once the player has typed its name. */
export function deleteAccount(seat: Seat, player: Identity): void {
  const question = { title: text.delete, about: text.deleteSure(player.name), yes: text.delete, needsName: true };
  const pause = pausing(seat);
  ask(seat, player, question, async (code) => {
    const current = pause.begin() ?? player;
    await seat.game.accounts.delete(current.name, current.token, code);
    pause.end();
    seat.deleted(current);
  });
}

/**
 * Stops playing during a request that voids the player's own token: the gateway would end the connection before the answer has arrived. If
 * the dialog is closed before `end`, the player plays on.
 */
function pausing(seat: Seat): { begin(): Identity | undefined; end(): void } {
  let paused: Identity | undefined;
  const resume = () => seat.playAs(paused);
  return {
    begin() {
      if (paused) return paused;
      paused = seat.player;
      seat.playAs(undefined);
      seat.dialog.addEventListener("close", resume, { once: true });
      return paused;
    },
    end: () => seat.dialog.removeEventListener("close", resume),
  };
}

interface Question {
  readonly title: string;
  readonly about: string;
  readonly yes: string;
  /** Whether the player must type the name to confirm. */
  readonly needsName?: boolean;
  /** Whether the recovery code is known to be needed. Otherwise it is asked for if the gateway wants it. */
  readonly needsCode?: boolean;
}

/** Asks before `act`. A failure stays in view, and the player can try again. */
function ask({ dialog }: Seat, player: Identity, question: Question, act: (code?: string) => Promise<void>): void {
  const typed = { autocomplete: "off", spellcheck: "false" };
  const name = h("input", { ...typed, "aria-label": text.yourName, hidden: !question.needsName });
  const code = h("input", { ...typed, maxlength: "64" });
  const codeRow = h("label", { class: "returning", hidden: !question.needsCode }, text.recoveryCode, code);
  const problem = h("p", { class: "problem", role: "alert" });
  const yes = h("button", { type: "submit", class: question.needsCode ? "primary" : "danger" }, question.yes);
  const cancel = button(text.cancel, {}, () => dialog.close());
  const check = () => {
    yes.disabled = cancel.disabled || (!name.hidden && name.value.trim().normalize() !== player.name.normalize());
  };
  // The answer may hold the only copy of a new token, so Escape waits for it too.
  const stay = (event: Event) => event.preventDefault();
  const submit = async () => {
    dialog.addEventListener("cancel", stay);
    cancel.disabled = true;
    check();
    problem.textContent = "";
    try {
      await act(code.value.trim() || undefined);
    } catch (error) {
      problem.textContent = whyRefused(error, player.name, text.stayHere);
      if (kindOf(error) === "not-allowed") codeRow.hidden = false;
    }
    dialog.removeEventListener("cancel", stay);
    cancel.disabled = false;
    check();
    (codeRow.hidden ? yes : code).focus();
  };
  name.addEventListener("input", check);
  check();
  const parts = [h("h2", {}, question.title), h("p", {}, question.about), name, codeRow, problem];
  dialog.replaceChildren(form({}, () => void submit(), ...parts, h("div", { class: "buttons" }, yes, cancel)));
  dialog.showModal();
  (question.needsName ? name : question.needsCode ? code : cancel).focus();
}

function kindOf(error: unknown): string | undefined {
  return error instanceof ApiError ? error.kind : undefined;
}
