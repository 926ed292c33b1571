/** Signing in: with a new name, with a login, or with the recovery code of a player from another device. */

import { ApiError, drawId, type Game, type Login, type messages } from "@icefarm/sdk";
import { whenAdmitted } from "../admission.ts";
import { type Identity, keepDeparture, onIdentity } from "../keep.ts";
import { LONGEST_UNTAGGED } from "../name-tag.ts";
import { whyFailed, withWait } from "../refusals.ts";
import { span, text } from "../text/index.ts";
import { button, h } from "./dom.ts";
import { heart } from "./facts.ts";

/** A player who has entered. A new one has the recovery code too, which the page never stores. */
export interface Entered extends Identity {
  readonly newCode?: string | undefined;
}

/** The most bytes of a name. */
const LONGEST = 32;
/** The last name that was tried, and the key that makes it safe to repeat the request. */
let attempt: { readonly name: string; readonly key: string } | undefined;

/** How players can enter, as last heard. */
let options: Omit<messages.LoginOptions, "outcome"> = { registration_open: true, providers: [], deletion_wait_s: 0 };

/** Finds out how players can enter. */
export async function loginOptions(game: Game): Promise<typeof options> {
  options = await game.accounts.loginOptions().catch(() => options);
  return options;
}

/** A button that leaves for the provider; `links` says that the login is for the farm that is being played. */
export function loginButton(game: Game, provider: string, links: boolean, problem: HTMLElement): HTMLButtonElement {
  const leave = async () => {
    const { search, hash, href } = location;
    const pending = await game.accounts.startLogin(provider, new URL("./", href).href);
    if (keepDeparture({ pending, links, search, hash })) location.assign(pending.url);
    else problem.textContent = text.loginFailed;
  };
  const failed = (error: unknown) => {
    problem.textContent = whyFailed(error, text.loginFailed);
  };
  return button(links ? text.link(provider) : text.logIn(provider), {}, () => void leave().catch(failed));
}

/** What the page needs of a gateway's answer. */
export function enteredAs({ player, token, new: isNew, recovery_code }: messages.Registered): Entered {
  return { name: player.name, token, newCode: isNew ? recovery_code : undefined };
}

/** How a visitor has come to the entrance. */
interface Arrival {
  /** A login without a farm, which gets the new or the recovered one. */
  readonly login?: Login | undefined;
  /** The player who has invited the visitor. */
  readonly host?: string | undefined;
}

