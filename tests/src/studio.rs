//! A studio's own game, with its players, services and channels.

use crate::http::Reply;
use crate::viewer::Viewer;
use crate::{Api, Cluster, N1, N2, SMALL, must};
use serde_json::{Value, json};

/// The collections and guards of the game.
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
/// The field of [`farmer`].
pub const AT: (u32, u32) = (30_980, 8_190);
/// The path of a public document on that field.
pub const SIGN: &str = "/v1/fields/30980/8190/data/sign";

/// A cluster that is founded with the game's rules, and not started.
pub fn founded(name: &str) -> Cluster {
    let cluster = Cluster::prepare(name, SMALL);
    cluster.found_with(LOGIC);
    cluster
}

/// Registers sid, who owns the field [`AT`].
pub fn farmer(cluster: &Cluster) -> Api {
    let sid = Api::enter(cluster, N1, "sid");
    sid.command(AT, "claim", &json!({})).expect(200);
    sid
}

/// The API with the token of a service that `may` use these verbs.
pub fn service(cluster: &Cluster, may: &str) -> Api {
    Api::holding(cluster, N2, &cluster.cli().json(&format!("cluster token --service studio --may {may}"), 0))
}

/// Writes the document at `path`.
pub fn put(api: &Api, path: &str, body: &Value) -> Reply {
    api.ask(&format!("PUT {path}"), &[], Some(&body.to_string()))
}

/// A socket that has asked for the lines of `channel` after a number.
pub fn listener(api: &Api, channel: &Value, after: u64) -> Viewer {
    let (mut viewer, _) = Viewer::welcomed(&api.addr, "a-listener-of-a-channel", api.token.as_deref());
    viewer.send(&json!({"type": "listen", "id": 7, "channel": channel, "after": after}));
    viewer
}

/// A socket that merges the messages of a `listen`, as the manual says.
pub struct Follower {
    viewer: Viewer,
    lines: Vec<Value>,
}

impl Follower {
    /// Listens to `channel` from its first line.
    pub fn new(api: &Api, channel: &Value) -> Self {
        Self { viewer: listener(api, channel, 0), lines: Vec::new() }
    }

    /// Merges messages until the follower has the lines of a strong read of `path`, and returns their numbers.
    pub fn await_read(&mut self, api: &Api, path: &str) -> Vec<u64> {
        let number = |line: &Value| line["number"].as_u64().expect("a number");
        let read = api.get(&format!("{path}?read=strong")).expect(200);
        let read: Vec<u64> = read["lines"].as_array().expect("lines").iter().map(number).collect();

        while !self.lines.iter().map(number).eq(read.iter().copied()) {
            let message = self.viewer.control("lines");
            let kept: Option<Vec<(u64, u64)>> = must(serde_json::from_value(message["kept"].clone()));
            let removed = message["removed"].as_array().cloned().unwrap_or_default();
            self.lines.retain(|line| {
                let is_in = |(first, last): &(u64, u64)| (*first..=*last).contains(&number(line));
                let is_kept = kept.as_ref().is_none_or(|kept| kept.iter().any(is_in));
                is_kept && message["gap"] != true && !removed.contains(&line["number"])
            });
            self.lines.extend(message["lines"].as_array().expect("lines").iter().cloned());
        }
        read
    }
}
