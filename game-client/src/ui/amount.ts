/** Numbers of acorns, as people type them. */

import { grouped, text } from "../text/index.ts";
import { h } from "./dom.ts";

/** An input for a number of acorns. (Browsers take "1.000" in a number input for one, and the page writes a thousand like that in German.) */
export function amountInput(label: string, value = ""): HTMLInputElement {
  const input = h("input", {
    type: "text",
    inputmode: "numeric",
    autocomplete: "off",
    maxlength: "24",
    "data-amount": true,
    "aria-label": label,
    placeholder: label,
    value,
  });
  input.addEventListener("input", () => input.setCustomValidity(""));
  return input;
}

/** The whole number that was typed, with its digits in groups or not; `undefined` if it is none. */
export function amountIn(typed: string): number | undefined {
  const trimmed = typed.trim();
  const isGrouped = /^[1-9]\d{0,2}([\s.,'’]\d{3})+$/.test(trimmed);
  const isPlain = /^\d+$|^\d+(\.\d+)?e\d+$/i.test(trimmed);
  const amount = Number(isGrouped ? trimmed.replace(/\D/g, "") : isPlain ? trimmed : "?");
  return Number.isSafeInteger(amount) ? amount : undefined;
}

/** Reads an input; if what was typed is no number up to `most`, says so there and returns `undefined`. */
export function readAmount(input: HTMLInputElement, most: number): number | undefined {
  const amount = amountIn(input.value);
  if (amount !== undefined && amount <= most) return amount;
  input.setCustomValidity(text.noAmount(grouped(most)));
  input.reportValidity();
  return undefined;
}
