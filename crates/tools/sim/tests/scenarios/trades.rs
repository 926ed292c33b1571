//! Atomic commit of cross-shard trades under failovers, splits, lost quorums and deadlock.

use crate::harness::*;
use client_proto::{Failure, OpId, Read, Reason, Success};
use placement::ShardId;
use sim::oracle::PlayerNo;
use sim::plan::CommonsPlan;
use sim::player::{Operation, TradeAction};
use sim::test_world::{CAMP, FieldPool, SEED, bucket_of, shard};
use wire::{Change, DirectoryAsk};
use world::{Acorns, Bucket, Command, CropId, FieldId, Outcome, Rect, Rejection, TradeId, TradeState};

const SHARDS: u32 = 8;

/// A quiet cluster in which each player owns a field in another shard.
struct Market {
    cluster: Cluster,
    fields: [FieldId; 2],
}

impl Market {
    fn new(nodes: u32) -> Self {
        let cluster = managed_cluster_of(Plan::quiet(7, nodes, 3, SHARDS).with(|plan| plan.workload.players = 2));
        let homes = [0, 1].map(|player| wallet_of(&cluster, player));
        let others = (0..SHARDS as usize).filter(|nth| !homes.contains(&shard(*nth)));
        let fields: Vec<FieldId> =
            others.map(|nth| cluster.pools()[nth].field(100).expect("there are enough")).collect();
        Self::with(cluster, [fields[0], fields[1]])
    }

    /// The fields lie near each other, in shards with different leaders.
    fn side_by_side() -> (Self, Rect) {
        let cluster = managed_cluster_of(Plan::quiet(7, 3, 3, SHARDS).with(|plan| {
            plan.workload.players = 2;
            plan.network.jitter = 4 * MS;
        }));
        let of = |(nth, pools): (usize, &FieldPool)| {
            let leader = cluster.leader(shard(nth));
            (100..108).filter_map(|at| Some((leader, pools.field(at)?))).collect::<Vec<_>>()
        };
        let all: Vec<(Option<NodeId>, FieldId)> = cluster.pools().iter().enumerate().flat_map(of).collect();
        let pairs = all.iter().flat_map(|one| all.iter().map(move |other| (*one, *other)));
        let around = |a: FieldId, b: FieldId| {
            let corner = FieldId::new(a.x().min(b.x()), a.y().min(b.y())).ok()?;
            Rect::new(corner, a.x().abs_diff(b.x()) + 1, a.y().abs_diff(b.y()) + 1).ok()
        };
        let apart = pairs.filter(|((here, _), (there, _))| here != there);
        let near = apart.filter_map(|((_, a), (_, b))| Some(([a, b], around(a, b)?)));
        let (fields, rect) = near.min_by_key(|(_, rect)| rect.w() * rect.h()).expect("some lie near each other");
        (Self::with(cluster, fields), rect)
    }

    /// Each player claims one of the fields.
    fn with(mut cluster: Cluster, fields: [FieldId; 2]) -> Self {
        for (player, field) in fields.into_iter().enumerate() {
            register(&mut cluster, player);
            must_claim(&mut cluster, player, field);
        }
        Self { cluster, fields }
    }

    /// Player `from` offers a field for one of the other player's.
    fn offer(&mut self, from: PlayerNo, gives: FieldId, wants: FieldId) -> TradeId {
        self.offer_to(from, 1 - from, gives, wants)
    }

    fn offer_to(&mut self, from: PlayerNo, with: PlayerNo, gives: FieldId, wants: FieldId) -> TradeId {
        let offer = TradeAction::Offer(name(&self.cluster, with), (Some(gives), 0), (Some(wants), 0));
        let op = begin(&mut self.cluster, from, Operation::Trade(offer));
        match result(&mut self.cluster, from, op, 20) {
            Ok(
                Success::Command { outcome: Outcome::Trade(trade), .. }
                | Success::Settled { outcome: Outcome::Trade(trade), .. },
            ) => trade.offer.id,
            other => panic!("no offer: {other:?}"),
        }
    }

    fn accept(&mut self, player: PlayerNo, trade: TradeId, gains: FieldId, gives: FieldId) -> OpId {
        let accept = TradeAction::Accept(trade, Some(gains), Some(gives));
        begin(&mut self.cluster, player, Operation::Trade(accept))
    }

