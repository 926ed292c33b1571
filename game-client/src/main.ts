/** The page: combines the world, the map and everything around it. */

import {
  type AnyDeed,
  BLOCK,
  drawId,
  FieldDocuments,
  Game,
  type messages,
  offsetOf,
  type ReadLevel,
} from "@icefarm/sdk";
import { lastUse, noteUse, watchUse } from "./activity.ts";
import { fieldAt, linkTo, placeIn } from "./address.ts";
import { Sprites } from "./art/sprites.ts";
import { Away } from "./away.ts";
import { Care } from "./care.ts";
import { changesIn, sentences } from "./changes.ts";
import { Cheering } from "./cheering.ts";
import { Giving, type Job } from "./commands.ts";
import { Estate } from "./estate.ts";
import { findHost, forgetInvitation, type Host, invitedBy } from "./friends/invitation.ts";
import type { Goal } from "./goal.ts";
import { type Farm, Harvest } from "./harvest.ts";
import { Pulse } from "./health.ts";
import { Holdings, keyOf } from "./holdings.ts";
import {
  type Departure,
  departure,
  forgetIdentity,
  type Identity,
  identity,
  identityIn,
  keepDeparture,
  keepIdentity,
  keepOfferedCode,
  keptRoute,
  onReadLevel,
  onSignOut,
  readLevel,
  wasOfferedCode,
} from "./keep.ts";
import { type Dialogs, loadArtwork, loadDialogs } from "./lazy.ts";
import { followLinks, keepLink } from "./link.ts";
import { type Camera, farthest, zoomed } from "./map/camera.ts";
import { HEARTS_FROM } from "./map/hearts.ts";
import { attach, letterOf, SEVERAL } from "./map/input.ts";
import { WorldMap } from "./map/map.ts";
import type { At, Patch } from "./map/marks.ts";
import { mountNeighbours } from "./neighbours/mount.ts";
import { words } from "./neighbours/words.ts";
import { News } from "./news.ts";
import { delayReloadWhile } from "./outdated.ts";
import { namePlacesBy, placeName } from "./place-names.ts";
import { Career, levelNews } from "./progress.ts";
import { untilLoaded } from "./retries.ts";
import { watchSales } from "./sales.ts";
import { Sites } from "./sites.ts";
import { type Start, startLocation } from "./start-location.ts";
import { grouped, text, write } from "./text/index.ts";
import { setTheme } from "./text/theme.ts";
import { leave, type Seat, showAccount, showBarred, showCode, showCodeOnce } from "./ui/account.ts";
import { Badge } from "./ui/badge.ts";
import { button, byId } from "./ui/dom.ts";
import { askName, type Entered, loginOptions } from "./ui/entrance.ts";
import { returnFocus } from "./ui/focus.ts";
import { askSure, Guide } from "./ui/guide.ts";
import { Narrator } from "./ui/narrator.ts";
import { Notices } from "./ui/notices.ts";
import { Panel } from "./ui/panel.ts";
import { watchPresses } from "./ui/press.ts";
import { Purse } from "./ui/purse.ts";
import { Sight } from "./ui/reveal.ts";
import { Toasts } from "./ui/toasts.ts";
import { lockOf } from "./unlocks.ts";
import { isUnknownToken, whyNothing, whyVoid } from "./words.ts";
import "./chat/chat.css";

/** The smallest size of a field at which the page shows it to the player, in CSS pixels. */
const NEAR_Z = 28;
/** The size of a field when the page opens, in CSS pixels: as large as keeps the neighbours in sight. */
const BEGIN_Z = Math.min(48, Math.max(NEAR_Z, Math.floor(innerWidth / 30)));
/** How often the page checks whether land out of view has to be read, in milliseconds. */
const ROUND_MS = 1_000;

