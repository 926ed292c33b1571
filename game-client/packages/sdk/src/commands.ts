/**
 * Commands that have no answer yet. Each command keeps its number until it has one, across reconnects and on other gateways,
 * so that the command takes effect once however often it is sent.
 */

import { fieldKey } from "./grid.ts";
import type { AnyDeed, AnyDid, Command, Done, Each, FromGateway, Outcome, ProblemDetails } from "./messages.ts";
import { RETRY_WINDOW_MS } from "./retry-window.ts";
import { steadyNow } from "./steady-clock.ts";

/** The result of a command: what the command line would print, or why the command was not even tried. */
export type Answer = Outcome | { readonly outcome: "problem"; readonly problem: ProblemDetails };

/** The answer to `AnyDeed`. */
export type AnyAnswer = Answer | (Omit<Done, "outcome"> & { readonly outcome: AnyDid });

/** The message that carries a command. */
export type CommandMessage = { type: "command" } & Command;
/** The message that carries the same command for many fields. */
export type EachMessage = { type: "each" } & Each;

/** Which field. */
export interface Place {
  readonly x: number;
  readonly y: number;
}

interface Open {
  readonly message: CommandMessage;
  /** What is done. Commands that were given together have the same object here. */
  readonly deed: AnyDeed;
  readonly field: number;
  readonly settle: (answer: Answer) => void;
  /** The id of the last message that carried the command. */
  carrier: number;
  /** Whether the command was sent on this connection and has no answer yet. */
  waits: boolean;
  /** Whether the command may have taken effect: its answer was lost, or the cluster could not tell. */
  unsure: boolean;
  /** When the first attempt that may have taken effect was sent, by `steadyNow()`. */
  saidMs: number;
  /** Whether the cluster has said that it no longer knows the answer. It may be wrong once, while its clock is ahead of the gateway's. */
  forgotten: boolean;
  /** The time since which this gateway has put the command off. */
  putOffAt: number | undefined;
  retry?: ReturnType<typeof setTimeout>;
}

/** A command that one gateway puts off again and again is given up after this time, in milliseconds. */
const PATIENCE_MS = 30_000;
const UNANSWERED: ProblemDetails = {
  type: "urn:icefarm:problem:unanswered",
  title: "Nobody has said in time what came of it",
  status: 0,
};
/** The cluster answers a number that it knows with the first answer, so a command of ours that comes second is not done. */
const NUMBER_TAKEN: ProblemDetails = {
  type: "urn:icefarm:problem:key-reused",
  title: "Another program with the same `client` has given another command under this number",
  status: 422,
  detail: "draw a `client` at random for each program, for example with `drawId()`",
  applied: "no",
};

/** See the module. */
export class Commands {
  readonly #send: (message: CommandMessage | EachMessage) => boolean;
  readonly #open = new Map<bigint, Open>();
  /** Higher than every number that this client gave before it was restarted: the cluster has forgotten lower numbers. */
  #next = BigInt(Date.now()) << 10n;

  /** When the latest answer came, by `steadyNow()`. */
  #answeredAt = 0;

  /** How many fields the gateway takes in one message. */
  most = 1;

  /** `send` returns whether there is a gateway to send to. */
  constructor(send: (message: CommandMessage | EachMessage) => boolean) {
    this.#send = send;
  }

  /** How many commands have no answer yet. */
  get underWay(): number {
    return this.#open.size;
  }

  /**
   * Sends the command as soon as there is a gateway and the earlier commands for this field have their answers. The promise
   * settles once the result of the command is known. For a verb that is no `Deed`, such as `uproot`, call `give<AnyAnswer>`.
   */
  give<Result extends AnyAnswer = Answer>(x: number, y: number, deed: AnyDeed): Promise<Answer | Result>;
  give(x: number, y: number, deed: AnyDeed): Promise<Answer>;
  give(x: number, y: number, deed: AnyDeed): Promise<Answer> {
    const [number, answer] = this.#take({ x, y }, { ...deed });
    this.#say(number);
    return answer;
  }

