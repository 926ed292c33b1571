//! A studio's own game. The example in `game-client/examples/fertiliser` has tests of its own.
//!
//! | module | what it tests |
//! |---|---|
//! | `documents` | permissions, versions and limits; push, events, exports and restores |
//! | `calls` | changes, calls and guards, and what a token may not do over QUIC |
//! | `shared` | documents under keys, gifts and boosts; following them through changes of readers and rules |
//! | `channels` | posts, followers, reports and removals |
//! | `economy` | payments, additions, declared rankings, and who has caused a change |
//! | `retries` | calls that are asked again, batched guards, reused keys, and a server that reads much |
//! | `other_languages` | JSON as other serializers write it, and conditional requests |
//! | `private_keys` | JSON with the keys that our parser reserves for itself |
//! | `markers` | what a deletion leaves of the texts that a player has written |

mod calls;
pub mod channels;
mod documents;
mod economy;
mod markers;
mod other_languages;
mod private_keys;
mod retries;
mod shared;

use cluster_tests::http::Reply;
use cluster_tests::{Api, Cluster, N1, N2, N3, SMALL, must};
use serde_json::{Value, json};

const LOGIC: &str = "
    collections = [
        { name = 'pack', on = 'player', read = 'owner', write = 'service', max_bytes = 16384 },
        { name = 'notes', on = 'player', read = 'public', write = 'owner', max_bytes = 16000 },
        { name = 'flags', on = 'player', read = 'service', write = 'service', max_bytes = 64 },
        { name = 'sign', on = 'field', read = 'public', write = 'owner', max_bytes = 200 },
        { name = 'cache', on = 'field', read = 'owner', write = 'owner', max_bytes = 200 },
    ]
    guards = [{ verbs = ['plant'], when_silent = 'refuse' }, { verbs = ['tend'], when_silent = 'pass' }]
";
/// The same for what needs feature level 5.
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
const AT: (u32, u32) = (30_980, 8_190);
const SIGN: &str = "/v1/fields/30980/8190/data/sign";

/// A cluster that is founded with [`LOGIC`], and not started.
fn founded(name: &str) -> Cluster {
    let cluster = Cluster::prepare(name, SMALL);
    cluster.found_with(LOGIC);
    cluster
}

/// Registers sid, who owns the field [`AT`].
fn farmer(cluster: &Cluster) -> Api {
    let sid = Api::enter(cluster, N1, "sid");
    sid.command(AT, "claim", &json!({})).expect(200);
    sid
}

fn service(cluster: &Cluster, may: &str) -> Api {
    Api::holding(cluster, N2, &cluster.cli().json(&format!("cluster token --service studio --may {may}"), 0))
}

fn put(api: &Api, path: &str, body: &Value) -> Reply {
    api.ask(&format!("PUT {path}"), &[], Some(&body.to_string()))
}
