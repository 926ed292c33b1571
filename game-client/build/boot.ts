/** Puts `src/boot.js` into each page. The gateway's security policy allows the first inline script of a page by its hash. */

import { readFileSync } from "node:fs";
import { minifySync, type Plugin } from "vite";

export function boot(): Plugin {
  return {
    name: "boot",
    apply: "build",
    transformIndexHtml(html) {
      const { code } = minifySync("boot.js", readFileSync(new URL("../src/boot.js", import.meta.url), "utf8"));
      // It must precede the files that it watches, but `charset` must stay within the first kilobyte.
      return html.replace("</title>", () => `</title>\n    <script>${code.trim()}</script>`);
    },
  };
}
