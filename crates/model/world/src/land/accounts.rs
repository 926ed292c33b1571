//! Accounts in the player's shard: registration, the list of external identities, and the steps of a deletion.
//!
//! A deleted account keeps its wallet's record, empty. That reserves the name, and keeps the numbers by which payments are deduplicated.

use super::Land;
use super::actions::{ActionEffects, Outcome};
use super::ledger::plus;
use crate::action::{ActionOutcome, ActionRejection, BindingId, Link};
use crate::rules::logic::Access;
use crate::{
    Acorns, Asker, ChunkId, EventKind, FeatureLevel, FieldId, Millis, PlayerName, PlayerView, Progress, Shift,
    WorldEvent,
};
use primitives::standing::LoginRemoval;
use primitives::{Account, Birth};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{xxh3_64_with_seed, xxh3_128};

/// The most external identities of one account.
const MAX_LINKS: usize = 16;

/// What only some accounts have: the page of [`PageKey::Profile`](super::PageKey::Profile).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Profile {
    links: Vec<Link>,
    is_deleted: bool,
    #[serde(default)]
    pub(super) progress: Progress,
    /// Omitted below feature level 4.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    removed: Option<Box<RemovedLogins>>,
}

/// What the latest removal of logins has done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct RemovedLogins {
    generation: u64,
    /// Their bindings may still exist, if the removal was interrupted.
    identities: Vec<BindingId>,
}

impl Land {
    /// The account of a registered player, even if it was deleted.
    pub fn account(&self, name: &PlayerName) -> Option<Account> {
        self.wallets.get(name).filter(|wallet| wallet.registered).map(|wallet| Account { birth: wallet.birth })
    }

    /// How many accounts there are. It visits every wallet.
    pub fn accounts(&self) -> usize {
        self.wallets.iter().filter(|(name, wallet)| wallet.registered && !self.is_deleted(name)).count()
    }

    /// The external identities that a player's account lists.
    pub fn links(&self, name: &PlayerName) -> &[Link] {
        self.profiles.get(name).map_or(&[], |profile| &profile.links)
    }

    /// Whether the account of this name was deleted.
    pub fn is_deleted(&self, name: &PlayerName) -> bool {
        self.profiles.get(name).is_some_and(|profile| profile.is_deleted)
    }

    /// The wallet of a player who is registered and not deleted.
    pub(super) fn open_wallet(&self, name: PlayerName) -> Result<PlayerView, ActionRejection> {
        let missing = if self.is_deleted(&name) { ActionRejection::Deleted } else { ActionRejection::NoSuchPlayer };
        self.player(&name).ok_or(missing(name))
    }

    /// Every replica must draw the same number, so its randomness comes from the client's id and the time.
    pub(super) fn draw_birth(&self, Asker(client, number): Asker, now: Millis) -> Option<Birth> {
        (self.level >= FeatureLevel::THIRD)
            .then(|| Birth(xxh3_64_with_seed(&client.to_le_bytes(), now.0 ^ number.rotate_right(16))))
    }

    pub(super) fn register(&mut self, player: &PlayerName, birth: Option<Birth>) -> crate::Outcome {
        let grant = self.rules.starting_acorns;
        let new = !self.is_deleted(player) && self.wallets.register(player, grant, birth);
        if new {
            self.totals.wallets = plus(self.totals.wallets, grant);
            self.totals.granted = plus(self.totals.granted, grant);
            self.changes.head = true;
            self.wallet_changed(*player);
            self.emit_wallet(EventKind::Registered, *player, grant);
        }
        let player = self.player(player).unwrap_or(PlayerView { name: *player, acorns: Acorns::ZERO });
        crate::Outcome::Registered { player, new }
    }

    /// Registers a player together with the identity. So a retry, however late, finds its own account, and never a stranger's.
    pub(super) fn enrol(&mut self, now: Millis, player: PlayerName, link: &Link, key: &str) -> Outcome {
        if self.account(&player).is_none() && !self.is_deleted(&player) {
            self.register(&player, self.draw_birth(Asker(xxh3_128(key.as_bytes()), 0), now));
            self.link(player, link)?;
        }
        let is_ours = !self.is_deleted(&player) && self.links(&player).iter().any(|known| known.id == link.id);
        self.account(&player).filter(|_| is_ours).map(ActionOutcome::Enrolled).ok_or(ActionRejection::NameTaken(player))
    }

