/** Everything that the page says to players, in English. Each further language is another file with the same keys. */

import { currency, terrainName, theme } from "./theme.ts";

const ACORN = { one: "acorn", many: "acorns" };
/** The name of the world's currency. Texts that use it are functions or getters, because the world is known only later. */
export const money = () => currency(ACORN).many;
/** An amount of it, in which prices and harvests are given. */
export const acorns = (count: string) => `${count} ${count === "1" ? currency(ACORN).one : money()}`;
export const capital = (words: string) => words.charAt(0).toUpperCase() + words.slice(1);
export const fields = (count: string) => `${count} ${count === "1" ? "field" : "fields"}`;

export const en = {
  // Signing in.
  get title(): string {
    return theme()?.title ?? "Ice Age Farmland";
  },
  intro: "One shared world, a million fields wide. Claim a field, plant something, and meet your neighbours.",
  chooseName: "Choose a name",
  yourName: "Your name",
  tagAdded: "A few digits are added to your name, as in Anna.4821.",
  tagNeeded: "If your name has digits at the end, as in Anna.4821, type them too.",
  start: "Start playing",
  lookAround: "Just look around",
  returning: "I already have a farm",
  recoveryCode: "Recovery code",
  codeNeeded: "Your farm opens only with its recovery code. Enter it too.",
  newHere: "I’m new here",
  recoveryHint: "Find it under “Play on another device”, where you usually play.",
  nameTaken: (name: string) => `${name} is taken. Choose another name, or enter your recovery code if it’s you.`,
  nameLong: "That name is too long. In some scripts, a letter takes the room of two or three.",
  nameBad: "Use letters, digits and spaces, 32 characters at most.",
  wrongCode: (name: string) => `That isn’t ${name}’s recovery code. Check the name and the code.`,
  overloaded: "The world is very busy right now. Keep this page open, and you’ll get in automatically.",
  passwordPrompt: "This site’s password prompt blocks the game. Please tell whoever runs the site.",
  entryUnknown: "Your earlier try got no answer, and may have taken this name. Try again, or choose another.",
  noAnswer: "No answer. Please try again.",
  otherWorld: "Your farm is in another world. Choose a name to start here.",
  notSaved: "This browser won’t remember you. Write down your recovery code before you close the page.",

  // Changing to another device.
  otherDevice: "Play on another device",
  otherDeviceHow: (name: string) =>
    `Open the game there, choose “I already have a farm”, and enter the name ${name} with this code:`,
  otherDeviceKeep:
    "Keep it safe. It also brings your farm back if this browser forgets you, and anyone who has it can play as you.",
  codeOnce: "This world signs you out from time to time. Write this code down now: you won’t see it again.",
  codeNotShown: "(It can’t be shown here.)",

  // Logins.
  logIn: (provider: string) => `Log in with ${provider}`,
  loggedIn: "You’re logged in, and this login has no farm yet.",
  loginFailed: "The login didn’t work. Please try again.",
  closedLogin: "New players need a login here.",
  closedWorld: "This world isn’t taking new players here. Ask the people who run it how to join.",
  link: (provider: string) => `Link a login with ${provider}`,
  linkedElsewhere: "That login belongs to another farm.",
  tooManyLinks: "This farm can’t have any more logins.",

  // The account.
  account: "Account",
  cancel: "Cancel",
  signOut: "Sign out",
  signOutSure: "This browser will forget you. To come back, you need a linked login, or your name and recovery code:",
  signOutAll: "Sign out everywhere and get a new recovery code",
  download: "Download my data",
  delete: "Delete my account",
  deleteSure: (name: string) => `Your land and ${money()} will be gone for good. To confirm, type your name: ${name}`,
  codeToo: "Enter your recovery code too.",
  banned: "Your account is banned from this world. You can still look around.",
  deletionWaits: "Your account is about to be deleted. To keep it, ask the people who run this world.",
  /** Why a token no longer works. */
  voided: {
    revoked: "You’ve been signed out. Come back with a login or your current recovery code.",
    expired: "Your sign-in has expired. Come back with a login or your recovery code.",
    deleted: "Your account has been deleted.",
  },

  // Around the map.
  close: "Close",
  play: "Play",
  help: "Help",
  zoomIn: "Zoom in",
  zoomOut: "Zoom out",
  map: "The map",
  chosen: "The field you chose",
  firstSteps: "First steps",
  view: "What you see",
  connection: "Connection",
  keys:
    "Arrow keys move the cursor, ten fields with Shift. W, A, S and D move the map, plus and minus zoom. Enter opens a field. " +
    "C claims, P plants, T tends, H harvests. J goes to your land. Shift while you drag, or “Choose several”, chooses more fields.",
  rules: (perArea: string): readonly string[] => [
    `Claim free fields, up to ${perArea} in each area of 64\u00a0×\u00a064.`,
    `Plant and tend them. A bright disc marks what is ripe: harvest it for ${money()}.`,
    `${capital(money())} pay for buildings, and for fields with a price tag.`,
    "Choose a field to sell or trade it. To farm many at once, press “Choose several” and drag.",
  ],
  fastest: (crop: string) => `${capital(crop)} grows fastest.`,
  beforeBed: (crop: string, time: string, grounds: string) =>
    `${capital(crop)} takes ${time}: sow it before you leave. It grows on ${grounds}.`,
  campRule: "To own land in an area, you need a camp there. The fields around it are kept for you.",
  lapseRule: (time: string) => `If you do nothing in an area for ${time}, your land there becomes free.`,
  boundRule: (count: string) =>
    `When you pay another player, ${acorns(count)} must stay with you. You can build with them.`,
  minimap: "The whole world. Click to go there.",

  // The first steps.
  steps: {
    claim: "This field is free. Choose who should live here, then claim it.",
    camp: "Every farm begins with a camp. Found yours here: the fields around it will be kept for you.",
    plant: "It’s yours! Now plant something.",
    harvest: "Tend it once and it ripens sooner. Then harvest.",
  },
  astray: { claim: "You can’t begin on this field.", own: "This field isn’t yours." },
  takeMeBack: "Back to my spot",
  firstOrder: (order: string, pays: string) => `Your first order is ${order}, for ${acorns(pays)}.`,
  nextOrder: (order: string, pays: string) => `Your next order is ${order}, for ${acorns(pays)}.`,
  orderSoFar: (done: string, count: string) =>
    `You’ve harvested ${done} of the ${count} ordered. Press “Choose several” and drag to farm more fields.`,
  orderComplete: "Your first order is complete!",
  deliver: "Deliver",
  tooSlow: (time: string, crop: string) => `This takes ${time}. Meanwhile, claim another field and plant ${crop}.`,
  startHere: "start with this",
  stepOf: (step: number, steps: number) => `${step} of ${steps}`,
  stepsDone: "Now press “Choose several”, drag, and claim more fields at once.",
  keepFarm: "Keep your farm safe",
  keepFarmWhy: "Only this browser knows you. With your recovery code, you get your farm back on any device.",
  showCode: "Show my code",
  later: "Not now",
  gotIt: "Got it",
  skip: "Skip tutorial",

  // Invitations.
  friends: "Friends",
  invitedBy: (host: string) => `${host} has invited you!`,
  campBeside: (host: string) => `Found your camp here, and you’ll live next door to ${host}.`,
  claimBeside: (host: string) => `Claim this field, and you’ll live next door to ${host}.`,
  outsideArea: (host: string) => `This is outside ${host}’s area, so you couldn’t tend each other’s crops.`,
  noRoomBeside: (host: string) => `${host}’s area is full. From here you can visit, but not tend each other’s crops.`,
  hostNotFound: "Your friend’s farm can’t be found right now.",
  ownInvitation: "This is your own invitation. Send it to a friend!",

  // The player.
  you: "you",
  currency: (count: number): string => (count === 1 ? currency(ACORN).one : money()),
  pending: (count: string) => `+${count} on the way`,
  fields: (count: number): string => (count === 1 ? "field" : "fields"),
  toMyLand: "Go to my land",
  myLand: "My land",
  harvestAll: (count: string) => `Harvest all (${count})`,
  sowAgain: (count: string) => `Sow the same again on ${fields(count)}?`,
  sowAgainYes: "Sow again",
  nothingRipe: "Nothing is ripe right now.",
  landUnread: "Some of your land can’t be reached. Please try again later.",
  mostFields: "Most fields here",
  nobodyHere: "Nobody lives here yet.",

  // What has happened while the player was away, or happens out of sight.
  away: "While you were away",
  news: {
    ripe: (count: string, brings: string) =>
      `${fields(count)} ${count === "1" ? "is" : "are"} ripe: ${acorns(brings)}.`,
    sold: (who: string, count: string, price: string) => `${who} bought ${fields(count)} for ${acorns(price)}.`,
    cheered: (who: string) => `${who} cheered your farm.`,
    cheers: (count: string) => `Your farm has ${count} new ${count === "1" ? "cheer" : "cheers"}.`,
    helped: (who: string, count: string) => `${who} tended ${count} of your crops.`,
    rewarded: (pays: string) => `Helping your neighbours has earned you ${acorns(pays)}.`,
    neighbours: (who: string) => `New next door: ${who}.`,
    lapsed: (count: string) => `${fields(count)} became free, because you stayed away too long.`,
    lost: (count: string) => `${fields(count)} ${count === "1" ? "is" : "are"} no longer yours.`,
  },
  neighbours: "Neighbours",
  others: (count: string) => `${count} others`,

  // Orders and levels.
  orders: "Orders",
  todaysOrders: "Today’s orders",
  order: (crop: string, ground: string) => `${capital(crop)} on ${ground}`,
  deliveredFor: (pays: string) => `Delivered! You’ve earned ${acorns(pays)}.`,
  orderReady: (order: string) => `An order is ready to deliver: ${order}.`,
  forOrder: "for an order",
  showWhere: "Show me where",
  nearest: (ground: string) => `Here is free land on ${ground}.`,
  homeFar: (region: string, ms: string) =>
    `This land is at home in region ${region}. Every action here takes about ${ms} ms longer.`,
  homeUnreachable: (region: string) => `This land is at home in region ${region}, which can’t be reached right now.`,
  nearerLand: "Show land nearer to me",
  walletLate: "Your wallet can’t be reached right now. You can go on farming.",
  level: (level: number) => `Level ${level}`,
  levelUp: (level: number) => `You’ve reached level ${level}!`,
  unlocked: (building: string, price: string) => `New to build: ${building} (${price}).`,
  thenPlant: (crops: string) => `With it, you can plant ${crops}.`,
  nextLevel: (level: number, things: string) => `Level ${level} brings ${things}.`,
  needsBuilding: (building: string) => `Needs a building: ${building}`,
  needsBuildingAt: (building: string, level: number) => `Needs a building: ${building}, from level ${level}`,
  unlocksCrops: (crops: string) => `unlocks ${crops} in this area`,
  laterCrops: "Later crops",
  lockedHere: (building: string) => `That crop needs a building of yours in this area: ${building}.`,
  notSown: (count: string, crop: string, needs: string) => `No ${crop} on ${fields(count)}. ${needs}.`,
  short: (count: string) => `${count} short`,
  needsLevel: (level: number) => `Needs level ${level}`,

  // Camps.
  found: "Found your camp here",
  forFree: "Free of charge",
  founded: "Your camp stands! The fields around it are kept for you.",
  reservedFor: (owner: string) => `This field is kept for ${owner}’s camp.`,
  noRoomForCamp: "There’s no room for another camp here. Look a little further away.",
  nextCamp: (price: string) => `Your next camp costs ${acorns(price)}.`,
  campAfter: (price: string) => `A further camp after this one costs ${acorns(price)}.`,

  // A field.
  field: (x: number, y: number) => `Field ${x}, ${y}`,
  ground: "Ground",
  owner: "Owner",
  nobody: "nobody yet",
  unclaimable: "can’t be claimed",
  notKnown: "not known right now",
  livesHere: "Lives here",
  growing: "Growing",
  worth: (brings: string) => `worth ${acorns(brings)}`,
  sign: "Sign",
  built: "Buildings",
  nearby: "Nearby",
  thisArea: "This area",
  yoursOf: (held: string, limit: string) => `you have ${held} of ${limit} fields`,
  forSale: "For sale",
  price: acorns,
  lastSeen: "This may have changed.",
  saving: "Saving…",
  newRules: "The rules of this world have changed.",
  ripe: "ripe",
  ripeIn: (time: string) => `ripe in ${time}`,
  grown: (percent: number) => `${percent} percent grown`,
  free: "free",

  // Several fields.
  chooseSeveral: "Choose several",
  severalChosen: "The fields you chose",
  several: (count: string) => `${count} fields`,
  severalHow: (most: string) => `Drag over up to ${most} fields.`,
  areaFull: (limit: string) => `You can have ${limit} fields in this area. Claim more further away.`,
  doneSeveral: (done: string, all: string) => `Done on ${done} of ${all} fields.`,
  toGo: (count: string) => `Saving… ${fields(count)} to go.`,
  unsure: (count: string) => `No answer yet for ${fields(count)}. You’ll be told as soon as the world answers.`,
  foundOut: "The world has answered.",
  doneEach: {
    build: (count: string, _: string) => `Built on ${fields(count)}.`,
    claim: (count: string, _: string) => `${fields(count)} claimed!`,
    plant: (count: string, _: string) => `${fields(count)} planted.`,
    tend: (count: string, _: string) => `${fields(count)} tended.`,
    harvest: (count: string, brings: string) => `${fields(count)} harvested! ${acorns(brings)} on the way.`,
  },

  // The actions on a field.
  claim: "Claim this field",
  whoLives: "Who should live here?",
  plant: (crop: string, brings: string, time: string) => `Plant ${crop}: ${acorns(brings)} in ${time}`,
  brings: (brings: string, time: string) => `${acorns(brings)} in ${time}`,
  tend: "Tend it",
  tended: (time: string) => `Ripe ${time} sooner`,
  helpOwner: "Tend it for your neighbour",
  helpGains: (time: string, pays: string) => `Ripe ${time} sooner, and ${acorns(pays)} for you at the harvest`,
  helpedAlready: "A neighbour has tended this crop already.",
  helpNeedsLand: "With a field in this area, you could tend this crop and be paid for it.",
  helpDone: (owner: string, pays: string) => `You’ve helped ${owner}! You get ${acorns(pays)} at the harvest.`,
  elsewhere: "Grows elsewhere",
  growsOn: (crop: string, grounds: string) => `${capital(crop)} grows on ${grounds}. Show me where`,
  harvest: (brings: string) => `Harvest ${acorns(brings)}`,
  build: "Build",
  buildThis: (building: string, effect: string) => `Build ${building}: ${effect}`,
  buy: (price: string) => `Buy it for ${acorns(price)}`,
  sell: "Sell or give up",
  get priceInAcorns(): string {
    return `Price in ${money()}`;
  },
  noAmount: (most: string) => `Enter a whole number of at most ${most}.`,
  giftSure: "Offer this field for nothing? Anyone can take it at once, with everything on it.",
  giftYes: "Offer it for nothing",
  offer: "Offer for sale",
  withdraw: "Don’t sell",
  askFor: "Ask for it in a trade",
  putIn: "Put it into a trade",
  changeCrop: "Change the crop",
  uproot: "Uproot",
  uprootSure: "Uproot this crop? It brings nothing, and you can plant again at once.",
  uprootYes: "Pull it out",
  afterUpdate: "That will work once the servers have finished their update.",
  abandon: "Give up this field",
  abandonSure: (x: number, y: number) => `Give up field ${x}, ${y}? Everything on it is lost, and anyone can claim it.`,
  abandonYes: "Give it up",
  abandonNo: "Keep it",
  effects: {
    harvest: (percent: number) => `${percent} % more to harvest`,
    ripening: (percent: number) => `ripens ${percent} % sooner`,
    tending: (percent: number) => `tending helps ${percent} % more`,
  },
  thrivesOn: (grounds: string) => `on ${grounds}`,
  thrivesWith: (crops: string) => `with ${crops}`,
  thrives: (where: string, effects: string) => `Thrives ${where}: ${effects}`,
  thrivesHere: "thrives here",
  around: (radius: number, effects: string) => `${effects} up to ${fields(String(radius))} around it`,
  noEffect: "good company",
  noUse: "looks good",

  // Cheers.
  cheers: "Cheers",
  cheer: "Cheer",
  cheered: "You’ve cheered",
  cheerDone: (field: string) => `${field} has your cheer!`,
  cheerKept: (disks: number) =>
    `It’s saved on ${disks} ${disks === 1 ? "disk" : "disks"}, and will arrive as soon as the field’s region can be reached.`,

  // Trades.
  trades: "Trades",
  blocked: (player: string) => `${player} can’t send you offers any more.`,
  blockedNames: "Blocked players",
  unblock: (player: string) => `Unblock ${player}`,
  unblocked: (player: string) => `${player} can send you offers again.`,
  noRoomToBuy: "You can’t buy this field, because you have no room for it.",
  swapOnly: (limit: string) =>
    `You can have only ${limit} fields in this area. In a trade, give one of them in return.`,
  haveOnly: (has: string) => `You have only ${acorns(has)}.`,
  theyLackAcorns: (player: string) => `${player} doesn’t have enough ${money()} for that right now.`,
  /** What the other player, or time, has made of an offer. */
  ended: {
    accepted: (player: string) => `${player} has accepted your offer!`,
    declined: (player: string) => `${player} has declined your offer.`,
    withdrawn: (player: string) => `${player} has taken back an offer to you.`,
    others: (count: string) => `${count} other offers have ended too.`,
    expired: (player: string) => `Your offer to ${player} has run out.`,
  },
  tradeUnanswered: "No answer yet. Look at your trades in a moment.",
  notTraded: {
    not_owner: "Part of this trade belongs to somebody else now.",
    too_many_in_chunk: "One of you can’t have any more fields around there.",
    no_such_player: "Nobody here has that name.",
    no_such_trade: "That offer is gone.",
    trade_ended: "That offer has ended.",
    being_traded: "Part of this trade is changing hands right now. Please try again.",
    unanswered: "Part of this trade can’t be reached. The offer still stands, so please try again later.",
    too_many_trades: "Too many offers are waiting. Deal with some of them first.",
    no_camp: "Whoever gets a field needs a camp in its area.",
    blocked: "That player isn’t taking offers from you.",
    too_many_blocked: "You can’t block any more players. Unblock somebody under “Account” first.",
    odd_trade: "Choose another player and 1 to 32 things.",
  },

  // The outcomes of commands.
  done: {
    claim: (field: string) => `${field} is yours!`,
    plant: (field: string) => `${field} is planted.`,
    tend: (field: string) => `${field} is tended.`,
    harvest: (_: string, brings: string) => `Harvested! ${acorns(brings)} on the way.`,
    build: (field: string) => `${field} has a new building.`,
    offer: (field: string) => `${field} has a new price.`,
    withdraw: (field: string) => `${field} is no longer for sale.`,
    uproot: (field: string) => `${field} is ready for a new crop.`,
    abandon: (field: string) => `${field} is free again.`,
    buy: (field: string) => `${field} is yours now!`,
  },
  nothingTo: {
    claim: "You can’t claim this field.",
    plant: "You can’t plant here.",
    tend: "There’s nothing to tend here.",
    harvest: "There’s nothing to harvest here.",
  },
  sold: (buyer: string, field: string, price: string) => `${buyer} has bought ${field} for ${acorns(price)}.`,
  tooLate: (owner: string) => `Too late: ${owner} claimed this field first.`,
  somebody: "somebody else",
  deletedPlayer: "(deleted)",
  belongsTo: (owner: string) => `This field belongs to ${owner}.`,
  refused: {
    already_owned: "This field is already yours.",
    not_owner: "Claim this field first.",
    get not_claimable(): string {
      const [lake, rock] = [terrainName("lake"), terrainName("rock")];
      return `Nobody can claim ${lake ?? "lakes"} and ${rock ?? "rocks"}.`;
    },
    already_planted: "Something is growing here already.",
    nothing_planted: "Nothing is growing here.",
    already_tended: "You’ve already tended this crop.",
    not_ripe: "This isn’t ripe yet.",
    ripe: "This is ripe: harvest it.",
    wrong_terrain: "That doesn’t grow on this ground.",
    already_built: "You’ve already built that here.",
    price_too_high: "That price is too high.",
    not_for_sale: "This field isn’t for sale any more.",
    suspended: "That player can’t sell or trade at the moment.",
    field_changed: "This field has just changed. Have another look.",
    costs_more: "The price has gone up. Have another look.",
    get too_few_acorns(): string {
      return `You don’t have enough ${money()} for that.`;
    },
    get starting_acorns(): string {
      return `The ${money()} that a player starts with can’t go to others. Earn more by harvesting first.`;
    },
    no_camp: "You need a camp in this area first. Choose a free field to found one.",
    reserved: "That’s too close to somebody else’s camp.",
    camp_stays: "A camp can’t be sold or traded. You can give it up once it’s your last field in its area.",
    too_many_camps: "You have as many camps as anyone can have.",
    needs_building: "That crop needs a building of yours in this area.",
    locked: "You need a higher level for that.",
    retired: "That isn’t available in this world any more.",
    order_unfinished: "That order isn’t complete yet.",
    no_such_order: "That order has run out. There are new ones.",
    too_many_errands: "You’ve paid for many things at once. Wait a moment.",
    being_traded: "This field is changing hands right now. Please try again.",
    guard_silent: "The game can’t check this right now. Please try again in a moment.",
    no_verdict: "The game hasn’t checked this. Please try again.",
  },
  impossible: "That isn’t possible here.",
  tryAgain: "That didn’t work. Please try again.",
  tooFast: "Not so fast! Please try again in a moment.",
  unanswered: "No answer yet. The field will show whether it worked.",

  // The connection.
  connecting: "Connecting…",
  connected: "Connected",
  reconnecting: "Reconnecting…",
  outOfDate: "Out of date",
  waiting: "Reconnecting… You can keep looking around.",
  unsaved: "Reconnecting… Your last move isn’t saved yet, so keep this page open.",
  retry: "Try now",
  readOnly: "You can look around here, but nothing can be changed right now.",
  shutOut: "The game won’t let you in. Please reload the page.",
  reload: "Reload",
  oldBrowser: "This browser can’t show the map. Please use a current Chrome, Edge, Firefox or Safari.",

  // Names; an entry without one here is shown by its name in the rule book.
  terrain: { ice: "ice", snow: "snow", tundra: "tundra", pine: "pine forest", lake: "lake", rock: "rock" },
  names: {} as Readonly<Record<string, string>>,
  /** The names of the eight banners: colour and pattern. */
  banners: [
    "brown stripes",
    "sky dots",
    "green bars",
    "violet waves",
    "blue cross",
    "red chevrons",
    "pink rings",
    "black checks",
  ],
};

/** The texts of a language. */
export type Text = typeof en;
