//! Carries the auditors' requests to the nodes, the answers back, and the findings to the oracle.

use super::{Cluster, Event};
use crate::interceptor::Delivery;
use crate::network::index;
use crate::tools::{Call, CallResult};
use archive::Unanswered;
use consistency_audit::{Finding, ReadFinding};
use paxos::NodeId;
use shard::ConnId;
use wire::audit::{Freshness, Sample};
use wire::client::FIRST_INTERNAL_ID;
use wire::{Answer, Request};

/// Marks the connection of an auditor. The bits below it have the generation of its process, and its node.
const AUDITOR: u64 = 1 << 62;

/// The connection on which the auditor of this process asks every node.
fn conn_of(node: NodeId, generation: u64) -> ConnId {
    ConnId(AUDITOR | generation << 32 | u64::from(node.0))
}

/// The node and the process generation of the auditor on `conn`, if it is an auditor's.
pub(super) fn auditor_on(conn: ConnId) -> Option<(NodeId, u64)> {
    let process = conn.0.checked_sub(AUDITOR).filter(|process| *process < AUDITOR)?;
    Some((NodeId(u32::try_from(process % (1 << 32)).ok()?), process >> 32))
}

impl Cluster {
    /// Passes a sample to its node's auditor.
    pub(super) fn audit(&mut self, node: NodeId, sample: Sample) {
        if let Some(auditor) = self.machines[index(node)].auditor_mut() {
            auditor.audit(sample);
            self.run_auditor(node);
        }
    }

    pub(super) fn complete_audit_call(&mut self, node: NodeId, call: u64, result: CallResult) {
        if self.machines[index(node)].auditor_mut().is_some_and(|auditor| auditor.complete(call, result)) {
            self.run_auditor(node);
        }
    }

    fn run_auditor(&mut self, node: NodeId) {
        let machine = &mut self.machines[index(node)];
        let Some((calls, findings)) = machine.auditor_mut().map(|auditor| auditor.poll(self.now)) else { return };
        let generation = machine.generation();
        for Call { id, request, timeout, .. } in calls {
            if let Some((to, body)) = request {
                self.send_audit_call(node, to, Request::new(FIRST_INTERNAL_ID + id, body));
            }
            let silence = Err(Unanswered::Unreachable("it has not answered in time".to_owned()));
            self.queue.schedule(self.now.plus(timeout), Event::AuditCallEnded(node, generation, id, Box::new(silence)));
        }
        for finding in findings {
            self.trace.note(self.now, || format!("{node}         finds {finding:?}"));
            self.count_finding(&finding);
            self.oracle.on_finding(self.now, &self.machines[index(node)], &finding);
        }
    }

    fn send_audit_call(&mut self, from: NodeId, to: NodeId, request: Request) {
        let (conn, machine) = (conn_of(from, self.machine(from).generation()), &self.machines[index(to)]);
        if machine.host().is_some_and(|host| host.may_welcome(machine.now(self.now).mono))
            && let [Some(delay), _] = self.network.delays(&mut self.random, Delivery::Normal, from, to)
        {
            self.queue.schedule(self.now.plus(delay), Event::Call(to, machine.generation(), conn, Box::new(request)));
        }
    }

    pub(super) fn answer_auditor(&mut self, from: NodeId, (to, generation): (NodeId, u64), answers: Vec<Answer>) {
        for Answer { id, body, .. } in answers {
            if let [Some(delay), _] = self.network.delays(&mut self.random, Delivery::Normal, from, to) {
                let ended = Event::AuditCallEnded(to, generation, id - FIRST_INTERNAL_ID, Box::new(Ok(body)));
                self.queue.schedule(self.now.plus(delay), ended);
            }
        }
    }

    fn count_finding(&mut self, finding: &Finding) {
        match finding {
            Finding::Read(ReadFinding { answer: Some((audited, _)), .. }) => match audited.freshness {
                Freshness::Fresh => self.stats.audited_fresh += 1,
                Freshness::Stale(_) => self.stats.audited_stale += 1,
                Freshness::Undetermined => self.stats.audited_undetermined += 1,
            },
            Finding::Read(_) | Finding::Convergence(_, None) => self.stats.audit_timeouts += 1,
            Finding::Convergence(_, Some(_)) => self.stats.audited_writes += 1,
            // The oracle ends the run.
            Finding::FalseReceipt(_) => {}
        }
    }
}
