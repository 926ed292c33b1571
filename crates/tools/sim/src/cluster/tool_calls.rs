//! Carries the tools' requests to the nodes, and the answers back.

use super::{Cluster, Event};
use crate::clock::Micros;
use crate::interceptor::Delivery;
use crate::network::index;
use crate::tools::{Call, CallResult};
use archive::Unanswered;
use paxos::NodeId;
use shard::ConnId;
use wire::{Answer, Request};

/// The first of the tools' connections. Each tool needs its own, because a node tells snapshot transfers apart by their connection.
pub(super) const FIRST_TOOL: ConnId = ConnId(u64::MAX << 32);

impl Cluster {
    /// Starts a tool.
    pub(super) fn spawn(&mut self, tool: impl Future<Output = ()> + 'static) {
        self.tools.spawn(tool);
        self.run_tools();
    }

    pub(super) fn complete_call(&mut self, call: u64, result: CallResult) {
        if self.tools.complete(call, result) {
            self.run_tools();
        }
    }

    fn run_tools(&mut self) {
        self.prepare_feed();
        for Call { id, tool, request, timeout } in self.tools.poll(self.now) {
            if let Some((node, body)) = request {
                self.send_call(node, ConnId(FIRST_TOOL.0 + u64::from(tool)), Request::new(id, body));
            }
            self.fail_call(timeout, id, Unanswered::Unreachable("it has not answered in time".to_owned()));
        }
        self.check_archive();
        self.check_feed_service();
        self.check_salvage();
    }

    fn send_call(&mut self, node: NodeId, conn: ConnId, request: Request) {
        let machine = &self.machines[index(node)];
        if machine.host().is_none_or(|host| !host.may_welcome(machine.now(self.now).mono)) {
            return self.fail_call(Micros(1), request.id, Unanswered::Unreachable("it is not connected".to_owned()));
        }
        if request.body.since() > machine.levels().reads() {
            return self.fail_call(Micros(1), request.id, Unanswered::TooOld);
        }
        let (generation, delivery) = (machine.generation(), self.interceptor.on_call(node, &request.body));
        if let [Some(delay), _] = self.network.delays(&mut self.random, delivery, self.plan.tools_at, node) {
            self.queue.schedule(self.now.plus(delay), Event::Call(node, generation, conn, Box::new(request)));
        }
    }

    fn fail_call(&mut self, after: Micros, call: u64, why: Unanswered) {
        self.queue.schedule(self.now.plus(after), Event::CallEnded(call, Box::new(Err(why))));
    }

    pub(super) fn answer_calls(&mut self, node: NodeId, answers: Vec<Answer>) {
        for Answer { id, body, .. } in answers {
            let delays = self.network.delays(&mut self.random, Delivery::Normal, node, self.plan.tools_at);
            if let [Some(delay), _] = delays {
                self.queue.schedule(self.now.plus(delay), Event::CallEnded(id, Box::new(Ok(body))));
            }
        }
    }
}
