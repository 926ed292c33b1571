//! Passes clients' requests to the host, and frames the answers.

use super::{Node, audit_log};
use crate::authorization::delay_deletion;
use crate::backpressure;
use crate::client_ids::IdSource;
use crate::client_sessions::OVER_SHARE;
use crate::client_sessions::{Received, greet};
use crate::history_relay::Sender;
use auth::Subject;
use client::Redaction;
use shard::ConnId;
use transport::SendClientError;
use wire::history::HistoryAsk;
use wire::vitals::{Service, ServiceReport};
use wire::{Answer, AnswerBody, Refusal, Request, RequestBody, codec};
use world::FeatureLevel;

/// Each answer counts as at least one field.
const MAX_FIELDS_PER_FRAME: usize = 4_096;

/// The most requests for tokens that wait for the gateway.
const MAX_TOKEN_REQUESTS: usize = 1_024;

impl Node {
    /// A client that is first greeted with a wrong seed refuses all other nodes. A peer that has its data corrects the seed. If the peers
    /// were wiped too, the operator needs the greeting to see why nothing is founded.
    pub(super) fn may_welcome(&self, now: host::Mono) -> bool {
        self.host.may_welcome(now) && !(self.has_wrong_seed && self.host.reachable().is_empty())
    }

    pub(super) fn received(&mut self, now: host::Now, conn: ConnId, received: Received) {
        match received {
            Received::Greet if self.host.shut_out().is_some() => self.close_if_shut_out(conn),
            Received::Greet if !self.may_welcome(now.mono) => self.pending_welcomes.push(conn),
            Received::Greet => {
                let (nodes, reads) = (self.advertised_peers(conn), self.clients.level(conn));
                let greeting = greet(wire::Welcome { nodes, ..self.host.welcome(now, reads) });
                self.send_to_client(conn, greeting);
                self.push_read_levels(&[conn]);
                self.offer_locations(conn);
            }
            Received::CheckAccount(account, session) => {
                let check = self.tap.check_account(account);
                self.account_checks.spawn(async move { (conn, check.await.map(|()| *session)) });
            }
            Received::Requests(requests, _) if self.legacy_clients.must_reconnect(conn, &requests) => {
                self.close_client(conn, "the shards have changed: connect again to learn of them");
            }
            Received::Requests(mut requests, refused) => {
                if self.clients.level(conn) < FeatureLevel::NEWEST {
                    self.screen_earlier_program(conn, &mut requests);
                }
                self.relay_history(now.mono, conn, &mut requests);
                self.telemetry.requested(now.mono, conn, &requests, refused.len());
                for answer in &refused {
                    self.telemetry.answered(now.mono, conn, answer);
                }
                if requests.iter().any(|request| matches!(request.body, RequestBody::Node)) {
                    let status = self.host.status(now);
                    self.host.note_figures(self.telemetry.figures(&status, self.clients.len()));
                }
                // The client has named this node, and the load is reported by node.
                let near = self.clients.near(conn).filter(|near| self.host.roster().nodes.contains_key(near));
                self.host.count_demand(conn, near.unwrap_or(self.data.node), &requests);
                if self.clients.level(conn) < FeatureLevel::SECOND {
                    let (map, seed) = (self.host.map(), self.host.founding().seed);
                    let intercept = |request| self.legacy_clients.intercept(now.mono, map, seed, conn, request);
                    requests = requests.into_iter().filter_map(intercept).collect();
                }
                self.answer_vitals(now, conn, &mut requests);
                self.answer_gateways(now.mono, conn, &mut requests);
                self.answer_audits(conn, &mut requests);
                self.answer_about_keys(conn, &mut requests);
                self.refuse_invalid_settings(conn, &mut requests);
                self.refuse_early_writes(conn, &mut requests);
                if let Some(session) =
                    self.clients.session(conn).filter(|session| session.token.subject == Subject::LocalOperator)
                {
                    for request in &requests {
                        self.operator_changes.requested(conn, session, request);
                    }
                }
                let ids = self.clients.id_source(conn);
                for mut request in requests {
                    delay_deletion(&mut request, || self.live.current().borrow().accounts.deletion_wait);
                    audit_log::requested(&request.body);
                    self.submit(now, conn, ids, request);
                }
                if !refused.is_empty() {
                    self.answer_all(conn, &refused);
                }
            }
            Received::Goodbye(greeting, reason) => {
                tracing::info!(conn = conn.0, reason, "client refused");
                self.send_to_client(conn, greeting);
                self.close_client(conn, &reason);
            }
            Received::Close(reason) => {
                tracing::info!(conn = conn.0, reason, "client closed");
                self.close_client(conn, &reason);
            }
        }
    }

