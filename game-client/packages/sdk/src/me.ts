/** Keeps the player's own state current, from pushes or else by polling, and times the events `me` and `wallet`. */

import { Alarm } from "./alarm.ts";
import { Backoff, isOverload } from "./backoff.ts";
import type { Versioned } from "./documents.ts";
import { PolledMe } from "./fallback.ts";
import type { Game } from "./game.ts";
import { BLOCK } from "./grid.ts";
import type { AnyDeed, EstateChunk, Me as MeAnswer, Player, Progress, Receipt, Trade } from "./messages.ts";

/** How soon `wallet` comes after a command, and how often otherwise; in milliseconds. */
const SOON_MS = 150;
const OFTEN_MS = 5_000;
/** How long `wallet` waits for a command's effect to reach the player's shard, and the cap for a run of commands; in milliseconds. */
const LAG_MS = 1_000;
const LONGEST_HOLD_MS = 3_000;
/** The commands that can change the number of a player's fields. A camp is built on a free one. */
const MOVES_LAND: readonly AnyDeed["do"][] = ["claim", "abandon", "buy", "build"];

/** Where a player has land: chunk coordinates, and the number of fields in each. */
export type Chunks = Pick<MeAnswer, "chunks" | "chunk_fields">;

/** A player's own state. */
export interface Me extends Readonly<Chunks> {
  /** Only a polled wallet has `pending`. */
  readonly player: MeAnswer["player"] & { readonly pending?: number };
  /** These two are `undefined` while a gateway that is polled has not given them. */
  readonly progress: Progress | undefined;
  readonly trades: readonly Trade[] | undefined;
  /** The player's documents that the player may read, by collection; `undefined` if there are none. */
  readonly documents?: Readonly<Record<string, Versioned>> | undefined;
}

/** Chunks by their north-west fields, as `Api.land` lists them. */
export function estateOf({ chunks, chunk_fields }: Chunks): EstateChunk[] {
  return chunks.map(([cx, cy], nth) => ({ x: cx * BLOCK, y: cy * BLOCK, fields: chunk_fields[nth] ?? 0 }));
}

interface Listener {
  me(me: Me): void;
  wallet(wallet: Player): void;
  /** Whether polling must read more than the wallet. */
  wantsMe(): boolean;
}

type Source = Pick<Game, "api" | "player" | "status" | "supports" | "token">;

/** See the module. */
export class OwnState {
  readonly #game: Source;
  readonly #listener: Listener;
  readonly #nextRead = new Alarm(() => void this.#read());
  readonly #nextWallet = new Alarm(() => this.#tellWallet());
  readonly #backoff = new Backoff(OFTEN_MS);
  #polled = new PolledMe();
  #me: Me | undefined;
  #receipt: Receipt | undefined;
  /** Whether `#me` has come since the last welcome. */
  #isCurrent = false;
  /** Since when `wallet` waits for the estate index. */
  #heldSince: number | undefined;
  /** Numbers reads and pushes as they begin. Answers up to `#voidUpTo` are dropped, and polled ones that were overtaken. */
  #turn = 0;
  #voidUpTo = 0;
  #walletTurn = 0;
  #meTurn = 0;

  constructor(game: Source, listener: Listener) {
    this.#game = game;
    this.#listener = listener;
  }

  get me(): Me | undefined {
    return this.#me;
  }

  /** A gateway has welcomed the client; `isOther` if as another player, or in another world. */
  welcomed(isOther: boolean): void {
    // A move often follows the first claim, whose `wallet` must still wait for the land.
    if (isOther || this.#heldSince === undefined) this.stop();
    else this.#dropReads();

    this.#polled = new PolledMe();
    if (isOther) {
      this.#me = undefined;
      this.#receipt = undefined;
      this.#backoff.reset();
    }
    this.suspect();
  }

  /** Ends all timers, and drops the answers that are under way. */
  stop(): void {
    this.#nextWallet.clear();
    this.#heldSince = undefined;
    this.#dropReads();
  }

  #dropReads(): void {
    this.#nextRead.clear();
    this.#isCurrent = false;
    this.#voidUpTo = this.#turn;
  }

  pushed(me: MeAnswer): void {
    this.#take(me, ++this.#turn);
  }

