//! The connection of one invocation to its cluster, and the file of `--session`.

use super::errors::{self, Context};
use crate::args::Globals;
use crate::cluster::renewal::follow_profile;
use crate::cluster::wan;
use crate::output::{Exit, Failure, text};
use crate::runtime;
use client::{Applied, Client, Consistency, Error, Profile, ReadOptions, Service, Unmet, WanSite};
use placement::ClusterId;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use wire::Level;
use world::{PlayerName, RuleBook};

/// How long to wait for the close message to leave.
const CLOSE_TIMEOUT: Duration = Duration::from_millis(50);
/// How long a read under an SLA waits for the connections to the other nodes.
const DIAL_GRACE: Duration = Duration::from_millis(250);

/// How long the look-up of a typed name may take.
const NAME_TIMEOUT: Duration = Duration::from_secs(2);

/// A connection to the cluster, with the options and the player of this invocation.
pub struct Session<'a> {
    pub client: Client,
    pub cluster: ClusterId,
    pub globals: &'a Globals,
    /// From `--as`, or else the profile.
    pub player: Option<PlayerName>,
}

/// Connects, runs `work`, and closes. If `needs_player` is set and no player is named, it fails before connecting.
pub fn with_session(
    globals: &Globals,
    needs_player: bool,
    work: impl AsyncFnOnce(&Session<'_>) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let profile = load_profile(&globals.cluster)?;
    if needs_player && globals.player.or(profile.player).is_none() {
        return Err(no_player());
    }
    if let Some(node) = globals.from.filter(|node| profile.node(*node).is_none()) {
        let known = text::list(profile.nodes.iter().map(|entry| entry.id));
        return Err(
            Failure::usage(format!("--from {node}: the profile has no such node")).hint(format!("name one of {known}"))
        );
    }
    runtime::block_on(async {
        let (player, cluster) = (globals.player.or(profile.player), profile.cluster);
        let mut options = client::Options::default();
        options.requests.request_timeout = globals.timeout;
        options.connect_timeout = options.connect_timeout.min(globals.timeout);
        let named = profile.clone();
        let site = globals.region.as_ref().map(|region| emulated_region(globals, region)).transpose()?;
        let connected = Client::connect_with(profile, options, site, globals.reason.clone()).await;
        let client =
            connected.map_err(|error| errors::not_connected(&error, &globals.cluster.display().to_string()))?;
        let player = match globals.player.filter(|_| needs_player) {
            Some(typed) => Some(player_as(&client, typed).await?),
            None => player,
        };
        let session = Session { client, cluster, globals, player };
        if let Some(path) = &globals.session {
            load_session(&session.client, path, cluster).await?;
        }
        let result = tokio::select! {
            result = work(&session) => result,
            never = follow_profile(&session.client, &globals.cluster) => match never {},
        };
        // Save the known nodes, so that the next invocation finds the cluster even after all original nodes have left. Best effort.
        let _ = named.remember(&globals.cluster, &session.client.known_nodes());
        // Save the session even if the work failed.
        let result = match &globals.session {
            Some(path) => result.and(save_session(&session.client, path, cluster).await),
            None => result,
        };
        // A node that is down never acknowledges the close.
        let _ = tokio::time::timeout(CLOSE_TIMEOUT, session.client.close()).await;
        result
    })
}

/// The player that `--as` means. A new name is normalized and reserved, as at a gateway.
///
/// A claim needs only its field's shard. So if the shards of the name do not answer at once, the name stands for itself.
async fn player_as(client: &Client, typed: PlayerName) -> Result<PlayerName, Failure> {
    let look_up = async {
        if let Some(player) = names::find(client, typed.as_str()).await? {
            return Ok(Some(player));
        }
        let name = names::validate(typed.as_str()).unwrap_or(typed);
        names::reserve(client, name).await.map(|is_free| is_free.then_some(name))
    };
    let found = tokio::time::timeout(NAME_TIMEOUT, look_up).await.ok().and_then(Result::<_, client::Failure>::ok);
    found.unwrap_or(Some(typed)).ok_or_else(|| {
        Failure::new(Exit::Rejected, format!("--as {typed}: another player has a name that looks the same"))
            .hint("choose another name")
            .with_refusal(api_json::Refusal::name_taken(typed.as_str(), None))
    })
}

/// A position in `region` of the cluster's emulated network.
fn emulated_region(globals: &Globals, region: &str) -> Result<WanSite, Failure> {
    let usage = |error: String| {
        Failure::usage(format!("--region {region}: {error}"))
            .hint("only a cluster of `icefarm up --regions FILE` has distances that are emulated")
    };
    WanSite::new(&wan::file_of(&globals.cluster), region).map_err(|error| usage(error.to_string()))
}

/// Resumes the session in `path`, if the file exists. Its first line is the session token, and its second the cluster's id. With another
/// cluster's token, reads would wait for slots that never come.
async fn load_session(client: &Client, path: &Path, cluster: ClusterId) -> Result<(), Failure> {
    let text = match std::fs::read_to_string(path) {
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(session_file_error("read", path, &error)),
    };
    // Scripts create the file of a new session with `mktemp`.
    if text.trim().is_empty() {
        return Ok(());
    }
    let unusable = |why: String| {
        Failure::usage(format!("{}: {why}", path.display())).hint("remove the file to begin a new session")
    };
    let mut lines = text.lines();
    let token =
        lines.next().unwrap_or_default().parse().map_err(|error: wire::NotASession| unusable(error.to_string()))?;
    if let Some(other) = lines.next().filter(|line| *line != cluster.to_string()) {
        return Err(unusable(format!("this session belongs to another cluster ('{other}'; this one is {cluster})")));
    }
    client.resume(token).await.map_err(|error| Failure::new(Exit::Bug, error.to_string()))
}

async fn save_session(client: &Client, path: &Path, cluster: ClusterId) -> Result<(), Failure> {
    let token = client.session().await.map_err(|error| Failure::new(Exit::Bug, error.to_string()))?;
    storage::replace_durably(path, format!("{token}\n{cluster}\n").as_bytes())
        .map_err(|error| session_file_error("write", path, &error))
}

fn session_file_error(action: &str, path: &Path, error: &std::io::Error) -> Failure {
    Failure::machine(format!("cannot {action} the session {}: {error}", path.display()))
        .hint("name another file with --session")
}

fn load_profile(path: &Path) -> Result<Profile, Failure> {
    Profile::load(path).map_err(|error| {
        let failure = Failure::usage(error);
        if path.exists() {
            failure
        } else {
            failure.hint("start a cluster here with `icefarm up`, or name one with --cluster or ICEFARM_CLUSTER")
        }
    })
}

impl Session<'_> {
    /// The latest rule book that a node has sent. After an answer, it is at least as new as that answer.
    pub fn rules(&self) -> Arc<RuleBook> {
        self.client.rules()
    }

    /// The rule book in force. A node without replicas announces the initial one, so this contacts all nodes first.
    pub async fn latest_rules(&self) -> Arc<RuleBook> {
        // Only the handshakes matter, not the answers.
        let _ = self.client.nodes().await;
        self.client.rules()
    }

    pub fn read_options(&self) -> ReadOptions {
        let session = self.globals.session.is_some().then_some(Level::Session);
        ReadOptions { level: self.globals.read.or(session), from: self.globals.from }
    }

    /// The SLA of `--sla`, or else [`Session::read_options`].
    pub async fn consistency(&self) -> Consistency {
        let Some(sla) = &self.globals.sla else { return self.read_options().into() };
        // The SLA chooses among connected nodes by their round-trip times, and handshakes must not count as the read's latency.
        let _ = tokio::time::timeout(DIAL_GRACE, self.client.try_all_nodes()).await;
        sla.clone().into()
    }

    /// Like [`Session::explain`], for a read with [`Session::consistency`].
    pub fn explain_sla_read(&self, action: &str, error: &Error) -> Failure {
        let mut failure = self.explain_read(action, &error.without_unmet());
        match error.unmet() {
            Some(Unmet::Sla { .. }) => Failure::new(Exit::Unavailable, format!("{action}: {error}"))
                .hint("end the SLA with a weaker or slower rank, like eventual@2s=0; `icefarm admin consistency` shows what each level costs")
                .with_refusal(api_json::Refusal::sla_unmet(error)),
            Some(Unmet::Bound(bound_ms)) => {
                failure.message = format!("{} (the best bound was {bound_ms} ms)", failure.message);
                failure
            }
            _ => failure,
        }
    }

    /// Turns the error of an operation into a failure. `doing` names the operation, like `claim 5,6`.
    pub fn explain(&self, action: &str, error: &Error) -> Failure {
        self.explain_at(action, None, error)
    }

    /// Like [`Session::explain`], for a read with [`Session::read_options`].
    pub fn explain_read(&self, action: &str, error: &Error) -> Failure {
        self.explain_at(action, self.read_options().level, error)
    }

    fn explain_at(&self, action: &str, level: Option<Level>, error: &Error) -> Failure {
        let (now, player, rules) = (self.client.time(), self.player, self.rules());
        errors::failure(error, Context { action, rules: &rules, now, level, player, cluster: &self.globals.cluster })
    }

    /// The player that a typed name means. While that cannot be found out, the name stands for itself.
    pub async fn resolve(&self, typed: PlayerName) -> PlayerName {
        tokio::time::timeout(NAME_TIMEOUT, names::resolve(&self.client, typed))
            .await
            .ok()
            .and_then(Result::ok)
            .unwrap_or(typed)
    }

    /// The calls of an operator or a service, with the reason of `--reason`.
    pub fn service(&self) -> Service {
        self.client.service().because(self.globals.reason.as_deref().unwrap_or_default())
    }

    /// Like [`Session::explain`], for an action.
    pub fn explain_action(&self, action: &str, error: Error) -> Failure {
        match error {
            error @ Error::Unavailable { applied: Applied::Unknown, .. } => {
                self.explain(action, &error).hint("run the same command again: it takes effect once")
            }
            other => self.explain(action, &other),
        }
    }

    pub fn require_player(&self) -> Result<PlayerName, Failure> {
        self.player.ok_or_else(no_player)
    }
}

fn no_player() -> Failure {
    Failure::usage("nobody is playing: the profile names no player")
        .hint("say who plays with --as NAME; a new name is registered on first use")
}
