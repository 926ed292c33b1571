import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Game } from "../src/game.ts";
import { blocksIn } from "../src/grid.ts";
import { isLeaving, withMargin } from "../src/screen.ts";
import { FakeSocket } from "./fakes.ts";

const VIEW = { x: 66, y: 10, w: 20, h: 10 };

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

function watching(screen: boolean) {
  const socket = new FakeSocket("");
  const game = new Game({ gateways: ["http://one"], client: "c".repeat(16), open: () => socket, screen });
  game.start();
  socket.welcomes({ player: null, features: ["quiet", "screen"] });
  game.look(0, VIEW);
  return { game, socket };
}

/** The seconds in which the client pings, while this message arrives every second. */
function pingsDuring(seconds: number, socket: FakeSocket, message: unknown): number[] {
  return Array.from({ length: seconds }, (_, second) => second + 1).filter(() => {
    const before = socket.sent.length;
    socket.says(message);
    vi.advanceTimersByTime(1_000);
    return socket.sent.length > before;
  });
}

it.each([
  [true, ["64+26", "65+28", "102+26"]],
  [false, ["66+20"]],
])("with screen %s, a pan within one chunk asks for the columns %j", (screen, columns) => {
  const { game, socket } = watching(screen);
  for (const x of [68, 69, 106, 108]) game.look(0, { ...VIEW, x });
  expect(socket.of("look").map(({ x, w }) => `${x}+${w}`)).toEqual(columns);
  expect(socket.of("hello")[0]?.["screen"]).toBe(screen || undefined);
});

it("a margin adds no block, and keeps a view within the gateway's limit", () => {
  for (const w of [1, 47, 64, 500, 1_021, 1_024]) {
    for (let x = 0; x < 130; x += 1) {
      const screen = { x, y: x, w, h: 25 };
      const told = withMargin(screen);
      expect(blocksIn(0, told)).toEqual(blocksIn(0, screen));
      expect(told.w <= 1_024 && !isLeaving(screen, told)).toBe(true);
    }
  }
});

it("a client that only receives for an hour pings every 100 s, and then notices that its gateway freezes", () => {
  const { game, socket } = watching(true);
  expect(pingsDuring(3_610, socket, [[2, 0, []]])).toEqual(Array.from({ length: 36 }, (_, nth) => 100 * (nth + 1)));

  vi.advanceTimersByTime(18_000);
  expect(game.status.state).toBe("open");
  vi.advanceTimersByTime(5_000);
  expect(socket.closed).toBe(true);
});

it("a client whose messages bring no bounds pings for them", () => {
  const { socket } = watching(true);
  socket.says([[2, 0, []]]);
  expect(pingsDuring(50, socket, { type: "news", pushed: true })).toEqual([20, 40]);
});
