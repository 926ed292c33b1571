//! The first login of an identity, which registers a player or links a farm.
//!
//! It takes steps in several shards. So it begins with an *intent*: a first-wins binding beside the identity's own, which says what is to
//! be done. Every login that finds an intent carries out that one, with idempotent steps. Overlapping logins thereby make one account, and
//! the next login finishes one that was interrupted.
//!
//! A login that is refused withdraws its own intent, unless another login has joined in. An intent to link an account that may have lost
//! this login before is never withdrawn, and stays after it is carried out: a late step of that removal can still delete the new binding,
//! which looks the same, and the next login then restores it.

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
    /// It has created this player's account. At most one login does.
    Registered(PlayerName),
    /// The intent is carried out, or the identity had a player already.
    Done,
    /// The intent cannot be carried out, and is dropped.
    Rejected(ActionRejection),
    /// The intent was withdrawn, or the identity has got another player meanwhile.
    Void,
}

/// What becomes of an intent to register, if its own login and another one disagree.
#[derive(Clone, Copy)]
enum Decision {
    Join,
    Withdraw,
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

    /// Removes the intent that is left for an identity of `player`, unless it is to link with a token of this `generation` or a later one.
    pub async fn forget(
        cluster: &dyn Cluster,
        player: PlayerName,
        identity: BindingId,
        generation: u64,
    ) -> Result<(), Failure> {
        let id = intent_id(identity);
        let is_outdated = |it: &Binding| it.player == player && (it.tag & REGISTERS != 0 || it.tag < generation);
        let Some(intent) = cluster.binding(id).await?.filter(is_outdated) else { return Ok(()) };
        cluster.act(Action::Unbind(id, intent)).await.map(drop)
    }

    /// Whether the intent is to link an account whose credentials were ever revoked, as every removal of logins does.
    fn is_relink(self) -> bool {
        (1..REGISTERS).contains(&self.0.tag)
    }

    /// Proposes a decision in a first-wins binding, which expires by itself. Returns whether it is the one in force.
    async fn decide(self, cluster: &dyn Cluster, identity: &Link, decision: Decision) -> Result<bool, Failure> {
        // Intents to link are not told apart, so a decision would also hold for the next one. They create no account.
        if self.0.tag & REGISTERS == 0 {
            return Ok(true);
        }
        let id = BindingId::Request(hash_of(identity.id) ^ u128::from(self.0.tag));
        let binding = Binding { tag: decision as u64, ..self.0 };
        Ok(cluster.bind(id, binding).await? == binding)
    }

    async fn withdraw(self, cluster: &dyn Cluster, identity: &Link) -> Result<(), Failure> {
        // A login of an earlier release joins without a decision. If it has listed the identity, the next login must finish the intent.
        let stays = self.is_relink() || self.is_listed(cluster, identity).await?;
        if !stays && self.decide(cluster, identity, Decision::Withdraw).await? {
            self.remove(cluster, identity).await?;
        }
        Ok(())
    }

    async fn remove(self, cluster: &dyn Cluster, identity: &Link) -> Result<(), Failure> {
        cluster.act(Action::Unbind(intent_id(identity.id), self.0)).await.map(drop)
    }

    /// Removes the intent of another login, if it is ten minutes old and no step of it has taken effect. Returns whether the intent is
    /// gone, which another login may have seen to.
    pub async fn drop_if_abandoned(self, gateway: &dyn Gateway, identity: &Link) -> Result<bool, Error> {
        let cluster = gateway.cluster();
        if gateway.process().level() < FeatureLevel::SIXTH || self.is_listed(cluster, identity).await? {
            return Ok(false);
        }

        // Only the shard knows the age of the intent, and replaces an old one. No login must carry out the replacement.
        let replacement = Self::register(cluster, self.0.player);
        replacement.decide(cluster, identity, Decision::Withdraw).await?;
        let rebind = Action::Rebind(intent_id(identity.id), replacement.0, self.0.player);
        let in_force = cluster.act(rebind).await?;
        if in_force == ActionOutcome::Bound(replacement.0) {
            replacement.remove(cluster, identity).await?;
        }
        Ok(in_force != ActionOutcome::Bound(self.0))
    }

    async fn is_listed(self, cluster: &dyn Cluster, identity: &Link) -> Result<bool, Failure> {
        Ok(identities::is_listed(&cluster.profile(self.0.player).await?.1, identity.id))
    }

    /// Takes the steps that are left, and removes the intent. It `is_own` if this login has proposed it.
    pub async fn carry_out(self, gateway: &dyn Gateway, identity: &Link, is_own: bool) -> Result<Progress, Error> {
        let cluster = gateway.cluster();
        // Another intent may have ended just before this one was recorded.
        let progress = match identities::holder(gateway, identity.id).await {
            Ok(Some((player, ..))) if player == self.0.player && self.is_relink() => return Ok(Progress::Done),
            Ok(Some(_)) => Ok(Progress::Done),
            Err(barred @ (Error::MayNotPlay(..) | Error::KeptBan(..))) => Err(barred),
            Err(error) => return Err(error),
            Ok(None) if !is_own && !self.decide(cluster, identity, Decision::Join).await? => Ok(Progress::Void),
            Ok(None) => match self.list(gateway, identity).await {
                Ok(Ok((account, _))) if !self.bind(gateway, identity, account).await? => Ok(Progress::Void),
                Ok(Ok((_, progress))) if self.is_relink() => return Ok(progress),
                Ok(Ok((_, progress))) => Ok(progress),
                Ok(Err(rejection)) => Ok(Progress::Rejected(rejection)),
                Err(error) => {
                    // If the withdrawal fails, a later login finds the intent abandoned.
                    if is_own && error.is_refusal() {
                        let _ = self.withdraw(cluster, identity).await;
                    }
                    return Err(error);
                }
            },
        };

        self.remove(cluster, identity).await?;
        progress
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
                Ok(Ok((account, if has_registered { Progress::Registered(player) } else { Progress::Done })))
            }
            Ok(_) => Err(Error::UnexpectedAnswer),
            Err(rejection) => Ok(Err(rejection)),
        }
    }

    /// Binds the identity to the account. Returns false if it belongs to another player.
    async fn bind(self, gateway: &dyn Gateway, identity: &Link, account: Account) -> Result<bool, Error> {
        let cluster = gateway.cluster();
        let binding = Binding::to_account(self.0.player, account);
        while cluster.bind(identity.id, binding).await? != binding {
            // A binding without a listing goes now. One with a listing is from a gateway of release 0.3, which records no intent.
            if let Some((winner, ..)) = identities::holder(gateway, identity.id).await? {
                if winner != binding.player {
                    cluster.act(Action::Unlink(binding.player, identity.id)).await?;
                }
                return Ok(winner == binding.player);
            }
        }
        Ok(true)
    }
}

/// The id of an identity's intent. It differs in the lowest bit, and so has the same bucket.
fn intent_id(identity: BindingId) -> BindingId {
    BindingId::Identity(hash_of(identity) ^ 1)
}

fn hash_of(id: BindingId) -> u128 {
    let (BindingId::Name(hash) | BindingId::Identity(hash) | BindingId::Request(hash)) = id;
    hash
}
