//! Completes the host's vitals with the keys and the services, and keeps the clients' clocks in step with log time.

use super::Node;
use super::operator_changes::operator_note;
use auth::Subject;
use host::{Mono, Now};
use shard::{ConnId, MS};
use transport::PeerStatus;
use wire::processes::{ProcessFault, ProcessKind, ProcessState};
use wire::vitals::{Deployment, Service, Vitals, VitalsAsk};
use wire::{Answer, AnswerBody, DiskState, Refusal, Request, RequestBody};
use world::FeatureLevel;

/// Clients are told the time again once their extrapolation is off by more than this.
const MAX_CLIENT_DRIFT_MS: u64 = 500;
/// Clients before version 0.4.0 learn the time only when they connect, so a jump of this size disconnects them.
const MAX_LEGACY_JUMP_MS: u64 = 60_000;

impl Node {
    fn vitals(&self, now: Now) -> Vitals {
        Vitals {
            services: self.services.reports(now.mono),
            rotating: self.keys.rotating(),
            stale_keys: self.keys.stale(),
            ..self.host.vitals(now)
        }
    }

    pub(super) fn vitals_with_deployment(&self, now: Now) -> Vitals {
        let game_server = self.tap.game_server_failure().map(|why| (ProcessFault::GameServer, why.to_owned()));
        let disk = match self.host.disk_state(now.mono) {
            DiskState::Sound => None,
            DiskState::Stalled => Some((ProcessFault::DiskStalled, "its votes cannot be relied on".to_owned())),
            DiskState::Full => Some((ProcessFault::DiskFull, "it does not vote".to_owned())),
        };
        let own = ProcessState {
            label: self.data.node.to_string(),
            settings: self.shared_settings.current(),
            faults: game_server
                .into_iter()
                .chain(disk)
                .chain(self.host.timer_faults(now))
                .chain(self.host.residency_fault())
                .chain(self.memory.faults(self.tap.scarcity()))
                .chain(self.live.faults())
                .collect(),
            players: self.tap.players_online(),
        };
        let deployment = Deployment {
            processes: self.processes.summary(own),
            memory: self.memory_report(),
            ..self.host.deployment(now.mono)
        };
        Vitals { deployment: Some(Box::new(deployment)), ..self.vitals(now) }
    }

    /// Answers and removes the requests for the vitals.
    pub(super) fn answer_vitals(&mut self, now: Now, conn: ConnId, requests: &mut Vec<Request>) {
        for Request { id, body, .. } in
            requests.extract_if(.., |request| matches!(request.body, RequestBody::Vitals(_)))
        {
            let RequestBody::Vitals(ask) = body else { continue };
            let answer = self.handle_vitals(now, conn, *ask);
            self.answer_all(conn, &[Answer::new(id, answer)]);
        }
    }

    fn handle_vitals(&mut self, now: Now, conn: ConnId, ask: VitalsAsk) -> AnswerBody {
        match ask {
            VitalsAsk::Read => return AnswerBody::Vitals(Box::new(self.vitals_with_deployment(now))),
            VitalsAsk::Heat(minutes) => return AnswerBody::Heat(Box::new(self.host.heat(now, minutes))),
            VitalsAsk::Process(mut report) => {
                // A gateway cannot tell a cut link from a node that is down.
                let running = report.unreached.iter().filter(|node| self.host.hears_steadily(now.mono, **node));
                let running: Vec<String> = running.map(ToString::to_string).collect();
                if !running.is_empty() {
                    report.state.faults.insert(ProcessFault::CutOff, format!("to {}", running.join(", ")));
                }
                self.processes.record(now.mono, report, self.clients.level(conn));
                return AnswerBody::Changed;
            }
            VitalsAsk::Heartbeat(service, report) => self.services.heartbeat(now.mono, conn, service, report),
            VitalsAsk::Retire(service) => self.retire(conn, service.kind()),
            VitalsAsk::RetireGateways => self.retire(conn, ProcessKind::Gateway),
        }
        AnswerBody::Vitals(Box::new(self.vitals(now)))
    }

