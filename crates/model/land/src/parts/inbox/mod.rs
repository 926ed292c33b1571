//! The inbox: the errands that ran here, with their reports, for retransmissions, and their unresolved intents.

pub mod intents;

use super::paged_table::{Paged, PagedRow, PagedTable};
use super::remove_and_shrink;
use super::table::{Row, keyed_by};
use crate::page::{Checkpoint, PageError, PageKey};
use intents::{Intent, IntentIndex};
use intershard::{Report, Versions};
use primitives::part::{Cut, PageWriter, Part, Size, small_btree_bytes};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use world::{Acorns, Bucket, ErrandId, Outcome, PlayerName};

/// The bucket in which errands ran, and the player who sent them.
pub type InboxKey = (Bucket, PlayerName);

#[derive(Clone, Debug, Default)]
pub struct Inbox {
    table: PagedTable<ReceivedErrands>,
    intents: IntentIndex,
}

impl Inbox {
    pub fn get(&self, key: &InboxKey) -> Option<&ReceivedErrands> {
        self.table.get(key)
    }

    pub fn resident(&self) -> impl Iterator<Item = (&InboxKey, &ReceivedErrands)> {
        self.table.resident()
    }

    pub fn intents(&self) -> &IntentIndex {
        &self.intents
    }

    /// Whether no intent is unresolved.
    pub fn is_settled(&self) -> bool {
        self.intents.is_empty() && self.resident().all(|(_, received)| received.intents.is_empty())
    }

    /// The acorns in escrow for all intents.
    pub fn escrowed(&self) -> Acorns {
        self.resident().flat_map(|(_, received)| received.intents()).map(Intent::acorns).sum()
    }

    /// Records the report of an errand that ran in `bucket`.
    pub fn record(&mut self, bucket: Bucket, report: &Report, floor: u64) {
        self.table.update((bucket, report.id.player), |received| received.record(report, floor));
    }

    /// Drops a row that holds nothing but rejections. Any other report is a recovery's evidence that an errand has taken effect.
    ///
    /// The bucket may belong to another shard, so the row need not be loaded unless it exists here.
    pub fn forget_rejected(&mut self, key: InboxKey) {
        let is_rejected = |received: &ReceivedErrands| {
            received.intents.is_empty()
                && received.reports.iter().all(|(_, outcome, _)| matches!(outcome, Outcome::Rejected(_)))
        };
        if self.table.peek(&key).is_some_and(is_rejected) {
            self.table.remove(key);
        }
    }

    /// Records the intent that the errand `prepare` has made at log position `since`.
    pub fn add_intent(&mut self, bucket: Bucket, prepare: ErrandId, intent: Intent, since: u64) {
        self.intents.add(&intent, prepare.player, since);
        self.table.update((bucket, prepare.player), |received| received.intents.insert(prepare.number, intent));
    }

    /// Removes the intent of `prepare`, which the caller commits or aborts.
    pub fn take_intent(&mut self, bucket: Bucket, prepare: ErrandId) -> Option<Intent> {
        let key = (bucket, prepare.player);
        self.intents.remove(self.table.get(&key)?.intents.get(&prepare.number)?);
        self.table.update(key, |received| remove_and_shrink(&mut received.intents, &prepare.number))
    }

    /// See [`IntentIndex::expose`].
    pub fn expose(&mut self, one: &PlayerName, other: &PlayerName) {
        self.intents.expose(one, other);
    }
}

impl Paged for Inbox {
    type Row = ReceivedErrands;

    fn rows(&self) -> &PagedTable<ReceivedErrands> {
        &self.table
    }

    fn rows_mut(&mut self) -> &mut PagedTable<ReceivedErrands> {
        &mut self.table
    }
}

impl Part<PageKey> for Inbox {
    fn restore(checkpoint: &Checkpoint<'_>) -> Result<Self, PageError> {
        let table = PagedTable::<ReceivedErrands>::restore(checkpoint)?;
        let mut intents = IntentIndex::default();
        for ((_, player), received) in table.resident() {
            received.intents().for_each(|intent| intents.add(intent, *player, 0));
        }
        Ok(Self { table, intents })
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, PageKey>) {
        self.table.drain_changes(pages);
    }

