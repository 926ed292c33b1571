//! A node's auditor in virtual time. It runs like a tool, but on its node's clock, and it ends with its node's process.

use crate::clock::{Clock, Time};
use crate::tools::{self, Call, CallResult, Tools};
use archive::Nodes;
use consistency_audit::{Auditor, Finding};
use paxos::NodeId;
use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;
use wire::audit::{AuditReport, Sample};
use wire::{AnswerBody, RequestBody};

/// An auditor drops a sample while it measures this many.
const MAX_RUNNING: usize = 8;

/// The auditor of one process.
#[derive(Debug)]
pub struct NodeAuditor {
    tools: Tools,
    shared: Rc<Shared>,
}

/// What the running measurements share.
#[derive(Debug)]
struct Shared {
    auditor: Auditor,
    calls: Rc<tools::Environment>,
    clock: Clock,
    findings: RefCell<Vec<Finding>>,
}

impl consistency_audit::Environment for Shared {
    async fn ask(&self, node: NodeId, body: RequestBody, timeout: Duration) -> Option<AnswerBody> {
        self.calls.ask(node, body, timeout).await.ok()
    }

    async fn sleep(&self, time: Duration) {
        self.calls.sleep(time).await;
    }

    fn now(&self) -> Duration {
        Duration::from_micros(self.clock.read(self.calls.time()).mono.0)
    }

    fn observe(&self, finding: &Finding) {
        self.findings.borrow_mut().push(finding.clone());
    }
}

impl NodeAuditor {
    /// An idle auditor on `clock`, which expects clocks to drift by at most `drift_ppm`.
    pub fn new(clock: Clock, drift_ppm: u64) -> Self {
        let tools = Tools::new(Vec::new());
        let (auditor, calls) = (Auditor::new(drift_ppm), tools.environment());
        Self { tools, shared: Rc::new(Shared { auditor, calls, clock, findings: RefCell::default() }) }
    }

    /// Takes a sample, unless it is busy. The measurement begins with the next [`NodeAuditor::poll`].
    pub fn audit(&mut self, sample: Sample) {
        if self.tools.running() < MAX_RUNNING {
            let shared = Rc::clone(&self.shared);
            self.tools.spawn(async move { shared.auditor.audit(&*shared, &sample).await });
        }
    }

    /// Ends a call. Returns false if it has ended before.
    pub fn complete(&mut self, call: u64, result: CallResult) -> bool {
        self.tools.complete(call, result)
    }

    /// Runs the measurements until all wait. Returns their new calls and findings.
    pub fn poll(&mut self, now: Time) -> (Vec<Call>, Vec<Finding>) {
        (self.tools.poll(now), self.shared.findings.take())
    }

    /// The recent findings.
    pub fn report(&self, now: Time) -> AuditReport {
        self.shared.auditor.report(Duration::from_micros(self.shared.clock.read(now).mono.0))
    }
}
