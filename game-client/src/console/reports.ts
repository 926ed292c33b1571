/** The lines that players have reported, the latest first. Support removes a line, or bans its author. */

import { ApiError, Channels, type messages, stringifyJson } from "@icefarm/sdk";
import { button, byId, h } from "../ui/dom.ts";
import { showLog } from "./audit-log.ts";
import { askFirst } from "./confirm.ts";
import { banButton } from "./players.ts";
import { ask } from "./requests.ts";
import { explained, reasonInput, service } from "./service.ts";
import { access } from "./sign-in.ts";

/** The number of reports that are added to the list at a time. */
const PAGE = 10;
/** The most events in one request. */
const EVENTS = 100;
const RETRY_MS = 2_000;

interface Report {
  readonly line: messages.QuotedLine;
  readonly reporter: string | null;
  readonly timeMs: number;
  readonly isRemoved: boolean;
}

/** How far the feed has been read, from its end backwards. */
interface Reading {
  /** The reports that are read but not listed yet, the latest first. */
  readonly waiting: Report[];
  /** A removal comes after its report, so it is known by the time that the report is read. */
  readonly removed: Set<string>;
  /** Where to go on; `undefined` at the beginning of the feed. */
  before: string | undefined;
  hasGap: boolean;
}

const section = byId("reports", HTMLElement);
const root = byId("report-list", HTMLElement);
const state = byId("report-state", HTMLElement);
/** Counts requests, so that an answer that a later one has overtaken is dropped. */
let asked = 0;

byId("refresh-reports", HTMLButtonElement).addEventListener("click", () => void showReports());

/** Reads the reports anew. The section stays hidden in a world without channels. */
export async function showReports(): Promise<void> {
  asked += 1;
  const turn = asked;
  root.replaceChildren();
  state.replaceChildren("Reading…");

  const answer = await ask<{ rules: messages.Rules }>("./v1/rules").catch(String);
  if (typeof answer === "string") {
    setTimeout(() => turn === asked && void showReports(), RETRY_MS);
    return;
  }
  section.hidden = !answer.rules.channels?.length;
  if (section.hidden) return;

  await append({ waiting: [], removed: new Set(), before: "now", hasGap: false }, turn);
}

/** Reads one report more than a page, which tells whether there are older ones. */
async function readPage(reading: Reading): Promise<void> {
  const types = ["line_reported", "line_removed"];
  while (reading.waiting.length <= PAGE && reading.before !== undefined) {
    const page = await service().history.events({ before: reading.before, types, limit: EVENTS });
    reading.before = page.has_more ? page.next : undefined;

    for (const { type, line, player, time_ms } of page.events) {
      if (type === "gap") reading.hasGap = true;
      if (!line) continue;

      const id = JSON.stringify([line.channel, line.number]);
      if (type === "line_removed") reading.removed.add(id);
      else reading.waiting.push({ line, reporter: player, timeMs: time_ms, isRemoved: reading.removed.has(id) });
    }
  }
}

function whyUnreadable(error: unknown): string {
  const kind = error instanceof ApiError ? error.kind : undefined;
  if (kind === "no-history") return "Reports need the history service, and none is running. Start “icefarm history”.";
  if (kind === "not-allowed") return "Reports need a token that may “events”, and this one may not.";
  return `The reports cannot be read: ${explained(error)}`;
}

/** Lists the next page of reports, and offers the rest. Returns the first new card, unless the page could not be read. */
async function append(reading: Reading, turn: number): Promise<HTMLElement | undefined> {
  const problem = await readPage(reading).catch(whyUnreadable);
  if (turn !== asked) return undefined;
  if (problem) {
    state.replaceChildren(h("span", { class: "problem" }, problem));
    return undefined;
  }

  const cards = reading.waiting.splice(0, PAGE).map(card);
  root.append(...cards);
  state.replaceChildren(cards.length > 0 ? "The latest reports come first." : "No line has been reported.");
  if (reading.hasGap) state.append(" The event feed has a gap, so some reports or removals may be missing.");

  if (reading.waiting.length > 0) {
    const older = button("Show older reports", {}, async () => {
      // A disabled button would lose the focus, which it needs for another attempt.
      if (older.ariaDisabled) return;
      older.ariaDisabled = "true";
      const first = await append(reading, turn);
      older.ariaDisabled = null;
      if (first) older.remove();
      first?.focus();
    });
    root.append(older);
  }
  return cards[0];
}

function card({ line, reporter, timeMs, isRemoved }: Report): HTMLElement {
  const { channel, player, value } = line;
  const fact = (term: string, text: string) => h("div", {}, h("dt", {}, term), h("dd", {}, revealed(text)));
  const facts = h(
    "dl",
    {},
    fact("Author", player ?? "a service"),
    fact("Channel", nameOf(channel)),
    fact("Posted", new Date(line.time_ms).toLocaleString()),
    fact("Reporter", reporter ?? ""),
    fact("Reported", new Date(timeMs).toLocaleString()),
  );

  const done = h("strong", { role: "status" }, isRemoved ? "Removed. " : "");
  const buttons = h("div", { class: "buttons" });
  const article = h("article", { class: "card", tabindex: "-1" }, quoted(line), facts, buttons);

  const remove = button("Remove line…", {}, () =>
    askToRemove(line, (result) => {
      remove.remove();
      done.append(`${result} `);
    }),
  );
  // A deleted player's lines are hidden already, and have no value here.
  if (value !== null && !isRemoved) buttons.append(remove);
  if (value !== null && player !== null) buttons.append(banButton(player, () => done.append("Author banned. ")));
  buttons.append(done);
  return article;
}

function nameOf({ name, chunk, key, player }: messages.ChannelAddress): string {
  if (chunk) return `${name} of chunk ${chunk.join(", ")}`;
  return key === undefined ? `${name} of ${player}` : `${name} under ${key}`;
}

/** Other programs may show what the page does not, so support sees the JSON of anything but a plain text. */
function quoted({ value }: messages.QuotedLine): HTMLElement {
  if (value === null) return h("p", { class: "aside" }, "The text is no longer kept.");

  const { text, ...rest } = Object(value) as { readonly text?: unknown };
  const isPlain = typeof text === "string" && Object.keys(rest).length === 0;
  return h("blockquote", { class: "reported", dir: "auto" }, revealed(isPlain ? text : stringifyJson(value)));
}

/** Spells out the characters that would reorder a text, since they could disguise it. */
function revealed(text: string): string {
  const code = (control: string) => control.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0");
  return text.replace(/\p{Bidi_Control}/gu, (control) => `[U+${code(control)}]`);
}

function askToRemove(line: messages.QuotedLine, onGone: (result: string) => void): void {
  const reason = reasonInput();

  askFirst({
    title: "Remove this line",
    about: [
      quoted(line),
      h("p", {}, "It disappears for all readers. Its author can post again, unless banned."),
      h("label", {}, "Reason", reason),
    ],
    verb: "Remove line",
    isDestructive: true,
    async act() {
      try {
        await new Channels(access()).remove(line.channel, line.number, reason.value.trim());
        onGone("Removed.");
        return undefined;
      } catch (error) {
        if (!(error instanceof ApiError) || error.kind !== "no_such_line") return explained(error);
        onGone("The channel has dropped this line already.");
        return undefined;
      } finally {
        void showLog();
      }
    },
  });
}
