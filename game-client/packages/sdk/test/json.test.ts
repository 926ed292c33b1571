/** A studio's JSON keeps its numbers on every path, or is refused. */

import { encode } from "@msgpack/msgpack";
import { describe, expect, it, vi } from "vitest";
import {
  Calls,
  Documents,
  decodeMessage,
  FieldDocuments,
  gameServer,
  JsonNumber,
  parseJson,
  Service,
  stringifyJson,
} from "../src/index.ts";

const ID = 76_561_198_012_345_679n;

describe("parsing and writing", () => {
  it.each([
    "9007199254740993",
    "-9223372036854775808",
    "340282366920938463463374607431768211455",
    "1000000000000000000000000",
    "0.1234567890123456789012345678",
    "76561198012345679.0",
    "1e-400",
    `{"__proto__":${ID},"${ID}":["\\"${ID}\\\\",${ID},"$1"]}`,
  ])("%s is written back as it was read", (text) => {
    expect(stringifyJson(parseJson(text))).toBe(text);
  });

  it("whatever was written from a double is read as a number", () => {
    const doubles = [2 ** 53, 2 ** 63, 1e20, 1.5e300, 0.1 + 0.2, Number.MIN_VALUE, -Number.MAX_VALUE];
    expect(parseJson(stringifyJson(doubles))).toStrictEqual(doubles);
    expect(parseJson("[0.10000000000000001,1.50,1E+300,0.0,-0]")).toStrictEqual([0.1, 1.5, 1e300, 0, -0]);
  });

  it("a long decimal works in arithmetic, and its text must be a number", () => {
    expect((parseJson("0.50000000000000000001") as number) + 1).toBe(1.5);
    for (const text of ["", "NaN", '1,"a":2', '"1"']) expect(() => new JsonNumber(text)).toThrow(SyntaxError);
  });

  it("verbatim keeps the spelling of numbers", () => {
    const text = `[1.0,1.10,1E3,-0,${ID},7]`;
    expect(stringifyJson(parseJson(text, { verbatim: true }))).toBe(text);
  });

  it.each([`{${ID}:1}`, `0${ID}`, `[${ID}`])("%s is not JSON", (text) => {
    expect(() => parseJson(text)).toThrow(SyntaxError);
  });
});

describe("over HTTP", () => {
  function gateway(answer: string) {
    const fetch = vi.fn(async (_url: unknown, _request?: RequestInit) => new Response(answer));
    return { gateways: "http://gateway", token: "secret", fetch, sent: () => fetch.mock.lastCall?.[1]?.body };
  }

  it("a document's id survives a change of another key", async () => {
    const access = gateway(`{"value":{"id":${ID},"bags":1},"version":7,"receipt":{}}`);
    const documents = new Documents(access);

    const { value, version } = await documents.read<object>("sid", "inventory");
    await documents.write("sid", "inventory", { ...value, bags: 2 }, { version });
    expect(access.sent()).toBe(`{"value":{"id":${ID},"bags":2},"version":7}`);
  });

  it("arguments, results, changes and exports keep an id", async () => {
    const access = gateway(`{"result":${ID},"documents":[{"value":${ID}}]}`);
    expect((await new Calls(access).call("link", [ID])).result).toBe(ID);
    expect(access.sent()).toBe(`[${ID}]`);

    await new Service(access).change("sid", { key: "k", documents: { steam: { value: ID } } });
    expect(access.sent()).toContain(`{"value":${ID}}`);
    expect((await new Service(access).export("sid")).documents).toEqual([{ value: ID }]);
  });

  it.each([NaN, -Infinity, { deep: [NaN] }, new Date(NaN), new Map([[1, 2]]), new Set([1]), Promise.resolve(1)])(
    "%s is never sent",
    async (value) => {
      const access = gateway("{}");
      const change = { key: "k", documents: { inventory: { value } } };

      await expect(new Documents(access).write("sid", "inventory", value)).rejects.toThrow(RangeError);
      await expect(new Calls(access).call("buy", value)).rejects.toThrow(RangeError);
      await expect(new Service(access).change("sid", change)).rejects.toThrow(RangeError);
      expect(access.fetch).not.toHaveBeenCalled();
    },
  );

  it("a version of NaN does not make a write unconditional", async () => {
    const write = new Documents(gateway("{}")).write("sid", "inventory", 1, { version: NaN });
    await expect(write).rejects.toThrow("version is NaN");
  });
});

describe("over the socket", () => {
  it("the player's own documents and events keep an id", () => {
    const me = (value: unknown) => ({ type: "me", documents: { steam: { value } } });
    const events = (value: unknown) => ({ type: "events", result: { events: [{ document: { value } }] } });
    for (const message of [me, events])
      expect(decodeMessage(encode(message(`${ID}`)))).toEqual({ control: message(ID) });
  });

  it("a field's document keeps an id", () => {
    const on = vi.fn();
    const inView = new FieldDocuments({ cluster: "c", on, followDocuments: vi.fn(), shown: vi.fn() });

    on.mock.calls.find(([event]) => event === "documents")?.[1]([[1, 2, "sign", 7, `${ID}`]]);
    expect(inView.at(1, 2, "sign")?.value).toBe(ID);
  });
});

describe("in a game's server", () => {
  const onError = vi.fn();
  const listener = gameServer({
    webhook: { verify: () => {} },
    calls: {
      echo: (call) => ({ result: call.arguments }),
      miscount: () => ({ change: { documents: { score: { value: NaN } } } }),
    },
    onError,
  });

  function call(name: string): Promise<unknown> {
    async function* body() {
      yield new TextEncoder().encode(`{"type":"call","name":"${name}","arguments":${ID}}`);
    }
    return new Promise((settle) => {
      const writeHead = (status: number) => ({ end: (text?: string) => settle(text ?? status) });
      void listener(Object.assign(body(), { headers: {} }), { writeHead });
    });
  }

  it("arguments and answers keep an id", async () => {
    expect(await call("echo")).toBe(`{"result":${ID}}`);
  });

  it("an answer with NaN fails the call, and removes no document", async () => {
    expect(await call("miscount")).toBe(500);
    expect(onError).toHaveBeenLastCalledWith(expect.any(RangeError));
  });
});