write(document);
/** The address that this page was loaded from: a proxy may serve it under a path of its own. */
const home = new URL("./", location.href).href.replace(/\/$/, "");
const game = new Game({
  gateways: [home],
  client: drawId(),
  nearestRegion: true,
  screen: true,
  tunnel: true,
  ...keptRoute(home),
});
// This listener is the first, because all others speak in the world's words.
for (const event of ["welcome", "rules"] as const) {
  game.on(event, () => {
    setTheme(game.rules?.theme);
    document.title = text.title;
    byId("title", HTMLHeadingElement).textContent = text.title;
  });
}
game.on("welcome", ({ seed }) => namePlacesBy(seed));
// Before the game starts, or it would have to connect again.
const documents = new FieldDocuments(game);
const sprites = new Sprites(() => map.repaint());
const dialog = byId("dialog", HTMLDialogElement);
const canvas = byId("map", HTMLCanvasElement);
const spoken = byId("cursor", HTMLParagraphElement);
const narrator = new Narrator(spoken, game);
const toasts = new Toasts(byId("toasts", HTMLDivElement), byId("busy", HTMLDivElement));
const notices = new Notices(byId("notice", HTMLElement), () => canvas.focus());
const play = byId("play", HTMLButtonElement);
/** The elements that may cover parts of the map. */
const cards = ["panel", "several", "purse", "trades", "notice", "guide", "orders", "leaders", "minimap", "news"].map(
  (id) => byId(id, HTMLElement),
);

const map = new WorldMap(canvas, game, () => {
  noteUse();
  keepLink(map);
  late?.chat.viewMoved();
  followCheers();
});
const neighbours = mountNeighbours({ game, map, sprites, notices, go, visit, say: toast });
const estate = new Estate(game, () => {
  map.marks.homes = estate.chunks.map(({ x, y }) => ({ x: x + BLOCK / 2, y: y + BLOCK / 2 }));
  purse.draw();
});
const sites = new Sites(game);
const holdings = new Holdings(game, () => estate.chunks);
const giving = new Giving(game, holdings, map.marks, toasts);
const farm: Farm = { game, estate, holdings, giving, notices, say: toast };
const harvest = new Harvest(farm);
const news = new News(game);
const away = new Away(farm, news, harvestAll);
const care = new Care(game);
const career = new Career(game, toast);
const purse = new Purse(byId("purse", HTMLElement), game, career, {
  home: () => void estate.next().then(visit),
  hasLand: () => estate.chunks.length > 0,
  fields: () => estate.fields,
  isOverdue: () => estate.isOverdue,
  ripe: () => holdings.ripe.length,
  mayHarvest: () => possible() && !harvest.isBusy,
  harvestAll,
  myLand: () =>
    withDialogs(({ showMyLand }) =>
      showMyLand(seat, farm, career.progress, {
        goTo: (chunk) => void estate.fieldIn(chunk).then((at) => visit(at ?? chunk)),
        harvestAll,
      }),
    ),
  friends: () =>
    withDialogs(({ showFriends }) =>
      showFriends({ ...farm, sprites, care, career, presence: neighbours.presence, visit: visitAll, write: writeTo }),
    ),
  career: (at) => withDialogs((dialogs) => lateCards(dialogs).orders.open(at)),
  playElsewhere: () => void playElsewhere(),
  account: openAccount,
});
const pulse = new Pulse(game, () => badge?.draw());
const cheering = new Cheering(game, toast);
const panel = new Panel(byId("panel", HTMLElement), game, sprites, {
  give,
  cheer: (at) => void cheer(at),
  cheerState: (at) => cheering.state(at),
  trade: (at, owner) => withDialogs((dialogs) => lateCards(dialogs).trades.add(at, owner)),
  enter: () => void enter(undefined),
  confirm: (question, yes) => askSure(dialog, question, yes),
  closed: () => {
    choose(undefined, false);
    canvas.focus();
  },
  possible,
  acorns: () => purse.wallet?.acorns,
  progress: () => career.progress,
  mayTend: (at, state) => care.mayTend(at, state),
  isLearning: (): boolean => guide.isLeading,
  showWhere,
  showSite,
  farHome: (at) => {
    // A returning player's field is chosen before its chunk has arrived, and only looks free.
    const mayBeOwn = game.shown(at.x, at.y).seen === "never" && estate.chunks.some((own) => keyOf(own) === keyOf(at));
    return mayBeOwn ? undefined : sites.farHome(at);
  },
  timelapse: (owner, at) => void neighbours.timelapse(owner, at),
  write: writeTo,
  sign: (): string | undefined => late?.sign.text,
  refreshed: (): void => {
    late?.signEditor.refresh();
    late?.gamePanel.refresh(map.marks.cursor);
    narrator.describe(map.marks.cursor, late?.sign.text);
  },
});
const guide = new Guide(byId("guide", HTMLElement), game, sites, career, (at, before) => {
  map.marks.hint = at;
  // If the player has chosen another field in the meantime, keep it.
  const chosen = map.marks.cursor;
  if (at && (!chosen || (chosen.x === before?.x && chosen.y === before.y))) show(at);
});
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
// Each button of the guide goes away when it is pressed, and the keyboard's focus would go with it.
byId("guide", HTMLElement).addEventListener("click", () => canvas.focus({ preventScroll: true }));
watchPresses();
watchUse();
const sight = new Sight(map, canvas, cards);

