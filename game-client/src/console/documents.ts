/** Shows a player's documents, and corrects them. A correction holds only for the version that was shown, and takes a reason. */

import { ApiError, Documents, drawId, type messages, parseJson, stringifyJson, type Versioned } from "@icefarm/sdk";
import { button, h } from "../ui/dom.ts";
import { showLog } from "./audit-log.ts";
import { askFirst } from "./confirm.ts";
import { ask } from "./requests.ts";
import { explained, reasonInput, service } from "./service.ts";
import { access } from "./sign-in.ts";

/** The game's own programs may tell `1.0` from `1`. */
const VERBATIM = { verbatim: true } as const;
const INDENT = 2;

const STALE =
  "Nothing was changed, because the document has been written since it was shown. Cancel to see how it is now.";

/** A document's address, and the element that shows it. */
interface Entry {
  readonly player: string;
  readonly collection: string;
  readonly root: HTMLElement;
}

/** A write or a removal, as its dialog presents it. */
interface Correction {
  readonly verb: "Save" | "Remove";
  readonly about: HTMLElement;
  /** The new value; `null` removes the document. Throws if what was typed is no document. */
  readonly value: () => unknown;
}

/** The part of a player's card that has the documents. It fills itself, and stays empty in a world without any. */
export function documentsOf(player: string): HTMLElement {
  const section = h("div", { class: "documents" });
  void list(player, section);
  return section;
}

async function list(player: string, section: HTMLElement): Promise<void> {
  const answer = await ask<{ rules: messages.Rules }>("./v1/rules").catch(String);
  if (typeof answer === "string") {
    section.append(h("p", { class: "problem" }, `The documents cannot be listed: ${answer}`));
    return;
  }

  const collections = (answer.rules.collections ?? []).filter(({ on }) => on === "player");
  if (collections.length > 0) section.append(h("h4", {}, "Documents"));

  for (const { name } of collections) {
    const root = h("div");
    const details = h("details", {}, h("summary", {}, name), root);
    // Documents may be private, so each is read only when support opens it.
    details.addEventListener("toggle", () => {
      if (details.open) void show({ player, collection: name, root });
    });
    section.append(details);
  }
}

async function show(entry: Entry, done = ""): Promise<void> {
  // An answer that a later one has overtaken fills an element that is no longer shown.
  const content = h("div", {}, h("p", { class: "aside" }, "Reading…"));
  entry.root.replaceChildren(content);

  try {
    const shown = await new Documents(access()).read(entry.player, entry.collection, { read: "strong", ...VERBATIM });
    content.replaceChildren(...view(entry, shown));
  } catch (error) {
    content.replaceChildren(h("p", { class: "problem" }, explained(error)));
  }
  if (done) content.append(h("p", {}, done));
}

function view(entry: Entry, { value, version }: Versioned): HTMLElement[] {
  if (value === null) {
    const create = button("Create…", {}, () => askToCorrect(entry, version, editing("")));
    return [h("p", { class: "aside" }, "The player has no such document."), h("div", { class: "buttons" }, create)];
  }

  const text = stringifyJson(value, INDENT);
  const correct = button("Correct…", {}, () => askToCorrect(entry, version, editing(text)));
  const remove = button("Remove…", {}, () => askToCorrect(entry, version, removal()));
  return [
    h("pre", { tabindex: "0" }, text),
    h("div", { class: "buttons" }, correct, remove, h("span", { class: "aside" }, `version ${version}`)),
  ];
}

function editing(text: string): Correction {
  const input = h("textarea", { rows: "14", required: true, spellcheck: "false", autocapitalize: "off" });
  input.value = text;

  return {
    verb: "Save",
    about: h("label", {}, "Value, as JSON", input),
    value() {
      const value = parseJson(input.value, VERBATIM);
      if (value === null) throw new SyntaxError("a document cannot be null; use Remove instead");
      return value;
    },
  };
}

function removal(): Correction {
  return { verb: "Remove", about: h("p", {}, "Removes the document. This cannot be undone."), value: () => null };
}

function askToCorrect(entry: Entry, version: number, { verb, about, value }: Correction): void {
  const { player, collection } = entry;
  const reason = reasonInput();
  // One key for all attempts, so that a repeat after a lost answer is not taken for a changed document.
  let key = `console/${drawId()}`;

  askFirst({
    title: `${collection} of ${player}`,
    about: [about, h("label", {}, "Reason", reason)],
    verb,
    isDestructive: verb === "Remove",
    async act() {
      try {
        // A change carries a reason, which the plain write of a document does not.
        const documents = { [collection]: { version, value: value() } };
        await service().change(player, { key, reason: reason.value.trim(), documents });
        void show(entry, `${verb}: done.`);
        return undefined;
      } catch (error) {
        if (error instanceof SyntaxError) return `This is not a valid document: ${error.message}`;
        if (!(error instanceof ApiError)) return explained(error);

        // The cluster remembers a rejection under its key.
        if (error.rejected || error.kind === "too-large") key = `console/${drawId()}`;
        void show(entry);
        return error.kind === "stale_version" ? STALE : explained(error);
      } finally {
        void showLog();
      }
    },
  });
}
