//! Finds the player that a typed name means, and reserves the name of a new player.
//!
//! Lookalikes live in different shards, so a first-wins binding in the bucket of their common skeleton decides between them.

use crate::lookalikes::{binding_ids, capitalizations, equal_ignoring_case, placeholder, unbound_lookalikes};
use crate::typing::{ascii_digits, normalize};
use actions::{Action, ActionOutcome, Binding, BindingId};
use client_proto::{Cluster, Failure, Given};
use futures_util::future::try_join_all;
use wire::{ClientId, Level, RequestNo};
use world::{Command, Outcome, PlayerName};
use xxhash_rust::xxh3::xxh3_128;

/// The player whose name is `text`, apart from letter case, the script of digits and what [`normalize`] removes. The exact spelling wins.
pub async fn find(cluster: &dyn Cluster, text: &str) -> Result<Option<PlayerName>, Failure> {
    let normal = normalize(text);
    let mut typed: Vec<PlayerName> = [text, text.trim(), &normal, &ascii_digits(&normal)]
        .into_iter()
        .filter_map(|form| PlayerName::new(form).ok())
        .collect();
    typed.dedup();
    let Some(&exact) = typed.first() else { return Ok(None) };

    // Nearly always the spelling is exact, and the nearest replica can confirm it.
    if cluster.is_player(exact, Level::Eventual).await? {
        return Ok(Some(exact));
    }
    if let found @ Some(_) = first_player(cluster, &typed).await? {
        return Ok(found);
    }

    // A player who is older than a rule has reserved the name in a spelling that is not normal.
    for name in typed {
        let mut others = holders(cluster, name).await?;
        others.retain(|other| equal_ignoring_case(name, *other));
        others.extend(capitalizations(name));
        if let found @ Some(_) = first_player(cluster, &others).await? {
            return Ok(found);
        }
    }
    Ok(None)
}

/// Like [`find`], but a name that no player has stands for itself.
pub async fn resolve(cluster: &dyn Cluster, name: PlayerName) -> Result<PlayerName, Failure> {
    Ok(find(cluster, name.as_str()).await?.unwrap_or(name))
}

/// The account that a moderator means by `name`, even a deleted one. A ban must not wait for the player's shard, so while that is
/// unavailable the name stands for itself. `account` reads the account of an exact spelling.
pub async fn find_account<A, E: From<Failure>, F: Future<Output = Result<Option<A>, E>>>(
    cluster: &dyn Cluster,
    name: PlayerName,
    account: impl Fn(PlayerName) -> F,
) -> Result<Option<PlayerName>, E> {
    match find(cluster, name.as_str()).await {
        Ok(None) => {
            let normal = PlayerName::new(&normalize(name.as_str())).ok().filter(|normal| *normal != name);
            for spelling in std::iter::once(name).chain(normal) {
                if account(spelling).await?.is_some() {
                    return Ok(Some(spelling));
                }
            }
            Ok(None)
        }
        Err(Failure::Unavailable { .. }) => Ok(Some(name)),
        found => Ok(found?),
    }
}

/// Whether `name` or a lookalike is known to be taken. It reserves nothing.
pub async fn is_taken(cluster: &dyn Cluster, name: PlayerName) -> Result<bool, Failure> {
    let mut names = unbound_lookalikes(name);
    names.retain(|other| *other != placeholder(name));
    names.push(name);
    if first_player(cluster, &names).await?.is_some() {
        return Ok(true);
    }
    Ok(holders(cluster, name).await?.iter().any(|holder| *holder != name))
}

/// The players who have reserved `name` or a lookalike.
async fn holders(cluster: &dyn Cluster, name: PlayerName) -> Result<Vec<PlayerName>, Failure> {
    match try_join_all(binding_ids(name).into_iter().map(|id| cluster.binding(id))).await {
        // A node of an earlier release has no bindings.
        Err(Failure::Invalid { .. }) => Ok(Vec::new()),
        bindings => Ok(bindings?.into_iter().flatten().map(|binding| binding.player).collect()),
    }
}

