/** The first minute: guides a new player through a first claim or camp, planting and harvest, and points at what to press. */

import { BLOCK, type Game, TERRAINS } from "@icefarm/sdk";
import { allows, freeNear } from "../free-field.ts";
import { fastestHint } from "../hints.ts";
import { keepLesson, lesson } from "../keep.ts";
import type { At } from "../map/marks.ts";
import type { Sites } from "../sites.ts";
import type { Start } from "../start-location.ts";
import { text } from "../text/index.ts";
import { button, h } from "./dom.ts";
import { isPressed } from "./press.ts";

/** Asks for confirmation before something is lost. */
export function askSure(
  dialog: HTMLDialogElement,
  question: string,
  yes: string,
  no = text.abandonNo,
): Promise<boolean> {
  return new Promise((settle) => {
    let sure = false;
    const agree = button(yes, { class: "danger" }, () => {
      sure = true;
      dialog.close();
    });
    dialog.addEventListener("close", () => settle(sure), { once: true });
    dialog.replaceChildren(
      h("p", {}, question),
      h(
        "div",
        { class: "buttons" },
        button(no, { autofocus: true }, () => dialog.close()),
        agree,
      ),
    );
    dialog.showModal();
  });
}

/** The steps of the first minute. */
const STEPS = ["claim", "plant", "harvest"] as const;

/** Guides a new player through these steps. */
export class Guide {
  readonly #root: HTMLElement;
  readonly #game: Game;
  readonly #sites: Sites;
  readonly #point: (at: At | undefined, before: At | undefined) => void;
  #step = STEPS.length as number;
  #at: At | undefined;
  /** The guide points at a field near here, as soon as it finds one. */
  #near: At | undefined;
  /** Whether the gateway chose the place. A player who chose it stays there, as long as it has room. */
  #followsSites = false;
  #isAsking = false;

  /** `point` is called when the guide points at another field than `before`, or at none. */
  constructor(
    root: HTMLElement,
    game: Game,
    sites: Sites,
    point: (at: At | undefined, before: At | undefined) => void,
  ) {
    this.#root = root;
    this.#game = game;
    this.#sites = sites;
    this.#point = point;
    game.on("land", ({ block, offsets }) => {
      const at = this.#at;
      const step = STEPS[this.#step];
      if (!step || block.level > 0) return;
      if (!at) {
        // Land that was unknown has arrived.
        if (this.#near && offsets === undefined) void this.#lookAround(this.#near);
        return;
      }
      if (Math.floor(at.x / BLOCK) !== block.bx || Math.floor(at.y / BLOCK) !== block.by) return;
      const { state, pending, seen } = game.shown(at.x, at.y);
      if (pending || seen === "never") return;
      const owner = state?.owner ?? null;
      if (owner === game.player) this.#own(at);
      // A new camp nearby takes the place too.
      const isOpen = owner === null && step === "claim" && allows(game.room(at.x, at.y), at);
      if (owner === game.player || isOpen) return;
      // Another player was faster, or the player has sold the field or given it up, so look for another one.
      this.#step = 0;
      this.#draw();
      void this.#lookAround(at);
    });
    game.on("settled", ({ deed, done, x, y }) => {
      const step = STEPS[this.#step];
      // The last card has been followed.
      if (!step) return done && deed.do === "claim" && !root.hidden ? this.end() : undefined;
      const gains = deed.do === "claim" || (deed.do === "build" && deed.building === game.rules?.camps?.building);
      if (done && (gains || deed.do === "buy")) this.#own({ x, y });
      else if (done && deed.do === step) {
        this.#step += 1;
        this.#pointAt(this.#step < STEPS.length ? { x, y } : undefined);
      } else if (!done && gains && step === "claim") void this.#lookAround({ x, y });
      this.#draw();
    });
  }

  /** The first step is done once the player has a field, however it was acquired. Something may grow there already. */
  #own(at: At): void {
    if (STEPS[this.#step] !== "claim") return;
    this.#step = STEPS.indexOf(this.#game.shown(at.x, at.y).state?.crop ? "harvest" : "plant");
    this.#pointAt(at);
    this.#draw();
  }

  /** Points at a free field around a place. */
  async #lookAround(near: At): Promise<void> {
    if (this.#isAsking) return;
    const game = this.#game;
    this.#near = near;
    if (!this.#followsSites) {
      const free = freeNear(game, near);
      if (free || game.shown(near.x, near.y).seen === "never") return this.#pointAt(free);
    }

    this.#isAsking = true;
    const sites = await this.#sites.find({ near });
    this.#isAsking = false;
    if (STEPS[this.#step] !== "claim") return;

    // The view may be ahead of the answer.
    const site = sites?.find((at) => !game.shown(at.x, at.y).state?.owner && allows(game.room(at.x, at.y), at));
    this.#pointAt(site ? { x: site.x, y: site.y } : freeNear(game, near));
  }

  #pointAt(at: At | undefined): void {
    const before = this.#at;
    this.#at = at;
    keepLesson(at && { step: this.#step, at });
    if (at?.x !== before?.x || at?.y !== before?.y) this.#point(at, before);
  }

  /** Continues where the player was before the page was loaded again; returns the field that the guide points at, if it does. */
  resume(): At | undefined {
    const kept = lesson();
    if (!kept) return undefined;
    this.#step = kept.step;
    this.#at = kept.at;
    this.#draw();
    return kept.at;
  }

  /** Starts at a site, or at a free field near another place. */
  start({ isSite, ...at }: Start): void {
    this.#step = 0;
    this.#followsSites = isSite;
    this.#at = undefined;
    this.#draw();

    if (isSite && !this.#game.shown(at.x, at.y).state?.owner) this.#pointAt(at);
    else void this.#lookAround(at);
  }

  /** The player has asked for another site. If the first field is still to be taken, the guide points there. */
  follow(site: At): void {
    if (STEPS[this.#step] === "claim") this.start({ ...site, isSite: true });
  }

  /** Ends the first steps. */
  end(): void {
    this.#step = STEPS.length;
    this.#root.hidden = true;
    this.#root.dataset["step"] = "done";
    this.#pointAt(undefined);
  }

  #draw(): void {
    if (isPressed(this.#root, () => this.#draw())) return;
    const step = STEPS[this.#step];
    if (!step) {
      if (!this.#root.hidden && this.#root.dataset["step"] !== "done") {
        this.#say("done", text.stepsDone, text.gotIt);
      }
      return;
    }
    this.#root.hidden = false;
    this.#say(step, this.#words(step), text.skip, text.stepOf(this.#step + 1, STEPS.length));
  }

  #words(step: (typeof STEPS)[number]): string {
    const { rules, terrain } = this.#game;
    if (step === "claim" && rules?.camps) return text.steps.camp;
    if (step !== "plant" || !rules) return text.steps[step];
    const ground = this.#at && TERRAINS[terrain?.at(this.#at.x, this.#at.y) ?? -1];
    return [text.steps.plant, ...fastestHint(rules, ground)].join(" ");
  }

  #say(step: string, says: string, ends: string, count = ""): void {
    this.#root.dataset["step"] = step;
    this.#root.replaceChildren(
      h("p", {}, count !== "" && h("b", {}, `${count} `), says),
      button(ends, { class: "quiet" }, () => this.end()),
    );
  }
}
