/** The settings that the cluster stores for all its processes. */

import type { messages } from "@icefarm/sdk";
import { button, byId, h } from "../ui/dom.ts";
import { confirm } from "./orders.ts";
import { askIfOffered } from "./requests.ts";
import { signedIn } from "./sign-in.ts";
import { table } from "./table.ts";

const PATH = "./v1/cluster/settings";

const section = byId("settings", HTMLElement);
const root = byId("setting-list", HTMLElement);
/** The answer that is shown, as JSON. */
let shown: string | undefined;

/** Reads the settings, which needs a token. */
export async function readSettings(): Promise<messages.StoredSettings | string | undefined> {
  return signedIn() ? askIfOffered<messages.StoredSettings>(PATH) : undefined;
}

/** Shows the settings, or why there are none. */
export function drawSettings(stored: messages.StoredSettings | string | undefined): void {
  // Replacing the table would drop the selection of an operator who copies a value.
  if (JSON.stringify(stored) === shown) return;
  shown = JSON.stringify(stored);

  section.hidden = stored === undefined;
  if (typeof stored !== "object") {
    root.replaceChildren(h("p", { class: "problem" }, stored));
    return;
  }

  const rows = Object.entries(stored.settings).map(([key, value]) => [
    h("code", {}, key),
    h("code", {}, value),
    h(
      "span",
      {},
      button(`Change ${key}`, { id: `change-${key}`, class: "quiet" }, () => askToSet(stored, [key]), "Change…"),
      button(`Unset ${key}`, { id: `unset-${key}`, class: "quiet" }, () => askToUnset(key), "Unset…"),
    ),
  ]);
  const add = button("Set a key…", { id: "set-key" }, () => askToSet(stored, stored.keys));
  root.replaceChildren(
    rows.length > 0 ? table(["Key", "Value", "Orders"], rows) : h("p", {}, "Nothing is stored."),
    h("div", { class: "buttons" }, add),
  );
}

/** Asks for the new value of one of `keys`. */
function askToSet({ settings }: messages.StoredSettings, keys: readonly string[]): void {
  const key = h("select", {}, ...keys.map((name) => h("option", {}, name)));
  const value = h("input", { required: true, spellcheck: "false", autofocus: keys.length === 1 });
  const showStored = () => {
    value.value = settings[key.value] ?? "";
  };
  key.addEventListener("change", showStored);
  showStored();

  confirm({
    title: "Store a setting",
    about: [
      h("label", {}, "Key", key),
      h("label", {}, "Value", value),
      h("p", { class: "aside" }, 'As in live.toml, like 100 or ["https://a.example"]. A word needs no quotes.'),
    ],
    verb: "Set",
    path: () => PATH,
    body: () => ({ set: { [key.value]: value.value.trim() } }),
  });
}

function askToUnset(key: string): void {
  confirm({
    title: `Unset ${key}`,
    about: [h("p", {}, "Each process then uses its own file’s value, or else the default.")],
    verb: "Unset",
    path: () => PATH,
    body: () => ({ unset: [key] }),
  });
}
