//! A studio's own game. The smoke tests have its documents, calls and channels, and the example in `game-client/examples/fertiliser` has
//! tests of its own.
//!
//! | module | what it tests |
//! |---|---|
//! | `shared` | documents under keys, gifts and boosts; following them through changes of readers and rules |
//! | `economy` | payments, additions, declared rankings, and who has caused a change |
//! | `timers` | timers through failures, a ban, a deletion and a restore; gifts of land; the lists of players |
//! | `retries` | calls that are asked again, batched guards, reused keys, and a server that reads much |
//! | `other_languages` | JSON as other serializers write it, and conditional requests |
//! | `private_keys` | JSON with the keys that our parser reserves for itself |
//! | `markers` | what a deletion leaves of the texts that a player has written |

mod economy;
mod markers;
mod other_languages;
mod private_keys;
mod retries;
mod shared;
mod timers;

use cluster_tests::http::Reply;
use cluster_tests::studio::{AT, SIGN, farmer, founded, put, service};
use cluster_tests::{Api, Cluster, N1, N2, N3, SMALL, must};
use serde_json::{Value, json};

/// The collections, guards and settings that need feature level 5.
const SHARED_LOGIC: &str = "
    collections = [
        { name = 'pack', on = 'player', read = 'owner', write = 'service', max_bytes = 64 },
        { name = 'chest', on = 'key', read = 'readers', write = 'service', max_bytes = 64 },
        { name = 'board', on = 'key', read = 'public', write = 'service', max_bytes = 16384 },
    ]
    guards = [{ verbs = ['abandon'], when_silent = 'refuse', batch = true }]
    calls = { retry_conflicts = true }
    boosts = { max_ripening = 100 }
";
const CHEST: &str = "/v1/data/chest/elks";
