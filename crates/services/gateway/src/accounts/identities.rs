//! Which account an external identity belongs to, and the removal of logins.
//!
//! An identity belongs to an account if the identity's binding names the account, and the account lists the identity. The two records
//! are in different shards. Whoever finds a binding without its listing removes the binding.

use super::{Accounts, credentials};
use crate::access::tokens::Holder;
use crate::protocol::problem::Problem;
use actions::{Action, ActionOutcome, Binding, BindingId, Link};
use auth::TokenError;
use client::{Error, Service};
use world::standing::LoginRemoval;
use world::{Account, AccountStatus, PlayerName, Standing};

/// The holder of the credentials that an identity yields; `None` if it has no player. Fails if the player may not play.
pub async fn holder(accounts: &Accounts, id: BindingId) -> Result<Option<Holder>, Problem> {
    let service = accounts.cluster.client()?.service();
    let Some(binding) = service.binding(id).await? else { return Ok(None) };
    let player = binding.player;

    // The standing is read before the list. So if a removal follows either read, it also revokes this generation.
    let standing = standing(accounts, player).await?;
    check_kept_ban(player, standing)?;
    // A recovery may have lost this step of the deletion.
    if standing.status == AccountStatus::Deleted {
        service.act(Action::Unlink(player, id)).await?;
    }
    let Some(account) = listing_account(&service, id, binding).await? else {
        // The first read may have been of a stale copy, and the binding is all that keeps a banned identity out.
        check_kept_ban(player, service.standing(player).await?)?;
        unbind(&service, id, binding).await?;
        return Ok(None);
    };

    TokenError::check_standing(player, standing.generation, standing)?;
    Ok(Some((player, account, standing.generation)))
}

fn check_kept_ban(player: PlayerName, standing: Standing) -> Result<(), TokenError> {
    if standing.terms.keeps_ban { Err(TokenError::banned(player, standing)) } else { Ok(()) }
}

/// A player's standing, once the player's shard has followed it. Even a removal that has ended is repeated: a recovery may have lost it.
pub async fn standing(accounts: &Accounts, player: PlayerName) -> Result<Standing, Problem> {
    let standing = credentials::standing(accounts, player).await?;
    if let Some(removal) = standing.terms.removal {
        accounts.cluster.client()?.service().act(Action::RemoveLogins(player, removal)).await?;
    }
    Ok(standing)
}

/// Carries out a removal of logins that the access list has decided. Every step is idempotent.
pub async fn remove(service: &Service, player: PlayerName, removal: LoginRemoval) -> Result<(), Error> {
    let removed = service.act(Action::RemoveLogins(player, removal)).await?;
    if let (ActionOutcome::Removed(identities), (Some(account), _)) = (removed, service.profile(player).await?) {
        for id in identities {
            unbind(service, id, Binding::to_account(player, account)).await?;
        }
    }
    Ok(())
}

pub fn is_listed(links: &[Link], id: BindingId) -> bool {
    links.iter().any(|link| link.id == id)
}

/// The account that `binding` names, if it lists the identity. A restore may have lost the account, and a stranger may have its name.
async fn listing_account(service: &Service, id: BindingId, binding: Binding) -> Result<Option<Account>, Error> {
    let (account, links) = service.profile(binding.player).await?;
    Ok(account.filter(|account| Binding::to_account(binding.player, *account) == binding && is_listed(&links, id)))
}

/// Removes a binding that has no listing. The player may link the identity again meanwhile, and the new binding looks the same.
async fn unbind(service: &Service, id: BindingId, binding: Binding) -> Result<(), Error> {
    if listing_account(service, id, binding).await?.is_some() {
        return Ok(());
    }

    service.act(Action::Unbind(id, binding)).await?;
    if listing_account(service, id, binding).await?.is_some() {
        service.bind(id, binding).await?;
    }
    Ok(())
}