    /// Passes a request to the host.
    #[inline]
    pub(super) fn submit(&mut self, now: host::Now, conn: ConnId, ids: IdSource, request: Request) {
        let scope = ids.scope(&request.body);
        self.host.handle_scoped_request(now, conn, request, scope);
    }

    pub(super) fn close_displaced(&mut self) {
        for conn in self.clients.take_displaced() {
            self.transport.abort_client(transport::ConnId(conn.0), OVER_SHARE);
        }
    }

    pub(super) fn send_history_answers(&mut self, now: host::Mono) {
        for (conn, mut answers) in self.history.take_answers(now) {
            for answer in &mut answers {
                Redaction(&*self.gate).quoted_values(&mut answer.body);
            }
            self.answer_all(conn, &answers);
        }
    }

    /// Answers and removes the requests for the audit's report, which the host does not have. A report is large, so a frame gets only one.
    fn answer_audits(&mut self, conn: ConnId, requests: &mut Vec<Request>) {
        let answer = |(nth, request): (usize, Request)| match nth {
            0 => Answer::new(request.id, AnswerBody::Audit(Box::new(self.tap.audit_report()))),
            _ => Answer::new(request.id, AnswerBody::Refused(Refusal::Overloaded { retry_after_ms: 100 })),
        };
        let audits = requests.extract_if(.., |request| matches!(request.body, RequestBody::Audit));
        let answers: Vec<Answer> = audits.enumerate().map(answer).collect();
        self.answer_all(conn, &answers);
    }

    /// Removes the requests about keys and for tokens, which the host does not have, and answers them or has the gateway do so.
    fn answer_about_keys(&mut self, conn: ConnId, requests: &mut Vec<Request>) {
        for Request { id, body, .. } in
            requests.extract_if(.., |request| matches!(request.body, RequestBody::Keys | RequestBody::Token(_)))
        {
            match (body, self.clients.session(conn)) {
                (RequestBody::Token(ask), Some(session)) if self.token_requests.len() < MAX_TOKEN_REQUESTS => {
                    let answer = self.tap.ask_token(session.token.clone(), *ask);
                    self.clients.begin_token_request(conn);
                    self.token_requests.spawn(async move { (conn, Answer::new(id, answer.await)) });
                }
                (RequestBody::Keys, _) => {
                    self.answer_all(conn, &[Answer::new(id, AnswerBody::Keys(Box::new(self.keys.report())))]);
                }
                _ => self
                    .answer(conn, &[Answer::new(id, AnswerBody::Refused(Refusal::Overloaded { retry_after_ms: 100 }))]),
            }
        }
    }

    /// Removes the requests about the history, and passes them to the relay.
    fn relay_history(&mut self, now: host::Mono, conn: ConnId, requests: &mut Vec<Request>) {
        for Request { id, body, .. } in
            requests.extract_if(.., |request| matches!(request.body, RequestBody::History(_)))
        {
            let (RequestBody::History(ask), Some(session)) = (body, self.clients.session(conn)) else { continue };
            // Version 0.3.0 of the service sends no heartbeats.
            if matches!(*ask, HistoryAsk::Poll(_)) && self.clients.level(conn) < FeatureLevel::FOURTH {
                self.services.heartbeat(now, conn, Service::History, ServiceReport::default());
            }

            let is_gateway = matches!(session.token.subject, Subject::Gateway(_));
            self.history.request(
                now,
                Sender { conn, is_gateway, player: self.clients.player(conn), level: self.clients.level(conn) },
                id,
                *ask,
            );
        }
    }

    /// Closes the connections whose tokens are no longer valid. The gateway does the same if the keys have changed.
    pub(super) fn sweep_connections(&mut self, now: host::Now) {
        self.tap.set_access(self.gate.version(), self.host.leads_directory());
        for (conn, reason) in self.clients.invalidated(now.wall) {
            self.received(now, conn, Received::Close(reason));
        }
    }

    /// Sends answers, as many per frame as fit. Every answer passes here, and is adapted to the client's token and feature level.
    pub(super) fn answer_all(&mut self, conn: ConnId, answers: &[Answer]) {
        // A gateway redacts for its own callers. A connection without a session may have been a player's, and is about to be closed.
        if self.clients.is_trusted(conn) || !answers.iter().any(|answer| Redaction::concerns(&answer.body)) {
            return self.answer_at_level(conn, answers);
        }

        let mut answers = answers.to_vec();
        for answer in &mut answers {
            Redaction(&*self.gate).answer(&mut answer.body);
        }
        self.answer_at_level(conn, &answers);
    }

