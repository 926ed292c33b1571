//! Accounts in the player's shard: registration, the list of external identities, progress, and the steps of a deletion.
//!
//! A deleted account keeps its wallet's record, empty. That reserves the name, and keeps the numbers by which payments are deduplicated.

use super::Land;
use super::actions::{ActionEffects, ActionResult};
use crate::parts::profiles::{Profile, RemovedLogins};
use actions::{ActionOutcome, ActionRejection, BindingId, FORGOTTEN_BUCKETS, Link, OwnAction};
use intershard::Asker;
use primitives::standing::LoginRemoval;
use world::play::Context;
use world::progress::Delivery;
use world::rules::Mechanics;
use world::rules::logic::Access;
use world::{
    Account, Acorns, Birth, Bucket, ChunkId, Command, EventKind, FeatureLevel, FieldId, Millis, Outcome, PlayerName,
    PlayerView, Progress, Shift, WorldEvent,
};
use xxhash_rust::xxh3::{xxh3_64_with_seed, xxh3_128};

/// The most external identities of one account.
const MAX_LINKS: usize = 16;

/// The buckets of an [`Action::ForgetErrands`](actions::Action::ForgetErrands).
pub(super) fn forgotten_buckets(first: Bucket) -> impl Iterator<Item = Bucket> {
    (first.0..=first.0.saturating_add(FORGOTTEN_BUCKETS - 1)).map(Bucket)
}

impl Land {
    /// The account of a registered player, even if it was deleted.
    pub fn account(&self, name: &PlayerName) -> Option<Account> {
        self.parts
            .ledger
            .wallets()
            .get(name)
            .filter(|wallet| wallet.registered)
            .map(|wallet| Account { birth: wallet.birth })
    }

    /// How many accounts there are. It visits every wallet.
    pub fn accounts(&self) -> usize {
        self.parts.ledger.wallets().iter().filter(|(name, wallet)| wallet.registered && !self.is_deleted(name)).count()
    }

    /// The external identities that a player's account lists.
    pub fn links(&self, name: &PlayerName) -> &[Link] {
        self.parts.profiles.get(name).map_or(&[], |profile| &profile.links)
    }

    /// Whether the account of this name was deleted.
    pub fn is_deleted(&self, name: &PlayerName) -> bool {
        self.parts.profiles.get(name).is_some_and(|profile| profile.is_deleted)
    }

    /// The wallet of a player who is registered and not deleted.
    pub(super) fn open_wallet(&self, name: PlayerName) -> Result<PlayerView, ActionRejection> {
        let missing = if self.is_deleted(&name) { ActionRejection::Deleted } else { ActionRejection::NoSuchPlayer };
        self.player(&name).ok_or(missing(name))
    }

    pub(super) fn register(&mut self, player: &PlayerName, Asker(client, number): Asker, now: Millis) -> Outcome {
        // Every replica must draw the same number, so its randomness comes from the client's id and the time.
        let birth = (self.level >= FeatureLevel::THIRD)
            .then(|| Birth(xxh3_64_with_seed(&client.to_le_bytes(), now.0 ^ number.rotate_right(16))));
        let grant = self.rules.starting_acorns;
        let new = !self.is_deleted(player) && self.account(player).is_none();
        if new {
            self.parts.ledger.register(*player, birth);
            self.grant(*player, grant);
            self.emit_wallet(EventKind::Registered, *player, grant);
        }
        let player = self.player(player).unwrap_or(PlayerView { name: *player, acorns: Acorns::ZERO });
        Outcome::Registered { player, new }
    }

    /// Registers a player together with the identity. So a retry, however late, finds its own account, and never a stranger's.
    pub(super) fn enrol(&mut self, now: Millis, player: PlayerName, link: &Link, key: &str) -> ActionResult {
        if self.account(&player).is_none() && !self.is_deleted(&player) {
            self.register(&player, Asker(xxh3_128(key.as_bytes()), 0), now);
            self.link(player, link)?;
        }
        let is_ours = !self.is_deleted(&player) && self.links(&player).iter().any(|known| known.id == link.id);
        self.account(&player).filter(|_| is_ours).map(ActionOutcome::Enrolled).ok_or(ActionRejection::NameTaken(player))
    }

