//! The benchmark's reads and writes, and the score of each read.

use super::table::{COLUMNS, Row};
use super::{LEVELS, SLA};
use crate::clock::{MS, Micros, Time};
use crate::cluster::Cluster;
use crate::oracle::PlayerNo;
use crate::player::Operation;
use crate::random::Random;
use client_proto::{OpId, Read, Success};
use std::collections::BTreeSet;
use std::time::Duration;
use wire::Sla;
use world::{CharacterId, Command, FieldId, Outcome};

/// Each region has a reader for each column of the table, and a writer.
pub const PLAYERS_PER_REGION: usize = COLUMNS + 1;
/// The mean time between two reads of one client. It does not wait for answers, so that a slow level is not sampled less often.
const READ_EVERY: Micros = Micros::from_ms(100);
/// The mean time between two commands of one writer.
const WRITE_EVERY: Micros = Micros::from_ms(500);

/// What a player does.
#[derive(Clone, Copy, Debug)]
enum Role {
    /// Reads for this column of the table: under the SLA for the first, and then at each fixed level.
    Reader(usize),
    /// Claims and abandons its region's field.
    Writer,
}

/// An operation in flight.
#[derive(Clone, Copy, Debug)]
struct Pending {
    player: PlayerNo,
    op: OpId,
    began: Time,
    is_measured: bool,
}

#[derive(Debug)]
pub struct Workload {
    sla: Sla,
    random: Random,
    /// One for each region.
    fields: Vec<FieldId>,
    /// When each player acts next.
    turns: BTreeSet<(Time, PlayerNo)>,
    /// The writers whose last command was a claim.
    owners: BTreeSet<PlayerNo>,
    pending: Vec<Pending>,
    /// The measured reads of each column, and the sum of their utilities.
    reads: [u32; COLUMNS],
    utility: [f64; COLUMNS],
    writes: u32,
}

impl Workload {
    pub fn new(cluster: &Cluster, seed: u64) -> Self {
        let mut random = Random::new(seed);
        let regions = cluster.machines().len();
        let first_turn = |player| (cluster.now().plus(random.duration(READ_EVERY)), player);
        Self {
            sla: SLA.parse().expect("the constant is an SLA"),
            turns: (0..cluster.players().len()).map(first_turn).collect(),
            random,
            fields: (0..regions).filter_map(|nth| cluster.pools()[0].field(nth)).collect(),
            owners: BTreeSet::new(),
            pending: Vec::new(),
            reads: [0; COLUMNS],
            utility: [0.0; COLUMNS],
            writes: 0,
        }
    }

    /// Lets the players act for `duration`.
    pub fn play(&mut self, cluster: &mut Cluster, duration: Micros, is_measured: bool) -> Result<(), String> {
        let end = cluster.now().plus(duration);
        while let Some(&(at, player)) = self.turns.first().filter(|(at, _)| *at < end) {
            self.run_until(cluster, at)?;
            self.turns.pop_first();
            self.act(cluster, player, is_measured);
        }
        self.run_until(cluster, end)
    }

    /// Waits for the answers that can still have a utility, and returns the means.
    pub fn finish(mut self, cluster: &mut Cluster, condition: &'static str) -> Result<Row, String> {
        let deadline = Micros(u64::try_from(self.sla.deadline().as_micros()).expect("at most 100 s"));
        self.run_until(cluster, cluster.now().plus(deadline + MS))?;
        if self.writes == 0 {
            return Err("no write succeeded".to_owned());
        }
        let utility = std::array::from_fn(|column| self.utility[column] / f64::from(self.reads[column].max(1)));
        Ok(Row { condition, utility, reads: self.reads.iter().sum(), writes: self.writes })
    }

    /// Players are spread over the regions in turn, so each round of them has one role.
    fn role(&self, player: PlayerNo) -> Role {
        let round = player / self.fields.len();
        if round < COLUMNS { Role::Reader(round) } else { Role::Writer }
    }

    fn act(&mut self, cluster: &mut Cluster, player: PlayerNo, is_measured: bool) {
        let (operation, every) = match self.role(player) {
            Role::Reader(column) => {
                self.reads[column] += u32::from(is_measured);
                let read = Read::Field(*self.random.pick(&self.fields));
                let at_level = |nth: usize| Operation::Read(read, LEVELS[nth], None);
                (column.checked_sub(1).map_or(Operation::SlaRead(read, SLA), at_level), READ_EVERY)
            }
            Role::Writer => {
                let field = self.fields[player % self.fields.len()];
                let command = if self.owners.remove(&player) {
                    Command::Abandon { field }
                } else {
                    self.owners.insert(player);
                    Command::Claim { field, character: CharacterId(0) }
                };
                (Operation::Command(command), WRITE_EVERY)
            }
        };
        let began = cluster.now();
        // A read that cannot begin has no utility.
        self.pending.extend(cluster.begin(player, operation).map(|op| Pending { player, op, began, is_measured }));
        self.turns.insert((began.plus(every / 2 + self.random.duration(every)), player));
    }

    /// Runs the cluster, and scores each result at the moment when it arrives.
    fn run_until(&mut self, cluster: &mut Cluster, end: Time) -> Result<(), String> {
        let has_ended = |cluster: &Cluster, pending: &Pending| cluster.result(pending.player, pending.op).is_some();
        while cluster
            .run_until(end.since(cluster.now()), |cluster| self.pending.iter().any(|op| has_ended(cluster, op)))
        {
            let ended: Vec<Pending> = self.pending.extract_if(.., |pending| has_ended(cluster, pending)).collect();
            for pending in ended.into_iter().filter(|pending| pending.is_measured) {
                self.score(cluster, pending);
            }
        }
        cluster.run_for(end.since(cluster.now()));
        cluster
            .oracle()
            .violation()
            .map_or(Ok(()), |violation| Err(format!("{}: {}", violation.property, violation.what)))
    }

    fn score(&mut self, cluster: &Cluster, Pending { player, op, began, .. }: Pending) {
        match (self.role(player), cluster.result(player, op)) {
            (Role::Reader(column), Some(Ok(Success::Field { receipt, .. }))) => {
                let elapsed = Duration::from_micros(cluster.now().since(began).0);
                let rank = self.sla.rank_met(&[(receipt.level, receipt.bound_ms)], elapsed);
                self.utility[column] += self.sla.utility(rank);
            }
            (Role::Writer, Some(Ok(Success::Command { outcome: Outcome::Done { .. }, .. }))) => self.writes += 1,
            _ => {}
        }
    }
}
