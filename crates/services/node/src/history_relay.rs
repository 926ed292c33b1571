//! Passes clients' queries to the history service, and its replies back.
//!
//! The service is a client that keeps a poll open. The relay holds each call until its reply or its deadline, and never delays a turn.

use crate::clock::micros;
use host::Mono;
use shard::ConnId;
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;
use wire::history::{Audience, HistoryAnswer, HistoryAsk, HistoryCall, HistoryFailure, HistoryReply};
use wire::{Answer, AnswerBody, Refusal};

/// The most calls that wait.
const MAX_CALLS: usize = 4_096;
/// Players and anonymous callers leave room for a studio's own consumers.
const MAX_UNTRUSTED_CALLS: usize = 3_072;
/// The most calls that wait for one connection, unless it is a gateway's.
const MAX_CALLS_PER_CLIENT: usize = 64;
/// A service that has not polled for this long is gone.
const SERVICE_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug, Default)]
pub struct HistoryRelay {
    service: Option<Service>,
    /// The calls without a reply, by number.
    waiting: BTreeMap<u64, Waiting>,
    /// How many of them each connection has.
    counts: HashMap<ConnId, usize>,
    /// Those that the service has yet to get.
    unsent: Vec<(u64, HistoryCall)>,
    next_number: u64,
    answers: BTreeMap<ConnId, Vec<Answer>>,
}

#[derive(Debug)]
struct Service {
    conn: ConnId,
    feed: u64,
    polled: Mono,
    /// The id of its open poll.
    poll: Option<u64>,
}

#[derive(Debug)]
struct Waiting {
    conn: ConnId,
    id: u64,
    deadline: Mono,
}

impl HistoryRelay {
    /// Handles an authorized request.
    pub fn request(&mut self, now: Mono, (conn, is_gateway): (ConnId, bool), id: u64, ask: HistoryAsk) {
        match ask {
            HistoryAsk::Call(call) => self.call(now, (conn, is_gateway), id, call),
            HistoryAsk::Poll(feed) => self.poll(now, conn, id, feed),
            HistoryAsk::Reply(number, reply) => {
                if self.service.as_ref().is_some_and(|service| service.conn == conn) {
                    self.finish(number, reply);
                }
                self.answer(conn, id, HistoryAnswer::Calls(Vec::new()));
            }
        }
    }

    /// The connection of the service.
    pub fn service(&self) -> Option<ConnId> {
        self.service.as_ref().map(|service| service.conn)
    }

    /// Answers a call that the service could not decode.
    pub fn refuse(&mut self, conn: ConnId, id: u64) {
        self.answer(conn, id, HistoryAnswer::Reply(HistoryReply::Failed(HistoryFailure::NoService)));
    }

    /// Forgets the service if `conn` was its connection.
    pub fn disconnected(&mut self, conn: ConnId) {
        if self.service.as_ref().is_some_and(|service| service.conn == conn) {
            self.drop_service();
        }
    }

    /// Ends the open poll, and the calls whose deadline has passed. Call it every second.
    pub fn sweep(&mut self, now: Mono) {
        if self.service.as_ref().is_some_and(|it| it.poll.is_none() && now.since(it.polled) > micros(SERVICE_TIMEOUT)) {
            self.drop_service();
        }
        let late: Vec<u64> =
            self.waiting.iter().filter(|(_, it)| it.deadline <= now).map(|(number, _)| *number).collect();
        for number in late {
            self.finish(number, HistoryReply::Failed(HistoryFailure::Busy));
        }
        self.end_poll();
    }

    /// The answers to send, by connection.
    pub fn take_answers(&mut self) -> BTreeMap<ConnId, Vec<Answer>> {
        if !self.unsent.is_empty() {
            self.end_poll();
        }
        std::mem::take(&mut self.answers)
    }

    fn call(&mut self, now: Mono, (conn, is_gateway): (ConnId, bool), id: u64, call: HistoryCall) {
        let room = if call.audience == Audience::Trusted { MAX_CALLS } else { MAX_UNTRUSTED_CALLS };
        let is_greedy = !is_gateway && self.counts.get(&conn).is_some_and(|count| *count >= MAX_CALLS_PER_CLIENT);
        if self.service.is_none() || is_greedy || self.waiting.len() >= room {
            let failure = if self.service.is_none() { HistoryFailure::NoService } else { HistoryFailure::Busy };
            return self.answer(conn, id, HistoryAnswer::Reply(HistoryReply::Failed(failure)));
        }
        self.next_number += 1;
        self.waiting.insert(self.next_number, Waiting { conn, id, deadline: now.plus(micros(call.timeout())) });
        *self.counts.entry(conn).or_default() += 1;
        self.unsent.push((self.next_number, call));
    }

