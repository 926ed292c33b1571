import { ApiError, type Game, type messages } from "@icefarm/sdk";
import { expect, it } from "vitest";
import { Cheering, cheerOutcome } from "../src/cheering.ts";

const AT = { x: 5, y: 6 };
const cheered = (durability: messages.CheerReceipt["durability"], ...disks: string[]): messages.Cheered => ({
  outcome: "cheered",
  field: { ...AT, cheers: 1 },
  receipt: { durability, node: "n1", disks },
});

it("a cheer that is not decided says where it is kept", () => {
  expect(cheerOutcome(cheered("decided"))).toBe("Field 5, 6 has your cheer!");
  expect(cheerOutcome(cheered("one disk", "n1"))).toContain("saved on 1 disk, and will arrive");
  expect(cheerOutcome(cheered("two disks", "n1", "n2"))).toContain("saved on 2 disks, and will arrive");
});

it("a field can be cheered again after a failure, and by the next player", async () => {
  const said: string[] = [];
  const refusal = new ApiError({ type: "", title: "", status: 429 });
  const game = { cluster: "c1", player: "sid", cheer: (): Promise<messages.Cheered> => Promise.reject(refusal) };
  const cheering = new Cheering(game as unknown as Game, (words) => said.push(words));
  const first = cheering.cheer(AT);
  expect(cheering.state(AT)).toBe("sending");
  expect([await first, cheering.state(AT), said[0]]).toEqual([
    false,
    undefined,
    expect.stringContaining("Not so fast"),
  ]);
  game.cheer = async () => cheered("decided");
  expect([await cheering.cheer(AT), cheering.state(AT)]).toEqual([true, "cheered"]);
  game.player = "manny";
  expect(cheering.state(AT)).toBeUndefined();
});
