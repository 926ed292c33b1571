/** Finds a player, and acts on the account. Every action takes a reason, for the audit log. */

import { Api, ApiError, drawId, type messages } from "@icefarm/sdk";
import { grouped } from "../text/index.ts";
import { button, byId, h } from "../ui/dom.ts";
import { saveJson } from "../ui/download.ts";
import { showLog } from "./audit-log.ts";
import { askFirst } from "./confirm.ts";
import { service } from "./sign-in.ts";

/** The number of a player's chunks that are listed. */
const LISTED = 12;
/** The gateway's limit for one grant or charge. */
const MOST_ACORNS = 1_000_000_000;

const root = byId("player", HTMLElement);
/** Counts searches, so that an answer that a later one has overtaken is dropped. */
let asked = 0;

/** Makes the search form work. */
export function watchSearch(): void {
  byId("find", HTMLFormElement).addEventListener("submit", (event) => {
    event.preventDefault();
    void find(byId("find-name", HTMLInputElement).value.trim());
  });
}

async function find(name: string, done = ""): Promise<void> {
  asked += 1;
  const turn = asked;
  let found: HTMLElement;
  try {
    const account = await service().account(name);
    // The land needs every shard, and a ban must not wait for all of them.
    const land = await new Api(new URL("./", location.href).href).land(account.name).catch(() => undefined);
    found = card(account, land);
  } catch (error) {
    found = h("p", { class: "problem" }, explained(error));
  }
  if (turn === asked) root.replaceChildren(found, h("p", {}, done));
}

function card(
  { name, status, acorns, pending, fields, logins }: messages.Account,
  land: readonly messages.EstateChunk[] | undefined,
): HTMLElement {
  const fact = (term: string, ...value: readonly (Node | string)[]) => [h("dt", {}, term), h("dd", {}, ...value)];
  const places = (land ?? [])
    .slice(0, LISTED)
    .flatMap(({ x, y, fields }) => [" · ", h("a", { href: `./#${x + 32},${y + 32},10` }, `${fields} near ${x}, ${y}`)]);
  return h(
    "article",
    { class: "card" },
    h("h3", {}, name),
    h(
      "dl",
      {},
      ...fact("Status", status),
      ...fact("Acorns", grouped(acorns), pending > 0 ? `, and ${grouped(pending)} on the way` : ""),
      ...fact("Fields", grouped(fields), ...places, land && land.length > LISTED ? " · …" : ""),
      ...fact("Logins", logins.join(", ") || "none"),
    ),
    h("div", { class: "buttons" }, ...actions(name, status)),
  );
}

function actions(name: string, status: messages.Account["status"]): readonly HTMLElement[] {
  const exported = action(
    "Export",
    name,
    "Downloads all that the world holds about the player, as JSON.",
    async (reason) => saveJson(name, await service().export(name, reason)),
  );
  if (status !== "active" && status !== "banned") return [exported];
  return [
    action("Grant", name, "Adds acorns to the wallet.", (reason, change) =>
      service().grant(name, { ...change, reason }),
    ),
    action("Charge", name, "Takes acorns from the wallet.", (reason, change) =>
      service().charge(name, { ...change, reason }),
    ),
    status === "banned"
      ? action("Unban", name, "The player can play again.", (reason) => service().unban(name, reason))
      : action("Ban", name, "The player is shut out at once. Land and wallet stay.", (reason) =>
          service().ban(name, reason),
        ),
    action(
      "Revoke",
      name,
      "Voids all tokens and the recovery code. Without a login, the player needs an operator to return.",
      (reason) => service().revoke(name, reason),
    ),
    exported,
    action("Delete", name, "Frees the land and burns the wallet. This cannot be undone.", (reason) =>
      service().delete(name, reason),
    ),
  ];
}

type Act = (reason: string, change: { readonly acorns: number; readonly key: string }) => Promise<unknown>;

function action(verb: string, name: string, about: string, act: Act): HTMLElement {
  const isDestructive = ["Charge", "Ban", "Revoke", "Delete"].includes(verb);
  const ask = () => {
    const acorns = h("input", { type: "number", min: "1", max: String(MOST_ACORNS), required: true });
    const reason = h("input", { required: true, pattern: ".*\\S.*", maxlength: "512" });
    const hasAmount = verb === "Grant" || verb === "Charge";
    // One key for all attempts, so that a repeat after a lost answer does not pay twice.
    let key = `console/${drawId()}`;
    askFirst({
      title: `${verb}: ${name}`,
      about: [h("p", {}, about), hasAmount ? h("label", {}, "Acorns", acorns) : "", h("label", {}, "Reason", reason)],
      verb,
      isDestructive,
      async act() {
        try {
          await act(reason.value.trim(), { acorns: acorns.valueAsNumber, key });
          void find(name, `${verb}: done.`);
          return undefined;
        } catch (error) {
          // The cluster remembers a rejection under its key, and nothing was paid.
          if (error instanceof ApiError && error.rejected) key = `console/${drawId()}`;
          return explained(error);
        } finally {
          void showLog();
        }
      },
    });
  };
  return button(`${verb}…`, {}, ask);
}

function explained(error: unknown): string {
  if (!(error instanceof ApiError)) return String(error);
  if (error.kind === "key-reused") return "An earlier attempt, with another amount, has arrived. See the audit log.";
  return error.problem.applied === "unknown"
    ? `${error.message}. It may have been done; trying again here is safe.`
    : error.message;
}
