//! Scales a measured crowd to another number of players.
//!
//! Costs grow with the players, with two exceptions. In a larger cluster a change goes to more gateways, and every node has more peers and
//! gateways whose heartbeats it answers. Both are counted in packets, each of which costs what one has cost a consensus thread in the run.

use crate::bench::crowd::footprint::{Footprint, Measure};

/// The share of a limit that a plan uses. The rest absorbs bursts, and the load of a machine that fails.
const BUSY: f64 = 0.5;
/// The load of the busiest node, relative to the mean.
const SKEW: f64 = 1.25;
const SHARDS_PER_NODE: u32 = 16;
/// The registered players for each simultaneous one, and the fields of each.
const ACCOUNTS: f64 = 10.0;
const FIELDS: f64 = 20.0;
/// A log has one sync in flight, so a busier node writes larger batches.
const SYNCS_PER_S: f64 = 1_000.0;

/// Defaults and limits, from `docs/reference`.
const SOCKETS: f64 = 16_384.0;
const LOG_BYTES: f64 = 1_073_741_824.0;
const KEPT_EVENTS: f64 = 1e8;
const KEYS_PER_SHARD_S: f64 = 850.0;
const MAX_GATEWAYS: u32 = 2_048;
const MAX_NODES: u32 = 1_000;
const VOTERS: u32 = 3;

/// From `load/PERFORMANCE.md`: the fastest replay into PostgreSQL, and the bytes of an event in the file, of a stored field, of each further
/// field in a busy node's memory, and of a player in the history service's.
const HISTORY_EVENTS_PER_S: f64 = 90_000.0;
const EVENT_BYTES: f64 = 208.0;
const STORED_FIELD_BYTES: f64 = 154.0;
const RESIDENT_FIELD_BYTES: f64 = 170.0;
const RANKED_PLAYER_BYTES: f64 = 750.0;

/// What can stop a cluster from taking more players.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    GatewayCpu,
    Sockets,
    ConsensusThread,
    HistoryWriter,
}

/// A crowd that cannot be scaled.
#[derive(Debug, thiserror::Error)]
#[error("the run's players have added nothing to {0:?}: measure more of them, without --idle")]
pub struct NoCost(Measure);

/// A number of machines, and the crowd whose costs they have.
#[derive(Clone, Copy, Debug)]
pub struct Plan<'a> {
    measured: &'a Footprint,
    pub players: u32,
    pub gateways: u32,
    pub gateway_cores: u32,
    pub nodes: u32,
}

impl<'a> Plan<'a> {
    /// The fewest machines that the players keep at most [`BUSY`]. If no number of nodes does, the number that carries most.
    pub fn new(measured: &'a Footprint, players: u32, gateway_cores: u32) -> Result<Self, NoCost> {
        let divisors = [Measure::GatewayCores, Measure::ConsensusCores, Measure::GatewayPackets, Measure::Events];
        let is_usable = |measure: &Measure| measured.each(*measure).is_normal();
        if let Some(measure) = divisors.into_iter().find(|measure| !is_usable(measure)) {
            return Err(NoCost(measure));
        }

        // One gateway must be able to fail.
        let mut plan = Self { measured, players, gateways: 2, gateway_cores, nodes: VOTERS };
        while plan.gateways < MAX_GATEWAYS && plan.share(Limit::GatewayCpu).max(plan.share(Limit::Sockets)) > BUSY {
            plan.gateways += 1;
        }

        // Each further node takes players from the others, and sends them heartbeats.
        while plan.nodes < MAX_NODES && plan.share(Limit::ConsensusThread) > BUSY {
            let larger = Self { nodes: plan.nodes + 1, ..plan };
            if larger.share(Limit::ConsensusThread) >= plan.share(Limit::ConsensusThread) {
                break;
            }
            plan = larger;
        }
        Ok(plan)
    }

    /// How much of a limit the players use; 1 is all of it.
    pub fn share(&self, limit: Limit) -> f64 {
        let gateways = f64::from(self.gateways);
        match limit {
            Limit::GatewayCpu => {
                let cores = self.total(Measure::GatewayCores) + self.further_push_cores();
                cores / gateways / f64::from(self.gateway_cores)
            }
            Limit::Sockets => f64::from(self.players) / gateways / SOCKETS,
            Limit::ConsensusThread => {
                self.busiest(self.total(Measure::ConsensusCores) + self.further_push_cores()) + self.heartbeat_cores()
            }
            Limit::HistoryWriter => self.total(Measure::Events) / HISTORY_EVENTS_PER_S,
        }
    }

