//! Enters a player by an external identity: a subject at an `OpenID` Connect provider, or an id at the studio.

use super::request::Request;
use super::{Accounts, credentials, notes};
use crate::access::tokens::now;
use crate::protocol::problem::{Kind, Problem};
use crate::server::http::ClientAddr;
use actions::{BindingId, Link};
use auth::identity::STUDIO;
use auth::{Permission, TokenError, Verified};
use gateway_proto::logins::{self, Entered, First};
use oidc::LoginError;
use wire::accounts::{FirstLogin, TokenAnswer};
use world::{Millis, PlayerName, Standing};

/// The longest external id, in bytes; the same as the longest subject in `OpenID` Connect.
const MAX_EXTERNAL_ID: usize = 255;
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
    let (from, limit) = match proof {
        Proof::Service { expires } => (None, expires),
        Proof::IdToken { from, .. } => (Some(from), None),
    };
    let request = Request::new(accounts, from)?;
    let first = match &first {
        Some(FirstLogin::Link { token, recovery_code }) => {
            let (player, generation) = owner(accounts, token, recovery_code.as_deref()).await?;
            // The refusal must come before the link.
            proof.check_age(accounts, generation)?;
            Some(First::Link(player, generation))
        }
        Some(FirstLogin::Register(name)) => Some(First::Register(name, None)),
        Some(FirstLogin::RegisterIn { name, region }) => Some(First::Register(name, Some(region))),
        None => None,
    };

    Ok(match logins::enter(&request, identity, first).await? {
        Entered::Player { holder: holder @ (.., generation), is_new, is_first } => {
            proof.check_age(accounts, generation)?;
            (TokenAnswer::Issued(credentials::issue(accounts, holder, is_new, limit).await?), is_first)
        }
        Entered::NotLinked => (TokenAnswer::NotLinked, false),
        Entered::LinkedElsewhere => (TokenAnswer::LinkedElsewhere, false),
        Entered::Rejected(rejection) => (TokenAnswer::Rejected(rejection), false),
    })
}

/// The player whose farm the holder of `token` may link, and the token's generation. A link outlives any token, so it takes the owner.
async fn owner(accounts: &Accounts, token: &str, recovery_code: Option<&str>) -> Result<(PlayerName, u64), Problem> {
    let (player, verified) = accounts.auth.player(token).await?;
    TokenError::check_standing(player, verified.generation, credentials::standing(accounts, player).await?)?;
    credentials::require_owner(accounts, player, &verified, recovery_code).await.map(|()| (player, verified.generation))
}
