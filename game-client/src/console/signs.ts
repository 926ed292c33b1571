/** Shows the sign of a field, and removes it. The removal takes a reason, for the audit log. */

import { Api, ApiError, type DocumentRead, Documents, drawId, stringifyJson } from "@icefarm/sdk";
import { SIGN } from "../sign-text.ts";
import { button, byId, h } from "../ui/dom.ts";
import { showLog } from "./audit-log.ts";
import { askFirst } from "./confirm.ts";
import { explained, reasonInput, service } from "./service.ts";
import { access } from "./sign-in.ts";

interface Place {
  readonly x: number;
  readonly y: number;
}

/** A sign as support has seen it. */
interface Sign extends Place, DocumentRead {
  readonly owner: string | null;
}

const root = byId("sign", HTMLElement);
/** Counts searches, so that an answer that a later one has overtaken is dropped. */
let asked = 0;

/** Makes the search form work. */
export function watchSigns(): void {
  byId("find-sign", HTMLFormElement).addEventListener("submit", (event) => {
    event.preventDefault();
    // The input's pattern admits only two numbers.
    const [x = 0, y = 0] = (byId("sign-field", HTMLInputElement).value.match(/\d+/g) ?? []).map(Number);
    void find({ x, y });
  });
}

async function find(at: Place, done = ""): Promise<void> {
  asked += 1;
  const turn = asked;

  const found = await read(at).then(card, (error: unknown) => h("p", { class: "problem" }, explained(error)));
  if (turn === asked) root.replaceChildren(found, h("p", {}, done));
}

async function read({ x, y }: Place): Promise<Sign> {
  const options = { read: "strong" } as const;
  const [document, { fields }] = await Promise.all([
    new Documents(access()).read({ x, y }, SIGN, options),
    new Api(access().gateways).readView({ x, y, w: 1, h: 1 }, options),
  ]);
  return { ...document, x, y, owner: fields[0]?.owner ?? null };
}

/** Other programs may show what the page does not, so support sees any JSON. */
function quoted({ value }: Sign): HTMLElement {
  return h("blockquote", { class: "sign", dir: "auto" }, typeof value === "string" ? value : stringifyJson(value));
}

function card(sign: Sign): HTMLElement {
  const { x, y, owner, value } = sign;
  if (value === null) return h("p", {}, `Field ${x}, ${y} has no sign.`);

  return h(
    "article",
    { class: "card" },
    h("h3", {}, h("a", { href: `./#${x},${y},40` }, `Field ${x}, ${y}`)),
    h("dl", {}, h("dt", {}, "Owner"), h("dd", {}, owner ?? "nobody"), h("dt", {}, "Sign"), h("dd", {}, quoted(sign))),
    h(
      "div",
      { class: "buttons" },
      button("Remove sign…", {}, () => askToRemove(sign)),
    ),
  );
}

function askToRemove(sign: Sign): void {
  const reason = reasonInput();
  // One key for all attempts, so that a repeat after a lost answer is not taken for a changed sign.
  let key = `console/${drawId()}`;

  askFirst({
    title: `Remove the sign of field ${sign.x}, ${sign.y}`,
    about: [
      quoted(sign),
      h("p", {}, "Its owner can write a new one. A ban prevents that."),
      h("label", {}, "Reason", reason),
    ],
    verb: "Remove sign",
    isDestructive: true,
    async act() {
      try {
        await remove(sign, key, reason.value.trim());
        void find(sign, "The sign was removed.");
        return undefined;
      } catch (error) {
        if (!(error instanceof ApiError) || !error.rejected) return explained(error);

        // The cluster remembers a rejection under its key.
        key = `console/${drawId()}`;
        if (error.kind !== "stale_version" && error.kind !== "not_owner") return explained(error);
        void find(sign, "Nothing was removed, because the sign or its owner had changed. This is how it is now.");
        return undefined;
      } finally {
        void showLog();
      }
    },
  });
}

/** A change carries a reason, which the plain removal of a document does not. But it needs a player. */
function remove({ x, y, owner, version }: Sign, key: string, reason: string): Promise<unknown> {
  if (owner === null) return new Documents(access()).remove({ x, y }, SIGN, { version, key });
  return service().change(owner, {
    key,
    reason,
    field: { x, y, owner, documents: { [SIGN]: { version, value: null } } },
  });
}
