/** The keys of shared documents. */

const MAX_KEY_BYTES = 64;

/** Throws unless `key` is one. In a path, a leading `~`, a trailing NUL or half a surrogate pair could address another key. */
export function checkKey(key: string): void {
  const isText = typeof key === "string" && /^(?!~)[^\p{Cc}\p{Cs}]+$/u.test(key);
  if (isText && new TextEncoder().encode(key).length <= MAX_KEY_BYTES) return;
  throw new RangeError(`a key has 1 to ${MAX_KEY_BYTES} bytes of text without control characters, and no ~ first`);
}
