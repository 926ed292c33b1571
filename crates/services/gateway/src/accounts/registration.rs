//! Registers new players, and signs their first credentials.

use super::request::Request;
use super::{Accounts, credentials};
use crate::protocol::problem::{Kind, Problem};
use crate::server::http::ClientAddr;
pub use gateway_proto::registration::{NameTaken, Registration};
use wire::accounts::Issued;
use world::Millis;

/// The region for the wallet of a player who enters here without naming one; `None` if such a name gets no tag.
pub fn default_region(accounts: &Accounts) -> Option<String> {
    accounts.settings().accounts.has_local_wallets.then(|| accounts.cluster.region.clone())
}

/// `from` is `None` for an operator, whom no setting restricts. The token expires no later than `limit`.
pub async fn register(
    accounts: &Accounts,
    registration: &Registration<'_>,
    from: Option<ClientAddr>,
    limit: Option<Millis>,
) -> Result<Result<Issued, NameTaken>, Problem> {
    if from.is_some() && accounts.settings().accounts.is_registration_closed {
        return Err(Problem::new(Kind::RegistrationClosed, "`GET /v1/logins` lists the ways to enter"));
    }

    Ok(match registration.carry_out(&Request::new(accounts, from)?).await? {
        Ok(new) => Ok(credentials::sign(accounts, new.holder, (new.wallet, new.receipt), true, limit).await),
        Err(taken) => Err(taken),
    })
}
