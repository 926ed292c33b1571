/** Converts between bytes and messages: decodes MessagePack, and turns the positions in frames into named properties. */

import type { CheerCount } from "./cheers.ts";
import { CELLS, cellOf } from "./grid.ts";
import { parseJson } from "./json.ts";
import type { ApiRequest, Follow, FromGateway, Listen, Rules, ToGateway } from "./messages.ts";
import { type Bytes, pack, unpack } from "./msgpack.ts";
import { ProtocolError, toBigInt, toNumber, withNumbers } from "./u64.ts";

/** Says how fresh an answer is. */
export interface Receipt {
  readonly shard: number;
  readonly node: string;
  readonly slot: bigint;
  readonly level: string;
  /** The answer is at most this many milliseconds stale; `null` if the node could not prove a bound. */
  readonly boundMs: number | null;
}

/** A crop that grows on a field. */
export interface Crop {
  /** Its index in the rule book. */
  readonly kind: number;
  readonly plantedMs: number;
  readonly ripeMs: number;
}

/** The state of a field that has, or once had, an owner. */
export interface FieldState {
  readonly version: number;
  readonly owner: string | null;
  /** Its index in the rule book. */
  readonly character: number | null;
  readonly crop: Crop | null;
  /** Their indexes in the rule book. */
  readonly structures: readonly number[];
  /** The price in acorns. */
  readonly price: bigint | null;
}

/** Fields of one chunk, or changes to them. */
export interface LandFrame {
  readonly kind: "land";
  readonly bx: number;
  readonly by: number;
  readonly whole: boolean;
  readonly receipt: Receipt;
  readonly rows: readonly (readonly [offset: number, field: FieldState])[];
}

/** The fields of each banner in one block of a distant view. */
export interface TilesFrame {
  readonly kind: "tiles";
  readonly level: number;
  readonly bx: number;
  readonly by: number;
  readonly whole: boolean;
  readonly boundMs: number | null;
  /** For each cell, the number of fields that belong to players of each banner: eight counts. */
  readonly rows: readonly (readonly [offset: number, counts: readonly number[]])[];
}

/** How fresh the viewed land is. */
export interface FreshFrame {
  readonly kind: "fresh";
  readonly timeMs: number;
  readonly receipts: readonly Receipt[];
}

/** The rules, which an operator has changed. */
export interface RulesFrame {
  readonly kind: "rules";
  readonly rules: Rules;
}

/** A public document of a field, as JSON text; `null` if it has been removed. */
export type DocumentRow = readonly [x: number, y: number, collection: string, version: number, text: string | null];

export type AnyFrame = LandFrame | TilesFrame | FreshFrame | RulesFrame;
/** One message: either a control message or a list of frames. Only a client that follows `cheers` or `documents` gets those. */
export type Incoming =
  | { readonly control: FromGateway }
  | {
      readonly frames: readonly AnyFrame[];
      readonly cheers?: readonly CheerCount[];
      readonly documents?: readonly DocumentRow[];
    };

export type { Bytes };

/** Any message to the gateway. */
export type Outgoing =
  | ToGateway
  | ({ type: "follow" } & Follow)
  | ({ type: "listen" } & Listen)
  | { type: "unlisten"; id: number }
  | ({ type: "request" } & ApiRequest);

/** Encodes a message to the gateway. */
export function encodeMessage(message: Outgoing): Bytes {
  return pack(message);
}

/** Decodes a message from the gateway; throws `ProtocolError` if it is not a valid one. */
export function decodeMessage(bytes: ArrayBuffer | Uint8Array): Incoming {
  let value: unknown;
  try {
    value = unpack(bytes instanceof Uint8Array ? bytes : new Uint8Array(bytes));
  } catch (error) {
    throw new ProtocolError(`not MessagePack: ${error instanceof Error ? error.message : String(error)}`);
  }
  if (Array.isArray(value)) {
    const [frames, cheers, documents] = [value.flatMap(frame), value.flatMap(cheerCounts), value.flatMap(documentRows)];
    return { frames, ...(cheers.length > 0 && { cheers }), ...(documents.length > 0 && { documents }) };
  }
  if (typeof value !== "object" || value === null) throw new ProtocolError("neither a map nor a list");
  return { control: control(value as Record<string, unknown>) };
}

function control(map: Record<string, unknown>): FromGateway {
  const message = withNumbers({ ...map, seed: null, number: null }) as Record<string, unknown>;
  delete message["seed"];
  delete message["number"];
  if (map["seed"] !== undefined) message["seed"] = toBigInt(map["seed"]);
  if (map["number"] !== undefined) message["number"] = toBigInt(map["number"]);
  if (typeof message["type"] !== "string") throw new ProtocolError("a control message without a type");
  parseDocuments(message["type"] === "document" ? { documents: { message } } : message);
  return message as unknown as FromGateway;
}

/** A document or a line. */
interface WithValue {
  value?: unknown;
}

