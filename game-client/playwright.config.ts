import { defineConfig } from "@playwright/test";
import { CHROMIUM, VIEWPORT } from "./e2e/browser.ts";

/**
 * The page in the system's Chromium, against clusters of real nodes. Three files at a time: they share two cores with their clusters, and wait
 * much of the time. What is marked as `ALONE` follows when they are done.
 */
export default defineConfig({
  testDir: "e2e",
  testMatch: "*.spec.ts",
  workers: 3,
  projects: [
    // `--grep-invert` would not apply to a project that another depends on.
    { name: "together", grepInvert: process.env["ICEFARM_SKIP_EXTENDED"] ? /@alone|@extended/ : /@alone/ },
    { name: "alone", grep: /@alone/, workers: 1, dependencies: ["together"] },
  ],
  forbidOnly: true,
  reporter: [["list"]],
  timeout: 60_000,
  expect: { timeout: 10_000 },
  use: {
    viewport: VIEWPORT,
    // A trace slows every step, so it is recorded only with `--trace on`.
    screenshot: "only-on-failure",
    launchOptions: CHROMIUM,
  },
});
