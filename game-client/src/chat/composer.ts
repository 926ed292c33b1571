/** The form in which the player writes. It is never rebuilt or disabled while in use, because a phone would hide its keyboard. */

import { words } from "../neighbours/words.ts";
import { signText } from "../sign-text.ts";
import { form, h, put } from "../ui/dom.ts";
import { type Conversation, type Conversations, idOf } from "./conversations.ts";
import { says, whyNotSent } from "./words.ts";

export class Composer {
  readonly element: HTMLElement;
  readonly #conversations: Conversations;
  readonly #say: (words: string, bad: boolean) => void;
  readonly #input = h("input", { autocomplete: "off", enterkeyhint: "send", dir: "auto" });
  readonly #form: HTMLFormElement;
  readonly #obstacle = h("p", { class: "aside" });
  readonly #problem = h("p", { class: "problem", role: "alert" });
  #conversation: Conversation | undefined;
  #id: string | undefined;

  /** `sending` is called when the player sends a line. */
  constructor(conversations: Conversations, say: (words: string, bad: boolean) => void, sending: () => void) {
    this.#conversations = conversations;
    this.#say = say;

    // The browser submits on Enter, but not on the Enter that ends an input method's composition. So no key is handled here.
    const send = h("button", { class: "primary" }, says.send);
    const submit = () => {
      sending();
      void this.#send();
    };
    this.#form = form({}, submit, this.#input, send);
    this.element = h("div", {}, this.#problem, this.#obstacle, this.#form);

    // The focus stays in the input, and a phone's keyboard with it.
    send.addEventListener("mousedown", (event) => event.preventDefault());
    this.#input.addEventListener("input", () => this.#setDraft(this.#input.value));
  }

  /** Shows the form for a conversation, or why the player cannot write there. */
  show(conversation: Conversation | undefined): void {
    const id = conversation && idOf(conversation);
    if (id !== this.#id) {
      this.#input.value = this.#conversations.drafts.get(id ?? "") ?? "";
      put(this.#problem, "");
    }
    this.#conversation = conversation;
    this.#id = id;
    this.element.hidden = !conversation;
    if (!conversation) return;

    const obstacle = this.#conversations.obstacle(conversation);
    put(this.#obstacle, obstacle ? says[obstacle] : "");
    this.#form.hidden = obstacle !== undefined;
    this.#input.placeholder = "town" in conversation ? says.toTown : words.writeTo(conversation.partner ?? "");
    this.#input.ariaLabel = this.#input.placeholder;
  }

  focus(): void {
    this.#input.focus();
  }

  /** Stores what the input holds, and says if it is too long. */
  #setDraft(draft: string): void {
    if (!this.#conversation) return;
    this.#conversations.drafts.set(idOf(this.#conversation), draft);

    const excess = this.#conversations.excess(this.#conversation, signText(draft) ?? "");
    put(this.#problem, excess > 0 ? says.tooLong(excess) : "");
  }

  async #send(): Promise<void> {
    const conversation = this.#conversation;
    const text = signText(this.#input.value);
    if (!conversation || text === undefined) return;
    this.#setDraft(this.#input.value);
    if (this.#conversations.excess(conversation, text) > 0) return;

    // The player can type the next line at once.
    this.#input.value = "";
    this.#setDraft("");
    try {
      if (!(await this.#conversations.send(conversation, text))) this.#say(says.noCopy, true);
    } catch (error) {
      this.#giveBack(conversation, text, whyNotSent(error, "town" in conversation ? says.needsLand : says.notAllowed));
    }
  }

  /** Puts a text that was not sent in front of the draft, and says why. */
  #giveBack(conversation: Conversation, text: string, why: string): void {
    const { drafts } = this.#conversations;
    const id = idOf(conversation);
    const draft = `${text} ${drafts.get(id) ?? ""}`.trimEnd();
    drafts.set(id, draft);

    if (id === this.#id && this.element.isConnected) {
      this.#input.value = draft;
      put(this.#problem, why);
    } else this.#say(why, true);
  }
}
