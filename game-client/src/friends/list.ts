/** A player's friends are a JSON array of names in the player collection `friends`. */

import { ApiError, Documents, type Game, type messages } from "@icefarm/sdk";

const FRIENDS = "friends";
/** How often a change is tried while other devices get in between. */
const ATTEMPTS = 5;

/** Whether the world has the collection, and lets players use their own. */
export function keepsFriends(rules: messages.Rules | undefined): boolean {
  const isFriends = ({ name, on, read, write }: messages.Collection) =>
    name === FRIENDS && on === "player" && read !== "service" && write === "owner";
  return rules?.collections?.some(isFriends) ?? false;
}

/** The document holds something else, which a game's own client may have written. */
export class ForeignDocument extends Error {}

/** Each method returns the names as they are afterwards. */
export class FriendList {
  readonly #documents: Documents;
  readonly #player: string;

  constructor(game: Game, player: string) {
    this.#documents = new Documents(game);
    this.#player = player;
  }

  async read(): Promise<readonly string[]> {
    return (await this.#read()).names;
  }

  add(name: string): Promise<readonly string[]> {
    return this.#change((names) => (names.includes(name) ? names : [...names, name]));
  }

  remove(name: string): Promise<readonly string[]> {
    return this.#change((names) => names.filter((other) => other !== name));
  }

  async #read(): Promise<{ readonly names: readonly string[]; readonly version: number }> {
    const { value, version } = await this.#documents.read(this.#player, FRIENDS, { read: "strong" });
    const names = value ?? [];
    if (!Array.isArray(names) || names.some((name) => typeof name !== "string")) throw new ForeignDocument();
    return { names: [...new Set<string>(names)], version };
  }

  /** The write names the version that was read, so it never undoes another device's change. */
  async #change(edit: (names: readonly string[]) => readonly string[]): Promise<readonly string[]> {
    for (let attempt = 1; ; attempt += 1) {
      const { names, version } = await this.#read();
      const edited = edit(names);
      if (edited.length === names.length) return names;

      try {
        await this.#documents.write(this.#player, FRIENDS, edited, { version });
        return edited;
      } catch (error) {
        const isStale = error instanceof ApiError && error.kind === "stale_version";
        if (!isStale || attempt === ATTEMPTS) throw error;
      }
    }
  }
}
