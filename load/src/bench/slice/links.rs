//! The packets on a world's links, in a second and in both directions together.
//!
//! Messages arise at random, and those of one step of a [grid](pacing) share a packet. So a link's packets grow with its load only until
//! it sends in every step. The constants are from captures of the crowd on seven nodes, and of nine nodes at rest.

use super::habits::{COMMANDS, FEED_READS, READS, count, gateways_per_change};
use super::sample::Size;

const PERIOD_S: f64 = pacing::PERIOD_MS as f64 / 1e3;
/// QUIC acknowledges a packet in one of its own, unless something else leaves within this time.
const ACK_DELAY_S: f64 = 0.025;

/// For each command of the crowd: the changes of a player's own state, and the messages between shards that leave at once (payments and
/// errands) or with the flush (estate reports and acknowledgements).
const WALLET_CHANGES: f64 = 0.7;
const URGENT_MESSAGES: f64 = 0.55;
const DEFERRED_MESSAGES: f64 = 0.8;
/// The urgent messages that get a slot at once.
const ERRANDS: f64 = 0.15;

/// At rest: the lease and the pings on a gateway's three other connections to a node, of which a busy gateway closes none; the traffic
/// between two nodes, whose own gateways have closed their connections; and the probes of a close peer.
const GATEWAY_AT_REST: f64 = 5.3;
const PEER_AT_REST: f64 = 2.7;
const PROBES: f64 = 20.0;
const CLOSE_PEERS: f64 = 4.0;
/// The history service reads a node's slots.
const FOLLOWING: f64 = 30.0;

/// The steps of this length in a second that have any of `rate` messages.
fn occupied(rate: f64, step_s: f64) -> f64 {
    -(-rate * step_s).exp_m1() / step_s
}

/// The bare acknowledgements of `received` packets without a reply, by a side that has `sent` others.
fn acks(received: f64, sent: f64) -> f64 {
    received / (1.0 + received * ACK_DELAY_S) * (-sent * ACK_DELAY_S).exp()
}

impl Size {
    pub fn node_packets(self) -> f64 {
        let probes = PROBES * CLOSE_PEERS.min(f64::from(self.nodes - 1));
        let links = f64::from(self.gateways) * self.gateway_link() + f64::from(self.nodes - 1) * self.peer_link();
        // A node follows as much as it leads.
        links + 2.0 * self.replication() + probes + FOLLOWING + self.relayed_reads()
    }

    pub fn gateway_packets(self) -> f64 {
        f64::from(self.nodes) * self.gateway_link() + self.feed_reads()
    }

    /// The packets of a node that a cluster of three lacks, with one connection for each gateway and no history service.
    pub fn packets_beyond_slice(self) -> f64 {
        f64::from(self.nodes - 3) * self.peer_link()
            + f64::from(self.gateways) * GATEWAY_AT_REST
            + FOLLOWING
            + self.relayed_reads()
    }

    /// What two standbys of each shard add to a node, which sends to as many as it hosts. They are counted like followers.
    pub fn standby_packets(self) -> f64 {
        2.0 * self.replication()
    }

    /// The grid of the gateways' batches.
    pub fn grid(self) -> Option<pacing::Grid> {
        pacing::grid_for(count(COMMANDS * self.gateway_players()).into())
    }

    /// Without batches, the messages of about a millisecond share a turn.
    fn batch_step_s(self) -> f64 {
        self.grid().map_or(1, |grid| grid.step_ms) as f64 / 1e3
    }

    fn players_per_link(self) -> f64 {
        self.node_players() / f64::from(self.gateways)
    }

    fn gateway_link(self) -> f64 {
        let commands = COMMANDS * self.players_per_link();
        let requests = occupied(commands, self.batch_step_s()) + 1.0;
        // A command's own change leaves with its answer.
        let pushes = occupied(commands * (gateways_per_change(self.gateways) - 1.0 + WALLET_CHANGES), PERIOD_S);
        let reads = READS * self.players_per_link();

        2.0 * (requests + reads) + pushes + acks(requests + pushes, requests) + acks(reads, reads) + GATEWAY_AT_REST
    }

    fn peer_link(self) -> f64 {
        let commands = COMMANDS * self.node_players() / f64::from(self.nodes);
        let sent = occupied(URGENT_MESSAGES * commands, self.batch_step_s())
            + occupied(DEFERRED_MESSAGES * commands, PERIOD_S);
        2.0 * (sent + acks(sent, sent)) + PEER_AT_REST
    }

    /// Between one leader and its two followers. One of them votes on each round, and the other gets the flush.
    fn replication(self) -> f64 {
        let commands = COMMANDS * self.node_players();
        let rounds = occupied(commands, self.batch_step_s()) + occupied(ERRANDS * commands, PERIOD_S / 8.0);
        let flushes = occupied((1.0 + URGENT_MESSAGES) * commands, PERIOD_S);
        2.0 * rounds + flushes + acks(flushes, 0.0)
    }

    /// A gateway sends its reads of the feed in batches, and gets the replies one by one.
    fn feed_reads(self) -> f64 {
        let reads = FEED_READS * self.gateway_players();
        let batches = occupied(reads, PERIOD_S / 2.0);
        batches + reads + acks(reads, batches)
    }

    /// A node passes them on to the history service.
    fn relayed_reads(self) -> f64 {
        2.5 * self.feed_reads() * f64::from(self.gateways) / f64::from(self.nodes)
    }
}
