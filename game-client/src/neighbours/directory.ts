/** The dialog that finds other players: by name, nearby, by settlement, and in the rankings. */

import type { Board, messages } from "@icefarm/sdk";
import { middleOf } from "../map/farms.ts";
import type { At } from "../map/marks.ts";
import { grouped, text } from "../text/index.ts";
import { button, form, h } from "../ui/dom.ts";
import { says } from "./dialog-words.ts";
import type { Setting } from "./mount.ts";
import { ownersInView, playerButton, settlementButton } from "./nearby.ts";
import { excuse, openSheet, promptly } from "./sheet.ts";
import { farmOf, matching } from "./whereabouts.ts";
import { words } from "./words.ts";

/** The most rows of a list, and of a ranking. */
const LISTED = 50;
const RANKED = 20;

/** What was chosen last, for the next time that the dialog opens. */
const chosen = {
  list: "nearby" as "nearby" | "settlements" | "rankings",
  board: "land" as Board,
  period: "all" as "all" | "week",
  part: "top" as "top" | "me",
};

/** Goes to a player's largest farm, or says why not. */
export async function visitPlayer({ game, visit, say }: Setting, name: string): Promise<void> {
  const farm = await farmOf(game, name);
  if (typeof farm === "string") say(farm, true);
  else visit(middleOf(farm.fields));
}

export function showDirectory(setting: Setting): void {
  if (chosen.list === "nearby" && setting.map.level > 0) chosen.list = "settlements";
  new Directory(setting).draw();
}

