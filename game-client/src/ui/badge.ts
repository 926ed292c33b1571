/** Shows how fresh the displayed land is: with a lamp, and with a banner if something is wrong. */

import type { Game } from "@icefarm/sdk";
import type { Health, Pulse } from "../health.ts";
import { text } from "../text/index.ts";
import { button, h } from "./dom.ts";

const LAMP: Readonly<Record<Health, readonly [state: string, says: string]>> = {
  begins: ["wait", text.connecting],
  live: ["live", text.connected],
  old: ["unsure", text.outOfDate],
  stuck: ["unsure", text.outOfDate],
  lost: ["off", text.reconnecting],
};

/** Shows how fresh the displayed land is. */
export class Badge {
  readonly #badge: HTMLElement;
  readonly #banner: HTMLElement;
  readonly #game: Game;
  readonly #pulse: Pulse;
  #shows = "";

  constructor(badge: HTMLElement, banner: HTMLElement, game: Game, pulse: Pulse) {
    this.#badge = badge;
    this.#banner = banner;
    this.#game = game;
    this.#pulse = pulse;
    setInterval(() => this.draw(), 1_000);
    this.draw();
  }

  draw(): void {
    const { health, details } = this.#pulse;
    const [state, says] = LAMP[health];
    // Change it only if the state is different, because every change is read out.
    if (this.#badge.dataset["state"] !== state) this.#badge.dataset["state"] = state;
    if (this.#badge.textContent !== says) this.#badge.textContent = says;
    this.#badge.title = details;
    const wrong = this.#wrong(health);
    this.#banner.hidden = wrong === undefined;
    if (wrong === undefined || this.#shows === wrong[0]) return;
    this.#shows = wrong[0];
    this.#banner.replaceChildren(...wrong.map((part) => (typeof part === "string" ? h("span", {}, part) : part)));
  }

  /** The problem in words, and what the player can do about it. */
  #wrong(health: Health): readonly [string, ...HTMLElement[]] | undefined {
    const { status, underWay } = this.#game;
    if (status.state === "refused") return [text.shutOut, button(text.reload, {}, () => location.reload())];
    if (status.state === "unsupported") return [text.oldBrowser];
    if (this.#pulse.awaitsAdmission && underWay === 0) return [text.overloaded];
    if (health === "stuck") return [text.readOnly];
    if (health !== "lost") return undefined;
    return [underWay > 0 ? text.unsaved : text.waiting, button(text.retry, {}, () => this.#game.nudge())];
  }
}
