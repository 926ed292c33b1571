//! The first login of an identity, which registers a player or links a farm.
//!
//! It takes steps in several shards. So it begins with an *intent*: a first-wins binding beside the identity's own, which says what is to
//! be done. Every login that finds an intent carries out that one, with idempotent steps. Overlapping logins thereby make one account, and
//! the next login finishes one that was interrupted. A login that is refused removes its intent.

use crate::{Error, Gateway, identities, registration};
use actions::{Action, ActionOutcome, ActionRejection, Binding, BindingId, Link};
use client_proto::{Cluster, Failure};
use world::{Account, FeatureLevel, PlayerName};

/// Marks the tag of an intent to register. The other bits are random, so that a late removal of one intent spares the next.
const REGISTERS: u64 = 1 << 63;

/// What a first login is to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Intent(Binding);

/// What a login has contributed to an intent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// It has created the account. At most one login does.
    Registered,
    /// The intent is carried out, or the identity had a player already.
    Done,
    /// The intent cannot be carried out, and is dropped.
    Rejected(ActionRejection),
}

impl Intent {
    pub fn register(cluster: &dyn Cluster, name: PlayerName) -> Self {
        Self(Binding { player: name, tag: REGISTERS | cluster.random() })
    }

    /// `generation` is that of the token which asks.
    pub fn link(player: PlayerName, generation: u64) -> Self {
        Self(Binding { player, tag: generation & !REGISTERS })
    }

    /// The intent that an earlier login has left for this identity.
    pub async fn find(cluster: &dyn Cluster, identity: &Link) -> Result<Option<Self>, Failure> {
        Ok(cluster.binding(intent_id(identity.id)).await?.map(Self))
    }

    /// Records the intent, unless the identity has one. Returns the intent in force.
    pub async fn propose(self, cluster: &dyn Cluster, identity: &Link) -> Result<Self, Failure> {
        cluster.bind(intent_id(identity.id), self.0).await.map(Self)
    }

    /// Removes the intent that an interrupted login may have left for an identity of `player`.
    pub async fn forget(cluster: &dyn Cluster, player: PlayerName, identity: &Link) -> Result<(), Failure> {
        match Self::find(cluster, identity).await? {
            Some(intent) if intent.0.player == player => intent.remove(cluster, identity).await,
            Some(_) | None => Ok(()),
        }
    }

    async fn remove(self, cluster: &dyn Cluster, identity: &Link) -> Result<(), Failure> {
        cluster.act(Action::Unbind(intent_id(identity.id), self.0)).await.map(drop)
    }

    /// Removes the intent of another login, if it is ten minutes old and no step of it has taken effect. Returns whether it did.
    pub async fn drop_if_abandoned(self, gateway: &dyn Gateway, identity: &Link) -> Result<bool, Error> {
        let cluster = gateway.cluster();
        if gateway.process().level() < FeatureLevel::SIXTH || self.is_listed(cluster, identity).await? {
            return Ok(false);
        }

        // Only the shard knows the age of the intent, and replaces an old one.
        let replacement = Self::register(cluster, self.0.player);
        let rebind = Action::Rebind(intent_id(identity.id), replacement.0, self.0.player);
        if cluster.act(rebind).await? != ActionOutcome::Bound(replacement.0) {
            return Ok(false);
        }
        replacement.remove(cluster, identity).await?;
        Ok(true)
    }

    async fn is_listed(self, cluster: &dyn Cluster, identity: &Link) -> Result<bool, Failure> {
        Ok(identities::is_listed(&cluster.profile(self.0.player).await?.1, identity.id))
    }

    /// Takes the steps that are left, and removes the intent.
    pub async fn carry_out(self, gateway: &dyn Gateway, identity: &Link) -> Result<Progress, Error> {
        let cluster = gateway.cluster();
        // Another intent may have ended just before this one was recorded.
        let progress = match identities::holder(gateway, identity.id).await? {
            Some(_) => Progress::Done,
            None => match self.list(gateway, identity).await {
                Ok(Ok((account, progress))) => self.bind(gateway, identity, account).await.map(|()| progress)?,
                Ok(Err(rejection)) => Progress::Rejected(rejection),
                Err(error) => {
                    // An earlier attempt may have listed the identity, and then the next login must finish it. If the removal fails, the
                    // next login finds the intent abandoned.
                    if error.is_refusal() && matches!(self.is_listed(cluster, identity).await, Ok(false)) {
                        let _ = self.remove(cluster, identity).await;
                    }
                    return Err(error);
                }
            },
        };

        self.remove(cluster, identity).await?;
        Ok(progress)
    }

    /// Lists the identity with the account, which it creates if that is the intent.
    async fn list(
        self,
        gateway: &dyn Gateway,
        identity: &Link,
    ) -> Result<Result<(Account, Progress), ActionRejection>, Error> {
        let Binding { player, tag } = self.0;
        let (account, links) = gateway.cluster().profile(player).await?;
        // A recovery may have lost an earlier account of this name. Its removal of logins must not hit the new one.
        let has_past = account.is_some() || gateway.known_standing(player).terms.removal.is_some();
        let generation = if has_past { identities::standing(gateway, player).await?.generation } else { 0 };

        let action = if tag & REGISTERS != 0 {
            if !identities::is_listed(&links, identity.id) && !registration::reserve(gateway, player).await? {
                return Ok(Err(ActionRejection::NameTaken(player)));
            }
            Action::Enrol(player, identity.clone())
        } else if tag < generation && !identities::is_listed(&links, identity.id) {
            return Ok(Err(ActionRejection::Revoked));
        } else if gateway.process().level() >= FeatureLevel::FOURTH {
            Action::LinkAt(player, identity.clone(), tag)
        } else {
            Action::Link(player, identity.clone())
        };

        // The action's random key yields the birth number.
        let acted = gateway.cluster().try_act(action).await?;
        match acted.outcome {
            Ok(ActionOutcome::Enrolled(account)) => {
                gateway.note_reservation(player, false);
                let has_registered = tag & REGISTERS != 0 && !acted.repeated;
                Ok(Ok((account, if has_registered { Progress::Registered } else { Progress::Done })))
            }
            Ok(_) => Err(Error::UnexpectedAnswer),
            Err(rejection) => Ok(Err(rejection)),
        }
    }

    async fn bind(self, gateway: &dyn Gateway, identity: &Link, account: Account) -> Result<(), Error> {
        let (cluster, binding) = (gateway.cluster(), Binding::to_account(self.0.player, account));
        while cluster.bind(identity.id, binding).await? != binding {
            // A binding without a listing goes now. One with a listing is from a gateway of release 0.3, which records no intent.
            if let Some((winner, ..)) = identities::holder(gateway, identity.id).await? {
                if winner != binding.player {
                    cluster.act(Action::Unlink(binding.player, identity.id)).await?;
                }
                break;
            }
        }
        Ok(())
    }
}

/// The id of an identity's intent. It differs in the lowest bit, and so has the same bucket.
fn intent_id(identity: BindingId) -> BindingId {
    let (BindingId::Name(hash) | BindingId::Identity(hash) | BindingId::Request(hash)) = identity;
    BindingId::Identity(hash ^ 1)
}