class Directory {
  readonly #setting: Setting;
  readonly #dialog: HTMLDialogElement;
  readonly #input = h("input", {
    type: "search",
    "aria-label": says.findPlayer,
    placeholder: says.findPlayer,
    autocomplete: "off",
    autocapitalize: "off",
    spellcheck: "false",
    maxlength: "64",
  });
  readonly #problem = h("p", { class: "problem", role: "alert" });
  readonly #tabs: HTMLElement;
  readonly #filters: HTMLElement;
  readonly #list = h("div", { class: "listing", "aria-live": "polite" });
  /** The names that the search suggests. The world has no list of its players, so they are those in view and in rankings. */
  readonly #names: Set<string>;
  #hasTop = false;
  /** Rises with each list, so that a late answer does not replace a newer one. */
  #turn = 0;

  constructor(setting: Setting) {
    this.#setting = setting;
    this.#names = new Set(ownersInView(setting).map(([name]) => name));
    const isPlaying = setting.game.player !== undefined;
    if (!isPlaying) chosen.part = "top";
    const lists = { nearby: says.nearby, settlements: words.settlements, rankings: says.rankings };
    this.#tabs = this.#choice("list", says.lists, lists);
    this.#filters = h(
      "div",
      { class: "filters" },
      this.#choice("board", says.board, says.boards),
      this.#choice("period", says.period, says.periods),
      isPlaying && this.#choice("part", says.part, says.parts),
    );
    const submit = () => {
      if (this.#typed !== "") void this.#visit(this.#typed);
    };
    const search = form({ role: "search" }, submit, this.#input, h("button", { class: "primary" }, says.find));
    this.#input.addEventListener("input", () => this.draw());
    const parts = [search, this.#problem, this.#tabs, this.#filters, this.#list];
    this.#dialog = openSheet("directory", words.neighbours, ...parts);
    // On a phone the keyboard would cover the lists.
    if (matchMedia("(any-hover: hover)").matches) this.#input.focus();
  }

  get #typed(): string {
    return this.#input.value.trim();
  }

  /** Buttons of which one is pressed. */
  #choice<Key extends keyof typeof chosen>(
    key: Key,
    label: string,
    options: Readonly<Record<(typeof chosen)[Key], string>>,
  ): HTMLElement {
    const buttons = Object.entries<string>(options).map(([value, name]) => {
      const one = button(name, { "aria-pressed": String(chosen[key] === value) }, () => {
        chosen[key] = value as (typeof chosen)[Key];
        for (const other of buttons) other.ariaPressed = String(other === one);
        this.draw();
      });
      return one;
    });
    return h("div", { class: `choice ${key}`, role: "group", "aria-label": label }, ...buttons);
  }

  draw(): void {
    this.#turn += 1;
    this.#problem.textContent = "";
    this.#tabs.hidden = this.#typed !== "";
    this.#filters.hidden = this.#tabs.hidden || chosen.list !== "rankings";
    if (this.#typed !== "") this.#drawMatches();
    else if (chosen.list === "nearby") this.#drawNearby();
    else if (chosen.list === "settlements") this.#drawSettlements();
    else void this.#drawRanking();
  }

  #show(rows: readonly HTMLElement[], none: string, note?: string): void {
    const aside = (line: string | undefined) => (line ? h("p", { class: "aside" }, line) : "");
    this.#list.replaceChildren(...(rows.length > 0 ? [h("ol", {}, ...rows), aside(note)] : [aside(none)]));
    this.#list.scrollTop = 0;
  }

  /** A player's row, which leads to the field `at`, or else to the largest farm. */
  #row(name: string, figure: string, at?: At): HTMLElement {
    const { game, timelapse } = this.#setting;
    const label = says.timelapseOf(name);
    return h(
      "li",
      { class: name === game.player && "own" },
      playerButton(game, name, figure, () => (at ? this.#leaveFor(at) : void this.#visit(name))),
      button(label, { class: "quiet replay", title: label }, () => timelapse(name, at), h("span", {})),
    );
  }

  #drawMatches(): void {
    const names = matching(this.#names, this.#typed).slice(0, LISTED);
    this.#show(
      names.map((name) => this.#row(name, "")),
      says.typeAll,
    );
    if (this.#hasTop) return;
    this.#hasTop = true;
    const learn = ({ entries }: messages.RankingAnswer) => {
      for (const { player } of entries) this.#names.add(player);
      if (this.#typed !== "") this.#drawMatches();
    };
    // Without a history service there are just fewer suggestions.
    this.#setting.game.history.top("land", { limit: 100 }).then(learn, () => {});
  }

  #drawNearby(): void {
    const owners = ownersInView(this.#setting).slice(0, LISTED);
    const rows = owners.map(([name, fields]) => this.#row(name, grouped(fields.length), middleOf(fields)));
    this.#show(rows, this.#setting.map.level > 0 ? says.zoomIn : text.nobodyHere);
  }

  #drawSettlements(): void {
    const { map, enter } = this.#setting;
    const { settlements } = map.labels;
    const named = settlements.filter(({ name }) => name !== undefined).slice(0, LISTED);
    const rows = named.map((settlement) => {
      const go = () => {
        this.#dialog.close();
        enter(settlement);
      };
      return h("li", {}, settlementButton(settlement, go));
    });
    this.#show(rows, words.searching);
    if (rows.length > 0) return;
    const turn = this.#turn;
    setTimeout(() => turn === this.#turn && this.#dialog.open && this.#drawSettlements(), 500);
  }

  async #drawRanking(): Promise<void> {
    const turn = this.#turn;
    const { history, player } = this.#setting.game;
    const { board, period, part } = chosen;
    const me = part === "me" ? player : undefined;
    this.#show([], says.loading);
    try {
      const { entries, players } = await promptly(
        history,
        me === undefined
          ? history.top(board, { period, limit: RANKED })
          : history.around(board, me, { period, limit: 7 }),
      );
      if (turn !== this.#turn) return;
      const rows = entries.map(({ rank, player, score }) => {
        this.#names.add(player);
        const row = this.#row(
          player,
          `${board === "land" && period === "week" && score > 0 ? "+" : ""}${grouped(score)}`,
        );
        row.prepend(h("span", { class: "rank" }, grouped(rank)));
        return row;
      });
      this.#show(rows, me === undefined ? says.nobodyRanked : says.notRanked, says.ranked(grouped(players)));
    } catch (error) {
      if (turn !== this.#turn) return;
      this.#show([], excuse(error));
      this.#list.append(button(says.again, {}, () => this.draw()));
    }
  }

  async #visit(name: string): Promise<void> {
    this.#problem.textContent = "";
    const farm = await farmOf(this.#setting.game, name);
    if (!this.#dialog.open) return;
    if (typeof farm === "string") this.#problem.textContent = farm;
    else this.#leaveFor(middleOf(farm.fields));
  }

  #leaveFor(at: At | undefined): void {
    this.#dialog.close();
    this.#setting.visit(at);
  }
}
