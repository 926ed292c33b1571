//! Permits for which requests wait. Only a player's oldest waiting request is in the common queue, so players are served round robin.

use dashmap::DashMap;
use std::sync::Arc;
use tokio::sync::{Mutex, Semaphore};
use world::PlayerName;

/// A semaphore that serves players round robin.
#[derive(Debug)]
pub struct FairQueue {
    permits: Semaphore,
    per_player: usize,
    /// The players who have requests, each with their number.
    players: DashMap<PlayerName, (Arc<PlayerQueue>, usize)>,
}

#[derive(Debug)]
struct PlayerQueue {
    permits: Semaphore,
    /// Held by the request that is in the common queue.
    turn: Mutex<()>,
}

/// Keeps a player's entry until the request ends or is cancelled.
struct Request<'a> {
    queue: &'a FairQueue,
    player: PlayerName,
    own: Arc<PlayerQueue>,
}

impl FairQueue {
    /// A queue with `capacity` permits, of which one player may hold `per_player`.
    pub fn new(capacity: usize, per_player: usize) -> Self {
        Self { permits: Semaphore::new(capacity), per_player, players: DashMap::new() }
    }

    /// Runs `work` under a permit.
    pub async fn run<T>(&self, player: PlayerName, work: impl Future<Output = T>) -> T {
        let request = self.enter(player);
        let _own_permit = request.own.permits.acquire().await;

        let turn = request.own.turn.lock().await;
        let _permit = self.permits.acquire().await;
        drop(turn);

        work.await
    }

    /// How many players have a request that runs or waits.
    pub fn players(&self) -> usize {
        self.players.len()
    }

    fn enter(&self, player: PlayerName) -> Request<'_> {
        let new = || Arc::new(PlayerQueue { permits: Semaphore::new(self.per_player), turn: Mutex::new(()) });
        let (own, requests) = &mut *self.players.entry(player).or_insert_with(|| (new(), 0));
        *requests += 1;
        Request { queue: self, player, own: own.clone() }
    }
}

impl Drop for Request<'_> {
    fn drop(&mut self) {
        self.queue.players.remove_if_mut(&self.player, |_, (_, requests)| {
            *requests -= 1;
            *requests == 0
        });
    }
}

#[test]
fn one_player_cannot_take_all_permits_and_a_backlog_delays_others_by_one_request() {
    use futures_util::FutureExt;
    use std::future::{pending, ready};

    let [sid, scrat, manny] = ["sid", "scrat", "manny"].map(|name| PlayerName::new(name).unwrap());
    let queue = FairQueue::new(5, 4);
    let flood = |player| {
        let mut requests: Vec<_> = (0..10).map(|_| Box::pin(queue.run(player, pending::<()>()))).collect();
        assert!(requests.iter_mut().all(|request| request.now_or_never().is_none()));
        requests
    };

    let mut of_scrat = flood(scrat);
    assert!(queue.run(sid, ready(())).now_or_never().is_some());

    let of_manny = flood(manny);
    let mut of_sid = Box::pin(queue.run(sid, ready(())));
    assert!(of_sid.as_mut().now_or_never().is_none());
    drop(of_scrat.drain(..2));
    assert!(of_sid.now_or_never().is_some());

    drop((of_scrat, of_manny));
    assert!(queue.players.is_empty());
}
