//! Issues players' tokens and recovery codes.
//!
//! A credential never yields more than it has: a token that expires gets only tokens that expire no later, and no recovery code.

use super::Accounts;
use super::request::Request;
use crate::access::tokens::now;
use crate::protocol::problem::{Kind, Problem};
use actions::AccessChange;
use auth::{TokenError, Verified};
use client::ReadOptions;
use gateway_proto::Holder;
use gateway_proto::registration::account_after_write;
use wire::Receipt;
use wire::accounts::Issued;
use world::{Command, FeatureLevel, Millis, Outcome, PlayerName, PlayerView, Standing};
use xxhash_rust::xxh3::xxh3_64;

/// A player's [standing](gateway_proto::standing::read).
pub async fn standing(accounts: &Accounts, player: PlayerName) -> Result<Standing, Problem> {
    Ok(gateway_proto::standing::read(&Request::new(accounts, None)?, player).await)
}

/// The holder of the current credentials of a registered player who may play.
pub async fn holder(accounts: &Accounts, player: PlayerName) -> Result<Option<Holder>, Problem> {
    let client = accounts.cluster.client()?;
    let (account, standing) = tokio::join!(client.account(player), standing(accounts, player));
    let standing = standing?;
    TokenError::check_standing(player, standing.generation, standing)?;
    Ok(account?.map(|account| (player, account, standing.generation)))
}

/// Signs credentials for a caller whose own credential is valid until `limit`.
pub async fn sign(
    accounts: &Accounts,
    holder: Holder,
    wallet: (PlayerView, Receipt),
    new: bool,
    limit: Option<Millis>,
) -> Issued {
    let lifetime = accounts.settings().accounts.token_lifetime;
    let usual = lifetime.map(|lifetime| now().plus(u64::try_from(lifetime.as_millis()).unwrap_or(u64::MAX)));
    let token =
        accounts.auth.issue(holder, usual.into_iter().chain(limit).min(), confirm(accounts, holder).await).to_hex();
    Issued::new(wallet, new, token, limit.is_none().then(|| accounts.auth.recovery_code(holder)))
}

/// In a recovered world: the recovery counter, if the account exists as of that count. The counter is read first, so that a recovery in
/// between voids the confirmation.
async fn confirm(accounts: &Accounts, (player, account, _): Holder) -> Option<u32> {
    let recoveries = confirmable(accounts).filter(|recoveries| *recoveries > 0)?;
    accounts.auth.births.check((player, account)).await.ok().map(|()| recoveries)
}

/// Like [`sign`], and reads the wallet.
pub async fn issue(accounts: &Accounts, holder: Holder, new: bool, limit: Option<Millis>) -> Result<Issued, Problem> {
    let (wallet, receipt) = accounts.cluster.client()?.player(holder.0.as_str())?.wallet(ReadOptions::strong()).await?;
    Ok(sign(accounts, holder, (wallet.ok_or(TokenError::Deleted(holder.0))?, receipt), new, limit).await)
}

/// Whether a rotation will void `token`, or a successor would no longer need the account's shard, which may be in another region.
pub fn is_renewal_due(accounts: &Accounts, token: &Verified) -> bool {
    let is_unconfirmed = confirmable(accounts).is_some_and(|recoveries| token.required_account(recoveries).is_some());
    (is_unconfirmed || accounts.auth.gate.is_retiring(token)) && accounts.auth.can_renew()
}

/// The recovery counter, if a token may name it. While it is odd, accounts can still be lost.
fn confirmable(accounts: &Accounts) -> Option<u32> {
    let recoveries = *accounts.auth.births.recoveries().borrow();
    (recoveries.is_multiple_of(2) && accounts.cluster.level() >= FeatureLevel::FOURTH).then_some(recoveries)
}

