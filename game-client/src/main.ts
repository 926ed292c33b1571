/** The page: combines the world, the map and everything around it. */

import { BLOCK, type Deed, drawId, Game, type messages, offsetOf, type Place, type ReadLevel } from "@icefarm/sdk";
import { fieldAt, linkTo, placeIn } from "./address.ts";
import { Sprites } from "./art/sprites.ts";
import { Cheering } from "./cheering.ts";
import { Estate } from "./estate.ts";
import { Pulse } from "./health.ts";
import { livingLand } from "./homing.ts";
import {
  type Departure,
  departure,
  forgetIdentity,
  type Identity,
  identity,
  identityIn,
  keepDeparture,
  keepIdentity,
  onReadLevel,
  onSignOut,
  readLevel,
} from "./keep.ts";
import { type Camera, farthest, zoomed } from "./map/camera.ts";
import { WORLD } from "./map/ground.ts";
import { HEARTS_FROM } from "./map/hearts.ts";
import { attach, letterOf, SEVERAL } from "./map/input.ts";
import { WorldMap } from "./map/map.ts";
import type { At, Patch } from "./map/marks.ts";
import { Minimap } from "./map/minimap.ts";
import { watchSales } from "./sales.ts";
import { CREDITS, grouped, text, write } from "./text/index.ts";
import { leave, type Seat, showAccount, showBan, showCode, showCodeOnce } from "./ui/account.ts";
import { Badge } from "./ui/badge.ts";
import { button, byId, h } from "./ui/dom.ts";
import { askName, type Entered, loginOptions } from "./ui/entrance.ts";
import { returnFocus } from "./ui/focus.ts";
import { askSure, Guide } from "./ui/guide.ts";
import { Panel } from "./ui/panel.ts";
import { Leaders, Purse } from "./ui/people.ts";
import { watchPresses } from "./ui/press.ts";
import { Sight } from "./ui/reveal.ts";
import { Several } from "./ui/several.ts";
import { Trades } from "./ui/trades.ts";
import { described, isUnknownToken, outcome, outcomeOfAll, whyNothing, whyVoid } from "./words.ts";

/** How far the link in the address bar lags behind the view, in milliseconds. */
const LINK_MS = 250;
/** The size of a field when the page opens, in CSS pixels. */
const BEGIN_Z = 28;
/** How long to wait before requesting the drawings again if they could not be loaded, in milliseconds. */
const DRAWINGS_AGAIN_MS = 5_000;
/** How often the small map learns where people live, and how soon again if there was no answer; in milliseconds. */
const SETTLED_MS = 300_000;
const SETTLED_AGAIN_MS = 30_000;
/** How long a message stays visible, in milliseconds. */
const TOAST_MS = 6_000;

write(document);
/** The address that this page was loaded from: a proxy may serve it under a path of its own. */
const home = new URL("./", location.href).href.replace(/\/$/, "");
const game = new Game({ gateways: [home], client: drawId() });
const sprites = new Sprites();
const dialog = byId("dialog", HTMLDialogElement);
const canvas = byId("map", HTMLCanvasElement);
const spoken = byId("cursor", HTMLParagraphElement);
const toasts = byId("toasts", HTMLDivElement);
const play = byId("play", HTMLButtonElement);
/** The elements that may cover parts of the map. */
const cards = ["panel", "several", "purse", "trades", "guide", "leaders", "minimap", "news"].map((id) =>
  byId(id, HTMLElement),
);

