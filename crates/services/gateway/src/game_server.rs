//! Posts signed requests to a studio's game server. They are bounded in time, size and number.

use crate::cluster::Cluster;
use crate::cluster::game_server_health::GameServerHealth;
use crate::meters::Meters;
use api_json::lenient;
use outbound::{LazyClient, Proxies, SignedMessage, with_causes};
use reqwest::StatusCode;
use serde::Serialize;
use serde::de::DeserializeOwned;
use settings::{GameServerSettings, ReloadableSettings};
use shares::{FairQueue, RateLimit};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};
use tokio::sync::watch;
use tokio::time::timeout;
use world::{Millis, PlayerName};

/// The most requests of one [`RequestKind`] in flight, each of which takes a connection. The others wait within their time-out.
const MAX_IN_FLIGHT: usize = 320;
/// The guards of a command on the most fields are asked at once, and still leave room for other players.
const MAX_PER_PLAYER: usize = 256;
/// Room for the largest change, or for the longest refusals of a whole batch, with escapes.
const MAX_ANSWER_BYTES: usize = 1 << 20;
/// The most text that a refusal shows to a player.
const MAX_MESSAGE_BYTES: usize = 512;
/// Longer than any time-out that the settings allow.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(15);

/// Each kind of request has its own connections, so that slow calls cannot silence a guard.
#[derive(Clone, Copy, Debug)]
pub enum RequestKind {
    Call,
    Guard,
    Timer,
}

/// What a question is about, for its queue and for the log.
#[derive(Clone, Copy, Debug)]
pub struct Topic<'a> {
    pub kind: RequestKind,
    /// The name of the call or the timer, or the guarded verb.
    pub name: &'a str,
    pub player: PlayerName,
}

/// Tells the game server when and where a call or a timer happens.
#[derive(Debug, Serialize)]
pub struct Origin {
    /// The world's time.
    time_ms: u64,
    /// The cluster's id, which differs in a restored copy that has keys of its own.
    cluster: String,
}

impl Origin {
    pub fn new(cluster: &Cluster, time: Millis) -> Self {
        Self { time_ms: time.0, cluster: cluster.id.to_string() }
    }
}

/// Why there is no valid answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    #[error("this gateway's live.toml has no [game_server]")]
    NotConfigured,
    #[error("the game's server has no such call")]
    NotFound,
    /// The cause may name the server's address, so only the log shows it.
    #[error("the game's server does not answer")]
    Silent(String),
    #[error("the game's server {0}")]
    BadAnswer(String),
}

impl Failure {
    /// For reports that may be public: an answer may quote a player's documents.
    fn summary(&self) -> &'static str {
        match self {
            Self::NotConfigured => "live.toml has no [game_server]",
            Self::NotFound => "it answers 404",
            Self::Silent(_) => "it does not answer",
            Self::BadAnswer(_) => "its answers are invalid",
        }
    }
}

#[derive(Debug)]
pub struct GameServer {
    settings: watch::Receiver<ReloadableSettings>,
    meters: Meters,
    http: LazyClient,
    in_flight: [FairQueue; 3],
    warnings: RateLimit,
    health: Arc<GameServerHealth>,
}

impl GameServer {
    pub fn new(settings: watch::Receiver<ReloadableSettings>, meters: Meters, health: Arc<GameServerHealth>) -> Self {
        let in_flight = std::array::from_fn(|_| FairQueue::new(MAX_IN_FLIGHT, MAX_PER_PLAYER));
        let warnings = RateLimit::new(1);
        Self { settings, meters, http: LazyClient::default(), in_flight, warnings, health }
    }