/// Reserves `name` for a registration. Returns false if a lookalike is taken. If exactly this name exists, the registration decides.
pub async fn reserve(cluster: &dyn Cluster, name: PlayerName) -> Result<bool, Failure> {
    // The name's own shard is asked first: if it is unavailable, the registration fails, and must reserve nothing.
    if cluster.is_player(name, Level::Strong).await? {
        return Ok(true);
    }
    let own_placeholder = placeholder(name);
    let mut unbound = unbound_lookalikes(name);
    unbound.retain(|other| *other != own_placeholder);
    if first_player(cluster, &unbound).await?.is_some() {
        return Ok(false);
    }
    if cluster.is_player(own_placeholder, Level::Strong).await? {
        return register_placeholder(cluster, name).await;
    }
    let (ids, binding) = (binding_ids(name), Binding { player: name, tag: 0 });
    for (nth, id) in ids.iter().enumerate() {
        match bind(cluster, *id, binding).await {
            Ok(first) if first == binding => {}
            Ok(first) => {
                // All registrations of this name share the ids that are won. They may go only if none of those can succeed any more.
                if nth > 0 && cluster.profile(first.player).await?.0.is_some() {
                    try_join_all(ids[..nth].iter().map(|won| cluster.act(Action::Unbind(*won, binding)))).await?;
                }
                return Ok(false);
            }
            Err(Failure::Invalid { .. }) => return register_placeholder(cluster, name).await,
            Err(error) => return Err(error),
        }
    }
    Ok(true)
}

/// The tag of a reservation between the two steps of its release.
const EXPIRED: u64 = 1;

/// Removes the reservation of `name`, unless the name has an account, or was asked for in the last ten minutes. Needs feature level 4.
pub async fn release(cluster: &dyn Cluster, name: PlayerName) -> Result<(), Failure> {
    if cluster.profile(name).await?.0.is_some() {
        return Ok(());
    }

    // All registrations of one name share its reservation. Only a rebinding checks that none of them may still be under way.
    let expired = Binding { player: name, tag: EXPIRED };
    for id in binding_ids(name) {
        if cluster.act(Action::Rebind(id, expired, name)).await? == ActionOutcome::Bound(expired) {
            cluster.act(Action::Unbind(id, expired)).await?;
        }
    }
    Ok(())
}

/// Returns the reservation in force. One whose registration has failed gives way after a while.
async fn bind(cluster: &dyn Cluster, id: BindingId, binding: Binding) -> Result<Binding, Failure> {
    let mut first = cluster.bind(id, binding).await?;
    if first.tag == EXPIRED {
        cluster.act(Action::Unbind(id, first)).await?;
        first = cluster.bind(id, binding).await?;
    }

    if first == binding || cluster.profile(first.player).await?.0.is_some() {
        return Ok(first);
    }

    match cluster.act(Action::Rebind(id, binding, first.player)).await {
        Ok(ActionOutcome::Bound(winner)) => Ok(winner),
        // The cluster is below feature level 4.
        Ok(_) | Err(Failure::Invalid { .. }) => Ok(first),
        Err(error) => Err(error),
    }
}

/// Reserves `name` below feature level 3. The request is the same for all who ask for exactly this name, so a failed registration can be
/// retried.
async fn register_placeholder(cluster: &dyn Cluster, name: PlayerName) -> Result<bool, Failure> {
    let given = Given { client: ClientId(xxh3_128(&[b"placeholder ", name.as_bytes()].concat())), floor: RequestNo(1) };
    let (outcome, _) = cluster.submit(placeholder(name), Command::Register, Some((RequestNo(1), given))).await?;
    Ok(matches!(outcome, Outcome::Registered { new: true, .. }))
}

async fn first_player(cluster: &dyn Cluster, names: &[PlayerName]) -> Result<Option<PlayerName>, Failure> {
    let exist = try_join_all(names.iter().map(|name| cluster.is_player(*name, Level::Strong))).await?;
    Ok(names.iter().zip(exist).find_map(|(name, exists)| exists.then_some(*name)))
}
