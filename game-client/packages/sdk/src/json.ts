/** JSON in which no number changes. `JSON.parse` rounds a 64-bit id, and `JSON.stringify` writes `null` for `NaN`. */

import { drawId } from "./random.ts";

/** A string or a number, in valid JSON. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
/** A double holds every number that has neither 16 digits nor an exponent of three. */
const MAY_ROUND = /[\d.]{16}|\d[eE][+-]?\d{3}/;
/** Many serializers print a double with this many digits: `0.10000000000000001` means `0.1`. */
const DOUBLE_DIGITS = 17;

/** A number that keeps its text, such as a decimal of 28 digits. Arithmetic uses the nearest double. */
export class JsonNumber extends Number {
  readonly text: string;

  constructor(text: string) {
    if (typeof JSON.parse(text) !== "number") throw new SyntaxError(`${text} is not a number`);
    super(text);
    this.text = text.trim();
  }

  override toString(radix = 10): string {
    return radix === 10 ? this.text : super.toString(radix);
  }
}

/** How JSON is read. */
export interface JsonOptions {
  /** For editors: every number that JavaScript would spell differently, even `1.0`, is a `JsonNumber`. */
  readonly verbatim?: boolean | undefined;
}

/** Like `JSON.parse`, but an integer that a `number` would change is a `bigint`, and any other such number a `JsonNumber`. */
export function parseJson(text: string, { verbatim = false }: JsonOptions = {}): unknown {
  const rounded: unknown = JSON.parse(text);
  if (!verbatim && !MAY_ROUND.test(text)) return rounded;

  // Node.js 20 shows a reviver no source text. So numbers pass as strings, with a mark that no document can guess.
  const mark = drawId();
  const isPlain = (token: string) => String(Number(token)) === token || (!verbatim && isDouble(token));
  const marked = text.replace(TOKEN, (token) => (token[0] === '"' || isPlain(token) ? token : `"${mark}${token}"`));
  if (marked.length === text.length) return rounded;

  return JSON.parse(marked, (_, value: unknown) => {
    if (typeof value !== "string" || !value.startsWith(mark)) return value;
    const token = value.slice(mark.length);
    return !verbatim && isInteger(token) ? BigInt(token) : new JsonNumber(token);
  });
}

/** Like `JSON.stringify`, but it writes a `bigint` and a `JsonNumber`, and throws a `RangeError` for a value that would be lost. */
export function stringifyJson(value: unknown, indent?: number): string {
  let mark: string | undefined;

  function replace(this: Record<string, unknown>, key: string, member: unknown): unknown {
    if (typeof member === "bigint" || member instanceof JsonNumber) {
      mark ??= drawId();
      return `${mark}${member}`;
    }

    // The `toJSON` of an invalid date has returned `null` by now.
    const given = member ?? this[key];
    if (isLost(given)) throw new RangeError(`${key || "the value"} is ${String(given)}, which JSON cannot hold`);
    return member;
  }

  const text = JSON.stringify(value, replace, indent);
  return mark === undefined ? text : text.replace(new RegExp(`"${mark}([^"]*)"`, "g"), "$1");
}

/** Whether `JSON.stringify` would write `null` or `{}` in its place. */
function isLost(value: unknown): boolean {
  if (typeof value === "number" || value instanceof Number || value instanceof Date) return !Number.isFinite(+value);
  return value instanceof Promise || ((value instanceof Map || value instanceof Set) && value.size > 0);
}

function isInteger(token: string): boolean {
  return /^-?\d+$/.test(token);
}

/** Whether the token is only another spelling of a `number`. */
function isDouble(token: string): boolean {
  const double = Number(token);
  if (isInteger(token)) return Number.isSafeInteger(double);
  return [String(double), double.toPrecision(DOUBLE_DIGITS)].map(significant).includes(significant(token));
}

/** The digits, without sign, point, exponent and outer zeros. */
function significant(token: string): string {
  return /[1-9](?:\d*[1-9])?/.exec(token.replace(/[eE].*|\./g, ""))?.[0] ?? "";
}
