//! The players that the latest [news](WorldEvent::is_news) names. Gateways ask for them, so that no player has to wait in a long poll.

use std::collections::{BTreeSet, VecDeque};
use wire::NewsFilter;
use wire::history::News;
use world::{EventKind, WorldEvent};

/// About a minute of news from two million players.
const CAPACITY: usize = 1 << 19;
/// A reply with this many keys fits into a request's frame.
const MAX_KEYS: usize = 32_768;

#[derive(Debug)]
pub(crate) struct RecentNews {
    /// The position and a [key](News::key) for each player in the events from `floor` on.
    entries: VecDeque<(u64, u32)>,
    floor: u64,
}

impl RecentNews {
    pub fn new(floor: u64) -> Self {
        Self { entries: VecDeque::new(), floor }
    }

    pub fn push(&mut self, position: u64, event: &WorldEvent) {
        if event.kind == EventKind::Gap {
            *self = Self::new(position + 1);
        } else if event.is_news() {
            self.entries
                .extend([event.player, event.other].iter().flatten().map(|player| (position, News::key(player))));
        }

        while self.entries.len() > CAPACITY
            && let Some((oldest, _)) = self.entries.pop_front()
        {
            self.floor = oldest + 1;
        }
    }

    /// The keys in the events from `position` on that pass `filter`; `None` if some are not kept, or they are too many.
    pub fn since(&self, position: u64, filter: Option<&NewsFilter>) -> Option<Vec<u32>> {
        let recent = self.entries.iter().rev().take_while(|(at, _)| *at >= position).map(|(_, key)| *key);
        let wanted = recent.filter(|key| filter.is_none_or(|filter| filter.may_contain(*key)));
        let keys: BTreeSet<u32> = (position >= self.floor).then(|| wanted.collect())?;
        (keys.len() <= MAX_KEYS).then(|| keys.into_iter().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn own_farming_is_no_news_and_dropped_entries_are_reported() {
        let (sid, scrat) = ("sid".parse().unwrap(), "scrat".parse().unwrap());
        let event = |kind, player| {
            let mut event = WorldEvent::new(kind);
            event.player = Some(player);
            event
        };
        let mut news = RecentNews::new(5);
        news.push(5, &event(EventKind::Granted, sid));
        news.push(6, &event(EventKind::Harvested, scrat));
        assert_eq!([4, 5, 6].map(|at| news.since(at, None)), [None, Some(vec![News::key(&sid)]), Some(vec![])]);

        for position in 7..7 + CAPACITY as u64 {
            news.push(position, &event(EventKind::Granted, scrat));
        }
        assert_eq!([5, 6].map(|at| news.since(at, None)), [None, Some(vec![News::key(&scrat)])]);

        let of = |player| news.since(6, Some(&NewsFilter::new([News::key(player)].into_iter())));
        assert_eq!((of(&sid), of(&scrat)), (Some(vec![]), Some(vec![News::key(&scrat)])));
    }
}
