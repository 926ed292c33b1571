/** A fake gateway in the same process: it keeps what a client sends, and tests supply its messages by hand. */

import { decode, encode } from "@msgpack/msgpack";
import { vi } from "vitest";
import type { FieldState } from "../src/codec.ts";
import type { Socket } from "../src/connection.ts";
import type { OtherNode, Rules } from "../src/messages.ts";

export const rules: Rules = {
  name: "test",
  version: 1,
  starting_acorns: 10,
  fields_per_chunk: 4,
  max_price: 1_000,
  characters: [
    { name: "mammoth", glyph: "M", about: "", effects: { harvest: 0, ripening: 10, tending: 0 } },
    { name: "sloth", glyph: "S", about: "", effects: { harvest: 50, ripening: 0, tending: 0 } },
  ],
  crops: [
    { name: "lichen", glyph: "l", about: "", ripens_after_ms: 20_001, yields: 3, tending: 25, grows_on: ["ice"] },
  ],
  buildings: [{ name: "igloo", glyph: "o", about: "", effects: { harvest: 0, ripening: 90, tending: 0 } }],
};

const NONE = { harvest: 0, ripening: 0, tending: 0 };

/** A rule book with every optional mechanic. */
export const fullRules: Rules = {
  ...rules,
  starting_acorns: 100,
  characters: [
    { name: "dodo", glyph: "D", about: "", effects: NONE, retired: true },
    { name: "mammoth", glyph: "M", about: "", effects: NONE },
    {
      name: "owl",
      glyph: "O",
      about: "",
      effects: { ...NONE, harvest: 10 },
      thrives: { on: ["pine"], with: ["oak"], effects: { ...NONE, harvest: 40 } },
    },
  ],
  crops: [
    { name: "moss", glyph: "m", about: "", ripens_after_ms: 100_000, yields: 25, tending: 30, grows_on: ["snow"] },
    { name: "oak", glyph: "k", about: "", ripens_after_ms: 86_400_000, yields: 100, tending: 10, grows_on: ["pine"] },
    {
      name: "holly",
      glyph: "h",
      about: "",
      ripens_after_ms: 1_000,
      yields: 1,
      tending: 0,
      grows_on: ["snow"],
      retired: true,
    },
  ],
  buildings: [
    { name: "camp", glyph: "A", about: "", effects: NONE, costs: 0 },
    {
      name: "spring",
      glyph: "~",
      about: "",
      effects: { ...NONE, ripening: 25 },
      costs: 200,
      level: 3,
      around: { radius: 2, effects: { ...NONE, ripening: 10 } },
    },
  ],
  helping: { tending: 20, pays: 10 },
  levels: { points: [300, 5_000], order_bonus: 20 },
  camps: { building: "camp", costs: [0, 2_000], reserves: 3, per_chunk: 2 },
  lapses_after_h: 48,
  binds_starting_acorns: true,
};

/** The same, in which moss needs the spring. */
export const pacedRules: Rules = {
  ...fullRules,
  crops: fullRules.crops.map((crop) => (crop.name === "moss" ? { ...crop, needs: "spring" } : crop)),
};

/** A field of `owner` under `fullRules`, on which a mammoth lives. */
export function owned(owner: string, more: Partial<FieldState> = {}): FieldState {
  return { version: 1, owner, character: 1, crop: null, structures: [], price: null, ...more };
}

export const gone = { type: "urn:icefarm:problem:bad-token", title: "This token is not valid here", status: 401 };
export const stopping = { type: "urn:icefarm:problem:stopping", title: "This node is stopping", status: 503 };
export const overloaded = {
  type: "urn:icefarm:problem:unavailable",
  title: "This gateway is overloaded",
  status: 503,
  reason: "overloaded",
  applied: "no",
  retry_after_ms: 8_000,
};

/** A gateway as a `welcome` or a `bye` lists it. */
export function listed(node: string, region = "here"): OtherNode {
  return { node, region, http: `http://${node}` };
}

export class FakeSocket implements Socket {
  binaryType = "";
  onopen: (() => void) | null = null;
  onmessage: ((event: { data: unknown }) => void) | null = null;
  onclose: ((event: { code: number; reason: string }) => void) | null = null;
  onerror: (() => void) | null = null;
  readonly sent: Record<string, unknown>[] = [];
  closed = false;

  constructor(readonly url: string) {}

  send(bytes: Uint8Array<ArrayBuffer>): void {
    this.sent.push(decode(bytes, { useBigInt64: true }) as Record<string, unknown>);
  }

  close(): void {
    this.closed = true;
  }

  /** Receives this message from the gateway. */
  says(value: unknown): void {
    this.onmessage?.({ data: encode(value, { useBigInt64: true }) });
  }

  /** Receives the gateway's welcome. */
  welcomes(more: Record<string, unknown> = {}): void {
    this.onopen?.();
    this.says({
      type: "welcome",
      protocol: 1,
      cluster: "c1",
      node: "n1",
      region: "here",
      seed: 7n,
      time_ms: BigInt(Date.now()),
      player: "scrat",
      rules,
      nodes: [{ node: "n2", region: "there", http: "http://two" }],
      ...more,
    });
  }

  /** Ends the connection, as if the node had died. The client draws its shortest delay. */
  dies(): void {
    const random = vi.spyOn(Math, "random").mockReturnValue(0);
    this.onclose?.({ code: 1006, reason: "" });
    random.mockRestore();
  }

  of(type: string): Record<string, unknown>[] {
    return this.sent.filter((message) => message["type"] === type);
  }
}

/** Opens fake sockets and keeps them. */
export function opener(): { open: (url: string) => FakeSocket; sockets: FakeSocket[] } {
  const sockets: FakeSocket[] = [];
  const open = (url: string) => {
    const socket = new FakeSocket(url);
    sockets.push(socket);
    return socket;
  };
  return { open, sockets };
}
