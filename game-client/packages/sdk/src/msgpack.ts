/** MessagePack, as far as messages need it: the libraries for all of it weigh more than the rest of this package. */

import type { Whole } from "./u64.ts";

/** The bytes that a `WebSocket` sends. (TypeScript before 5.7 has no other name for this type that newer versions know too.) */
export type Bytes = ReturnType<Uint8Array["slice"]>;

const toBytes = new TextEncoder();
const toText = new TextDecoder();

/** Encodes what JSON can hold, and whole numbers up to 2^64 - 1, each in as few bytes as possible. (A `bigint` always takes nine.) */
export function pack(value: unknown): Bytes {
  const bytes: number[] = [];
  const whole = (value: Whole, size: number) => {
    for (let nth = size - 1; nth >= 0; nth -= 1) bytes.push(Number((BigInt(value) >> BigInt(8 * nth)) & 255n));
  };
  /** A number below `room` is part of the first byte. Others follow `long`, or a byte after it, in 1, 2, 4 or 8 bytes. */
  const count = (value: number, short: number, room: number, long: number, least = 0) => {
    let power = least;
    while (value >= 2 ** (8 << power)) power += 1;
    if (value < room) bytes.push(short + value);
    else {
      bytes.push(long + power);
      whole(value, 1 << power);
    }
  };
  const put = (value: unknown): void => {
    if (typeof value === "string") {
      const text = toBytes.encode(value);
      count(text.length, 0xa0, 32, 0xd9);
      for (const byte of text) bytes.push(byte);
    } else if (typeof value === "boolean") bytes.push(value ? 0xc3 : 0xc2);
    else if (typeof value === "bigint" && value >= 0n) {
      bytes.push(0xcf);
      whole(value, 8);
    } else if (Number.isSafeInteger(value) && Number(value) >= 0) count(Number(value), 0, 128, 0xcc);
    else if (typeof value === "number" || typeof value === "bigint") {
      // No message has such numbers, so the gateway says what is wrong.
      const view = new DataView(new ArrayBuffer(8));
      view.setFloat64(0, Number(value));
      bytes.push(0xcb);
      whole(view.getBigUint64(0), 8);
    } else if (Array.isArray(value)) {
      count(value.length, 0x90, 16, 0xdb, 1);
      value.forEach(put);
    } else if (value) {
      const entries = Object.entries(value);
      count(entries.length, 0x80, 16, 0xdd, 1);
      entries.flat().forEach(put);
    } else bytes.push(0xc0);
  };
  put(value);
  return Uint8Array.from(bytes);
}

/** Decodes one value. Whole numbers that take eight bytes become a `bigint`. Throws if the bytes are not exactly one value. */
export function unpack(bytes: Uint8Array): unknown {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = 0;
  /** Steps over this many bytes; returns where they begin. */
  const skip = (size: number) => {
    at += size;
    return at - size;
  };
  /** A whole number of 1, 2 or 4 bytes. */
  const count = (power: number) =>
    power === 0 ? view.getUint8(skip(1)) : power === 1 ? view.getUint16(skip(2)) : view.getUint32(skip(4));
  const text = (size: number) => toText.decode(bytes.subarray(skip(size), at));
  const list = (length: number) => {
    if (length > bytes.length - at) throw new RangeError(`a list of ${length} in ${bytes.length} bytes`);
    // An array that grows reserves 17 entries at once, and a chunk has thousands of short ones.
    const all = new Array<unknown>(length);
    for (let nth = 0; nth < length; nth += 1) all[nth] = next();
    return all;
  };
  const map = (size: number) => {
    const all: [string, unknown][] = [];
    while (all.length < size) all.push([String(next()), next()]);
    return Object.fromEntries(all);
  };
  const next = (): unknown => {
    const head = count(0);
    if (head < 0x80) return head;
    if (head < 0x90) return map(head - 0x80);
    if (head < 0xa0) return list(head - 0x90);
    if (head < 0xc0) return text(head - 0xa0);
    if (head === 0xc0) return null;
    if (head < 0xc4) return head === 0xc3;
    // Bytes and extensions: no message has them yet, but a frame of the future may, and is skipped.
    if (head < 0xc7) return void skip(count(head - 0xc4));
    if (head < 0xca) return void skip(count(head - 0xc7) + 1);
    if (head < 0xcc) return head === 0xca ? view.getFloat32(skip(4)) : view.getFloat64(skip(8));
    if (head < 0xcf) return count(head - 0xcc);
    if (head === 0xcf) return view.getBigUint64(skip(8));
    if (head < 0xd3) return Number(BigInt.asIntN(8 << (head - 0xd0), BigInt(count(head - 0xd0))));
    if (head === 0xd3) return view.getBigInt64(skip(8));
    if (head < 0xd9) return void skip((1 << (head - 0xd4)) + 1);
    if (head < 0xdc) return text(count(head - 0xd9));
    if (head < 0xde) return list(count(head - 0xdb));
    if (head < 0xe0) return map(count(head - 0xdd));
    return head - 256;
  };
  const value = next();
  if (at !== bytes.length) throw new RangeError(`${bytes.length} bytes, but the value has ${at}`);
  return value;
}
