import { afterEach, describe, expect, it, vi } from "vitest";
import { fieldAt, linkTo, placeIn } from "../src/address.ts";
import { invitationFrom, invitedBy } from "../src/friends/invitation.ts";

describe("links", () => {
  it.each([
    ["#0,0,32", { x: 0.5, y: 0.5, z: 32 }],
    ["#999999,999999,0.5", { x: 999_999.5, y: 999_999.5, z: 0.5 }],
    ["30960,8180,24", { x: 30_960.5, y: 8_180.5, z: 24 }],
    ["#5,6", { x: 5.5, y: 6.5, z: 32 }],
    ["#5,6,0.5).", { x: 5.5, y: 6.5, z: 0.5 }],
    ["#5,6,900", { x: 5.5, y: 6.5, z: 96 }],
  ])("%s is a place", (hash, place) => expect(placeIn(hash)).toEqual(place));

  it.each([
    "",
    "#",
    "#1000000,0,5",
    "#0,1000000,5",
    "#-1,0,5",
    "#1,2,0",
    "#1,2,-3",
    "#1,2,3,4",
    "#1.5,2,3",
    "#a,b,c",
    "#1,2,1e3",
  ])("%s is none", (hash) => expect(placeIn(hash)).toBeUndefined());

  it("lead back to where they were made", () => {
    for (const camera of [
      { x: 0.5, y: 999_999.5, z: 96 },
      { x: 30_960.5, y: 8_180.5, z: 3.75 },
      { x: 500_000.5, y: 1.5, z: 0.00065 },
    ]) {
      const back = placeIn(linkTo(camera));
      expect(back).toMatchObject({ x: camera.x, y: camera.y });
      expect((back?.z ?? 0) / camera.z).toBeCloseTo(1, 1);
    }
    expect(linkTo({ x: 1_000_000, y: 0, z: 32 })).toBe("#999999,0,32");
    expect(fieldAt({ x: 1_000_000, y: 999_999.9 })).toEqual({ x: 999_999, y: 999_999 });
  });
});

describe("invitations", () => {
  const HOME = "https://farm.example/game/";
  const visit = (link: string) => vi.stubGlobal("location", new URL(link, HOME));
  afterEach(() => void vi.unstubAllGlobals());

  it.each(["mira_", "mira-", "_a_ *b* ~c~", "Anna & Co.", "(it's me!)", "a+b", "100%", "Åsa.4821", "ميرا"])(
    "of %s have no sign that a chat program could cut off, and outlast those that it adds",
    (name) => {
      visit("?lang=de#1,2,32");
      const link = invitationFrom(name);
      expect(link.replace(HOME, "")).toMatch(/^\?invite=[a-z\d%]+$/i);

      for (const added of ["", ".", "),", "!?"]) {
        visit(link + added);
        expect(invitedBy()).toBe(name);
      }
    },
  );

  it.each([
    ["mira_", "mira_"],
    ["mira-", "mira-"],
    ["Anna+%26+Co%2E", "Anna & Co."],
    ["Anna.4821", "Anna.4821"],
  ])("from before, or typed, still work: %s", (written, name) => {
    visit(`?invite=${written}`);
    expect(invitedBy()).toBe(name);
  });
});