    pub(super) fn link(&mut self, player: PlayerName, link: &Link) -> ActionResult {
        self.open_wallet(player)?;
        let links = self.links(&player);
        if links.iter().all(|known| known.id != link.id) {
            if links.len() >= MAX_LINKS {
                return Err(ActionRejection::TooManyLinks(player));
            }
            self.update_profile(player, |profile| profile.links.push(link.clone()));
        }
        self.account(&player).map(ActionOutcome::Enrolled).ok_or(ActionRejection::NoSuchPlayer(player))
    }

    /// A thief's request may still be on its way when the logins are removed.
    pub(super) fn link_at(&mut self, player: PlayerName, link: &Link, generation: u64) -> ActionResult {
        let is_revoked = self.removed_logins(&player).is_some_and(|removed| generation < removed.generation);
        if is_revoked && self.links(&player).iter().all(|known| known.id != link.id) {
            return Err(ActionRejection::Revoked);
        }
        self.link(player, link)
    }

    pub(super) fn remove_logins(
        &mut self,
        now: Millis,
        player: PlayerName,
        removal: &LoginRemoval,
        effects: &mut ActionEffects,
    ) -> ActionOutcome {
        let generation = removal.generation;
        if self.removed_logins(&player).is_none_or(|removed| removed.generation < generation) {
            self.update_profile(player, |profile| {
                let removed = profile.links.extract_if(.., |link| removal.covers(link.id.login()));
                let identities = removed.map(|link| link.id).collect();
                profile.removed = Some(Box::new(RemovedLogins { generation, identities }));
            });
            // A thief may have made them.
            if self.level >= FeatureLevel::FIFTH {
                effects.begun = self.decline_all(now, player, |offer| offer.id.by == player);
            }
        }

        ActionOutcome::Removed(self.removed_logins(&player).map(|it| it.identities.clone()).unwrap_or_default())
    }

    /// Takes the prices off a player's fields in one chunk, except those that a trade has locked.
    pub(super) fn withdraw_prices(
        &mut self,
        now: Millis,
        player: PlayerName,
        chunk: ChunkId,
        effects: &mut ActionEffects,
    ) -> ActionOutcome {
        let mut priced = self.fields_owned_by(player, chunk);
        priced.retain(|field| self.field(*field).price.is_some());

        let mut outcome = ActionOutcome::Done;
        for field in priced {
            let context = Context { field, player: &player, now };
            let withdrawal = Command::Offer { field, price: None };
            if self.is_being_traded(field) {
                outcome = ActionOutcome::Pending;
            } else if self.try_play(chunk, |play| play.apply(context, &withdrawal, Acorns::ZERO)).is_ok() {
                effects.fields.push((field, None));
            }
        }
        outcome
    }

    fn fields_owned_by(&self, player: PlayerName, chunk: ChunkId) -> Vec<FieldId> {
        let mut fields = Vec::new();
        let plots = self.parts.chunks.plots(chunk);
        plots.owned(chunk, |field, _| fields.extend((plots.owner(field.offset()) == Some(player)).then_some(field)));
        fields
    }

    fn removed_logins(&self, player: &PlayerName) -> Option<&RemovedLogins> {
        self.parts.profiles.get(player)?.removed.as_deref()
    }

    pub(super) fn unlink(&mut self, player: PlayerName, id: BindingId) -> ActionOutcome {
        if self.parts.profiles.get(&player).is_some() {
            self.update_profile(player, |profile| profile.links.retain(|link| link.id != id));
        }
        ActionOutcome::Done
    }

    pub(super) fn update_profile(&mut self, player: PlayerName, change: impl FnOnce(&mut Profile)) {
        self.parts.profiles.update(player, change);
        self.notices.player_changed(player);
    }

    /// The progress of a player whose bucket belongs to this land.
    pub fn progress(&self, player: &PlayerName) -> Progress {
        self.parts.profiles.get(player).map(|profile| profile.progress.clone()).unwrap_or_default()
    }

