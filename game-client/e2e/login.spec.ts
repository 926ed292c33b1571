/** Logins at a real OpenID Connect provider. Registration is open at n1 and closed at n2; the tokens of n3 expire. */

import { expect, type Page, test } from "@playwright/test";
import { Cluster } from "./cluster.ts";
import { CLIENT_ID, CLIENT_SECRET, type RunningProvider, startProvider } from "./provider.ts";
import { press, register, stored } from "./seat.ts";

const PLACE = "#30930,8190,32";

let cluster: Cluster;
let provider: RunningProvider;
test.beforeAll(async () => {
  cluster = await Cluster.start();
  provider = await startProvider(cluster.http);
  const acme = `name = "Acme"\nissuer = "${provider.issuer}"\nclient_id = "${CLIENT_ID}"\nclient_secret_file = "secret"`;
  for (const [nth, setting] of ["", 'registration = "closed"', "token_days = 1"].entries()) {
    cluster.configure(nth + 1, `[accounts]\n${setting}\n[[accounts.providers]]\n${acme}\n`, { secret: CLIENT_SECRET });
    await expect.poll(async () => (await fetch(`${cluster.at(nth + 1)}/v1/logins`)).text()).toContain("Acme");
  }
});
test.afterAll(async () => {
  provider.stop();
  await cluster.stop();
});

async function logIn(page: Page, user: string, button = "Log in with Acme"): Promise<void> {
  await press(page, button);
  await page.getByLabel("User", { exact: true }).fill(user);
  await press(page, "Continue");
}

test("the first login asks for a name, and the next one finds the farm, in another browser at another node", async ({
  page,
  browser,
}) => {
  await cluster.player("taken");
  await page.goto(`${cluster.at(1)}/${PLACE}`);
  await logIn(page, "user-1");
  await expect(page.getByRole("dialog")).toContainText("this login has no farm yet");
  await expect(page).toHaveURL(`${cluster.at(1)}/${PLACE}`);
  await page.getByLabel("Choose a name").fill("taken");
  await press(page, "Start playing");
  await expect(page.getByRole("alert")).toContainText("taken is taken");
  await register(page, "ellie");
  await press(page, "Claim this field");
  await expect(page.locator("#purse")).toContainText("1 field");
  expect(await stored(page)).not.toContain("verifier");

  const phone = await browser.newPage();
  await phone.goto(`${cluster.at(2)}/?lang=de${PLACE}`);
  await logIn(phone, "user-1", "Mit Acme anmelden");
  await expect(phone.locator("#purse")).toContainText(/ellie.*1 Feld/);
  await phone.close();
});

test("a farm links a login, which no other farm can then have", async ({ page }) => {
  await page.goto(`${cluster.at(1)}/${PLACE}`);
  await register(page, "manny");
  await press(page, "Account");
  await logIn(page, "user-2", "Link a login with Acme");
  await expect(page.locator("#toasts")).toContainText("You can log in to this farm with Acme");

  // Another port is another origin, with a storage of its own. The provider remembers its user.
  await page.goto(`${cluster.at(2)}/${PLACE}`);
  await press(page, "Log in with Acme");
  await expect(page.locator("#purse")).toContainText("manny");

  await page.goto(`${cluster.at(3)}/${PLACE}`);
  await register(page, "buck");
  // This token expires, so the code is shown now or never, and a link needs it.
  await expect(page.getByRole("dialog")).toContainText("you won’t see it again");
  const code = await page.locator("dialog output").innerText();
  await press(page, "Close");
  await press(page, "Account");
  await press(page, "Link a login with Acme");
  await page.getByLabel("Recovery code").fill(code);
  await press(page, "Link a login with Acme");
  await expect(page.getByRole("alert")).toContainText("That login belongs to another farm");
});

test("closed registration takes no name, but a login", async ({ page }) => {
  await page.goto(`${cluster.at(2)}/${PLACE}`);
  await expect(page.getByRole("dialog")).toContainText("New players need a login here");
  await expect(page.getByLabel("Choose a name")).toBeHidden();
  await press(page, "I already have a farm");
  await expect(page.getByLabel("Your name")).toBeVisible();
  await press(page, "Log in with Acme");
  await press(page, "Deny");
  await expect(page.getByRole("alert")).toContainText("The login didn’t work");
  await logIn(page, "user-3");
  await register(page, "shira");
});