    /// Has `from` offer the first field for the second, and starts the other player's acceptance.
    fn start_trade(&mut self, from: PlayerNo) -> (TradeId, OpId) {
        let [a, b] = self.fields;
        let trade = self.offer(from, a, b);
        (trade, self.accept(1 - from, trade, a, b))
    }

    /// Runs such a trade, and asserts that it commits.
    fn must_trade(&mut self, from: PlayerNo) -> TradeId {
        let (trade, op) = self.start_trade(from);
        assert!(is_traded(&result(&mut self.cluster, 1 - from, op, 5)));
        trade
    }

    /// The state of a trade, as one of its players reads it; `None` if the read is unavailable.
    fn state(&mut self, player: PlayerNo, trade: TradeId, level: Level, node: Option<NodeId>) -> Option<TradeState> {
        let read = Operation::Read(Read::Trades(name(&self.cluster, player)), level, node);
        let op = begin(&mut self.cluster, player, read);
        match result(&mut self.cluster, player, op, 20) {
            Ok(Success::Trades { trades, .. }) => {
                Some(trades.iter().find(|known| known.offer.id == trade).expect("it is remembered").state)
            }
            Err(Failure::Unavailable { .. }) => None,
            other => panic!("{other:?}"),
        }
    }

    /// Who owns the two fields, as the leaders say.
    fn owners(&mut self) -> [PlayerNo; 2] {
        self.fields.map(|field| {
            let read = read(&mut self.cluster, 0, field, Level::Strong, None);
            let owner = owner(result(&mut self.cluster, 0, read, 20));
            usize::from(owner == Some(name(&self.cluster, 1)))
        })
    }
}

fn register(cluster: &mut Cluster, player: PlayerNo) {
    let op = begin(cluster, player, Operation::Command(Command::Register));
    result(cluster, player, op, 5).expect("a wallet");
}

/// Transfers the leadership of `shard` to `node`.
pub fn lead(cluster: &mut Cluster, shard: ShardId, node: NodeId) {
    let leads = |cluster: &Cluster| cluster.leader(shard) == Some(node);
    for _ in 0..20 {
        if let Some(leader) = cluster.leader(shard).filter(|leader| *leader != node) {
            cluster.ask_for(leader, shard, Change::Lead(node));
        }
        if cluster.run_until(SECOND, leads) {
            return;
        }
    }
    fail(cluster, &format!("{node} does not lead {shard}"));
}

fn is_traded(result: &Result<Success, Failure>) -> bool {
    matches!(result, Ok(Success::Settled { outcome: Outcome::Trade(trade), .. }) if trade.state == TradeState::Done)
}

#[test]
fn of_two_conflicting_trades_at_most_one_commits() {
    let mut market = Market::new(3);
    let [a, b] = market.fields;
    let (to_b, to_a) = (market.offer(0, a, b), market.offer(1, b, a));
    let accepted = [(1, market.accept(1, to_b, a, b)), (0, market.accept(0, to_a, b, a))];
    let traded = accepted.map(|(player, op)| is_traded(&result(&mut market.cluster, player, op, 5)));
    let expected = if traded.contains(&true) { [1, 0] } else { [0, 1] };
    assert!(traded != [true, true] && market.owners() == expected, "{traded:?}");
    recover_and_check(&mut market.cluster);
}

