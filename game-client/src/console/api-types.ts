/** The answers about heat, controls and stored settings, until the SDK's `messages` has them. */

export interface HotPlayer {
  readonly player: string;
  readonly bucket: number;
  readonly shard: number;
  readonly writes_per_s: number;
}

export interface HotChunk extends Omit<HotPlayer, "player"> {
  readonly x: number;
  readonly y: number;
  readonly player: string | null;
}

export interface HotKey extends Omit<HotPlayer, "player"> {
  readonly key: string;
  readonly player: string | null;
}

export interface HeatMinute {
  readonly time_ms: number;
  readonly ranges: number[];
  readonly chunks: HotChunk[];
  readonly players: HotPlayer[];
  readonly keys: HotKey[];
}

export interface Heat {
  readonly shards: { shard: number; writes_per_s: number; reads_per_s: number; viewers: number }[];
  readonly chunks: HotChunk[];
  readonly players: HotPlayer[];
  readonly keys: HotKey[];
  readonly buckets_per_range: number;
  readonly minutes: HeatMinute[];
  readonly time_ms: number;
  readonly has_names: boolean;
  readonly missing: string[];
}

export interface Controls {
  readonly is_balancing_paused: boolean;
  readonly pinned: number[];
  readonly restart: { nodes: string[]; done: number; of: number } | null;
}

export interface StoredSettings {
  readonly settings: Record<string, string>;
  readonly keys: string[];
}

export interface StopCheck {
  readonly is_ok: boolean;
  readonly nodes: string[];
  readonly shards: number[];
  readonly reason: string;
}
