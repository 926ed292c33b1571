//! The verbs of releases up to 0.4, in which each benchmark was a verb of its own.

use std::ffi::OsString;

const UNPREFIXED: [&str; 7] = ["fill", "idle", "partitions", "paths", "sizing", "soak", "visit"];

/// Rewrites `bench-claims` as `bench claims`, and `soak` as `bench soak`.
pub fn upgrade(mut words: Vec<OsString>) -> Vec<OsString> {
    let at = if words.get(1).is_some_and(|word| word == "help") { 2 } else { 1 };
    let verb = words.get(at).and_then(|word| word.to_str()).unwrap_or_default();

    if let Some(name) = verb.strip_prefix("bench-").or(UNPREFIXED.contains(&verb).then_some(verb)) {
        words[at] = name.into();
        words.insert(at, "bench".into());
    }
    words
}

#[test]
fn every_released_verb_still_has_its_help() {
    use clap::{Parser, error::ErrorKind};

    let prefixed = "backup calls claims crowd events failover fanout gateway growth reads rebuild regions restart rounds scale sites \
                    slow-disk trades viewers workers";
    let others = UNPREFIXED.into_iter().chain(["run", "merge", "compare"]).map(str::to_owned);
    for verb in prefixed.split(' ').map(|name| format!("bench-{name}")).chain(others) {
        for words in [["icefarm-load", &verb, "--help"], ["icefarm-load", "help", &verb]] {
            let ended = crate::cli::Cli::try_parse_from(upgrade(words.map(Into::into).into())).unwrap_err();
            assert_eq!(ended.kind(), ErrorKind::DisplayHelp, "{words:?}");
        }
    }
}
