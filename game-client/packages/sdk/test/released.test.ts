/**
 * Programs that were written for an earlier release go on working: gateways of today take what they say, and say nothing that
 * they would misread. The compiler checks it; `released/N/messages.ts` are the types as feature level N had them.
 */

import { expect, expectTypeOf, it } from "vitest";
import { type Answer, type AnyAnswer, Commands } from "../src/commands.ts";
import type { Settled } from "../src/game.ts";
import type { Frame, FromGateway, ToGateway } from "../src/messages.ts";
import { PROTOCOL } from "../src/messages.ts";
import * as first from "./released/1/messages.ts";
import * as second from "./released/2/messages.ts";
import * as third from "./released/3/messages.ts";
import * as fourth from "./released/4/messages.ts";
import * as fifth from "./released/5/messages.ts";
import * as sixth from "./released/6/messages.ts";

/** Of today's messages those that a release knows by their name; it passes over the others. */
type Known<Message, Released> = Extract<Message, { type: Released extends { type: infer Name } ? Name : never }>;

/** Compiles only where every `Narrow` may stand for a `Wide`. */
function fits<Wide, Narrow extends Wide>(names: Narrow extends Wide ? string : never): string {
  return names;
}

it("messages of the first release are understood, and it understands what it is sent", () => {
  const checked = [
    fits<ToGateway, first.ToGateway>("to the gateway"),
    fits<first.FromGateway, Known<FromGateway, first.FromGateway>>("from the gateway"),
    fits<first.Frame, Extract<Frame, readonly [0 | 1 | 2, ...unknown[]]>>("land"),
  ];
  expect(checked).toHaveLength(3);
  expect(PROTOCOL).toBe(first.PROTOCOL);
});

it("messages of the second release are understood, and it understands what it is sent", () => {
  const checked = [
    fits<ToGateway, second.ToGateway>("to the gateway"),
    fits<second.FromGateway, Known<FromGateway, second.FromGateway>>("from the gateway"),
    fits<second.Frame, Extract<Frame, readonly [0 | 1 | 2 | 3, ...unknown[]]>>("land"),
  ];
  expect(checked).toHaveLength(3);
  expect(PROTOCOL).toBe(second.PROTOCOL);
});

it("messages of the third release are understood, and it understands what it is sent", () => {
  const checked = [
    fits<ToGateway, third.ToGateway>("to the gateway"),
    fits<third.FromGateway, Known<FromGateway, third.FromGateway>>("from the gateway"),
    fits<third.Frame, Extract<Frame, readonly [0 | 1 | 2 | 3, ...unknown[]]>>("land"),
  ];
  expect(checked).toHaveLength(3);
  expect(PROTOCOL).toBe(third.PROTOCOL);
});

it("messages of the fourth release are understood, and it understands what it is sent", () => {
  const checked = [
    fits<ToGateway, fourth.ToGateway>("to the gateway"),
    fits<fourth.FromGateway, Known<FromGateway, fourth.FromGateway>>("from the gateway"),
    fits<fourth.Frame, Extract<Frame, readonly [fourth.Frame[0], ...unknown[]]>>("land"),
  ];
  expect(checked).toHaveLength(3);
  expect(PROTOCOL).toBe(fourth.PROTOCOL);
});

it("messages of the fifth release are understood, and it understands what it is sent", () => {
  const checked = [
    fits<ToGateway, fifth.ToGateway>("to the gateway"),
    fits<fifth.FromGateway, Known<FromGateway, fifth.FromGateway>>("from the gateway"),
    fits<fifth.Frame, Extract<Frame, readonly [fifth.Frame[0], ...unknown[]]>>("land"),
  ];
  expect(checked).toHaveLength(3);
  expect(PROTOCOL).toBe(fifth.PROTOCOL);
});

it("messages of the sixth release are understood, and it understands what it is sent", () => {
  const checked = [
    fits<ToGateway, sixth.ToGateway>("to the gateway"),
    fits<sixth.FromGateway, Known<FromGateway, sixth.FromGateway>>("from the gateway"),
    fits<sixth.Frame, Extract<Frame, readonly [sixth.Frame[0], ...unknown[]]>>("land"),
  ];
  expect(checked).toHaveLength(3);
  expect(PROTOCOL).toBe(sixth.PROTOCOL);
});

it("an exhaustive switch over the deeds of the third release still compiles", () => {
  expect(fits<third.Deed, Settled["deed"]>("deeds")).toBe("deeds");
});

it("a command's answer keeps its released type, unless the caller asks for the outcomes of later verbs", () => {
  const commands = new Commands(() => false);
  const released = commands.give(0, 0, { do: "uproot" });
  expectTypeOf(released).toEqualTypeOf<Promise<Answer>>();
  expectTypeOf<ReturnType<Commands["give"]>>().toEqualTypeOf<Promise<Answer>>();
  expectTypeOf(commands.give<AnyAnswer>(0, 0, { do: "uproot" })).toEqualTypeOf<Promise<AnyAnswer>>();
  expect(commands.underWay).toBe(2);
});
