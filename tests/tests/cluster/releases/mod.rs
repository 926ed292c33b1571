//! What earlier releases stored, sent and offered still works. `tests/releases/README.md` lists what is kept of each release.
//!
//! | module | what it tests |
//! |---|---|
//! | `data` | a release's data directory, feed, backup and database open whole |
//! | `zoned` | so does its cluster with regions: homes, copies, machines, local wallets, settings, pins and lines |
//! | `programs` | programs written for a release's SDKs run unchanged |
//! | `released` | the wrappers of the released Rust interface |
//! | `surface` | a release's flags, routes, JSON keys and metrics still exist |
//! | `watches` | a watch of release 1 goes on while shards are split and merged |
//! | `extended` | a release's own `icefarm` beside today's: clients, rolling upgrades, API documents |

mod data;
mod extended;
mod programs;
mod released;
mod surface;
mod watches;
mod zoned;

use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};

/// The releases, by the feature level that each introduced.
const RELEASES: [u32; 6] = [1, 2, 3, 4, 5, 6];

/// A file that was kept from a release.
fn kept(level: u32, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("releases").join(level.to_string()).join(name)
}

fn kept_json(level: u32, name: &str) -> Value {
    serde_json::from_slice(&fs::read(kept(level, name)).expect("a kept file")).expect("JSON")
}

/// Whether `got` has everything that `expected` has. Its objects may have more entries.
fn includes(got: &Value, expected: &Value) -> bool {
    match (got, expected) {
        (Value::Object(got), Value::Object(expected)) => {
            expected.iter().all(|(key, value)| got.get(key).is_some_and(|got| includes(got, value)))
        }
        (Value::Array(got), Value::Array(expected)) => {
            got.len() == expected.len() && got.iter().zip(expected).all(|(got, value)| includes(got, value))
        }
        _ => got == expected,
    }
}

fn assert_includes(what: &str, got: &Value, expected: &Value) {
    assert!(includes(got, expected), "{what}: {got} does not include {expected}");
}

#[test]
fn every_kept_release_is_tested() {
    let folders = fs::read_dir(kept(1, "..")).expect("a folder").map(|entry| entry.expect("listed").file_name());
    let mut levels: Vec<u32> = folders.filter_map(|name| name.to_str()?.parse().ok()).collect();
    levels.sort_unstable();
    assert_eq!(levels, RELEASES);
}
