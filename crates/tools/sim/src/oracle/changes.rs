//! Checks that changes are atomic, isolated, and take effect once.
//!
//! Every change writes its own id into each of its documents, and the oracle watches the writes. So it relies neither on how a shard
//! concludes a change, nor on what the shard says about it. A part's additions follow its id, so the oracle keeps its own sums.

use super::{Invocation, Oracle};
use crate::clock::Time;
use crate::player::StudioChange;
use crate::test_world::{COUNTER, collection_on, counters_on, deed, diary};
use std::collections::BTreeMap;
use wire::history::RankingEntry;
use world::{Changed, Document, FieldId, Holder, PlayerName, Rejection, WorldEvent, counters};

/// The changes of a run.
#[derive(Debug, Default)]
pub(super) struct ChangeLog {
    by_id: BTreeMap<u64, ChangeHistory>,
    /// Each document's latest state.
    documents: BTreeMap<Holder, Document>,
    counters: BTreeMap<Holder, Counter>,
}

#[derive(Debug, Default)]
struct Counter {
    /// The sum of the additions of the parts that have taken effect.
    expected: i64,
    written: i64,
}

#[derive(Debug)]
struct ChangeHistory {
    sent: StudioChange,
    /// When each document was written, and its version then.
    writes: BTreeMap<Holder, (Time, u64)>,
    /// What clients were told.
    answers: Vec<Result<Changed, Rejection>>,
}

impl ChangeLog {
    /// The fields that changes name.
    pub fn fields(&self) -> impl Iterator<Item = FieldId> {
        self.by_id.values().filter_map(|history| Some(history.sent.change.field.as_ref()?.field))
    }

    /// Follows a write or a removal. Returns the change if this was its player's part.
    fn follow(
        &mut self,
        time: Time,
        owner: Option<PlayerName>,
        document: &Document,
    ) -> Result<Option<&StudioChange>, String> {
        let holder =
            document.key().map(Holder::Key).or(document.field.map(Holder::Field)).or(owner.map(Holder::Player));
        let holder = holder.ok_or_else(|| format!("{document:?} has no holder"))?;
        if document.collection != collection_on(holder) {
            return self.counters.entry(holder).or_default().follow(document).map(|()| None);
        }

        let before = self.documents.insert(holder, document.clone());
        if before.as_ref().is_some_and(|before| before.version >= document.version) {
            return Err(format!("{document:?} follows {before:?}"));
        }

        let Some(value) = &document.value else { return Ok(None) };
        let found = value.as_str().parse().ok().and_then(|id| self.by_id.get_mut(&id));
        let ChangeHistory { sent, writes, .. } = found.ok_or_else(|| format!("no change writes {document:?}"))?;
        let is_own = holder == sent.player.into();
        if !is_own && Some(holder) != sent.change.second_holder() {
            return Err(format!("{sent:?} has written a document of {holder:?}"));
        }
        if writes.insert(holder, (time, document.version)).is_some() {
            return Err(format!("{sent:?} has written {} twice", document.collection));
        }

        // A condition must hold when the write is made, not only when the change begins.
        let part = sent.change.field.as_ref().filter(|_| document.field.is_some());
        let other = sent.change.other.as_ref().filter(|_| !is_own).map(|part| &part.documents);
        let edits = part.map(|part| &part.documents).or(other).unwrap_or(&sent.change.documents);
        let version = before.filter(|before| before.value.is_some()).map_or(0, |before| before.version);
        if edits.iter().any(|edit| edit.expects.is_some_and(|expected| expected != version)) {
            return Err(format!("{sent:?} has overwritten version {version} of {}", document.collection));
        }
        if part.is_some_and(|part| (part.free || part.owner.is_some()) && part.owner != owner) {
            return Err(format!("{sent:?} has written a field of {owner:?}"));
        }

        for amount in edits.iter().filter_map(|edit| edit.add.get(COUNTER)) {
            self.counters.entry(holder).or_default().expected += amount;
        }
        Ok(is_own.then_some(sent))
    }

    /// How the scores of all time in the declared ranking differ from the players' counters.
    pub fn differing_score(&self, ranking: &[RankingEntry]) -> Option<String> {
        let scored = self.counters.iter().filter(|(_, counter)| counter.written > 0);
        let expected: BTreeMap<_, _> =
            scored.filter_map(|(holder, counter)| Some((holder.player()?, counter.written.unsigned_abs()))).collect();
        let differing = ranking.iter().find(|entry| expected.get(&entry.player) != Some(&entry.score));
        differing.map(|entry| format!("the declared ranking has {entry:?}, but the counters are {expected:?}"))
    }
}

impl Counter {
    fn follow(&mut self, document: &Document) -> Result<(), String> {
        let Some(value) = &document.value else {
            *self = Self::default();
            return Ok(());
        };

        self.written = counters::count(value, COUNTER);
        let is_right = self.written == self.expected && self.written >= 0;
        is_right.then_some(()).ok_or_else(|| format!("{document:?} should count {}", self.expected))
    }
}