let minimap: Minimap | undefined;
const map = new WorldMap(canvas, game, sprites, () => {
  minimap?.draw();
  keepLink();
  followCheers();
});
minimap = new Minimap(byId("minimap", HTMLCanvasElement), map, (at, drags) => go(at, drags));
const estate = new Estate(game, () => {
  const homes = estate.chunks.map(({ x, y }) => ({ x: x + BLOCK / 2, y: y + BLOCK / 2 }));
  map.marks.homes = homes;
  if (minimap) minimap.homes = homes;
  purse.draw();
});
const purse = new Purse(byId("purse", HTMLElement), game, estate, {
  home: () => void estate.next().then(visit),
  goTo: (chunk) => void estate.fieldIn(chunk).then((at) => visit(at ?? chunk)),
  playElsewhere: () => void playElsewhere(),
  account: openAccount,
});
const trades = new Trades(byId("trades", HTMLElement), game, {
  token: () => playing?.token,
  say: toast,
  goTo: visit,
  confirm: (question, yes) => askSure(dialog, question, yes),
  closed: () => canvas.focus(),
  ended: () => void estate.refresh(),
  acorns: () => purse.acorns,
});
const pulse = new Pulse(game, () => badge?.draw());
const cheering = new Cheering(game, toast);
const panel = new Panel(byId("panel", HTMLElement), game, sprites, {
  give,
  cheer: (at) => void cheer(at),
  cheerState: (at) => cheering.state(at),
  trade: (at, owner) => void trades.add(at, owner),
  enter: () => void enter(undefined),
  confirm: (question, yes) => askSure(dialog, question, yes),
  closed: () => {
    choose(undefined, false);
    canvas.focus();
  },
  possible,
  acorns: () => purse.acorns,
});
const several = new Several(byId("several", HTMLElement), game, sprites, {
  give: (places, deed) => void giveEach(places, deed),
  closed: () => {
    chooseSeveral(undefined);
    canvas.focus();
  },
  possible,
});
const guide = new Guide(byId("guide", HTMLElement), game, (at, before) => {
  map.marks.hint = at;
  // If the player has chosen another field in the meantime, keep it.
  const chosen = map.marks.cursor;
  if (at && (!chosen || (chosen.x === before?.x && chosen.y === before.y))) show(at);
});
new Leaders(byId("leaders", HTMLElement), game, map);
let badge: Badge | undefined;
badge = new Badge(byId("badge", HTMLOutputElement), byId("banner", HTMLDivElement), game, pulse);
const severalToggle = byId("choose", HTMLButtonElement);
attach(canvas, map, {
  choose,
  key,
  chooseSeveral,
  get several() {
    return severalToggle.ariaPressed === "true";
  },
});
// The map's letters work on the cards around it too.
canvas.parentElement?.addEventListener("keydown", (event) => {
  if (event.target instanceof HTMLInputElement || event.defaultPrevented) return;
  if (!event.ctrlKey && !event.metaKey && !event.altKey && key(letterOf(event))) event.preventDefault();
});
returnFocus(canvas);
watchPresses();
const sight = new Sight(map, canvas, cards);

/** Whether commands can be given now. */
function possible(): boolean {
  return pulse.health !== "stuck" && game.status.state !== "refused";
}

/** Shows how to continue on another device. */
async function playElsewhere(): Promise<void> {
  if (playing) await showCode(seat, playing);
}

function openAccount(): void {
  if (playing) void showAccount(seat, playing);
}

/** Moves the view to a place without zooming out; the browser's back button returns here. */
function go(at: At, drags = false): void {
  // From a view of the whole world, zoom in as well.
  const z = Math.max(map.camera.z, 4 * farthest(map.screen));
  if (!drags) {
    history.replaceState(null, "", linkTo(map.camera));
    history.pushState(null, "", linkTo({ ...at, z }));
  }
  map.look({ x: at.x + 0.5, y: at.y + 0.5, z });
}

/** Chooses a field and brings it into view, near enough to be seen. */
function show(at: At): void {
  choose(at, false);
  sight.reveal(at, BEGIN_Z);
}

/** Does the same for a field that may be far away. */
function visit(at: At | undefined): void {
  if (!at) return;
  go(at);
  show(at);
}

/** Chooses the fields of a patch instead of a single one. */
function chooseSeveral(patch: Patch | undefined, done = true): void {
  choose(undefined, false);
  map.marks.patch = patch;
  if (patch) trades.giveWay();
  several.show(done ? patch : undefined);
  if (patch && done) spoken.textContent = text.several(grouped(patch.w * patch.h));
}

