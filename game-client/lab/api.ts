/** The server's answers. `crates/tools/lab/src/trace.rs` and `run/report.rs` document the fields. */

export type Outcome = "decide" | "unfinished" | "block" | "livelock" | "deadlock" | "diverge";

export interface Story {
  readonly name: string;
  readonly title: string;
  readonly about: string;
  readonly textbook: boolean;
  /** The rows of its table. */
  readonly protocols: readonly string[];
}

export interface Catalogue {
  readonly stories: readonly Story[];
  readonly protocols: readonly { readonly name: string; readonly family: string }[];
  readonly mistakes: readonly { readonly name: string; readonly lesson: string }[];
  readonly start: { readonly story: string; readonly seed: string };
}

export interface Report {
  readonly protocol: string;
  readonly outcome: Outcome;
  readonly decided: boolean;
  readonly delays: number;
  readonly messages: number;
  readonly syncs: number;
  readonly time_ms?: number;
  readonly after?: number;
  readonly sweep?: { readonly outcomes: readonly Outcome[] };
}

export interface NodeState {
  readonly condition: "up" | "paused" | "down";
  readonly variables: readonly (readonly [string, string])[];
  readonly decisions: readonly string[];
}

export interface Step {
  readonly node: number | null;
  readonly kind: string;
  readonly text: string;
  readonly notes: readonly string[];
  readonly decisions: readonly string[];
  readonly chosen: string | null;
  readonly conflict: string | null;
  readonly by_hand: boolean;
  readonly state: NodeState | null;
}

export interface Envelope {
  readonly from: number;
  readonly to: number;
  readonly label: string;
  readonly forged: boolean;
  readonly sent: number;
  readonly fate: { readonly is: "in-flight" } | { readonly is: "delivered" | "lost"; readonly step: number };
}

export interface Trace {
  readonly initial: readonly NodeState[];
  readonly liars: readonly number[];
  readonly steps: readonly Step[];
  readonly messages: readonly Envelope[];
}

/** A famous mistake has no report. */
export interface Run {
  readonly svg: string;
  readonly trace: Trace;
  readonly report?: Report;
}

interface Answers {
  catalogue: Catalogue;
  table: { readonly results: readonly Report[] };
  run: Run;
  mistake: Run;
}

/** A query determines its answer, and a sweep can take seconds. So the last answer of each path is kept. */
const last = new Map<string, readonly [query: string, answer: unknown]>();

export async function askOnce<Path extends keyof Answers>(path: Path, query: string): Promise<Answers[Path]> {
  const known = last.get(path);
  if (known?.[0] === query) return known[1] as Answers[Path];
  const answer = await ask(path, query);
  last.set(path, [query, answer]);
  return answer;
}

/** Throws an error whose message is fit to show. */
export async function ask<Path extends keyof Answers>(path: Path, query = ""): Promise<Answers[Path]> {
  const response = await fetch(`api/${path}?${query}`).catch(() => {
    throw new Error("The server does not answer. Is `icefarm lab --serve` still running?");
  });
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as Answers[Path];
}
