//! `icefarm admin player` and `icefarm admin token`: moderation, and the export and deletion of accounts.

use super::query::POLL_INTERVAL;
use crate::args::parse_time;
use crate::output::{Exit, Failure, stdout, text};
use crate::session::Session;
use crate::session::errors::no_such_player;
use actions::AccessChange;
use api_json::Refusal;
use auth::SignedToken;
use clap::{ArgGroup, Args, Subcommand};
use client::AccountInfo;
use serde::Serialize;
use serde_json::json;
use std::time::{Duration, Instant};
use world::{AccountStatus, Bucket, Millis, PlayerName, Standing};

/// A deletion that shows no progress for this long waits for a shard.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Debug, Subcommand)]
pub enum PlayerVerb {
    /// Show an account: its status, wallet, land and logins, and the shard and the home of its wallet
    Show {
        /// The player
        #[arg(value_parser = names::parse)]
        name: PlayerName,
    },
    /// Find an account by its name or by a login, and show it; the audit log records this
    Find(Search),
    /// Ban a player, on every node and on open connections; land and wallet stay, offers and sales are suspended
    #[command(after_help = "Example:\n  icefarm admin player ban scrat --for 7d --reason 'a script, ticket 52'")]
    Ban {
        /// The player
        #[arg(value_parser = names::parse)]
        name: PlayerName,
        /// End the ban after this time, such as 12h or 7d [default: never]
        #[arg(long = "for", value_name = "TIME", value_parser = parse_time)]
        term: Option<Duration>,
    },
    /// Lift a ban
    Unban {
        /// The player
        #[arg(value_parser = names::parse)]
        name: PlayerName,
    },
    /// Revoke all of a player's tokens, and the recovery code
    #[command(after_help = "The player gets back in by a login, or with a token from `icefarm cluster token NAME`.")]
    Revoke {
        /// The player
        #[arg(value_parser = names::parse)]
        name: PlayerName,
    },
    /// Remove a player's logins, and revoke all tokens and the recovery code
    #[command(after_help = "Example:\n  icefarm admin player unlink scrat --reason 'stolen, ticket 53'")]
    Unlink {
        /// The player
        #[arg(value_parser = names::parse)]
        name: PlayerName,
        /// Only this login: its id from `icefarm admin player show`, its provider, or the external id
        #[arg(long)]
        login: Option<String>,
    },
    /// Print what the world holds about a player, as JSON; `missing` lists what could not be read, and why
    Export {
        /// The player
        #[arg(value_parser = names::parse)]
        name: PlayerName,
    },
    /// Delete an account for good: free its land and burn its wallet; if interrupted, the cluster carries on
    Delete {
        /// The player
        #[arg(value_parser = names::parse)]
        name: PlayerName,
        /// Do not wait until it is done
        #[arg(long)]
        detach: bool,
    },
    /// Cancel a deletion that a player has asked for, within its waiting period
    CancelDeletion {
        /// The player
        #[arg(value_parser = names::parse)]
        name: PlayerName,
    },
}

#[derive(Clone, Debug, Args)]
#[command(group(ArgGroup::new("by").required(true).args(["name", "external_id", "subject"])))]
pub struct Search {
    /// The player's name
    #[arg(value_parser = names::parse)]
    name: Option<PlayerName>,
    /// The player's id at the studio
    #[arg(long, value_name = "ID")]
    external_id: Option<String>,
    /// The `sub` of the player's ID tokens
    #[arg(long, requires = "issuer")]
    subject: Option<String>,
    /// The `iss` of those tokens
    #[arg(long, value_name = "URL", requires = "subject")]
    issuer: Option<String>,
}

#[derive(Clone, Debug, Subcommand)]
pub enum TokenVerb {
    /// Revoke one token of any kind, on every node and on open connections
    #[command(
        after_help = "Examples:\n  icefarm admin token revoke 5d41402abc4b2a76\n  cat shop.token | icefarm admin token revoke -"
    )]
    Revoke {
        /// The token, its id from `icefarm admin audit`, or - to read either from stdin
        token: String,
    },
}

