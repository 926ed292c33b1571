import type { FieldState, Game } from "@icefarm/sdk";
import { afterEach, expect, it, vi } from "vitest";
import { owned, fullRules as rules } from "../packages/sdk/test/fakes.ts";
import { Care, provenCare } from "../src/care.ts";

/** Moss takes 100 s. Its owner takes 30 % off the time that is left, and a helper 20 %. */
const moss = (owner: string, ripeMs: number) => owned(owner, { crop: { kind: 0, plantedMs: 0, ripeMs } });

afterEach(() => vi.unstubAllGlobals());

it.each([
  ["nobody", 100_000, 10_000, false, false],
  ["the owner at once", 70_000, 10_000, true, false],
  ["a helper at once", 80_000, 10_000, false, true],
  ["both", 56_000, 10_000, true, true],
  ["a helper at once, or else the owner later", 80_000, 50_000, false, false],
])("the times of a crop that was tended by %s", (_, ripeMs, nowMs, tended, helped) => {
  expect(provenCare(moss("sid", ripeMs), rules, undefined, nowMs)).toEqual({ tended, helped });
});

it("a helper is not taken for the owner while the page's clock is seconds behind the cluster's", () => {
  // The helper came after 4 s, and took 19.2 s off.
  expect(provenCare(moss("sid", 80_800), rules, undefined, 1_000)).toEqual({ tended: false, helped: true });
});

it("a cut proves no care in a world whose crops can be boosted", () => {
  const boosted = { ...rules, boosts: { max_ripening: 50, max_harvest: 0 } };
  expect(provenCare(moss("sid", 56_000), boosted, undefined, 10_000)).toEqual({ tended: false, helped: false });
});

function seat(fields: readonly FieldState[], clock = { nowMs: 50_000 }) {
  const listeners: Record<string, (event?: unknown) => void> = {};
  const area = vi.fn(async () => ({ events: [] as object[] }));
  const care = new Care({
    cluster: "c1",
    player: "scrat",
    me: { chunks: [[0, 0]] },
    history: { area },
    rules,
    now: () => clock.nowMs,
    shown: () => ({ seen: "now" }),
    site: () => undefined,
    land: { field: (x: number) => fields[x], fields: () => new Map(fields.entries()) },
    on: (event: string, listener: () => void) => {
      listeners[event] = listener;
    },
  } as unknown as Game);
  listeners["welcome"]?.();
  return { area, care, listeners, mayTend: (state = fields[0]) => state && care.mayTend({ x: 0, y: 0 }, state) };
}

it("in doubt the owner may tend, unless there is no neighbour who could have helped", () => {
  expect(seat([moss("scrat", 80_000), owned("sid")]).mayTend()).toBe(true);
  expect(seat([moss("scrat", 80_000)]).mayTend()).toBe(false);
});

it("a crop is not offered again while its tending has no answer", () => {
  expect(seat([moss("sid", 100_000)]).mayTend(moss("sid", 90_000))).toBe(false);
});

it.each([
  ["done", { done: true, answer: {} }],
  ["refused as done already", { done: false, answer: { reason: "already_tended" } }],
])("tending that was %s is remembered for the next visit, but not for the next crop", (_, outcome) => {
  const stored = new Map<string, string>();
  vi.stubGlobal("localStorage", { getItem: (key: string) => stored.get(key), setItem: stored.set.bind(stored) });
  const fields = [moss("sid", 80_000)];
  const { listeners, mayTend } = seat(fields);
  expect(mayTend()).toBe(true);
  listeners["settled"]?.({ x: 0, y: 0, deed: { do: "tend" }, ...outcome });
  listeners["wallet"]?.();
  expect([mayTend(), seat(fields).mayTend()]).toEqual([false, false]);
  expect(seat([owned("sid", { crop: { kind: 0, plantedMs: 1, ripeMs: 100_001 } })]).mayTend()).toBe(true);
});

it("what the times have proven stays proven while the panel is open", () => {
  const clock = { nowMs: 10_000 };
  const { mayTend } = seat([moss("sid", 80_000)], clock);
  expect(mayTend()).toBe(false);
  clock.nowMs = 50_000;
  expect(mayTend()).toBe(false);
});

it.each([
  ["the owner on another device", 85_000, false],
  ["a helper", 90_000, true],
])("a late tending by %s is recognised if the page has watched the crop", (_, ripeMs, ownerMay) => {
  const fields = [moss("scrat", 100_000), owned("sid")];
  const { mayTend } = seat(fields);
  expect(mayTend()).toBe(true);
  fields[0] = moss("scrat", ripeMs);
  expect(mayTend()).toBe(ownerMay);
});

it.each([
  ["an untended crop", 100_000, 80_000, 0],
  ["a crop that its owner has tended", 85_000, 78_000, 50_000],
])("another's help with %s is recognised before the field is chosen", (_, before, after, nowMs) => {
  const clock = { nowMs };
  const fields: FieldState[] = [];
  const { listeners, mayTend } = seat(fields, clock);
  for (const ripeMs of [before, after]) {
    fields[0] = moss("sid", ripeMs);
    listeners["land"]?.({ block: { level: 0, bx: 0, by: 0 }, offsets: [0] });
  }
  clock.nowMs = 60_000;
  expect(mayTend()).toBe(false);
});

it.each([
  ["helped", "sid"],
  ["tended", "scrat"],
])("the history is asked once who has %s, if the times leave it open", async (type, owner) => {
  const { area, care, mayTend } = seat([moss(owner, 80_000), owned("sid")]);
  area.mockResolvedValue({ events: [{ state: { x: 0, y: 0, crop: { planted_ms: 0 } } }] });
  expect([mayTend(), mayTend()]).toEqual([true, true]);
  await new Promise((settle) => care.on("learned", settle));
  expect(mayTend()).toBe(false);
  expect(area.mock.calls).toMatchObject([[{ x: 0, y: 0, w: 1, h: 1 }, { types: [type] }]]);
});

it("one request covers the doubtful crops of a chunk, which stay on offer if their owner has not tended them", async () => {
  const crop = moss("scrat", 80_000);
  const { area, care } = seat([owned("sid")]);
  const offered = () => [care.mayTend({ x: 5, y: 2 }, crop), care.mayTend({ x: 3, y: 7 }, crop)];
  offered();
  await new Promise((settle) => care.on("learned", settle));

  expect(offered()).toEqual([true, true]);
  expect(area.mock.calls).toMatchObject([[{ x: 3, y: 2, w: 3, h: 6 }, { types: ["tended"] }]]);
});

it("tending in another tab counts", () => {
  const stored = new Map<string, string>();
  vi.stubGlobal("localStorage", { getItem: (key: string) => stored.get(key), setItem: stored.set.bind(stored) });
  const [one, other] = [seat([moss("sid", 80_000)]), seat([moss("sid", 80_000)])];
  one.listeners["settled"]?.({ x: 0, y: 0, deed: { do: "tend" }, done: true, answer: {} });
  one.listeners["wallet"]?.();
  expect(other.mayTend()).toBe(true);
  other.care.reload();
  expect(other.mayTend()).toBe(false);
});
