// A shop: a payment provider reports each paid order with a signed Standard Webhooks request, and the player gets the acorns, once.
//
//   ICEFARM_TOKEN     from `icefarm cluster token --service shop --may grant --max-acorns 5000`
//   ICEFARM_GATEWAYS  with commas between them; http://localhost:8080 by default
//   SHOP_SECRET       the provider's signing secret, whsec_...
//   SHOP_HOST         127.0.0.1 by default, for a proxy that ends TLS
//   SHOP_PORT         3000 by default
//
// The request's body: { "type": "order.paid", "data": { "id": "1017", "player": "scrat", "product": "pouch" } }

import { createServer } from "node:http";
import { ApiError, Service } from "@icefarm/sdk";
import { Webhook } from "standardwebhooks";

const PRODUCTS = new Map([
  ["pouch", 500],
  ["sack", 5_000],
]);
const MAX_BODY_BYTES = 65_536;
const { ICEFARM_TOKEN: token, ICEFARM_GATEWAYS = "http://localhost:8080" } = process.env;
const { SHOP_SECRET, SHOP_HOST = "127.0.0.1", SHOP_PORT = "3000" } = process.env;
if (!token || !SHOP_SECRET) throw new Error("set ICEFARM_TOKEN and SHOP_SECRET");
const service = new Service({ gateways: ICEFARM_GATEWAYS.split(","), token });
const webhook = new Webhook(SHOP_SECRET);

const server = createServer(async (request, response) => {
  // The provider repeats a request until it gets a 2xx, so that is sent only after the grant.
  const status = await handle(request).catch((error) => {
    console.error(`an order is not delivered: ${error.message}`);
    // A 422 needs a person: the player is gone, for example, and the order must be refunded.
    return error instanceof ApiError && [400, 404, 409, 422].includes(error.problem.status) ? 422 : 503;
  });
  response.writeHead(status).end();
});
server.listen(Number(SHOP_PORT), SHOP_HOST, () => console.log(`listening at ${JSON.stringify(server.address())}`));

/** @param {import("node:http").IncomingMessage} request */
async function handle(request) {
  let body = Buffer.alloc(0);
  for await (const chunk of request) {
    body = Buffer.concat([body, chunk]);
    if (body.length > MAX_BODY_BYTES) return 413;
  }
  /** @typedef {{ type?: string, data?: { id?: string | number, player?: string, product?: string } }} Message */
  let message;
  try {
    // The signature covers the bytes as they were sent, so they are parsed only afterwards.
    message = /** @type {Message} */ (webhook.verify(body, /** @type {Record<string, string>} */ (request.headers)));
  } catch {
    return 401;
  }
  if (message?.type !== "order.paid") return 204;
  const { id, player, product = "" } = message.data ?? {};
  const acorns = PRODUCTS.get(product);
  if (!id || !player || !acorns) {
    console.error(`an order is not understood: ${JSON.stringify(message.data)}`);
    return 422;
  }
  // The key is the order's id, not `webhook-id`: a provider may report one order in several messages.
  const { repeated } = await service.grant(player, { acorns, key: `order/${id}`, reason: product });
  console.log(`order ${id}: ${repeated ? "delivered before" : `${player} gets ${acorns} acorns`}`);
  return 204;
}
