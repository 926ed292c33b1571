/** The page in the two engines that `e2e` does not use. `cargo xtask test engines` provides their drivers and a screen. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { AxeBuilder } from "@axe-core/webdriverjs";
import { test as base, expect } from "@playwright/test";
import { Builder, By, Capabilities, Key, Origin, until, type WebDriver } from "selenium-webdriver";
import { Options } from "selenium-webdriver/firefox.js";
import { startBalancer } from "../e2e/balancer.ts";
import { Cluster, gatewaysKnownAt, ONE_NODE } from "../e2e/cluster.ts";
import { Farmer, link, type Spot } from "../e2e/farmer.ts";
import { listen } from "../e2e/programs.ts";

const PATIENCE_MS = 30_000;
const HOME: Spot = [30940, 8190];

const ENGINES = {
  firefox: {
    driver: process.env["GECKODRIVER"] ?? "geckodriver",
    capabilities: Capabilities.firefox().merge(
      new Options().setBinary(process.env["FIREFOX"] ?? "/usr/bin/firefox-esr").addArguments("-headless"),
    ),
  },
  webkit: {
    driver: process.env["WEBKITDRIVER"] ?? "WebKitWebDriver",
    capabilities: new Capabilities({ browserName: "MiniBrowser" }),
  },
};

/** The page recovers from each of these in another way. */
const FILES = {
  script: /index-.*\.js/,
  "preloaded module": /text-.*\.js/,
  "style sheet": /index-.*\.css/,
  "lazy files": /artwork|dialogs|ground-worker/,
};

const poll = expect.configure({ timeout: PATIENCE_MS }).poll;

class Browser {
  readonly driver: WebDriver;

  constructor(driver: WebDriver) {
    this.driver = driver;
  }

  /** Asks the page in one step, because it may replace an element, or reload, between two. */
  async shows(css: string, text = ""): Promise<void> {
    const visibleText = (css: string) => {
      const element = document.querySelector(css);
      return element?.checkVisibility() ? element.textContent : null;
    };
    const shown = () => this.driver.executeScript(visibleText, css).catch(() => null);
    await poll(shown, css).toEqual(expect.stringContaining(text));
  }

  async press(css: string): Promise<void> {
    await this.shows(css);
    await this.driver.findElement(By.css(css)).click();
  }

  async type(css: string, ...keys: readonly string[]): Promise<void> {
    await this.shows(css);
    await this.driver.findElement(By.css(css)).sendKeys(...keys);
  }

  /** The gateway in use, by the first word of the badge's title. */
  async gateway(): Promise<string | undefined> {
    return (await this.driver.findElement(By.id("badge")).getAttribute("title"))?.split(" ")[0];
  }

  async screenshot(name: string): Promise<void> {
    writeFileSync(base.info().outputPath(`${name}.png`), await this.driver.takeScreenshot(), "base64");
  }
}

