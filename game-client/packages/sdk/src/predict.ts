/** Predicts the most likely result of a command, which is shown at once and taken back if the world decides otherwise. */

import type { ChunkFields } from "./camps.ts";
import type { FieldState } from "./codec.ts";
import type { AnyDeed, Rules } from "./messages.ts";
import { helpedLeft, missingBuilding, ripensIn, type Site, tendedLeft } from "./rules.ts";

const FREE: FieldState = { version: 0, owner: null, character: null, crop: null, structures: [], price: null };

/** The state of the field after `player` has done `deed`. A crop that needs a building is sown only if the field or its `chunk` has it. */
export function predict(
  field: FieldState | undefined,
  deed: AnyDeed,
  player: string,
  rules: Rules,
  nowMs: number,
  site?: Site,
  chunk: ChunkFields = new Map(),
): FieldState {
  const before = field ?? FREE;
  const indexOf = (entries: readonly { name: string }[], name: string | undefined) =>
    Math.max(
      0,
      entries.findIndex((entry) => entry.name === name),
    );
  switch (deed.do) {
    case "claim": {
      const name = deed.character ?? rules.characters.find(({ retired }) => !retired)?.name;
      return { ...FREE, version: before.version, owner: player, character: indexOf(rules.characters, name) };
    }
    case "abandon":
      return { ...FREE, version: before.version };
    case "plant": {
      const lacks = (fields: ChunkFields) => missingBuilding(fields, player, deed.crop, rules);
      if (lacks(chunk) && lacks(new Map([[0, before]]))) return { ...before };

      const kind = indexOf(rules.crops, deed.crop);
      return { ...before, crop: { kind, plantedMs: nowMs, ripeMs: nowMs + ripensIn(before, kind, rules, site) } };
    }
    case "tend": {
      if (!before.crop) return before;
      const left = Math.max(0, before.crop.ripeMs - nowMs);
      const helps = rules.helping !== undefined && before.owner !== player;
      const rest = helps ? helpedLeft(left, rules) : tendedLeft(before, left, rules, site);
      return { ...before, crop: { ...before.crop, ripeMs: nowMs + rest } };
    }
    case "harvest":
    case "uproot":
      return { ...before, crop: null };
    case "build": {
      const founds = before.owner === null && deed.building === rules.camps?.building;
      const own = founds ? predict(before, { do: "claim" }, player, rules, nowMs) : before;
      return { ...own, structures: [...own.structures, indexOf(rules.buildings, deed.building)] };
    }
    case "offer":
      return { ...before, price: deed.price };
    case "buy":
      return { ...before, owner: player, price: null };
  }
}
