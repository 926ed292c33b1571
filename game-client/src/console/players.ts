/** Finds a player, and acts on the account. Every action takes a reason, for the audit log. */

import { type AccountQuery, Api, ApiError, drawId, type messages } from "@icefarm/sdk";
import { grouped } from "../text/index.ts";
import { button, byId, h } from "../ui/dom.ts";
import { saveJson } from "../ui/download.ts";
import { BAN_UNITS, SEARCHES, searchFor, statusOf } from "./account-facts.ts";
import { showLog } from "./audit-log.ts";
import { askFirst } from "./confirm.ts";
import { documentsOf } from "./documents.ts";
import { explained, reasonInput, service } from "./service.ts";

/** The number of a player's chunks that are listed. */
const LISTED = 12;
/** The gateway's limit for one grant or charge. */
const MOST_ACORNS = 1_000_000_000;

const root = byId("player", HTMLElement);
/** Counts searches, so that an answer that a later one has overtaken is dropped. */
let asked = 0;

/** Completes the search form, and makes it work. */
export function watchSearch(): void {
  const typed = byId("find-name", HTMLInputElement);
  const ways = Object.entries(SEARCHES).map(([value, label]) => h("option", { value }, label));
  const by = h("select", { "aria-label": "Find by" }, ...ways);
  const provider = h("input", { "aria-label": "Provider", placeholder: "Provider", spellcheck: "false", hidden: true });
  typed.before(by, provider);
  by.addEventListener("change", () => {
    typed.placeholder = by.selectedOptions[0]?.text ?? "";
    typed.setAttribute("aria-label", by.value === "name" ? "Player’s name" : typed.placeholder);
    provider.required = by.value === "subject";
    provider.hidden = !provider.required;
  });

  byId("find", HTMLFormElement).addEventListener("submit", (event) => {
    event.preventDefault();
    void find(searchFor(by.value, typed.value, provider.value));
  });
}

/** Shows the account of a player whom another part of the console names, and goes there. */
export async function showPlayer(name: string): Promise<void> {
  await find(name);
  root.focus({ preventScroll: true });
  root.scrollIntoView({ block: "center" });
}

/** Shows the result of a search, or by its name the account that is shown already. */
async function find(who: string | AccountQuery, done = ""): Promise<void> {
  asked += 1;
  const turn = asked;
  let found: HTMLElement;
  try {
    const account = await (typeof who === "string" ? service().account(who) : service().findAccount(who));
    // The land needs every shard, and a ban must not wait for all of them.
    const land = await new Api(new URL("./", location.href).href).land(account.name).catch(() => undefined);
    found = card(account, land);
    // A search makes an entry.
    if (typeof who !== "string") void showLog();
  } catch (error) {
    found = h("p", { class: "problem" }, explained(error));
  }
  if (turn === asked) root.replaceChildren(found, h("p", {}, done));
}

function card(account: messages.Account, land: readonly messages.EstateChunk[] | undefined): HTMLElement {
  const { name, status, acorns, pending, fields, identities } = account;
  const fact = (term: string, ...value: readonly (Node | string)[]) => [h("dt", {}, term), h("dd", {}, ...value)];
  const places = (land ?? [])
    .slice(0, LISTED)
    .flatMap(({ x, y, fields }) => [" · ", h("a", { href: `./#${x + 32},${y + 32},10` }, `${fields} near ${x}, ${y}`)]);
  const logins = identities.map(({ id, provider }) => h("div", {}, `${provider} `, h("code", {}, id)));

  return h(
    "article",
    { class: "card" },
    h("h3", {}, name),
    h(
      "dl",
      {},
      ...fact("Status", statusOf(account)),
      ...fact("Acorns", grouped(acorns), pending > 0 ? `, and ${grouped(pending)} on the way` : ""),
      ...fact("Fields", grouped(fields), ...places, land && land.length > LISTED ? " · …" : ""),
      ...fact("Logins", ...(logins.length > 0 ? logins : ["none"])),
    ),
    h("div", { class: "buttons" }, ...actions(account).map((action) => actionButton(name, action))),
    (status === "active" || status === "banned") && documentsOf(name),
  );
}

/** Something that support can do to an account. */
interface Action {
  readonly verb: string;
  readonly about: string;
  readonly isDestructive?: boolean;
  /** Makes the inputs anew whenever the dialog opens. */
  readonly form: () => ActionForm;
}

interface ActionForm {
  /** What is asked for besides the reason. */
  readonly inputs?: readonly Node[];
  /** Carries the action out. A text that it returns is shown in place of "done". */
  readonly act: (reason: string, key: string) => Promise<object | string>;
}

