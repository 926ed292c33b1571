/**
 * Banners: players are shown in eight groups where names cannot be told apart. A name determines its banner (`crates/model/world/src/banner.rs`).
 */

/** The number of banners. */
export const BANNERS = 8;

const utf8 = new TextEncoder();

/** The banner of the player with this name, 0 to 7: FNV-1a with 32 bits over the name in UTF-8, folded to three bits. */
export function bannerOf(name: string): number {
  let hash = 0x811c_9dc5;
  for (const byte of utf8.encode(name)) hash = Math.imul(hash ^ byte, 0x0100_0193);
  return (hash ^ (hash >>> 16)) & 7;
}
