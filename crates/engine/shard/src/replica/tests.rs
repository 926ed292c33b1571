//! A replica's proposals, checkpoints, merges and transactions.

use super::reconfiguration::Incarnations;
use super::*;
use crate::clock::Mono;
use crate::game::LazyPage;
use crate::game::{EstateReport, PageError};
use crate::log::proposals::MAX_QUEUED;
use crate::log::{Batch, Item};
use crate::refusals::OVERLOADED;
use crate::state::machine::MAX_LOADS;
use crate::state::{ChildShard, FrozenShard, Restored, State};
use crate::tests::{
    ALL, ME, N2, Pair, SEED, Solo, ack, answers, claimable, envelope, named, no_healthy_leader, origin, register,
};
use bytes::Bytes;
use intershard::{Chore, Errand, Report};
use land::PageKey;
use paxos::Ballot;
use std::collections::BTreeSet;
use wire::{AnswerBody, ClientId, Envelope, Level, Query, Receipt, Refusal, RequestNo, Ticket};
use world::{
    Acorns, Bargain, Bucket, CharacterId, ChunkId, Command, FeatureLevel, FieldId, Goods, PlayerName, Rect, TradeId,
};

#[test]
fn an_unreadable_batch_is_reported_once_and_halts_apply() {
    let value = |bytes: &'static [u8]| (Ballot::ZERO, Value::Command(Bytes::from_static(bytes)));
    let noop = (Ballot::ZERO, Value::Noop);
    let entries = [noop.clone(), value(b"of tomorrow"), noop].into_iter().enumerate();
    let entries = entries.map(|(nth, entry)| (Slot(nth as u64 + 1), entry)).collect();
    let mut solo = Solo::new(ALL, Recovered { chosen: Slot(3), entries, ..Recovered::fresh() });
    solo.run();
    solo.run();
    let reported: Vec<_> = solo.effects.iter().filter(|effect| matches!(effect, Effect::Unreadable { .. })).collect();
    assert!(matches!(reported[..], [Effect::Unreadable { slot: Slot(2), .. }]), "{reported:?}");
    assert_eq!(solo.replica.applied(), Slot(1));
}

#[test]
fn a_retried_estate_report_is_proposed_once() {
    let mut solo = Solo::leading();
    solo.cluster = FeatureLevel::FOURTH;
    solo.run();
    let sender = (N2, ShardId(1));
    let chunk = FieldId::new(0, 0).unwrap().chunk();
    let report = EstateReport { chunk, player: named("scrat"), fields: 1, version: 1 };
    let later = EstateReport { version: 2, ..report };

    for report in [report, report, later, report, later] {
        solo.replica.handle_shard_message(ShardMessage::Estates { sender, reports: vec![report] });
    }
    solo.replica.end_deferral();
    solo.run();

    let proposed = solo.effects.iter().rfind(|effect| matches!(effect, Effect::Proposed { .. }));
    assert!(matches!(proposed, Some(Effect::Proposed { items: 2 })), "{proposed:?}");
    assert!(solo.replica.state().game().unwrap().has_indexed(&later));
}

#[test]
fn a_duplicate_ack_is_proposed_once() {
    let mut solo = Solo::leading();
    solo.harvest(named("scrat"));
    let Some(&ShardMessage::Payment { payment: pay, .. }) = solo.sent.first() else { panic!("{:?}", solo.sent) };
    let before = solo.chosen();
    solo.replica.handle_shard_message(ack(pay));
    solo.replica.handle_shard_message(ack(pay));
    solo.run();
    solo.wait(crate::Micros::from_ms(pacing::UNAWAITED_MS));
    let proposed = solo.effects.iter().rfind(|effect| matches!(effect, Effect::Proposed { .. }));
    assert!(matches!(proposed, Some(Effect::Proposed { items: 1 })), "{proposed:?}");
    assert_eq!(solo.chosen(), before.next());
    assert_eq!(solo.replica.state().game().unwrap().land().accounts().payments().next(), None);
}