    /// The limit that more players reach first on these machines, and how many they are then.
    pub fn bottleneck(&self) -> (Limit, f64) {
        let players = |limit| {
            let fixed = Self { players: 0, ..*self }.share(limit);
            (limit, f64::from(self.players) * (1.0 - fixed).max(0.0) / (self.share(limit) - fixed))
        };
        let others = [Limit::Sockets, Limit::ConsensusThread, Limit::HistoryWriter].map(players);
        others.into_iter().fold(players(Limit::GatewayCpu), |first, next| if next.1 < first.1 { next } else { first })
    }

    /// The players who can register and settle in a second, while all others play.
    pub fn newcomers_per_s(&self) -> f64 {
        let spare = |limit| (1.0 - self.share(limit)).max(0.0);
        let gateway_cores = f64::from(self.gateways * self.gateway_cores);
        let gateways = spare(Limit::GatewayCpu) * gateway_cores / self.measured.each(Measure::GatewayArrivalSeconds);
        let nodes = spare(Limit::ConsensusThread) / self.busiest(self.measured.each(Measure::ConsensusArrivalSeconds));
        gateways.min(nodes).min(KEYS_PER_SHARD_S * f64::from(self.shards()))
    }

    pub fn shards(&self) -> u32 {
        (SHARDS_PER_NODE * self.nodes).next_power_of_two()
    }

    /// What all players add to a measure that grows with them alone.
    pub fn total(&self, measure: Measure) -> f64 {
        self.measured.each(measure) * f64::from(self.players)
    }

    /// The part of one consensus thread that probes and heartbeats take.
    pub fn heartbeat_cores(&self) -> f64 {
        let packets = self.gateway_heartbeats(Measure::GatewayPackets) + 2.0 * self.probes(Measure::PeerPackets);
        packets * self.packet_seconds() / f64::from(self.nodes)
    }

    pub fn node_cores(&self) -> f64 {
        let others = self.total(Measure::NodeCores) - self.total(Measure::ConsensusCores);
        self.share(Limit::ConsensusThread) + self.busiest(others)
    }

    pub fn gateway_memory(&self) -> f64 {
        let idle = self.measured.idle(Measure::GatewayMemory) / f64::from(self.measured.gateways);
        idle + self.total(Measure::GatewayMemory) / f64::from(self.gateways)
    }

    /// Every account counts like one that plays, and all land is in memory.
    pub fn node_memory(&self) -> f64 {
        let idle = self.measured.idle(Measure::NodeMemory) / f64::from(self.measured.nodes);
        let land = f64::from(VOTERS) * self.fields() * RESIDENT_FIELD_BYTES;
        idle + self.busiest(ACCOUNTS * self.total(Measure::NodeMemory) + land)
    }

    pub fn history_memory(&self) -> f64 {
        self.measured.idle(Measure::HistoryMemory) + ACCOUNTS * f64::from(self.players) * RANKED_PLAYER_BYTES
    }

    /// The log at its budget, and the checkpoints.
    pub fn node_disk(&self) -> f64 {
        let land = f64::from(VOTERS) * self.fields() * STORED_FIELD_BYTES;
        LOG_BYTES + self.busiest(ACCOUNTS * self.total(Measure::NodeFiles) + land)
    }

    pub fn node_syncs(&self) -> f64 {
        self.busiest(self.total(Measure::Syncs)).min(SYNCS_PER_S)
    }

    /// The log, as much again for checkpoints, and the pages that each sync writes anew.
    pub fn node_writes(&self) -> f64 {
        let (log, syncs) = (self.total(Measure::LogBytes), self.total(Measure::Syncs));
        let per_sync = ((self.total(Measure::NodeWrites) - log) / syncs).max(0.0);
        2.0 * self.busiest(log) + self.node_syncs() * per_sync
    }

    /// For how many seconds the default budget holds a node's log.
    pub fn log_seconds(&self) -> f64 {
        LOG_BYTES / self.busiest(self.total(Measure::LogBytes))
    }

    /// The copy of the world, and as many events as are kept by default.
    pub fn history_disk(&self) -> f64 {
        ACCOUNTS * self.total(Measure::HistoryFiles) + self.fields() * STORED_FIELD_BYTES + KEPT_EVENTS * EVENT_BYTES
    }