#[test]
fn a_trade_is_atomic_when_leaders_die_at_any_moment() {
    let mut market = Market::new(5);
    let (mut owners, mut traded) = ([0, 1], 0);
    for moment in 0..60 {
        // The owner of the first field offers it.
        let from = owners[0];
        let (trade, op) = market.start_trade(from);
        market.cluster.run_for(moment / 3 * MS / 2);
        let of_field = shard_of(&market.cluster, market.fields[usize::from(moment % 2 == 0)]);
        let shards = [
            vec![wallet_of(&market.cluster, 1 - from)],
            vec![of_field],
            vec![wallet_of(&market.cluster, from), of_field],
        ];
        let mut leaders: Vec<NodeId> = shards[usize::try_from(moment % 3).expect("below 3")]
            .iter()
            .filter_map(|shard| market.cluster.leader(*shard))
            .collect();
        leaders.dedup();
        crash_all(&mut market.cluster, leaders.clone());
        market.cluster.run_for(3 * SECOND);
        start_all(&mut market.cluster, leaders);
        let outcome = result(&mut market.cluster, 1 - from, op, 30);
        if is_traded(&outcome) {
            let shown = market.state(1 - from, trade, Level::Strong, None);
            assert!(shown.is_none_or(|shown| shown == TradeState::Done), "moment {moment}: {shown:?}, and it was done");
        }
        market.cluster.run_for(2 * SECOND);
        let now = market.owners();
        assert!(now == [0, 1] || now == [1, 0], "moment {moment}: part of a trade: {now:?}, and {outcome:?}");
        assert!(!is_traded(&outcome) || now != owners, "moment {moment}: it was said to be done");
        traded += usize::from(now != owners);
        owners = now;
    }
    assert!(traded > 30, "only {traded} of 60 trades took place");
    recover_and_check(&mut market.cluster);
}

#[test]
fn a_trade_commits_when_its_shards_split_or_merge_at_any_moment() {
    let mut market = Market::new(3);
    let [a, b] = market.fields;
    let (mut from, mut during, mut claimed) = (0, 0, 0);
    // How long it takes from the order until a shard is split, and until it is merged.
    let mut takes = [Micros(0); 2];
    for moment in 0..62 {
        let trade = market.offer(from, a, b);
        let cluster = &mut market.cluster;
        // Align with the controller's next round, on which that delay depends.
        cluster.run_for(SECOND - Micros(cluster.now().micros() % SECOND.0));
        let place = match moment / 2 % 3 {
            0 => bucket_of(a),
            1 => Bucket::of_player(SEED, &name(cluster, 0)),
            _ => Bucket::of_player(SEED, &name(cluster, 1)),
        };
        let map = cluster.map();
        let ends = map.shards().iter().find_map(|info| Some((map.left_neighbour(info.shard)?, info.shard)));
        let (ask, kind) = match ends {
            Some((whole, child)) => (DirectoryAsk::Merge(whole, child), 1),
            None => (DirectoryAsk::Split(map.shard_of(place).shard), 0),
        };
        let (shards, ordered) = (map.shards().len(), cluster.now());
        let is_resharded = |cluster: &Cluster| cluster.map().shards().len() != shards;
        order(cluster, ask);
        if takes[kind] == Micros(0) {
            assert!(cluster.run_until(20 * SECOND, is_resharded), "the order had no effect");
            takes[kind] = cluster.now().since(ordered);
        } else {
            let at = ordered.plus(takes[kind] + moment / 2 * MS - 20 * MS);
            // The first orders may have taken longer than the later ones.
            if cluster.run_until(at.since(cluster.now()), is_resharded) {
                takes[kind] = cluster.now().since(ordered);
                cluster.run_for(at.since(cluster.now()));
            }
        }
        let still = !is_resharded(cluster);
        let op = market.accept(1 - from, trade, a, b);
        let cluster = &mut market.cluster;
        let storm: Vec<OpId> = (0..5)
            .map(|nth| {
                let nth = claimed + nth;
                let field = cluster.pools()[nth % SHARDS as usize].field(101 + nth / SHARDS as usize);
                claim(cluster, from, field.expect("there are enough"))
            })
            .collect();
        claimed += storm.len();
        let outcome = result(cluster, 1 - from, op, 20);
        assert!(is_traded(&outcome), "moment {moment}: {outcome:?}");
        during += usize::from(still && cluster.map().shards().len() != shards);
        for op in storm {
            let result = result(cluster, from, op, 20);
            assert!(is_claimed(&result), "moment {moment}: {result:?}");
        }
        from = 1 - from;
        assert_eq!(market.owners(), [from, 1 - from], "moment {moment}");
        assert!(market.cluster.run_until(20 * SECOND, is_resharded), "moment {moment}: the order had no effect");
    }
    assert!(during >= 5, "only {during} trades were under way when a shard was split or merged");
    recover_and_check(&mut market.cluster);
}