    pub(super) fn apply_own(
        &mut self,
        now: Millis,
        player: PlayerName,
        action: OwnAction,
        effects: &mut ActionEffects,
    ) -> ActionResult {
        self.open_wallet(player)?;

        // A copy, because a refusal must not create a profile.
        let mut progress = self.progress(&player);
        let delivery = action.apply(&mut progress, &self.rules.mechanics, &player, now)?;
        let is_repeat = matches!(action, OwnAction::Deliver(_)) && delivery.is_none();
        if !is_repeat {
            self.update_profile(player, |profile| profile.progress.clone_from(&progress));
        }

        if let Some(Delivery { crop, pays }) = delivery {
            self.grant(player, pays);
            self.emit(|_| {
                let mut event = WorldEvent::of_wallet(EventKind::OrderDelivered, player, pays);
                event.crop = Some(crop);
                event
            });
        }
        if let OwnAction::Block(other) = action {
            effects.begun = self.decline_all(now, player, |offer| offer.with == player && offer.id.by == other);
        }
        Ok(ActionOutcome::Progress(Box::new(progress)))
    }

    /// Resets every count if the rules have ended the `former` camps, whose loss no shard would report.
    pub(super) fn uncount_former_camps(&mut self, former: &Mechanics) {
        if former.camps.as_ref().is_some_and(|camps| self.rules.mechanics.camp(camps.building).is_none()) {
            let campers = self.parts.profiles.iter().filter(|(_, profile)| profile.progress.camps() > 0);
            for player in campers.map(|(player, _)| *player).collect::<Vec<_>>() {
                self.update_profile(player, |profile| profile.progress.uncount_camps(u16::MAX));
            }
        }
    }

    /// From here on the player gets no offers, and what is paid into the wallet is burnt.
    pub(super) fn close_account(
        &mut self,
        now: Millis,
        player: PlayerName,
        effects: &mut ActionEffects,
    ) -> ActionOutcome {
        self.update_profile(player, |profile| {
            profile.is_deleted = true;
            profile.removed.iter_mut().for_each(|removed| removed.identities.clear());
            profile.progress = Progress::default();
        });
        self.parts.estate_index.remove(player);
        self.erase_documents(player);
        self.erase_channels(player);

        effects.begun = self.decline_all(now, player, |_| true);
        // Escrowed acorns may still return to the wallet, and a purchase may still bring a field.
        if self.is_busy(now, &player) {
            return ActionOutcome::Pending;
        }
        if let Some(wallet) = self.parts.ledger.wallets().get(&player) {
            self.burn(EventKind::Burnt, player, wallet.balance);
        }
        if self.parts.activities.get(&player).is_some() {
            self.update_activity(player, |activity| activity.book_mut().clear());
        }

        let has_errands = self.parts.activities.get(&player).is_some_and(|activity| activity.last_number() > 0);
        if has_errands && self.level >= FeatureLevel::SIXTH {
            ActionOutcome::ClosedWithErrands
        } else {
            ActionOutcome::Done
        }
    }

    /// The player's account is closed, so no errand is pending, and a leader [refuses](Land::screen) a late duplicate.
    pub(super) fn forget_errands(&mut self, player: PlayerName, first: Bucket) -> ActionOutcome {
        for bucket in forgotten_buckets(first) {
            self.parts.histories.forget_rejected((bucket, player));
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
        let (locked, free): (Vec<FieldId>, Vec<FieldId>) =
            self.fields_owned_by(player, chunk).into_iter().partition(|field| self.is_being_traded(*field));
        for field in free {
            // What a deleted player may have written does not stay behind.
            if kind == EventKind::Released {
                self.remove_documents(field.into(), |collection| collection.write == Access::Owner);
            }
            self.play(chunk, |play| play.vacate(field, &player));
            self.emit(|land| WorldEvent::of_field(kind, player, land.field(field)));
            effects.fields.push((field, Shift::between(Some(&player), None)));
        }
        if locked.is_empty() && self.parts.histories.intents().incoming(&player, chunk) == 0 {
            ActionOutcome::Done
        } else {
            ActionOutcome::Pending
        }
    }
}
