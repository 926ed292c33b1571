/** The button that hands out the player's invitation. */

import { text } from "../text/index.ts";
import { button, h } from "../ui/dom.ts";
import { invitationFrom } from "./invitation.ts";
import { says } from "./words.ts";

export function inviteCard(player: string, hasLand: boolean): HTMLElement {
  const url = invitationFrom(player);
  const status = h("p", { class: "aside", role: "status" }, hasLand ? says.inviteHow : says.needsLand);
  const link = h("input", { readonly: true, hidden: true, value: url, "aria-label": says.link });
  link.addEventListener("focus", () => link.select());

  const invite = async () => {
    link.hidden = false;
    status.textContent = says.copyIt;
    try {
      if (navigator.share && !matchMedia("(any-hover: hover)").matches) {
        await navigator.share({ title: text.title, text: says.message, url });
      } else {
        await navigator.clipboard.writeText(url);
        status.textContent = says.copied;
      }
    } catch {
      // Both need HTTPS, and the player may decline.
      link.focus();
    }
  };
  const press = button(says.invite, { class: "primary", disabled: !hasLand }, () => void invite());
  return h("div", { class: "invite" }, press, link, status);
}