#[test]
fn checkpoint_deltas_are_incremental_and_one_at_a_time() {
    let mut solo = Solo::leading();
    let initial = solo.replica.applied();
    assert!(solo.replica.bytes_since_delta() > 0);
    let delta = solo.replica.take_delta().unwrap();
    assert_eq!((delta.slot, solo.replica.bytes_since_delta(), solo.replica.checkpointed()), (initial, 0, Slot::ZERO));
    solo.command(named("scrat"), Command::Register);
    assert!(solo.replica.take_delta().is_none(), "one is being written");
    assert!(!solo.replica.begin_install(), "no snapshot is installed meanwhile");
    solo.replica.handle_checkpointed(initial);
    assert_eq!(solo.replica.checkpointed(), initial);
    assert!(solo.replica.begin_install());
    assert!(solo.replica.take_delta().is_none(), "a snapshot is being installed");
    solo.replica.end_install();
    let next = solo.replica.take_delta().unwrap();
    assert_eq!((next.slot, next.pages.is_empty()), (initial.next(), false));
    solo.replica.handle_checkpointed(initial);
    assert!(!solo.replica.begin_install(), "only the earlier delta is durable");
    solo.replica.handle_checkpointed(next.slot);
    assert!(solo.replica.take_delta().is_none(), "nothing is new");
}

#[test]
fn only_durable_cold_chunks_are_evicted() {
    let mut solo = Solo::leading();
    let scrat = named("scrat");
    let chunks: BTreeSet<ChunkId> = claimable().map(FieldId::chunk).collect();
    assert!(chunks.len() >= 3);
    for chunk in &chunks {
        let field = claimable().find(|field| field.chunk() == *chunk).unwrap();
        solo.claim(scrat, field);
    }
    let delta = solo.replica.take_delta().unwrap();
    assert_eq!(solo.replica.evict_cold(usize::MAX), 0, "what has changed is being written");
    solo.replica.handle_checkpointed(delta.slot);
    let left = solo.replica.evict_cold(usize::MAX) + solo.replica.evict_cold(usize::MAX);
    assert_eq!((left, solo.replica.chunk_bytes()), (chunks.len(), 0));
    // A stored chunk must have a page; a chunk that was never stored need not.
    let first = *chunks.first().unwrap();
    assert_eq!(solo.replica.handle_page(LazyPage::Chunk(first), None), Err(PageError::NotStored(first)));
    assert_eq!(solo.replica.handle_page(LazyPage::Chunk(ChunkId::new(99, 99).unwrap()), None), Ok(()));
}

#[test]
fn nothing_is_proposed_while_the_disk_is_behind() {
    let mut solo = Solo::leading();
    register(&mut solo.replica, 1, "scrat");
    solo.replica.step(Millis(1_000), false, &StepContext::at(Mono(0)), &mut usize::MAX.clone());
    assert!(solo.replica.has_queued() && solo.replica.paxos().in_flight() == 0);
    solo.run();
    assert!(!solo.replica.has_queued());
}

#[test]
fn truncation_keeps_slots_that_are_needed_or_not_checkpointed() {
    let mut solo = Solo::leading();
    for name in ["scrat", "sid", "manny"] {
        solo.command(named(name), Command::Register);
    }
    solo.replica.release(false, None);
    assert_eq!(solo.replica.released(), Slot::ZERO);
    let checkpointed = solo.checkpoint();
    solo.replica.release(true, Some(Slot(2)));
    assert_eq!(solo.replica.released(), Slot(2));
    solo.replica.release(false, Some(Slot(1)));
    assert_eq!(solo.replica.released(), Slot(2), "truncation never goes back");
    solo.replica.release(false, None);
    assert_eq!(solo.replica.released(), checkpointed);
}

