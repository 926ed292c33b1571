/** Guides a new player through a first claim or camp, planting, harvest and the first order, and points at what to press. */

import { BLOCK, claimable, type FirstOrder, type Game, TERRAINS } from "@icefarm/sdk";
import { farms, hasVerb } from "../available-actions.ts";
import { allows, freeNear } from "../free-field.ts";
import { firstCrop } from "../hints.ts";
import { keyOf } from "../holdings.ts";
import { keepLesson, lesson } from "../keep.ts";
import type { At } from "../map/marks.ts";
import { type Career, isReady, orderNamed } from "../progress.ts";
import type { Sites } from "../sites.ts";
import type { Start } from "../start-location.ts";
import { grouped, named, span, text } from "../text/index.ts";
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

/** The steps of the first minutes. A world without first orders has no last step. */
const STEPS = ["claim", "plant", "harvest", "order"] as const;
/** A newcomer is not asked to wait longer than this for a harvest, in milliseconds. */
const PATIENCE_MS = 180_000;

/** Guides a new player through these steps. */
export class Guide {
  readonly #root: HTMLElement;
  readonly #game: Game;
  readonly #sites: Sites;
  readonly #career: Career;
  readonly #point: (at: At | undefined, before: At | undefined) => void;
  #step = STEPS.length as number;
  #at: At | undefined;
  /** The guide points at a field near here, as soon as it finds one. */
  #near: At | undefined;
  /** Whether the gateway chose the place. A player who chose it stays there, as long as it has room. */
  #followsSites = false;
  /** The farm of the player who has invited this one. They can help each other only within its chunk. */
  #host: (At & { readonly name: string }) | undefined;
  #chosen: At | undefined;
  #knowsSeveral = false;
  #isAsking = false;
  #shown = "";
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** `point` is called when the guide points at another field than `before`, or at none. */
  constructor(
    root: HTMLElement,
    game: Game,
    sites: Sites,
    career: Career,
    point: (at: At | undefined, before: At | undefined) => void,
  ) {
    this.#root = root;
    this.#game = game;
    this.#sites = sites;
    this.#career = career;
    this.#point = point;
    career.on("changed", () => this.#draw());
    game.on("land", ({ block, offsets }) => {
      const at = this.#at;
      const step = STEPS[this.#step];
      if (!step || step === "order" || block.level > 0) return;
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
      if (owner === game.player || isOpen) return this.#draw();
      // Another player was faster, or the player has sold the field or given it up, so look for another one.
      this.#step = 0;
      this.#draw();
      void this.#lookAround(at);
    });
    game.on("settled", ({ deed, done, x, y }) => {
      const step = STEPS[this.#step];
      // The last card has been followed.
      if (!step) return done && (deed.do === "claim" || deed.do === "build") && !root.hidden ? this.end() : undefined;
      const gains = deed.do === "claim" || (deed.do === "build" && deed.building === game.rules?.camps?.building);
      if (done && (gains || deed.do === "buy")) this.#own({ x, y });
      else if (done && deed.do === step) {
        this.#step += 1;
        this.#pointAt(this.#step < STEPS.length ? { x, y } : undefined);
      } else if (done && deed.do === "plant" && step === "harvest") this.#pointAt(this.#sooner({ x, y }));
      else if (!done && gains && step === "claim") void this.#lookAround({ x, y });
      this.#draw();
    });
  }

  /** Whether the player is still to be told what to do. */
  get isLeading(): boolean {
    return this.#step < STEPS.length;
  }

  /** The player has chosen another field, or none. */
  chose(at: At | undefined): void {
    this.#chosen = at;
    if (this.isLeading) this.#draw();
  }

  /** The player has chosen several fields, so the hints about that have done their work. */
  choseSeveral(): void {
    this.#knowsSeveral = true;
    if (this.isLeading) this.#pointAt(this.#at);
    this.#draw();
  }

  /** Whether the chosen field is one on which the step cannot be taken. */
  get #isAstray(): boolean {
    const game = this.#game;
    const at = this.#chosen;
    const step = STEPS[this.#step];
    if (!at || !this.#at || step === "order" || (at.x === this.#at.x && at.y === this.#at.y)) return false;

    const owner = game.shown(at.x, at.y).state?.owner;
    if (owner || step !== "claim") return owner !== game.player;
    return !claimable(game.terrain?.at(at.x, at.y) ?? 0) || !allows(game.room(at.x, at.y), at);
  }

  /** Of the field that the guide points at and another one, the one that is ripe first. */
  #sooner(other: At): At {
    const ripeMs = ({ x, y }: At) => this.#game.shown(x, y).state?.crop?.ripeMs ?? Number.POSITIVE_INFINITY;
    return this.#at && ripeMs(this.#at) <= ripeMs(other) ? this.#at : other;
  }

  /** The first step is done once the player has a field, however it was acquired. Something may grow there already. */
  #own(at: At): void {
    if (STEPS[this.#step] !== "claim") return;
    if (!farms(this.#game.rules)) {
      this.end();
      return;
    }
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
      const free = (this.#host && freeNear(game, this.#host, "chunk")) ?? freeNear(game, near);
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
    keepLesson(at && { step: this.#step, at, knowsSeveral: this.#knowsSeveral });
    // The order is about no particular field.
    if (STEPS[this.#step] === "order") this.#point(undefined, before);
    else if (at?.x !== before?.x || at?.y !== before?.y) this.#point(at, before);
  }

  /** Continues where the player was before the page was loaded again; returns the field that the guide points at, if it does. */
  resume(): At | undefined {
    const kept = lesson();
    if (!kept) return undefined;
    this.#step = kept.step;
    this.#at = kept.at;
    this.#knowsSeveral = kept.knowsSeveral;
    this.#draw();
    return STEPS[this.#step] === "order" ? undefined : kept.at;
  }

  /** Starts at a site, or at a free field near another place. */
  start({ isSite, host, ...at }: Start): void {
    if (!hasVerb(this.#game.rules, "claim")) return;
    this.#step = 0;
    this.#host = host === undefined ? undefined : { ...at, name: host };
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
    this.#shown = "";
    this.#root.hidden = true;
    this.#root.dataset["step"] = "done";
    this.#pointAt(undefined);
  }

  #draw(): void {
    if (isPressed(this.#root, () => this.#draw())) return;
    const { progress } = this.#career;
    const first = progress?.first_order;
    if (STEPS[this.#step] === "order" && progress && first?.number !== 1) {
      this.#step += 1;
      this.#pointAt(undefined);
    }

    const step = STEPS[this.#step];
    if (!step) {
      const next = first && text.nextOrder(orderNamed(first), grouped(first.pays));
      if (!next && this.#knowsSeveral) this.end();
      else if (!this.#root.hidden) this.#say("done", next ?? text.stepsDone, text.gotIt);
      return;
    }
    const steps = this.#game.rules?.first_orders?.length ? STEPS.length : STEPS.length - 1;
    const count = farms(this.#game.rules) ? text.stepOf(Math.min(steps, this.#step + 1), steps) : "";
    const ready = step === "order" && first && isReady(first) ? first : undefined;
    // Until the order is complete, its card is only that hint.
    this.#root.hidden = step === "order" && !ready && this.#knowsSeveral;
    this.#say(step, this.#words(step), text.skip, count, ready);
  }

  #words(step: (typeof STEPS)[number]): string {
    const [{ rules, terrain }, { progress }, at] = [this.#game, this.#career, this.#at];
    const first = progress?.first_order;
    if (step === "order") {
      if (!first) return text.stepsDone;
      return isReady(first) ? text.orderComplete : text.orderSoFar(grouped(first.done), grouped(first.count));
    }
    if (step === "claim") return this.#claimWords();
    if (!rules || !at) return text.steps[step];

    const crop = firstCrop(rules, TERRAINS[terrain?.at(at.x, at.y) ?? -1], progress);
    if (!crop) return text.steps[step];
    if (step === "plant") {
      if (this.#isAstray) return text.astray.own;
      const isOrdered = first?.crop === crop.name;
      const why = isOrdered ? text.firstOrder(orderNamed(first), grouped(first.pays)) : text.fastest(named(crop.name));
      return `${text.steps.plant} ${why}`;
    }

    // The player may have planted something else than was advised.
    const leftMs = (this.#game.shown(at.x, at.y).state?.crop?.ripeMs ?? 0) - this.#game.now();
    const tooLongMs = leftMs - Math.max(PATIENCE_MS, crop.ripens_after_ms);
    if (tooLongMs <= 0) return this.#isAstray ? text.astray.own : text.steps.harvest;

    // No message tells that a crop has grown.
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#draw(), Math.min(tooLongMs, PATIENCE_MS));
    return text.tooSlow(span(leftMs), named(crop.name));
  }

  #claimWords(): string {
    if (this.#isAstray) return text.astray.claim;

    const hasCamps = this.#game.rules?.camps !== undefined;
    const host = this.#host;
    if (host && this.#at) {
      if (keyOf(this.#at) !== keyOf(host)) return text.noRoomBeside(host.name);
      if (keyOf(this.#chosen ?? this.#at) !== keyOf(host)) return text.outsideArea(host.name);
      return hasCamps ? text.campBeside(host.name) : text.claimBeside(host.name);
    }
    return hasCamps ? text.steps.camp : text.steps.claim;
  }

  #say(step: string, says: string, ends: string, count = "", ready?: FirstOrder): void {
    // Every rebuild is read out.
    const isAstray = this.#isAstray;
    const shown = JSON.stringify([step, says, count, ready?.id, isAstray]);
    if (shown === this.#shown) return;
    this.#shown = shown;

    const deliver = button(text.deliver, { class: "primary" }, async () => {
      deliver.disabled = true;
      if (ready) await this.#career.deliver(ready);
      deliver.disabled = false;
    });
    const back = button(text.takeMeBack, { class: "back" }, () => this.#point(this.#at, this.#chosen));
    this.#root.dataset["step"] = step;
    this.#root.replaceChildren(
      h("p", {}, count !== "" && h("b", {}, `${count} `), says, isAstray && " ", isAstray && back),
      ready ? deliver : button(ends, { class: "quiet" }, () => this.end()),
    );
  }
}
