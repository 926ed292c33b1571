import { expect, it } from "vitest";
import { fullRules } from "../packages/sdk/test/fakes.ts";
import { excess, signBytes, signLimit, signText } from "../src/sign-text.ts";

it.each([
  ["  two\nlines\u0000", "two lines"],
  ["half \ud83e", "half"],
  [" \t", undefined],
  [{ text: "hello" }, undefined],
  [7, undefined],
])("the document %j is the sign %j", (value, sign) => expect(signText(value)).toBe(sign));

it.each([
  ["Burmese", "ကျော် မြို့ လျှို့ဝှက် မြွှို့"],
  ["Tibetan", "བསྒྲུབས་ ཨོཾ་མ་ཎི་པདྨེ་ཧཱུྃ ཧྐྵྨླྺྼྻྂ"],
  ["Thai", "ที่นี่ น้ำ ปู่ สิทธิ์"],
  ["Khmer", "ខ្ញុំ ស្ត្រី ប៉ុន្តែ ស៊ាំ ប៉ុំះ"],
  ["Devanagari", "ज़िंदगी फ़ूँक क्\u200dष स्त्रियाँ"],
  ["Kannada, decomposed", "ಕೊಂಡು ಹೋಂ".normalize("NFD")],
  ["pointed Hebrew", "בְּרֵאשִׁ֖ית הַשָּׁמַ֖יִם יְרוּשָׁלִַ֗ם מִשָּֽׁ֗ם"],
  ["Arabic", "ٱلرَّحْمَٰنِ"],
  ["Vietnamese, decomposed", "người Việt ở đâu".normalize("NFD")],
  ["Greek, decomposed", "ᾧ ᾄδω".normalize("NFD")],
  ["Persian", "می\u200cخواهم کتاب\u200cها"],
  ["Mongolian", "ᠮᠣᠩᠭᠣᠯ\u202fᠤᠨ ᠬᠠᠷ\u180eᠠ"],
  ["French", "«\u00a0Bonjour\u202f!\u00a0»"],
  ["Japanese", "山田\u3000太郎 葛\u{e0100}城"],
  ["emoji", "👩🏽‍🌾 👨‍👩‍👧‍👦 ❤️‍🔥 1️⃣ 🏳️‍🌈 🇲🇲 🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}"],
])("%s stays as typed", (_, text) => expect(signText(text)).toBe(text));

it.each([
  ["accents", "Z", "\u0301", 4],
  ["enclosing marks", "Z", "\u0489", 4],
  ["Thai tone marks", "ก", "\u0e49", 4],
  ["Tibetan letters", "ཀ", "\u0f90", 8],
  ["accents between joiners", "Z", "\u0301\u200d", 4],
])("a pile of %s is cut", (_, letter, mark, kept) => {
  expect(signText(letter + mark.repeat(70))).toBe(letter + mark.repeat(kept));
});

it("quotes, escapes and UTF-8 count", () => {
  expect(["", "a", '"', "ü", "🦣"].map(signBytes)).toEqual([2, 3, 4, 4, 6]);
  expect([excess("ab🦣c", 9), excess("ab🦣c", 8), excess("ab🦣c", 7)]).toEqual([0, 1, 2]);
});

it("only a public field collection that owners write holds signs", () => {
  const signs = {
    name: "sign",
    on: "field",
    read: "public",
    write: "owner",
    max_bytes: 160,
    ends_with_ownership: true,
  };
  const limit = (change: object) => signLimit({ ...fullRules, collections: [{ ...signs, ...change }] });
  expect(limit({})).toBe(160);
  for (const change of [{ name: "soil" }, { on: "player" }, { read: "owner" }, { write: "service" }]) {
    expect(limit(change)).toBeUndefined();
  }
  expect(signLimit(fullRules)).toBeUndefined();
});
