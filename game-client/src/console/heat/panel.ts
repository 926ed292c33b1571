/** The console's section on heat: it keeps the last hour up to date, and knows what is selected. */

import { type messages, steadyNow } from "@icefarm/sdk";
import { button, byId, h, put } from "../../ui/dom.ts";
import { keepingFocus, redraw } from "../redraw.ts";
import { askIfOffered } from "../requests.ts";
import { type Cell, merged, minutesToAsk, peakChunks } from "./hour.ts";
import { ofCell, ofSpot, type Selection } from "./selection.ts";
import { type Spot, type View, viewOf } from "./spots.ts";
import { type Links, Tables } from "./tables.ts";
import { drawTimeline } from "./timeline.ts";
import { drawWorld } from "./world.ts";

/** The time between two updates, in milliseconds. */
const EVERY_MS = 10_000;

const section = byId("heat", HTMLElement);
const note = byId("heat-note", HTMLElement);
const period = byId("heat-period", HTMLSelectElement);
const zoomOut = byId("zoom-out", HTMLButtonElement);

/** What the section needs from the rest of the console. */
export interface Surroundings extends Links {
  readonly shards: () => readonly messages.Shard[];
  readonly signIn: () => void;
}

export class HeatPanel {
  readonly #console: Surroundings;
  #heat: messages.Heat | undefined;
  /** The time up to which the hour is known, on the steady clock. */
  #knownUntilMs = -Infinity;
  /** Counts requests, so that an answer that a later one has overtaken is dropped. */
  #asked = 0;
  #selected: { readonly cell?: Cell; readonly spot?: Spot } = {};
  /** The views that were zoomed into, the present one last. Without any, the map fits all hot chunks. */
  readonly #zooms: View[] = [];

  constructor(surroundings: Surroundings) {
    this.#console = surroundings;
    period.addEventListener("change", () => this.#draw());
    zoomOut.addEventListener("click", () => {
      this.#zooms.pop();
      this.#draw();
      if (zoomOut.disabled) period.focus();
    });
    document.addEventListener("visibilitychange", () => void this.#update());
    setInterval(() => void this.#update(), EVERY_MS);
  }

  /** Reads the whole hour anew, as is needed at first and with another token. */
  reload(): void {
    this.#knownUntilMs = -Infinity;
    this.#selected = {};
    void this.#update();
  }

  async #update(): Promise<void> {
    if (document.hidden) return;

    this.#asked += 1;
    const turn = this.#asked;
    const askedMs = steadyNow();
    const fresh = await askIfOffered<messages.Heat>(
      `./v1/cluster/heat?minutes=${minutesToAsk(askedMs - this.#knownUntilMs)}`,
    );
    if (turn !== this.#asked) return;

    section.hidden = fresh === undefined;
    if (typeof fresh !== "object") {
      put(note, fresh ? `Not current: ${fresh}` : "");
      return;
    }

    // A node that reports again may know minutes that the hour lacks.
    const isNodeBack = this.#heat?.missing.some((node) => !fresh.missing.includes(node));
    this.#knownUntilMs = isNodeBack ? -Infinity : askedMs;
    this.#heat = merged(this.#heat, fresh);
    put(note, fresh.missing.length > 0 ? `Without ${fresh.missing.join(", ")}, which did not report.` : "");
    redraw(() => this.#draw());
  }

  #draw(): void {
    const heat = this.#heat;
    if (!heat) return;

    const { cell, spot } = this.#selected;
    const selection = cell ? ofCell(heat, cell, this.#console.shards()) : spot && ofSpot(spot);
    const chunks = period.value === "now" ? heat.chunks : peakChunks(heat);
    const view = this.#zooms.at(-1) ?? viewOf(chunks);

    drawTimeline(heat, cell, (picked) => this.#selectCell(picked));
    drawWorld({ chunks, view, selected: selection?.chunks ?? [] }, (picked) => this.#selectSpot(picked));
    zoomOut.disabled = this.#zooms.length === 0;
    this.#drawSelection(selection);
    this.#drawBusiest(heat);
  }

  #selectCell(cell: Cell): void {
    this.#selected = { cell };
    keepingFocus(() => this.#draw());
  }

  #selectSpot(spot: Spot): void {
    this.#selected = { spot };
    if (spot.length > 1) this.#zooms.push(viewOf(spot));
    keepingFocus(() => this.#draw());
  }

  #drawSelection(selection: Selection | undefined): void {
    const tables = new Tables(this.#console, "selected");
    const shards = selection?.shards.map((shard) => tables.shard(shard)) ?? [];
    put(byId("selected-title", HTMLElement), selection?.title ?? "Select a cell or a spot to see what is behind it.");
    byId("selected-details", HTMLElement).replaceChildren(
      shards.length > 0 ? h("p", {}, shards.length > 1 ? "In shards" : "In shard", ...shards) : "",
      ...(selection ? tables.subjects(selection) : []),
    );
  }

  #drawBusiest(heat: messages.Heat): void {
    const tables = new Tables(this.#console, "busiest");
    const all = [...tables.shards(heat.shards), ...tables.subjects(heat)];
    const offer = button("Show them…", { id: "show-names" }, this.#console.signIn);
    byId("busiest", HTMLElement).replaceChildren(
      ...(all.length > 0 ? all : [h("p", {}, "Nothing is busy.")]),
      heat.has_names ? "" : h("p", { class: "aside" }, "Players and keys are named to those who sign in.", offer),
    );
  }
}