impl ChangeHistory {
    /// The violation, once nothing is under way any more.
    fn violation(&self) -> Option<String> {
        let Self { sent, writes, answers } = self;
        if ![0, 1 + usize::from(sent.change.second_holder().is_some())].contains(&writes.len()) {
            return Some(format!("{sent:?} has taken effect in part: {writes:?}"));
        }

        let reported = writes.iter().filter(|(holder, _)| holder.player().is_none_or(|it| it == sent.player));
        let versions: BTreeMap<_, _> =
            reported.map(|(holder, (_, version))| (collection_on(*holder), *version)).collect();
        let of_ids = |changed: &Changed| {
            let is_counter = |name| writes.keys().any(|holder| counters_on(*holder) == name);
            changed.versions.iter().copied().filter(|(name, _)| !is_counter(*name)).collect()
        };
        let is_true = |answer: &&Result<Changed, Rejection>| match answer {
            Ok(changed) => !writes.is_empty() && versions == of_ids(changed),
            Err(Rejection::Retry | Rejection::RetryAfterLock) => writes.is_empty() && sent.may_retry,
            Err(why) if why.is_conflict() && sent.may_retry => false,
            // Another attempt with the same key may succeed.
            Err(why) => writes.is_empty() || sent.is_keyed && why.is_transient(),
        };
        answers
            .iter()
            .find(|answer| !is_true(answer))
            .map(|answer| format!("{sent:?} got {answer:?}, but wrote {writes:?}"))
    }
}

impl Oracle {
    /// An id that no change has.
    pub fn next_change(&self) -> u64 {
        self.changes.by_id.last_key_value().map_or(1, |(id, _)| id + 1)
    }

    /// The changes of services, the latest first.
    pub fn keyed_changes(&self) -> impl Iterator<Item = &StudioChange> {
        self.changes.by_id.values().rev().map(|history| &history.sent).filter(|sent| sent.is_keyed)
    }

    /// Records that a client has begun a change.
    pub fn on_change_begun(&mut self, sent: &StudioChange) {
        let new = || ChangeHistory { sent: sent.clone(), writes: BTreeMap::new(), answers: Vec::new() };
        self.changes.by_id.entry(sent.id).or_insert_with(new);
    }

    /// Records the result that a client has received.
    pub fn on_changed(&mut self, id: u64, answer: Result<Changed, Rejection>) {
        self.changes.by_id.get_mut(&id).expect("it has begun").answers.push(answer);
    }

    /// Checks that a strong read of a player's document includes every change of which any part was visible when the read began.
    pub fn on_document_read(
        &mut self,
        time: Time,
        invocation: &Invocation,
        player: PlayerName,
        read: Option<&Document>,
    ) {
        let pack = Holder::Player(player);
        let version = read.map_or(0, |document| document.version);
        let is_missing = |history: &&ChangeHistory| {
            let was_visible = history.writes.values().any(|(written, _)| *written < invocation.at);
            (history.sent.player == player || history.sent.change.second_holder() == Some(pack))
                && was_visible
                && history.writes.get(&pack).is_none_or(|(_, it)| *it > version)
        };

        if let Some(history) = self.changes.by_id.values().find(is_missing) {
            self.report(time, "linearizability", format!("a strong read has {read:?}, and lacks {history:?}"));
        }
    }

    /// Follows the events of a slot.
    pub(super) fn follow_documents(&mut self, time: Time, events: &[WorldEvent]) {
        for event in events {
            let Some(document) = event.document.as_ref().filter(|it| ![diary(), deed()].contains(&it.collection))
            else {
                continue;
            };
            match self.changes.follow(time, event.player, document) {
                Ok(Some(sent)) => self.balances.changed(sent.player, &sent.change),
                Ok(None) => self.stats.ended_documents += u64::from(document.value.is_none()),
                Err(what) => self.report(time, "changes", what),
            }
        }
    }

    pub(super) fn check_final_changes(&mut self, time: Time) {
        self.stats.whole_changes = self.changes.by_id.values().filter(|it| it.writes.len() > 1).count() as u64;
        self.stats.shared_changes =
            self.changes.by_id.values().filter(|it| it.writes.len() > 1 && it.sent.change.other.is_some()).count()
                as u64;
        let whole = self.changes.by_id.values().filter(|it| !it.writes.is_empty()).map(|it| &it.sent.change);
        self.stats.paying_changes = whole.clone().filter(|change| change.payment().0 > 0).count() as u64;
        self.stats.additions = whole.flat_map(world::Change::edits).filter(|edit| edit.has_additions()).count() as u64;

        let lost = self.changes.counters.iter().find(|(_, counter)| counter.written != counter.expected);
        let lost = lost.map(|(holder, counter)| format!("{holder:?} lacks an addition: {counter:?}"));
        if let Some(what) = self.changes.by_id.values().find_map(ChangeHistory::violation).or(lost) {
            self.report(time, "changes", what);
        }
    }
}
