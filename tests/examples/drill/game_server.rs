//! A studio's server, which guards every claim, and answers one timer.

use cluster_tests::http_server::{HttpServer, response};
use serde_json::{Value, json};

/// What the world file says of it.
pub const GUARDS: &str = "guards = [{ verbs = ['claim'], when_silent = 'refuse' }]";

/// The player who has the timer, and the timer's name.
pub const SLEEPER: &str = "sleeper";
const PERIOD_MS: u64 = 200;

pub struct GameServer(HttpServer);

impl GameServer {
    pub fn start() -> Self {
        let server = Self(HttpServer::start());
        server.allow_all();
        server
    }

    pub fn url(&self) -> &str {
        &self.0.url
    }

    pub fn allow_all(&self) {
        self.0.answer(|request| {
            let asked: Value = serde_json::from_slice(&request.body).unwrap_or_default();
            let answer = asked["arguments"].as_u64().filter(|_| asked["type"] == "timer").map(|firings| {
                let again = json!({ SLEEPER: { "in_ms": PERIOD_MS, "arguments": firings + 1 } });
                json!({ "change": { "documents": { "pack": { "add": { "n": 1 } } }, "timers": again } })
            });
            response("200 OK", &answer.unwrap_or_else(|| json!({ "allow": true })).to_string())
        });
    }

    pub fn fail(&self) {
        self.0.answer(|_| response("503 Service Unavailable", ""));
    }
}
