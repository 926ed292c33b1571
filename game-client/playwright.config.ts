import { defineConfig } from "@playwright/test";
import { CHROMIUM, VIEWPORT } from "./e2e/browser.ts";

/**
 * The page in the system's Chromium, against clusters of real nodes. Two files at a time: they share two cores with their clusters, and wait
 * most of the time. What is marked as `ALONE` follows when they are done.
 */
export default defineConfig({
  testDir: "e2e",
  testMatch: "*.spec.ts",
  workers: 2,
  projects: [
    { name: "together", grepInvert: /@alone/ },
    { name: "alone", grep: /@alone/, workers: 1, dependencies: ["together"] },
  ],
  forbidOnly: true,
  reporter: [["list"]],
  timeout: 60_000,
  expect: { timeout: 10_000 },
  use: {
    viewport: VIEWPORT,
    // A trace's screencast costs more than a core for each page that moves, and starves the other pages and their clusters.
    trace: { mode: "retain-on-failure", screenshots: false },
    screenshot: "only-on-failure",
    launchOptions: CHROMIUM,
  },
});
