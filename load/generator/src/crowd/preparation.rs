//! Requests before and after a run, without any page: preparing the players, and auditing their land.
//!
//! Preparing is idempotent, and keeps nothing outside the cluster. So any generator can use the players of any earlier run.

use super::control::Me;
use super::farm::Farm;
use super::fetch::{Identity, RETRY_PAUSE};
use super::ledger::VersionAudit;
use super::{Crowd, TIMEOUT};
use crate::protocol::http::{Connection, Request, reuse_or_dial};
use crate::protocol::player::{Answer, Player, token_in};
use crate::protocol::sites;
use crate::{Failure, NoAnswer, Usage};
use bytes::Bytes;
use futures_util::future::try_join_all;
use serde::Deserialize;
use serde::de::IgnoredAny;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};
use world::{ChunkId, FieldId, PlayerName, Rect};

/// The requests in flight.
const CONNECTIONS: usize = 128;
/// How long one request is retried.
const PATIENCE: Duration = Duration::from_mins(2);
/// The most chunks that an audit reads.
const AUDITED_CHUNKS: usize = 1_024;

#[derive(Deserialize)]
struct OwnedField {
    x: u32,
    y: u32,
    owner: PlayerName,
    version: u32,
    structures: Vec<IgnoredAny>,
    price: Option<u64>,
}

impl Crowd {
    /// Gives each of these players an account, a token and a field. Returns how many had no land yet.
    pub async fn prepare(&self, players: Range<u32>, operator: &str) -> Result<u32, Failure> {
        let homes = RefCell::new(BTreeMap::new());
        let settled = self.in_parallel(players, async |requester, number| {
            let mut who = self.newcomer(number);
            let is_new = requester.prepare(&mut who, operator, &homes).await?;
            self.remember(&who);
            Ok(is_new.then_some(who.token))
        });
        let newcomers = settled.await?.into_iter().flatten();

        // A later run finds the homes in the estate index, which lags behind a claim. It would settle an unlisted player again.
        let listed =
            self.in_parallel(newcomers, async |requester, token| requester.wait_for_index(&Player::new(token)).await);
        Ok(u32::try_from(listed.await?.len())?)
    }

    /// Compares the versions of the fields with the commands that were acknowledged.
    pub async fn audit(&self) -> Result<VersionAudit, Failure> {
        let ledger = self.ledger();
        let all = ledger.chunks();
        let chunks: BTreeSet<_> = all.iter().copied().step_by(all.len() / AUDITED_CHUNKS + 1).collect();

        let mut versions = BTreeMap::new();
        let read =
            self.in_parallel(chunks.iter().copied(), async |requester, chunk| requester.owned_in(chunk).await).await?;
        for field in read.into_iter().flatten() {
            versions.insert(FieldId::new(field.x, field.y)?, field.version);
        }
        Ok(ledger.audit_among_others(&chunks, &versions))
    }

    async fn in_parallel<J, T>(
        &self,
        jobs: impl Iterator<Item = J>,
        work: impl AsyncFn(&mut Requester<'_>, J) -> Result<T, Failure>,
    ) -> Result<Vec<T>, Failure> {
        let jobs = RefCell::new(jobs);
        let next = || jobs.borrow_mut().next();
        let worker = async |gateway| {
            let mut requester = Requester { crowd: self, gateway, connection: None };
            let mut results = Vec::new();
            while let Some(job) = next() {
                results.push(work(&mut requester, job).await?);
            }
            Ok::<_, Failure>(results)
        };
        Ok(try_join_all((0..CONNECTIONS).map(worker)).await?.into_iter().flatten().collect())
    }
}

/// A connection that retries, and fails over to the next gateway.
struct Requester<'a> {
    crowd: &'a Crowd,
    gateway: usize,
    connection: Option<Connection>,
}

type Homes = RefCell<BTreeMap<u32, (u32, u32)>>;

