/** Fails the build if the first load is too heavy, because somebody far away waits for every kilobyte, or if lazy chunks import each other. */

import { gzipSync } from "node:zlib";
import type { Plugin } from "vite";

/** What the pages load at once, compressed, in bytes. Code that is imported on demand does not count, and neither do the drawings. */
const MOST = 150_000;

export function budget(): Plugin {
  return {
    name: "budget",
    apply: "build",
    writeBundle(_, bundle) {
      const files = Object.values(bundle);
      const chunks = files.filter((file) => file.type === "chunk");
      const first = new Set(chunks.filter(({ isEntry }) => isEntry).map(({ fileName }) => fileName));
      // (A set's iteration includes what is added meanwhile.)
      for (const name of first) {
        for (const imported of chunks.find(({ fileName }) => fileName === name)?.imports ?? []) first.add(imported);
      }
      for (const { fileName, imports } of chunks) {
        const lazy = imports.find((name) => !first.has(name));
        if (lazy)
          throw new Error(`${fileName} imports the lazy chunk ${lazy}: see \`codeSplitting\` in vite.config.ts`);
      }

      const weights = files
        .filter((file) => (file.type === "chunk" ? first.has(file.fileName) : /\.(js|css|html)$/.test(file.fileName)))
        .map((file) => gzipSync(file.type === "chunk" ? file.code : file.source).length);
      const weight = weights.reduce((sum, bytes) => sum + bytes, 0);
      this.info(`the first load weighs ${weight} of ${MOST} bytes`);
      if (weight > MOST)
        throw new Error(`the page weighs ${weight} bytes compressed, without drawings: at most ${MOST}`);
    },
  };
}
