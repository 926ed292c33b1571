//! Acorns are conserved at every moment, even while payments between shards are in transit.

use crate::harness::*;
use client_proto::{Read, Success};
use sim::oracle::PlayerNo;
use sim::player::{Operation, TradeAction};
use wire::peer::PeerMessage;
use world::{Acorns, Command, CropId, Deed, FieldId, Outcome};

/// Two players, and a field that is in neither's own shard.
struct Farm {
    cluster: Cluster,
    field: FieldId,
}

impl Farm {
    fn new() -> Self {
        let mut cluster = managed_cluster_of(Plan::quiet(7, 3, 3, 8).with(|plan| plan.workload.players = 2));
        let homes = [0, 1].map(|player| wallet_of(&cluster, player));
        let shards: Vec<_> = cluster.map().shards().iter().map(|info| info.shard).collect();
        let other = shards.into_iter().find(|shard| !homes.contains(shard)).expect("there are eight");
        let field = field_of(&cluster, other, 0);
        for player in [0, 1] {
            must_do(&mut cluster, player, Operation::Command(Command::Register));
        }
        must_claim(&mut cluster, 0, field);
        Self { cluster, field }
    }

    /// A player's acorns, including pending payments.
    fn acorns(&mut self, player: PlayerNo) -> u64 {
        let read = Operation::Read(Read::Player(name(&self.cluster, player)), Level::Strong, None);
        match must_do(&mut self.cluster, player, read) {
            Success::Player { player: Some(player), holdings, .. } => player.acorns.0 + holdings.pending.0,
            other => panic!("{other:?}"),
        }
    }

    /// Plants and harvests the field, and returns the yield.
    fn harvest(&mut self) -> u64 {
        let field = self.field;
        must_do(&mut self.cluster, 0, Operation::Command(Command::Plant { field, crop: CropId(0) }));
        self.cluster.run_for(2 * SECOND);
        match must_do(&mut self.cluster, 0, Operation::Command(Command::Harvest { field })) {
            Success::Command { outcome: Outcome::Done { deed: Deed::Harvested(acorns), .. }, .. } => acorns.0,
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn a_harvest_counts_once_even_while_its_acknowledgement_is_delayed() {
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
fn acorns_are_conserved_right_after_a_purchase_or_trade() {
    let mut farm = Farm::new();
    let field = farm.field;
    let all = [0, 1].map(|player| farm.acorns(player)).iter().sum::<u64>();
    for moment in 0..60_u64 {
        let [seller, buyer] = if moment % 2 == 0 { [0, 1] } else { [1, 0] };
        let price = Acorns(1 + moment % 20);
        if moment % 4 < 2 {
            must_do(&mut farm.cluster, seller, Operation::Command(Command::Offer { field, price: Some(price) }));
            must_do(
                &mut farm.cluster,
                buyer,
                Operation::Command(Command::Buy { field, at_most: Acorns(50), version: None }),
            );
        } else {
            // Both sides give acorns; the seller also gives the field.
            let with = name(&farm.cluster, buyer);
            let offer = TradeAction::Offer(with, (Some(field), 3), (None, price.0));
            let (Success::Command { outcome: Outcome::Trade(trade), .. }
            | Success::Settled { outcome: Outcome::Trade(trade), .. }) =
                must_do(&mut farm.cluster, seller, Operation::Trade(offer))
            else {
                panic!("no offer");
            };
            must_do(&mut farm.cluster, buyer, Operation::Trade(TradeAction::Accept(trade.offer.id, Some(field), None)));
        }
        farm.cluster.run_for(moment % 10 * MS / 4);
        let found = [0, 1].map(|player| farm.acorns(player));
        assert_eq!(found.iter().sum::<u64>(), all, "moment {moment}: {found:?}");
    }
    recover_and_check(&mut farm.cluster);
}
