/** Creates elements in one line. Text always stays text: nothing that a player wrote is ever treated as markup. */

import { pictureAddress } from "../art/picture-address.ts";
import type { Sprites } from "../art/sprites.ts";
import { splitTag } from "../name-tag.ts";

type Child = Node | string | undefined | false;
type Attributes = Readonly<Record<string, string | boolean | undefined>>;

/** An element with attributes and children. */
export function h<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  attributes: Attributes = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[Tag] {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (value === true) element.setAttribute(name, "");
    else if (typeof value === "string") element.setAttribute(name, value);
  }
  element.append(...children.filter((child): child is Node | string => child !== undefined && child !== false));
  return element;
}

/** A button with its action. */
export function button(
  label: string,
  attributes: Attributes,
  does: () => void,
  ...children: readonly Child[]
): HTMLButtonElement {
  const element = h("button", { type: "button", ...attributes }, ...(children.length > 0 ? children : [label]));
  if (children.length > 0) element.setAttribute("aria-label", label);
  element.addEventListener("click", does);
  return element;
}

/** A form with its action, which Enter does too. The action checks what was typed. */
export function form(attributes: Attributes, does: () => void, ...children: readonly Child[]): HTMLFormElement {
  const element = h("form", { novalidate: true, ...attributes }, ...children);
  element.addEventListener("submit", (event) => {
    event.preventDefault();
    does();
  });
  return element;
}

/** The element of the page with this id. The page is ours, so the element exists. */
export function byId<Kind extends HTMLElement>(id: string, kind: new () => Kind): Kind {
  const element = document.getElementById(id);
  if (element instanceof kind) return element;
  throw new Error(`the page has no ${kind.name} called ${id}`);
}

/** The colour of a banner, or of the player's own land, as a class: the page's security policy allows no inline styles. */
export function chip(banner: number | "own"): HTMLElement {
  return h("span", { class: `chip banner-${banner}`, "aria-hidden": "true" });
}

/** An icon from the outline of a path in a square of 20 by 20. */
export function icon(outline: string): SVGElement {
  const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
  const path = document.createElementNS("http://www.w3.org/2000/svg", "path");
  svg.setAttribute("viewBox", "0 0 20 20");
  path.setAttribute("d", outline);
  svg.append(path);
  return svg;
}

/** A player's name, with a faint tag if it has one. */
export function playerName(name: string): Node | string {
  const [base, tag] = splitTag(name);
  return tag ? h("bdi", { class: "tagged" }, h("span", {}, base), h("span", { class: "name-tag" }, tag)) : name;
}

/** The drawing of an entry of the rule book; its letter, until the drawings have arrived. */
export function picture(
  sprites: Sprites,
  entry: { readonly name: string; readonly glyph: string; readonly picture?: string },
): HTMLElement {
  const { name, glyph } = entry;
  const drawn = () => ("grows_on" in entry ? sprites.cropAddress(name) : sprites.address(name));
  const address = entry.picture === undefined ? drawn() : pictureAddress(entry.picture);
  const letter = () => h("span", { class: "glyph", "aria-hidden": "true" }, glyph);
  if (!address) return letter();

  const image = h("img", { src: address, alt: "", width: "28", height: "28" });
  image.addEventListener("error", () => image.replaceWith(letter()));
  return image;
}

/** Sets the text of an element, unless it is already the same. */
export function put(element: HTMLElement, says: string): void {
  if (element.textContent !== says) element.textContent = says;
}
