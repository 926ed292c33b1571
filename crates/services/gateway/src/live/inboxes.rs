//! Tells this gateway's players that the event feed has news for them. One long poll serves them all.

use client::History;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use wire::history::News;
use world::PlayerName;

const RETRY_PAUSE: Duration = Duration::from_secs(1);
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
    pub fn open(&self, player: &PlayerName) -> Inbox {
        let (key, State { open, is_pushed }) = (News::key(player), &mut *self.lock());
        let sender = open
            .entry(key)
            .or_insert_with(|| watch::Sender::new(Signal { is_pushed: *is_pushed, ..Signal::default() }));

        Inbox { signals: sender.subscribe(), is_new: true }
    }

    /// Follows the feed for ever.
    pub async fn follow(self, history: History) {
        let mut after = None;
        loop {
            let news = history.news(after).await.ok();
            after = news.as_ref().map(|news| news.next);
            self.notify(news);
            if after.is_none() {
                sleep(RETRY_PAUSE).await;
            }
        }
    }

    /// `None` means that the service has not answered.
    fn notify(&self, news: Option<News>) {
        let State { open, is_pushed } = &mut *self.lock();
        let was_pushed = std::mem::replace(is_pushed, news.is_some());
        open.retain(|_, sender| !sender.is_closed());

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

/// One connection's notices.
#[derive(Debug)]
pub struct Inbox {
    signals: watch::Receiver<Signal>,
    is_new: bool,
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
    use wire::history::Cursor;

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
