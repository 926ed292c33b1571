//! Finds the player that a typed name means, and reserves the name of a new player.
//!
//! Lookalikes live in different shards, so a first-wins binding in the bucket of their common skeleton decides between them.

use crate::lookalikes::{binding_ids, capitalizations, equal_ignoring_case, placeholder, unbound_lookalikes};
use crate::typing::{ascii_digits, normalize};
use actions::{Action, ActionOutcome, Binding, BindingId};
use client::{Client, Error, Given, ReadOptions, Submission};
use futures_util::future::try_join_all;
use wire::{ClientId, RequestNo};
use world::{Command, Outcome, PlayerName};
use xxhash_rust::xxh3::xxh3_128;

/// The player whose name is `text`, apart from letter case, the script of digits and what [`normalize`] removes. The exact spelling wins.
pub async fn find(client: &Client, text: &str) -> Result<Option<PlayerName>, Error> {
    let normal = normalize(text);
    let mut typed: Vec<PlayerName> = [text, text.trim(), &normal, &ascii_digits(&normal)]
        .into_iter()
        .filter_map(|form| PlayerName::new(form).ok())
        .collect();
    typed.dedup();
    let Some(&exact) = typed.first() else { return Ok(None) };

    // Nearly always the spelling is exact, and the nearest replica can confirm it.
    if is_player(client, exact, ReadOptions::eventual()).await? {
        return Ok(Some(exact));
    }
    if let found @ Some(_) = first_player(client, &typed).await? {
        return Ok(found);
    }

    // A player who is older than a rule has reserved the name in a spelling that is not normal.
    for name in typed {
        let mut others = holders(client, name).await?;
        others.retain(|other| equal_ignoring_case(name, *other));
        others.extend(capitalizations(name));
        if let found @ Some(_) = first_player(client, &others).await? {
            return Ok(found);
        }
    }
    Ok(None)
}

/// Like [`find`], but a name that no player has stands for itself.
pub async fn resolve(client: &Client, name: PlayerName) -> Result<PlayerName, Error> {
    Ok(find(client, name.as_str()).await?.unwrap_or(name))
}

/// The account that a moderator means by `name`, even a deleted one. A ban must not wait for the player's shard, so while that is
/// unavailable the name stands for itself.
pub async fn find_account(client: &Client, name: PlayerName) -> Result<Option<PlayerName>, Error> {
    match find(client, name.as_str()).await {
        Ok(None) => {
            let normal = PlayerName::new(&normalize(name.as_str())).ok().filter(|normal| *normal != name);
            for spelling in std::iter::once(name).chain(normal) {
                if let Some(account) = client.service().account(spelling).await? {
                    return Ok(Some(account.name));
                }
            }
            Ok(None)
        }
        Err(Error::Unavailable { .. }) => Ok(Some(name)),
        found => found,
    }
}

/// Whether `name` or a lookalike is known to be taken. It reserves nothing.
pub async fn is_taken(client: &Client, name: PlayerName) -> Result<bool, Error> {
    let mut names = unbound_lookalikes(name);
    names.retain(|other| *other != placeholder(name));
    names.push(name);
    if first_player(client, &names).await?.is_some() {
        return Ok(true);
    }
    Ok(holders(client, name).await?.iter().any(|holder| *holder != name))
}

/// The players who have reserved `name` or a lookalike.
async fn holders(client: &Client, name: PlayerName) -> Result<Vec<PlayerName>, Error> {
    let service = client.service();
    match try_join_all(binding_ids(name).into_iter().map(|id| service.binding(id))).await {
        // A node of an earlier release has no bindings.
        Err(Error::Invalid { .. }) => Ok(Vec::new()),
        bindings => Ok(bindings?.into_iter().flatten().map(|binding| binding.player).collect()),
    }
}

