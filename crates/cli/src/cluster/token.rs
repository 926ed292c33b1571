//! `icefarm cluster token`: signs tokens on the machine where the cluster was founded.

use super::init::now;
use crate::args::Globals;
use crate::output::{Failure, stdout, text};
use crate::runtime;
use actions::{Action, MAX_AMOUNT, MAX_LABEL, Note};
use auth::{Permission, Service, Subject, Token, TokenDetails, TokenKey};
use client::{Client, Options, Profile};
use serde_json::json;
use std::fs;
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::timeout;
use transport::key_file;
use world::{Millis, PlayerName};

/// The longest lifetime of a token that expires. It keeps the expiry, in milliseconds, below 2^53.
const MAX_DAYS: i64 = 1_000_000;

/// Tokens can be issued while the cluster is down, so it gets only this long for each answer.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);

/// `icefarm cluster token`.
#[derive(Clone, Debug, clap::Args)]
pub struct TokenArgs {
    /// The player it is for; without one, it can read everything and change nothing: for the console and for monitoring
    #[arg(value_parser = names::parse)]
    pub player: Option<PlayerName>,
    /// It may change everything, like the profile of the cluster's founder: keep it as safe
    #[arg(long, conflicts_with = "player")]
    pub operator: bool,
    /// It may also copy the world, for `icefarm admin backup create` and `icefarm history`
    #[arg(long, conflicts_with_all = ["player", "operator"])]
    pub backup: bool,
    /// It is for a studio's server, which the audit log calls NAME
    #[arg(long, value_name = "NAME", conflicts_with_all = ["player", "operator", "backup"], requires = "may", value_parser = parse_label)]
    pub service: Option<String>,
    /// What the service may do: grant, charge, take, spoil, login, show, export, ban, unban, revoke, delete, audit, events, unlink, read, write
    #[arg(long, value_name = "VERB,...", value_delimiter = ',', requires = "service")]
    pub may: Vec<Permission>,
    /// The most acorns in one grant or charge of the service [default: 1000000000]
    #[arg(long, value_name = "ACORNS", requires = "service", value_parser = clap::value_parser!(u64).range(1..=MAX_AMOUNT.0))]
    pub max_acorns: Option<u64>,
    /// What the audit log calls the operator
    #[arg(long, value_name = "NAME", requires = "operator", value_parser = parse_label)]
    pub name: Option<String>,
    /// Days until it expires [default: never]
    #[arg(long, value_name = "DAYS", value_parser = clap::value_parser!(u32).range(1..=MAX_DAYS))]
    pub days: Option<u32>,
    /// Write a profile with the token to DIR/client.toml, and the authority's certificate beside it
    #[arg(long, value_name = "DIR")]
    pub save: Option<PathBuf>,
}

fn parse_label(text: &str) -> Result<String, String> {
    let is_valid = (1..=MAX_LABEL).contains(&text.trim().len()) && !text.chars().any(char::is_control);
    is_valid
        .then(|| text.trim().to_owned())
        .ok_or_else(|| format!("a name has 1 to {MAX_LABEL} bytes, and no control characters"))
}

impl TokenArgs {
    /// The token's subject, and its description for the audit log.
    fn subject(&self, player: Option<PlayerName>) -> (Subject, String) {
        match (player, &self.service) {
            (Some(player), _) => (Subject::Player(player), "a player".to_owned()),
            (None, Some(name)) => {
                let service = Service::new(name.clone(), &self.may, self.max_acorns.unwrap_or(MAX_AMOUNT.0));
                (
                    Subject::Service(Box::new(service)),
                    format!("the service {name}, which may {}", text::list(&self.may)),
                )
            }
            (None, None) if self.operator => (
                Subject::LocalOperator,
                self.name.as_ref().map_or_else(|| "an operator".to_owned(), |name| format!("the operator {name}")),
            ),
            (None, None) if self.backup => (Subject::Archiver, "backups".to_owned()),
            (None, None) => (Subject::Observer, "monitoring".to_owned()),
        }
    }
}

/// A token with which `player` can use a gateway for a few minutes. That is the profile's own, unless it is an operator's profile.
pub async fn short_lived_token(
    globals: &Globals,
    client: &Client,
    player: PlayerName,
) -> Result<auth::SignedToken, Failure> {
    const LIFETIME_MS: u64 = 300_000;
    let profile = Profile::load(&globals.cluster).map_err(Failure::usage)?;
    if profile.token.unverified_claims().is_some_and(|claims| claims.subject == Subject::Player(player)) {
        return Ok(profile.token);
    }

    let key = TokenKey::load(&profile.ca.with_file_name("token.key")).map_err(|error| {
        Failure::machine(error)
            .hint(format!("this takes a profile of {player}, or the one where the cluster was founded"))
    })?;
    let issued = now();
    let details = look_up(client, player).await.1.unwrap_or_default();
    let token = Token::new(profile.cluster, Subject::Player(player), issued);
    Ok(key.issue(&Token { expires: Some(issued.plus(LIFETIME_MS)), details, ..token }))
}