    fn size(&self) -> Size {
        self.table.size()
    }

    fn split_off(&mut self, cut: Cut) -> Self {
        Self { table: self.table.split_off(cut), intents: self.intents.split_off(cut) }
    }

    fn absorb(&mut self, other: Self) {
        self.table.absorb(other.table);
        self.intents.absorb(other.intents);
    }
}

/// The errands that ran in one bucket for one player: the page of [`PageKey::Ran`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "ErrandHistory")]
pub struct ReceivedErrands {
    /// Errands below this number have ended, and are never run again.
    floor: u64,
    /// The reports of later errands, sorted by number. There is nearly always just one, kept until the player's next errand here, and a map
    /// would take ten times the memory.
    reports: Vec<(u64, Outcome, Acorns)>,
    /// The unresolved intents, by the number of the errand that prepared each.
    intents: BTreeMap<u64, Intent>,
    /// The versions in the reports of appraisals, by number. Empty, and so omitted, below feature level 3.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    versions: BTreeMap<u64, Versions>,
}

impl ReceivedErrands {
    pub fn intents(&self) -> impl Iterator<Item = &Intent> {
        self.intents.values()
    }

    /// The intents, each with the number of the errand that prepared it.
    pub fn numbered_intents(&self) -> impl Iterator<Item = (u64, &Intent)> {
        self.intents.iter().map(|(number, intent)| (*number, intent))
    }

    pub fn has_intent(&self, prepare: u64) -> bool {
        self.intents.contains_key(&prepare)
    }

    /// Whether the sender has seen the end of this errand, and so the errand can never run again.
    pub fn has_ended(&self, number: u64) -> bool {
        number < self.floor
    }

    /// The sender has concluded all errands below this number.
    pub fn floor(&self) -> u64 {
        self.floor
    }

    /// Whether the latest errand was rejected.
    pub fn has_just_refused(&self) -> bool {
        self.reports.last().is_some_and(|(_, outcome, _)| matches!(outcome, Outcome::Rejected(_)))
    }

    /// The number of the latest errand that is known to have committed a change, or 0.
    pub fn last_change(&self) -> u64 {
        let change = self.reports.iter().rfind(|(_, outcome, _)| matches!(outcome, Outcome::Changed(_)));
        change.map_or(0, |(number, ..)| *number)
    }

    /// The highest errand number that the sender is known to have used.
    pub fn highest_number(&self) -> u64 {
        self.reports.last().map_or(0, |(number, ..)| *number).max(self.floor.saturating_sub(1))
    }

    pub fn report(&self, id: ErrandId) -> Option<Report> {
        let at = self.reports.binary_search_by_key(&id.number, |(number, ..)| *number).ok()?;
        let (_, outcome, spent) = self.reports[at].clone();
        Some(Report { id, outcome, spent, versions: self.versions.get(&id.number).cloned().unwrap_or_default() })
    }

    /// Records a new report, and drops those below the sender's low-water mark `floor`.
    fn record(&mut self, Report { id, outcome, spent, versions }: &Report, floor: u64) {
        self.floor = self.floor.max(floor);
        self.reports.retain(|(number, ..)| *number >= floor);
        self.versions = std::mem::take(&mut self.versions).into_iter().filter(|(number, _)| *number >= floor).collect();
        if !versions.is_empty() {
            self.versions.insert(id.number, versions.clone());
        }
        let at = self.reports.partition_point(|(number, ..)| *number < id.number);
        self.reports.reserve_exact(1);
        self.reports.insert(at, (id.number, outcome.clone(), *spent));
        self.reports.shrink_to(2 * self.reports.len());
    }
}

impl Row for ReceivedErrands {
    type Key = InboxKey;
    type Index = ();

    keyed_by!(Ran(bucket, player));

    fn extra_bytes(&self) -> usize {
        self.reports.capacity() * size_of::<(u64, Outcome, Acorns)>()
            + small_btree_bytes::<(u64, Intent)>(self.intents.len())
            + small_btree_bytes::<(u64, Versions)>(self.versions.len())
    }
}

impl PagedRow for ReceivedErrands {
    const TAG: u8 = PageKey::INBOX_TAG;

    fn is_idle(&self) -> bool {
        self.intents.is_empty()
    }
}