function choose(at: At | undefined, act: boolean): void {
  map.marks.patch = undefined;
  several.show(undefined);
  map.marks.cursor = at;
  if (at) trades.giveWay();
  panel.show(at);
  if (!at || !game.terrain) return;
  const { x, y } = at;
  // From afar the cheers in view are not followed. If this read fails, the panel just lacks the count.
  if (map.camera.z < HEARTS_FROM && game.supports("cheers")) game.readCheers({ x, y, w: 1, h: 1 }).catch(() => {});
  const { terrain, rules, player } = game;
  spoken.textContent = described(
    x,
    y,
    terrain.at(x, y),
    game.shown(x, y),
    rules,
    player,
    game.now(),
    game.cheers(x, y),
  );
  if (act && !panel.focus()) toast(spoken.textContent ?? "", false);
}

const KEYS = { c: "claim", p: "plant", t: "tend", h: "harvest" } as const;

function key(letter: string): boolean {
  if (letter === "j") void estate.next().then(visit);
  else {
    const deed = KEYS[letter as keyof typeof KEYS];
    if (!deed) return false;
    if (map.marks.patch) {
      if (!several.press(deed)) toast(text.nothingTo[deed], false);
      return true;
    }
    const at = map.marks.cursor ?? fieldAt(map.camera);
    if (!map.marks.cursor) choose(at, false);
    if (!panel.press(deed)) toast(whyNothing(deed, game.shown(at.x, at.y).state, game.player, game.now()), false);
  }
  return true;
}

function give(at: At, deed: Deed): void {
  map.marks.pending(at, true);
  void game.give(at.x, at.y, deed).finally(() => panel.refresh());
  panel.refresh();
}

async function giveEach(places: readonly Place[], deed: Deed): Promise<void> {
  for (const at of places) map.marks.pending(at, true);
  const settled = game.giveEach(places, deed);
  several.refresh();
  const all = await settled;
  toast(outcomeOfAll(all, game.player), !all.some(({ done }) => done));
  several.refresh();
}

async function cheer(at: At): Promise<void> {
  const accepted = cheering.cheer(at);
  panel.refresh();
  map.marks.happened(at, (await accepted) ? "done" : "refused");
  panel.refresh();
}

/** Polls the cheers in view only while somebody can see them. */
function followCheers(): void {
  game.followCheers(!document.hidden && map.camera.z >= HEARTS_FROM);
}

document.addEventListener("visibilitychange", followCheers);
game.on("cheers", () => panel.refresh());
game.on("settled", (settled) => {
  const at = { x: settled.x, y: settled.y };
  map.marks.pending(at, game.shown(at.x, at.y).pending);
  map.marks.happened(at, settled.done ? "done" : "refused");
  if (settled.together === 1) toast(outcome(settled, game.player), !settled.done);
  panel.refresh();
});
game.on("land", ({ block, offsets }) => {
  const at = map.marks.cursor;
  if (!at || block.level > 0 || Math.floor(at.x / BLOCK) !== block.bx || Math.floor(at.y / BLOCK) !== block.by) return;
  if (offsets === undefined || offsets.includes(offsetOf(at.x, at.y))) panel.refresh();
});
watchSales(game, (at, buyer, price) => {
  // (A trade tells of itself.)
  if (!trades.concerns(at)) toast(text.sold(buyer, text.field(at.x, at.y), grouped(price)), false);
  game.refreshWallet();
  void estate.refresh();
});
/** The player that the page is signed in as, or is signing in as. */
let playing: Identity | undefined;

function playAs(player: Identity | undefined): void {
  playing = player;
  game.start(player?.token);
}

const seat: Seat = {
  game,
  dialog,
  get player() {
    return playing;
  },
  playAs,
  say: toast,
  deleted: (player) => void shutOut(player, text.voided.deleted),
};

onSignOut(() => leave(seat));
game.on("renewed", ({ token }) => {
  if (!playing) return;
  playing = { name: playing.name, token };
  keepIdentity(playing, game.cluster);
});
game.on("welcome", () => {
  if (playing && playing.name === game.player) keepIdentity(playing, game.cluster);
});
game.on("rules", () => {
  toast(text.newRules, false);
  panel.refresh();
});
game.on("status", (status) => {
  if (status.state === "refused" && playing) refused(playing, status.problem);
});