#[test]
fn no_read_sees_part_of_a_trade_after_a_participants_failover() {
    let mut market = Market::new(5);
    let b = market.fields[1];
    let (mut from, mut new) = (0, 0);
    for moment in 0..40 {
        let (_, op) = market.start_trade(from);
        market.cluster.run_for(moment * MS / 4);
        let place = shard_of(&market.cluster, b);
        let leader = market.cluster.leader(place).expect("there is one");
        market.cluster.crash(leader);
        // The next leader may get the read before it learns the trade's outcome.
        let next = |cluster: &Cluster| cluster.leader(place).is_some_and(|node| node != leader);
        assert!(market.cluster.run_until(5 * SECOND, next), "moment {moment}: there is no leader");
        let [of_a, of_b] = market.owners();
        assert!(of_a == from || of_b == from, "moment {moment}: {of_a} owns both fields");
        new += usize::from(of_a != from);
        market.cluster.run_for(3 * SECOND);
        market.cluster.start(leader);
        assert!(is_traded(&result(&mut market.cluster, 1 - from, op, 30)), "moment {moment}");
        market.cluster.run_for(2 * SECOND);
        from = 1 - from;
        assert_eq!(market.owners(), [from, 1 - from], "moment {moment}");
    }
    assert!(new > 5, "only {new} trades were seen at once");
    recover_and_check(&mut market.cluster);
}

#[test]
fn a_view_of_several_shards_sees_a_trade_atomically() {
    let (mut market, rect) = Market::side_by_side();
    let [a, b] = market.fields;
    let (mut from, mut new) = (0, 0);
    for moment in 0..300 {
        let (_, op) = market.start_trade(from);
        market.cluster.run_for(moment % 100 * MS / 4);
        let look = Operation::Read(Read::View(rect), Level::Strong, None);
        let look = begin(&mut market.cluster, from, look);
        let Ok(Success::View { fields, .. }) = result(&mut market.cluster, from, look, 20) else { panic!("no view") };
        let shown = fields.unpack();
        let owner = |field| shown.iter().find(|view| view.field == field).and_then(|view| view.owner);
        let players = [from, 1 - from].map(|player| Some(name(&market.cluster, player)));
        let owners = [owner(a), owner(b)];
        assert!(owners[0] != owners[1], "moment {moment}: part of a trade: {owners:?}");
        new += u32::from(owners[0] == players[1]);
        assert!(is_traded(&result(&mut market.cluster, 1 - from, op, 20)), "moment {moment}");
        from = 1 - from;
    }
    assert!((30..270).contains(&new), "the trade was shown {new} times");
    recover_and_check(&mut market.cluster);
}

/// Seven nodes and an offer of the first player. Two nodes are dead by now, so the shard with the second field has no quorum; those with the
/// wallets and with the first field go on.
fn without_a_quorum() -> (Market, TradeId, [NodeId; 2]) {
    let mut market = Market::new(7);
    let [a, b] = market.fields;
    let trade = market.offer(0, a, b);
    let cluster = &mut market.cluster;
    let quorum = |shard| configuration(cluster, shard).quorum;
    let alive = [wallet_of(cluster, 0), wallet_of(cluster, 1), shard_of(cluster, a)].map(quorum);
    let voters = quorum(shard_of(cluster, b)).voters().to_vec();
    let pairs = [[0, 1], [0, 2], [1, 2]].map(|pair| pair.map(|nth| voters[nth]));
    let go_on =
        |dead: &[NodeId; 2]| alive.iter().all(|quorum| quorum.accept_quorum_where(|node| !dead.contains(&node)));
    let dead = pairs.into_iter().find(go_on).expect("the others are elsewhere");
    crash_all(cluster, dead);
    cluster.run_for(3 * SECOND);
    (market, trade, dead)
}