#[test]
fn full_queues_refuse_the_excess_and_answer_the_rest() {
    let mut solo = Solo::leading();
    let (player, command) = (named("scrat"), Command::Register);
    for number in 1..=MAX_QUEUED as u64 + 1 {
        let (client, floor, deadline) = (ClientId(u128::from(number)), RequestNo(1), Millis(100_000));
        let envelope =
            Envelope::Command(Ticket { client, number: RequestNo(1), floor, deadline, player }, command.clone());
        solo.replica.handle_write(Millis(0), origin(number), envelope);
    }
    assert_eq!((solo.replica.queued(), solo.replica.waiting()), (MAX_QUEUED, MAX_QUEUED));
    solo.run();
    let refused = AnswerBody::Refused(OVERLOADED);
    assert_eq!(solo.answers()[0], (MAX_QUEUED as u64 + 1, &refused));
    let done = solo.answers().into_iter().skip(1).map(|(id, _)| id);
    assert!(done.eq(1..=MAX_QUEUED as u64), "in the order of arrival");
    assert_eq!(solo.replica.batches(), (17, MAX_QUEUED as u64 + 1), "16 full batches and the genesis");
    solo.effects.clear();
    let (most, all) = (16_384_u64, 16_384_usize);
    for id in 1..=most + 1 {
        solo.replica.handle_read(Mono(0), origin(id), Query::Player(player), Level::Eventual, Slot::ZERO);
    }
    assert_eq!((solo.replica.waiting_reads(), solo.replica.waiting()), (all, all));
    let mut budget = 100;
    solo.replica.step(Millis(1_000), true, &StepContext::at(Mono(0)), &mut budget);
    assert_eq!((budget, solo.replica.waiting_reads()), (0, all - 100));
    assert!(solo.replica.is_over_read_budget());
    solo.run();
    assert!(!solo.replica.is_over_read_budget() && solo.replica.waiting_reads() == 0);
    assert_eq!(solo.answers()[0], (most + 1, &refused));
    assert!(solo.answers().into_iter().skip(1).map(|(id, _)| id).eq(1..=most));
}

#[test]
fn the_report_matches_the_replica() {
    let mut solo = Solo::leading();
    let scrat: PlayerName = "scrat".parse().unwrap();
    for field in claimable().take(3) {
        solo.claim(scrat, field);
    }
    let checkpointed = solo.checkpoint();
    solo.command(scrat, Command::Register);
    let report = solo.replica.report();
    let applied = solo.replica.applied();
    assert_eq!(applied, checkpointed.next());
    assert_eq!((report.shard, report.buckets, report.leader), (ShardId(1), (0, u16::MAX), Some(ME)));
    assert_eq!((report.chosen, report.applied, report.checkpointed), (applied, applied, checkpointed));
    assert_eq!((report.fields, report.configuration, report.voters, report.standbys), (3, 0, vec![ME], vec![]));
    assert_eq!((solo.replica.me(), report.ballot), (ME, solo.replica.paxos().promised()));
    assert_eq!(solo.replica.chunk_bytes(), solo.replica.state().game().unwrap().land().parts().chunks.resident_bytes());
}

#[test]
fn a_full_window_makes_the_next_batch_larger() {
    let mut pair = Pair::led();
    let initial = pair.replicas[0].batches();
    for id in 1..=40 {
        register(&mut pair.replicas[0], id, "scrat");
        pair.step(0, Mono(0));
    }
    assert_eq!((pair.replicas[0].batches(), pair.replicas[0].queued()), ((initial.0 + 32, initial.1 + 32), 8));
    pair.run();
    assert_eq!(pair.replicas[0].batches(), (initial.0 + 33, initial.1 + 40));
    assert!(pair.answers().iter().map(|(id, _)| *id).eq(1..=40));
}

/// A pair that holds the buckets from `first` on, at feature level 2.
fn levelled(first: Bucket) -> Pair {
    let mut pair = Pair::led_of((first, Bucket(u16::MAX)));
    pair.step_with(0, &StepContext { cluster: FeatureLevel::SECOND, ..StepContext::at(Mono(0)) });
    pair.run();
    pair
}