/// Reserves `name` for a registration. Returns false if a lookalike is taken. If exactly this name exists, the registration decides.
pub async fn reserve(client: &Client, name: PlayerName) -> Result<bool, Error> {
    // The name's own shard is asked first: if it is unavailable, the registration fails, and must reserve nothing.
    if is_player(client, name, ReadOptions::strong()).await? {
        return Ok(true);
    }
    let (own_placeholder, service) = (placeholder(name), client.service());
    let mut unbound = unbound_lookalikes(name);
    unbound.retain(|other| *other != own_placeholder);
    if first_player(client, &unbound).await?.is_some() {
        return Ok(false);
    }
    if is_player(client, own_placeholder, ReadOptions::strong()).await? {
        return register_placeholder(client, name).await;
    }
    let (ids, binding) = (binding_ids(name), Binding { player: name, tag: 0 });
    for (nth, id) in ids.iter().enumerate() {
        match bind(client, *id, binding).await {
            Ok(first) if first == binding => {}
            Ok(_) => {
                try_join_all(ids[..nth].iter().map(|won| service.act(Action::Unbind(*won, binding)))).await?;
                return Ok(false);
            }
            Err(Error::Invalid { .. }) => return register_placeholder(client, name).await,
            Err(error) => return Err(error),
        }
    }
    Ok(true)
}

/// The tag of a reservation between the two steps of its release.
const EXPIRED: u64 = 1;

/// Removes the reservation of `name`, unless the name has an account, or was asked for in the last ten minutes. Needs feature level 4.
pub async fn release(client: &Client, name: PlayerName) -> Result<(), Error> {
    let service = client.service();
    if service.profile(name).await?.0.is_some() {
        return Ok(());
    }

    // All registrations of one name share its reservation. Only a rebinding checks that none of them may still be under way.
    let expired = Binding { player: name, tag: EXPIRED };
    for id in binding_ids(name) {
        if service.act(Action::Rebind(id, expired, name)).await? == ActionOutcome::Bound(expired) {
            service.act(Action::Unbind(id, expired)).await?;
        }
    }
    Ok(())
}

/// Returns the reservation in force. One whose registration has failed gives way after a while.
async fn bind(client: &Client, id: BindingId, binding: Binding) -> Result<Binding, Error> {
    let mut first = client.service().bind(id, binding).await?;
    if first.tag == EXPIRED {
        client.service().act(Action::Unbind(id, first)).await?;
        first = client.service().bind(id, binding).await?;
    }

    if first == binding || client.service().profile(first.player).await?.0.is_some() {
        return Ok(first);
    }

    match client.service().act(Action::Rebind(id, binding, first.player)).await {
        Ok(ActionOutcome::Bound(winner)) => Ok(winner),
        // The cluster is below feature level 4.
        Ok(_) | Err(Error::Invalid { .. }) => Ok(first),
        Err(error) => Err(error),
    }
}

/// Reserves `name` below feature level 3. The request is the same for all who ask for exactly this name, so a failed registration can be
/// retried.
async fn register_placeholder(client: &Client, name: PlayerName) -> Result<bool, Error> {
    let given = Given { client: ClientId(xxh3_128(&[b"placeholder ", name.as_bytes()].concat())), floor: RequestNo(1) };
    let reply = client
        .player(placeholder(name).as_str())?
        .submit(Submission::from(Command::Register).numbered((RequestNo(1), given)))
        .await?;
    Ok(matches!(reply.outcome, Outcome::Registered { new: true, .. }))
}

async fn first_player(client: &Client, names: &[PlayerName]) -> Result<Option<PlayerName>, Error> {
    let exist = try_join_all(names.iter().map(|name| is_player(client, *name, ReadOptions::strong()))).await?;
    Ok(names.iter().zip(exist).find_map(|(name, exists)| exists.then_some(*name)))
}

async fn is_player(client: &Client, name: PlayerName, options: ReadOptions) -> Result<bool, Error> {
    Ok(client.player(name.as_str())?.wallet(options).await?.0.is_some())
}