/** The cards that the first picture does not need, once their code has arrived. */
let late: LateCards | undefined;

type LateCards = ReturnType<typeof mountCards>;

function mountCards(dialogs: Dialogs) {
  const { Chat, ChosenSign, GamePanel, orderNeeds, Orders, Several, SignEditor, showGoal, Trades } = dialogs;
  const orders = new Orders(byId("orders", HTMLElement), game, sprites, career, {
    dialog,
    showWhere,
    needs: (order, progress) => orderNeeds(order, game, holdings, progress),
  });
  const trades = new Trades(byId("trades", HTMLElement), game, holdings, {
    token: () => playing?.token,
    say: toast,
    goTo: visit,
    confirm: (question, yes, no) => askSure(dialog, question, yes, no),
    closed: () => canvas.focus(),
    acorns: () => purse.wallet?.acorns,
    farHome: (at) => sites.farHome(at),
    block: (name) => career.block(name),
    mark: (traded) => {
      map.marks.traded = traded;
    },
  });
  const several = new Several(byId("several", HTMLElement), game, sprites, {
    give: (places, deed) => void giveEach({ places, deed }),
    trade: (places) => {
      for (const at of places) void trades.add(at, game.player ?? "");
    },
    confirm: (question, yes) => askSure(dialog, question, yes, text.cancel),
    acorns: () => purse.wallet?.acorns,
    closed: () => {
      chooseSeveral(undefined);
      canvas.focus();
    },
    possible,
    fields: () => estate.fields,
    progress: () => career.progress,
    mayTend: (at, state) => care.mayTend(at, state),
    isLearning: () => guide.isLeading,
    lockOf: (at, crop) => lockOf(game, at, crop),
    showSite,
    farHome: (at) => sites.farHome(at),
  });

  const sign = new ChosenSign(game, documents, () => panel.refresh());
  const signEditor = new SignEditor(panel.signSlot, game, sign, { possible, say: toast });
  const gamePanel = new GamePanel(panel.gameSlot, game, documents, { possible, say: toast });
  const chat = new Chat({ ...farm, career }, map);

  const pursue = ({ kind, lacks }: Goal) => {
    if (lacks?.of === "points") orders.open("level");
    else if (kind === "camp" || estate.chunks.length === 0) showSite(fieldAt(map.camera));
    else void showBuildings();
  };
  showGoal(purse.goalSlot, { game, sprites, career, holdings, pursue });

  // The player may have chosen fields meanwhile.
  sign.choose(map.marks.cursor, isViewPushed);
  several.show(map.marks.patch);
  return { orders, trades, several, sign, signEditor, gamePanel, chat };
}

function lateCards(dialogs: Dialogs): LateCards {
  late ??= mountCards(dialogs);
  return late;
}

/** Whether the gateway pushes the documents of the fields in view. */
function isViewPushed(): boolean {
  return map.level === 0 && ["session", "eventual"].includes(readLevel() ?? "session");
}

/** Whether commands can be given now. */
function possible(): boolean {
  return pulse.health !== "stuck" && game.status.state !== "refused";
}

/** Shows how to continue on another device. */
async function playElsewhere(): Promise<void> {
  if (!playing) return;
  keepOfferedCode(`${game.cluster}:${playing.name}`);
  notices.close("code");
  await showCode(seat, playing);
}

/** Offers the recovery code, once: after a harvest the player has something to lose. */
function offerCode(): void {
  const whose = `${game.cluster}:${game.player}`;
  if (wasOfferedCode(whose) || notices.has("code")) return;
  notices.show("code", {
    title: text.keepFarm,
    lines: [text.keepFarmWhy],
    action: { label: text.showCode, does: () => void playElsewhere() },
    closes: text.later,
    answered: () => keepOfferedCode(whose),
  });
}

function harvestAll(): void {
  void harvest.all().finally(() => purse.draw());
  purse.draw();
}

