// A shop: a payment provider reports orders, refunds and chargebacks, and the buyer's wallet follows what remains paid.
//
//   ICEFARM_TOKEN     from `icefarm cluster token --service shop --may show,grant,charge --max-acorns 5000`
//   ICEFARM_GATEWAYS  with commas between them; http://localhost:8080 by default
//   SHOP_SECRET       the provider's signing secret, whsec_...
//   SHOP_DATA         the folder of the orders, which all copies of the shop must share; shop-data by default
//   SHOP_RETRY_S      the pause between attempts at orders that wait; 10 by default
//   SHOP_HOST         127.0.0.1 by default, for a proxy that ends TLS
//   SHOP_PORT         3000 by default
//
// Stripe: send it checkout.session.completed, checkout.session.async_payment_succeeded, charge.refunded and charge.dispute.*. Give each
// Checkout Session `metadata.product`, and the buyer's external id as `client_reference_id` or the name as `metadata.player`.
//
// Standard Webhooks: { "type": "order.paid", "data": { "id": "1017", "player": "scrat", "product": "pouch" } }

import { createHmac, randomUUID, timingSafeEqual } from "node:crypto";
import * as fs from "node:fs";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { Api, ApiError, parseJson, Service } from "@icefarm/sdk";
import { Webhook } from "standardwebhooks";

/**
 * @typedef {{ externalId?: string, player?: string, product: string, acorns: number, price: number }} Purchase
 * @typedef {{ purchase?: Purchase, refunded?: number, dispute?: string, disputed?: number, won?: boolean }} Fact
 * @typedef {{ order: string, fact: Fact }} Report
 * @typedef {{ player: string, due: number, change: number }} Step
 */

const PRODUCTS = new Map([
  ["pouch", 500],
  ["sack", 5_000],
]);
const MAX_BODY_BYTES = 1_048_576;
const MAX_SIGNATURE_AGE_S = 300;

const { ICEFARM_TOKEN: token, ICEFARM_GATEWAYS = "http://localhost:8080" } = process.env;
const { SHOP_SECRET = "", SHOP_DATA = "shop-data", SHOP_RETRY_S = "10" } = process.env;
const { SHOP_HOST = "127.0.0.1", SHOP_PORT = "3000" } = process.env;
if (!token || !SHOP_SECRET) throw new Error("set ICEFARM_TOKEN and SHOP_SECRET");
if (!(Number(SHOP_RETRY_S) > 0)) throw new Error("SHOP_RETRY_S must be a number above 0");

const gateways = ICEFARM_GATEWAYS.split(",");
const [api, service] = [new Api(gateways), new Service({ gateways, token })];
const [ORDERS, WAITING, DRAFTS] = [join(SHOP_DATA, "orders"), join(SHOP_DATA, "waiting"), join(SHOP_DATA, "drafts")];
for (const folder of [ORDERS, WAITING, DRAFTS]) fs.mkdirSync(folder, { recursive: true });

const server = createServer(async (request, response) => {
  // The provider repeats a request until it gets a 2xx, so that is sent only once the report is on disk.
  const status = await handle(request).catch((error) => {
    console.error(`a report is not stored: ${error.message}`);
    return error instanceof RangeError ? 422 : 503;
  });
  response.writeHead(status).end();
});
server.listen(Number(SHOP_PORT), SHOP_HOST, () => console.log(`listening at ${JSON.stringify(server.address())}`));

// Stripe gives up after three days, and a buyer may log in later than that. So the shop retries by itself.
for (;;) {
  await pause(Number(SHOP_RETRY_S) * 1_000);
  for (const marker of fs.readdirSync(WAITING)) await attempt(marker);
}

