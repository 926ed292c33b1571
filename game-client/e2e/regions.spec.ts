/** A player in Tokyo, in a world whose land is at home in three regions. */

import { fileURLToPath } from "node:url";
import { expect, type Page, test } from "@playwright/test";
import { Api, drawId } from "../packages/sdk/src/index.ts";
import { Cluster, gatewaysKnownAt } from "./cluster.ts";
import { Farmer, link, type Spot } from "./farmer.ts";
import { chooseMiddle, follow, overHttp, owner, press, register, stored } from "./seat.ts";
import { HASTIEST } from "./worlds.ts";

const REGIONS = fileURLToPath(new URL("../../maps/regions/three.toml", import.meta.url));
const [IRELAND, TOKYO, VIRGINIA] = [1, 2, 3];
/** The servers delay only QUIC, so the test adds the player's distance; in milliseconds. */
const FAR_MS = 400;

let cluster: Cluster;
test.beforeAll(async () => {
  const world = `${HASTIEST}\n[[policies]]\nhomes = { IR = 1, TO = 1, VA = 1 }\n`;
  cluster = await Cluster.of(world, "--regions", REGIONS, "--nodes", "3", "--local-wallets");
  await expect.poll(() => gatewaysKnownAt(cluster.at(IRELAND))).toContain(cluster.at(TOKYO));
  for (const node of [TOKYO, VIRGINIA]) {
    await expect.poll(async () => (await new Api(cluster.at(node)).home(0, 0)).rtt_ms).not.toBeNull();
  }
});
test.afterAll(() => cluster.stop());

async function chosen(page: Page): Promise<Spot> {
  const [x = 0, y = 0] = (await page.locator("#panel h2").innerText()).match(/\d+/g)?.map(Number) ?? [];
  return [x, y];
}

test("a newcomer moves to Tokyo, settles there, and farms on without a wallet", async ({ page }) => {
  await overHttp(page.context());
  const homeOfChosen = async () => (await new Api(cluster.at(TOKYO)).home(...(await chosen(page)))).region;
  const warning = page.locator("#panel").getByRole("note");
  for (const node of [IRELAND, VIRGINIA]) {
    await page.route(`${cluster.at(node)}/readyz`, (route) => void setTimeout(() => route.fallback(), FAR_MS));
  }
  await page.goto(cluster.at(IRELAND));
  await register(page, "scrat");
  await expect(page.locator("#badge")).toHaveAttribute("title", /^n2 /);
  await expect(page.getByRole("button", { name: "Claim this field" })).toBeVisible();
  expect(await homeOfChosen()).toBe("TO");

  // Somebody else is first.
  const taken = await chosen(page);
  const askedAgain = page.waitForRequest(`${cluster.at(TOKYO)}/v1/sites?near=*`);
  await (await Farmer.enter(cluster, "sid")).does("claim", [taken]);
  await askedAgain;
  await expect.poll(() => chosen(page)).not.toEqual(taken);

  const [far] = await new Api(cluster.at(VIRGINIA)).sites();
  await follow(page, link([far?.x ?? 0, far?.y ?? 0]));
  await chooseMiddle(page);
  await expect(warning).toContainText(/region VA.*about \d{3} ms longer/);
  await press(page, "Show land nearer to me");
  await expect.poll(homeOfChosen).toBe("TO");
  await expect(warning).toBeHidden();

  await press(page, "Claim this field");
  const own = await chosen(page);
  await press(page, "Skip tutorial");
  await expect.poll(() => stored(page)).toContain("neighbours");

  // A real cut needs nine nodes. To the page it means that no `me` arrives.
  await page.routeWebSocket(/\/v1\/ws\b/, (socket) =>
    socket.connectToServer().onMessage((message) => message.includes("chunk_fields") || socket.send(message)),
  );
  await page.setViewportSize({ width: 390, height: 844 });
  await page.goto(cluster.at(IRELAND));
  await expect(page.getByText("Your wallet can’t be reached")).toBeVisible();
  expect(await chosen(page)).toEqual(own);
  await page.locator('#panel [data-what="lichen"]').click();
  await expect(page.locator("#purse .reap")).toBeVisible();
});

test("two Annas are told apart by their tags, also in a trade, and one returns on a phone", async ({ page }) => {
  const api = new Api(cluster.at(TOKYO));
  const [first, second] = await Promise.all([api.enter("Anna", drawId()), api.enter("Anna", drawId())]);
  const [site] = await api.sites();
  const spot: Spot = [site?.x ?? 0, site?.y ?? 0];
  const headers = { Authorization: `Bearer ${second.token}` };
  await page.request.post(`${cluster.at(TOKYO)}/v1/fields/${spot.join("/")}/claim`, { headers, data: {} });
  const goods = { give: { fields: [], acorns: 3 }, want: { fields: [], acorns: 0 } };
  await api.offerTrade(second.token, { with: first.player.name, ...goods });

  await page.setViewportSize({ width: 390, height: 844 });
  await page.goto(`${cluster.at(TOKYO)}/${link(spot)}`);
  await expect(page.getByText("A few digits are added")).toBeVisible();
  await page.getByLabel("Choose a name").fill("A".repeat(28));
  await press(page, "Start playing");
  await expect(page.getByRole("alert")).toContainText("too long");

  await page.getByLabel("Choose a name").fill(first.player.name);
  await press(page, "Start playing");
  await page.getByLabel("Recovery code").fill(first.recovery_code ?? "");
  await press(page, "Start playing");
  await expect(page.locator("#purse .name-tag")).toHaveText(first.player.name.replace("Anna", ""));
  await expect(page.locator("#trades")).toContainText(second.player.name);

  await follow(page, link(spot));
  await chooseMiddle(page);
  await expect(owner(page)).toContainText(second.player.name);

  // An offer of far land has the same warning as a claim.
  const [far] = await new Api(cluster.at(VIRGINIA)).sites();
  const farSpot: [number, number] = [far?.x ?? 0, far?.y ?? 0];
  await page.request.post(`${cluster.at(TOKYO)}/v1/fields/${farSpot.join("/")}/claim`, { headers, data: {} });
  await api.offerTrade(second.token, { with: first.player.name, ...goods, give: { fields: [farSpot], acorns: 0 } });
  await page.locator("#trades summary").click();
  await expect(page.locator("#trades").getByRole("note")).toContainText("region VA");
});

test("the console shows zones, standby budgets and a shard's home", async ({ page }) => {
  await page.goto(`${cluster.at(TOKYO)}/console`);
  await expect(page.locator("#nodes dt", { hasText: "Zone" })).toHaveCount(3);
  await expect(page.locator("#distances tbody tr")).toContainText([/\d of \d/, /\d of \d/, /\d of \d/]);

  await page.locator("#shards rect").last().click();
  await expect(page.locator("#chosen")).toContainText(/home: (IR|TO|VA) · should survive/);
  await expect(page.locator("#chosen tr", { hasText: "n2" })).toContainText("TO");
});
