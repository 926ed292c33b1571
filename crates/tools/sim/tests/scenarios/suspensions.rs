//! A ban suspends offers and sales, and one with a term ends by itself.

use crate::actions::act;
use crate::harness::*;
use actions::AccessChange;
use client_proto::Success;
use intershard::Chore;
use sim::player::{Operation, ServiceAction, TradeAction};
use wire::peer::PeerMessage;
use world::{Acorns, Command, FieldId, Outcome, Rejection, TradeId, TradeState};

const SHARDS: u32 = 8;
const HOUR_MS: u64 = 3_600_000;

/// Player 0 sells one field, and has offered another to player 1.
struct Loot {
    cluster: Cluster,
    for_sale: FieldId,
    offered: FieldId,
    trade: TradeId,
}

impl Loot {
    fn new() -> Self {
        let mut cluster = managed_cluster_of(Plan::quiet(7, 3, 3, SHARDS).with(|plan| plan.workload.players = 2));
        let homes = [0, 1].map(|player| wallet_of(&cluster, player));
        let pools = cluster.pools().iter().filter_map(|pool| pool.field(100));
        let fields: Vec<FieldId> = pools.filter(|field| !homes.contains(&shard_of(&cluster, *field))).collect();
        let (for_sale, offered) = (fields[0], fields[1]);

        for (player, field) in [for_sale, offered].into_iter().enumerate() {
            must_do(&mut cluster, player, Operation::Command(Command::Register));
            must_claim(&mut cluster, 0, field);
        }
        must_do(&mut cluster, 0, Operation::Command(Command::Offer { field: for_sale, price: Some(Acorns(1)) }));
        let offer = TradeAction::Offer(name(&cluster, 1), (Some(offered), 50), (None, 0));
        let Outcome::Trade(trade) = outcome(must_do(&mut cluster, 0, Operation::Trade(offer))) else {
            panic!("no offer");
        };
        Self { cluster, for_sale, offered, trade: trade.offer.id }
    }

    /// Changes the standing of player 0, and lets every node learn of it.
    fn moderate(&mut self, change: impl FnOnce(world::PlayerName) -> AccessChange, key: u64) {
        let change = ServiceAction::Access(change(name(&self.cluster, 0)), key);
        assert!(act(&mut self.cluster, 1, change).outcome.is_ok());
        self.cluster.run_for(SECOND);
    }

    fn acceptance(&self) -> Operation {
        Operation::Trade(TradeAction::Accept(self.trade, Some(self.offered), None))
    }

    /// The outcomes of player 1's purchase and acceptance.
    fn take(&mut self) -> [Outcome; 2] {
        let buy = Operation::Command(Command::Buy { field: self.for_sale, at_most: Acorns(1), version: None });
        [buy, self.acceptance()].map(|operation| {
            let op = begin(&mut self.cluster, 1, operation);
            outcome(result(&mut self.cluster, 1, op, 20).expect("an answer"))
        })
    }

    #[track_caller]
    fn assert_suspended(&mut self) {
        let sale = Rejection::SaleSuspended { field: self.for_sale, owner: name(&self.cluster, 0) };
        assert_eq!(self.take(), [sale, Rejection::OfferSuspended { trade: self.trade }].map(Outcome::Rejected));
    }

    #[track_caller]
    fn assert_open(&mut self) {
        let outcomes = self.take();
        assert!(matches!(outcomes, [Outcome::Done { .. }, Outcome::Trade(_)]), "{outcomes:?}");
        recover_and_check(&mut self.cluster);
    }

    fn restart_all(&mut self) {
        crash_all(&mut self.cluster, [N1, N2, N3]);
        start_all(&mut self.cluster, [N1, N2, N3]);
        self.cluster.run_for(5 * SECOND);
    }
}

fn outcome(success: Success) -> Outcome {
    match success {
        Success::Command { outcome, .. } | Success::Settled { outcome, .. } => outcome,
        other => panic!("{other:?}"),
    }
}

#[test]
fn offers_and_sales_are_suspended_until_the_ban_is_lifted() {
    let mut loot = Loot::new();
    loot.moderate(AccessChange::Ban, 1);
    loot.assert_suspended();
    loot.restart_all();
    loot.assert_suspended();
    loot.moderate(AccessChange::Unban, 2);
    loot.assert_open();
}

#[test]
fn offers_and_sales_are_suspended_while_a_deletion_waits() {
    let mut loot = Loot::new();
    loot.moderate(|player| AccessChange::DeleteAfter(player, HOUR_MS), 1);
    loot.assert_suspended();
    loot.moderate(AccessChange::CancelDeletion, 2);
    loot.assert_open();
}

#[test]
fn a_ban_ends_on_time_in_an_idle_cluster_that_has_restarted() {
    let mut loot = Loot::new();
    loot.moderate(|player| AccessChange::BanFor(player, 11_000), 1);
    loot.restart_all();
    loot.cluster.run_for(3 * SECOND);
    loot.assert_suspended();
    loot.cluster.run_for(3 * SECOND);
    loot.assert_open();
}

#[test]
fn a_start_with_clocks_that_are_ahead_leaves_half_of_a_ban() {
    let mut loot = Loot::new();
    loot.moderate(|player| AccessChange::BanFor(player, 2 * HOUR_MS), 1);
    for node in [N1, N2, N3] {
        loot.cluster.machine_mut(node).set_wall_clock(40 * 86_400_000);
    }
    loot.restart_all();
    loot.cluster.run_for(3_000 * SECOND);
    let player = name(&loot.cluster, 0);
    let is_banned = |cluster: &Cluster| cluster.machine(N1).host().unwrap().access().standing(player).is_banned();
    assert!(is_banned(&loot.cluster));
    assert!(loot.cluster.run_until(700 * SECOND, |cluster| !is_banned(cluster)));
}

#[test]
fn a_trade_whose_sender_has_voted_finishes_after_the_ban() {
    let mut loot = Loot::new();
    let home = loot.cluster.leader(wallet_of(&loot.cluster, 1)).expect("a leader");
    let away = [N1, N2, N3].into_iter().find(|node| *node != home).expect("there are three");
    let shard = shard_of(&loot.cluster, loot.offered);
    crate::trades::lead(&mut loot.cluster, shard, away);

    // The field's shard hears of the trade only after the ban.
    loot.cluster.interceptor().frames(|_, _, frame| {
        let is_prepare = |message: &PeerMessage| {
            matches!(message, PeerMessage::Errand { errand, .. } if matches!(errand.chore, Chore::HoldAppraised(..)))
        };
        drop_if(frame.messages.iter().any(is_prepare))
    });
    let acceptance = loot.acceptance();
    let op = begin(&mut loot.cluster, 1, acceptance);
    loot.cluster.run_for(600 * MS);
    let ban = ServiceAction::Access(AccessChange::Ban(name(&loot.cluster, 0)), 1);
    act(&mut loot.cluster, 0, ban);
    loot.cluster.run_for(300 * MS);
    assert!(loot.cluster.players()[1].result(op).is_none());

    loot.cluster.interceptor().frames(|_, _, _| drop_if(false));
    let outcome = outcome(result(&mut loot.cluster, 1, op, 20).expect("an answer"));
    assert!(matches!(&outcome, Outcome::Trade(trade) if trade.state == TradeState::Done), "{outcome:?}");
    recover_and_check(&mut loot.cluster);
}