pub async fn run(session: &Session<'_>, verb: PlayerVerb) -> Result<(), Failure> {
    match verb {
        PlayerVerb::Show { name } => show(session, name).await,
        PlayerVerb::Export { name } => export(session, name).await,
        PlayerVerb::Find(search) => find(session, search).await,
        PlayerVerb::Ban { name, term } => moderate(session, name, &|it| AccessChange::ban(it, term), "banned").await,
        PlayerVerb::Unlink { name, login } => unlink(session, name, login).await,
        PlayerVerb::CancelDeletion { name } => {
            moderate(session, name, &AccessChange::CancelDeletion, "cancelled").await
        }
        PlayerVerb::Unban { name } => moderate(session, name, &AccessChange::Unban, "unbanned").await,
        PlayerVerb::Revoke { name } => moderate(session, name, &AccessChange::Revoke, "revoked").await,
        PlayerVerb::Delete { name, detach: true } => moderate(session, name, &AccessChange::Delete, "deleting").await,
        PlayerVerb::Delete { name, detach: false } => delete(session, name).await,
    }
}

async fn show(session: &Session<'_>, name: PlayerName) -> Result<(), Failure> {
    let account = session.service().account(session.resolve(name).await).await;
    let account =
        account.map_err(|error| session.explain("admin player show", &error))?.ok_or_else(|| unknown(name))?;
    print_account(session, &account).await
}

async fn find(session: &Session<'_>, Search { name, external_id, subject, issuer }: Search) -> Result<(), Failure> {
    let service = session.service();
    let found = match (name, issuer.zip(subject)) {
        (Some(name), _) => service.find(session.resolve(name).await).await,
        (None, Some((issuer, subject))) => service.find_subject(&issuer, &subject).await,
        (None, None) => service.find_external_id(&external_id.unwrap_or_default()).await,
    };

    let account = found.map_err(|error| session.explain("admin player find", &error))?;
    let not_linked =
        || Failure::new(Exit::Rejected, "no account has this identity").with_refusal(Refusal::not_linked());
    print_account(session, &account.ok_or_else(|| name.map_or_else(not_linked, unknown))?).await
}

/// An account, and where its wallet, documents and mail are.
#[derive(Serialize)]
struct LocatedAccount<'a> {
    #[serde(flatten)]
    account: api_json::AccountAnswer,
    shard: u32,
    home: Option<&'a str>,
}

async fn print_account(session: &Session<'_>, account: &AccountInfo) -> Result<(), Failure> {
    let bucket = Bucket::of_player(session.client.seed(), &account.name);
    let located = tokio::try_join!(session.client.shard_of_wallet(account.name), session.client.homes());
    let (shard, homes) = located.map_err(|error| session.explain("admin player show", &error))?;
    let home = homes.map.of(bucket);
    if session.globals.json {
        return stdout::json(&LocatedAccount { account: account.into(), shard: shard.0, home });
    }

    let logins: Vec<String> =
        account.identities.iter().map(|login| format!("{} ({})", text::printable(&login.provider), login.id)).collect();
    stdout::text(&format!(
        "{} is {}\n  wallet  {}, and {} on their way\n  land    {}\n  logins  {}\n  shard   {shard}, {}\n",
        account.name,
        describe(account.status, account.is_banned, account.banned_until, account.deletion_due),
        text::count(account.acorns.0, "acorn"),
        account.pending,
        text::count(account.fields, "field"),
        if logins.is_empty() { "none".to_owned() } else { logins.join(", ") },
        home.map_or_else(|| "which has no lasting home".to_owned(), |home| format!("at home in {home}")),
    ))
}

fn describe(
    status: AccountStatus,
    is_banned: bool,
    banned_until: Option<Millis>,
    deletion_due: Option<Millis>,
) -> String {
    let still = if status.is_deleted() && is_banned { ", and banned" } else { "" };
    let ban = banned_until.map(|end| format!(" until {}", text::moment(end)));
    let deletion =
        deletion_due.map(|due| format!(", and has asked for a deletion, which begins at {}", text::moment(due)));
    [status.word(), still, &ban.unwrap_or_default(), &deletion.unwrap_or_default()].concat()
}

async fn export(session: &Session<'_>, name: PlayerName) -> Result<(), Failure> {
    let export = session.service().export(session.resolve(name).await).await;
    let export =
        export.map_err(|error| session.explain("admin player export", &error))?.ok_or_else(|| unknown(name))?;
    let export = api_json::PlayerExport::new(&export, &session.rules());
    if session.globals.json {
        return stdout::json(&export);
    }
    stdout::text(&(serde_json::to_string_pretty(&export).expect("our objects have a JSON form") + "\n"))
}

fn unknown(name: PlayerName) -> Failure {
    no_such_player(name.as_str(), None).hint("`icefarm field X,Y` shows how a field's owner is spelt")
}

async fn resolve(session: &Session<'_>, action: &str, name: PlayerName) -> Result<PlayerName, Failure> {
    let service = session.client.service();
    let found = names::find_account(&session.client, name, |name| service.account(name)).await;
    let player = found.map_err(|error| session.explain(action, &error))?;
    player.ok_or_else(|| unknown(name))
}

