//! Finds the player of an external identity, after a first login if the identity has none.

use crate::first_login::{Intent, Progress};
use crate::local_names::LocalNames;
use crate::{Error, Gateway, Holder, identities, registration};
use actions::{ActionRejection, Link};
use world::PlayerName;

/// The most intents of other logins that one login carries out.
const MAX_INTENTS: usize = 8;

/// What a login asks for in case its identity has no player.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum First<'a> {
    /// A new player with this name. With a region, the name gets a tag.
    Register(&'a str, Option<&'a str>),
    /// The farm of this player, whose token of this generation the caller has shown.
    Link(PlayerName, u64),
}

/// How a login has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entered {
    /// The identity has a player.
    Player {
        /// Whose credentials the identity yields.
        holder: Holder,
        /// Whether this login has created the account.
        is_new: bool,
        /// Whether this login has linked the identity.
        is_first: bool,
    },
    /// The identity has no player, and the login asks for none.
    NotLinked,
    /// The identity belongs to another player than the one to link.
    LinkedElsewhere,
    /// What the login asks for is not possible.
    Rejected(ActionRejection),
}

/// Enters the player of an identity.
pub async fn enter(gateway: &dyn Gateway, identity: &Link, first: Option<First<'_>>) -> Result<Entered, Error> {
    let cluster = gateway.cluster();
    let to_link = if let Some(First::Link(player, generation)) = first { Some((player, generation)) } else { None };
    let mut own = to_link.map(|(player, generation)| Intent::link(player, generation));
    let is_tagged = matches!(first, Some(First::Register(_, Some(_))));
    let mut is_charged = false;
    // The identity may pass from the account that this login has created to another one, before the login ends.
    let mut created = None;
    let mut is_first = false;
    for _ in 0..=MAX_INTENTS {
        match identities::holder(gateway, identity.id).await? {
            Some((player, ..)) if to_link.is_some_and(|(to_link, _)| to_link != player) => {
                return Ok(Entered::LinkedElsewhere);
            }
            Some(holder) => return Ok(Entered::Player { holder, is_new: created == Some(holder.0), is_first }),
            None => {}
        }

        if let (None, Some(First::Register(name, region))) = (own, first) {
            let mut name = names::validate(name)?;
            if let Some(region) = region {
                let Some(tagged) = free_name(gateway, name, region).await? else {
                    return Ok(Entered::Rejected(ActionRejection::NameTaken(name)));
                };
                name = tagged;
                if !std::mem::replace(&mut is_charged, true) {
                    gateway.charge_registration()?;
                }
            } else {
                registration::charge(gateway, name).await?;
            }
            own = Some(Intent::register(cluster, name));
        }

        let intent = match own {
            Some(own) => Some(own.propose(cluster, identity).await?),
            None => Intent::find(cluster, identity).await?,
        };
        let Some(intent) = intent else { return Ok(Entered::NotLinked) };

        let is_own = own == Some(intent);
        if !is_own && intent.drop_if_abandoned(gateway, identity).await? {
            continue;
        }
        match intent.carry_out(gateway, identity, is_own).await? {
            // Another registration was first with this tag.
            Progress::Rejected(ActionRejection::NameTaken(_)) if is_own && is_tagged => own = None,
            Progress::Rejected(rejection) if is_own => return Ok(Entered::Rejected(rejection)),
            Progress::Rejected(_) | Progress::Void => {}
            Progress::Registered(player) => (created, is_first) = (Some(player), is_own),
            Progress::Done => is_first = is_own,
        }
    }
    Err(Error::Contended)
}

/// A tagged name that is free. It is not reserved yet, because the intent of another login may win.
async fn free_name(gateway: &dyn Gateway, base: PlayerName, region: &str) -> Result<Option<PlayerName>, Error> {
    let mut candidates = LocalNames::new(gateway, base, region).await?;
    while let Some(name) = candidates.next().await? {
        if !names::is_taken(gateway.cluster(), name).await? {
            return Ok(Some(name));
        }
    }
    Ok(None)
}
