/** The first minute: guides a new player through a first claim or camp, planting and harvest, and points at what to press. */

import { BLOCK, claimable, type Game, GRID, offsetOf, onGrid, TERRAINS } from "@icefarm/sdk";
import { fastestHint } from "../hints.ts";
import { keepLesson, lesson } from "../keep.ts";
import type { At } from "../map/marks.ts";
import { campSiteNear } from "../start-location.ts";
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

/** Whether nobody else has land next to a place, so that there is room for a farm. */
function isRoomy(game: Game, { x, y }: At): boolean {
  for (let nth = 0; nth < 25; nth += 1) {
    const owner = game.shown(x - 2 + (nth % 5), y - 2 + Math.floor(nth / 5)).state?.owner ?? null;
    if (owner !== null && owner !== game.player) return false;
  }
  return true;
}

/**
 * The nearest field to a place that can be claimed and is known to be free, if possible with room around it. It searches no further than
 * about a screen.
 */
export function freeNear(game: Game, { x, y }: At): At | undefined {
  const { terrain } = game;
  if (!terrain) return undefined;
  if (game.rules?.camps) return campSiteNear(game, { x, y });
  let narrow: At | undefined;
  for (let ring = 0; ring < 48; ring += 1) {
    for (let along = -ring; along <= ring; along += 1) {
      for (const [dx, dy] of [
        [along, -ring],
        [along, ring],
        [-ring, along],
        [ring, along],
      ] as const) {
        const at = { x: Math.min(GRID - 1, Math.max(0, x + dx)), y: Math.min(GRID - 1, Math.max(0, y + dy)) };
        const { state, seen } = game.shown(at.x, at.y);
        if (!state && seen === "never") continue;
        if (!onGrid(at.x, at.y) || !claimable(terrain.at(at.x, at.y)) || (state?.owner ?? null) !== null) continue;
        if (isRoomy(game, at)) return at;
        narrow ??= at;
      }
    }
  }
  return narrow;
}

/** The steps of the first minute. */
const STEPS = ["claim", "plant", "harvest"] as const;

/** Guides a new player through these steps. */
export class Guide {
  readonly #root: HTMLElement;
  readonly #game: Game;
  readonly #point: (at: At | undefined, before: At | undefined) => void;
  #step = STEPS.length as number;
  #at: At | undefined;
  /** The guide points at a field near here, as soon as it finds one. */
  #near: At | undefined;

  /** `point` is called when the guide points at another field than `before`, or at none. */
  constructor(root: HTMLElement, game: Game, point: (at: At | undefined, before: At | undefined) => void) {
    this.#root = root;
    this.#game = game;
    this.#point = point;
    game.on("land", ({ block, offsets }) => {
      const at = this.#at;
      const step = STEPS[this.#step];
      if (!step || block.level > 0) return;
      if (!at) {
        // Land that was unknown has arrived.
        if (this.#near && offsets === undefined) this.#pointAt(freeNear(game, this.#near));
        return;
      }
      if (Math.floor(at.x / BLOCK) !== block.bx || Math.floor(at.y / BLOCK) !== block.by) return;
      if (offsets !== undefined && !offsets.includes(offsetOf(at.x, at.y))) return;
      const { state, pending, seen } = game.shown(at.x, at.y);
      if (pending || seen === "never") return;
      const owner = state?.owner ?? null;
      if (owner === game.player) this.#own(at);
      if (owner === game.player || (owner === null && step === "claim")) return;
      // Another player was faster, or the player has sold the field or given it up, so look for another one.
      this.#step = 0;
      this.#draw();
      this.#pointAt(freeNear(game, at));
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
      } else if (!done && gains) this.#pointAt(freeNear(this.#game, { x, y }));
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

  /** Starts at a free field near a place. */
  start(near: At): void {
    this.#step = 0;
    this.#near = near;
    this.#at = undefined;
    this.#draw();
    this.#pointAt(freeNear(this.#game, near));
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
