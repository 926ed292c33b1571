//! Registers new players.

use super::credentials;
use crate::access::tokens::now;
use crate::cluster::idempotency;
use crate::protocol::problem::{Kind, Problem};
use crate::server::http::ClientAddr;
use crate::shares::{CallerId, Resource};
use crate::state::AppState;
use auth::TokenError;
use client::Submission;
use wire::Receipt;
use wire::accounts::Issued;
use world::{Command, Outcome, PlayerName};

/// For this long, a registration is answered again when it is repeated with its key.
const REPLAY_WINDOW_MS: u64 = 600_000;

/// The name belongs to another player. The receipt is that of the name's own shard, if that has decided.
#[derive(Clone, Copy, Debug)]
pub struct NameTaken(pub Option<Receipt>);

/// Charges the address `from` for a registration, unless the name is known to be taken.
pub async fn charge(app: &AppState, name: PlayerName, from: Option<ClientAddr>) -> Result<(), Problem> {
    if let Some(ClientAddr(from)) = from.filter(|_| app.limits.limits_registrations() || app.scarcity.is_memory_short())
        && !names::is_taken(&app.client()?, name).await?
    {
        app.limits.registration(from).inspect_err(|_| app.note_limited(CallerId::at(from), Resource::REGISTRATIONS))?;
    }
    Ok(())
}

/// Reserves `name` for a new player; false if it is taken.
pub async fn reserve(app: &AppState, name: PlayerName) -> Result<bool, Problem> {
    let is_barred = app.auth.gate.check_player(name).is_err();
    Ok(!is_barred && names::reserve(&app.client()?, name).await?)
}

/// Registers a player who has no login. `from` is `None` for an operator, whom no setting restricts.
pub async fn register(
    app: &AppState,
    name: PlayerName,
    key: Option<&str>,
    (from, limit): (Option<ClientAddr>, Option<world::Millis>),
) -> Result<Result<Issued, NameTaken>, Problem> {
    if from.is_some() && app.settings.borrow().accounts.is_registration_closed {
        return Err(Problem::new(Kind::RegistrationClosed, "`GET /v1/logins` lists the ways to enter"));
    }
    charge(app, name, from).await?;
    if !reserve(app, name).await? {
        return Ok(Err(NameTaken(None)));
    }
    let player = app.client()?.player(name.as_str())?;
    let numbered = key.map(|key| idempotency::for_key(name, key, &idempotency::fingerprint(&Command::Register)));
    let registered = player.submit(Submission::from(Command::Register).numbered(numbered)).await?;
    let Outcome::Registered { player: wallet, new } = registered.outcome else {
        return Err(Problem::unexpected_answer());
    };

    // A name can have an older generation from before a restore. A recent one has revoked this very registration, which is being replayed.
    let standing = app.auth.gate.standing(name);
    if !new || standing.generation / 1_000 + REPLAY_WINDOW_MS > now().0 {
        return Ok(Err(NameTaken(Some(registered.receipt))));
    }
    TokenError::check_standing(name, standing.generation, standing)?;
    let holder = (name, credentials::account_after_write(app, name).await?, standing.generation);
    Ok(Ok(credentials::sign(app, holder, (wallet, registered.receipt), true, limit).await))
}
