/** Knows the sign of the chosen field, and writes it. */

import { ApiError, Documents, type FieldDocuments, type Game, type Versioned } from "@icefarm/sdk";
import type { At } from "./map/marks.ts";
import { whyFailed } from "./refusals.ts";
import { SIGN, signLimit, signText } from "./sign-text.ts";
import { says } from "./text/cards/index.ts";
import { text } from "./text/index.ts";

const NONE: Versioned = { value: null, version: 0 };

/** Why a sign was not written or removed. */
export function whyNoSign(error: unknown): string {
  if (!(error instanceof ApiError)) return text.tryAgain;
  const { kind, problem } = error;
  if (problem.applied === "unknown" || problem.status === 0) return says.signUnanswered;
  if (problem.status === 413 || kind === "document_too_large") return says.signTooLong;
  if (kind === "not_owner") return says.signNotYours;
  if (kind === "being_traded") return text.refused.being_traded;
  if (kind === "unsupported") return text.afterUpdate;
  return problem.status === 403 ? says.signForbidden : whyFailed(error, text.tryAgain);
}

export class ChosenSign {
  readonly #game: Game;
  readonly #pushed: FieldDocuments;
  readonly #documents: Documents;
  readonly #changed: () => void;
  #at: At | undefined;
  #latest = NONE;

  constructor(game: Game, pushed: FieldDocuments, changed: () => void) {
    this.#game = game;
    this.#pushed = pushed;
    this.#documents = new Documents(game);
    this.#changed = changed;
    pushed.on("change", (documents) => {
      for (const document of documents) if (document.collection === SIGN) this.#learn(document, document);
    });
  }

  get at(): At | undefined {
    return this.#at;
  }

  get text(): string | undefined {
    return signLimit(this.#game.rules) === undefined ? undefined : signText(this.#latest.value);
  }

  /** Follows another field. Unless the view `isPushed`, its sign is read once. */
  choose(at: At | undefined, isPushed: () => boolean): void {
    this.#at = at;
    this.#latest = (at && this.#pushed.at(at.x, at.y, SIGN)) ?? NONE;

    // The page often chooses a field from afar, and zooms in on it right afterwards.
    queueMicrotask(() => {
      if (at && at === this.#at && !isPushed() && signLimit(this.#game.rules) !== undefined) this.#read(at);
    });
  }

  #read(at: At): void {
    // If this read fails, the panel shows what was last seen.
    const before = this.#latest;
    this.#documents.read(at, SIGN).then(
      (found) => this.#latest === before && this.#learn(at, found),
      () => {},
    );
  }

  /** Writes the sign of a field, or without a text removes it. Rejects with what `whyNoSign` explains. */
  async write(at: At, sign: string | undefined): Promise<void> {
    const written = sign === undefined ? this.#documents.remove(at, SIGN) : this.#documents.write(at, SIGN, sign);
    this.#learn(at, await written);
  }

  #learn({ x, y }: At, { value, version }: Versioned): void {
    // An answer and a push may overtake each other. Version 0 says that there is no document.
    if (x !== this.#at?.x || y !== this.#at.y || (version !== 0 && version < this.#latest.version)) return;
    this.#latest = { value, version };
    this.#changed();
  }
}
