//! Payments between players, and additions, through races, a crash and a recovery.

use crate::harness::*;
use archive::recovery::Concern;
use client_proto::OpId;
use sim::cluster::answer_of;
use sim::player::{Operation, StudioChange};
use sim::test_world::{COUNTER, counters_on, pack};
use wire::peer::PeerMessage;
use world::{Acorns, Change, Command, Edit, Json, Rejection};

const PLAYERS: usize = 8;
const PRICE: Acorns = Acorns(30);

/// Player 0 has one item to sell, and the `buyers` live in other shards.
struct Market {
    cluster: Cluster,
    buyers: Vec<usize>,
}

impl Market {
    fn new() -> Self {
        let mut cluster = managed_cluster_of(quiet(7, 3, 3, 4).with(|plan| {
            plan.features.changes = true;
            plan.features.economy = true;
            plan.workload.players = PLAYERS;
        }));
        for player in 0..PLAYERS {
            must_do(&mut cluster, player, Operation::Command(Command::Register));
        }

        let buyers = (1..PLAYERS).filter(|player| wallet_of(&cluster, *player) != wallet_of(&cluster, 0)).collect();
        let mut market = Self { cluster, buyers };
        let stock = market.change_of(0);
        let op = market.begin(0, stock);
        market.answer(0, op).expect("the seller has an item");
        market
    }

    /// The edits of one part: the oracle knows a change by the id in the pack.
    fn edits(&self, player: usize, items: i64) -> Vec<Edit> {
        let id = Json::parse(&self.cluster.oracle().next_change().to_string()).expect("a number");
        let counters = counters_on(name(&self.cluster, player).into());
        vec![Edit::write(pack(), id), Edit::add(counters, [(COUNTER, items)])]
    }

    fn change_of(&self, player: usize) -> Change {
        let mut change = Change::default();
        change.documents = self.edits(player, 1);
        change
    }

    fn begin(&mut self, client: usize, change: Change) -> OpId {
        let (id, player) = (self.cluster.oracle().next_change(), name(&self.cluster, client));
        let sent = StudioChange { id, player, is_keyed: false, may_retry: false, change };
        begin(&mut self.cluster, client, Operation::Change(Box::new(sent)))
    }

    fn begin_purchase(&mut self, buyer: usize) -> OpId {
        let change = self.change_of(buyer).paying(name(&self.cluster, 0), PRICE, self.edits(0, -1));
        self.begin(buyer, change)
    }

    /// The buyer's acorns afterwards.
    fn answer(&mut self, client: usize, op: OpId) -> Result<u64, Rejection> {
        let answer = answer_of(&result(&mut self.cluster, client, op, 60).expect("an answer")).expect("a wallet");
        answer.map(|changed| changed.wallet.expect("a wallet").acorns.0)
    }
}

#[test]
fn of_two_players_who_buy_the_last_item_one_pays_although_the_sellers_leader_dies() {
    for delay in [0, 1, 2, 4, 8, 50].map(|ms| ms * MS) {
        let mut market = Market::new();
        let seller = wallet_of(&market.cluster, 0);
        crate::trades::lead(&mut market.cluster, seller, N1);

        let buyers = [market.buyers[0], market.buyers[1]];
        let ops = buyers.map(|buyer| (buyer, market.begin_purchase(buyer)));
        market.cluster.run_for(delay);
        market.cluster.crash(N1);

        let mut answers = ops.map(|(buyer, op)| market.answer(buyer, op).map_err(|why| why.reason()));
        answers.sort_unstable();
        assert_eq!(answers, [Ok(70), Err("out_of_range")]);
        recover_and_check(&mut market.cluster);
    }
}

#[test]
fn a_recovery_that_loses_either_part_of_a_payment_names_the_buyer_and_books_the_difference() {
    for (loses_the_seller, difference) in [(true, -30), (false, 30)] {
        let mut market = Market::new();
        let buyer = market.buyers[0];
        let behind = wallet_of(&market.cluster, if loses_the_seller { 0 } else { buyer });
        // With one leader, a dropped frame would carry the messages of both shards.
        for (player, leader) in [(0, N1), (buyer, N2)] {
            let shard = wallet_of(&market.cluster, player);
            crate::trades::lead(&mut market.cluster, shard, leader);
        }
        market.cluster.run_for(SECOND);

        let is_withheld =
            move |message: &PeerMessage| matches!(message, PeerMessage::Paxos { shard, .. } if *shard == behind);
        let interceptor = market.cluster.interceptor();
        interceptor.frames(move |_, to, frame| drop_if(to == N3 && frame.messages.iter().any(is_withheld)));
        let op = market.begin_purchase(buyer);
        assert_eq!(market.answer(buyer, op), Ok(70));
        market.cluster.run_for(500 * MS);

        let report = crate::disasters::recover(&mut market.cluster, &[N1, N2]);
        let concerns = report.players.get(&name(&market.cluster, buyer));
        assert!(concerns.is_some_and(|all| all.contains(&Concern::HalfAChange)), "{report:?}");
        assert_eq!(report.difference, difference, "{report:?}");
    }
}