    fn poll(&mut self, now: Mono, conn: ConnId, id: u64, feed: u64) {
        match &self.service {
            // Callers would otherwise get cursors of two feeds in turn.
            Some(service) if service.feed != feed => {
                let reason = "another history service, with another directory, serves this cluster".to_owned();
                let refusal = Answer::new(id, AnswerBody::Refused(Refusal::Invalid { reason }));
                return self.answers.entry(conn).or_default().push(refusal);
            }
            // The service has restarted, and has lost its calls.
            Some(service) if service.conn != conn => self.drop_service(),
            _ => self.end_poll(),
        }
        self.service = Some(Service { conn, feed, polled: now, poll: Some(id) });
    }

    fn end_poll(&mut self) {
        let Some((conn, id)) = self.service.as_mut().and_then(|it| Some((it.conn, it.poll.take()?))) else { return };
        let calls = std::mem::take(&mut self.unsent);
        self.answer(conn, id, HistoryAnswer::Calls(calls));
    }

    fn drop_service(&mut self) {
        self.service = None;
        self.unsent.clear();
        while let Some(&number) = self.waiting.keys().next() {
            self.finish(number, HistoryReply::Failed(HistoryFailure::NoService));
        }
    }

    fn finish(&mut self, number: u64, reply: HistoryReply) {
        let Some(Waiting { conn, id, .. }) = self.waiting.remove(&number) else { return };
        match self.counts.get_mut(&conn) {
            Some(count @ 2..) => *count -= 1,
            _ => _ = self.counts.remove(&conn),
        }
        self.answer(conn, id, HistoryAnswer::Reply(reply));
    }

    fn answer(&mut self, conn: ConnId, id: u64, answer: HistoryAnswer) {
        self.answers.entry(conn).or_default().push(Answer::new(id, AnswerBody::History(Box::new(answer))));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use wire::history::{Board, HistoryQuery, Period, RankingQuery};

    const SERVICE: (ConnId, bool) = (ConnId(1), false);
    const PLAYER: (ConnId, bool) = (ConnId(2), false);

    fn call() -> HistoryAsk {
        let query = RankingQuery { board: Board::Land, period: Period::AllTime, around: None, limit: 1 };
        HistoryAsk::Call(HistoryCall { query: HistoryQuery::Ranking(query), audience: Audience::Public, sync: false })
    }

    fn at(seconds: u64) -> Mono {
        Mono(seconds * 1_000_000)
    }

    fn failures(relay: &mut HistoryRelay) -> Vec<HistoryFailure> {
        let failure = |answer: Answer| match answer.body {
            AnswerBody::History(answer) => match *answer {
                HistoryAnswer::Reply(HistoryReply::Failed(failure)) => failure,
                other => panic!("{other:?}"),
            },
            other => panic!("{other:?}"),
        };
        relay.take_answers().remove(&PLAYER.0).unwrap_or_default().into_iter().map(failure).collect()
    }

    #[test]
    fn calls_fail_without_a_service_and_when_it_falls_silent() {
        let mut relay = HistoryRelay::default();
        relay.request(at(0), PLAYER, 1, call());
        assert_eq!(failures(&mut relay), [HistoryFailure::NoService]);
        relay.request(at(0), SERVICE, 1, HistoryAsk::Poll(7));
        relay.request(at(0), PLAYER, 2, call());
        assert_eq!(failures(&mut relay), []);
        relay.sweep(at(4));
        assert_eq!(failures(&mut relay), [HistoryFailure::NoService]);
        assert!(relay.waiting.is_empty() && relay.counts.is_empty());
    }

    #[test]
    fn only_the_polling_service_replies_and_a_second_feed_is_refused() {
        let (mut relay, other) = (HistoryRelay::default(), (ConnId(3), false));
        let reply = |failure| HistoryAsk::Reply(1, HistoryReply::Failed(failure));
        relay.request(at(0), SERVICE, 1, HistoryAsk::Poll(7));
        relay.request(at(0), other, 1, HistoryAsk::Poll(8));
        assert!(matches!(relay.take_answers()[&other.0][0].body, AnswerBody::Refused(_)));
        relay.request(at(0), PLAYER, 1, call());
        relay.request(at(0), other, 2, reply(HistoryFailure::Busy));
        relay.request(at(0), SERVICE, 2, reply(HistoryFailure::Behind));
        assert_eq!(failures(&mut relay), [HistoryFailure::Behind]);
    }

    #[test]
    fn one_client_cannot_fill_the_relay() {
        let mut relay = HistoryRelay::default();
        relay.request(at(0), SERVICE, 1, HistoryAsk::Poll(7));
        for id in 0..=MAX_CALLS_PER_CLIENT as u64 {
            relay.request(at(0), PLAYER, id, call());
        }
        assert_eq!(failures(&mut relay), [HistoryFailure::Busy]);
    }
}
