//! A workload of claims: many concurrent clients, a field for each claim, and some fields that two clients want.
//!
//! Each client makes its claims in order, and repeats each until it has a definite answer. So at the end every claim is either won or lost
//! to another player. This module checks that the answers are consistent, and that the replicas hold the right owners afterwards.
//!
//! A fault that takes effect at once can be tested with a workload of any size. A fault that takes time (a disk fills up only as data is
//! written) needs a workload that lasts until then: a plan that is too large to be finished, and [`Workload::stop_claiming`].

use crate::must;
use crate::operator::Operator;
use checker::Ownership;
use client::{Applied, Client, Error, Options, Player, Profile};
use paxos::NodeId;
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, sleep};
use wire::Receipt;
use world::grid::CHUNK;
use world::{CharacterId, Command, FieldId, PlayerName, Rejection, TerrainMap};

/// The time between two claims of one client in a [`Workload::throttled`].
const THROTTLED_INTERVAL: Duration = Duration::from_millis(200);

/// The size of a workload.
#[derive(Clone, Copy, Debug)]
pub struct Plan {
    /// The number of SDK clients, each with a player and connections of its own.
    pub clients: usize,
    /// The number of fields that only one client claims.
    pub distinct: usize,
    /// The number of fields that two clients claim at about the same moment.
    pub contested: usize,
    /// If a client has no definite answer to a claim after this long, the workload fails.
    pub timeout: Duration,
}

/// A definite answer to a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The client owns the field.
    Won,
    /// Another player owns it.
    LostTo(PlayerName),
}

/// One claim, from the first attempt to its definite answer.
#[derive(Clone, Copy, Debug)]
pub struct Claim {
    /// The field.
    pub field: FieldId,
    /// The player that claimed it.
    pub player: PlayerName,
    /// The answer.
    pub verdict: Verdict,
    /// The receipt, which names the node that answered.
    pub receipt: Receipt,
    /// When the first attempt was made.
    pub asked: Instant,
    /// When the definite answer arrived.
    pub answered: Instant,
    /// Whether an earlier attempt ended with "perhaps applied".
    pub unknown: bool,
}

/// A workload in progress, on a thread of its own.
#[derive(Debug)]
pub struct Workload {
    progress: Arc<Progress>,
    thread: JoinHandle<Result<Vec<Claim>, String>>,
    total: usize,
}

/// The state that a workload shares with the test that began it.
#[derive(Debug, Default)]
struct Progress {
    /// The number of definite answers so far.
    answered: AtomicUsize,
    /// Whether the clients should make no further claims.
    stopping: AtomicBool,
    /// Whether the clients pause between claims.
    throttled: AtomicBool,
}

/// The claims of a finished workload, with their answers.
#[derive(Debug)]
pub struct History {
    /// All claims.
    pub claims: Vec<Claim>,
}

/// The number of fields in each chunk that a workload visits: few enough for thousands of claims to reach every shard.
pub const PER_CHUNK: usize = 5;

/// Returns `count` claimable fields in a quiet corner, `per_chunk` in each chunk visited. Neighbours in the list lie in different chunks,
/// so that any part of the list reaches all shards.
pub fn land(terrain: &TerrainMap, count: usize, per_chunk: usize) -> Vec<FieldId> {
    const COLUMNS: u32 = 40;
    const STEP: u32 = 5;
    const CORNER: u32 = 400 * CHUNK;
    let mut land = Vec::with_capacity(count);
    for chunk in 0.. {
        let (west, north) = (CORNER + chunk % COLUMNS * CHUNK, CORNER + chunk / COLUMNS * CHUNK);
        let cells = (0..CHUNK * CHUNK).step_by(STEP as usize);
        let fields = cells.map(|cell| FieldId::new(west + cell % CHUNK, north + cell / CHUNK).expect("on the grid"));
        let fields = fields.filter(|field| terrain.at(*field).claimable()).take(per_chunk.min(count - land.len()));
        land.extend(fields.enumerate().map(|(nth, field)| (nth, chunk, field)));
        if land.len() == count {
            break;
        }
    }
    land.sort_unstable();
    land.into_iter().map(|(_, _, field)| field).collect()
}