/** Runs code that is loaded after the first picture. */
function withDialogs(use: (dialogs: Dialogs) => unknown): void {
  void loadDialogs().then(use, () => toast(words.notLoaded, true));
}

function writeTo(name: string): void {
  withDialogs((dialogs) => lateCards(dialogs).chat.write(name));
}

function showWhere(terrains: readonly string[]): void {
  withDialogs(({ whereIs }) => whereIs(farm, sites, fieldAt(map.camera), terrains).then(visitSite));
}

function showSite(near: At): void {
  withDialogs(({ siteNear }) => siteNear(farm, sites, near).then(visitSite));
}

function visitSite(site: At | undefined): void {
  visit(site);
  if (site) guide.follow(site);
}

/** Opens the list of buildings: on the chosen field if that is the player's, or else on one that has none. */
async function showBuildings(): Promise<void> {
  const at = map.marks.cursor;
  const vacant = holdings.own.find(({ state }) => state.structures.length === 0);
  if (at && game.shown(at.x, at.y).state?.owner === game.player) show(at);
  else visit(vacant ? { x: vacant.x, y: vacant.y } : await estate.next());
  panel.showBuildings();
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
  sight.reveal(at, NEAR_Z);
}

/** Does the same for a field that may be far away. */
function visit(at: At | undefined): void {
  if (!at) return;
  go(at);
  show(at);
}

/** Goes to the first of these fields. If the others are close by, it chooses them all, so that one press tends them. */
function visitAll(fields: readonly At[]): void {
  const [first] = fields;
  if (!first) return;
  visit({ x: first.x, y: first.y });

  const x = Math.min(...fields.map((at) => at.x));
  const y = Math.min(...fields.map((at) => at.y));
  const w = Math.max(...fields.map((at) => at.x)) - x + 1;
  const h = Math.max(...fields.map((at) => at.y)) - y + 1;
  if (fields.length === 1 || w * h > SEVERAL) return;
  chooseSeveral({ x, y, w, h });
  map.look({ x: x + w / 2, y: y + h / 2, z: map.camera.z });
}

/** Chooses the fields of a patch instead of a single one. */
function chooseSeveral(patch: Patch | undefined, done = true): void {
  choose(undefined, false);
  map.marks.patch = patch;
  if (patch) giveWay();
  late?.several.show(done ? patch : undefined);
  if (patch && done && !late) withDialogs(lateCards);
  if (patch && done) spoken.textContent = text.several(grouped(patch.w * patch.h));
  if (patch && done && patch.w * patch.h > 1) guide.choseSeveral();
}

function choose(at: At | undefined, act: boolean): void {
  sites.expire();
  map.marks.patch = undefined;
  late?.several.show(undefined);
  map.marks.cursor = at;
  if (at) giveWay();
  late?.sign.choose(at, isViewPushed);
  narrator.reset();
  if (!at) spoken.textContent = "";
  panel.show(at);
  guide.chose(at);
  if (!at || !game.terrain) return;
  const { x, y } = at;
  // From afar the cheers in view are not followed. If this read fails, the panel just lacks the count.
  if (map.camera.z < HEARTS_FROM && game.supports("cheers")) game.readCheers({ x, y, w: 1, h: 1 }).catch(() => {});
  if (act && !panel.focus()) toast(spoken.textContent ?? "", false);
}

/** Where there is room for only one card, the chosen fields take it. */
function giveWay(): void {
  late?.trades.giveWay();
  notices.inFront = false;
}

const KEYS = { c: "claim", p: "plant", t: "tend", h: "harvest" } as const;

function key(letter: string): boolean {
  if (letter === "j") void estate.next().then(visit);
  else {
    const deed = KEYS[letter as keyof typeof KEYS];
    if (!deed) return false;
    if (map.marks.patch) {
      if (!late?.several.press(deed)) toast(text.nothingTo[deed], false);
      return true;
    }
    const at = map.marks.cursor ?? fieldAt(map.camera);
    if (!map.marks.cursor) choose(at, false);
    if (!panel.press(deed)) toast(whyNothing(deed, game.shown(at.x, at.y).state, game.player, game.now()), false);
  }
  return true;
}

function give(at: At, deed: AnyDeed): void {
  void giving.one(at, deed).finally(() => panel.refresh());
  panel.refresh();
}