    /// Posts a `question` under the id `id`, and passes the answer to `check`.
    pub async fn ask<A: DeserializeOwned, T>(
        &self,
        Topic { kind, name, player }: Topic<'_>,
        id: u128,
        question: &impl Serialize,
        check: impl FnOnce(A) -> Result<T, String>,
    ) -> Result<T, Failure> {
        let began = Instant::now();
        let body = serde_json::to_string(question).expect("a question has only strings as keys");
        let message = SignedMessage { id: format!("msg_{id:032x}"), body };
        let answer = self.exchange(kind, player, &message).await.and_then(|answer| {
            parse(&answer).and_then(check).map_err(|why| Failure::BadAnswer(format!("answers nonsense: {why}")))
        });

        match (kind, answer.as_ref().err()) {
            // Any player can name a call that does not exist. Timers that fail are reported once they are overdue.
            (RequestKind::Call, Some(Failure::NotFound | Failure::NotConfigured)) | (RequestKind::Timer, _) => {}
            (RequestKind::Call, failure) => self.health.calls.record(failure.map(Failure::summary)),
            (RequestKind::Guard, failure) => self.health.guards.record(failure.map(Failure::summary)),
        }

        self.meters.game_server.record(began.elapsed());
        if let Err(failure) = &answer {
            self.meters.game_server_failures.increment(1);
            if self.warnings.take(1).is_ok() {
                tracing::warn!(?kind, name, %player, ?failure, proxy = self.proxy(), "a call, a timer or a guard has no valid answer");
            }
        }
        answer
    }

    /// How many players wait for the answer to a call.
    pub fn callers(&self) -> usize {
        self.in_flight[RequestKind::Call as usize].players()
    }

    /// Only the log shows this address.
    fn proxy(&self) -> Option<String> {
        Proxies::of_environment().address_for(&self.settings.borrow().game_server.as_ref()?.url)
    }

    async fn exchange(
        &self,
        kind: RequestKind,
        player: PlayerName,
        message: &SignedMessage,
    ) -> Result<Vec<u8>, Failure> {
        let settings = self.settings.borrow().game_server.clone().ok_or(Failure::NotConfigured)?;
        // The first request loads the root certificates, which must not count as the server's time.
        self.http.get(CLIENT_TIMEOUT).map_err(Failure::Silent)?;

        let attempts = async {
            match self.post(&settings, message).await {
                // The server may have closed an idle connection just now. Asking has no effect, so it can be repeated.
                Err(Failure::Silent(_)) => self.post(&settings, message).await,
                result => result,
            }
        };

        let late = || Failure::Silent(format!("no answer within {} ms", settings.timeout.as_millis()));
        timeout(settings.timeout, self.in_flight[kind as usize].run(player, Box::pin(attempts)))
            .await
            .map_err(|_| late())?
    }

    async fn post(&self, settings: &GameServerSettings, message: &SignedMessage) -> Result<Vec<u8>, Failure> {
        let silent = |error: reqwest::Error| Failure::Silent(with_causes(&error.without_url()));
        let request = self.http.get(CLIENT_TIMEOUT).map_err(Failure::Silent)?.post(settings.url.clone());
        let mut response = message.attach(request, &settings.secrets, wall_time()).send().await.map_err(silent)?;

        let body = outbound::body(&mut response, MAX_ANSWER_BYTES).await.map_err(silent)?;
        match response.status() {
            StatusCode::OK => {
                body.ok_or_else(|| Failure::BadAnswer(format!("sends more than {MAX_ANSWER_BYTES} bytes")))
            }
            StatusCode::NOT_FOUND => Err(Failure::NotFound),
            status if self.proxy().is_some() => Err(Failure::BadAnswer(format!("or its proxy answers {status}"))),
            status => Err(Failure::BadAnswer(format!("answers {status}"))),
        }
    }
}

/// Reads an answer, which must be an object.
pub fn parse<A: DeserializeOwned>(answer: &[u8]) -> Result<A, String> {
    lenient::parse(answer).map_err(|error| match error {
        // Players see this, and the text may be a script's warning.
        lenient::Error::NoObject(_) => "it is not a JSON object".to_owned(),
        error => error.to_string(),
    })
}

/// Cuts the text of a refusal to its limit. Treating a long one as nonsense could turn it into a pass.
pub fn shortened(mut message: String) -> String {
    message.truncate(message.floor_char_boundary(MAX_MESSAGE_BYTES));
    message
}

/// The receiver compares the timestamp with its own clock, so this is not the world's time.
fn wall_time() -> Millis {
    Millis(SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs() * 1_000)
}
