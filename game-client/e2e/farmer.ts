/** A player who acts over HTTP, to prepare a scene or to be the neighbour in it. */

import { expect } from "@playwright/test";
import { Documents, type messages } from "../packages/sdk/src/index.ts";
import type { Cluster } from "./cluster.ts";

export type Spot = readonly [x: number, y: number];

/** The fields of a rectangle. */
export function patch([x, y]: Spot, w: number, h = 1): Spot[] {
  return Array.from({ length: w * h }, (_, nth) => [x + (nth % w), y + Math.floor(nth / w)]);
}

/** The link to a field. */
export function link([x, y]: Spot, size = 40): string {
  return `#${x},${y},${size}`;
}

export class Farmer {
  readonly #cluster: Cluster;
  readonly name: string;
  readonly token: string;

  private constructor(cluster: Cluster, name: string, token: string) {
    this.#cluster = cluster;
    this.name = name;
    this.token = token;
  }

  static async enter(cluster: Cluster, name: string): Promise<Farmer> {
    return new Farmer(cluster, name, await cluster.player(name));
  }

  /** A request to `/v1/`; with a body it is a POST. */
  ask(path: string, body?: object): Promise<Response> {
    return fetch(`${this.#cluster.at(1)}/v1/${path}`, {
      method: body ? "POST" : "GET",
      headers: { authorization: `Bearer ${this.token}`, "content-type": "application/json" },
      body: body ? JSON.stringify(body) : null,
    });
  }

  /** Gives a command for each field. It is repeated while the rate limit, or a crop that is not ripe yet, refuses it. */
  async does(deed: string, spots: readonly Spot[], body: object = {}): Promise<void> {
    for (const [x, y] of spots) {
      const said = async () => {
        const answer = await this.ask(`fields/${x}/${y}/${deed}`, body);
        return answer.ok ? "done" : await answer.text();
      };
      await expect.poll(said, { intervals: [100] }).toBe("done");
    }
  }

  /** Writes any JSON as a field's sign; `undefined` removes it. */
  async writesSign([x, y]: Spot, value: unknown): Promise<void> {
    const documents = new Documents({ gateways: [this.#cluster.at(1)], token: this.token });
    await (value === undefined ? documents.remove({ x, y }, "sign") : documents.write({ x, y }, "sign", value));
  }

  /** A field as the server has it. */
  async sees([x, y]: Spot): Promise<messages.Field> {
    return ((await (await this.ask(`fields/${x}/${y}`)).json()) as messages.FieldAnswer).field;
  }

  /** Offers a player a trade, which asks for one acorn and gives nothing. */
  begs(other: string): Promise<Response> {
    return this.ask("trades", { with: other, give: { fields: [], acorns: 0 }, want: { fields: [], acorns: 1 } });
  }
}