  /** The state may have changed. A gateway that pushes will say so by itself. */
  suspect(): void {
    if (this.#isPushed) return;
    this.#polled.invalidate();
    this.readWithin(0);
  }

  /** A command has its answer. Programs await `wallet` then, so it comes even if nothing changes, and not before what does. */
  settled(deed: AnyDeed, done: boolean): void {
    if (!this.#plays) return;
    const movesLand = done && MOVES_LAND.includes(deed.do);

    if (!this.#isPushed) {
      if (movesLand) this.#polled.invalidate();
      this.readWithin(SOON_MS);
    } else if (movesLand) {
      // The next push may have only the payment, or only an earlier claim.
      this.#heldSince ??= performance.now();
      this.#nextWallet.clear();
      this.#nextWallet.within(Math.min(LAG_MS, this.#heldSince + LONGEST_HOLD_MS - performance.now()));
    } else if (this.#heldSince === undefined) {
      this.#nextWallet.within(done && deed.do === "harvest" ? LAG_MS : SOON_MS);
    }
  }

  readWithin(ms: number): void {
    if (this.#plays) this.#nextRead.within(ms);
  }

  /** Reads everything now, or after the pause that overload has caused. */
  refresh(): Promise<void> {
    this.#polled.invalidate();
    return this.#read();
  }

  get #isPushed(): boolean {
    return this.#game.supports("follows");
  }

  get #plays(): boolean {
    const { player, status } = this.#game;
    return player !== undefined && status.state !== "closed" && status.state !== "refused";
  }

  async #read(): Promise<void> {
    const { api, player, token } = this.#game;
    if (!this.#plays || player === undefined || token === undefined) return;
    if (this.#backoff.leftMs > 0) return this.readWithin(this.#backoff.leftMs);

    const turn = ++this.#turn;
    try {
      if (this.#isPushed) this.#take(await api.me(token), turn);
      else await this.#takePolled(await api.player(player), token, turn);
      this.#backoff.reset();
    } catch (error) {
      if (isOverload(error)) this.#backoff.failed(error);
      if (!this.#isPushed) this.readWithin(OFTEN_MS);
    }
  }

  #take({ player, chunks, chunk_fields, progress, trades, documents, receipt }: MeAnswer, turn: number): void {
    if (turn <= this.#voidUpTo || player.name !== this.#game.player) return;

    // Reads and pushes overtake each other. After a split the slots are another shard's, and cannot be compared.
    const known = this.#receipt;
    const isOrdered = known?.shard === receipt.shard && known.slot !== receipt.slot;
    const isOld = isOrdered ? receipt.slot < known.slot : turn < this.#meTurn;
    this.#isCurrent = true;
    if (!isOld) {
      this.#receipt = receipt;
      this.#tellMe({ player, chunks, chunk_fields, progress, trades, documents }, turn);
    }

    if (this.#heldSince === undefined) this.#tellWallet();
  }

  async #takePolled(wallet: Player, token: string, turn: number): Promise<void> {
    const follows = (latest: number) => turn > Math.max(latest, this.#voidUpTo) && !this.#isPushed;
    if (!follows(this.#walletTurn)) return;
    this.#walletTurn = turn;
    this.readWithin(wallet.pending > 0 ? SOON_MS * 4 : OFTEN_MS);
    this.#listener.wallet(wallet);

    // The game may have been started with another player's token, and not be welcomed yet.
    if (!this.#listener.wantsMe() || this.#game.status.state !== "open") return;
    const me = await this.#polled.around(wallet, this.#game.api, token, this.#me);
    if (follows(this.#meTurn)) this.#tellMe(me, turn);
  }

  #tellMe(me: Me, turn: number): void {
    this.#me = me;
    this.#meTurn = Math.max(this.#meTurn, turn);
    this.#listener.me(me);
  }

  /** Repeats the pushed wallet as often as a polled one comes, which costs no request. */
  #tellWallet(): void {
    this.#heldSince = undefined;
    this.#nextWallet.clear();
    if (!this.#me || !this.#isCurrent || this.#game.status.state !== "open") return;

    this.#nextWallet.within(OFTEN_MS);
    this.#listener.wallet({ ...this.#me.player, pending: 0 });
  }
}
