//! Tells this gateway's players that the event feed has news for them. One long poll serves them all.
//!
//! The poll carries a Bloom filter of the players, and its answer has the hashes of those with news, who then read the
//! feed without waiting. The history service keeps no state for a gateway, so any of its processes can answer. If the
//! service cannot tell who has news, as after its restart, all players are notified.

use client::{Error, History};
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use wire::NewsFilter;
use wire::history::{Cursor, HistoryFailure, News};
use world::PlayerName;

const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// How long the gateway asks for the news of all players after a filter was refused, as the service of version 0.4 does.
const UNFILTERED_PERIOD: Duration = Duration::from_secs(30);
/// The filter of more players is larger than the whole world's news in one poll, and building it holds up the gateway.
const MAX_FILTERED_PLAYERS: usize = 4_096;
/// When all players must read the feed, they are told at this interval on average.
const SPREAD: Duration = Duration::from_millis(1);

/// The last notice to one player.
#[derive(Clone, Copy, Debug, Default)]
struct Signal {
    is_pushed: bool,
    delay: Duration,
}

#[derive(Debug, Default)]
struct State {
    /// By [`News::key`].
    open: HashMap<u32, watch::Sender<Signal>>,
    /// Whether the history service answers.
    is_pushed: bool,
}

/// The inboxes of the players who follow their news. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Inboxes(Arc<Mutex<State>>);

impl Inboxes {
    /// Subscribes to the news of `player`.
    pub fn open(&self, player: &PlayerName) -> Inbox {
        let (key, State { open, is_pushed }) = (News::key(player), &mut *self.lock());
        let sender = open
            .entry(key)
            .or_insert_with(|| watch::Sender::new(Signal { is_pushed: *is_pushed, ..Signal::default() }));

        Inbox { signals: sender.subscribe(), is_new: true, _entry: Entry { inboxes: self.clone(), key } }
    }

    /// Follows the feed for ever.
    pub async fn follow(self, history: History) {
        let (mut after, mut filters_from) = (None, Instant::now());
        loop {
            let news = match after.filter(|_| Instant::now() >= filters_from) {
                None => history.news(after).await.ok(),
                Some(after) => match self.own_news(after, |filter| poll(&history, after, filter)).await {
                    Err(Error::History(HistoryFailure::NoService) | Error::Unreachable { .. }) => {
                        filters_from = Instant::now() + UNFILTERED_PERIOD;
                        continue;
                    }
                    news => news.ok(),
                },
            };
            after = news.as_ref().map(|news| news.next);
            self.notify(news);
            if after.is_none() {
                filters_from = Instant::now();
                sleep(RETRY_PAUSE).await;
            }
        }
    }

    /// Waits for the news of the players who have an inbox when the feed grows.
    async fn own_news<E, F: Future<Output = Result<News, E>>>(
        &self,
        after: Cursor,
        ask: impl Fn(Option<NewsFilter>) -> F,
    ) -> Result<News, E> {
        if self.lock().open.len() > MAX_FILTERED_PLAYERS {
            let news = ask(None).await?;
            // After a stall the world's news may exceed a reply, while that of this gateway's players does not.
            if news.players.is_some() {
                return Ok(news);
            }
        }

        let filter = NewsFilter::new(self.lock().open.keys().copied());
        let mut news = ask(Some(filter.clone())).await?;

        // A player who has come during the wait may have read the feed before it grew.
        let latecomers: Vec<u32> = self.lock().open.keys().copied().filter(|key| !filter.may_contain(*key)).collect();
        if news.next != after && !latecomers.is_empty() {
            let theirs = ask(Some(NewsFilter::new(latecomers.into_iter()))).await?;
            news.players = news.players.zip(theirs.players).map(|(some, more)| [some, more].concat());
        }
        Ok(news)
    }