#[test]
fn a_participant_without_a_quorum_aborts_the_trade_and_blocks_no_field() {
    let (mut market, trade, dead) = without_a_quorum();
    let [a, b] = market.fields;
    let op = market.accept(1, trade, a, b);
    let heard = result(&mut market.cluster, 1, op, 20);
    let Ok(Success::Command { outcome: Outcome::Rejected(rejection), .. }) = heard else { panic!("{heard:?}") };
    assert_eq!(rejection, Rejection::Unanswered { trade });
    market.cluster.run_for(SECOND);
    let cluster = &mut market.cluster;
    for minute in 0..20 {
        // The field is usable again, because its intent was aborted.
        let price = Command::Offer { field: a, price: Some(Acorns(minute)) };
        let op = begin(cluster, 0, Operation::Command(price));
        let offered = result(cluster, 0, op, 5);
        assert!(matches!(offered, Ok(Success::Command { outcome: Outcome::Done { .. }, .. })), "{offered:?}");
        cluster.run_for(60 * SECOND);
    }
    start_all(cluster, dead);
    cluster.run_for(10 * SECOND);
    assert_eq!(market.owners(), [0, 1], "the trade was aborted");
    // The aborted trade has left no intent behind.
    market.must_trade(0);
    recover_and_check(&mut market.cluster);
}

#[test]
fn a_trade_stays_in_doubt_after_a_coordinator_change_while_a_participant_has_no_quorum() {
    let (mut market, trade, dead) = without_a_quorum();
    let [a, b] = market.fields;
    let home = wallet_of(&market.cluster, 1);
    let op = market.accept(1, trade, a, b);
    let cluster = &mut market.cluster;
    cluster.run_for(SECOND);
    // The next leader cannot know whether this one has already reported a commit, so it must not abort.
    let leader = cluster.leader(home).expect("there is one");
    let voters = voters(cluster, home);
    let next = voters.into_iter().find(|node| *node != leader && !dead.contains(node)).expect("there are three");
    cluster.ask_for(leader, home, Change::Lead(next));
    assert!(cluster.run_until(5 * SECOND, |cluster| cluster.leader(home) == Some(next)), "{next} does not lead");
    let unknown = result(cluster, 1, op, 60);
    assert!(matches!(unknown, Err(Failure::Unavailable { .. })), "{unknown:?}");
    let look = read(cluster, 0, a, Level::Strong, None);
    let held_up = result(cluster, 0, look, 60);
    assert!(matches!(held_up, Err(Failure::Unavailable { reason: Reason::BeingTraded, .. })), "{held_up:?}");
    let look = read(cluster, 0, a, Level::Session, None);
    let before = name(cluster, 0);
    assert_eq!(owner(result(cluster, 0, look, 5)), Some(before));
    start_all(cluster, dead);
    cluster.run_for(10 * SECOND);
    assert_eq!(market.owners(), [1, 0], "no participant refused, so the trade commits");
    recover_and_check(&mut market.cluster);
}

#[test]
fn session_reads_at_every_replica_reflect_an_accepted_trade() {
    let mut market = Market::new(3);
    let [a, b] = market.fields;
    for (from, owners) in [(0, [1, 0]), (1, [0, 1])] {
        let trade = market.must_trade(from);
        let mut shown = 0;
        for node in [N1, N2, N3] {
            for (field, expected) in [(a, owners[0]), (b, owners[1])] {
                let read = Operation::Read(Read::Field(field), Level::Session, Some(node));
                let op = begin(&mut market.cluster, 1 - from, read);
                match result(&mut market.cluster, 1 - from, op, 5) {
                    Ok(Success::Field { field, .. }) => {
                        assert_eq!(field.owner, Some(name(&market.cluster, expected)));
                        shown += 1;
                    }
                    Err(Failure::Unavailable { .. }) => {}
                    other => panic!("{other:?}"),
                }
            }
        }
        assert!(shown > 0, "no read was answered");
        let states = [N1, N2, N3].map(|node| market.state(1 - from, trade, Level::Session, Some(node)));
        assert!(states.iter().flatten().all(|state| *state == TradeState::Done), "{states:?}");
    }
    recover_and_check(&mut market.cluster);
}

#[test]
fn the_new_owner_can_use_a_traded_field_immediately() {
    let mut market = Market::new(3);
    let a = market.fields[0];
    for from in [0, 1, 0, 1, 0, 1] {
        market.must_trade(from);
        let asks = [(1 - from, true), (from, false)].map(|(player, is_owner)| {
            let price = Command::Offer { field: a, price: Some(Acorns(3)) };
            (player, is_owner, begin(&mut market.cluster, player, Operation::Command(price)))
        });
        for (player, is_owner, op) in asks {
            let Ok(Success::Command { outcome, .. }) = result(&mut market.cluster, player, op, 5) else {
                panic!("no answer")
            };
            let refused = matches!(outcome, Outcome::Rejected(Rejection::NotOwner { .. }));
            assert!(refused != is_owner && matches!(outcome, Outcome::Done { .. }) == is_owner, "{outcome:?}");
        }
    }
    recover_and_check(&mut market.cluster);
}

