import { ApiError } from "@icefarm/sdk";
import { describe, expect, it } from "vitest";
import { whyNoSign } from "../src/chosen-sign.ts";
import { whyNoList } from "../src/friends/words.ts";
import { excuse } from "../src/neighbours/sheet.ts";
import { whyRefused } from "../src/ui/entrance.ts";
import { whyNot } from "../src/words.ts";

function refusal(kind: string, status: number, more = {}): ApiError {
  return new ApiError({ type: `urn:icefarm:problem:${kind}`, title: "The gateway’s words", status, ...more });
}

const unavailable = (reason: string, ms: number) => refusal("unavailable", 503, { reason, retry_after_ms: ms });

describe.each<[string, (error: ApiError) => string]>([
  ["a sign-up", (error) => whyRefused(error, "jorun")],
  ["a trade", (error) => whyNot(error, "jorun")],
  ["a sign", whyNoSign],
  ["the list of friends", whyNoList],
  ["a ranking", excuse],
])("the refusal of %s", (_, say) => {
  it.each([
    [refusal("too-many-requests", 429, { retry_after_ms: 3_599_000 }), /^(Too many|Not so fast).* in 60 min\.$/],
    [refusal("too-many-requests", 429, { retry_after_ms: 200 }), /^(Too many|Not so fast).* in a moment\.$/],
    [unavailable("memory_full", 1_000), /servers are full.* until .* make room\.$/],
    [unavailable("disk_full", 1_000), /servers are full/],
    [unavailable("overloaded", 20_000), /very busy.* in 20 sec\.$/],
    [unavailable("of_the_future", 10_000), /can’t be reached.* in 10 sec\.$/],
    [refusal("stopping", 503), /restarting.* in a moment\.$/],
  ])("gives the cause and the wait: %#", (error, words) => expect(say(error)).toMatch(words));
});

it("the entrance says 'No answer' only if there was none, and how long a ban lasts", () => {
  expect(whyRefused(refusal("unreachable", 0), "jorun")).toMatch(/^No answer/);
  expect(whyRefused(refusal("of-the-future", 403), "jorun")).toBe("The gateway’s words");
  expect(whyRefused(refusal("banned", 403, { until_ms: Date.now() + 7_200_000 }), "jorun")).toMatch(/another 2 hr/);
});
