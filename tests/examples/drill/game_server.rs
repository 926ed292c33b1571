//! A studio's server, which guards every claim.

use cluster_tests::http_server::{HttpServer, response};

/// What the world file says of it.
pub const GUARDS: &str = "guards = [{ verbs = ['claim'], when_silent = 'refuse' }]";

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
        self.0.answer(|_| response("200 OK", r#"{"allow": true}"#));
    }

    pub fn fail(&self) {
        self.0.answer(|_| response("503 Service Unavailable", ""));
    }
}
