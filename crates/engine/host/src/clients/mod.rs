//! The node's side of its clients' requests, outside any one replica.
//!
//! | module | content |
//! |---|---|
//! | `admission` | limits on the requests that wait at all replicas together |
//! | `refusals` | why this node cannot serve a request, and where the client should try instead |
//! | `answers` | the answers of this turn, checked for expiry when they leave |
//! | `subscription` | the changes that the node's own gateway gets |
//! | `sampler` | samples of live requests, for the consistency audit |
//! | `demand` | requests per shard and region, for the controller |

mod admission;
mod answers;
mod demand;
mod refusals;
pub(crate) mod sampler;
mod subscription;

pub(crate) use refusals::Router;

use crate::clock::Mono;
use crate::effect::Effect;
use crate::outbox::Outbox;
use crate::replicas::Replicas;
use admission::Admission;
use answers::Answers;
use demand::Demand;
use paxos::NodeId;
use placement::ShardId;
use shard::game::Block;
use shard::{ConnId, Origin, Replica};
use subscription::Subscription;
use wire::peer::ShardLoad;
use wire::{Answer, AnswerBody, NodeFigures, NodeReport, Refusal, Request, RequestBody, Roster};

#[derive(Debug)]
pub(crate) struct Clients {
    admission: Admission,
    answers: Answers,
    subscription: Subscription,
    demand: Demand,
    /// The driver's part of the answer to [`RequestBody::Node`].
    about: NodeReport,
}

impl Clients {
    pub fn new(about: NodeReport) -> Self {
        let (admission, answers, subscription, demand) = Default::default();
        Self { admission, answers, subscription, demand, about }
    }

    pub fn about(&self) -> &NodeReport {
        &self.about
    }

    pub fn set_figures(&mut self, figures: NodeFigures) {
        self.about.figures = figures;
    }

    pub fn admit(&mut self, body: &RequestBody) -> Result<(), Refusal> {
        self.admission.admit(body)
    }

    pub fn answer(&mut self, Origin { conn, id }: Origin, body: AnswerBody) {
        self.answers.push(conn, Answer::new(id, body), None);
    }

    /// Adds a replica's answer, which is valid `until` that time.
    pub fn push_answer(&mut self, conn: ConnId, answer: Answer, until: Option<Mono>) {
        self.answers.push(conn, answer, until);
    }

    pub fn take_answers(&mut self, now: Mono) -> Vec<(ConnId, Vec<Answer>)> {
        self.answers.take(now)
    }

    pub fn reuse_answers(&mut self, list: Vec<Answer>) {
        self.answers.reuse(list);
    }

    pub fn subscribe(&mut self, block: Block, replicas: &Replicas) {
        self.subscription.add(block, replicas);
    }

    pub fn unsubscribe(&mut self, block: Block) {
        self.subscription.remove(block);
    }

    pub fn subscriptions(&self) -> usize {
        self.subscription.len()
    }

    pub fn count_demand(&mut self, near: NodeId, requests: &[Request], leads: impl Fn(ShardId) -> Option<bool>) {
        self.demand.count(near, requests, leads);
    }

    pub fn take_demand(&mut self) -> Vec<ShardLoad> {
        self.demand.take()
    }

    pub fn note_roster(&mut self, roster: &Roster) {
        self.demand.note_roster(roster);
    }

    pub fn begin_turn(&mut self) {
        self.admission.begin_turn();
    }

    pub fn note_step(&mut self, shard: ShardId, replica: &Replica) {
        self.admission.note_step(shard, replica);
        self.subscription.note_step(shard, replica);
    }

    pub fn finish_turn(&mut self, outbox: &mut Outbox) {
        outbox.emit(Effect::SendAnswers);
        outbox.emit(Effect::Publish(self.subscription.take_news()));
    }

    /// The replica of `shard` is gone.
    pub fn forget(&mut self, shard: ShardId) {
        self.admission.forget(shard);
        self.subscription.forget(shard);
    }
}