impl Requester<'_> {
    /// Returns whether the player has settled just now.
    async fn prepare(&mut self, who: &mut Identity, operator: &str, homes: &Homes) -> Result<bool, Failure> {
        let registered = self.send(&Request { token: operator, ..Request::register(who.name) }).await?;
        let answer = String::from_utf8_lossy(&registered);
        let taken =
            || Usage(format!("{} gets no token; if the name is taken, choose another --seed: {answer}", who.name));
        who.token = Some(token_in(&registered).ok_or_else(taken)?);
        let mut player = Player::new(who.token.clone());

        let mut why = String::new();
        for _ in 0..sites::MAX_TRIES {
            if let Some(home) = self.find_home(&player, who.number, homes).await? {
                who.home = home;
                return Ok(false);
            }

            let site = sites::best(&self.send(&Request::get(sites::PATH.to_owned())).await?);
            let order = Farm::default().expand(site.into_iter(), self.crowd);
            let order = order.ok_or_else(|| NoAnswer("the cluster suggests no site".to_owned()))?;
            player.advance();
            let answer: Answer = serde_json::from_slice(&self.send(&player.request(order.command())).await?)?;
            if answer.outcome == order.verb.done() {
                who.home = (order.field.x(), order.field.y());
                return Ok(true);
            }

            why = answer.reason.unwrap_or(answer.outcome);
            if !sites::is_taken(&why) {
                // An interrupted run may have built a camp that the estate index does not show yet.
                sleep(RETRY_PAUSE).await;
            }
        }
        Err(NoAnswer(format!("{} cannot settle: {why}", who.name)).into())
    }

    async fn wait_for_index(&mut self, player: &Player) -> Result<(), Failure> {
        let deadline = Instant::now() + PATIENCE;
        while self.me(player).await?.chunks.is_empty() {
            if Instant::now() > deadline {
                return Err(NoAnswer("the estate index does not list a player who has settled".to_owned()).into());
            }
            sleep(RETRY_PAUSE).await;
        }
        Ok(())
    }

    async fn me(&mut self, player: &Player) -> Result<Me, Failure> {
        Ok(serde_json::from_slice(&self.send(&player.get("/v1/me".to_owned())).await?)?)
    }

    /// One read of a chunk finds the homes of all who live there.
    async fn find_home(&mut self, player: &Player, number: u32, homes: &Homes) -> Result<Option<(u32, u32)>, Failure> {
        if !homes.borrow().contains_key(&number) {
            let Some(&(cx, cy)) = self.me(player).await?.chunks.first() else { return Ok(None) };

            // The last field of each player counts: the camp, or else one that is not for sale.
            let mut fields = self.owned_in(ChunkId::new(cx, cy)?).await?;
            fields.sort_by_key(|field| (field.structures.len(), field.price.is_none()));
            let home = |field: &OwnedField| Some((self.crowd.names.player(&field.owner)?, (field.x, field.y)));
            homes.borrow_mut().extend(fields.iter().filter_map(home));
        }
        Ok(homes.borrow().get(&number).copied())
    }

    async fn owned_in(&mut self, chunk: ChunkId) -> Result<Vec<OwnedField>, Failure> {
        #[derive(Deserialize)]
        struct View {
            fields: Vec<OwnedField>,
        }
        let body = self.send(&Player::new(None).read_view(Rect::of_chunk(chunk), "strong")).await?;
        Ok(serde_json::from_slice::<View>(&body)?.fields)
    }

    /// The body of a success, or of a rejection by the rules.
    async fn send(&mut self, request: &Request<'_>) -> Result<Bytes, Failure> {
        let options = &self.crowd.options;
        let deadline = Instant::now() + PATIENCE;
        loop {
            let host = &options.gateways[self.gateway % options.gateways.len()];
            let attempt =
                async { reuse_or_dial(&mut self.connection, &options.dialer, host).await?.send(request).await };

            let (why, pause) = match timeout(TIMEOUT, attempt).await.unwrap_or_else(|late| Err(late.into())) {
                Ok(response) if matches!(response.status, 200 | 201 | 409) => return Ok(response.body),
                Ok(response) => match response.retry_after {
                    Some(pause) => (response.to_string(), pause),
                    None => return Err(Usage(format!("{host}{}: {response}", request.path)).into()),
                },
                Err(error) => {
                    self.gateway += 1;
                    (error.to_string(), RETRY_PAUSE)
                }
            };
            if Instant::now() + pause > deadline {
                return Err(NoAnswer(format!("{host}{}: {why}", request.path)).into());
            }
            sleep(pause).await;
        }
    }
}
