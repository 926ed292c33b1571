/** The section of the panel in which an owner writes, changes and removes the field's sign. */

import type { Game } from "@icefarm/sdk";
import { type ChosenSign, whyNoSign } from "../chosen-sign.ts";
import { excess, signBytes, signLimit, signText } from "../sign-text.ts";
import { says } from "../text/cards/index.ts";
import { grouped } from "../text/index.ts";
import { section } from "./controls.ts";
import { button, form, h, put } from "./dom.ts";

/** What the editor needs from the page. */
export interface Wishes {
  /** Whether land can be changed now. */
  possible(): boolean;
  say(words: string, bad: boolean): void;
}

export class SignEditor {
  readonly #root: HTMLElement;
  readonly #game: Game;
  readonly #sign: ChosenSign;
  readonly #wishes: Wishes;
  readonly #input = h("input", {
    type: "text",
    dir: "auto",
    autocomplete: "off",
    "aria-label": says.signLabel,
    "aria-describedby": "sign-room",
    placeholder: says.signLabel,
  });
  readonly #room = h("p", { id: "sign-room", class: "aside" });
  readonly #problem = h("p", { class: "problem", role: "alert" });
  readonly #save = h("button", { type: "submit", "data-do": "sign" }, says.signSave);
  readonly #remove = button(says.signRemove, { class: "danger" }, () => void this.#write(undefined));
  /** The field that the input is for, and the text that it was last filled with. */
  #filled = { field: "", text: "" };
  #isBusy = false;

  constructor(root: HTMLElement, game: Game, sign: ChosenSign, wishes: Wishes) {
    this.#root = root;
    this.#game = game;
    this.#sign = sign;
    this.#wishes = wishes;

    const send = () => void this.#write(signText(this.#input.value));
    const parts = [this.#input, this.#room, this.#problem, this.#save, this.#remove];
    root.className = "sign-editor";
    root.replaceChildren(section(says.signSection, form({ class: "selling" }, send, ...parts)));
    this.#input.addEventListener("input", () => this.refresh());
    this.refresh();
  }

  refresh(): void {
    const [{ at, text = "" }, limit] = [this.#sign, signLimit(this.#game.rules)];
    const shown = at && this.#game.shown(at.x, at.y);
    this.#root.hidden = limit === undefined || !shown?.state?.owner || shown.state.owner !== this.#game.player;
    if (!at || limit === undefined) return;

    // What the player has typed stays, also if the sign changes meanwhile.
    const field = `${at.x},${at.y}`;
    const isUntouched = field !== this.#filled.field || this.#input.value === this.#filled.text;
    if (isUntouched && this.#input.value !== text) this.#input.value = text;
    this.#filled = { field, text };

    const typed = signText(this.#input.value) ?? "";
    const over = excess(typed, limit);
    put(this.#room, over > 0 ? says.signOver(grouped(over)) : says.signRoom(grouped(limit - signBytes(typed))));
    put(this.#problem, over > 0 ? says.signTooLong : "");
    this.#input.ariaInvalid = String(over > 0);

    // A sign goes over HTTP, and could overtake the claim of its field.
    const waits = this.#isBusy || shown?.pending === true || !this.#wishes.possible();
    this.#save.disabled = waits || over > 0 || typed === text;
    this.#remove.disabled = waits;
    this.#remove.hidden = text === "";
  }

  async #write(sign: string | undefined): Promise<void> {
    const { at } = this.#sign;
    if (!at) return;
    const [sent, hadFocus] = [this.#input.value, this.#root.querySelector("button:focus") !== null];
    this.#isBusy = true;
    this.refresh();
    // The pressed button is disabled now, and may go away.
    if (hadFocus) this.#root.querySelector("summary")?.focus();

    const refusal = await this.#sign.write(at, sign).then(() => "", whyNoSign);
    // A refusal is not shown in the editor, which goes away if the field is no longer the player's.
    this.#wishes.say(refusal || (sign === undefined ? says.signRemoved : says.signWritten), refusal !== "");

    const isUnchanged = this.#filled.field === `${at.x},${at.y}` && this.#input.value === sent;
    if (refusal === "" && isUnchanged) this.#input.value = sign ?? "";
    this.#isBusy = false;
    this.refresh();
  }
}
