//! Enters a player by an external identity: a subject at an `OpenID` Connect provider, or an id at the studio.

use super::first_login::{Intent, Progress};
use super::local_names::LocalNames;
use super::{Accounts, credentials, identities, notes, registration};
use crate::access::tokens::now;
use crate::protocol::problem::{Kind, Problem};
use crate::server::http::ClientAddr;
use actions::{ActionRejection, BindingId, Link};
use auth::identity::STUDIO;
use auth::{Permission, TokenError, Verified};
use oidc::LoginError;
use wire::accounts::{FirstLogin, TokenAnswer};
use world::{Millis, PlayerName, Standing};

/// The longest external id, in bytes; the same as the longest subject in `OpenID` Connect.
const MAX_EXTERNAL_ID: usize = 255;
/// The most intents of other logins that one login carries out.
const MAX_INTENTS: usize = 8;
/// An ID token has its time in whole seconds, and the estimate of the world's time may be off by half of one.
const IAT_RESOLUTION_S: u64 = 1;

/// The identity of `subject` at `issuer`, which players know as `provider`.
pub fn identity(provider: &str, issuer: &str, subject: &str) -> Link {
    Link { id: BindingId::Identity(auth::identity::hash(issuer, subject)), provider: provider.to_owned() }
}

/// Enters a player for a studio's server.
pub async fn for_service(
    accounts: &Accounts,
    caller: &Verified,
    external_id: &str,
    first: Option<FirstLogin>,
) -> Result<TokenAnswer, Problem> {
    caller.require(Permission::Login).map_err(|why| Problem::new(Kind::NotAllowed, why))?;
    if !(1..=MAX_EXTERNAL_ID).contains(&external_id.len()) {
        return Err(Problem::bad_request(format!(
            "`external_id` has {} bytes: 1 to {MAX_EXTERNAL_ID} are allowed",
            external_id.len()
        )));
    }
    let (answer, is_first) =
        enter(accounts, &identity(STUDIO, STUDIO, external_id), first, Proof::Service { expires: caller.expires })
            .await?;
    if let (TokenAnswer::Issued(issued), true) = (&answer, is_first) {
        notes::record(&accounts.cluster, caller, ("link", issued.player.name), "").await?;
    }
    Ok(answer)
}

/// How an identity was verified.
#[derive(Clone, Copy)]
pub enum Proof {
    /// A service vouches for it. The player's token expires no later than the service's.
    Service { expires: Option<Millis> },
    /// A provider's ID token, with its Unix time of issue unless the gateway has just got it for a code. A registration is charged to
    /// the address `from`.
    IdToken { issued_s: Option<u64>, from: ClientAddr },
}

impl Proof {
    /// An ID token from before a revocation may have been stolen with the credentials that were revoked.
    fn check_age(self, accounts: &Accounts, generation: u64) -> Result<(), Problem> {
        let Self::IdToken { issued_s: Some(issued_s), .. } = self else { return Ok(()) };

        // The world's time may be ahead of the clocks, so only the revocation's age is taken from it.
        let age_ms =
            Standing { generation, ..Standing::default() }.revocation_age_ms(accounts.cluster.client()?.time());
        if age_ms.is_some_and(|age_ms| issued_s + IAT_RESOLUTION_S < now().0.saturating_sub(age_ms) / 1_000) {
            let why = "it is older than the revocation of this player's credentials: log in again";
            return Err(LoginError::TokenRefused(why.to_owned()).into());
        }
        Ok(())
    }
}

/// Enters the player of an identity. Also returns whether this request has linked the identity.
pub async fn enter(
    accounts: &Accounts,
    identity: &Link,
    first: Option<FirstLogin>,
    proof: Proof,
) -> Result<(TokenAnswer, bool), Problem> {
    let (mut from, limit) = match proof {
        Proof::Service { expires } => (None, expires),
        Proof::IdToken { from, .. } => (Some(from), None),
    };
    let service = accounts.cluster.client()?.service();
    let to_link = match &first {
        Some(FirstLogin::Link { token, recovery_code }) => {
            Some(owner(accounts, token, recovery_code.as_deref()).await?)
        }
        Some(FirstLogin::Register(_) | FirstLogin::RegisterIn { .. }) | None => None,
    };
    // The refusal must come before the link.
    to_link.map_or(Ok(()), |(_, generation)| proof.check_age(accounts, generation))?;

    let mut own = to_link.map(|(player, generation)| Intent::link(player, generation));
    let is_tagged = matches!(first, Some(FirstLogin::RegisterIn { .. }));
    let mut is_new = false;
    let mut is_first = false;
    for _ in 0..=MAX_INTENTS {
        match identities::holder(accounts, identity.id).await? {
            Some((player, ..)) if to_link.is_some_and(|(to_link, _)| to_link != player) => {
                return Ok((TokenAnswer::LinkedElsewhere, false));
            }
            Some(holder @ (.., generation)) => {
                proof.check_age(accounts, generation)?;
                let issued = credentials::issue(accounts, holder, is_new, limit).await?;
                return Ok((TokenAnswer::Issued(issued), is_first));
            }
            None => {}
        }

        if let (None, Some(FirstLogin::Register(name))) = (own, &first) {
            let name = names::validate(name).map_err(Problem::bad_request)?;
            registration::charge(accounts, name, from).await?;
            own = Some(Intent::register(name));
        }
        if let (None, Some(FirstLogin::RegisterIn { name, region })) = (own, &first) {
            let base = names::validate(name).map_err(Problem::bad_request)?;
            let Some(name) = free_name(accounts, base, region).await? else {
                return Ok((TokenAnswer::Rejected(ActionRejection::NameTaken(base)), false));
            };
            registration::charge_address(accounts, from.take())?;
            own = Some(Intent::register(name));
        }

        let intent = match own {
            Some(own) => Some(own.propose(&service, identity).await?),
            None => Intent::find(&service, identity).await?,
        };
        let Some(intent) = intent else { return Ok((TokenAnswer::NotLinked, false)) };

        let is_own = own == Some(intent);
        if !is_own && intent.drop_if_abandoned(accounts, identity).await? {
            continue;
        }
        match intent.carry_out(accounts, identity).await? {
            // Another registration was first with this tag.
            Progress::Rejected(ActionRejection::NameTaken(_)) if is_own && is_tagged => own = None,
            Progress::Rejected(rejection) if is_own => return Ok((TokenAnswer::Rejected(rejection), false)),
            Progress::Rejected(_) => {}
            progress => (is_new, is_first) = (progress == Progress::Registered, is_own),
        }
    }
    Err(Problem::at_capacity("too many first logins of this identity overlap: try again"))
}

/// A tagged name that is free. It is not reserved yet, because the intent of another login may win.
async fn free_name(accounts: &Accounts, base: PlayerName, region: &str) -> Result<Option<PlayerName>, Problem> {
    let mut candidates = LocalNames::new(accounts, base, region).await?;
    while let Some(name) = candidates.next().await? {
        if !names::is_taken(&accounts.cluster.client()?, name).await? {
            return Ok(Some(name));
        }
    }
    Ok(None)
}

/// The player whose farm the holder of `token` may link, and the token's generation. A link outlives any token, so it takes the owner.
async fn owner(accounts: &Accounts, token: &str, recovery_code: Option<&str>) -> Result<(PlayerName, u64), Problem> {
    let (player, verified) = accounts.auth.player(token).await?;
    TokenError::check_standing(player, verified.generation, credentials::standing(accounts, player).await?)?;
    credentials::require_owner(accounts, player, &verified, recovery_code).await.map(|()| (player, verified.generation))
}
