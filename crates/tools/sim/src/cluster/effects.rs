//! Carries out the effects of a simulated node's turn, as the real driver does.

use super::audits::auditor_on;
use super::tool_calls::FIRST_TOOL;
use super::{Cluster, Event};
use crate::network::index;
use crate::sabotage::Sabotage;
use host::{Effect, Write};
use paxos::NodeId;
use wire::forwarding::ForwardMessage;
use wire::peer::{Frame, PeerMessage};
use wire::{Answer, AnswerBody, Refusal};

impl Cluster {
    pub(super) fn carry_out(&mut self, node: NodeId, effects: Vec<Effect>) {
        let (time, generation) = (self.now, self.machines[index(node)].generation());
        let (log_done, page_done) = (|| Event::LogDone(node, generation), || Event::PageDone(node, generation));
        let mut relayed = Vec::new();
        for effect in effects {
            let Self { machines, queue, random, stats, .. } = self;
            let machine = &mut machines[index(node)];
            match effect {
                Effect::Fail(error) => return self.oracle.report(time, "storage", error.to_string()),
                Effect::DiscardDisk(_) => return self.discard_disk(node),
                Effect::StoreFounding(founding) => {
                    if self.store_founding(node, founding) {
                        return;
                    }
                }
                Effect::Send(to, frame) | Effect::SendPart(to, frame) => {
                    relayed.extend(relayed_answers(&frame).cloned());
                    self.send(node, to, frame);
                }
                Effect::Truncate(shard, slot) => {
                    stats.releases += 1;
                    if let Err(error) = machine.disk_mut().release(shard, slot) {
                        self.oracle.report(time, "storage", error);
                    }
                }
                Effect::Write(write) => {
                    self.check_proposals(node, &write);
                    self.write(node, write);
                }
                Effect::SendAnswers => self.answer_clients(node, &relayed),
                Effect::ReadLog(read) => queue.schedule(machine.disk_mut().read(time, random, read), log_done()),
                Effect::LoadPage(shard, page) => {
                    queue.schedule(machine.disk_mut().load(time, random, shard, page), page_done());
                }
                Effect::ScanPages(shard, after) => {
                    queue.schedule(machine.disk_mut().scan(time, random, shard, after), page_done());
                }
                Effect::Checkpoint(shard, delta) => {
                    stats.pages += delta.pages.len() as u64;
                    queue.schedule(machine.disk_mut().checkpoint(time, random, shard, delta), page_done());
                }
                Effect::ReadPart(read) => queue.schedule(machine.disk_mut().read_part(time, random, read), page_done()),
                Effect::StagePart(part) => queue.schedule(machine.disk_mut().stage(time, random, part), page_done()),
                Effect::ReleaseSnapshot(shard) => {
                    stats.unpinned += 1;
                    queue.schedule(machine.disk_mut().unpin(time, random, shard), page_done());
                }
                Effect::StoreMemberships(memberships) => {
                    queue.schedule(machine.disk_mut().note_memberships(time, random, memberships), page_done());
                }
                Effect::StoreIncarnation(other, incarnation) => machine.meet(other, incarnation),
                Effect::StoreBoots(boots) => machine.store_peer_boots(boots),
                Effect::TrustDisk => {
                    machine.trust_disk();
                    stats.trusted += 1;
                }
                Effect::StoreLevels(levels) => self.keep_levels(node, levels),
                Effect::StoreRoster(roster) => {
                    if machine.store_roster(*roster) {
                        self.trace.note(time, || format!("{node}         ends: it was removed from the cluster"));
                        return self.kill(node);
                    }
                }
                Effect::StoreCheers(cheers) => {
                    queue.schedule(machine.disk().file_time(time, random), Event::OutboxDone(node, generation, cheers));
                }
                Effect::StoreAccess(records) => machine.store_access(records),
                Effect::TimersDue(bucket, time) => self.follow_alarm(bucket, time),
                Effect::Audit(sample) => self.audit(node, *sample),
                Effect::Diverged(shard, slot, other) => {
                    self.oracle.report(
                        time,
                        "same state",
                        format!("{node} differs from {other} after slot {slot} of shard {shard}"),
                    );
                }
                Effect::Proposed(items) => {
                    stats.batches += 1;
                    stats.items += items as u64;
                }
                // The simulator has no gateway, no clients of the first release and no audit log. A refused peer's connection stays open,
                // which tests that the host drops its frames.
                Effect::MapChanged | Effect::OrderApplied(..) | Effect::Disconnect(..) | Effect::DropReplicas(_) => {}
            }
        }
    }