for (const [name, engine] of Object.entries(ENGINES)) {
  const test = base.extend<{ cluster: Cluster; tab: Browser }>({
    // biome-ignore lint/correctness/noEmptyPattern: Playwright reads a fixture's needs from this pattern.
    cluster: async ({}, use) => {
      const cluster = await Cluster.start(...ONE_NODE, "--gateways", "2");
      await use(cluster);
      await cluster.stop();
    },

    // biome-ignore lint/correctness/noEmptyPattern: as above.
    tab: async ({}, use) => {
      const probe = createServer();
      const address = await listen(probe);
      await once(probe.close(), "close");

      const service = spawn(engine.driver, [`--port=${new URL(address).port}`], { stdio: "ignore" });
      await once(service, "spawn");
      try {
        await expect(() => fetch(`${address}/status`)).toPass({ timeout: PATIENCE_MS });
        const builder = new Builder().disableEnvironmentOverrides().usingServer(address);
        const tab = new Browser(await builder.withCapabilities(engine.capabilities).build());
        await use(tab);
        await tab.screenshot("end").finally(() => tab.driver.quit());
      } finally {
        service.kill();
      }
    },
  });

  test.describe(name, () => {
    test.describe.configure({ timeout: 240_000 });

    test("a newcomer farms, sees a neighbour's claim, and outlasts the gateway", async ({ cluster, tab }) => {
      const { driver } = tab;
      await poll(() => cluster.gateways()).toHaveLength(2);
      const gateways = await cluster.gateways();
      for (const { http } of gateways) await poll(() => gatewaysKnownAt(`http://${http}`)).toHaveLength(2);

      await driver.get(`http://${gateways[0]?.http}/${link(HOME)}`);
      await tab.shows("dialog[open] input");
      await tab.screenshot("entrance");
      await tab.type("dialog[open] input", "walker", Key.ENTER);
      await tab.shows("#purse", "walker");

      await tab.shows('#guide[data-step="claim"]');
      await tab.press('#panel button[data-do="claim"]');
      await tab.shows('#guide[data-step="plant"]');
      await tab.screenshot("claimed");
      await tab.press('#panel button[data-do="plant"]');
      await tab.shows('#guide[data-step="harvest"]');
      await tab.screenshot("planted");

      await driver.navigate().refresh();
      await tab.shows("#purse", "1 field");

      // A field is 40 pixels wide, so this drags the map by three.
      await tab.type("#map", Key.ESCAPE);
      const [x, y] = await middle(driver);
      const grab = driver.actions().move({ origin: await driver.findElement(By.id("map")) });
      await grab.press().move({ origin: Origin.POINTER, x: -120, y: 0 }).release().perform();
      await poll(() => middle(driver)).toEqual([x + 3, y]);

      const neighbour = await Farmer.enter(cluster, "sid");
      await tab.type("#map", Key.ENTER);
      await tab.shows('#panel button[data-do="claim"]');
      const unowned = await driver.executeScript(middleColour);
      await neighbour.does("claim", [[x + 3, y]]);
      await poll(() => driver.executeScript(middleColour)).not.toEqual(unowned);
      await tab.shows("#panel", "sid");
      await tab.screenshot("neighbour");

      await tab.type("#map", "+", "+");
      await driver.wait(until.urlMatches(/,9\d$/), PATIENCE_MS, "the link follows the zoom");

      const lost = await tab.gateway();
      const pid = gateways.find(({ name }) => name === lost)?.pid;
      if (pid === undefined) throw new Error(`the page plays through ${lost}`);
      process.kill(pid, "SIGKILL");
      await tab.type("#map", Key.ARROW_LEFT, "c");
      await tab.shows("#purse", "2 fields");
      await tab.shows('#badge[data-state="live"]');
      expect(await tab.gateway()).not.toBe(lost);

      if (name === "firefox") await barriers(driver);
    });

    test("the page recovers from a file that fails once", async ({ cluster, tab }) => {
      const player = JSON.stringify({ name: "sid", token: await cluster.player("sid") });
      for (const [kind, file] of Object.entries(FILES)) {
        await test.step(kind, async () => {
          // At a new address, the browser has nothing in its cache.
          const balancer = await startBalancer(cluster.at(1));
          const failed = new Set<string>();
          const served = new Set<string>();
          balancer.choose = (path) => {
            const matched = file.exec(path)?.[0];
            if (matched !== undefined && !failed.has(matched)) {
              failed.add(matched);
              return "down";
            }
            served.add(path);
            return "old";
          };

          try {
            await tab.driver.get(`${balancer.address}/favicon.svg`);
            await tab.driver.executeScript((kept: string) => localStorage.setItem("icefarm.player", kept), player);
            await tab.driver.get(`${balancer.address}/${link(HOME)}`);
            for (const lazy of ["artwork", "dialogs", "ground-worker"]) {
              await poll(() => [...served].join()).toContain(lazy);
            }
            await poll(() => tab.driver.executeScript(isStyled).catch(() => false)).toBe(true);
            await tab.press("#people");
            await tab.shows("#directory");
            expect(failed.size).toBeGreaterThan(0);
          } finally {
            balancer.close();
          }
        });
      }
    });
  });
}

/** The field in the middle of the view, by the address. */
async function middle(driver: WebDriver): Promise<Spot> {
  const [x, y] = new URL(await driver.getCurrentUrl()).hash.slice(1).split(",");
  return [Number(x), Number(y)];
}

/** Runs in the page. */
function middleColour(): string {
  const map = document.querySelector("canvas");
  return String(map?.getContext("2d")?.getImageData(map.width / 2, map.height / 2, 1, 1).data);
}

/** Runs in the page. */
function isStyled(): boolean {
  const links = document.querySelectorAll<HTMLLinkElement>("link[rel=stylesheet]");
  return links.length > 0 && [...links].every(({ sheet }) => sheet?.cssRules.length);
}

/** None that axe calls serious or worse. */
async function barriers(driver: WebDriver): Promise<void> {
  const { violations } = await new AxeBuilder(driver).analyze();
  const bad = violations.filter(({ impact }) => impact === "serious" || impact === "critical");
  expect(bad.map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html).join(" ")}`)).toEqual([]);
}
