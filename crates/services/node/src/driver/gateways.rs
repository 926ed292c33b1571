//! Answers the heartbeats of standalone gateways, and lists them.

use super::Node;
use host::Mono;
use shard::ConnId;
use wire::gateways::{GatewayHeartbeat, GatewayUpdate, GatewaysAnswer, GatewaysAsk, RosterExcerpt, RosterVersion};
use wire::{Answer, AnswerBody, Refusal, Request, RequestBody};
use world::FeatureLevel;

/// The most records of the access list in one answer.
const MAX_RECORDS: usize = 8_192;

impl Node {
    /// Answers and removes the requests about gateways.
    pub(super) fn answer_gateways(&mut self, now: Mono, conn: ConnId, requests: &mut Vec<Request>) {
        for Request { id, body, .. } in
            requests.extract_if(.., |request| matches!(request.body, RequestBody::Gateways(_)))
        {
            let RequestBody::Gateways(ask) = body else { continue };
            let answer = match *ask {
                GatewaysAsk::List => AnswerBody::Gateways(Box::new(GatewaysAnswer::List(self.gateways.list()))),
                // The gateway would take this node's roster for the stored settings.
                GatewaysAsk::Heartbeat(_) if self.awaits_settings => {
                    AnswerBody::Refused(Refusal::Overloaded { retry_after_ms: 100 })
                }
                GatewaysAsk::Heartbeat(heartbeat) => {
                    let update = self.update_for(now, conn, &heartbeat);
                    self.gateways.record(now, heartbeat.report);
                    AnswerBody::Gateways(Box::new(GatewaysAnswer::Update(update)))
                }
            };
            self.answer_all(conn, &[Answer::new(id, answer)]);
        }
    }

    fn update_for(&self, now: Mono, conn: ConnId, heartbeat: &GatewayHeartbeat) -> GatewayUpdate {
        let (access, roster) = (self.host.access(), self.host.roster());
        let version = RosterVersion { recoveries: roster.record.recoveries, version: roster.version };
        let excerpt = || RosterExcerpt {
            version,
            keyring: roster.record.keyring.clone(),
            removed: roster.removed.clone(),
            settings: roster.record.settings.clone(),
        };
        GatewayUpdate {
            records: access.after(heartbeat.access).take(MAX_RECORDS).collect(),
            access: access.version(),
            roster: (heartbeat.roster != Some(version)).then(excerpt),
            level: self.host.cluster_level(),
            is_saturated: self.load.is_saturated() && self.clients.level(conn) >= FeatureLevel::FIFTH,
            is_outage: self.host.is_nothing_served(now) && self.clients.level(conn) >= FeatureLevel::SEVENTH,
        }
    }
}
