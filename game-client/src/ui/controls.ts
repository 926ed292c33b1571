/** What the panels for one field and for several are made of. */

import { drawId, type messages, thrives } from "@icefarm/sdk";
import type { Sprites } from "../art/sprites.ts";
import { current } from "../available-actions.ts";
import { keepCharacter } from "../keep.ts";
import { named, text } from "../text/index.ts";
import { effects, thriving } from "../words.ts";
import { h, picture } from "./dom.ts";
import { focusIn, nameOf, refocus } from "./focus.ts";

const TYPED = "input[data-amount]";

/** Rebuilds a card, and keeps its focus. If it is about the same fields, unfolded sections and typed amounts stay too. */
export function rebuild(card: HTMLElement, isSame: boolean, build: () => void): void {
  const all = <Kind extends HTMLElement>(selector: string) => [...card.querySelectorAll<Kind>(selector)];
  const focus = focusIn(card);
  const open = new Set(isSame ? all("details[open] > summary").map(nameOf) : []);
  const changed = all<HTMLInputElement>(TYPED).filter((input) => isSame && input.value !== input.defaultValue);
  const typed = new Map(changed.map((input) => [nameOf(input), input.value]));

  build();

  for (const summary of all("summary")) summary.parentElement?.toggleAttribute("open", open.has(nameOf(summary)));
  for (const input of all<HTMLInputElement>(TYPED)) input.value = typed.get(nameOf(input)) ?? input.value;
  refocus(card, focus);
  if (!isSame) card.scrollTop = 0;
}

/** A folded section. What it unfolds comes into view: the panel may end at its title. */
export function section(title: string, ...children: readonly HTMLElement[]): HTMLElement {
  const summary = h("summary", {}, title);
  const details = h("details", {}, summary, ...children);
  summary.addEventListener("click", () => requestAnimationFrame(() => details.scrollIntoView({ block: "nearest" })));
  return details;
}

export function note(words: string): HTMLElement {
  return h("p", { class: "aside" }, words);
}

interface CharacterChoice {
  readonly rules: messages.Rules;
  /** The terrains of the fields that would be claimed. */
  readonly terrains: readonly string[];
  readonly chosen: messages.Entry | undefined;
  changed(character: messages.Entry): void;
}

/** The choice of who lives on new fields. The browser remembers it. */
export function characterPicker(sprites: Sprites, { rules, terrains, chosen, changed }: CharacterChoice): HTMLElement {
  const isHome = (entry: messages.Entry) => terrains.some((terrain) => thrives(entry, terrain, undefined));
  const about = h("p", { class: "aside" });
  const tell = (entry: messages.Entry) => {
    const special = h("small", { class: isHome(entry) ? "gain reach" : "reach" }, thriving(entry));
    about.replaceChildren(`${named(entry.name)}: ${effects(entry, text.noEffect)}`, special);
  };
  if (chosen) tell(chosen);

  // A hidden panel keeps its controls, and only one radio button of a name can be checked.
  const group = `character-${drawId()}`;
  const choices = current(rules.characters).map((entry) => {
    const choice = h("input", { type: "radio", name: group, value: entry.name, checked: entry === chosen });
    choice.addEventListener("change", () => {
      keepCharacter(entry.name);
      tell(entry);
      changed(entry);
    });
    const name = isHome(entry) ? `${named(entry.name)}, ${text.thrivesHere}` : named(entry.name);
    const attributes = { title: name, class: isHome(entry) ? "thrives" : "" };
    return h("label", attributes, choice, picture(sprites, entry), h("span", { class: "hidden" }, name));
  });
  return h("fieldset", { class: "choices" }, h("legend", {}, text.whoLives), ...choices, about);
}

/** Turns a crop's button into that of a locked crop, which says what it `needs`. */
export function locked(choice: HTMLButtonElement, needs: string): HTMLButtonElement {
  choice.disabled = true;
  choice.classList.add("locked");
  choice.ariaLabel = `${choice.ariaLabel}. ${needs}`;
  choice.lastElementChild?.append(h("small", { class: "needs" }, needs));
  return choice;
}

/** Marks a building's button as the way to the locked crop above it. The same building may be listed again further down. */
export function unlocking(choice: HTMLButtonElement): HTMLButtonElement {
  choice.classList.add("unlocking");
  choice.dataset["do"] = "unlock";
  return choice;
}