#[test]
fn unchosen_bytes_fit_into_one_message() {
    let mut pair = levelled(Bucket(0));
    let fields = |y| (0..32).map(|x| FieldId::new(900_000 + x, y).unwrap()).collect();
    let [gives, wants] = [1, 2].map(|y| Goods { fields: fields(y), acorns: Acorns::ZERO });
    let (with, player) = ("sid".parse().unwrap(), "scrat".parse().unwrap());
    let offer = Bargain::Offer { with, gives, wants, for_ms: 1_000 };
    for id in 1..=16 * 1_024 {
        let (client, number, deadline) = (ClientId(5), RequestNo(id), Millis(9_000));
        let ticket = Ticket { client, number, floor: number, deadline, player };
        pair.replicas[0].handle_write(Millis(0), origin(id), Envelope::Command(ticket, offer.clone().into()));
    }
    for _ in 0..16 {
        pair.step(0, Mono(0));
    }
    let open = pair.replicas[0].paxos().open_bytes();
    assert!(pair.replicas[0].has_queued() && (4 << 20..5 << 20).contains(&open), "{open} bytes");
    pair.run();
    assert!(!pair.replicas[0].has_queued());
}

#[test]
fn commands_behind_a_freeze_are_redirected_at_once() {
    let mut pair = levelled(Bucket(1));
    let freeze = wire::peer::ShardChange::Freeze;
    pair.replicas[0].handle_change(None, freeze, &Incarnations::new(), &|_| true, Mono(0));
    pair.step(0, Mono(0));
    assert!(pair.deliver());
    pair.step(1, Mono(0));
    register(&mut pair.replicas[0], 7, "scrat");
    pair.step(0, Mono(0));
    assert!(pair.deliver() && pair.answers().is_empty());
    pair.step(0, Mono(0));
    assert!(matches!(pair.answers()[..], [(7, AnswerBody::Refused(Refusal::Moved { .. }))]), "{:?}", pair.answers());
}

#[test]
fn commands_are_redirected_to_the_right_leader_and_shard() {
    let mut pair = Pair::led();
    assert!(!pair.replicas[0].wants_flush(&|_| true));
    register(&mut pair.replicas[0], 1, "scrat");
    pair.run();
    assert!(pair.replicas[0].wants_flush(&|_| true), "n2 lacks the commit watermark");
    register(&mut pair.replicas[1], 1, "scrat");
    pair.step(1, Mono(0));
    let refused = AnswerBody::Refused(Refusal::NotLeader { leader: Some(ME) });
    assert_eq!(answers(&pair.effects[1]), [(1, &refused)]);

    let middle = Bucket(u16::MAX / 2);
    let mut solo = Solo::leading_of((Bucket(0), middle));
    for here in [true, false] {
        let field = claimable().find(|field| (Bucket::of_chunk(SEED, field.chunk()) <= middle) == here).unwrap();
        solo.effects.clear();
        solo.claim(named("scrat"), field);
        let moved = matches!(solo.answers()[..], [(_, AnswerBody::Refused(Refusal::Moved { .. }))]);
        assert_eq!(moved, !here, "{:?}", solo.answers());
    }
}