    /// `None` means that the service has not answered.
    fn notify(&self, news: Option<News>) {
        let State { open, is_pushed } = &mut *self.lock();
        let was_pushed = std::mem::replace(is_pushed, news.is_some());

        if let Some(keys) = news.and_then(|news| news.players) {
            for sender in keys.iter().filter_map(|key| open.get(key)) {
                sender.send_replace(Signal { is_pushed: true, delay: Duration::ZERO });
            }
        } else if was_pushed || *is_pushed {
            for (nth, sender) in (0..).zip(open.values()) {
                sender.send_replace(Signal { is_pushed: *is_pushed, delay: nth * SPREAD });
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn poll(history: &History, after: Cursor, filter: Option<NewsFilter>) -> Result<News, Error> {
    match filter {
        Some(filter) => history.news_of(after, filter).await,
        None => history.news(Some(after)).await,
    }
}

/// One connection's notices.
#[derive(Debug)]
pub struct Inbox {
    signals: watch::Receiver<Signal>,
    is_new: bool,
    /// Dropped after `signals`.
    _entry: Entry,
}

/// Removes a player with the last of its inboxes.
#[derive(Debug)]
struct Entry {
    inboxes: Inboxes,
    key: u32,
}

impl Drop for Entry {
    fn drop(&mut self) {
        let open = &mut self.inboxes.lock().open;
        if open.get(&self.key).is_some_and(watch::Sender::is_closed) {
            open.remove(&self.key);
        }
    }
}

impl Inbox {
    /// Completes at once the first time, and then when the player should read the feed. Returns whether further notices can come.
    pub async fn next(&mut self) -> Option<bool> {
        if !std::mem::take(&mut self.is_new) {
            self.signals.changed().await.ok()?;
            let delay = self.signals.borrow().delay;
            // The player's own news ends the delay.
            let _ = timeout(delay, self.signals.wait_for(|signal| signal.delay.is_zero())).await;
        }
        Some(self.signals.borrow_and_update().is_pushed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;

    #[tokio::test]
    async fn a_gateway_gets_the_news_of_its_own_players_and_of_one_who_comes_during_the_poll() {
        let (inboxes, names) = (Inboxes::default(), ["sid", "scrat", "diego"].map(|name| name.parse().unwrap()));
        let (keys, _sid) = (names.each_ref().map(News::key), inboxes.open(&names[0]));
        let scrat = std::cell::OnceCell::new();
        let service = |filter: Option<NewsFilter>| {
            scrat.get_or_init(|| inboxes.open(&names[1]));
            let filter = filter.unwrap();
            let players = Some(keys.into_iter().filter(|key| filter.may_contain(*key)).collect());
            std::future::ready(Ok::<_, ()>(News { players, next: Cursor { feed: 1, position: 2 } }))
        };

        let news = inboxes.own_news(Cursor { feed: 1, position: 1 }, service).await.unwrap();
        assert_eq!(news.players.unwrap(), keys[..2]);
    }

    #[tokio::test]
    async fn a_large_gateway_sends_its_filter_only_if_the_worlds_news_exceeds_a_reply() {
        let inboxes = Inboxes::default();
        let names = (0..2 * MAX_FILTERED_PLAYERS).map(|nth| format!("p{nth}").parse().unwrap());
        let _open: Vec<_> = names.map(|name| inboxes.open(&name)).collect();
        let next = Cursor { feed: 1, position: 1 };

        for (of_world, expected) in [(Some(vec![1, 2]), vec![1, 2]), (None, vec![1])] {
            let service = |filter: Option<NewsFilter>| {
                let players = if filter.is_some() { Some(vec![1]) } else { of_world.clone() };
                std::future::ready(Ok::<_, ()>(News { players, next }))
            };
            assert_eq!(inboxes.own_news(next, service).await.unwrap().players, Some(expected));
        }
    }

    #[tokio::test]
    async fn news_wakes_only_its_players_and_an_outage_wakes_all_once() {
        let (inboxes, names) = (Inboxes::default(), ["sid", "scrat"].map(|name| name.parse().unwrap()));
        let news = |players| Some(News { players, next: Cursor { feed: 1, position: 1 } });
        inboxes.notify(news(None));
        let [mut sid, mut scrat] = names.each_ref().map(|name| inboxes.open(name));
        assert_eq!((sid.next().await, scrat.next().await), (Some(true), Some(true)));

        inboxes.notify(news(Some(vec![News::key(&names[0])])));
        assert_eq!((sid.next().await, scrat.next().now_or_never()), (Some(true), None));

        inboxes.notify(None);
        assert_eq!((sid.next().await, scrat.next().await), (Some(false), Some(false)));
        drop(scrat);
        inboxes.notify(None);
        assert_eq!((sid.signals.has_changed().unwrap(), inboxes.lock().open.len()), (false, 1));
    }
}
