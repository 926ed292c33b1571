/** The dialog in which an operator confirms an action. */

import { button, byId, h } from "../ui/dom.ts";

const dialog = byId("ask", HTMLDialogElement);

/** An action, in the operator's words. */
export interface Question {
  readonly title: string;
  readonly about: readonly (Node | string)[];
  /** The label of the button that carries it out. */
  readonly verb: string;
  readonly isDestructive?: boolean;
  /** Carries it out; returns why it was refused, if it was. */
  readonly act: () => Promise<string | undefined>;
}

/** Asks whether the action is meant, and carries it out. A refusal stays in view, with its reason. */
export function askFirst({ title, about, verb, isDestructive, act }: Question): void {
  const problem = h("p", { class: "problem", role: "alert" });
  const go = h("button", { type: "submit", class: isDestructive ? "danger" : "primary" }, verb);
  const cancel = button("Cancel", {}, () => dialog.close());
  const form = h(
    "form",
    {},
    h("h2", { id: "ask-title" }, title),
    ...about,
    problem,
    h("div", { class: "buttons" }, go, cancel),
  );
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    go.disabled = true;
    problem.textContent = "";
    void act().then((refusal) => {
      go.disabled = false;
      problem.textContent = refusal ?? "";
      // A late answer must not close the dialog of another action.
      if (refusal === undefined && form.isConnected) dialog.close();
    });
  });
  dialog.replaceChildren(form);
  dialog.showModal();
}
