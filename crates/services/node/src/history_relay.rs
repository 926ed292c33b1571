//! Passes clients' queries to the history service, and its replies back.
//!
//! Each process of the service is a client that keeps a poll open. The relay holds each call until its reply or its deadline, passes it to
//! another process if the first fails, and never delays a turn.

use crate::clock::micros;
use host::Mono;
use shard::ConnId;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;
use wire::history::{Audience, HistoryAnswer, HistoryAsk, HistoryCall, HistoryFailure, HistoryQuery, HistoryReply};
use wire::{Answer, AnswerBody, Refusal};
use world::FeatureLevel;
use world::PlayerName;

/// The most calls that wait.
const MAX_CALLS: usize = 4_096;
/// Players and anonymous callers leave room for a studio's own consumers.
const MAX_UNTRUSTED_CALLS: usize = 3_072;
/// The most calls that wait for one player, or for one connection of any other client but a gateway.
const MAX_CALLS_PER_CLIENT: usize = 64;
/// The filters in the answer to one poll take at most half of a frame.
const MAX_FILTERS_PER_POLL: usize = wire::codec::MAX_CLIENT_FRAME / 2 / wire::NewsFilter::MAX_BYTES;
/// A process that has not polled for this long is gone.
const PROCESS_TIMEOUT: Duration = Duration::from_secs(3);
/// A process polls again at once. If it has not for this long, the others get its calls too.
const SUSPECT_AFTER: Duration = Duration::from_millis(900);

#[derive(Debug, Default)]
pub struct HistoryRelay {
    /// The feed that the processes serve.
    feed: u64,
    processes: BTreeMap<ConnId, Process>,
    /// The calls without a reply, by number.
    waiting: BTreeMap<u64, Waiting>,
    /// How many of them each client has.
    counts: HashMap<Asker, usize>,
    /// Those that a process has yet to get.
    unsent: BTreeSet<u64>,
    /// Whether an open poll may be able to take one of those.
    has_changed: bool,
    next_number: u64,
    answers: BTreeMap<ConnId, Vec<Answer>>,
}

/// The client that has sent a request.
#[derive(Clone, Copy, Debug)]
pub struct Sender {
    pub conn: ConnId,
    pub is_gateway: bool,
    pub player: Option<PlayerName>,
    pub level: FeatureLevel,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Asker {
    Player(PlayerName),
    Other(ConnId),
}

#[derive(Debug)]
struct Process {
    level: FeatureLevel,
    is_standby: bool,
    /// The id of its open poll.
    poll: Option<u64>,
    /// When that poll began, or the last one ended.
    since: Mono,
}

#[derive(Debug)]
struct Waiting {
    asker: Asker,
    conn: ConnId,
    id: u64,
    deadline: Mono,
    call: HistoryCall,
    /// The caller's feature level.
    level: FeatureLevel,
    /// The processes that have got it, the latest last.
    sent_to: Vec<ConnId>,
}

impl Waiting {
    fn suits(&self, conn: ConnId, process: &Process) -> bool {
        level_needed(&self.call) <= process.level
            && !(self.call.sync && process.is_standby)
            && !self.sent_to.contains(&conn)
    }
}

impl HistoryRelay {
    /// Handles an authorized request.
    pub fn request(&mut self, now: Mono, sender: Sender, id: u64, ask: HistoryAsk) {
        self.has_changed = true;
        match ask {
            HistoryAsk::Call(call) => self.call(now, sender, id, call),
            HistoryAsk::Poll(feed) | HistoryAsk::StandbyPoll(feed) => {
                let is_standby = matches!(ask, HistoryAsk::StandbyPoll(_));
                if self.feed == feed || self.processes.is_empty() {
                    self.feed = feed;
                    self.end_poll(now, sender.conn, Vec::new());
                    self.processes
                        .insert(sender.conn, Process { level: sender.level, is_standby, poll: Some(id), since: now });
                } else {
                    // Callers would otherwise get cursors of two feeds in turn.
                    let reason =
                        "another history service, with another directory or database, serves this cluster".to_owned();
                    let refusal = Answer::new(id, AnswerBody::Refused(Refusal::Invalid { reason }));
                    self.answers.entry(sender.conn).or_default().push(refusal);
                }
            }
            HistoryAsk::Reply(number, reply) => {
                self.reply(sender.conn, number, reply);
                self.answer(sender.conn, id, HistoryAnswer::Calls(Vec::new()));
            }
        }
    }

    /// Forgets the process if `conn` was the connection of one.
    pub fn disconnected(&mut self, conn: ConnId) {
        if self.processes.remove(&conn).is_none() {
            return;
        }

        self.resend_calls_of(conn);
        while self.processes.is_empty()
            && let Some(&number) = self.waiting.keys().next()
        {
            self.finish(number, HistoryReply::Failed(HistoryFailure::NoService));
        }
    }