#[test]
fn a_client_never_gets_the_outcome_of_another_leaders_batch() {
    let mut pair = Pair::led();
    register(&mut pair.replicas[0], 1, "scrat");
    pair.step(0, Mono(0));
    pair.drop_messages();
    let slot = pair.replicas[0].paxos().chosen().next();
    let mut write = envelope(1, named("scrat"), Command::Register);
    write.ticket_mut().unwrap().client = ClientId(2);
    let item = Item::Write(write);
    let others = Batch { time: Millis(1_000), items: vec![item] };
    // Before its next turn n1 is outbid, and learns what the next leader has decided.
    let ballot = Ballot { round: pair.replicas[0].paxos().promised().round + 1, node: N2 };
    let outbid = Message::Prepare { ballot, chosen: slot.prev(), released: None };
    let learn = Message::Learn { at: slot, values: vec![Value::Command(others.encode())], chosen: slot };
    for message in [outbid, learn] {
        pair.replicas[0].handle_peer(N2, 0, message, &mut no_healthy_leader);
    }
    pair.step(0, Mono(0));
    assert_eq!(pair.replicas[0].applied(), slot);
    assert_eq!(pair.answers(), [(1, &AnswerBody::Refused(Refusal::Deposed))]);
}

#[test]
fn chunk_loads_in_flight_are_limited() {
    let mut solo = Solo::leading();
    let scrat = named("scrat");
    let chunks = u32::try_from(MAX_LOADS).unwrap() + 1;
    for nth in 0..chunks {
        // The first claimable field of each chunk in the row, if there is one.
        let row = (nth * 64..nth * 64 + 64).map(|x| FieldId::new(x, 0).unwrap());
        for field in row {
            solo.claim(scrat, field);
            if solo.replica.state().game().unwrap().land().field(field).owner.is_some() {
                break;
            }
        }
    }
    solo.checkpoint();
    while solo.replica.evict_cold(usize::MAX) > 0 || solo.replica.chunk_bytes() > 0 {}
    solo.effects.clear();
    let rect = Rect::new(FieldId::new(0, 0).unwrap(), chunks * 64, 1).unwrap();
    solo.replica.handle_read(Mono(0), origin(1), Query::View(rect), Level::Eventual, Slot::ZERO);
    solo.run();
    let loads = solo.effects.iter().filter(|effect| matches!(effect, Effect::LoadPage(_))).count();
    assert_eq!((loads, solo.replica.waiting_reads()), (MAX_LOADS, 1));
}

#[test]
fn a_late_page_does_not_overwrite_newer_changes() {
    let mut solo = Solo::leading();
    let scrat = named("scrat");
    let [first, second]: [FieldId; 2] = claimable().take(2).collect::<Vec<_>>().try_into().unwrap();
    solo.claim(scrat, first);
    let chunk = first.chunk();
    let delta = solo.replica.take_delta().unwrap();
    let key = PageKey::Chunk(chunk).to_bytes();
    let page = delta.pages.iter().find(|(found, _)| *found == key).and_then(|(_, page)| page.clone());
    solo.claim(scrat, second);
    let page = page.unwrap();
    solo.replica.handle_page(LazyPage::Chunk(chunk), Some(&page)).unwrap();
    // A page requested before a snapshot replaced the state is ignored too.
    solo.replica.handle_page(LazyPage::Chunk(ChunkId::new(99, 99).unwrap()), Some(&page)).unwrap();
    let owner = |field| solo.replica.state().game().unwrap().land().field(field).owner;
    assert_eq!((owner(first), owner(second)), (Some(scrat), Some(scrat)));
}

#[test]
fn a_session_that_has_seen_a_merge_waits_for_it() {
    let solo = Solo::leading();
    assert_eq!(solo.replica.session_floor(Slot(5), &[]), Slot(5));
    let middle = ShardId::split_off(Bucket(9), 0);
    assert!(solo.replica.session_floor(Slot(5), &[middle]) > solo.replica.applied());
}

#[test]
fn the_state_tracks_log_time_range_and_configuration_slot() {
    let middle = u16::MAX / 2;
    let mut solo = Solo::leading_of((Bucket(0), Bucket(middle)));
    let state = solo.replica.state();
    assert_eq!((state.log_time(), state.since()), (Millis(1_000), Slot::ZERO));
    assert!(state.holds(Bucket(middle)) && !state.holds(Bucket(middle + 1)));
    let incarnations = [(N2, paxos::Incarnation(1))].into();
    solo.replica.handle_change(Some(origin(1)), wire::Change::Add(N2), &incarnations, &|_| true, Mono(0));
    solo.run();
    assert_eq!((solo.replica.state().since(), solo.answers().len()), (solo.chosen().prev(), 1));
}

