/** Reads what a gateway without the feature `follows` does not push. The SDK asks every shard nowhere else. */

import { Backoff } from "./backoff.ts";
import { BLOCK } from "./grid.ts";
import type { Api } from "./http.ts";
import type { Chunks, Me } from "./me.ts";
import type { Player } from "./messages.ts";
import { steadyNow } from "./steady-clock.ts";

/** How old trades and progress may be while the wallet stays the same, in milliseconds. */
const TRADES_MS = 4_000;
const PROGRESS_MS = 60_000;
/** The first pause after a part could not be read, in milliseconds. */
const FAILED_MS = 5_000;

/** Like `Api.chunks`. */
export async function chunksByScan(api: Api, typed: string): Promise<Chunks & { readonly name: string }> {
  // A typed name finds its player in any letter case; land is listed under the exact one.
  const { name } = await api.player(typed);
  return { name, ...(await scan(api, name)) };
}

async function scan(api: Api, name: string): Promise<Chunks> {
  const land = await api.land(name);
  return { chunks: land.map(({ x, y }) => [x / BLOCK, y / BLOCK]), chunk_fields: land.map(({ fields }) => fields) };
}

/** The latest answer to a request, which is repeated when its key changes, when it has failed, or when it is too old. */
class Cached<T> {
  readonly #backoff = new Backoff(FAILED_MS);
  #latest: Promise<T | undefined> = Promise.resolve(undefined);
  #key: string | undefined;
  #askedAt = 0;

  get(key: string, maxAgeMs: number, read: () => Promise<T>): Promise<T | undefined> {
    if (this.#backoff.leftMs > 0) return this.#latest;
    if (key === this.#key && steadyNow() - this.#askedAt < maxAgeMs) return this.#latest;

    const before = this.#latest;
    this.#key = key;
    this.#askedAt = steadyNow();
    this.#latest = read().then(
      (answer) => {
        this.#backoff.reset();
        return answer;
      },
      (error) => {
        this.#backoff.failed(error);
        this.#key = undefined;
        return before;
      },
    );
    return this.#latest;
  }
}

/** Completes one player's polled wallets to a `Me`. */
export class PolledMe {
  readonly #trades = new Cached<Me["trades"]>();
  readonly #progress = new Cached<Me["progress"]>();
  readonly #chunks = new Cached<Chunks>();
  #epoch = 0;

  /** Something may have changed that the wallet does not show. */
  invalidate(): void {
    this.#epoch += 1;
  }

  /** A part that cannot be read stays as it was `before`. */
  async around(player: Player, api: Api, token: string, before: Me | undefined): Promise<Me> {
    const epoch = this.#epoch;
    const [trades = before?.trades, progress = before?.progress] = await Promise.all([
      this.#trades.get(`${epoch}`, TRADES_MS, () => api.trades(token)),
      // Points and orders arrive together with their payment.
      this.#progress.get(JSON.stringify([epoch, `${player.acorns}`, player.fields]), PROGRESS_MS, () =>
        api.progress(token),
      ),
    ]);

    // A swap moves land without changing the number of fields.
    const swaps = trades?.filter(({ state }) => state === "done").map(({ trade }) => trade);
    const key = JSON.stringify([epoch, player.fields, swaps]);
    const land = (await this.#chunks.get(key, Number.POSITIVE_INFINITY, () => scan(api, player.name))) ?? before;
    return { player, chunks: land?.chunks ?? [], chunk_fields: land?.chunk_fields ?? [], progress, trades };
  }
}