impl Workload {
    /// Begins a workload: connects all clients, which then start to claim.
    pub fn start(profile: Profile, plan: Plan) -> Self {
        Self::start_after(profile, plan, 0)
    }

    /// Begins a workload on other land than an earlier one that claimed `taken` fields.
    pub fn start_after(profile: Profile, plan: Plan, taken: usize) -> Self {
        let progress = Arc::new(Progress::default());
        let shared = progress.clone();
        let thread = std::thread::Builder::new().name("workload".into()).spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
            runtime.block_on(run(profile, plan, taken, shared))
        });
        Self { progress, thread: thread.expect("a thread"), total: plan.distinct + 2 * plan.contested }
    }

    /// Lets each client pause between claims, except while the test waits for answers. The load then lasts through a long procedure
    /// without saturating the machine.
    #[must_use]
    pub fn throttled(self) -> Self {
        self.progress.throttled.store(true, Ordering::Relaxed);
        self
    }

    /// The number of definite answers so far.
    pub fn answered(&self) -> usize {
        self.progress.answered.load(Ordering::Relaxed)
    }

    /// Waits until this percentage of all claims has definite answers.
    ///
    /// # Panics
    /// If the workload ends first, or this takes longer than `within`.
    pub fn wait_percent(&self, percent: usize, within: Duration) {
        self.wait_answered(self.total * percent / 100, within);
    }

    /// Waits for definite answers to `more` further claims.
    pub fn wait_more(&self, more: usize, within: Duration) {
        self.wait_answered(self.answered() + more, within);
    }

    fn wait_answered(&self, target: usize, within: Duration) {
        let was_throttled = self.progress.throttled.swap(false, Ordering::Relaxed);
        crate::until(&format!("{target} claims are answered"), within, || {
            let answered = self.answered();
            assert!(answered < self.total, "the workload was over before anything happened to it");
            if self.thread.is_finished() {
                return Err("the workload has failed; `finish` reports why".to_owned());
            }
            if answered >= target { Ok(()) } else { Err(format!("{answered} are")) }
        });
        self.progress.throttled.store(was_throttled, Ordering::Relaxed);
    }

    /// Lets each client finish its current claim, and make no further ones.
    pub fn stop_claiming(&self) {
        self.progress.stopping.store(true, Ordering::Relaxed);
    }

    /// Waits until the workload has ended.
    ///
    /// # Panics
    /// If a client got no definite answer, or an impossible one.
    pub fn finish(self) -> History {
        self.progress.throttled.store(false, Ordering::Relaxed);
        let claims = self.thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        let claims = claims.unwrap_or_else(|why| panic!("{why}"));
        if !self.progress.stopping.load(Ordering::Relaxed) {
            assert_eq!(claims.len(), self.total, "claims that nobody made");
        }
        History { claims }
    }
}

impl History {
    /// Checks the answers against each other: every field has one winner, and every loser was told who won.
    ///
    /// # Panics
    /// If they contradict each other.
    pub fn ownership(&self) -> Ownership {
        let mut ownership = Ownership::new();
        for claim in self.claims.iter().filter(|claim| claim.verdict == Verdict::Won) {
            must(ownership.acknowledged(claim.field, claim.player));
        }
        let owners: BTreeMap<FieldId, PlayerName> = ownership.iter().collect();
        let mut losers = 0;
        for claim in &self.claims {
            if let Verdict::LostTo(owner) = claim.verdict {
                losers += 1;
                assert_eq!(
                    owners.get(&claim.field),
                    Some(&owner),
                    "{claim:?} names an owner whose claim was not acknowledged"
                );
            }
        }
        let asked: BTreeSet<FieldId> = self.claims.iter().map(|claim| claim.field).collect();
        assert_eq!(owners.len(), asked.len(), "a field without a winner");
        assert_eq!(losers, self.claims.len() - asked.len(), "every claim has either won or lost");
        ownership
    }