/// Without `--save`, this prints a token and nothing else: it may go straight into a file.
pub fn run(globals: &Globals, args: &TokenArgs) -> Result<(), Failure> {
    let profile = Profile::load(&globals.cluster).map_err(Failure::usage)?;
    let path: PathBuf = profile.ca.with_file_name("token.key");
    let key = TokenKey::load(&path).map_err(|error| {
        Failure::machine(error)
            .hint("tokens are made where the cluster was founded, with its `ca` directory: name the profile there with --cluster")
    })?;
    if let Some(folder) = &args.save {
        check_replaceable(&profile, folder)?;
    }

    runtime::block_on(async {
        let client = promptly(Client::connect(profile.clone(), Options::default())).await;
        let (player, details) = match (args.player, &client) {
            (Some(typed), Some(client)) => look_up(client, typed).await,
            (player, _) => (player, None),
        };
        if let Some(player) = player.filter(|_| details.is_none() && std::io::stderr().is_terminal()) {
            stdout::note(format!(
                "no account of {player} was found: the token is for whoever has the name, and a restore voids it"
            ));
        }
        let (issued, (subject, holder)) = (now(), args.subject(player));
        let expires = args.days.map(|days| Millis(issued.0 + u64::from(days) * 86_400_000));
        let details = TokenDetails { holder: args.name.clone(), ..details.unwrap_or_default() };
        let token = key.issue(&Token { expires, details, ..Token::new(profile.cluster, subject, issued) });
        if let Some(client) = client {
            let note = Note { verb: "token".to_owned(), detail: format!("{} for {holder}", token.id()), player };
            promptly(client.service().because(globals.reason.as_deref().unwrap_or_default()).act(Action::Note(note)))
                .await;
        }

        let text = token.to_hex();
        if let Some(folder) = &args.save {
            save_profile(&Profile { token: token.clone(), player, ..profile }, folder)?;
        }
        if globals.json {
            let (player, id) = (player.map(|player| player.to_string()), token.id().to_string());
            stdout::json(&json!({ "outcome": "issued", "player": player, "token": text, "token_id": id }))
        } else if let Some(folder) = &args.save {
            stdout::text(&format!("{}/client.toml is a profile for {holder}\n", folder.display()))
        } else {
            stdout::text(&format!("{text}\n"))
        }
    })
}

/// Only a saved profile and its certificate may be replaced: they can be issued again.
fn check_replaceable(profile: &Profile, folder: &Path) -> Result<(), Failure> {
    if folder.join("cluster.toml").exists() {
        return Err(Failure::usage(format!("{} is a cluster's folder, with the founder's profile", folder.display()))
            .hint("name another folder"));
    }

    let path = folder.join("client.toml");
    let ca = folder.join("ca.crt");
    let refuse = |file: &Path| {
        Err(Failure::usage(format!("{} is not from `token --save`, and would be replaced", file.display()))
            .hint("name another folder, or delete that file"))
    };
    if path.exists() && !fs::read_to_string(&path).is_ok_and(|text| text.contains("token") && text.contains("ca.crt")) {
        return refuse(&path);
    }
    if !path.exists() && ca.exists() && fs::read(&ca).ok() != fs::read(&profile.ca).ok() {
        return refuse(&ca);
    }

    if let Ok(old) = Profile::load(&path) {
        stdout::note(format_args!(
            "replacing the token {} of cluster {} in {}",
            old.token.id(),
            old.cluster,
            path.display()
        ));
    }
    Ok(())
}

/// Writes `client.toml` and `ca.crt` to `folder`, which can then be copied or mounted anywhere.
pub fn save_profile(profile: &Profile, folder: &Path) -> Result<(), Failure> {
    let ca = folder.join("ca.crt");
    let certificate = key_file::read_public(&profile.ca).map_err(Failure::machine)?;
    key_file::write_public(&ca, &certificate).map_err(Failure::machine)?;
    Profile { ca, ..profile.clone() }.save(&folder.join("client.toml")).map_err(Failure::machine)
}

/// The player that `typed` means, with the account's birth number and generation if the cluster says.
async fn look_up(client: &Client, typed: PlayerName) -> (Option<PlayerName>, Option<TokenDetails>) {
    let player = promptly(names::resolve(client, typed)).await.unwrap_or(typed);
    let service = client.service();
    let (account, standing) = tokio::join!(promptly(client.account(player)), promptly(service.standing(player)));
    let generation = standing.unwrap_or_default().generation;
    (
        Some(player),
        account.flatten().map(|account| TokenDetails { birth: account.birth, generation, ..TokenDetails::default() }),
    )
}

async fn promptly<T, E>(answer: impl Future<Output = Result<T, E>>) -> Option<T> {
    timeout(LOOKUP_TIMEOUT, answer).await.ok()?.ok()
}
