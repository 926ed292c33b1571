//! One node's HTTP API, used with one token.

use crate::http::{Reply, ask};
use crate::{Cluster, must};
use paxos::NodeId;
use serde_json::{Value, json};

/// A caller of one node's API.
#[derive(Clone, Debug)]
pub struct Api {
    /// The node's address.
    pub addr: String,
    /// The token that is sent with every request.
    pub token: Option<String>,
}

impl Api {
    /// A caller without a token.
    pub fn of(cluster: &Cluster, node: NodeId) -> Self {
        Self { addr: cluster.http(node), token: None }
    }

    /// A caller with the `token` of a JSON answer.
    pub fn holding(cluster: &Cluster, node: NodeId, issued: &Value) -> Self {
        let token = issued["token"].as_str().unwrap_or_else(|| panic!("no token in {issued}"));
        Self { token: Some(token.to_owned()), ..Self::of(cluster, node) }
    }

    /// Enters the world as a new player.
    pub fn enter(cluster: &Cluster, node: NodeId, name: &str) -> Self {
        let entered = Self::of(cluster, node).post("/v1/players", &json!({"name": name})).expect(201);
        assert_eq!((&entered["outcome"], &entered["player"]["name"]), (&json!("registered"), &json!(name)));
        Self::holding(cluster, node, &entered)
    }

    /// The same caller at another node.
    #[must_use]
    pub fn at(&self, cluster: &Cluster, node: NodeId) -> Self {
        Self { addr: cluster.http(node), token: self.token.clone() }
    }

    /// Sends `GET path`.
    pub fn get(&self, path: &str) -> Reply {
        self.ask(&format!("GET {path}"), &[], None)
    }

    /// Sends `POST path`.
    pub fn post(&self, path: &str, body: &Value) -> Reply {
        self.ask(&format!("POST {path}"), &[], Some(&body.to_string()))
    }

    /// Sends a command for a field.
    pub fn command(&self, (x, y): (u32, u32), command: &str, body: &Value) -> Reply {
        self.post(&format!("/v1/fields/{x}/{y}/{command}"), body)
    }

    /// Sends any request.
    pub fn ask(&self, line: &str, headers: &[(&str, &str)], body: Option<&str>) -> Reply {
        let bearer = self.token.as_ref().map(|token| format!("Bearer {token}"));
        let mut all: Vec<(&str, &str)> = headers.to_vec();
        all.extend(bearer.iter().map(|bearer| ("Authorization", bearer.as_str())));
        must(ask(&self.addr, line, &all, body))
    }
}
