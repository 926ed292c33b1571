//! Checks the event feed: a base plus its events equals the final state, and each acknowledged command appears once.

use super::balances::Balances;
use super::{Lands, Oracle};
use crate::clock::Time;
use land::Land;
use std::collections::{BTreeMap, BTreeSet};
use wire::history::{FeedEvent, RankingEntry};
use world::{Deed, EventKind, FieldId, FieldView, Outcome, TradeState, WorldEvent};

/// The world from which the history service has begun, or has begun again after a gap.
#[derive(Debug)]
pub struct Base {
    /// How many events precede it.
    pub events_before: usize,
    /// The fields that players had touched by then.
    pub fields: BTreeMap<FieldId, FieldView>,
    /// Whether nobody had a wallet or a field yet.
    pub is_empty: bool,
}

impl Oracle {
    /// Checks all `events` of a feed that has caught up, its `ranking` by land, and its `declared` one.
    pub fn check_feed(
        &mut self,
        time: Time,
        (base, events): (&Base, &[FeedEvent]),
        [ranking, declared]: [&[RankingEntry]; 2],
        lands: &Lands,
    ) {
        let firsts: Vec<&Land> = lands.values().filter_map(|replicas| Some(&replicas.first()?.1)).collect();
        let mut ids = BTreeSet::new();
        let repeated = events
            .iter()
            .find(|event| !ids.insert(event.id))
            .map(|event| format!("{event:?} has the id of an earlier event"));
        let after: Vec<&WorldEvent> = events.iter().skip(base.events_before).map(|it| &it.event).collect();
        let found = repeated
            .or_else(|| self.differing_field(base, &after, lands))
            .or_else(|| self.miscounted_command(base, &after))
            .or_else(|| differing_wallet(&after, &firsts).filter(|_| base.is_empty))
            .or_else(|| differing_score(ranking, &firsts))
            .or_else(|| self.changes.differing_score(declared).filter(|_| !self.is_history_lost()));
        if let Some(what) = found {
            self.report(time, "feed", what);
        }
    }

    /// The fields whose states the feed must have, in its base or in its events.
    pub fn published_fields(&self) -> impl Iterator<Item = FieldId> {
        self.touched_fields().chain(self.timers.fields())
    }

    fn differing_field(&self, base: &Base, events: &[&WorldEvent], lands: &Lands) -> Option<String> {
        let mut fields: BTreeMap<FieldId, &FieldView> =
            base.fields.iter().map(|(field, view)| (*field, view)).collect();
        for state in events.iter().filter_map(|event| event.state.as_ref()) {
            let before = fields.insert(state.field, state).map_or(0, |view| view.version);
            // A recovery raises all versions.
            if state.version <= before || state.version != before + 1 && !self.is_history_lost() {
                return Some(format!("{state:?} follows version {before}"));
            }
        }
        self.published_fields().find_map(|field| {
            let actual = lands.get(&self.shard_of(field))?.first()?.1.field(field);
            let is_same = fields.get(&field).map_or(actual.owner.is_none(), |view| {
                **view == actual
                    || self.is_history_lost() && **view == FieldView { version: view.version, ..actual.clone() }
            });
            (!is_same).then(|| format!("the events lead to {:?}, but the cluster has {actual:?}", fields.get(&field)))
        })
    }

    fn miscounted_command(&self, base: &Base, events: &[&WorldEvent]) -> Option<String> {
        self.answers.values().filter(|_| !self.is_history_lost()).find_map(|outcome| {
            let count = |kind, is_about: &dyn Fn(&WorldEvent) -> bool| {
                events.iter().filter(|it| it.kind == kind && is_about(it)).count()
            };
            let (found, is_after_base) = match outcome {
                Outcome::Done { deed, field } => {
                    let is_after_base = base.fields.get(&field.field).is_none_or(|view| view.version < field.version);
                    let is_about = |event: &WorldEvent| event.state.as_ref() == Some(field);
                    let helped = if *deed == Deed::Tended { count(EventKind::Helped, &is_about) } else { 0 };
                    (count(deed.verb().event(), &is_about) + helped, is_after_base)
                }
                Outcome::Registered { player, new: true } => {
                    (count(EventKind::Registered, &|it| it.names(player.name)), base.is_empty)
                }
                Outcome::Trade(trade) if trade.state == TradeState::Done => {
                    let is_about =
                        |event: &WorldEvent| event.trade.as_ref().is_some_and(|it| it.offer.id == trade.offer.id);
                    (count(EventKind::Traded, &is_about), base.is_empty)
                }
                _ => return None,
            };
            (found > 1 || found == 0 && is_after_base)
                .then(|| format!("{outcome:?} was acknowledged, and has {found} events"))
        })
    }
}

fn differing_wallet(events: &[&WorldEvent], lands: &[&Land]) -> Option<String> {
    let mut balances = Balances::default();
    for event in events {
        balances.follow(event);
    }
    balances.compare(lands).map(|what| format!("by the events: {what}"))
}

fn differing_score(ranking: &[RankingEntry], lands: &[&Land]) -> Option<String> {
    ranking.iter().find_map(|entry| {
        let owned: u64 = lands
            .iter()
            .flat_map(|land| land.fields().owners())
            .filter(|(owner, _)| *owner == entry.player)
            .map(|it| it.1)
            .sum();
        (owned != entry.score).then(|| format!("the ranking has {entry:?}, but the player owns {owned} fields"))
    })
}
