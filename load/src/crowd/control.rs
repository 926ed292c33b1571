//! The gateway's control messages, as far as the crowd reads them. `docs/protocol.md` describes them.

use crate::Failure;
use crate::protocol::socket::{self, Message, connect, encoded};
use futures_util::{SinkExt, StreamExt};
use serde::Deserialize;

/// What a `welcome` says about the world.
#[derive(Debug, Deserialize)]
pub struct Welcome {
    pub seed: u64,
    pub rules: Rules,
    #[serde(default)]
    pub features: Vec<String>,
}

#[derive(Debug, Deserialize)]
pub struct Rules {
    pub starting_acorns: u64,
    pub camps: Option<Camps>,
}

#[derive(Debug, Deserialize)]
pub struct Camps {
    pub building: String,
}

impl Welcome {
    /// Connects without a token, only to be welcomed. No shard is asked for that.
    pub async fn fetch(host: &str) -> Result<Self, Failure> {
        let mut socket = connect(host).await?;
        let hello = Message::Hello {
            protocol: 1,
            client: "crowd-before-its-players".to_owned(),
            token: None,
            follows: &[],
            resumes: false,
            quiet: false,
        };
        socket.send(encoded(&hello)).await?;
        let greeting = socket.next().await.ok_or("the gateway closed the WebSocket")??;
        Ok(rmp_serde::from_slice(&greeting.into_data())?)
    }
}

pub type Control<'a> = socket::Control<'a, Answer>;

#[derive(Debug, Deserialize)]
pub struct Answer {
    pub outcome: String,
    pub reason: Option<String>,
    pub retry_after_ms: Option<u64>,
    /// What a harvest has yielded.
    pub acorns: Option<u64>,
    /// The cursor after a page of events.
    pub next: Option<String>,
}

/// The message `me`, or the answer to `GET /v1/players/NAME`.
#[derive(Debug, Deserialize)]
pub struct Me {
    pub player: Wallet,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub struct Wallet {
    pub acorns: u64,
    pub fields: u64,
    /// The acorns that are on their way. Only a poll tells them.
    #[serde(default)]
    pub pending: u64,
}