async function giveEach(job: Job): Promise<void> {
  const given = giving.each([job]);
  late?.several.refresh();
  await given;
  late?.several.refresh();
}

async function cheer(at: At): Promise<void> {
  const accepted = cheering.cheer(at);
  panel.refresh();
  map.marks.happened(at, (await accepted) ? "done" : "refused");
  panel.refresh();
}

/** Follows the cheers in view only while somebody can see them. */
function followCheers(): void {
  game.followCheers(!document.hidden && map.camera.z >= HEARTS_FROM);
}

document.addEventListener("visibilitychange", followCheers);
game.on("cheers", () => panel.refresh());
game.on("settled", ({ deed, done }) => {
  if (done && deed.do === "harvest") offerCode();
  panel.refresh();
});
setInterval(() => {
  if (!document.hidden && game.status.state === "open") void holdings.round(lastUse());
}, ROUND_MS);
sites.on("home", () => {
  void late?.trades.refresh();
  panel.refresh();
  late?.several.refresh();
});
care.on("learned", () => {
  panel.refresh();
  late?.several.refresh();
});
career.on("changed", () => panel.refresh());
career.on("levelled", ({ from, to }) => {
  late?.orders.close();
  const lines = game.rules ? levelNews(game.rules, from, to) : [];
  const action = lines.length > 0 ? { label: text.build, does: () => void showBuildings() } : undefined;
  notices.show("level", { title: text.levelUp(to), lines, action, closes: text.gotIt, isUrgent: true });
  // Any other dialog stays open, because the player may be typing in it.
  if (document.querySelector("dialog:modal")) toast(text.levelUp(to), false);
});
addEventListener("storage", () => care.reload());
news.on("land", (events) => {
  // A sale in view has been told already.
  const untold = events.filter(({ type, field }) => type !== "bought" || !field || game.shown(...field).seen !== "now");
  for (const sentence of sentences(changesIn(untold))) toast(sentence, false);
  // Help changes when a crop is ripe. Sales and lapses show in the list of chunks.
  for (const { type, field } of events)
    if (type === "helped" && field) holdings.invalidate({ x: field[0], y: field[1] });
});
game.on("land", ({ block, offsets }) => {
  const at = map.marks.cursor;
  if (!at || block.level > 0 || Math.floor(at.x / BLOCK) !== block.bx || Math.floor(at.y / BLOCK) !== block.by) return;
  if (offsets === undefined || offsets.includes(offsetOf(at.x, at.y))) panel.refresh();
});
watchSales(game, (at, buyer, price) => {
  // (A trade tells of itself.)
  if (!late?.trades.concerns(at)) toast(text.sold(buyer, placeName(at), grouped(price)), false);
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
  career,
  get player() {
    return playing;
  },
  playAs,
  say: toast,
  deleted: (player) => void shutOut(player, text.voided.deleted),
  barred,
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
  else if (problem.type.endsWith(":banned")) barred(player, text.banned);
  else if (problem.type.endsWith(":deletion-scheduled")) barred(player, text.deletionWaits);
}

/** The token stays, because a ban may be lifted, and a deletion cancelled. */
function barred(player: Identity, why: string): void {
  lookOn();
  showBarred(seat, player, why);
}

/** Goes on without a player. */
function lookOn(): void {
  playAs(undefined);
  play.hidden = false;
  guide.end();
  notices.closeAll();
  choose(undefined, false);
}

/**
 * The token is void because of `why`, or else unknown here: finds another one that this browser has for this world, or asks for a name.
 */
async function shutOut(player: Identity, why: string | undefined): Promise<void> {
  lookOn();
  await heard("welcome");
  map.repaint();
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

function toast(words: string, bad: boolean): void {
  toasts.say(words, bad);
}

followLinks(map);
for (const event of ["online", "focus"]) addEventListener(event, () => game.nudge());
// (A page that comes back into sight is not always focused.)
document.addEventListener("visibilitychange", () => game.nudge());

async function enter(why: string | undefined): Promise<void> {
  await takeSeat(
    (why === undefined ? playedHere() : undefined) ?? (await askName(dialog, game, why, { host: host?.name })),
  );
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
  await estate.known();
  const own = await estate.next();
  if (entered.newCode === undefined) void away.tell();
  else away.begin();
  if (await acceptInvitation()) return;
  if (own) {
    // A player has returned who has land already.
    if (map.camera === begun) visit(own);
    notices.inFront = true;
    return;
  }
  // Neighbours may have arrived while the player was choosing a name.
  guide.start(map.camera === begun ? await lookAtLife() : { ...fieldAt(map.camera), isSite: false });
}

/** Who has invited this visitor, until the invitation is accepted. */
let host: Host | undefined;

/** Shows the farm of the player whose invitation is in the address; returns whether there is one. */
async function lookAtHost(): Promise<boolean> {
  const name = invitedBy();
  host = name === undefined ? undefined : await findHost(game, name);
  if (!host?.farm) return false;

  map.look({ x: host.farm.x + 0.5, y: host.farm.y + 0.5, z: BEGIN_Z });
  return true;
}

/** Leads a newcomer to a place beside the host, and any other player to the host's farm. Returns whether it has. */
async function acceptInvitation(): Promise<boolean> {
  if (invitedBy() === undefined) return false;
  // The visitor may have looked around, and the host's chunk may have filled up meanwhile.
  await lookAtHost();
  const { name, farm: at } = host ?? {};
  host = undefined;
  // Without an answer, a reload tries again.
  if (name !== undefined) forgetInvitation();

  if (name === undefined || !at) {
    notices.show("invitation", { title: text.hostNotFound, closes: text.gotIt });
    return false;
  }
  if (name === game.player) toast(text.ownInvitation, false);
  else if (estate.chunks.length > 0) withDialogs(({ offerFriendship }) => offerFriendship(farm, name));
  else {
    choose(undefined, false);
    guide.start({ ...at, isSite: false, host: name });
    void untilLoaded(loadDialogs).then(({ befriend }) => befriend(farm, name));
  }
  return true;
}

/** Waits for the game's next event of this kind. */
function heard(event: "welcome"): Promise<void> {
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
  const own = [button(text.otherDevice, {}, () => void playElsewhere()), button(text.account, {}, openAccount)];
  withDialogs(({ showHelp }) => showHelp(seat, playing ? own : []));
});

/** Where the page began by itself, unless that was on the player's own land. */
let begun: Camera | undefined;

async function lookAtLife(): Promise<Start> {
  const start = await startLocation(game, sites);
  map.look({ x: start.x + 0.5, y: start.y + 0.5, z: BEGIN_Z });
  begun = map.camera;
  return start;
}

/** Begins at the place or the host in the link, on the player's own land, or in a lively place. */
async function begin(): Promise<void> {
  const login = takeLogin();
  // Whoever has logged in is not necessarily the player who was here last.
  const known = login && !login.left.links ? undefined : identity();
  if (!known) void loginOptions(game);
  const place = placeIn(location.hash);
  if (place) map.look(place);
  const welcomed = heard("welcome");
  playAs(known);
  void loadRest();
  await welcomed;
  // Whoever follows a link stays there, wherever the guide points.
  const learns = game.player === undefined ? undefined : guide.resume();
  map.marks.hint = learns;
  if (learns) away.begin();
  else void away.tell();
  const listed = estate.known();
  const isAtHost =
    invitedBy() !== undefined && (await (game.player === undefined ? lookAtHost() : listed.then(acceptInvitation)));
  if (!place && !isAtHost) {
    await listed;
    const own = learns ?? (await estate.next());
    if (own) {
      map.look({ x: own.x + 0.5, y: own.y + 0.5, z: BEGIN_Z });
      show(own);
      notices.inFront = true;
    } else {
      const start = await lookAtLife();
      // A player who left before the first claim gets the first steps again.
      if (game.me && estate.chunks.length === 0) guide.start(start);
    }
  }
  if (!known) play.hidden = false;
  if (login) {
    const { finishLogin, linkLogin } = (await untilLoaded(loadDialogs)).account;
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

/** Loads the rest of the page. Until the drawings have arrived, letters stand in for them. */
async function loadRest(): Promise<void> {
  // The dialogs must not delay the drawings, but cannot wait for a click: the gateway may be gone by then.
  await sprites.load().catch(() => {});
  void untilLoaded(loadDialogs).then(lateCards);

  if (!sprites.loaded) await untilLoaded(() => sprites.load());
  map.illustrate(await loadArtwork(), sprites, documents);
  panel.refresh();
  late?.orders.draw();
}

delayReloadWhile(() => game.underWay > 0);
void begin();