    /// Ends the open polls, and the calls whose deadline has passed. Call it every second.
    pub fn sweep(&mut self, now: Mono) {
        let silence = |(conn, it): (&ConnId, &Process)| (*conn, it.poll.is_none().then(|| now.since(it.since)));
        for (conn, silence) in self.processes.iter().map(silence).collect::<Vec<_>>() {
            match silence {
                Some(silence) if silence > micros(PROCESS_TIMEOUT) => self.disconnected(conn),
                Some(silence) if silence > micros(SUSPECT_AFTER) => self.resend_calls_of(conn),
                _ => self.end_poll(now, conn, Vec::new()),
            }
        }

        let late = self.waiting.iter().filter(|(_, it)| it.deadline <= now).map(|(number, it)| (*number, it.call.sync));
        for (number, is_sync) in late.collect::<Vec<_>>() {
            self.finish(
                number,
                HistoryReply::Failed(if is_sync { HistoryFailure::Behind } else { HistoryFailure::Busy }),
            );
        }
    }

    /// The answers to send, by connection.
    pub fn take_answers(&mut self, now: Mono) -> BTreeMap<ConnId, Vec<Answer>> {
        if std::mem::take(&mut self.has_changed) {
            self.dispatch(now);
        }
        std::mem::take(&mut self.answers)
    }

    fn call(&mut self, now: Mono, Sender { conn, is_gateway, player, level }: Sender, id: u64, call: HistoryCall) {
        let asker = player.map_or(Asker::Other(conn), Asker::Player);
        let room = if call.audience == Audience::Trusted { MAX_CALLS } else { MAX_UNTRUSTED_CALLS };
        let is_greedy = !is_gateway && self.counts.get(&asker).is_some_and(|count| *count >= MAX_CALLS_PER_CLIENT);
        let has_service = self.processes.values().any(|process| process.level >= level_needed(&call));
        if !has_service || is_greedy || self.waiting.len() >= room {
            let failure = if has_service { HistoryFailure::Busy } else { HistoryFailure::NoService };
            return self.answer(conn, id, HistoryAnswer::Reply(HistoryReply::Failed(failure)));
        }

        self.next_number += 1;
        let deadline = now.plus(micros(call.timeout()));
        self.waiting.insert(self.next_number, Waiting { asker, conn, id, deadline, call, level, sent_to: Vec::new() });
        *self.counts.entry(asker).or_default() += 1;
        self.unsent.insert(self.next_number);
    }

    fn reply(&mut self, from: ConnId, number: u64, reply: HistoryReply) {
        let Some(waiting) = self.waiting.get(&number).filter(|waiting| waiting.sent_to.contains(&from)) else { return };

        // Another process may still reach the database.
        let has_other = || self.processes.iter().any(|(conn, process)| waiting.suits(*conn, process));
        if reply == HistoryReply::Failed(HistoryFailure::Database) && has_other() {
            self.unsent.insert(number);
        } else {
            self.finish(number, reply);
        }
    }

    /// Gives the unsent calls to the open polls. The oldest poll goes first, so the processes take turns.
    fn dispatch(&mut self, now: Mono) {
        let open = self.processes.iter().filter(|(_, it)| it.poll.is_some()).map(|(conn, it)| (it.since, *conn));
        for (_, conn) in open.collect::<BTreeSet<_>>() {
            let (process, mut calls, mut filters) = (&self.processes[&conn], Vec::new(), 0);
            self.unsent.retain(|number| {
                let Some(waiting) = self.waiting.get_mut(number).filter(|it| it.suits(conn, process)) else {
                    return true;
                };
                filters += usize::from(matches!(waiting.call.query, HistoryQuery::NewsOf(..)));
                if filters > MAX_FILTERS_PER_POLL {
                    return true;
                }

                calls.push((*number, waiting.call.clone()));
                waiting.sent_to.push(conn);
                // A second process must not wait beyond the deadline.
                if let HistoryQuery::Events(query) = &mut waiting.call.query {
                    query.wait_ms = 0;
                }
                false
            });

            if !calls.is_empty() {
                self.end_poll(now, conn, calls);
            }
        }
    }

    fn resend_calls_of(&mut self, conn: ConnId) {
        self.unsent
            .extend(self.waiting.iter().filter(|(_, it)| it.sent_to.last() == Some(&conn)).map(|(number, _)| *number));
        self.has_changed = true;
    }

    fn end_poll(&mut self, now: Mono, conn: ConnId, calls: Vec<(u64, HistoryCall)>) {
        if let Some(process) = self.processes.get_mut(&conn)
            && let Some(id) = process.poll.take()
        {
            process.since = now;
            self.answer(conn, id, HistoryAnswer::Calls(calls));
        }
    }

    fn finish(&mut self, number: u64, mut reply: HistoryReply) {
        let Some(Waiting { asker, conn, id, call, level, .. }) = self.waiting.remove(&number) else { return };

        // An older program would put the documents of others into this player's export.
        if let (HistoryQuery::Events(query), HistoryReply::Events(page)) = (&call.query, &mut reply)
            && let Some(player) = query.filter.player.filter(|_| level < FeatureLevel::SIXTH)
        {
            page.events.retain(|it| !it.event.is_foreign_write_of(player));
        }

        self.unsent.remove(&number);
        match self.counts.get_mut(&asker) {
            Some(count @ 2..) => *count -= 1,
            _ => _ = self.counts.remove(&asker),
        }
        self.answer(conn, id, HistoryAnswer::Reply(reply));
    }

