/** Notices that another player has bought a field of this one, as far as the field is in view. */

import { cellOf, type Game, GRID, type Place } from "@icefarm/sdk";

/** Calls `sold` for each such field, with the buyer and the price. */
export function watchSales(game: Game, sold: (at: Place, buyer: string, price: bigint) => void): void {
  /** The prices of the player's fields that are for sale. */
  const prices = new Map<number, bigint>();
  let seller = "";
  game.on("welcome", () => {
    // After a break, the gateway tells only what has changed, so the prices from before are still needed.
    const now = JSON.stringify([game.cluster, game.player]);
    if (now !== seller) prices.clear();
    seller = now;
  });
  game.on("land", ({ block: { level, bx, by }, offsets }) => {
    if (level > 0) return;
    const fields = game.land.fields(bx, by);
    for (const offset of offsets ?? fields?.keys() ?? []) {
      const { owner, price } = fields?.get(offset) ?? {};
      if (prices.size === 0 && owner !== game.player) continue;

      const at = cellOf({ bx, by }, offset);
      const key = at.y * GRID + at.x;
      const before = prices.get(key);
      prices.delete(key);
      if (owner === game.player) typeof price === "bigint" && prices.set(key, price);
      else if (owner && before !== undefined) sold(at, owner, before);
    }
  });
}
