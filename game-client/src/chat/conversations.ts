/** The town's lines and the player's mail: follows them, counts what is unread, hides muted and blocked players, and sends. */

import { ApiError, BLOCK, Channels, drawId, Emitter, FollowedChannel, type Game, type messages } from "@icefarm/sdk";
import type { Estate } from "../estate.ts";
import { type ChatMemory, chatMemory, keepChatMemory } from "../keep.ts";
import type { At } from "../map/marks.ts";
import type { Career } from "../progress.ts";
import { excessOf, type Message, messageOf, type Partner } from "./messages.ts";
import { canSendMail, MAIL, mailRules, TOWN, townRules } from "./rules.ts";

/** For how many conversations the browser remembers the last line that was read. */
const MAX_REMEMBERED = 400;

/** The chat of the chunk with this corner, or the mail to and from one partner. */
export type Conversation = { readonly town: At } | { readonly partner: Partner };

/** Whether a channel's lines have arrived, or why they will not. */
export type Progress = "loading" | "loaded" | ApiError;

interface Followed {
  readonly channel: FollowedChannel;
  messages: readonly Message[];
  progress: Progress;
}

export function idOf(conversation: Conversation): string {
  if ("town" in conversation) return `town ${conversation.town.x},${conversation.town.y}`;
  return conversation.partner === null ? "game" : `mail ${conversation.partner}`;
}

/** Whether a post may have arrived, and its key still keeps a repeat from appearing too. */
export function isRepeatable(error: unknown): boolean {
  return error instanceof ApiError && error.problem.applied === "unknown" && error.kind !== "key-expired";
}

/** The conversations of one player in one cluster. */
export class Conversations extends Emitter<{ changed: undefined }> {
  /** What has been typed and not sent, by `idOf`. */
  readonly drafts = new Map<string, string>();
  readonly #game: Game;
  readonly #estate: Estate;
  readonly #career: Career;
  readonly #channels: Channels;
  readonly #player: string;
  readonly #whose: string;
  #memory: ChatMemory;
  #mail: Followed | undefined;
  #town: { readonly corner: At; readonly followed: Followed } | undefined;
  /** Posts go one after the other, so that they keep their order. */
  #lastPost: Promise<unknown> = Promise.resolve();
  /** The post whose outcome is unknown. If the player sends the same again, its key keeps it from appearing twice. */
  #unsure: { readonly post: string; readonly key: string } | undefined;

  constructor({ game, estate, career }: { game: Game; estate: Estate; career: Career }, player: string) {
    super();
    this.#game = game;
    this.#estate = estate;
    this.#career = career;
    this.#channels = new Channels(game);
    this.#player = player;
    this.#whose = `${game.cluster}:${player}`;
    this.#memory = chatMemory(this.#whose);
  }

  /** Whether the game still has the same player and cluster. */
  get isCurrent(): boolean {
    return this.#whose === `${this.#game.cluster}:${this.#game.player}`;
  }

  get town(): Conversation | undefined {
    return this.#town && { town: this.#town.corner };
  }

  get isInOwnTown(): boolean {
    return this.#town !== undefined && this.hasLandIn(this.#town.corner);
  }

  get hasMail(): boolean {
    return this.#mail !== undefined;
  }

  /** The conversations in the mail, the latest first. */
  get mail(): readonly { readonly partner: Partner }[] {
    const partners = this.#visible(this.#mail).map(({ partner }) => partner);
    return [...new Set(partners.reverse())].map((partner) => ({ partner }));
  }

  get muted(): readonly string[] {
    return this.#memory.muted;
  }

  get blocked(): readonly string[] {
    return this.#career.progress?.blocked ?? [];
  }