    pub(super) fn link(&mut self, player: PlayerName, link: &Link) -> Outcome {
        self.open_wallet(player)?;
        let links = self.links(&player);
        if links.iter().all(|known| known.id != link.id) {
            if links.len() >= MAX_LINKS {
                return Err(ActionRejection::TooManyLinks(player));
            }
            self.profile_mut(player).links.push(link.clone());
        }
        self.account(&player).map(ActionOutcome::Enrolled).ok_or(ActionRejection::NoSuchPlayer(player))
    }

    /// A thief's request may still be on its way when the logins are removed.
    pub(super) fn link_at(&mut self, player: PlayerName, link: &Link, generation: u64) -> Outcome {
        let is_revoked = self.removed_logins(&player).is_some_and(|removed| generation < removed.generation);
        if is_revoked && self.links(&player).iter().all(|known| known.id != link.id) {
            return Err(ActionRejection::Revoked);
        }
        self.link(player, link)
    }

    pub(super) fn remove_logins(&mut self, player: PlayerName, removal: &LoginRemoval) -> ActionOutcome {
        let generation = removal.generation;
        if self.removed_logins(&player).is_none_or(|removed| removed.generation < generation) {
            let profile = self.profile_mut(player);
            let removed = profile.links.extract_if(.., |link| removal.covers(link.id.login()));
            let identities = removed.map(|link| link.id).collect();
            profile.removed = Some(Box::new(RemovedLogins { generation, identities }));
        }

        ActionOutcome::Removed(self.removed_logins(&player).map(|it| it.identities.clone()).unwrap_or_default())
    }

    fn removed_logins(&self, player: &PlayerName) -> Option<&RemovedLogins> {
        self.profiles.get(player)?.removed.as_deref()
    }

    pub(super) fn unlink(&mut self, player: PlayerName, id: BindingId) -> ActionOutcome {
        if self.profiles.contains_key(&player) {
            self.profile_mut(player).links.retain(|link| link.id != id);
        }
        ActionOutcome::Done
    }

    pub(super) fn profile_mut(&mut self, player: PlayerName) -> &mut Profile {
        self.changes.profiles.insert(player);
        self.changed_players.insert(player);
        self.profiles.entry(player).or_default()
    }

    /// From here on the player gets no offers, and what is paid into the wallet is burnt.
    pub(super) fn close_account(
        &mut self,
        now: Millis,
        player: PlayerName,
        effects: &mut ActionEffects,
    ) -> ActionOutcome {
        let profile = self.profile_mut(player);
        profile.is_deleted = true;
        profile.removed.iter_mut().for_each(|removed| removed.identities.clear());
        self.index.remove(player);
        self.erase_documents(player);
        *self.progress_mut(player) = Progress::default();
        effects.begun = self.decline_all(now, player, |_| true);
        // Escrowed acorns may still return to the wallet, and a purchase may still bring a field.
        if self.is_busy(now, &player) {
            return ActionOutcome::Pending;
        }
        if let Some(wallet) = self.wallets.get(&player) {
            self.burn(EventKind::Burnt, player, wallet.balance);
        }
        if self.activities.get(&player).is_some() {
            self.update_activity(player, |activity| activity.book_mut().clear());
        }
        ActionOutcome::Done
    }

    /// Frees a player's fields in one chunk, except those that a trade has locked.
    pub(super) fn release_land(
        &mut self,
        kind: EventKind,
        player: PlayerName,
        chunk: ChunkId,
        effects: &mut ActionEffects,
    ) -> ActionOutcome {
        let mut fields: Vec<FieldId> = Vec::new();
        if let Some(known) = self.chunk(chunk) {
            known
                .owned(chunk, |field, _| fields.extend((known.owner(field.offset()) == Some(player)).then_some(field)));
        }
        let (locked, free): (Vec<FieldId>, Vec<FieldId>) =
            fields.into_iter().partition(|field| self.is_being_traded(*field));
        for field in free {
            // What a deleted player may have written does not stay behind.
            if kind == EventKind::Released {
                self.remove_documents(field.into(), |collection| collection.write == Access::Owner);
            }
            self.vacate(field, player);
            self.emit(|land| WorldEvent::of_field(kind, player, land.field(field)));
            effects.fields.push((field, Shift::between(Some(&player), None)));
        }
        if locked.is_empty() && self.intents.incoming(&player, chunk) == 0 {
            ActionOutcome::Done
        } else {
            ActionOutcome::Pending
        }
    }
}