function refused(player: Identity, problem: messages.ProblemDetails): void {
  if (isUnknownToken(problem)) void shutOut(player, whyVoid(problem));
  else if (problem.type.endsWith(":banned")) {
    // The token stays, because a ban may be lifted.
    lookOn();
    showBan(seat, player);
  }
}

/** Goes on without a player. */
function lookOn(): void {
  playAs(undefined);
  play.hidden = false;
  guide.end();
  choose(undefined, false);
}

/**
 * The token is void because of `why`, or else unknown here: finds another one that this browser has for this world, or asks for a name.
 */
async function shutOut(player: Identity, why: string | undefined): Promise<void> {
  lookOn();
  await heard("welcome");
  map.repaint();
  void estate.refresh();
  const own = playedHere();
  if (why !== undefined) forgetIdentity(player, game.cluster);
  if (own && own.token !== player.token) {
    play.hidden = true;
    playAs(own);
  }
  // A token that has worked in this world, and is unknown now, has missed a key rotation.
  else await enter(why ?? (own ? text.voided.expired : text.otherWorld));
}

/** Who has played in this world before, perhaps in another tab and a moment ago. */
function playedHere(): Identity | undefined {
  return game.cluster === undefined ? undefined : identityIn(game.cluster);
}

function toast(text: string, bad: boolean): void {
  const line = h("p", { class: bad ? "bad" : "good" }, text);
  toasts.append(line);
  while (toasts.children.length > 4) toasts.firstElementChild?.remove();
  const fade = () => void setTimeout(() => line.remove(), TOAST_MS);
  // Nobody reads it before the page is in sight again.
  if (document.hidden) document.addEventListener("visibilitychange", fade, { once: true });
  else fade();
}

let linkDue = false;

function keepLink(): void {
  if (linkDue) return;
  linkDue = true;
  setTimeout(() => {
    linkDue = false;
    const link = linkTo(map.camera);
    if (link !== location.hash) history.replaceState(null, "", link);
  }, LINK_MS);
}

window.addEventListener("hashchange", ({ newURL }) => {
  // (The address itself may already show the previous view again.)
  const place = placeIn(new URL(newURL).hash);
  if (place) map.look(place);
});
for (const event of ["online", "focus"]) addEventListener(event, () => game.nudge());
// (A page that comes back into sight is not always focused.)
document.addEventListener("visibilitychange", () => game.nudge());

async function enter(why: string | undefined): Promise<void> {
  await takeSeat((why === undefined ? playedHere() : undefined) ?? (await askName(dialog, game, why)));
}

/** Begins to play as the player who has entered, if one has. */
async function takeSeat(entered: Entered | undefined): Promise<void> {
  play.hidden = entered !== undefined;
  if (!entered) return;
  const player = { name: entered.name, token: entered.token };
  if (entered.newCode !== undefined) void showCodeOnce(seat, player, entered.newCode);
  canvas.focus();
  if (!keepIdentity(player, game.cluster)) {
    toast(text.notSaved, true);
  }
  playAs(player);
  await heard("welcome");
  if (game.player === undefined) return;
  map.repaint();
  choose(undefined, false);
  await estate.refresh();
  const own = await estate.next();
  if (own) {
    // A player has returned who has land already.
    if (map.camera === begun) visit(own);
    return;
  }
  // Neighbours may have arrived while the player was choosing a name.
  if (map.camera === begun) await lookAtLife();
  guide.start(fieldAt(map.camera));
}

/** Waits for the game's next event of this kind. */
function heard(event: "welcome" | "wallet"): Promise<void> {
  return new Promise((settle) => {
    const off = game.on(event, () => {
      off();
      settle();
    });
  });
}