#[test]
fn a_repeated_merge_is_ignored_after_a_new_split_at_the_same_bucket() {
    let mut solo = Solo::leading();
    solo.cluster = FeatureLevel::SECOND;
    solo.run();
    let split = |solo: &mut Solo| {
        let change = wire::peer::ShardChange::Split(Bucket(u16::MAX));
        solo.replica.handle_change(None, change, &Incarnations::new(), &|_| true, Mono(0));
        solo.run();
        solo.replica.take_children().pop().expect("it was split")
    };
    let ChildShard { shard, restored: Restored { slot, mut state }, .. } = split(&mut solo);
    assert!(solo.replica.may_absorb(shard));
    for id in 1..=MAX_QUEUED as u64 {
        register(&mut solo.replica, id, "scrat");
    }
    assert!(!solo.replica.may_absorb(shard), "it could not be proposed");
    solo.run();
    solo.replica.propose_merge(shard, slot);
    solo.run();
    assert_eq!(solo.replica.awaited_merge(), Some(shard));
    let delta = state.take_delta(slot);
    solo.replica.supply_frozen(FrozenShard { shard, state, delta });
    solo.run();
    assert_eq!((solo.replica.awaited_merge(), solo.replica.buckets().1), (None, Bucket(u16::MAX)));
    assert_ne!(split(&mut solo).shard, shard);
    // A lagging leader could propose the same merge again.
    solo.replica.propose_merge(shard, slot);
    solo.run();
    assert_eq!((solo.replica.awaited_merge(), solo.replica.applied()), (None, solo.chosen()));
}

#[test]
fn an_oversized_offer_is_refused_before_the_log() {
    let mut solo = Solo::leading();
    let fields = (0..33).map(|x| FieldId::new(x, 1).unwrap()).collect();
    let gives = Goods { fields, acorns: Acorns::ZERO };
    let offer = Bargain::Offer { with: "sid".parse().unwrap(), gives, wants: Goods::default(), for_ms: 1_000 };
    let (number, deadline, player) = (RequestNo(1), Millis(9_000), "scrat".parse().unwrap());
    let ticket = Ticket { client: ClientId(5), number, floor: number, deadline, player };
    solo.effects.clear();
    solo.replica.handle_write(Millis(0), origin(1), Envelope::Command(ticket, offer.into()));
    assert!(!solo.replica.has_queued());
    solo.run();
    assert!(matches!(solo.answers()[..], [(1, AnswerBody::Refused(Refusal::Invalid { .. }))]));
}

/// A shard that holds the whole world, where sid has accepted a field of scrat's.
struct Trade {
    solo: Solo,
    /// The errands and reports in flight.
    errands: Vec<Errand>,
    reports: Vec<(Report, Receipt)>,
}

impl Trade {
    fn new() -> Self {
        let mut solo = Solo::leading();
        solo.cluster = FeatureLevel::SECOND;
        solo.run();
        let [scrat, sid] = ["scrat", "sid"].map(|name| name.parse::<PlayerName>().unwrap());
        let field = claimable().next().unwrap();
        for (player, command) in [
            (scrat, Command::Register),
            (sid, Command::Register),
            (scrat, Command::Claim { field, character: CharacterId(0) }),
        ] {
            solo.command(player, command);
        }
        let mut trade = Self { solo, errands: Vec::new(), reports: Vec::new() };
        let gives = Goods { fields: vec![field], acorns: Acorns::ZERO };
        let offer = Bargain::Offer { with: sid, gives, wants: Goods::default(), for_ms: 50_000 };
        trade.bargain(1, scrat, offer);
        trade.run();
        trade.report();
        trade.solo.run();
        trade.bargain(2, sid, Bargain::Accept(TradeId { by: scrat, number: 1 }));
        trade
    }