/** Asks for a name until the player has entered the world, or chooses only to look around. */
export function askName(
  dialog: HTMLDialogElement,
  game: Game,
  why: string | undefined,
  { login, host }: Arrival = {},
): Promise<Entered | undefined> {
  return new Promise((settle) => {
    const name = h("input", {
      id: "name",
      name: "name",
      required: true,
      maxlength: "32",
      autocomplete: "nickname",
      spellcheck: "false",
      autofocus: true,
    });
    const label = h("label", { for: "name" }, text.chooseName);
    const code = h("input", { id: "code", name: "code", maxlength: "64", autocomplete: "off", spellcheck: "false" });
    const returning = h(
      "div",
      { class: "returning", hidden: true },
      h("label", { for: "code" }, text.recoveryCode),
      code,
      h("p", { class: "aside" }, text.recoveryHint),
    );
    /** Whether the player says that there is a farm already. */
    let returns = false;
    const saysSo = (does: boolean) => {
      returns = does;
      label.textContent = returns ? text.yourName : text.chooseName;
      back.textContent = returns ? text.newHere : text.returning;
      returning.hidden = !returns;
      offer();
    };
    const closed = h("p", {});
    const tagHint = h("p", { class: "aside" });
    const logins = h("div", { class: "list" });
    /** Shows the ways in that this world has. */
    const offer = () => {
      const isClosed = !options.registration_open && !login && !returns;
      for (const part of [label, name, enter]) part.hidden = isClosed;
      tagHint.hidden = isClosed || !options.local_wallets;
      tagHint.textContent = returns ? text.tagNeeded : text.tagAdded;
      closed.hidden = !isClosed;
      closed.textContent = options.providers.length > 0 ? text.closedLogin : text.closedWorld;
      logins.hidden = login !== undefined || options.providers.length === 0;
      // Keep the buttons, because the player may be about to press one.
      if (logins.dataset["for"] === String(options.providers)) return;
      logins.dataset["for"] = String(options.providers);
      logins.replaceChildren(...options.providers.map((provider) => loginButton(game, provider, false, problem)));
    };
    const back = button(text.returning, { class: "quiet" }, () => {
      saysSo(!returns);
      code.value = "";
      problem.textContent = "";
      (returns && name.value.trim() !== "" ? code : name).focus();
    });
    code.addEventListener("input", () => saysSo(true));
    // The code was offered for a name that is taken. A newcomer needs none for another one.
    name.addEventListener("input", () => saysSo(returns));
    const problem = h("p", { class: "problem", role: "alert" });
    problem.textContent = why ?? "";
    const enter = h("button", { type: "submit", class: "primary" }, text.start);
    const form = h(
      "form",
      {},
      h("h2", {}, text.title),
      host !== undefined && h("p", { class: "invited" }, heart(), text.invitedBy(host)),
      h("p", {}, login ? text.loggedIn : text.intro),
      closed,
      logins,
      label,
      name,
      tagHint,
      returning,
      problem,
      h(
        "div",
        { class: "buttons" },
        enter,
        back,
        button(text.lookAround, { class: "quiet" }, () => dialog.close()),
      ),
    );
    let entered: Entered | undefined;
    let entering: Promise<unknown> = Promise.resolve();
    const closing = new AbortController();
    const waits = () => {
      problem.textContent = text.overloaded;
      // The retries are for the name that was submitted.
      name.readOnly = true;
    };
    form.addEventListener("submit", async (event) => {
      event.preventDefault();
      const wanted = name.value.trim();
      if (wanted === "") {
        problem.textContent = text.nameBad;
        name.select();
        return;
      }
      const recoveryCode = code.value.trim();
      // Without the code, a name that nobody has yet would begin a new farm.
      if (returns && recoveryCode === "") {
        problem.textContent = text.codeNeeded;
        code.focus();
        return;
      }
      if (attempt?.name !== wanted) attempt = { name: wanted, key: drawId() };
      enter.disabled = true;
      enter.textContent = text.saving;
      problem.textContent = "";
      try {
        const { key } = attempt;
        const asked = whenAdmitted(() => admit(game, wanted, key, recoveryCode, login), waits, closing.signal);
        entering = asked.catch(() => undefined);
        entered = enteredAs(await asked);
        // The next newcomer at this page may choose the same name, and must not get this account.
        attempt = undefined;
        dialog.close();
      } catch (error) {
        const kind = error instanceof ApiError ? error.kind : "";
        const isCrowded = error instanceof ApiError && kind === "too-many-requests";
        problem.textContent = isCrowded ? withWait(text.tooManyEntries, error.problem) : whyRefused(error, wanted);
        // The player has been told, so the next press is a new registration.
        if (kind === "key-expired") attempt = undefined;
        if (kind === "registration-closed") void loginOptions(game).then(offer);
        if (kind === "name_taken") returning.hidden = false;
        if (kind === "wrong-recovery-code") code.select();
        else name.select();
      } finally {
        enter.disabled = false;
        enter.textContent = text.start;
        name.readOnly = false;
      }
    });
    // Another name would make the browser forget the player who has just entered in another tab.
    const stop = onIdentity((player) => {
      entered = player;
      dialog.close();
    });
    // If the dialog is closed during a request, the player may still have entered the world.
    const ended = () => {
      stop();
      closing.abort();
      void entering.then(() => settle(entered));
    };
    dialog.addEventListener("close", ended, { once: true });
    offer();
    void loginOptions(game).then(offer);
    dialog.replaceChildren(form);
    dialog.showModal();
  });
}

async function admit(
  game: Game,
  name: string,
  key: string,
  recoveryCode: string,
  login: Login | undefined,
): Promise<messages.Registered> {
  if (recoveryCode === "") return login ? login.finish({ name }) : game.api.enter(name, key);
  const recovered = await game.api.enter(name, key, { recoveryCode });
  return login ? login.finish({ link: recovered.token, recoveryCode }) : recovered;
}

/** Why a request about the player called `name` has failed. */
export function whyRefused(error: unknown, name: string, otherwise?: string): string {
  const known = error instanceof ApiError ? REFUSED[error.kind]?.(name, error.problem) : undefined;
  if (known) return known;

  // A refusal that this page does not know is still an answer, and the gateway's words are better than none.
  const isAnswer = error instanceof ApiError && error.problem.status > 0;
  return whyFailed(error, otherwise ?? (isAnswer ? error.message : text.noAnswer));
}

function whyBanned(problem: messages.ProblemDetails): string {
  const leftMs = "until_ms" in problem ? Number(problem.until_ms) - Date.now() : 0;
  return leftMs > 0 ? text.bannedFor(span(leftMs)) : text.banned;
}

function longestName(): number {
  return options.local_wallets ? LONGEST_UNTAGGED : LONGEST;
}

const REFUSED: Readonly<Record<string, (name: string, problem: messages.ProblemDetails) => string>> = {
  name_taken: text.nameTaken,
  "wrong-recovery-code": text.wrongCode,
  "bad-request": (name) => (new TextEncoder().encode(name).length > longestName() ? text.nameLong : text.nameBad),
  "key-expired": () => text.entryUnknown,
  "registration-closed": () => text.closedLogin,
  "bad-login": () => text.loginFailed,
  "not-allowed": () => text.codeToo,
  banned: (_, problem) => whyBanned(problem),
  deleted: () => text.voided.deleted,
  "deletion-scheduled": () => text.deletionWaits,
  linked_elsewhere: () => text.linkedElsewhere,
  too_many_links: () => text.tooManyLinks,
};
