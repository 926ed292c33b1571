/** The digits in a name like `Anna.4821`. They are part of the name, and all that tells two Annas apart, so nothing cuts them off. */

/** The most bytes of a name that gets a tag. The numbers follow `tags.rs` of the crate `names`. */
export const LONGEST_UNTAGGED = 27;

/** A name up to its tag, and the tag with its dot; that is empty if there is none. */
export function splitTag(name: string): readonly [base: string, tag: string] {
  const [, base = name, tag = ""] = /^(.+)(\.\d{4,9})$/su.exec(name) ?? [];
  return [base, tag];
}