    fn answer_at_level(&mut self, conn: ConnId, answers: &[Answer]) {
        let reads = self.clients.level(conn);
        if reads < FeatureLevel::NEWEST && !answers.iter().all(|answer| answer.is_readable_at(reads)) {
            let answers: Vec<Answer> = answers.iter().map(|answer| answer.clone().for_level(reads)).collect();
            return self.answer_in_frames(conn, &answers);
        }
        self.answer_in_frames(conn, answers);
    }

    fn answer_in_frames(&mut self, conn: ConnId, answers: &[Answer]) {
        let weight = |answer: &Answer| match &answer.body {
            AnswerBody::Read { reply, .. } => (reply.fields() + answer.cheers.len()).max(1),
            AnswerBody::Push(push) => usize::try_from(push.weight()).unwrap_or(MAX_FIELDS_PER_FRAME),
            // It may fill half of the largest frame.
            AnswerBody::Backup(_) | AnswerBody::Audit(_) | AnswerBody::History(_) => MAX_FIELDS_PER_FRAME,
            body => 1 + body.result_weight(),
        };
        let (mut from, mut sum) = (0, 0);
        for (at, answer) in answers.iter().enumerate() {
            let next = weight(answer);
            if at > from && sum + next > MAX_FIELDS_PER_FRAME {
                self.answer(conn, &answers[from..at]);
                (from, sum) = (at, 0);
            }
            sum += next;
        }
        if from < answers.len() {
            self.answer(conn, &answers[from..]);
        }
    }

    /// Sends the answers, or what a congested gateway gets of them.
    fn answer(&mut self, conn: ConnId, answers: &[Answer]) {
        let backlog = self.transport.client_backlog(transport::ConnId(conn.0));
        if backlog <= backpressure::CONGESTED_BYTES || !self.clients.is_gateway(conn) {
            return self.send_frame(conn, answers);
        }

        let kept = backpressure::shed(answers, backlog, || self.telemetry.answer_shed());
        if !kept.is_empty() {
            self.send_frame(conn, &kept);
        }
    }

    /// Sends the answers in one frame, or in several if their weights have underrated them.
    fn send_frame(&mut self, conn: ConnId, answers: &[Answer]) {
        codec::encode_into(answers, &mut self.buffer);
        if self.buffer.len() <= codec::MAX_CLIENT_FRAME {
            return self.send_to_client(conn, bytes::Bytes::copy_from_slice(&self.buffer));
        }

        // The buffer must not keep this capacity.
        let frame = std::mem::take(&mut self.buffer);
        if let [answer] = answers {
            self.send_oversized(conn, answer.id, frame.into());
        } else {
            drop(frame);
            let (some, others) = answers.split_at(answers.len() / 2);
            self.answer(conn, some);
            self.answer(conn, others);
        }
    }

    /// Sends the frame of one answer that exceeds the usual limit, or tells the client why not.
    fn send_oversized(&mut self, conn: ConnId, id: u64, frame: bytes::Bytes) {
        let bytes = frame.len();
        let takes_oversized = self.clients.is_trusted(conn) && self.clients.level(conn) >= codec::OVERSIZED_SINCE;
        let limit = if takes_oversized { codec::MAX_OVERSIZED_FRAME } else { codec::MAX_CLIENT_FRAME };

        let refusal = if bytes > limit {
            tracing::warn!(conn = conn.0, bytes, limit, "an answer is too large for its client");
            Refusal::Invalid {
                reason: format!("the answer has {bytes} bytes, and this client may get at most {limit}"),
            }
        } else if let Err(SendClientError::TooLarge { .. }) =
            self.transport.send_client(transport::ConnId(conn.0), frame)
        {
            // Another oversized frame is still waiting.
            Refusal::Overloaded { retry_after_ms: 100 }
        } else {
            return;
        };
        self.answer(conn, &[Answer::new(id, AnswerBody::Refused(refusal))]);
    }

    fn send_to_client(&self, conn: ConnId, frame: bytes::Bytes) {
        // The client has disconnected, or was disconnected for reading too slowly.
        if let Err(error) = self.transport.send_client(transport::ConnId(conn.0), frame) {
            tracing::debug!(conn = conn.0, %error, "answer dropped");
        }
    }

    pub(super) fn close_client(&self, conn: ConnId, reason: &str) {
        self.transport.close_client(transport::ConnId(conn.0), reason);
    }
}