/** The places in `me`, `lines` and `events` that hold documents and lines. */
interface WithDocuments {
  readonly documents?: Record<string, WithValue>;
  readonly lines?: readonly WithValue[];
  readonly result?: { readonly events?: readonly { readonly document?: WithValue; readonly line?: WithValue }[] };
}

/** MessagePack carries the value of a document or a line as JSON text. Programs get the value itself, as over HTTP. */
function parseDocuments({ documents = {}, lines = [], result }: WithDocuments): void {
  const quoted = result?.events?.flatMap((event) => [event.document, event.line]) ?? [];
  for (const holder of [...Object.values(documents), ...lines, ...quoted]) {
    if (typeof holder?.value === "string") holder.value = parseJson(holder.value);
  }
}

/** Decodes a frame. Unknown frames are skipped. */
function frame(value: unknown): AnyFrame[] {
  const parts = list(value);
  if (parts[0] === 0) return [land(parts)];
  if (parts[0] === 1) return [tiles(parts)];
  if (parts[0] === 2) {
    return [{ kind: "fresh", timeMs: toNumber(parts[1]), receipts: list(parts[2]).map(receipt) }];
  }
  if (parts[0] === 3) return [{ kind: "rules", rules: withNumbers(parts[1]) as Rules }];
  return [];
}

function land(parts: readonly unknown[]): LandFrame {
  const [, bx, by, whole, proof, names, rows] = parts;
  const owners = list(names);
  const row = (value: unknown): readonly [number, FieldState] => {
    const [at, version, owner, character, crop, structures, price] = list(value);
    const name = owner === null ? null : owners[toNumber(owner)];
    if (name !== null && typeof name !== "string") throw new ProtocolError("a row names an owner that is not listed");
    return [
      offset(at),
      {
        version: toNumber(version),
        owner: name,
        character: optional(character, toNumber),
        crop: optional(crop, growing),
        structures: list(structures).map(toNumber),
        price: optional(price, toBigInt),
      },
    ];
  };
  return {
    kind: "land",
    bx: toNumber(bx),
    by: toNumber(by),
    whole: whole === true,
    receipt: receipt(proof),
    rows: list(rows).map(row),
  };
}

function tiles(parts: readonly unknown[]): TilesFrame {
  const [, level, bx, by, whole, bound, rows] = parts;
  return {
    kind: "tiles",
    level: toNumber(level),
    bx: toNumber(bx),
    by: toNumber(by),
    whole: whole === true,
    boundMs: optional(bound, toNumber),
    rows: list(rows).map(decodeTileRow),
  };
}

/** Decodes a row of a tiles frame, or of `Api.tiles`. */
export function decodeTileRow(value: unknown): TilesFrame["rows"][number] {
  const [at, ...pairs] = list(value).map(toNumber);
  const counts = new Array<number>(8).fill(0);
  for (let nth = 0; nth + 1 < pairs.length; nth += 2) {
    const banner = pairs[nth] ?? 8;
    if (banner > 7) throw new ProtocolError(`there is no banner ${banner}`);
    counts[banner] = pairs[nth + 1] ?? 0;
  }
  return [offset(at), counts];
}

/** The counts in a frame, if it is one of cheers. */
function cheerCounts(value: unknown): CheerCount[] {
  return fieldRows(value, 4).map(([x, y, count]) => [x, y, toNumber(count)]);
}

/** The rows of a frame, if it is one of documents. */
function documentRows(value: unknown): DocumentRow[] {
  return fieldRows(value, 5).map(([x, y, collection, version, text]) => {
    return [x, y, String(collection), toNumber(version), optional(text, String)];
  });
}

/** The rows of a frame `[kind, bx, by, rows]`, with the field in place of each offset; none if the frame is of another kind. */
function fieldRows(value: unknown, wanted: number): [x: number, y: number, ...rest: unknown[]][] {
  const [kind, bx, by, rows] = list(value);
  if (kind !== wanted) return [];

  const block = { bx: toNumber(bx), by: toNumber(by) };
  return list(rows).map((row) => {
    const [at, ...rest] = list(row);
    const { x, y } = cellOf(block, offset(at));
    return [x, y, ...rest];
  });
}

function receipt(value: unknown): Receipt {
  const [shard, node, slot, level, bound] = list(value);
  if (typeof node !== "string" || typeof level !== "string") throw new ProtocolError("a receipt without node or level");
  return { shard: toNumber(shard), node, slot: toBigInt(slot), level, boundMs: optional(bound, toNumber) };
}

function growing(value: unknown): Crop {
  const [kind, planted, ripe] = list(value);
  if (kind === undefined || planted === undefined || ripe === undefined) throw new ProtocolError("half a crop");
  return { kind: toNumber(kind), plantedMs: toNumber(planted), ripeMs: toNumber(ripe) };
}

function offset(value: unknown): number {
  const at = toNumber(value);
  if (at >= CELLS) throw new ProtocolError(`a block has no cell ${at}`);
  return at;
}

function optional<T>(value: unknown, of: (value: unknown) => T): T | null {
  return value === null || value === undefined ? null : of(value);
}

function list(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) throw new ProtocolError("a list was expected");
  return value;
}