async fn change(
    session: &Session<'_>,
    name: PlayerName,
    change: &dyn Fn(PlayerName) -> AccessChange,
) -> Result<(PlayerName, Standing), Failure> {
    let action = format!("admin player {} {name}", change(name).verb());
    let player = resolve(session, &action, name).await?;
    let standing = session.service().change_access(change(player)).await;
    Ok((player, standing.map_err(|error| session.explain_action(&action, error))?))
}

async fn moderate(
    session: &Session<'_>,
    name: PlayerName,
    what: &dyn Fn(PlayerName) -> AccessChange,
    outcome: &'static str,
) -> Result<(), Failure> {
    let (player, standing) = change(session, name, what).await?;
    if session.globals.json {
        return stdout::json(&api_json::Moderated::new(outcome, player, &standing));
    }

    let [banned_until, deletion_due] =
        [standing.terms.ban_ends, standing.terms.deletion].map(|end| end.map(|it| it.at));
    stdout::text(&match what(player) {
        AccessChange::Revoke(_) => format!("revoked the tokens and the recovery code of {player}\n"),
        AccessChange::Unlink(_, login) => {
            let logins = login.map_or("all logins".to_owned(), |login| format!("the login {login}"));
            format!("removed {logins} of {player}, and revoked the tokens and the recovery code\n")
        }
        AccessChange::Delete(_) => format!("deleting {player}: `icefarm admin player show` says when it has ended\n"),
        _ => format!("{player} is {}\n", describe(standing.status, standing.is_banned(), banned_until, deletion_due)),
    })
}

async fn unlink(session: &Session<'_>, name: PlayerName, typed: Option<String>) -> Result<(), Failure> {
    let action = format!("admin player unlink {name}");
    let mut login = None;
    if let Some(typed) = typed {
        let chosen = session.service().choose_login(resolve(session, &action, name).await?, &typed).await;
        login = Some(chosen.map_err(|error| session.explain(&action, &error))?);
    }
    moderate(session, name, &|player| AccessChange::Unlink(player, login), "unlinked").await
}

/// Begins the deletion, and reports the fields that are left until it has ended.
async fn delete(session: &Session<'_>, name: PlayerName) -> Result<(), Failure> {
    let (player, standing) = change(session, name, &AccessChange::Delete).await?;
    let (action, mut left, mut since) = (format!("admin player delete {player}"), None, Instant::now());
    loop {
        let account = session.service().account(player).await.map_err(|error| session.explain(&action, &error))?;
        let Some(account) = account.filter(|account| account.status != AccountStatus::Deleted) else { break };
        if left.replace(account.fields) != Some(account.fields) {
            since = Instant::now();
            if session.globals.json {
                stdout::json(&json!({ "outcome": "deleting", "fields": account.fields }))?;
            } else {
                stdout::note(format!("{player} is locked out; {} to free", text::count(account.fields, "field")));
            }
        }
        if since.elapsed() >= STALL_TIMEOUT.max(session.globals.timeout) {
            return Err(Failure::new(
                Exit::Unavailable,
                format!("{action}: the deletion waits for a shard, and will go on by itself"),
            )
            .hint("see `icefarm admin status`; run this again to wait"));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    if session.globals.json {
        return stdout::json(&api_json::Moderated::new(
            "deleted",
            player,
            &Standing { status: AccountStatus::Deleted, ..standing },
        ));
    }
    stdout::text(&format!(
        "{player} is deleted; the name stays reserved, and backups hold the account until they are pruned\n"
    ))
}

pub async fn revoke_token(session: &Session<'_>, TokenVerb::Revoke { token }: TokenVerb) -> Result<(), Failure> {
    let token = if token == "-" { read_stdin()? } else { token };
    let id = SignedToken::parse_id(&token).map_err(Failure::usage)?;
    let revoked = match SignedToken::parse_text(&token) {
        Some(token) => session.service().revoke_signed_token(&token).await,
        None => session.service().revoke_token(id).await,
    };
    revoked.map_err(|error| session.explain_action("admin token revoke", error))?;
    if session.globals.json {
        stdout::json(&api_json::TokenRevoked::from(id))
    } else {
        stdout::text(&format!("revoked the token {id}\n"))
    }
}

fn read_stdin() -> Result<String, Failure> {
    use std::io::Read;
    let mut bytes = Vec::new();
    std::io::stdin().take(1 << 16).read_to_end(&mut bytes).map_err(|error| Failure::cannot("read stdin", error))?;
    world::text::decode(bytes).map_err(Failure::usage)
}