    fn bargain(&mut self, number: u64, player: PlayerName, bargain: Bargain) {
        let (client, number, deadline) = (ClientId(5), RequestNo(number), Millis(9_000));
        let ticket = Ticket { client, number, floor: number, deadline, player };
        self.solo.replica.handle_write(Millis(0), origin(90 + number.0), Envelope::Command(ticket, bargain.into()));
        self.solo.run();
        self.collect();
    }

    fn collect(&mut self) {
        let Solo { replica, sent, .. } = &mut self.solo;
        sent.extend(std::iter::from_fn(|| replica.poll_shard_message()).map(|(_, message)| message));
        for sent in std::mem::take(sent) {
            match sent {
                ShardMessage::Errand { errand, .. } => self.errands.push(*errand),
                ShardMessage::Report { report, receipt } => self.reports.push((*report, receipt)),
                _ => {}
            }
        }
    }

    /// Delivers and applies the errands in flight.
    fn run(&mut self) {
        for errand in std::mem::take(&mut self.errands) {
            let message =
                ShardMessage::Errand { sender: (ME, ShardId(1)), errand: Box::new(errand), causes: Vec::new() };
            self.solo.replica.handle_shard_message(message);
        }
        self.solo.run();
        self.collect();
    }

    /// Delivers the reports. Nothing of them is in the log yet.
    fn report(&mut self) {
        for (report, receipt) in std::mem::take(&mut self.reports) {
            self.solo.replica.handle_shard_message(ShardMessage::Report { report: Box::new(report), receipt });
        }
        self.collect();
    }

    fn commits(&self) -> bool {
        self.errands.iter().any(|errand| matches!(errand.chore, Chore::Settle(.., true)))
    }
}

#[test]
fn only_the_leader_that_began_a_transaction_commits_early() {
    let mut trade = Trade::new();
    trade.run();
    trade.report();
    assert!(trade.commits());
    // A later leader cannot know whether the first has proposed an abort.
    let mut trade = Trade::new();
    trade.errands.clear();
    trade.solo.replica.resign();
    trade.solo.replica.campaign(&mut no_healthy_leader);
    trade.solo.run();
    trade.collect();
    trade.run();
    trade.report();
    assert!(!trade.commits());
    trade.solo.run();
    trade.collect();
    assert!(trade.commits(), "the votes are in the log");
}

#[test]
fn a_transaction_aborts_on_timeout_despite_a_late_vote() {
    let mut trade = Trade::new();
    trade.run();
    // One vote is late.
    let late = trade.reports.pop().unwrap();
    trade.report();
    for _ in 0..13 {
        trade.solo.replica.handle_retry(&|_| true);
    }
    trade.reports.push(late);
    trade.report();
    assert!(!trade.commits());
    trade.solo.run();
    trade.collect();
    assert!(!trade.commits() && trade.errands.iter().any(|errand| matches!(errand.chore, Chore::Settle(.., false))));
}

#[test]
fn land_lapses_in_a_shard_that_gets_no_requests() {
    let mut solo = Solo::leading();
    solo.cluster = FeatureLevel::THIRD;
    solo.run();
    let mut rules = crate::tests::rules();
    rules.version = 9;
    rules.mechanics.lapses_after_h = Some(2);
    solo.replica.adopt(Some(&rules));
    solo.claim(named("sid"), claimable().next().unwrap());
    let owned = |solo: &Solo| solo.replica.state().game().unwrap().land().parts().ownership.owned();
    assert_eq!(owned(&solo), 1);
    for _ in 0..8 {
        if owned(&solo) > 0 {
            solo.now = solo.replica.next_step(solo.now).expect("a timer");
            solo.run();
        }
    }
    assert_eq!((owned(&solo), solo.now.0 / 3_600_000_000), (0, 3));
}

