//! The gateway of real nodes.
//!
//! | module | what it tests |
//! |---|---|
//! | `api` | the HTTP API, used as game servers use it |
//! | `accounts` | players who return, and operators who sign in |
//! | `trades` | trades between players |
//! | `views` | viewers see changes, whichever node they are connected to |
//! | `slow_viewers` | viewers that read nothing, or send too much |
//! | `proxy` | nodes behind nginx, while one is restarted |
//! | `socket_commands` | commands over a WebSocket |
//! | `invalid_messages` | invalid messages |
//! | `operations` | what operators and their load balancers see |

mod accounts;
mod api;
mod invalid_messages;
mod operations;
mod proxy;
mod slow_viewers;
mod socket_commands;
mod trades;
mod views;

use cluster_tests::http::{Reply, ask};
use cluster_tests::{Cluster, N1, N2, N3, SMALL};
use paxos::NodeId;
use serde_json::{Value, json};
use std::time::Duration;

const LONG: Duration = Duration::from_secs(30);
/// Claimable land, and a view of it that touches four chunks.
const VIEW: (u32, u32, u32, u32) = (30_930, 8_160, 70, 60);

fn field(nth: u32) -> (u32, u32) {
    (30_930 + nth, 8_190)
}

/// One node's API, used as one player.
struct Api {
    addr: String,
    token: Option<String>,
}

impl Api {
    fn of(cluster: &Cluster, node: NodeId) -> Self {
        Self { addr: cluster.http(node), token: None }
    }

    /// Enters the world as a new player.
    fn enter(cluster: &Cluster, node: NodeId, name: &str) -> Self {
        let api = Self::of(cluster, node);
        let entered = api.post("/v1/players", &json!({"name": name})).expect(201);
        assert_eq!((&entered["outcome"], &entered["player"]["name"]), (&json!("registered"), &json!(name)));
        Self { token: entered["token"].as_str().map(str::to_owned), ..api }
    }

    fn get(&self, path: &str) -> Reply {
        self.ask(&format!("GET {path}"), &[], None)
    }

    fn post(&self, path: &str, body: &Value) -> Reply {
        self.ask(&format!("POST {path}"), &[], Some(&body.to_string()))
    }

    /// Sends a command for a field.
    fn command(&self, (x, y): (u32, u32), command: &str, body: &Value) -> Reply {
        self.post(&format!("/v1/fields/{x}/{y}/{command}"), body)
    }

    fn ask(&self, line: &str, headers: &[(&str, &str)], body: Option<&str>) -> Reply {
        let bearer = self.token.as_ref().map(|token| format!("Bearer {token}"));
        let mut all: Vec<(&str, &str)> = headers.to_vec();
        if let Some(bearer) = &bearer {
            all.push(("Authorization", bearer));
        }
        ask(&self.addr, line, &all, body).unwrap_or_else(|error| panic!("{error}"))
    }
}
