//! Carries the access list and the keyring from the end of an archive into a world that was restored at an earlier point. Unless the
//! operator says so, a restore must not lift a ban, revive a token, a login or a key, or bring back a deleted account or a
//! [removed line](crate::later_removals).

use crate::catalog::Catalog;
use crate::chain;
use crate::checkpoints::FIRST_SHARD;
use crate::error::Error;
use crate::later_removals::Removals;
use crate::layers::LayerReader;
use crate::layout::{Body, Point, Run, ShardBase};
use crate::packs::PackReader;
use crate::replay::{Replay, inconsistent};
use crate::store::Store;
use actions::{AccessChange, Action, ActionRequest};
use futures_util::TryStreamExt;
use land::{Land, PageKey};
use paxos::Value;
use placement::Keyring;
use shard::checkpoint::DIRECTORY_TAG;
use shard::{Batch, Item};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::pin::pin;
use wire::{Directory, Envelope, codec};
use world::access::{AccessEntry, AccessList, AccessRecord};
use world::channel::LineId;
use world::standing::{LoginRemoval, Terms};
use world::{AccountStatus, Millis, PlayerName, Standing};

/// The later changes that a restore leaves out. Revocations are always applied.
#[derive(Clone, Debug, Default)]
pub struct Skipped {
    /// All deletions.
    pub deletions: bool,
    /// All bans.
    pub bans: bool,
    /// All removals of lines.
    pub removals: bool,
    /// The bans and deletions of these players.
    pub players: BTreeSet<PlayerName>,
}

impl Skipped {
    fn has(&self, player: PlayerName, status: AccountStatus) -> bool {
        let all = if status.is_deleted() { self.deletions } else { self.bans };
        status != AccountStatus::Active && (all || self.players.contains(&player))
    }
}

/// What [`apply_later_access`] has done.
#[derive(Debug)]
pub struct LaterAccess {
    /// The entries that have changed, as they are now.
    pub changed: Vec<AccessEntry>,
    /// The lines that were removed again.
    pub removed: Vec<LineId>,
    /// The players whose ban or deletion was left out.
    pub skipped: BTreeSet<PlayerName>,
    /// The last rotations that the archive knows of.
    pub keyring: Keyring,
    /// The first damage in the later records. Changes that only the damaged part of a generation holds are missing.
    pub damage: Option<Error>,
}

/// Applies the changes of the access list that follow `point`: those in the archive, and then those in an old node's `copy`.
pub async fn apply_later_access(
    store: &dyn Store,
    catalog: &Catalog,
    point: &Point,
    world: &mut Replay,
    skips: &Skipped,
    copy: &AccessList,
) -> Result<LaterAccess, Error> {
    let mut merge = AccessMerge::new(world, skips)?;
    let mut removals = Removals::default();
    let mut damage = None;

    // A generation may follow damaged records, so each is read by itself.
    let starts = catalog
        .generations
        .iter()
        .map(|generation| *generation.records.start())
        .filter(|start| *start > point.record + 1);
    let starts: Vec<u64> = std::iter::once(point.record + 1).chain(starts).chain([catalog.records.end() + 1]).collect();
    for range in starts.windows(2).filter(|range| range[0] < range[1]) {
        let is_last = range[1] > *catalog.records.end();
        match merge.apply_records(store, range[0]..=range[1] - 1, (&mut removals, is_last)).await {
            Err(error @ Error::Damaged { .. }) => _ = damage.get_or_insert(error),
            applied => applied?,
        }
    }

    copy.after(merge.version).try_for_each(|record| merge.merge_record(record))?;
    let later = merge.directory.record().policy.only_in().cloned();
    let access = merge.finish()?;
    world.restrict_further(later)?;
    let removed = if skips.removals { Vec::new() } else { removals.apply(world)? };
    Ok(LaterAccess { removed, damage, ..access })
}

fn first_land(world: &mut Replay) -> Result<&mut Land, Error> {
    let game = world.get_mut(FIRST_SHARD)?.state.game_mut();
    Ok(game.ok_or_else(|| inconsistent(FIRST_SHARD, "it has no land"))?.land_mut())
}

