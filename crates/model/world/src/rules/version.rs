//! Which versions an operator may give a rule book.
//!
//! Versions only rise, so the highest one is final. The versions above [`MAX_JUMP`] are therefore reached one at a time, which leaves every
//! world nearly 300 million changes.
//!
//! This is checked before a change is proposed, never when it is applied or a world is opened: releases accepted any higher version.

/// The highest version that a world may be founded with, or jump to.
pub const MAX_JUMP: u32 = 4_000_000_000;

/// A version that would leave too few for later changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("version = {version} is out of range: at most {most}, so that the rules can change again")]
#[non_exhaustive]
pub struct VersionTooHigh {
    /// The version that was asked for.
    pub version: u32,
    /// The highest version that is allowed.
    pub most: u32,
}

/// Checks the version of a rule book that is to follow version `now`, or to found a world if there is none.
pub fn check(now: Option<u32>, version: u32) -> Result<(), VersionTooHigh> {
    let most = now.map_or(MAX_JUMP, |now| now.saturating_add(1).max(MAX_JUMP));
    if version <= most { Ok(()) } else { Err(VersionTooHigh { version, most }) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::World;
    use crate::rules::tests::SMALL;

    #[test]
    fn every_version_that_can_be_jumped_to_has_a_successor() {
        for now in [None, Some(2)] {
            assert_eq!(check(now, MAX_JUMP), Ok(()));
            assert_eq!(check(now, u32::MAX), Err(VersionTooHigh { version: u32::MAX, most: MAX_JUMP }));
        }
        assert_eq!(check(Some(MAX_JUMP), MAX_JUMP + 1), Ok(()));
        assert!(check(Some(MAX_JUMP), MAX_JUMP + 2).is_err());
    }

    #[test]
    fn a_world_at_the_highest_version_opens_and_says_that_its_rules_are_final() {
        let parse = |version: u64| World::parse("w", &SMALL.replace("version = 3", &format!("version = {version}")));
        let rules = parse(u32::MAX.into()).unwrap().rules;
        assert_eq!(check(Some(rules.version), rules.version), Ok(()), "they can be applied again");
        let error = rules.check_successor(&rules).unwrap_err().to_string();
        assert!(error.contains("final"), "{error}");
        let error = parse(1 << 32).unwrap_err().to_string();
        assert!(error.contains("1 to 4294967295"), "{error}");
    }
}