/** @param {import("node:http").IncomingMessage} request */
async function handle(request) {
  let body = Buffer.alloc(0);
  for await (const chunk of request) {
    body = Buffer.concat([body, chunk]);
    if (body.length > MAX_BODY_BYTES) return 413;
  }

  // The signature covers the bytes as they were sent, so they are parsed only afterwards.
  const headers = /** @type {Record<string, string>} */ (request.headers);
  const stripe = headers["stripe-signature"];
  if (!(stripe ? isSignedByStripe(body, stripe) : isSignedByStandard(body, headers))) return 401;
  const report = (stripe ? fromStripe : fromStandard)(parseJson(body.toString()));
  if (!report) return 204;

  // Each report has a marker of its own, so that finishing one never hides another.
  const marker = `${encodeURIComponent(report.order)}+${randomUUID()}`;
  writeOnce(join(folderOf(report.order), `fact-${randomUUID()}`), report.fact);
  writeOnce(join(WAITING, marker), {});
  return (await attempt(marker)) ? 204 : 202;
}

/** @param {Buffer} body @param {string} header such as `t=1700000000,v1=5257a8...`, with a `v1` for each active secret */
function isSignedByStripe(body, header) {
  const parts = header.split(",").map((part) => part.trim().split("="));
  const time = parts.find(([name]) => name === "t")?.[1];
  if (!(Math.abs(Date.now() / 1_000 - Number(time)) <= MAX_SIGNATURE_AGE_S)) return false;

  const expected = createHmac("sha256", SHOP_SECRET).update(`${time}.`).update(body).digest();
  const signatures = parts.filter(([name]) => name === "v1").map(([, hex = ""]) => Buffer.from(hex, "hex"));
  return signatures.some((given) => given.length === expected.length && timingSafeEqual(given, expected));
}

/** @param {Buffer} body @param {Record<string, string>} headers */
function isSignedByStandard(body, headers) {
  try {
    new Webhook(SHOP_SECRET).verify(body, headers);
    return true;
  } catch {
    return false;
  }
}

/** Refunds and disputes name the payment and not the session, so that is the order's id. @param {any} event @returns {Report | undefined} */
function fromStripe({ type, data }) {
  const { id, payment_intent, ...object } = data?.object ?? {};
  const order = payment_intent ?? id;

  if (["checkout.session.completed", "checkout.session.async_payment_succeeded"].includes(type)) {
    // A bank transfer completes the session days before it is paid.
    if (object.payment_status === "unpaid") return undefined;
    const { player, product } = object.metadata ?? {};
    return paid(order, { externalId: object.client_reference_id, player, product, price: object.amount_total });
  }
  if (type === "charge.refunded") return { order, fact: { refunded: object.amount_refunded } };
  // An inquiry (`warning_...`) moves no money.
  if (type?.startsWith("charge.dispute.") && !/^(warning_|prevented)/.test(object.status)) {
    const won = object.status === "won" || type === "charge.dispute.funds_reinstated";
    return { order, fact: { dispute: id, disputed: object.amount, won } };
  }
  return undefined;
}

/** @param {any} message @returns {Report | undefined} */
function fromStandard({ type, data }) {
  return type === "order.paid" ? paid(data?.id, { player: data?.player, product: data?.product, price: 1 }) : undefined;
}

/** @param {string | number | bigint | undefined} order @param {Omit<Purchase, "acorns">} purchase @returns {Report} */
function paid(order, purchase) {
  const acorns = PRODUCTS.get(purchase.product);
  if (!order || !acorns || !(purchase.externalId || purchase.player))
    throw new RangeError(`order ${order} needs a buyer and a known product: ${JSON.stringify(purchase)}`);
  return { order: String(order), fact: { purchase: { ...purchase, acorns } } };
}

/** Returns whether the marker's order is settled. If not, the marker stays for the next attempt. @param {string} marker */
async function attempt(marker) {
  const order = decodeURIComponent(marker.slice(0, marker.indexOf("+")));
  try {
    if (!(await settle(order))) return false;
    fs.rmSync(join(WAITING, marker), { force: true });
    return true;
  } catch (error) {
    console.error(`order ${order} waits: ${error}`);
    return false;
  }
}