    /// In how many seconds that many events happen.
    pub fn feed_seconds(&self) -> f64 {
        KEPT_EVENTS / self.total(Measure::Events)
    }

    pub fn gateway_traffic(&self) -> f64 {
        self.total(Measure::GatewayBytes) * self.fan_out() + self.gateway_heartbeats(Measure::GatewayBytes)
    }

    pub fn peer_traffic(&self) -> f64 {
        self.total(Measure::PeerBytes) + self.probes(Measure::PeerBytes)
    }

    /// The traffic between regions, if the machines are spread evenly over those of the run `regional`.
    pub fn region_traffic(&self, regional: &Footprint) -> f64 {
        let heartbeats = self.gateway_heartbeats(Measure::GatewayBytes) + self.probes(Measure::PeerBytes);
        let abroad = 1.0 - 1.0 / f64::from(regional.regions);
        regional.each(Measure::RegionBytes) * f64::from(self.players) + abroad * heartbeats
    }

    fn fields(&self) -> f64 {
        f64::from(self.players) * ACCOUNTS * FIELDS
    }

    /// The busiest node's part of what all nodes do. With as many nodes as voters, each has all shards.
    fn busiest(&self, total: f64) -> f64 {
        total * (SKEW / f64::from(self.nodes)).min(1.0 / f64::from(VOTERS))
    }

    /// How many more gateways than in the run get a change: at most those of its author and its viewers.
    fn fan_out(&self) -> f64 {
        let reached = |gateways| f64::from(gateways).min(1.0 + self.measured.viewers_per_change);
        (reached(self.gateways) / reached(self.measured.gateways)).max(1.0)
    }

    /// The cores that send these further pushes, and as many receive them.
    fn further_push_cores(&self) -> f64 {
        self.total(Measure::GatewayPackets) * (self.fan_out() - 1.0) * self.packet_seconds()
    }

    /// A consensus thread's CPU time for each packet that it sends or receives. The game's work is included, so a heartbeat costs less.
    fn packet_seconds(&self) -> f64 {
        let each = |measure| self.measured.each(measure);
        each(Measure::ConsensusCores) / (each(Measure::GatewayPackets) + 2.0 * each(Measure::PeerPackets))
    }

    /// The idle traffic of all pairs of a gateway and a node. The empty cluster has no streams, whose heartbeats count as much again.
    fn gateway_heartbeats(&self, measure: Measure) -> f64 {
        let pairs = |gateways, nodes| f64::from(gateways) * f64::from(nodes);
        let Footprint { gateways, nodes, .. } = *self.measured;
        2.0 * self.measured.idle(measure) * pairs(self.gateways, self.nodes) / pairs(gateways, nodes)
    }

