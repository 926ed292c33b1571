//! Which account an external identity belongs to, and the removal of logins.
//!
//! An identity belongs to an account if the identity's binding names the account, and the account lists the identity. The two records
//! are in different shards. Whoever finds a binding without its listing removes the binding.

use crate::{Error, Gateway, Holder, standing};
use actions::{Action, ActionOutcome, Binding, BindingId, Link};
use client_proto::{Cluster, Failure};
use world::standing::LoginRemoval;
use world::{Account, AccountStatus, PlayerName, Standing};

/// The holder of the credentials that an identity yields; `None` if it has no player. Fails if the player may not play.
pub async fn holder(gateway: &dyn Gateway, id: BindingId) -> Result<Option<Holder>, Error> {
    let cluster = gateway.cluster();
    let Some(binding) = cluster.binding(id).await? else { return Ok(None) };
    let player = binding.player;

    // The standing is read before the list. So if a removal follows either read, it also revokes this generation.
    let standing = standing(gateway, player).await?;
    check_kept_ban(player, standing)?;
    // A recovery may have lost this step of the deletion.
    if standing.status == AccountStatus::Deleted {
        cluster.act(Action::Unlink(player, id)).await?;
    }
    let Some(account) = listing_account(cluster, id, binding).await? else {
        // The first read may have been of a stale copy, and the binding is all that keeps a banned identity out.
        check_kept_ban(player, cluster.standing(player).await?)?;
        unbind(cluster, id, binding).await?;
        return Ok(None);
    };

    // A first login may have made the binding after the deletion had passed that step.
    if standing.status == AccountStatus::Deleting {
        cluster.act(Action::Unbind(id, binding)).await?;
    }
    standing::check(player, standing)?;
    Ok(Some((player, account, standing.generation)))
}

fn check_kept_ban(player: PlayerName, standing: Standing) -> Result<(), Error> {
    if standing.terms.keeps_ban { Err(Error::KeptBan(player, Box::new(standing))) } else { Ok(()) }
}

/// A player's standing, once the player's shard has followed it. Even a removal that has ended is repeated: a recovery may have lost it.
pub async fn standing(gateway: &dyn Gateway, player: PlayerName) -> Result<Standing, Error> {
    let standing = standing::read(gateway, player).await;
    if let Some(removal) = standing.terms.removal {
        gateway.cluster().act(Action::RemoveLogins(player, removal)).await?;
    }
    Ok(standing)
}

/// Carries out a removal of logins that the access list has decided, and returns their identities. Every step is idempotent.
pub async fn remove(
    cluster: &dyn Cluster,
    player: PlayerName,
    removal: LoginRemoval,
) -> Result<Vec<BindingId>, Failure> {
    let removed = cluster.act(Action::RemoveLogins(player, removal)).await?;
    let (ActionOutcome::Removed(identities), (Some(account), _)) = (removed, cluster.profile(player).await?) else {
        return Ok(Vec::new());
    };
    for id in &identities {
        unbind(cluster, *id, Binding::to_account(player, account)).await?;
    }
    Ok(identities)
}

pub fn is_listed(links: &[Link], id: BindingId) -> bool {
    links.iter().any(|link| link.id == id)
}

/// The account that `binding` names, if it lists the identity. A restore may have lost the account, and a stranger may have its name.
async fn listing_account(cluster: &dyn Cluster, id: BindingId, binding: Binding) -> Result<Option<Account>, Failure> {
    let (account, links) = cluster.profile(binding.player).await?;
    Ok(account.filter(|account| Binding::to_account(binding.player, *account) == binding && is_listed(&links, id)))
}

/// Removes a binding that has no listing. The player may link the identity again meanwhile, and the new binding looks the same.
async fn unbind(cluster: &dyn Cluster, id: BindingId, binding: Binding) -> Result<(), Failure> {
    if listing_account(cluster, id, binding).await?.is_some() {
        return Ok(());
    }

    cluster.act(Action::Unbind(id, binding)).await?;
    if listing_account(cluster, id, binding).await?.is_some() {
        cluster.bind(id, binding).await?;
    }
    Ok(())
}