#[test]
fn a_trade_waits_for_the_previous_trades_intents_after_a_failover() {
    let mut market = Market::new(5);
    let b = market.fields[1];
    for from in [0, 1].repeat(10) {
        market.must_trade(from);
        // The shard cannot resolve its intent until it has a new leader.
        let leader = market.cluster.leader(shard_of(&market.cluster, b)).expect("there is one");
        market.cluster.crash(leader);
        let (_, op) = market.start_trade(1 - from);
        let heard = result(&mut market.cluster, from, op, 20);
        assert!(is_traded(&heard), "{heard:?}");
        market.cluster.start(leader);
        market.cluster.run_for(3 * SECOND);
        market.must_trade(from);
    }
    recover_and_check(&mut market.cluster);
}

#[test]
fn two_deadlocked_trades_both_abort_even_if_their_leaders_change() {
    for changes in [false, true] {
        let mut cluster = managed_cluster_of(Plan::quiet(7, 3, 3, SHARDS).with(|plan| plan.workload.players = 4));
        for player in 0..4 {
            register(&mut cluster, player);
        }
        let homes = [0, 1, 2, 3].map(|player| wallet_of(&cluster, player));
        let other = (1..4).find(|other| homes[*other] != homes[0]).expect("there are eight shards");
        let agent = (1..4).find(|agent| *agent != other).expect("there are four players");
        let lands = (0..SHARDS as usize).filter(|nth| !homes.contains(&shard(*nth))).collect::<Vec<_>>();
        // Each accepting player's own field is prepared at once; the partition keeps the other prepare back until the second trade has done
        // the same.
        let sides = [(0, lands[0], N1), (other, lands[1], N2)].map(|(player, land, node)| {
            let field = cluster.pools()[land].field(100).expect("there are enough");
            must_claim(&mut cluster, player, field);
            for shard in [homes[player], shard(land)] {
                lead(&mut cluster, shard, node);
            }
            // Lets the client learn the new leader before the partition.
            register(&mut cluster, player);
            (player, field)
        });
        let mut market = Market { cluster, fields: sides.map(|(_, field)| field) };
        // Each of the two is offered the other's field.
        let trades = [(sides[0], sides[1].1), (sides[1], sides[0].1)]
            .map(|((player, has), gains)| (player, market.offer_to(agent, player, gains, has), has, gains));
        market.cluster.partition(&Partition::Star(N3));
        let accepted = trades.map(|(player, trade, has, gains)| (player, market.accept(player, trade, gains, has)));
        market.cluster.run_for(500 * MS);
        market.cluster.heal();
        market.cluster.run_for(500 * MS);
        let heard = accepted.map(|(player, op)| market.cluster.result(player, op).cloned());
        assert_eq!(heard, [None, None], "they wait for each other");
        if changes {
            for (player, _) in sides {
                lead(&mut market.cluster, homes[player], N3);
            }
        }
        for (player, op) in accepted {
            let heard = result(&mut market.cluster, player, op, 4);
            assert!(matches!(heard, Ok(Success::Command { outcome: Outcome::Rejected(_), .. })), "{heard:?}");
        }
        for (player, field) in sides {
            let read = read(&mut market.cluster, player, field, Level::Strong, None);
            assert_eq!(owner(result(&mut market.cluster, player, read, 5)), Some(name(&market.cluster, player)));
        }
        recover_and_check(&mut market.cluster);
    }
}

#[test]
fn a_trade_takes_two_consecutive_consensus_rounds() {
    let mut market = Market::new(3);
    let [a, b] = market.fields;
    let (mut claims, mut trades) = (Vec::new(), Vec::new());
    for nth in 0..15 {
        let field = market.cluster.pools()[nth % SHARDS as usize].field(101 + nth).expect("there are enough");
        let start = market.cluster.now();
        must_claim(&mut market.cluster, 0, field);
        claims.push(market.cluster.now().since(start));
        let from = nth % 2;
        let trade = market.offer(from, a, b);
        let start = market.cluster.now();
        let op = market.accept(1 - from, trade, a, b);
        assert!(is_traded(&result(&mut market.cluster, 1 - from, op, 5)));
        trades.push(market.cluster.now().since(start));
    }
    let [claim, trade] = [claims, trades].map(|mut times| {
        times.sort_unstable();
        times[times.len() / 2]
    });
    assert!(2 * trade < 5 * claim, "a claim takes {claim:?}, and a trade {trade:?}");
}