    /// The idle traffic of all pairs of nodes.
    fn probes(&self, measure: Measure) -> f64 {
        let pairs = |nodes| f64::from(nodes) * (f64::from(nodes) - 1.0);
        self.measured.idle(measure) * pairs(self.nodes) / pairs(self.measured.nodes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::crowd::footprint::Measures;
    use generator::common::hardware::hardware;

    /// A player causes two packets at nodes, of 10 µs each, and keeps a gateway busy for 100 µs. Each pair of servers idles at `heartbeats`.
    fn crowd(heartbeats: f64, viewers_per_change: f64) -> Footprint {
        let empty = Measures::from([
            (Measure::GatewayPackets, 6.0 * heartbeats),
            (Measure::PeerPackets, 3.0 * heartbeats),
            (Measure::PeerBytes, 300.0 * heartbeats),
        ]);
        let added = [
            (Measure::GatewayCores, 0.1),
            (Measure::ConsensusCores, 0.02),
            (Measure::GatewayPackets, 1_000.0),
            (Measure::PeerPackets, 500.0),
            (Measure::GatewayBytes, 1e5),
            (Measure::RegionBytes, 2e5),
            (Measure::Events, 40.0),
            (Measure::Syncs, 100.0),
            (Measure::LogBytes, 1e4),
            (Measure::NodeWrites, 1e4 + 100.0 * 4_000.0),
            (Measure::GatewayArrivalSeconds, 2.0),
            (Measure::ConsensusArrivalSeconds, 1.0),
        ];
        let loaded = added.map(|(measure, added)| (measure, added + empty.get(&measure).unwrap_or(&0.0))).into();
        let (hardware, survive) = (hardware(), None);
        Footprint {
            hardware,
            players: 1_000,
            nodes: 3,
            gateways: 2,
            regions: 2,
            survive,
            viewers_per_change,
            empty,
            loaded,
        }
    }

    #[track_caller]
    fn assert_near(value: f64, expected: f64) {
        assert!((value / expected - 1.0).abs() < 1e-6, "{value} is not {expected}");
    }

    #[test]
    fn a_small_world_has_three_nodes_and_a_spare_gateway() {
        let crowd = crowd(0.0, 1.0);
        let plan = Plan::new(&crowd, 1_000, 4).unwrap();
        assert_eq!((plan.gateways, plan.nodes, plan.shards()), (2, 3, 64));
        assert_eq!(plan.bottleneck().0, Limit::Sockets);
        assert_near(plan.bottleneck().1, 2.0 * SOCKETS);
        assert_near(plan.newcomers_per_s(), (3.0 - 0.02) / 0.001);
    }

    #[test]
    fn a_plan_has_the_fewest_machines_that_stay_half_idle() {
        let crowd = crowd(0.0, 1.0);
        // 20.1 cores in gateways, and 4.02 in consensus threads.
        let plan = Plan::new(&crowd, 201_000, 1).unwrap();
        assert_eq!((plan.gateways, plan.nodes), (41, 11));
        assert_eq!(plan.bottleneck().0, Limit::GatewayCpu);
        assert_near(plan.bottleneck().1, 410_000.0);
        assert_eq!(Plan::new(&crowd, 201_000, 64).unwrap().gateways, 25, "the sockets decide");
    }

    #[test]
    fn no_machine_relieves_the_history_writer() {
        let crowd = crowd(0.0, 1.0);
        let (limit, players) = Plan::new(&crowd, 4_000_000, 4).unwrap().bottleneck();
        assert_eq!(limit, Limit::HistoryWriter);
        assert_near(players, HISTORY_EVENTS_PER_S / 0.04);
    }

    #[test]
    fn pushes_grow_with_the_gateways_until_each_viewer_has_its_own() {
        let crowd = crowd(0.0, 9.0);
        let at = |gateways| Plan { gateways, ..Plan::new(&crowd, 1_000, 4).unwrap() };
        for (gateways, times) in [(2, 1.0), (4, 2.0), (10, 5.0), (100, 5.0)] {
            assert_near(at(gateways).gateway_traffic(), 1e5 * times);
            assert_near(at(gateways).share(Limit::ConsensusThread), (0.01 + 0.01 * times) / 3.0);
        }
    }

    #[test]
    fn heartbeats_grow_with_the_pairs_and_half_of_them_cross_two_regions() {
        let crowd = crowd(10.0, 1.0);
        let plan = Plan { gateways: 200, nodes: 101, ..Plan::new(&crowd, 1_000, 4).unwrap() };
        assert_near(plan.heartbeat_cores(), (200.0 * 20.0 + 100.0 * 10.0) * 1e-5);

        let regional = super::tests::crowd(0.0, 1.0);
        assert_near(plan.region_traffic(&regional), 2e5 + 5_050.0 * 1_000.0 / 2.0);
    }

    #[test]
    fn nodes_are_not_added_once_their_heartbeats_cost_more_than_they_carry() {
        let crowd = crowd(100.0, 1.0);
        let plan = Plan::new(&crowd, 1_000_000, 4).unwrap();
        let share = |nodes| Plan { nodes, ..plan }.share(Limit::ConsensusThread);
        assert!(share(plan.nodes) > BUSY);
        assert!(share(plan.nodes - 1) > share(plan.nodes) && share(plan.nodes + 1) >= share(plan.nodes));
    }

    #[test]
    fn a_busy_log_syncs_no_more_often_and_writes_larger_batches() {
        let crowd = crowd(0.0, 1.0);
        let writes = |players| Plan { players, ..Plan::new(&crowd, 1, 4).unwrap() }.node_writes();
        assert_near(writes(3_000), 2.0 * 1e4 + 100.0 * 4_000.0);
        assert_near(writes(300_000), 2.0 * 1e6 + SYNCS_PER_S * 4_000.0);
    }

    #[test]
    fn an_idle_crowd_cannot_be_scaled() {
        let mut crowd = crowd(0.0, 0.0);
        crowd.loaded.remove(&Measure::Events);
        assert!(matches!(Plan::new(&crowd, 1_000, 4), Err(NoCost(Measure::Events))));
    }
}