function actions({ name, status, banned, identities, deletion_due_ms }: messages.Account): readonly Action[] {
  const plain = (act: ActionForm["act"]) => () => ({ act });
  const unban: Action = {
    verb: "Unban",
    about: status === "banned" ? "The player can play again." : "The deleted account’s logins can get a new account.",
    form: plain((reason) => service().unban(name, reason)),
  };
  const exported: Action = {
    verb: "Export",
    about: "Downloads all that the world holds about the player, as JSON.",
    form: plain((reason) => exportPlayer(name, reason)),
  };
  if (status !== "active" && status !== "banned") return banned ? [unban, exported] : [exported];

  const all: readonly (Action | false)[] = [
    { verb: "Grant", about: "Adds acorns to the wallet.", form: () => grantForm(name) },
    { verb: "Charge", about: "Takes acorns from the wallet.", isDestructive: true, form: () => chargeForm(name) },
    ban(name),
    banned && unban,
    {
      verb: "Revoke",
      about:
        "Voids all tokens and the recovery code. Logins stay. Without one, the player needs an operator to return.",
      isDestructive: true,
      form: plain((reason) => service().revoke(name, reason)),
    },
    identities.length > 0 && {
      verb: "Remove login",
      about: "Removes a login, and voids all tokens and the recovery code, which a thief may have too.",
      isDestructive: true,
      form: () => unlinkForm(name, identities),
    },
    exported,
    deletion_due_ms !== null && {
      verb: "Cancel deletion",
      about: "The account stays, and the player is no longer shut out for its deletion.",
      form: plain((reason) => service().cancelDeletion(name, reason)),
    },
    {
      verb: "Delete",
      about: "Frees the land and burns the wallet, without a waiting period. This cannot be undone.",
      isDestructive: true,
      form: plain((reason) => service().delete(name, reason)),
    },
  ];
  return all.filter((action) => action !== false);
}

function ban(name: string): Action {
  return {
    verb: "Ban",
    about: "The player is shut out at once. Land and wallet stay, and offers and sales are suspended.",
    isDestructive: true,
    form: () => banForm(name),
  };
}

/** The button that bans a player whom another part of the console names. */
export function banButton(name: string, onBanned: () => void): HTMLElement {
  return actionButton(name, ban(name), onBanned);
}

async function exportPlayer(name: string, reason: string): Promise<string> {
  const data = await service().export(name, reason);
  saveJson(name, data);
  return ["done", ...data.missing.map(({ parts, detail }) => `Incomplete (${parts.join(", ")}): ${detail}`)].join(". ");
}

function amountInput(): HTMLInputElement {
  return h("input", { type: "number", min: "1", max: String(MOST_ACORNS), required: true });
}

function grantForm(name: string): ActionForm {
  const acorns = amountInput();
  return {
    inputs: [h("label", {}, "Acorns", acorns)],
    act: (reason, key) => service().grant(name, { acorns: acorns.valueAsNumber, key, reason }),
  };
}

function chargeForm(name: string): ActionForm {
  const [acorns, upTo] = [amountInput(), h("input", { type: "checkbox" })];
  return {
    inputs: [h("label", {}, "Acorns", acorns), h("label", {}, upTo, " If the wallet has less, take what is left")],
    async act(reason, key) {
      const wanted = acorns.valueAsNumber;
      // Below the feature level that has `up_to`, a plain charge must still work.
      const { charged } = await service().charge(name, {
        acorns: wanted,
        key,
        reason,
        up_to: upTo.checked || undefined,
      });
      return `took ${grouped(charged ?? wanted)} of ${grouped(wanted)}`;
    },
  };
}

function banForm(name: string): ActionForm {
  const length = h("input", { type: "number", min: "1", placeholder: "until it is lifted" });
  const units = Object.entries(BAN_UNITS).map(([unit, seconds]) =>
    h("option", { value: String(seconds), selected: unit === "days" }, unit),
  );
  const unit = h("select", { "aria-label": "Unit" }, ...units);
  return {
    inputs: [h("div", { class: "buttons length" }, h("label", {}, "Length", length), unit)],
    act: (reason) =>
      service().ban(name, reason, { for_s: length.value ? length.valueAsNumber * Number(unit.value) : undefined }),
  };
}

function unlinkForm(name: string, identities: messages.Account["identities"]): ActionForm {
  const each = identities.map(({ id, provider }) => h("option", { value: id }, `${provider} ${id}`));
  const login = h("select", {}, ...each, h("option", { value: "" }, "all logins"));
  return {
    inputs: [h("label", {}, "Login", login)],
    act: (reason) => service().unlink(name, { login: login.value || undefined, reason }),
  };
}

function actionButton(
  name: string,
  { verb, about, isDestructive = false, form }: Action,
  onDone?: () => void,
): HTMLElement {
  const ask = () => {
    const { inputs = [], act } = form();
    const reason = reasonInput();
    // One key for all attempts, so that a repeat after a lost answer does not pay twice.
    let key = `console/${drawId()}`;

    askFirst({
      title: `${verb}: ${name}`,
      about: [h("p", {}, about), ...inputs, h("label", {}, "Reason", reason)],
      verb,
      isDestructive,
      async act() {
        try {
          const result = await act(reason.value.trim(), key);
          onDone?.();
          void find(name, `${verb}: ${typeof result === "string" ? result : "done"}.`);
          return undefined;
        } catch (error) {
          if (error instanceof ApiError && error.rejected) {
            // The cluster remembers a rejection under its key, and nothing was paid.
            key = `console/${drawId()}`;
            // The account may not be as its card shows it.
            void find(name);
          }
          return explained(error);
        } finally {
          void showLog();
        }
      },
    });
  };
  return button(`${verb}…`, {}, ask);
}
