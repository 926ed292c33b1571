//! The connection of one invocation to its cluster, and the file of `--session`.

use super::errors;
use super::errors::Context;
use crate::args::Globals;
use crate::cluster::wan;
use crate::output::failure::{Exit, Failure};
use crate::output::text;
use crate::runtime;
use client::{Client, Error, Far, Profile, ReadOptions};
use placement::ClusterId;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use wire::Level;
use world::{PlayerName, RuleBook};

/// How long the client may take to say goodbye: enough for the message to leave.
const CLOSE_TIMEOUT: Duration = Duration::from_millis(50);

/// A connection to the cluster, and what is needed to put its answers into words.
pub struct Session<'a> {
    /// The cluster.
    pub client: Client,
    /// The options that were typed for every verb.
    pub globals: &'a Globals,
    /// From `--as`, or else the profile.
    pub player: Option<PlayerName>,
}

/// Connects, does the work, and says goodbye. If the work needs a player and none is named, it is refused before any
/// node is asked.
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
        let connected = match &globals.region {
            Some(region) => Client::connect_from(emulated_region(globals, region)?, profile, options).await,
            None => Client::connect(profile, options).await,
        };
        let client =
            connected.map_err(|error| errors::not_connected(&error, &globals.cluster.display().to_string()))?;
        let session = Session { client, globals, player };
        if let Some(path) = &globals.session {
            load_session(&session.client, path, cluster).await?;
        }
        let result = work(&session).await;
        // The next command finds the cluster even if all the nodes that the profile names have left. (Without a place to write, it
        // may have to look for longer.)
        let _ = named.remember(&globals.cluster, &session.client.known_nodes());
        // What the client has seen counts, whatever the result was.
        let result = match &globals.session {
            Some(path) => result.and(save_session(&session.client, path, cluster).await),
            None => result,
        };
        // A node that is down would not hear the goodbye, however long we wait.
        let _ = tokio::time::timeout(CLOSE_TIMEOUT, session.client.close()).await;
        result
    })
}

/// A place in a region of the cluster, which must have distances that are emulated.
fn emulated_region(globals: &Globals, region: &str) -> Result<Far, Failure> {
    let usage = |error: String| {
        Failure::usage(format!("--region {region}: {error}"))
            .hint("only a cluster of `icefarm up --regions FILE` has distances that are emulated")
    };
    Far::new(&wan::file_of(&globals.cluster), region).map_err(|error| usage(error.to_string()))
}

/// Resumes the session that the file remembers, if there is one yet: the file holds a token, and in the next line the
/// cluster that the token belongs to. (Another cluster's slots mean nothing here: the client would wait for slots that
/// never come.)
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
    /// The rule book, which has the names: the latest that a node has sent. After an answer it is that of the land.
    pub fn rules(&self) -> Arc<RuleBook> {
        self.client.rules()
    }

    /// The rule book that is in force. A node that holds no land greets with the one that the world was founded with, so all nodes are
    /// heard first.
    pub async fn latest_rules(&self) -> Arc<RuleBook> {
        // Whatever they answer: by then each has greeted, or cannot be reached.
        let _ = self.client.nodes().await;
        self.client.rules()
    }

    /// The read options, as they were typed.
    pub fn read_options(&self) -> ReadOptions {
        let session = self.globals.session.is_some().then_some(Level::Session);
        ReadOptions { level: self.globals.read.or(session), from: self.globals.from }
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

    /// The player of this session.
    pub fn require_player(&self) -> Result<PlayerName, Failure> {
        self.player.ok_or_else(no_player)
    }
}

fn no_player() -> Failure {
    Failure::usage("nobody is playing: the profile names no player")
        .hint("say who plays with --as NAME; a new name is registered on first use")
}
