/** Puts any text into one segment of a path. */

/** What a proxy or a URL parser may drop or decode in spite of percent-encoding, and what looks like the hex form. */
const FRAGILE = /^\.{0,2}$|[/\\;]|%[\da-f]{2}|^~.{32}/i;

/** Fragile text gets the hex form, which gateways know since 0.5. */
export function pathSegment(text: string): string {
  if (!FRAGILE.test(text)) return encodeURIComponent(text);
  const digits = Array.from(new TextEncoder().encode(text), (byte) => byte.toString(16).padStart(2, "0"));
  return `~${digits.join("").padEnd(32, "0")}`;
}