  /** Follows the player's mail, if the world has any. */
  followMail(): void {
    if (mailRules(this.#game)) this.#mail ??= this.#follow({ name: MAIL, player: this.#player });
  }

  /** Follows the town of the chunk with this corner, in place of the previous one. */
  followTown(corner: At): void {
    const before = this.#town;
    if (!townRules(this.#game) || (corner.x === before?.corner.x && corner.y === before.corner.y)) return;
    before?.followed.channel.close();
    this.#town = { corner, followed: this.#follow({ name: TOWN, chunk: [corner.x / BLOCK, corner.y / BLOCK] }) };
  }

  /** Asks again for the channels that were refused. */
  retry(): void {
    this.#mail?.channel.retry();
    this.#town?.followed.channel.retry();
  }

  close(): void {
    this.#mail?.channel.close();
    this.#town?.followed.channel.close();
  }

  #follow(address: messages.ChannelAddress): Followed {
    const channel = new FollowedChannel(this.#game, address);
    const followed: Followed = { channel, messages: [], progress: "loading" };
    const update = (progress: Progress) => {
      followed.messages = channel.lines.map((line) => messageOf(line, this.#player));
      followed.progress = progress;
      this.emit("changed", undefined);
    };

    channel.on("change", () => update("loaded"));
    channel.on("refused", update);
    return followed;
  }

  #followed(conversation: Conversation): Followed | undefined {
    return "town" in conversation ? this.#town?.followed : this.#mail;
  }

  #visible(followed: Followed | undefined): Message[] {
    const hidden = new Set<string | null>([...this.muted, ...this.blocked]);
    return followed?.messages.filter(({ author }) => !hidden.has(author)) ?? [];
  }

  progress(conversation: Conversation): Progress {
    return this.#followed(conversation)?.progress ?? "loading";
  }

  messages(conversation: Conversation): readonly Message[] {
    const visible = this.#visible(this.#followed(conversation));
    return "town" in conversation ? visible : visible.filter(({ partner }) => partner === conversation.partner);
  }

  unread(conversation: Conversation): readonly Message[] {
    const read = this.#memory.read[idOf(conversation)];
    // A town that the player only passes through does not ask for attention.
    if (read === undefined && "town" in conversation && !this.hasLandIn(conversation.town)) return [];
    return this.messages(conversation).filter(({ number, author }) => number > (read ?? 0) && author !== this.#player);
  }

  /** Notes that the player has seen the lines up to a number; by default all. */
  markRead(conversation: Conversation, upTo = this.messages(conversation).at(-1)?.number ?? 0): void {
    const id = idOf(conversation);
    if (upTo <= (this.#memory.read[id] ?? 0)) return;

    const others = Object.entries(this.#memory.read).filter(([other]) => other !== id);
    this.#remember({ read: Object.fromEntries([...others, [id, upTo]].slice(-MAX_REMEMBERED)) });
  }

  setMuted(name: string, isMuted: boolean): void {
    const others = this.muted.filter((other) => other !== name);
    this.#remember({ muted: isMuted ? [...others, name] : others });
  }

  /** Takes over what another tab has read or muted. */
  reload(): void {
    this.#memory = chatMemory(this.#whose);
    this.emit("changed", undefined);
  }

  #remember(change: Partial<ChatMemory>): void {
    this.#memory = { ...this.#memory, ...change };
    keepChatMemory(this.#whose, this.#memory);
    this.emit("changed", undefined);
  }

  hasLandIn(corner: At): boolean {
    return this.#estate.chunks.some(({ x, y }) => x === corner.x && y === corner.y);
  }

  /** What keeps the player from writing here, as far as the page can foresee it. */
  obstacle(conversation: Conversation): "needsLand" | "readOnly" | undefined {
    if ("partner" in conversation)
      return conversation.partner !== null && canSendMail(this.#game) ? undefined : "readOnly";

    const post = townRules(this.#game)?.post;
    if (post !== "landowners") return post === "anybody" ? undefined : "readOnly";
    // While the player's land is not known, the server decides.
    return this.#estate.fields === undefined || this.hasLandIn(conversation.town) ? undefined : "needsLand";
  }

  /** How many characters too long a text is. The copy of a mail is the larger of its two lines. */
  excess(conversation: Conversation, text: string): number {
    if ("town" in conversation) return excessOf({ text }, townRules(this.#game)?.max_bytes ?? Infinity);
    return excessOf({ text, to: conversation.partner ?? "" }, mailRules(this.#game)?.max_bytes ?? Infinity);
  }

  /** Rejects if the text was not sent. Resolves with `false` if it was, but the sender has no copy of it. */
  send(conversation: Conversation, text: string): Promise<boolean> {
    const send = () => this.#send(conversation, text);
    const sent = this.#lastPost.then(send, send);
    this.#lastPost = sent;
    return sent;
  }

  async #send(conversation: Conversation, text: string): Promise<boolean> {
    // What one player has typed must not be sent with the token of the next.
    if (!this.isCurrent) throw new Error("somebody else plays now");
    if ("town" in conversation) {
      await this.#post({ name: TOWN, chunk: [conversation.town.x / BLOCK, conversation.town.y / BLOCK] }, text);
      return true;
    }

    const to = conversation.partner ?? "";
    await this.#post({ name: MAIL, player: to }, text);
    if (!this.isCurrent) return false;

    // The sender cannot read the recipient's mail.
    const copy = this.#channels.post({ name: MAIL, player: this.#player }, { text, to });
    return copy.then(
      () => true,
      () => false,
    );
  }

  async #post(address: messages.ChannelAddress, text: string): Promise<void> {
    const post = JSON.stringify([address, text]);
    const key = this.#unsure?.post === post ? this.#unsure.key : drawId();
    this.#unsure = undefined;

    try {
      await this.#channels.post(address, { text }, { key });
    } catch (error) {
      if (isRepeatable(error)) this.#unsure = { post, key };
      throw error;
    }
  }

  async report(conversation: Conversation, { number }: Message): Promise<void> {
    const address = this.#followed(conversation)?.channel.address;
    if (address) await this.#channels.report(address, number);
  }
}
