/** A timer that keeps the earliest of the times that it is set to. */
export class Alarm {
  readonly #ring: () => void;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #due = Number.POSITIVE_INFINITY;

  constructor(ring: () => void) {
    this.#ring = ring;
  }

  /** Rings after this many milliseconds, unless it will ring sooner. */
  within(ms: number): void {
    const due = performance.now() + ms;
    if (due >= this.#due) return;

    this.clear();
    this.#due = due;
    this.#timer = setTimeout(() => {
      this.clear();
      this.#ring();
    }, ms);
  }

  clear(): void {
    clearTimeout(this.#timer);
    this.#due = Number.POSITIVE_INFINITY;
  }
}