    fn write(&mut self, node: NodeId, write: Write) {
        let (machine, id) = (&mut self.machines[index(node)], write.id);
        let generation = machine.generation();
        *if write.records.is_empty() { &mut self.stats.disk_tests } else { &mut self.stats.writes } += 1;
        self.trace.note(self.now, || format!("{node}         writes {} records (write {id})", write.records.len()));
        self.queue
            .schedule(machine.disk_mut().write(self.now, &mut self.random, write), Event::LogDone(node, generation));
        if self.plan.sabotage == Sabotage::EarlyDurability
            && let Some(host) = machine.host_mut()
        {
            host.handle_written(id);
            self.queue.schedule(self.now, Event::Turn(node, generation));
        }
    }

    /// `relayed` are the answers that have left in this turn's frames.
    fn answer_clients(&mut self, node: NodeId, relayed: &[Answer]) {
        // The oracle must see the applied slots before the answers that depend on them.
        self.observe(node);
        for answer in relayed {
            self.oracle.on_answer_relayed(self.now, &self.machines[index(node)], answer);
        }
        let machine = &mut self.machines[index(node)];
        let now = machine.now(self.now);
        let answers = machine.host_mut().map(|host| host.take_answers(now.mono)).unwrap_or_default();
        for (conn, answers) in answers {
            for answer in &answers {
                self.oracle.on_answer_sent(self.now, &self.machines[index(node)], answer);
                if let AnswerBody::Refused(refusal) = &answer.body {
                    match refusal {
                        Refusal::Overloaded { .. } => self.stats.overloaded += 1,
                        Refusal::TooFarAhead { .. } => self.stats.too_far_ahead += 1,
                        Refusal::TooStale { .. } => self.stats.too_stale += 1,
                        Refusal::Behind { .. } => self.stats.behind += 1,
                        Refusal::BeingTraded => self.stats.being_traded += 1,
                        Refusal::CannotChange { .. } => self.stats.cannot_change += 1,
                        Refusal::CatchingUp { .. } => self.stats.catching_up += 1,
                        Refusal::ChangeUnderWay => self.stats.change_under_way += 1,
                        Refusal::Deposed => self.stats.deposed += 1,
                        Refusal::NoQuorum { .. } => self.stats.no_quorum += 1,
                        Refusal::NotLeader { .. } | Refusal::LeaseExpired => self.stats.not_leader += 1,
                        Refusal::DiskFull => self.stats.disk_full += 1,
                        Refusal::Expired { .. } => self.stats.expired += 1,
                        Refusal::Forgotten => self.stats.forgotten += 1,
                        // Not counted.
                        Refusal::Moved { .. }
                        | Refusal::NotAllowed { .. }
                        | Refusal::Invalid { .. }
                        | Refusal::MemoryFull(_) => {}
                    }
                }
            }
            match auditor_on(conn) {
                Some(auditor) => self.answer_auditor(node, auditor, answers),
                None if conn >= FIRST_TOOL => self.answer_calls(node, answers),
                None => self.send_answers(node, conn, answers),
            }
        }
    }
}

fn relayed_answers(frame: &Frame) -> impl Iterator<Item = &Answer> {
    frame.messages.iter().filter_map(|message| {
        let PeerMessage::Forward(message) = message else { return None };
        if let ForwardMessage::Answer(answer) = &**message { Some(answer) } else { None }
    })
}