map.read = (readLevel() ?? "session") as ReadLevel;
onReadLevel((level) => {
  map.read = level as ReadLevel;
});
byId("in", HTMLButtonElement).addEventListener("click", () => map.look(zoomed(map.camera, map.screen, 2)));
byId("out", HTMLButtonElement).addEventListener("click", () => map.look(zoomed(map.camera, map.screen, 0.5)));
play.addEventListener("click", () => void enter(undefined));
severalToggle.addEventListener("click", () => {
  severalToggle.ariaPressed = String(severalToggle.ariaPressed !== "true");
  if (severalToggle.ariaPressed === "true") toast(text.severalHow(grouped(SEVERAL)), false);
});
byId("help", HTMLButtonElement).addEventListener("click", () => {
  dialog.replaceChildren(
    h("h2", {}, text.help),
    h("ul", {}, ...text.rules(grouped(game.rules?.fields_per_chunk ?? 0)).map((rule) => h("li", {}, rule))),
    matchMedia("(any-hover: hover)").matches ? h("p", {}, text.keys) : "",
    playing
      ? h(
          "div",
          { class: "buttons" },
          button(text.otherDevice, {}, () => void playElsewhere()),
          button(text.account, {}, openAccount),
        )
      : "",
    h("p", { class: "aside" }, CREDITS),
    h("p", { class: "aside" }, h("a", { href: "./console" }, text.operators)),
    button(text.close, { autofocus: true }, () => dialog.close()),
  );
  dialog.showModal();
});

/** Where the page began by itself, unless that was on the player's own land. */
let begun: Camera | undefined;

async function lookAtLife(): Promise<void> {
  const { x, y } = await livingLand(game);
  map.look({ x: x + 0.5, y: y + 0.5, z: BEGIN_Z });
  begun = map.camera;
}

/** Begins at the place in the link, on the player's own land, or in a lively place. */
async function begin(): Promise<void> {
  const login = takeLogin();
  // Whoever has logged in is not necessarily the player who was here last.
  const known = login && !login.left.links ? undefined : identity();
  if (!known) void loginOptions(game);
  const place = placeIn(location.hash);
  if (place) map.look(place);
  const welcomed = heard("welcome");
  playAs(known);
  void draw();
  await welcomed;
  // Whoever follows a link stays there, wherever the guide points.
  const learns = game.player === undefined ? undefined : guide.resume();
  map.marks.hint = learns;
  if (!place) {
    await estate.refresh();
    const own = learns ?? (await estate.next());
    if (own) {
      map.look({ x: own.x + 0.5, y: own.y + 0.5, z: BEGIN_Z });
      show(own);
    } else await lookAtLife();
  }
  if (!known) play.hidden = false;
  if (login) {
    const { finishLogin, linkLogin } = await import("./ui/account-actions.ts");
    if (!known) await takeSeat(await finishLogin(seat, login.left.pending, login.returnedTo));
    else if (playing) await linkLogin(seat, playing, login.left.pending, login.returnedTo);
  } else if (!known) await enter(undefined);
}

/** The login from which the player has just returned, if any. The address becomes what it was before, without the provider's code. */
function takeLogin(): { readonly left: Departure; readonly returnedTo: string } | undefined {
  const [left, returnedTo] = [departure(), location.href];
  if (left) keepDeparture(undefined);
  if (!new URLSearchParams(location.search).has("state")) return undefined;
  history.replaceState(null, "", location.pathname + (left ? left.search + left.hash : ""));
  return left && { left, returnedTo };
}

/** Loads the drawings; until they have arrived, letters stand in for them. */
async function draw(): Promise<void> {
  try {
    await sprites.load();
  } catch {
    setTimeout(() => void draw(), DRAWINGS_AGAIN_MS);
    return;
  }
  map.repaint();
  panel.refresh();
}

void begin();
void map.arrived.then(showSettled);

/** Shows on the small map where people live, now and again later. */
async function showSettled(): Promise<void> {
  const settled = document.hidden ? undefined : await game.glimpse(WORLD);
  if (minimap && settled) minimap.settled = settled;
  setTimeout(() => void showSettled(), settled ? SETTLED_MS : SETTLED_AGAIN_MS);
}
