//! `icefarm cluster token`: signs tokens on the machine where the cluster was founded.

use super::init::now;
use crate::args::Globals;
use crate::output::{Failure, stdout};
use crate::runtime;
use auth::{Subject, Token, TokenKey};
use client::{Client, Options, Profile};
use serde_json::json;
use std::io::IsTerminal;
use std::path::PathBuf;
use std::time::Duration;
use world::{Account, Millis, PlayerName};

/// The longest lifetime of a token that expires. It keeps the expiry, in milliseconds, below 2^53.
const MAX_DAYS: i64 = 1_000_000;

/// Tokens can be issued while the cluster is down, so it gets only this long to answer.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);

/// `icefarm cluster token`.
#[derive(Clone, Debug, clap::Args)]
pub struct TokenArgs {
    /// The player it is for; without one, it can read everything and change nothing: for the console and for monitoring
    pub player: Option<PlayerName>,
    /// It may change everything, like the profile of the cluster's founder: keep it as safe
    #[arg(long, conflicts_with = "player")]
    pub operator: bool,
    /// It may also copy the world, for `icefarm admin backup create`
    #[arg(long, conflicts_with_all = ["player", "operator"])]
    pub backup: bool,
    /// Days until it expires [default: never]
    #[arg(long, value_name = "DAYS", value_parser = clap::value_parser!(u32).range(1..=MAX_DAYS))]
    pub days: Option<u32>,
}

/// Prints a token, and nothing else: it may go straight into a file.
pub fn run(globals: &Globals, args: &TokenArgs) -> Result<(), Failure> {
    let profile = Profile::load(&globals.cluster).map_err(Failure::usage)?;
    let path: PathBuf = profile.ca.with_file_name("token.key");
    let key = TokenKey::load(&path).map_err(|error| {
        Failure::machine(error)
            .hint("tokens are made where the cluster was founded, with its `ca` directory: name the profile there with --cluster")
    })?;
    let issued = now();
    let lasts = args.days.map(|days| u64::from(days) * 86_400_000);
    let account = args.player.and_then(|player| account_of(&profile, player));
    if let Some(player) = args.player.filter(|_| account.is_none() && std::io::stderr().is_terminal()) {
        stdout::note(format!(
            "no account of {player} was found: the token is for whoever has the name, and a restore voids it"
        ));
    }
    let token = key.issue(&Token {
        cluster: profile.cluster,
        subject: match args.player {
            Some(player) => Subject::Player(player),
            None if args.operator => Subject::LocalOperator,
            None if args.backup => Subject::Archiver,
            None => Subject::Observer,
        },
        issued,
        expires: lasts.map(|lasts| Millis(issued.0 + lasts)),
        birth: account.and_then(|account| account.birth),
    });
    let text = token.to_hex();
    if globals.json {
        let player = args.player.map(|player| player.to_string());
        stdout::json(&json!({ "outcome": "issued", "player": player, "token": text }))
    } else {
        stdout::text(&format!("{text}\n"))
    }
}

/// The player's account, if there is one and the cluster answers.
fn account_of(profile: &Profile, player: PlayerName) -> Option<Account> {
    let look_up = async {
        let client = Client::connect(profile.clone(), Options::default()).await.ok()?;
        client.account(player).await.ok()?
    };
    runtime::block_on(async { Ok(tokio::time::timeout(LOOKUP_TIMEOUT, look_up).await) }).ok()?.ok()?
}