#[test]
fn errands_to_a_silent_shard_are_retried_less_and_less_often() {
    let mut solo = Solo::leading();
    solo.cluster = world::FeatureLevel::NEWEST;
    solo.run();
    solo.command(named("sid"), Command::Register);
    solo.command(
        named("sid"),
        Command::Buy { field: FieldId::new(1, 1).unwrap(), at_most: Acorns::ZERO, version: None },
    );
    let retry = |solo: &mut Solo| {
        solo.sent.clear();
        solo.replica.handle_retry(&|_| true);
        solo.run();
        solo.sent.iter().filter(|message| matches!(message, crate::ShardMessage::Errand { .. })).count()
    };

    let retries: Vec<usize> = (0..400).map(|_| retry(&mut solo)).collect();
    assert_eq!(retries[..8], [1; 8], "a lost message is replaced at once");
    assert!((3..=4).contains(&retries[300..].iter().sum::<usize>()), "{retries:?}");
}

#[test]
fn a_round_of_retries_has_about_a_mebibyte_and_large_errands_do_not_delay_a_small_one() {
    use world::{CallAnswer, Change, Edit, Json};

    let mut solo = Solo::leading();
    solo.cluster = world::FeatureLevel::NEWEST;
    solo.run();
    let document = Json::parse(&format!("\"{}\"", "x".repeat(16_000))).unwrap();
    let change =
        Change::default().with_key("guild".parse().unwrap(), vec![Edit::write("board".parse().unwrap(), document)]);
    for player in ["giant", "sid"] {
        solo.command(named(player), Command::Register);
    }
    for _ in 0..200 {
        solo.command(named("giant"), Command::Call(Box::new(CallAnswer::Done(None, change.clone()))));
    }
    solo.command(
        named("sid"),
        Command::Buy { field: FieldId::new(1, 1).unwrap(), at_most: Acorns::ZERO, version: None },
    );

    solo.sent.clear();
    solo.replica.handle_retry(&|_| true);
    solo.run();
    let sender = |message: &crate::ShardMessage| match message {
        crate::ShardMessage::Errand { errand, .. } => Some(errand.id.player),
        _ => None,
    };
    let senders: Vec<_> = solo.sent.iter().filter_map(sender).collect();
    assert_eq!((senders[0], senders.len()), (named("sid"), 67));
}

#[test]
fn large_items_without_documents_end_a_batch_early() {
    let mut solo = Solo::leading();
    solo.cluster = world::FeatureLevel::NEWEST;
    solo.run();

    let before = solo.chosen();
    let long_name = named(&"x".repeat(32));
    let transfer = |x| intershard::Transfer { field: FieldId::new(x, 1).unwrap(), from: long_name, to: long_name };
    let chore = intershard::Chore::Appraise(transfer(0).field.chunk(), (0..64).map(transfer).collect());
    for number in 1..=1_000 {
        let id = world::ErrandId { player: long_name, number };
        let errand = intershard::Errand { id, floor: number, chore: chore.clone(), funds: Acorns::ZERO, cause: None };
        assert!(solo.replica.try_queue(Item::Errand(Box::new(errand)), crate::log::proposals::Waiter::Nobody));
    }
    solo.run();
    assert!(solo.chosen().0 - before.0 >= 16, "4.7 MB in one slot exceed the smallest segment of the log");
}

#[test]
fn leader_whose_snapshot_covers_its_own_batch_refuses_the_waiting_client() {
    let mut solo = Solo::leading();
    assert!(solo.replica.begin_install());
    solo.command(named("sid"), Command::Register);
    assert_eq!(solo.answers(), [], "the batch is chosen, and waits to be applied");

    solo.replica.install(NodeId(2), Restored { slot: solo.chosen(), state: State::default() });
    solo.run();
    assert_eq!(solo.answers(), [(1, &AnswerBody::Refused(Refusal::Deposed))]);
}
