import type { Game } from "@icefarm/sdk";
import { afterEach, expect, it, vi } from "vitest";
import { fullRules } from "../packages/sdk/test/fakes.ts";
import { Holdings } from "../src/holdings.ts";
import { TradedFields } from "../src/traded-fields.ts";

afterEach(() => {
  vi.useRealTimers();
});

it("a new offer does not show what was read for an earlier one, and a failed read is repeated after a pause", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  const at = { x: 70, y: 0 };
  const field = { ...at, version: 1, owner: "sid", character: "owl", crop: null, structures: [], price: null };
  const view = vi.fn().mockResolvedValueOnce([field]);
  view.mockRejectedValueOnce(new Error("overloaded"));
  view.mockResolvedValueOnce([{ ...field, version: 2, character: "mammoth" }]);
  const game = {
    ...{ player: "scrat", rules: fullRules, on: () => {}, api: { view } },
    ...{ land: { fields: () => undefined }, shown: () => ({ seen: "never" }) },
  } as unknown as Game;
  const traded = new TradedFields(game, new Holdings(game, () => []));

  await traded.read(new Map([["sid-1", [at]]]));
  expect(traded.about(at)).toContain("owl");

  const second = new Map([["sid-2", [at]]]);
  await traded.read(second);
  await traded.read(second);
  expect(traded.about(at)).toContain("not known");
  expect(view).toHaveBeenCalledTimes(2);

  vi.advanceTimersByTime(3_000);
  await traded.read(second);
  expect(traded.about(at)).toContain("mammoth");
});
