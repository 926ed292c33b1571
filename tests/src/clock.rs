//! Wrong wall clocks for child processes, by libfaketime.

use crate::program::run_to_end;
use std::process::Command;
use std::sync::LazyLock;

/// `faketime` knows where its library is. It is not used as a wrapper, because it would get the signals that are meant for its child.
static LIBRARY: LazyLock<String> =
    LazyLock::new(|| run_to_end("faketime", Command::new("faketime").args(["-m", "now", "printenv", "LD_PRELOAD"])));

/// The environment of a process whose wall clock is off by `offset`, such as `+40d`. Its monotonic clock and its files' times are right.
pub fn shifted(offset: &str) -> Vec<(&'static str, String)> {
    let variables = [
        ("LD_PRELOAD", LIBRARY.trim()),
        ("FAKETIME", offset),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
        ("FAKETIME_FORCE_MONOTONIC_FIX", "0"),
        ("NO_FAKE_STAT", "1"),
    ];
    variables.map(|(name, value)| (name, value.to_owned())).to_vec()
}
