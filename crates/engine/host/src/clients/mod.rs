//! The node's side of its clients' requests, outside any one replica.
//!
//! | module | content |
//! |---|---|
//! | `admission` | limits on the requests that wait at all replicas together |
//! | `refusals` | why this node cannot serve a request, and where the client should try instead |
//! | `forwarding` | requests that go on to a leader which their client cannot reach |
//! | `answers` | the answers of this turn, checked for expiry when they leave |
//! | `streams` | subscriptions to land, players and the overview |
//! | `sampler` | samples of live requests, for the consistency audit |
//! | `demand` | requests per shard and region, for the controller |

mod admission;
mod answers;
mod demand;
pub(crate) mod forwarding;
mod refusals;
pub(crate) mod sampler;
pub(crate) mod streams;

pub(crate) use refusals::Router;

use crate::clock::Mono;
use admission::Admission;
use answers::Answers;
use demand::Demand;
use paxos::NodeId;
use placement::ShardId;
use shard::{ConnId, Origin, Replica};
use streams::Streams;
use wire::peer::ShardLoad;
use wire::{Answer, AnswerBody, NodeFigures, NodeReport, Refusal, Request, RequestBody, Roster};

#[derive(Debug)]
pub(crate) struct Clients {
    admission: Admission,
    answers: Answers,
    streams: Streams,
    demand: Demand,
    /// The driver's part of the answer to [`RequestBody::Node`].
    about: NodeReport,
}

impl Clients {
    pub fn new(about: NodeReport) -> Self {
        let (admission, answers, streams, demand) = Default::default();
        Self { admission, answers, streams, demand, about }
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

    pub fn pending(&self) -> usize {
        self.admission.pending()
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

    /// Takes the answers to the requests that other nodes have forwarded here.
    pub fn take_relayed_answers(&mut self, now: Mono) -> impl Iterator<Item = (NodeId, Vec<Answer>)> + use<> {
        let lists = self.answers.take_range(now, forwarding::RELAYS);
        lists.into_iter().map(|(conn, answers)| (forwarding::relay_of(conn), answers))
    }

    pub fn reuse_answers(&mut self, list: Vec<Answer>) {
        self.answers.reuse(list);
    }

    pub fn streams(&self) -> &Streams {
        &self.streams
    }

    pub fn push_with_answers(&mut self, now: Mono) {
        self.streams.note_answers(now, self.answers.receivers());
    }

    pub fn streams_mut(&mut self) -> &mut Streams {
        &mut self.streams
    }

    pub fn count_demand(
        &mut self,
        conn: ConnId,
        near: NodeId,
        requests: &[Request],
        leads: impl Fn(ShardId) -> Option<bool>,
    ) {
        self.demand.count(near, requests, leads);
        if requests.iter().any(|request| matches!(&request.body, RequestBody::Stream(ask) if ask.heartbeat.is_some())) {
            self.demand.count_watched(near, self.streams.watched_chunks(conn));
        }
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
        self.streams.note_step(shard, replica);
    }

    /// The replica of `shard` is gone.
    pub fn forget(&mut self, shard: ShardId) {
        self.admission.forget(shard);
        self.streams.forget(shard);
    }
}