/// A successor of a player's `token`. An operator's token may be for a player who has yet to register.
pub async fn renew(accounts: &Accounts, player: PlayerName, token: &Verified) -> Result<Issued, Problem> {
    let (client, standing) = (accounts.cluster.client()?, standing(accounts, player).await?);
    // This node may have accepted the token only because its copy of the access list lags.
    TokenError::check_standing(player, token.generation, standing)?;
    let registered = client.player(player.as_str())?.submit(Command::Register).await?;
    let holder = (player, account_after_write(&client, player).await?, token.generation);
    let Outcome::Registered { player, new } = registered.outcome else { return Err(Problem::unexpected_answer()) };

    // A recovery meanwhile may have given the name to somebody else.
    if token
        .required_account(*accounts.auth.births.recoveries().borrow())
        .is_some_and(|(_, account)| account != holder.1)
    {
        return Err(TokenError::Deleted(holder.0).into());
    }
    Ok(sign(accounts, holder, (player, registered.receipt), new, token.expires).await)
}

/// Checks that the holder of `token` owns the account for good, as one must to change its credentials or to delete it.
pub async fn require_owner(
    accounts: &Accounts,
    player: PlayerName,
    token: &Verified,
    code: Option<&str>,
) -> Result<(), Problem> {
    if token.expires.is_none() {
        return Ok(());
    }
    let code =
        code.ok_or_else(|| Problem::new(Kind::NotAllowed, "this token expires, so `recovery_code` is needed too"))?;
    match accounts.cluster.client()?.account(player).await? {
        Some(account) if accounts.auth.recovers((player, account, token.generation), code) => Ok(()),
        Some(_) | None => Err(Kind::WrongRecoveryCode.into()),
    }
}

/// A player's request to revoke all of the player's credentials. A retry has the same token and the same `key`.
pub struct SignOut<'a> {
    pub token: &'a Verified,
    pub key: &'a str,
    pub recovery_code: Option<&'a str>,
    pub unlink: Unlink<'a>,
}

/// The logins that a sign-out removes.
#[derive(Clone, Copy)]
pub enum Unlink<'a> {
    Nothing,
    /// The login with this id or this provider.
    One(&'a str),
    All,
}

/// Carries out a sign-out, and issues new credentials.
pub async fn sign_out(accounts: &Accounts, player: PlayerName, asked: SignOut<'_>) -> Result<Issued, Problem> {
    let SignOut { token, key, recovery_code, unlink } = asked;
    let (known, generation) = (accounts.auth.gate.standing(player), token.generation);
    let request = xxh3_64(format!("{} {key}", token.id).as_bytes()).max(1);

    // The thief of a revoked token must not use up the player's rate limit. A retry stores nothing.
    let is_retry = generation < known.generation;
    // The access list recognizes a retry for as long as the generation lasts, but a revoked token must not stay a credential.
    let is_recent =
        known.revocation_age_ms(accounts.cluster.client()?.time()).is_some_and(|age| age < SIGN_OUT_RETRY_MS);
    if is_retry && (request != known.request || !is_recent) {
        return Err(TokenError::Revoked.into());
    }
    require_owner(accounts, player, token, recovery_code).await?;
    accounts.limits.charge_commands(player, if is_retry { 1 } else { SIGN_OUT_COST })?;

    let client = accounts.cluster.client()?;
    let account = client.account(player).await?.ok_or_else(|| Problem::new(Kind::NoSuchPlayer, player))?;

    let service = client.service();
    let unlinking = |login| AccessChange::SignOutAndUnlink { player, generation, request, login };
    let change = match unlink {
        Unlink::All => unlinking(None),
        // A retry no longer finds the login, and only needs the credentials.
        Unlink::One(typed) if service.standing(player).await?.generation <= generation => {
            unlinking(Some(service.choose_login(player, typed).await?))
        }
        Unlink::One(_) | Unlink::Nothing => AccessChange::SignOut { player, generation, request },
    };

    let standing = service.change_access(change).await?;
    issue(accounts, (player, account, standing.generation), false, None).await
}

/// Every node stores each sign-out, so one counts as this many commands in the rate limit.
const SIGN_OUT_COST: usize = 50;
/// For this long, a sign-out that is repeated with its key yields the new credentials again.
const SIGN_OUT_RETRY_MS: u64 = 600_000;
