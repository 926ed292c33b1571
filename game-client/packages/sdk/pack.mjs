/** Copies the files that a published package needs next to its sources; in the project they have places of their own. */

import { copyFileSync } from "node:fs";

const project = new URL("../../../", import.meta.url);
for (const [from, to] of [
  ["LICENSE", "LICENSE"],
  ["docs/protocol.md", "protocol.md"],
  ["crates/model/world/tests/golden/terrain.txt", "vectors/terrain.txt"],
]) {
  copyFileSync(new URL(from, project), new URL(to, import.meta.url));
}
