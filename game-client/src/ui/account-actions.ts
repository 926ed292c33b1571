/** What few players ever do with their accounts: finish or remove a login, sign out everywhere, download their data, and delete the account. */

import { ApiError, drawId, type Login, type messages, type PendingLogin } from "@icefarm/sdk";
import { whenAdmitted } from "../admission.ts";
import { type Identity, keepIdentity } from "../keep.ts";
import { language, span, text } from "../text/index.ts";
import { plainName } from "../typed-name.ts";
import { codeParts, type Seat, show } from "./account.ts";
import { says } from "./account-words.ts";
import { button, form, h } from "./dom.ts";
import { saveJson } from "./download.ts";
import { askName, type Entered, enteredAs, loginOptions, whyRefused } from "./entrance.ts";
import { loginLabel } from "./login-label.ts";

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
    if (kindOf(error) === "not-linked") return askName(dialog, game, undefined, { login });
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
    seat.say(says.linked(pending.provider), false);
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

/** Lists the player's logins, each as a button that removes it. */
export async function listLogins(list: HTMLElement, seat: Seat, player: Identity): Promise<void> {
  // A gateway of an earlier release cannot list logins, or remove one.
  const failed = (error: unknown) => (error instanceof ApiError && error.problem.status === 404 ? [] : undefined);
  const found = await seat.game.accounts.identities(player.name, player.token).catch(failed);
  const identities: messages.Identity[] = found ?? [];
  const row = (identity: (typeof identities)[number]) => {
    const label = loginLabel(identity, identities);
    return button(says.unlink(label), {}, () => removeLogin(seat, seat.player ?? player, identity.id, label));
  };

  list.hidden = found !== undefined && identities.length === 0;
  list.replaceChildren(
    h("h3", {}, says.logins),
    ...(found ? identities.map(row) : [h("p", { class: "aside" }, says.loginsUnknown)]),
  );
}

/** Whoever has used the login may still hold a token, so this signs out everywhere too. */
function removeLogin(seat: Seat, player: Identity, id: string, label: string): void {
  const about = `${says.unlinkSure(label)} ${says.signOutAllSure}`;
  replaceCredentials(
    seat,
    player,
    { title: says.unlink(label), about, yes: says.unlinkYes },
    ({ name, token }, key, code) => seat.game.accounts.unlink(name, token, key, id, code),
  );
}

/** Revokes the tokens of all devices and the recovery code, and goes on with new ones. */
export function signOutEverywhere(seat: Seat, player: Identity): void {
  const question = { title: says.signOutAllYes, about: says.signOutAllSure, yes: says.signOutAllYes };
  replaceCredentials(seat, player, question, ({ name, token }, key, code) =>
    seat.game.accounts.signOutEverywhere(name, token, key, code),
  );
}

/** Asks before a `request` that voids all of the player's credentials, and goes on with those of its answer. */
function replaceCredentials(
  seat: Seat,
  player: Identity,
  question: Question,
  request: (current: Identity, key: string, code?: string) => Promise<messages.Registered>,
): void {
  // One key for all attempts, because only a repeat gets the new token if an answer is lost.
  const key = drawId();
  const pause = pausing(seat);
  ask(seat, player, question, async (code) => {
    const fresh = await request(pause.begin() ?? player, key, code);
    pause.end();

    const next = { name: player.name, token: fresh.token };
    if (!keepIdentity(next, seat.game.cluster)) seat.say(text.notSaved, true);
    seat.playAs(next);
    show(seat, text.recoveryCode, codeParts(says.signedOutAll, fresh.recovery_code ?? ""));
  });
}

/** Saves everything that the world holds about the player as a file. */
export async function download({ game }: Seat, { name, token }: Identity): Promise<void> {
  saveJson(name, await game.accounts.export(name, token));
}

/** Deletes the account, once the player has typed its name. */
export async function deleteAccount(seat: Seat, player: Identity): Promise<void> {
  const { deletion_wait_s: wait } = await loginOptions(seat.game);
  const about = `${wait ? `${says.deleteWaits(span(wait * 1_000))} ` : ""}${text.deleteSure(player.name)}`;
  const question = { title: text.delete, about, yes: text.delete, needsName: true };

  const pause = pausing(seat);
  ask(seat, player, question, async (code) => {
    const current = pause.begin() ?? player;
    const { scheduled, dueMs } = await seat.game.accounts.requestDeletion(current.name, current.token, code);
    pause.end();

    const when = new Intl.DateTimeFormat(language, { dateStyle: "long", timeStyle: "short" });
    if (scheduled) seat.barred(current, dueMs ? says.deleteDue(when.format(dueMs)) : text.deletionWaits);
    else seat.deleted(current);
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
    yes.disabled = cancel.disabled || (!name.hidden && plainName(name.value) !== plainName(player.name));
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
      problem.textContent = whyRefused(error, player.name, says.stayHere);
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