    fn answer(&mut self, conn: ConnId, id: u64, answer: HistoryAnswer) {
        self.answers.entry(conn).or_default().push(Answer::new(id, AnswerBody::History(Box::new(answer))));
    }
}

/// A filter of later events is adapted for an older service.
fn level_needed(call: &HistoryCall) -> FeatureLevel {
    if matches!(call.query, HistoryQuery::Events(_)) { FeatureLevel::THIRD } else { call.since() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use wire::history::{Board, Period, RankingQuery};

    const SERVICE: Sender = Sender { conn: ConnId(1), is_gateway: false, player: None, level: FeatureLevel::FOURTH };
    const PLAYER: Sender = Sender { conn: ConnId(2), ..SERVICE };
    const STANDBY: Sender = Sender { conn: ConnId(3), ..SERVICE };

    fn call() -> HistoryAsk {
        ranking(Period::AllTime, false)
    }

    fn ranking(period: Period, sync: bool) -> HistoryAsk {
        let query = RankingQuery { board: Board::Land, period, around: None, limit: 1 };
        HistoryAsk::Call(HistoryCall { query: HistoryQuery::Ranking(query), audience: Audience::Public, sync })
    }

    /// The connections that get a call.
    fn called(relay: &mut HistoryRelay) -> Vec<ConnId> {
        let has_call = |answer: &Answer| matches!(&answer.body, AnswerBody::History(it) if matches!(&**it, HistoryAnswer::Calls(calls) if !calls.is_empty()));
        relay
            .take_answers(at(0))
            .into_iter()
            .filter(|(_, answers)| answers.iter().any(has_call))
            .map(|(conn, _)| conn)
            .collect()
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
        relay.take_answers(at(0)).remove(&PLAYER.conn).unwrap_or_default().into_iter().map(failure).collect()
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
        let (mut relay, other) = (HistoryRelay::default(), STANDBY);
        let reply = |failure| HistoryAsk::Reply(1, HistoryReply::Failed(failure));
        relay.request(at(0), SERVICE, 1, HistoryAsk::Poll(7));
        relay.request(at(0), other, 1, HistoryAsk::Poll(8));
        assert!(matches!(relay.take_answers(at(0))[&other.conn][0].body, AnswerBody::Refused(_)));
        relay.request(at(0), PLAYER, 1, call());
        assert_eq!(called(&mut relay), [SERVICE.conn]);
        relay.request(at(0), other, 2, reply(HistoryFailure::Busy));
        relay.request(at(0), SERVICE, 2, reply(HistoryFailure::Behind));
        assert_eq!(failures(&mut relay), [HistoryFailure::Behind]);
    }

    #[test]
    fn a_call_moves_on_from_a_process_that_is_silent_or_has_lost_the_database() {
        let no_database = || HistoryAsk::Reply(1, HistoryReply::Failed(HistoryFailure::Database));
        for is_silent in [true, false] {
            let mut relay = HistoryRelay::default();
            relay.request(at(0), SERVICE, 1, HistoryAsk::Poll(7));
            relay.request(at(0), STANDBY, 1, HistoryAsk::StandbyPoll(7));
            relay.request(at(0), PLAYER, 1, call());
            assert_eq!(called(&mut relay), [SERVICE.conn]);

            if is_silent {
                relay.sweep(at(1));
            } else {
                relay.request(at(1), SERVICE, 2, no_database());
            }
            relay.request(at(1), STANDBY, 2, HistoryAsk::StandbyPoll(7));
            assert_eq!(called(&mut relay), [STANDBY.conn]);
            relay.request(at(1), STANDBY, 3, no_database());
            assert_eq!(failures(&mut relay), [HistoryFailure::Database]);
        }
    }

    #[test]
    fn a_synced_call_waits_until_a_standby_has_taken_over() {
        let mut relay = HistoryRelay::default();
        relay.request(at(0), STANDBY, 1, HistoryAsk::StandbyPoll(7));
        relay.request(at(0), PLAYER, 1, ranking(Period::AllTime, true));
        assert_eq!(called(&mut relay), []);
        relay.request(at(1), STANDBY, 2, HistoryAsk::Poll(7));
        assert_eq!(called(&mut relay), [STANDBY.conn]);
    }

    #[test]
    fn an_older_service_gets_no_call_that_it_cannot_decode() {
        let mut relay = HistoryRelay::default();
        relay.request(at(0), Sender { level: FeatureLevel::THIRD, ..SERVICE }, 1, HistoryAsk::Poll(7));
        relay.request(at(0), PLAYER, 1, ranking(Period::LastWeek, false));
        assert_eq!(failures(&mut relay), [HistoryFailure::NoService]);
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