    fn retire(&mut self, conn: ConnId, kind: ProcessKind) {
        tracing::info!(service = kind.word(), "an operator has retired a service");
        self.processes.retire(kind);
        if let Some(service) = Service::ALL.into_iter().find(|service| service.kind() == kind) {
            self.services.retire(service);
        }

        // Every node gets the request, and the audit log needs one entry.
        let is_lowest = self.host.reachable().iter().all(|peer| *peer > self.data.node);
        if let Some(session) = self.clients.session(conn).filter(|_| is_lowest) {
            self.tap.note(operator_note(session, "retire", kind.word().to_owned()));
        }
    }

    /// Takes note of the requests of a program from an earlier release. If it would replay logs that it cannot read, it is told so.
    pub(super) fn screen_earlier_program(&mut self, conn: ConnId, requests: &mut Vec<Request>) {
        let reads = self.clients.level(conn);
        if reads < FeatureLevel::FIFTH {
            for request in &*requests {
                self.processes.observe(conn, reads, &request.body);
            }
        }

        // Such a gateway registers players even without an access list, and would ignore a closed registration.
        let is_gateway =
            || self.clients.session(conn).is_some_and(|it| matches!(it.token.subject, Subject::Gateway(_)));
        if reads < FeatureLevel::SIXTH && is_gateway() && !self.host.roster().record.settings.is_empty() {
            for request in requests.extract_if(.., |request| matches!(request.body, RequestBody::Write { .. })) {
                let reason = "the cluster has stored settings: run this gateway with version 0.6.0 or later".to_owned();
                self.answer_all(conn, &[Answer::new(request.id, AnswerBody::Refused(Refusal::NotAllowed { reason }))]);
            }
        }

        let level = self.host.cluster_level();
        for request in
            requests.extract_if(.., |request| reads < level && matches!(request.body, RequestBody::Backup(_)))
        {
            let reason = format!(
                "the cluster is at feature level {level}, whose logs version {} cannot read: run version {} or later",
                reads.first_version(),
                level.first_version()
            );
            self.answer_all(conn, &[Answer::new(request.id, AnswerBody::Refused(Refusal::NotAllowed { reason }))]);
        }
    }

    /// Expires heartbeats, and exchanges with the peers which processes are expected.
    pub(super) fn sweep_processes(&mut self, now: Mono) {
        self.services.merge(self.host.gossip_services(self.services.counts()));

        self.processes.sweep(now);
        self.processes.merge(self.host.gossip_expectations(self.processes.expected()));
        self.expectations_file.store(self.processes.expected());

        let silent = self.services.reports(now).into_iter().filter(|(_, report)| report.is_none());
        self.host.set_process_levels(self.processes.levels(silent.map(|(service, _)| service.kind())));
    }

    /// Why the node's keys keep it from serving.
    pub(super) fn key_problem(&self) -> Option<String> {
        let node = self.data.node;
        if let Some(kind) = self.keys.stale().first() {
            return Some(api_json::Warning::stale_keys(node, *kind).to_string());
        }

        // With an outdated authority and an empty disk, the node never gets to see the keyring.
        let peers = if self.host.is_ready() { Vec::new() } else { self.transport.peers() };
        let refused = peers.iter().find(|peer| peer.has_certificate_trouble());
        refused.filter(|_| !peers.iter().any(|peer| peer.connected)).map(|PeerStatus { node: peer, .. }| {
            format!(
                "{node} and {peer} do not accept each other's certificates: check the address of {peer}, and that neither has keys \
                 from before a rotation of the authority"
            )
        })
    }

    pub(super) fn announce_time(&mut self, now: Now) {
        let (time, last) = (self.host.log_time(now), self.announced_time);
        let drift = time.0.abs_diff(last.wall.plus(now.mono.since(last.mono) / MS).0);
        if drift <= MAX_CLIENT_DRIFT_MS {
            return;
        }

        self.announced_time = Now { wall: time, ..now };
        let answer = [Answer::new(0, AnswerBody::Time(time))];
        for conn in self.clients.at_level(FeatureLevel::FIRST) {
            if self.clients.level(conn) >= answer[0].body.since() {
                self.answer_all(conn, &answer);
            } else if drift > MAX_LEGACY_JUMP_MS {
                self.close_client(conn, "the world's time has changed: connect again");
            }
        }
    }
}
