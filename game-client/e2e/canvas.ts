/** Reads what a canvas shows: its words, and its colours. */

import { type BrowserContext, expect, type Page } from "@playwright/test";

/** Words on a canvas, with their middle in the canvas's pixels. */
export interface Plate {
  readonly says: string;
  readonly x: number;
  readonly y: number;
}

type Watched = HTMLCanvasElement & { lines?: string[]; plates?: Plate[] };

/** Makes the pages of a context note which words each canvas shows. The page sets words on small canvases, and copies those. */
export async function watchPlates(context: BrowserContext): Promise<void> {
  await context.addInitScript(() => {
    const all = CanvasRenderingContext2D.prototype;
    const after = (method: keyof typeof all, note: (canvas: Watched, given: never) => void) => {
      const original = all[method] as (...given: unknown[]) => void;
      Object.assign(all, {
        [method](this: CanvasRenderingContext2D, ...given: unknown[]) {
          original.apply(this, given);
          note(this.canvas, given as never);
        },
      });
    };
    after("roundRect", (canvas) => Object.assign(canvas, { lines: [] }));
    after("fillText", (canvas, [says]: [string]) => canvas.lines?.push(says));
    after("fillRect", (canvas, [, , w]: number[]) => w === canvas.width && Object.assign(canvas, { plates: [] }));
    after("drawImage", (canvas, [{ lines, width, height }, x, y]: [Watched, number, number]) => {
      if (lines?.length) canvas.plates?.push({ says: lines.join("\n"), x: x + width / 2, y: y + height / 2 });
    });
  });
}

/** The words in the last frame. */
export function plates(page: Page, canvas = "#map"): Promise<Plate[]> {
  return page.locator(canvas).evaluate((watched: Watched) => watched.plates ?? []);
}

/** Waits for a plate that contains these words. */
export async function plate(page: Page, says: string, canvas = "#map"): Promise<Plate> {
  let found: Plate | undefined;
  await expect(async () => {
    const shown = await plates(page, canvas);
    found = shown.find((one) => one.says.includes(says));
    expect(found, `${says} among ${JSON.stringify(shown)}`).toBeDefined();
  }).toPass({ intervals: [100], timeout: 15_000 });
  return found as Plate;
}

/** Red, green and blue at this distance from the middle of a canvas, in its pixels. */
export function colourAt(page: Page, dx: number, dy: number, canvas = "#map"): Promise<number[]> {
  return page.locator(canvas).evaluate(
    (shown: HTMLCanvasElement, [x = 0, y = 0]) => {
      const { data } = shown.getContext("2d")?.getImageData(shown.width / 2 + x, shown.height / 2 + y, 1, 1) ?? {};
      return [...(data ?? [])].slice(0, 3);
    },
    [dx, dy],
  );
}