    /// Checks that the replicas of each of `nodes` hold exactly what was acknowledged. Each of these nodes must have a replica of every
    /// shard.
    ///
    /// # Panics
    /// If a node has less, more, or something else.
    pub fn assert_equal_at(&self, operator: &Operator, nodes: impl Iterator<Item = NodeId>) {
        let mut ownership = self.ownership();
        let fields: Vec<FieldId> = ownership.iter().map(|(field, _)| field).collect();
        for node in nodes {
            let owners = operator.owners_at(node, fields.iter().copied());
            let replica = node.to_string();
            must(ownership.verify(&replica, |field| owners.get(&field).copied()));
            for (field, owner) in &owners {
                must(ownership.compare(&replica, *field, Some(*owner)));
            }
            assert_eq!(owners.len(), ownership.len(), "{replica} has owners whose claims were not acknowledged");
        }
    }

    /// Checks that a node's replicas hold everything that was acknowledged; they may hold more.
    ///
    /// # Panics
    /// If a field is missing or has another owner.
    pub fn assert_included_at(&self, operator: &Operator, node: NodeId) {
        let ownership = self.ownership();
        let owners = operator.owners_at(node, ownership.iter().map(|(field, _)| field));
        let verdict = ownership.verify(&node.to_string(), |field| owners.get(&field).copied());
        must(verdict);
    }

    /// The longest time, over `shards`, from `since` until a shard served a claim again. Only answers whose receipt passes `counts` are
    /// considered.
    ///
    /// # Panics
    /// If one of the shards served no claim after `since`.
    pub fn longest_pause(
        &self,
        since: Instant,
        shards: &BTreeSet<ShardId>,
        counts: impl Fn(&Receipt) -> bool,
    ) -> (ShardId, Duration) {
        let first = |shard: ShardId| {
            let later = self.claims.iter().filter(|claim| claim.answered > since && claim.receipt.shard == shard);
            later.filter(|claim| counts(&claim.receipt)).map(|claim| claim.answered - since).min()
        };
        let pauses = shards.iter().map(|shard| {
            let pause = first(*shard).unwrap_or_else(|| panic!("{shard:?} served no claim after the fault"));
            (*shard, pause)
        });
        pauses.max_by_key(|(_, pause)| *pause).expect("some shard")
    }

    /// The longest time that a claim took from its first attempt to its answer.
    pub fn slowest(&self) -> Duration {
        self.claims.iter().map(|claim| claim.answered - claim.asked).max().unwrap_or_default()
    }

    /// The number of claims that took longer than `limit` from their first attempt to their answer.
    pub fn slower_than(&self, limit: Duration) -> usize {
        self.claims.iter().filter(|claim| claim.answered - claim.asked > limit).count()
    }

    /// The time from the first attempt to the last answer.
    pub fn length(&self) -> Duration {
        let begin = self.claims.iter().map(|claim| claim.asked).min();
        let end = self.claims.iter().map(|claim| claim.answered).max();
        begin.zip(end).map_or(Duration::ZERO, |(begin, end)| end - begin)
    }

    /// The number of claims with an attempt that ended with "perhaps applied".
    pub fn unknown(&self) -> usize {
        self.claims.iter().filter(|claim| claim.unknown).count()
    }
}