  /** Does the same for many fields, in one message if the gateway takes that many. */
  giveEach<Result extends AnyAnswer = Answer>(
    places: readonly Place[],
    deed: AnyDeed,
  ): readonly Promise<Answer | Result>[];
  giveEach(places: readonly Place[], deed: AnyDeed): readonly Promise<Answer>[];
  giveEach(places: readonly Place[], deed: AnyDeed): readonly Promise<Answer>[] {
    const same = { ...deed };
    const taken = places.map((place) => this.#take(place, same));
    const numbers = taken.map(([number]) => number);
    if (!this.#sayTogether(numbers)) for (const number of numbers) this.#say(number);
    return taken.map(([, answer]) => answer);
  }

  #take({ x, y }: Place, deed: AnyDeed): readonly [bigint, Promise<Answer>] {
    const number = this.#next;
    this.#next += 1n;
    // Message ids have 32 bits; a client never has anywhere near that many commands open. Views have the upper half.
    const id = Number(number & 0x7fff_ffffn);
    const message = { type: "command" as const, id, number, floor: number, x, y, ...deed };
    const begun = {
      message,
      deed,
      field: fieldKey(x, y),
      carrier: id,
      waits: false,
      unsure: false,
      forgotten: false,
      saidMs: 0,
    };
    const answer = new Promise<Answer>((settle) => {
      this.#open.set(number, { ...begun, settle, putOffAt: undefined });
    });
    return [number, answer];
  }

  /** Sends commands that were given together in one message, unless one of them has to wait for an earlier one, or is too old. */
  #sayTogether(numbers: readonly bigint[]): boolean {
    const opens = numbers.flatMap((number) => this.#open.get(number) ?? []);
    const first = opens[0];
    if (!first || opens.length < 2 || opens.length > this.most) return false;
    const free = new Map<number, Open>();
    for (const open of this.#open.values()) if (!free.has(open.field)) free.set(open.field, open);
    if (opens.some((open) => free.get(open.field) !== open || isForgotten(open))) return false;
    const { id, number } = first.message;
    const floor = this.#open.keys().next().value ?? number;
    const fields = opens.map(({ message: { x, y } }): [number, number] => [x, y]);
    if (!this.#send({ type: "each", id, number, floor, fields, ...first.deed })) return false;
    for (const open of opens) {
      clearTimeout(open.retry);
      if (!open.unsure) open.saidMs = steadyNow();
      Object.assign(open, { waits: true, carrier: id });
    }
    return true;
  }

  /**
   * Sends a command again. A purchase takes those along that were given with it and have to be sent again too: one wallet pays for them
   * all, and alone the first would set aside everything in it.
   */
  #sayAgain(number: bigint): void {
    const open = this.#open.get(number);
    if (!open || open.waits) return;
    const goesAlong = (nth: bigint) => {
      const other = this.#open.get(nth);
      return open.deed.do === "buy" && other?.deed === open.deed && !other.waits;
    };
    // (A message can name only numbers that follow each other.)
    const numbers = [number];
    for (let before = number - 1n; goesAlong(before); before -= 1n) numbers.unshift(before);
    for (let next = number + 1n; goesAlong(next); next += 1n) numbers.push(next);
    if (!this.#sayTogether(numbers)) this.#say(number);
  }

  /** After a reconnect: sends every command again that has no answer. */
  again(): void {
    for (const open of this.#open.values()) {
      // The answer was lost with the connection.
      open.unsure ||= open.waits;
      open.waits = false;
      open.putOffAt = undefined;
    }
    for (const number of [...this.#open.keys()]) this.#sayAgain(number);
  }

  /** Takes an answer, or a problem with one of the commands; returns `false` if the message is about something else. */
  heard(message: FromGateway): boolean {
    if (message.type === "answer" && message.number !== undefined) {
      const { number, result } = message;
      const open = this.#open.get(number);
      if (!open) return true;
      open.waits = false;
      if (result.outcome !== "unavailable") this.#answeredAt = steadyNow();
      if ("field" in result && fieldKey(result.field.x, result.field.y) !== open.field) {
        this.#settle(number, { outcome: "problem", problem: NUMBER_TAKEN });
      } else if (result.outcome === "unavailable" && !(open.forgotten && result.reason === "forgotten")) {
        open.forgotten ||= result.reason === "forgotten";
        open.unsure ||= result.applied !== "no";
        this.#later(number, result.retry_after_ms, result);
      } else this.#settle(number, result);
      return true;
    }
    if (message.type === "problem" && message.id !== undefined) {
      const carried = this.#carriedBy(message.id);
      const { problem } = message;
      const refused = { outcome: "problem" as const, problem };
      for (const [number, open] of carried) {
        open.waits = false;
        open.unsure ||= problem.applied === "unknown";
        if (problem.status === 429 || problem.status === 503) {
          this.#later(number, problem.retry_after_ms ?? 500, refused);
        } else this.#giveUp(number, refused);
      }
      return carried.length > 0;
    }
    return false;
  }

  /** Settles all open commands: no gateway will answer any more. */
  abandon(problem: ProblemDetails): void {
    for (const open of this.#open.values()) open.unsure ||= open.waits;
    // The last command comes first, so that commands that wait for others are not sent now.
    for (const number of [...this.#open.keys()].reverse()) this.#giveUp(number, { outcome: "problem", problem });
  }

  #say(number: bigint): void {
    const open = this.#open.get(number);
    if (!open || open.waits || this.#first(open.field) !== open) return;
    clearTimeout(open.retry);
    if (isForgotten(open)) {
      this.#giveUp(number, { outcome: "problem", problem: UNANSWERED });
      return;
    }
    if (!open.unsure) open.saidMs = steadyNow();
    // The map keeps the order in which the commands were given, so its first number is the lowest.
    open.message.floor = this.#open.keys().next().value ?? number;
    open.carrier = open.message.id;
    open.waits = this.#send(open.message);
  }

  /** The command for this field that was given first: the next one may build on it. */
  #first(field: number): Open | undefined {
    for (const open of this.#open.values()) if (open.field === field) return open;
    return undefined;
  }

  #later(number: bigint, waitMs: number, answer: Answer): void {
    const open = this.#open.get(number);
    if (!open) return;
    open.putOffAt ??= steadyNow();
    // Whoever gives thousands of commands at once is too fast for most of them, until it is their turn.
    const inLine = "problem" in answer && answer.problem.status === 429;
    const since = inLine ? Math.max(open.putOffAt, this.#answeredAt) : open.putOffAt;
    if (steadyNow() - since > PATIENCE_MS) {
      this.#giveUp(number, answer);
      return;
    }
    clearTimeout(open.retry);
    open.retry = setTimeout(() => this.#sayAgain(number), waitMs);
  }

  /** Settles a command with an answer that speaks of the last attempt only. */
  #giveUp(number: bigint, answer: Answer): void {
    const unsure = this.#open.get(number)?.unsure ?? false;
    if (!unsure) this.#settle(number, answer);
    else if ("problem" in answer) {
      this.#settle(number, { outcome: "problem", problem: { ...answer.problem, applied: "unknown" } });
    } else if ("applied" in answer) this.#settle(number, { ...answer, applied: "unknown" });
    else this.#settle(number, answer);
  }

  #settle(number: bigint, answer: Answer): void {
    const open = this.#open.get(number);
    if (!open) return;
    clearTimeout(open.retry);
    this.#open.delete(number);
    open.settle(answer);
    const next = this.#first(open.field);
    if (next) this.#say(next.message.number);
  }

  /** The commands that wait for an answer to this message. */
  #carriedBy(id: number): readonly (readonly [bigint, Open])[] {
    return [...this.#open].filter(([, open]) => open.waits && open.carrier === id);
  }
}

/** Whether the cluster may carry a command out twice if it is sent again. */
function isForgotten({ unsure, saidMs }: Open): boolean {
  return unsure && steadyNow() - saidMs > RETRY_WINDOW_MS;
}
