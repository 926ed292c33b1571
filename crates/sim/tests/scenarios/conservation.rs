//! Acorns on their way between shards: whoever adds up what players have finds each of them once, at every moment.

use crate::harness::*;
use client_proto::{Read, Success};
use sim::clock::{MS, SECOND};
use sim::cluster::Cluster;
use sim::interceptor::Delivery;
use sim::oracle::PlayerNo;
use sim::plan::Plan;
use sim::player::{Operation, TradeAction};
use sim::test_world::SEED;
use wire::Level;
use wire::peer::PeerMessage;
use world::{Acorns, Bucket, Command, CropId, Deed, FieldId, Outcome};

/// Two players, and a field that is in neither's own shard.
struct Farm {
    cluster: Cluster,
    field: FieldId,
}

impl Farm {
    fn new() -> Self {
        let mut cluster = managed_cluster_of(Plan { players: 2, ..Plan::quiet(7, 3, 3, 8) });
        let homes = [0, 1].map(|player| Bucket::of_player(SEED, &name(&cluster, player)));
        let homes = homes.map(|home| cluster.map().shard_of(home).shard);
        let shards: Vec<_> = cluster.map().shards().iter().map(|info| info.shard).collect();
        let other = shards.into_iter().find(|shard| !homes.contains(shard)).expect("there are eight");
        let field = field_of(&cluster, other, 0);
        for player in [0, 1] {
            does(&mut cluster, player, Operation::Command(Command::Register));
        }
        must_claim(&mut cluster, 0, field);
        Self { cluster, field }
    }

    /// What a player has, in the wallet and on its way there.
    fn acorns(&mut self, player: PlayerNo) -> u64 {
        let read = Operation::Read(Read::Player(name(&self.cluster, player)), Level::Strong, None);
        match does(&mut self.cluster, player, read) {
            Success::Player { player: Some(player), holdings, .. } => player.acorns.0 + holdings.pending.0,
            other => panic!("{other:?}"),
        }
    }

    /// Grows something on the field; returns what its harvest brings in.
    fn harvest(&mut self) -> u64 {
        let field = self.field;
        does(&mut self.cluster, 0, Operation::Command(Command::Plant { field, crop: CropId(0) }));
        self.cluster.run_for(2 * SECOND);
        match does(&mut self.cluster, 0, Operation::Command(Command::Harvest { field })) {
            Success::Command { outcome: Outcome::Done { deed: Deed::Harvested(acorns), .. }, .. } => acorns.0,
            other => panic!("{other:?}"),
        }
    }
}

fn does(cluster: &mut Cluster, player: PlayerNo, operation: Operation) -> Success {
    let op = cluster.begin(player, operation).expect("it has a connection");
    let success = result(cluster, player, op, 10).unwrap_or_else(|failure| panic!("{operation:?}: {failure:?}"));
    if let Success::Command { outcome: Outcome::Rejected(why), .. } = &success {
        panic!("{operation:?}: {why:?}");
    }
    success
}

#[test]
fn three_nodes_a_harvest_counts_once_at_every_moment_even_if_nobody_hears_that_it_has_arrived() {
    let mut farm = Farm::new();
    let mut all = farm.acorns(0);
    for moment in 0..60 {
        if moment == 40 {
            farm.cluster.interceptor().frames(|_, _, frame| {
                let tells = frame.messages.iter().any(|message| matches!(message, PeerMessage::Paid { .. }));
                if tells { Delivery::Delay(3 * SECOND) } else { Delivery::Normal }
            });
        }
        all += farm.harvest();
        farm.cluster.run_for(moment % 40 * MS / 2);
        assert_eq!(farm.acorns(0), all, "moment {moment}");
    }
    farm.cluster.interceptor().clear();
    recover_and_check(&mut farm.cluster);
}

#[test]
fn three_nodes_whoever_hears_of_a_purchase_or_a_trade_finds_that_no_acorn_is_gone_or_was_made() {
    let mut farm = Farm::new();
    let field = farm.field;
    let all = [0, 1].map(|player| farm.acorns(player)).iter().sum::<u64>();
    for moment in 0..60_u64 {
        let [seller, buyer] = if moment % 2 == 0 { [0, 1] } else { [1, 0] };
        let price = Acorns(1 + moment % 20);
        if moment % 4 < 2 {
            does(&mut farm.cluster, seller, Operation::Command(Command::Offer { field, price: Some(price) }));
            does(&mut farm.cluster, buyer, Operation::Command(Command::Buy { field, at_most: Acorns(50) }));
        } else {
            // (Both give acorns, one of them besides the field.)
            let with = name(&farm.cluster, buyer);
            let offer = TradeAction::Offer(with, (Some(field), 3), (None, price.0));
            let (Success::Command { outcome: Outcome::Trade(trade), .. }
            | Success::Settled { outcome: Outcome::Trade(trade), .. }) =
                does(&mut farm.cluster, seller, Operation::Trade(offer))
            else {
                panic!("no offer");
            };
            does(&mut farm.cluster, buyer, Operation::Trade(TradeAction::Accept(trade.offer.id, Some(field), None)));
        }
        farm.cluster.run_for(moment % 10 * MS / 4);
        let found = [0, 1].map(|player| farm.acorns(player));
        assert_eq!(found.iter().sum::<u64>(), all, "moment {moment}: {found:?}");
    }
    recover_and_check(&mut farm.cluster);
}
