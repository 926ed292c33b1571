import { afterEach, describe, expect, it } from "vitest";
import { Game } from "../src/game.ts";
import { Api } from "../src/http.ts";
import type { ReadOptions, SlaRank } from "../src/sla.ts";
import { opener } from "./fakes.ts";

const RANKS: readonly SlaRank[] = [
  { level: "strong", latencyMs: 20, utility: 1 },
  { level: "bounded:500", latencyMs: 2_000, utility: 0.7 },
];
const TEXT = "strong@20ms=1,bounded:500@2000ms=0.7";
const UNMET = { type: "urn:icefarm:problem:sla-unmet", title: "The SLA was not met", status: 503 };
const receipt = (more = {}) => ({ shard: 1, node: "n1", slot: 9, level: "strong", ...more });

describe("a read on the WebSocket", () => {
  let game: Game;
  afterEach(() => game.close());

  /** Starts a read before the gateway has welcomed the client. */
  function read(options: ReadOptions, features = ["cheers", "slas"]) {
    const { open, sockets } = opener();
    game = new Game({ gateways: ["http://one"], client: "0123456789abcdef", open });
    game.start();
    const answer = game.readField(5, 6, options);
    sockets[0]?.welcomes({ features, player: null });
    const [sent] = sockets[0]?.of("field") ?? [];
    return { answer, sent, says: (message: object) => sockets[0]?.says({ ...message, id: sent?.["id"] }) };
  }

  it.each([[RANKS], [TEXT]])("sends the SLA as text, and tells the rank that was met", async (sla) => {
    const { answer, sent, says } = read({ sla });
    expect(sent).toEqual({ type: "field", id: expect.any(Number), x: 5, y: 6, sla: TEXT });
    says({
      type: "answer",
      result: { outcome: "ok", field: { x: 5, y: 6, cheers: 4 }, receipt: receipt({ sla_rank: 2 }) },
    });
    expect((await answer).slaRank).toBe(2);
    expect(game.cheers(5, 6)).toBe(4);
  });

  it("is not repeated if the SLA was not met", async () => {
    const { answer, says } = read({ sla: TEXT });
    says({ type: "problem", problem: UNMET });
    await expect(answer).rejects.toMatchObject({ kind: "sla-unmet" });
  });

  it("is not sent to a gateway that would ignore the SLA", async () => {
    const { answer, sent } = read({ sla: TEXT }, []);
    await expect(answer).rejects.toMatchObject({ kind: "unsupported", message: expect.stringContaining("slas") });
    expect(sent).toBeUndefined();
  });

  it("needs no feature at a fixed level, and fails as it would over HTTP", async () => {
    const { answer, sent, says } = read({ read: "strong" }, []);
    expect(sent).toMatchObject({ read: "strong" });
    says({ type: "answer", result: { outcome: "unavailable", reason: "no_quorum", retry_after_ms: 500 } });
    await expect(answer).rejects.toMatchObject({ kind: "unavailable", problem: { status: 503, reason: "no_quorum" } });
  });
});

describe("a read over HTTP", () => {
  const asked: URL[] = [];
  const answering = (body: object, status = 200) =>
    new Api("http://one", async (url) => {
      asked.unshift(new URL(String(url)));
      return new Response(JSON.stringify(body), { status });
    });

  it("has the worst rank of its receipts", async () => {
    const api = answering({ fields: [], receipts: [1, 2, 1].map((sla_rank) => receipt({ sla_rank })) });
    expect((await api.readView({ x: 1, y: 2, w: 3, h: 4 }, { sla: RANKS })).slaRank).toBe(2);
    expect(Object.fromEntries(asked[0]?.searchParams ?? [])).toEqual({ x: "1", y: "2", w: "3", h: "4", sla: TEXT });
  });

  it("has no rank without an SLA", async () => {
    const answer = await answering({ field: {}, receipt: receipt() }).readField(5, 6, { read: "eventual" });
    expect(answer).not.toHaveProperty("slaRank");
    expect(asked[0]?.href).toBe("http://one/v1/fields/5/6?read=eventual");
  });

  it("fails if the SLA was not met, or comes with a level", async () => {
    const api = answering(UNMET, 503);
    await expect(api.readPlayer("sid", { sla: TEXT })).rejects.toMatchObject({ kind: "sla-unmet" });
    // @ts-expect-error: the types forbid it too.
    await expect(api.readPlayer("sid", { sla: TEXT, read: "strong" })).rejects.toThrow("not both");
  });
});
