/** Draws the signs that owners have written. They are not on the sheets, where their text would be stretched. */

import { BLOCK, type BlockAt, blockKey, type FieldDocuments, type Game, type Rect } from "@icefarm/sdk";
import { SIGN, signLimit, signText } from "../../sign-text.ts";
import { visible } from "../camera.ts";
import type { At } from "../marks.ts";
import { css, ownerColour } from "../palette.ts";
import { onScreen, touches, type View } from "../plates.ts";
import { board, FRAME, INK, PLANK } from "./board.ts";
import { layOut, type Sign, widthFor } from "./layout.ts";

/** The size of a field from which signs are drawn, in CSS pixels. */
const SIGNS_FROM = 24;
/** Boards grow in steps of this many CSS pixels per field, so that zooming does not set their text in every frame. */
const STEP = 4;
/** The most boards in a frame. */
const MOST = 60;

/** Draws the signs in view. One without a board is a small post on its field, and is read by choosing that field. */
export class Signs {
  readonly #game: Game;
  readonly #documents: FieldDocuments;
  /** By chunk, for those in view that have not changed. */
  #laidOut = new Map<number, readonly Sign[]>();

  /** `draw` is called when a sign has changed. */
  constructor(game: Game, documents: FieldDocuments, draw: () => void) {
    this.#game = game;
    this.#documents = documents;

    game.on("land", ({ block }) => this.#laidOut.delete(blockKey(block)));
    documents.on("change", (changed) => {
      if (!changed.some(({ collection }) => collection === SIGN)) return;
      this.#laidOut.clear();
      draw();
    });
  }

  /** Draws the signs of these chunks; returns where their boards are, in CSS pixels. */
  paint(view: View, blocks: readonly BlockAt[], chosen: At | undefined): Rect[] {
    if (signLimit(this.#game.rules) === undefined || view.camera.z < SIGNS_FROM) return [];

    const before = this.#laidOut;
    this.#laidOut = new Map(blocks.map((block) => [blockKey(block), before.get(blockKey(block)) ?? this.#of(block)]));

    const seen = visible(view.camera, view.screen);
    const boards: { readonly sign: Sign; readonly slot: Rect }[] = [];
    for (const sign of [...this.#laidOut.values()].flat()) {
      const { x, y, slot, text } = sign;
      if (!touches({ x, y, w: 1, h: 1 }, seen) && !(slot && touches(slot, seen))) continue;

      // The chosen field's sign comes last, on top of all. No other board hides that field.
      if (x === chosen?.x && y === chosen.y) {
        const w = widthFor(text);
        boards.push({ sign, slot: slot && slot.w > 1 ? slot : { x: x - (w - 1) / 2, y: y - 1, w, h: 1 } });
      } else if (slot && boards.length < MOST && !(chosen && touches(slot, { ...chosen, w: 1, h: 1 }))) {
        boards.unshift({ sign, slot });
      } else paintPost(view, sign);
    }

    return boards.map(({ sign, slot }) =>
      paintBoard(view, sign, slot, css(ownerColour(sign.owner, this.#game.player))),
    );
  }

  #of({ bx, by }: BlockAt): Sign[] {
    const written = this.#documents.inChunk(bx * BLOCK, by * BLOCK).flatMap(({ collection, value, ...sign }) => {
      const text = collection === SIGN ? signText(value) : undefined;
      return text === undefined ? [] : [{ ...sign, text }];
    });
    return layOut(written, this.#game.land.fields(bx, by) ?? new Map());
  }
}

function paintBoard(view: View, sign: Sign, slot: Rect, paint: string): Rect {
  const { to, ratio } = view;
  const { z } = view.camera;
  const picture = board({ text: sign.text, paint, fields: slot.w }, z - (z % STEP), ratio);
  const [w, h] = [picture.width / ratio, picture.height / ratio];

  // The board keeps as near to its field as its slot allows.
  const corner = onScreen(view, slot.x, slot.y);
  const x = Math.max(corner.x, Math.min(corner.x + slot.w * z - w, onScreen(view, sign.x + 0.5, 0).x - w / 2));
  const y = corner.y + (slot.y < sign.y ? z - h : slot.y > sign.y ? 0 : Math.max(0, z * 0.68 - h));

  const foot = slot.y < sign.y ? y + h + z * 0.2 : Math.min(corner.y + z, y + h + z * 0.24);
  to.fillStyle = FRAME;
  for (const share of [0.2, 0.8]) fill(view, x + w * share - z * 0.04, y, z * 0.08, foot - y);
  to.drawImage(picture, Math.round(x * ratio), Math.round(y * ratio));
  return { x, y, w, h };
}

/** The upper left corner is the one that hearts and price tags leave free. */
function paintPost(view: View, at: At): void {
  const { x, y } = onScreen(view, at.x, at.y);
  const unit = view.camera.z / 32;
  const part = (colour: string, left: number, top: number, w: number, h: number) => {
    view.to.fillStyle = colour;
    fill(view, x + left * unit, y + top * unit, w * unit, h * unit);
  };

  part(FRAME, 7, 8, 2, 7);
  part(FRAME, 2, 2, 12, 8);
  part(PLANK, 3, 3, 10, 6);
  part(INK, 5, 5.5, 6, 1);
}

/** Fills a rectangle that is given in CSS pixels. */
function fill({ to, ratio }: View, x: number, y: number, w: number, h: number): void {
  to.fillRect(Math.round(x * ratio), Math.round(y * ratio), Math.round(w * ratio), Math.round(h * ratio));
}