/// Adds later changes to the access list of the first shard.
pub(crate) struct AccessMerge<'a> {
    /// The version of the list at the beginning.
    version: u64,
    skips: &'a Skipped,
    world: &'a mut Replay,
    /// A copy, of which only the keyring and `only_in` are used.
    directory: Directory,
    now: Millis,
    skipped: BTreeSet<PlayerName>,
    /// For each player, one removal of logins that covers all the later ones.
    removals: BTreeMap<PlayerName, LoginRemoval>,
}

impl<'a> AccessMerge<'a> {
    pub fn new(world: &'a mut Replay, skips: &'a Skipped) -> Result<Self, Error> {
        let version = first_land(world)?.access().version();
        let state = &world.get_mut(FIRST_SHARD)?.state;
        let now = state.log_time();
        let directory = state.directory().clone();
        Ok(Self { version, skips, world, directory, now, skipped: BTreeSet::new(), removals: BTreeMap::new() })
    }

    pub fn version(&self) -> u64 {
        self.version
    }

    /// Lets the deletions and the removals of logins among the changes begin again, because other shards may lack their effects.
    pub fn finish(self) -> Result<LaterAccess, Error> {
        let Self { version, world, directory, now, skipped, removals, .. } = self;
        let land = first_land(world)?;
        let entries = land.access().after(version).map(|record| record.entry);
        let changed: Vec<AccessEntry> = entries.filter(|entry| !matches!(entry, AccessEntry::Horizon(_))).collect();
        for entry in &changed {
            let AccessEntry::Player(player, standing) = *entry else { continue };
            let status = if standing.status.is_deleted() { AccountStatus::Deleting } else { standing.status };
            let removal = removals.get(&player).copied().or(standing.terms.removal);
            let reopened = Standing { status, terms: Terms { removal, ..standing.terms }, ..standing };
            if reopened != standing {
                let entry = AccessEntry::Player(player, reopened);
                land.insert_access(AccessRecord { seq: land.access().next_seq(now), entry });
            }
        }
        let keyring = directory.record().keyring.clone();
        Ok(LaterAccess { changed, removed: Vec::new(), skipped, keyring, damage: None })
    }

    /// Also collects the `removals`. The audit log outlasts many bases, so only the base of the generation that `is_last` is searched.
    async fn apply_records(
        &mut self,
        store: &dyn Store,
        range: RangeInclusive<u64>,
        (removals, is_last): (&mut Removals, bool),
    ) -> Result<(), Error> {
        let mut records = pin!(chain::read_all(store, range));
        while let Some(record) = records.try_next().await? {
            match record.body {
                // A base covers any gap in the log before it.
                Body::Base(shards) => {
                    for base in shards.iter().filter(|base| base.shard == FIRST_SHARD) {
                        self.merge_base(store, base).await?;
                    }
                    if is_last {
                        removals.add_base(store, &shards).await?;
                    }
                }
                Body::Log(runs) => {
                    runs.iter().filter(|run| run.shard == FIRST_SHARD).try_for_each(|run| self.apply_run(run))?;
                    runs.iter().try_for_each(|run| removals.add_run(run))?;
                }
            }
        }
        Ok(())
    }

    async fn merge_base(&mut self, store: &dyn Store, base: &ShardBase) -> Result<(), Error> {
        let mut packs = PackReader::new(store);
        let mut reader = LayerReader::new(&base.layers);
        while let Some((key, page)) = reader.next(&mut packs, None).await? {
            if key[..] == [DIRECTORY_TAG] {
                self.directory = codec::decode("directory", &page).map_err(|error| inconsistent(FIRST_SHARD, error))?;
            } else if let Ok(key @ PageKey::Access(_)) = PageKey::from_bytes(&key) {
                self.merge_record(Land::access_record(key, &page).map_err(|error| inconsistent(FIRST_SHARD, error))?)?;
            }
        }
        Ok(())
    }