async fn run(profile: Profile, plan: Plan, taken: usize, progress: Arc<Progress>) -> Result<Vec<Claim>, String> {
    let mut clients = Vec::new();
    for nth in 0..plan.clients {
        let client = Client::connect(profile.clone(), Options::default()).await.map_err(|error| error.to_string())?;
        let player = client.player(&format!("stormer-{nth}")).map_err(|error| error.to_string())?;
        clients.push((client, player));
    }
    let character =
        clients[0].0.rules().characters.first().map(|_| CharacterId(0)).ok_or("a world without characters")?;
    let terrain = clients[0].0.terrain();
    let there: BTreeSet<FieldId> = land(terrain, taken, PER_CHUNK).into_iter().collect();
    let mut fields = land(terrain, taken + plan.distinct + plan.contested, PER_CHUNK);
    fields.retain(|field| !there.contains(field));
    let mut tasks = JoinSet::new();
    for ((_, player), fields) in clients.iter().zip(share_out(&fields, plan)) {
        let (player, progress) = (player.clone(), progress.clone());
        tasks.spawn(async move {
            let mut claims = Vec::with_capacity(fields.len());
            let mut pace = interval(THROTTLED_INTERVAL);
            pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
            for (field, contested) in fields {
                if progress.stopping.load(Ordering::Relaxed) {
                    break;
                }
                claims.push(claim(&player, field, contested, character, plan.timeout).await?);
                progress.answered.fetch_add(1, Ordering::Relaxed);
                if progress.throttled.load(Ordering::Relaxed) {
                    pace.tick().await;
                }
            }
            Ok::<_, String>(claims)
        });
    }
    let mut claims = Vec::new();
    while let Some(done) = tasks.join_next().await {
        claims.extend(done.map_err(|error| error.to_string())??);
    }
    let mut goodbyes: JoinSet<()> = clients.into_iter().map(|(client, _)| client.close()).collect();
    while goodbyes.join_next().await.is_some() {}
    Ok(claims)
}

/// Each client's fields in order, with whether another client wants them too. Contested fields are spread evenly among the others, and come
/// at about the same point for both clients.
fn share_out(fields: &[FieldId], plan: Plan) -> Vec<Vec<(FieldId, bool)>> {
    let mut shares = vec![Vec::new(); plan.clients];
    let (mut contested, mut distinct) = (0, 0);
    for (nth, field) in fields.iter().enumerate() {
        if contested * fields.len() < nth * plan.contested && contested < plan.contested {
            let first = contested % plan.clients;
            let second = (first + 1 + contested / plan.clients % (plan.clients - 1)) % plan.clients;
            shares[first].push((*field, true));
            shares[second].push((*field, true));
            contested += 1;
        } else {
            shares[distinct % plan.clients].push((*field, false));
            distinct += 1;
        }
    }
    shares
}

async fn claim(
    player: &Player,
    field: FieldId,
    contested: bool,
    character: CharacterId,
    timeout: Duration,
) -> Result<Claim, String> {
    let (asked, me) = (Instant::now(), player.name());
    let mut unknown = false;
    let mut last = String::new();
    while asked.elapsed() < timeout {
        let definite = |verdict, receipt| {
            let answered = Instant::now();
            Ok(Claim { field, player: me, verdict, receipt, asked, answered, unknown })
        };
        match player.submit(Command::Claim { field, character }).await {
            Ok(done) if done.field().is_ok_and(|view| view.owner == Some(me)) => {
                return definite(Verdict::Won, done.receipt);
            }
            Ok(done) => {
                return Err(format!("{me} was given {field}, with the outcome {:?}", done.outcome));
            }
            Err(Error::Rejected(Rejection::AlreadyOwned { owner, .. }, receipts)) => {
                let receipt = receipts[0];
                // The client already owns the field. That is correct only if an earlier attempt may have been applied; otherwise one claim
                // was applied twice.
                return match owner == me {
                    true if unknown => definite(Verdict::Won, receipt),
                    true => Err(format!("{me} claimed {field} once, and was rejected as its owner")),
                    false if contested => definite(Verdict::LostTo(owner), receipt),
                    false => Err(format!("{field} went to {owner}, but only {me} claimed it")),
                };
            }
            Err(Error::Unavailable { applied, reason, missing, retry_after_ms, .. }) => {
                unknown |= applied == Applied::Unknown;
                last = format!("{reason:?}, missing {missing:?}");
                // This polls: the node says when another attempt may succeed.
                sleep(Duration::from_millis(retry_after_ms.max(20))).await;
            }
            Err(other) => return Err(format!("{me} claims {field}: {other}")),
        }
    }
    Err(format!("{me} has no definite answer about {field} after {timeout:?}: {last}"))
}
