/** The part of a field's panel that the world file declares: members of documents, and buttons that make calls. */

import { ApiError, Calls, claimable, type FieldDocuments, type Game, type messages } from "@icefarm/sdk";
import type { At } from "../map/marks.ts";
import { whyFailed } from "../refusals.ts";
import { grouped, span, text } from "../text/index.ts";
import { rebuild } from "./controls.ts";
import { button, h, put } from "./dom.ts";
import { isPressed } from "./press.ts";

/** The most characters of a value that are shown. */
const LONGEST = 120;

/** What the panel needs from the page. */
interface Wishes {
  /** Whether land can be changed now. */
  possible(): boolean;
  say(words: string, bad: boolean): void;
}

/** A member of a document as text; `undefined` if there is nothing to show. A deadline shows the time left, until it has passed. */
export function factText(
  { member, deadline }: messages.PanelFact,
  document: unknown,
  nowMs: number,
): string | undefined {
  const value: unknown = Object.hasOwn(Object(document), member) ? Object(document)[member] : undefined;
  if (deadline) return typeof value === "number" && value > nowMs ? span(value - nowMs) : undefined;
  if (typeof value === "number" && Number.isSafeInteger(value)) return grouped(value);
  return ["string", "number", "bigint", "boolean"].includes(typeof value) ? String(value).slice(0, LONGEST) : undefined;
}

export class GamePanel {
  readonly #root: HTMLElement;
  readonly #game: Game;
  readonly #documents: FieldDocuments;
  readonly #wishes: Wishes;
  #shape = "";
  #isCalling = false;

  constructor(root: HTMLElement, game: Game, documents: FieldDocuments, wishes: Wishes) {
    this.#root = root;
    this.#game = game;
    this.#documents = documents;
    this.#wishes = wishes;
  }

  /** Updates the panel with what is known of the chosen field now. */
  refresh(at: At | undefined): void {
    const facts = at ? this.#facts(at) : [];
    const buttons = at ? this.#buttons(at) : [];
    const disabled = !this.#wishes.possible();

    // Values change every second, so they are updated in place.
    const shape = JSON.stringify([at, facts.map(({ label }) => label), buttons, disabled]);
    if (shape !== this.#shape) {
      if (isPressed(this.#root, () => this.refresh(at))) return;
      this.#shape = shape;
      const rows = facts.flatMap(({ label }) => [h("dt", {}, label), h("dd", { class: "verbatim", dir: "auto" })]);
      const made = buttons.map(({ label, call }) =>
        button(label, { "data-call": call, disabled }, () => at && void this.#call(call, at)),
      );
      const parts = [
        rows.length > 0 && h("dl", {}, ...rows),
        made.length > 0 && h("div", { class: "actions" }, ...made),
      ];
      rebuild(this.#root, true, () => this.#root.replaceChildren(...parts.filter((part) => part !== false)));
    }
    for (const [nth, cell] of [...this.#root.querySelectorAll("dd")].entries()) put(cell, facts[nth]?.says ?? "");
  }

  #facts({ x, y }: At): { readonly label: string; readonly says: string }[] {
    const { rules, me } = this.#game;
    return (rules?.facts ?? []).flatMap((fact) => {
      const document = this.#documents.at(x, y, fact.collection) ?? me?.documents?.[fact.collection];
      const says = factText(fact, document?.value, this.#game.now());
      return says === undefined ? [] : { label: fact.label, says };
    });
  }

  #buttons({ x, y }: At): messages.PanelButton[] {
    const { rules, player, terrain } = this.#game;
    const { state, seen } = this.#game.shown(x, y);
    if (player === undefined || seen === "never" || !claimable(terrain?.at(x, y) ?? 0)) return [];

    const whose = state?.owner === player ? "own" : state?.owner ? "other" : "free";
    const isMet = (needs: string | undefined) => needs === undefined || this.#documents.at(x, y, needs) !== undefined;
    return (rules?.buttons ?? []).filter(({ on, needs }) => on.includes(whose) && isMet(needs));
  }

  async #call(name: string, { x, y }: At): Promise<void> {
    // Each call has a key of its own, so a double click would pay twice.
    if (this.#isCalling) return;
    this.#isCalling = true;
    try {
      const { result } = await new Calls(this.#game).call(name, { x, y });
      if (typeof result === "string") this.#wishes.say(result, false);
    } catch (error) {
      const { message, reason, acorns } = (error instanceof ApiError && error.rejected) || {};
      const lacks = reason === "too_few_acorns" ? text.haveOnly(grouped(acorns ?? 0)) : undefined;
      this.#wishes.say(message || (lacks ?? whyFailed(error, text.callFailed)), true);
    } finally {
      this.#isCalling = false;
    }
  }
}