#[test]
fn a_crop_that_lapsed_before_the_offer_is_no_loss_to_the_trade() {
    let commons = Some(CommonsPlan { lapses_after_h: 1 });
    let cluster = managed_cluster_of(quiet(7, 3, 3, 1).with(|plan| plan.features.commons = commons));
    let [fields, camps] = [6_400, 6_401].map(|y| [6_400, 6_437].map(|x| FieldId::new(x, y).unwrap()));
    let mut market = Market { cluster, fields };
    let settle = |cluster: &mut Cluster, player: PlayerNo| {
        must_do(cluster, player, Operation::Command(Command::build(camps[player], CAMP, Acorns(1))));
        must_claim(cluster, player, fields[player]);
    };
    register(&mut market.cluster, 0);
    register(&mut market.cluster, 1);

    settle(&mut market.cluster, 0);
    must_do(&mut market.cluster, 0, Operation::Command(Command::Plant { field: fields[0], crop: CropId(0) }));
    for _ in 0..3 {
        market.cluster.skip_hour();
        market.cluster.run_for(2 * SECOND);
    }
    assert_eq!(market.cluster.oracle().stats().lapsed_fields, 2);

    // A player may offer a field before owning it.
    let trade = market.offer(0, fields[0], fields[1]);
    settle(&mut market.cluster, 0);
    settle(&mut market.cluster, 1);
    let op = market.accept(1, trade, fields[0], fields[1]);

    assert!(is_traded(&result(&mut market.cluster, 1, op, 5)));
    recover_and_check(&mut market.cluster);
}

#[test]
fn players_trade_again_after_their_rows_were_evicted_and_their_tombstones_have_expired() {
    let cluster = managed_cluster_of(Plan::quiet(7, 3, 3, SHARDS).with(|plan| {
        plan.workload.players = 2;
        plan.settings.memory_bytes = 1;
    }));
    let fields = [0, 1].map(|nth| cluster.pools()[nth].field(100).unwrap());
    let mut market = Market::with(cluster, fields);
    market.must_trade(0);

    for _ in 0..9 * 24 {
        market.cluster.skip_hour();
        market.cluster.run_for(200 * MS);
    }
    let trade = market.offer(0, fields[1], fields[0]);
    let op = market.accept(1, trade, fields[1], fields[0]);
    assert!(is_traded(&result(&mut market.cluster, 1, op, 5)));
    assert!(market.cluster.stats().row_loads > 0);
    recover_and_check(&mut market.cluster);
}

#[test]
fn trade_between_leaders_that_do_not_hear_each_other_commits_within_two_seconds() {
    for flaps in [false, true] {
        let mut market = Market::new(3);
        let cluster = &mut market.cluster;
        let (wallets, fields) =
            ([0, 1].map(|player| wallet_of(cluster, player)), market.fields.map(|field| shard_of(cluster, field)));
        for (shard, node) in
            wallets.into_iter().map(|shard| (shard, N2)).chain(fields.into_iter().map(|shard| (shard, N3)))
        {
            lead(cluster, shard, node);
        }
        for _ in 0..if flaps { 2 } else { 0 } {
            cluster.partition(&Partition::Star(N1));
            cluster.run_for(2 * SECOND);
            cluster.heal();
            cluster.run_for(2 * SECOND);
        }
        cluster.partition(&Partition::Star(N1));
        cluster.run_for(if flaps { MS } else { 2 * SECOND });

        let begin = cluster.now();
        market.must_trade(0);
        let took = market.cluster.now().since(begin);
        assert!(took < 2 * SECOND, "the offer and its acceptance took {took:?}");
        assert_eq!(market.owners(), [1, 0]);
        recover_and_check(&mut market.cluster);
    }
}
