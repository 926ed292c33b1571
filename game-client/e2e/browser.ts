/** The system's Chromium, in which the page is tested and measured. */

import { NAMED } from "./cluster.ts";

export const VIEWPORT = { width: 1280, height: 720 };

export const CHROMIUM = {
  // The whole browser builds a window with its own renderers for each context, even when it is headless.
  executablePath: process.env["CHROMIUM"] ?? "/usr/bin/chromium-headless-shell",
  args: [
    "--no-sandbox",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    `--host-resolver-rules=MAP ${NAMED} 127.0.0.1`,
  ],
};