    pub fn merge_record(&mut self, mut record: AccessRecord) -> Result<(), Error> {
        if let AccessEntry::Player(player, standing) = &mut record.entry {
            let kept = first_land(self.world)?.access().standing(*player);
            self.note_removal(*player, &kept, standing);

            // A record from after a rollback is later, and yet knows less.
            if standing.generation < kept.generation {
                standing.generation = kept.generation;
                standing.request = kept.request;
                standing.terms.removal = kept.terms.removal;
            }
            if kept.status.is_deleted() && !standing.status.is_deleted() {
                return Ok(());
            }

            let is_leaving = standing.terms.deletion.is_some() && kept.terms.deletion.is_none();
            if self.skip(*player, if is_leaving { AccountStatus::Deleting } else { standing.status })? {
                // The same record may hold a revocation.
                let terms = Terms { deletion: None, removal: standing.terms.removal, ..kept.terms };
                *standing = Standing { status: kept.status, terms, ..*standing };
                if *standing == kept {
                    return Ok(());
                }
            }
        }
        first_land(self.world)?.insert_access(record);
        Ok(())
    }

    /// A standing holds one removal. If a player's removals name different logins, all logins go: none of them may come back.
    fn note_removal(&mut self, player: PlayerName, before: &Standing, after: &Standing) {
        let known = before.terms.removal.map_or(0, |removal| removal.generation);
        let Some(next) = after.terms.removal.filter(|removal| removal.generation > known) else { return };

        let earlier = self.removals.get(&player).copied().or(before.pending_removal());
        let login = next.login.filter(|_| earlier.is_none_or(|earlier| earlier.login == next.login));
        self.removals.insert(player, LoginRemoval { login, is_done: false, ..next });
    }

    /// Log time is followed as the shard did, so that each change gets its original number, and a recovery code its original generation.
    fn apply_run(&mut self, run: &Run) -> Result<(), Error> {
        for value in &run.values {
            let Value::Command(bytes) = value else { continue };
            let mut batch = Batch::decode(bytes).map_err(|error| inconsistent(FIRST_SHARD, error))?;
            self.now = batch.time.max(self.now);

            // Only these are applied, so only their pages are loaded.
            batch.items.retain(|item| match item {
                Item::Write(Envelope::Action(call)) => matches!(call.request.action, Action::Access(_)),
                other => matches!(other, Item::Order(_)),
            });
            self.world.load_pages_of(FIRST_SHARD, &batch)?;
            for item in batch.items {
                match item {
                    Item::Order(order) => _ = self.directory.apply(self.now, *order),
                    Item::Write(Envelope::Action(call)) => self.apply_action(call.request)?,
                    _ => {}
                }
            }
        }
        Ok(())
    }

    /// Applies a change of the access list again, unless it is left out.
    fn apply_action(&mut self, mut request: ActionRequest) -> Result<(), Error> {
        let Action::Access(change) = request.action else { return Ok(()) };
        let access = first_land(self.world)?.access();
        let (clocks, before) =
            (access.clocks(self.now), change.player().map(|player| (player, access.standing(player))));
        let deletion = before.and_then(|(_, standing)| standing.terms.deletion);

        match change {
            AccessChange::Ban(player) | AccessChange::BanFor(player, _)
                if self.skip(player, AccountStatus::Banned)? =>
            {
                return Ok(());
            }
            AccessChange::Delete(player) | AccessChange::DeleteAfter(player, _) | AccessChange::Deleted(player)
                if self.skip(player, AccountStatus::Deleted)? =>
            {
                return Ok(());
            }
            // The restored cluster would begin that deletion by itself.
            AccessChange::Expire(player)
                if deletion.is_some_and(|due| due.has_passed(clocks))
                    && self.skip(player, AccountStatus::Deleted)? =>
            {
                request.action = Action::Access(AccessChange::CancelDeletion(player));
                request.key = format!("restore/{}/{player}", self.now.0);
            }
            _ => {}
        }

        let land = first_land(self.world)?;
        land.act(self.now, &request);
        if let Some((player, before)) = before {
            let after = land.access().standing(player);
            self.note_removal(player, &before, &after);
        }
        Ok(())
    }

    /// Whether a change of `player` to `status` is left out. A deletion that began before the point cannot be.
    fn skip(&mut self, player: PlayerName, status: AccountStatus) -> Result<bool, Error> {
        let current = first_land(self.world)?.access().standing(player).status;
        let is_skipped = self.skips.has(player, status) && current != status && !current.is_deleted();
        self.skipped.extend(is_skipped.then_some(player));
        Ok(is_skipped)
    }
}
