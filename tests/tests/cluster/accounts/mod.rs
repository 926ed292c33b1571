//! Accounts, moderation, and what a studio's servers do.
//!
//! | module | what it tests |
//! |---|---|
//! | `logins` | external ids, closed and limited registration, what a token may yield |
//! | `providers` | `OpenID` Connect, with the habits of real providers |
//! | `names` | one rule for names in HTTP and on the command line |
//! | `local_wallets` | tagged names, whose wallets are in their players' region |
//! | `revocation` | bans, revoked tokens and sign-outs, on open connections and across restarts |
//! | `expiry` | keys, offers and unfinished logins in idle and restored shards |
//! | `keyed` | keyed commands, service tokens and the audit log |
//! | `journal` | a journal that is larger than the memory |
//! | `pruning` | many revocations beside open sockets, and when their records go |
//! | `deletion` | export and deletion, and what a restore does with accounts |
//! | `privacy` | what an export contains; who still sees a deleted player's name |
//! | `support` | the recipes of docs/accounts.md |
//! | `rotation` | new keys while players play |

mod deletion;
mod expiry;
mod journal;
mod keyed;
mod local_wallets;
mod logins;
mod names;
mod privacy;
mod providers;
mod pruning;
mod revocation;
mod rotation;
mod support;

use client::Profile;
use cluster_tests::{Api, Cluster, LONG, N1, N2, N3, Operator, SMALL, THREE, must, until};
use serde_json::{Value, json};
use std::ops::Range;
use std::time::Duration;
use tokio::task::JoinSet;

/// The time within which every reachable node must enforce a ban or a revocation.
const ENFORCED: Duration = Duration::from_secs(5);

/// Makes a call for each number, many at a time.
fn in_bulk<F: Future<Output = ()> + Send + 'static>(sdk: &Operator, numbers: Range<u64>, call: impl Fn(u64) -> F) {
    const IN_FLIGHT: usize = 1_000;
    sdk.run(async {
        let mut calls = JoinSet::new();
        for number in numbers {
            if calls.len() == IN_FLIGHT {
                must(calls.join_next().await.expect("there are calls"));
            }
            calls.spawn(call(number));
        }
        calls.join_all().await;
    });
}

/// A line of a process's status, in MiB.
fn memory_mib(pid: u32, key: &str) -> u64 {
    must(harness::procfs::memory_bytes(pid, key)) >> 20
}

/// A claimable field.
fn field(nth: u32) -> (u32, u32) {
    (30_930 + nth, 8_190)
}

pub fn register(cluster: &Cluster, name: &str) -> Value {
    Api::of(cluster, N1).post("/v1/players", &json!({ "name": name })).expect(201)
}

/// The status of a sign-in with the recovery code of `issued`.
fn recover(cluster: &Cluster, issued: &Value) -> u16 {
    let body = json!({ "name": issued["player"]["name"], "recovery_code": issued["recovery_code"] });
    Api::of(cluster, N2).post("/v1/players", &body).status
}

/// The cluster's profile, with the token of `issued`.
pub fn profile_of(cluster: &Cluster, issued: &Value) -> Profile {
    Profile { token: must(issued["token"].as_str().expect("a token").parse()), ..cluster.profile() }
}

/// Waits until a request with the token of the player in `issued` has this status on all three nodes.
#[track_caller]
fn await_status(cluster: &Cluster, issued: &Value, status: u16) {
    until(&format!("every node answers {status}"), ENFORCED, || {
        let statuses = THREE.map(|node| Api::holding(cluster, node, issued).get("/v1/trades").status);
        if statuses == [status; 3] { Ok(()) } else { Err(format!("{statuses:?}")) }
    });
}