/** Moves acorns until the buyer has what is due. Returns false while the buyer has no player. @param {string} order */
async function settle(order) {
  const folder = folderOf(order);
  /** @type {Step | undefined} */
  let last;
  let held = 0;

  for (let nth = 0; ; nth++) {
    // A step is on disk before it is sent, so a restart or another copy sends the same command under the same key.
    const [planned, done] = [join(folder, `step-${nth}`), join(folder, `done-${nth}`)];
    if (!fs.existsSync(planned)) {
      const names = fs.readdirSync(folder).filter((name) => name.startsWith("fact-"));
      /** @type {Fact[]} */
      const facts = names.map((name) => read(join(folder, name)));
      const purchase = facts.find((fact) => fact.purchase)?.purchase;
      const due = purchase ? acornsDue(purchase, facts) : 0;
      if (!purchase || due === (last?.due ?? 0)) return true;

      const player = last?.player ?? (await findBuyer(purchase));
      if (!player) return false;
      writeOnce(planned, { player, due, change: due - held });
    }

    last = /** @type {Step} */ (read(planned));
    if (!fs.existsSync(done)) writeOnce(done, { moved: await move(order, nth, last) });
    held += read(done).moved;
  }
}

/** The share of the acorns that remains paid. Neither the order of the facts nor a repeat changes it. @param {Purchase} purchase @param {Fact[]} facts */
function acornsDue({ acorns, price }, facts) {
  // Stripe reports the sum of all refunds so far.
  let returned = Math.max(0, ...facts.map(({ refunded = 0 }) => refunded));

  const won = new Set(facts.filter((fact) => fact.won).map((fact) => fact.dispute));
  const disputes = new Map(facts.map(({ dispute, disputed = 0 }) => [dispute, disputed]));
  for (const [dispute, amount] of disputes) if (!won.has(dispute)) returned += amount;

  return returned === 0 ? acorns : Math.max(0, Math.floor((acorns * (price - returned)) / price));
}

/** A grant to a player who does not exist yet would use up its key for good, so this asks first. @param {Purchase} purchase */
async function findBuyer({ externalId, player = "" }) {
  try {
    if (externalId) return (await service.findAccount({ external_id: externalId })).name;
    return (await api.readPlayer(player, { read: "strong" })).player.name;
  } catch (error) {
    if (error instanceof ApiError && error.problem.status === 404) return undefined;
    throw error;
  }
}

/** Returns by how much the wallet has changed. @param {string} order @param {number} nth @param {Step} step */
async function move(order, nth, { player, change }) {
  if (change === 0) return 0;
  const command = { acorns: Math.abs(change), key: nth === 0 ? `order/${order}` : `order/${order}/${nth}` };

  try {
    if (change > 0) {
      await service.grant(player, { ...command, reason: nth === 0 ? "purchase" : "dispute won" });
      console.log(`order ${order}: ${player} gets ${change} acorns`);
      return change;
    }
    const { charged } = await service.charge(player, { ...command, up_to: true, reason: "refund or chargeback" });
    console.log(`order ${order}: ${player} returns ${charged} of ${-change} acorns`);
    return -(charged ?? 0);
  } catch (error) {
    // These are the key's outcome, which no repeat changes: the player has been deleted, for example.
    const isFinal = error instanceof ApiError && [404, 409, 422].includes(error.problem.status);
    if (!isFinal || error.kind === "journal_full") throw error;
    console.error(`order ${order} needs a person: ${error.message}`);
    return 0;
  }
}

/** @param {string} order */
function folderOf(order) {
  return join(ORDERS, `order-${encodeURIComponent(order)}`);
}

/** @param {string} file */
function read(file) {
  return JSON.parse(fs.readFileSync(file, "utf8"));
}

/** Creates a whole file durably, unless it exists: of two copies of the shop, the first wins. @param {string} file @param {object} value */
function writeOnce(file, value) {
  const draft = join(DRAFTS, randomUUID());
  fs.writeFileSync(draft, JSON.stringify(value), { flush: true });
  fs.mkdirSync(dirname(file), { recursive: true });

  try {
    fs.linkSync(draft, file);
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code !== "EEXIST") throw error;
  } finally {
    fs.rmSync(draft);
  }

  for (const folder of [dirname(file), dirname(dirname(file))]) {
    const handle = fs.openSync(folder, "r");
    fs.fsyncSync(handle);
    fs.closeSync(handle);
  }
}
