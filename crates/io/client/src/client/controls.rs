//! Operators' calls about stored settings, pins and heat, and the check that precedes a stop.

use super::Client;
use crate::driver::Operation;
use crate::error::Error;
use crate::player::mismatched_answer;
use client_proto::{StopCheck, Success};
use paxos::NodeId;
use placement::{Impairments, SettingChanges, StoredSettings};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::controls::{ControlAsk, Controls};
use wire::heat::HeatReport;
use wire::vitals::VitalsAsk;
use wire::{AnswerBody, DirectoryAnswer, DirectoryAsk, NodeReport, RequestBody};

/// A change of settings is validated again after each concurrent one, at most this often.
const MAX_SETTINGS_CONFLICTS: usize = 32;
/// A voter that is not among a leader's fastest gets its slots within this time.
const CATCH_UP_TIME: Duration = Duration::from_millis(250);
const STOP_CHECK_ATTEMPTS: usize = 3;

impl Client {
    /// Sends `ask` to the directory. The answer is `None` if it has made a change.
    #[doc(hidden)]
    pub async fn control(&self, ask: ControlAsk) -> Result<Option<Controls>, Error> {
        match self.directory(DirectoryAsk::Control(Box::new(ask))).await? {
            DirectoryAnswer::Controls(controls) => Ok(Some(*controls)),
            DirectoryAnswer::Done(_) => Ok(None),
            _ => Err(mismatched_answer()),
        }
    }

    /// The stored settings, the pins, and the state of balancing and of a rolling restart.
    #[doc(hidden)]
    pub async fn controls(&self) -> Result<Controls, Error> {
        self.control(ControlAsk::Read).await?.ok_or_else(mismatched_answer)
    }

    /// Replaces the stored settings by `edit` of them, atomically. Returns the new settings, and what has changed.
    #[doc(hidden)]
    pub async fn edit_settings(
        &self,
        edit: impl Fn(&StoredSettings) -> StoredSettings,
    ) -> Result<(StoredSettings, SettingChanges), Error> {
        let mut base = self.controls().await?.settings;
        for _ in 0..MAX_SETTINGS_CONFLICTS {
            let wanted = edit(&base);
            let changes = base.changes_to(&wanted);
            if changes.is_empty() {
                return Ok((wanted, changes));
            }
            match self.control(ControlAsk::Settings { base, changes: changes.clone() }).await? {
                Some(current) => base = current.settings,
                None => return Ok((wanted, changes)),
            }
        }
        Err(Error::Invalid { reason: "others keep changing the settings: try again".to_owned() })
    }

    /// Each node's heat with the last `minutes`; `None` for a node that does not report it.
    #[doc(hidden)]
    pub async fn heat(&self, minutes: u8) -> Result<BTreeMap<NodeId, Option<HeatReport>>, Error> {
        let extract = |answer| if let AnswerBody::Heat(it) = answer { Some(*it) } else { None };
        let reports = self.reports(RequestBody::Vitals(Box::new(VitalsAsk::Heat(minutes))), extract).await?;
        Ok(reports.into_iter().map(|(node, report)| (node, report.ok())).collect())
    }

    /// Whether every shard would keep its quorum without `nodes`.
    #[doc(hidden)]
    pub async fn check_stop(&self, nodes: &BTreeSet<NodeId>) -> Result<StopCheck, Error> {
        let earlier = self.shards().await?;
        let mut check = StopCheck::default();
        for _ in 0..STOP_CHECK_ATTEMPTS {
            tokio::time::sleep(CATCH_UP_TIME).await;
            let DirectoryAnswer::Snapshot(cluster) = self.directory(DirectoryAsk::Snapshot).await? else {
                return Err(mismatched_answer());
            };
            if let Some(node) = nodes.iter().find(|node| !cluster.directory.nodes().contains_key(node)) {
                return Err(Error::Invalid { reason: format!("the cluster has no node {node}") });
            }
            // The replicas' reports come last, because the controller misses a node only after seconds.
            let (reports, shards) = tokio::try_join!(self.node_reports(), self.shards())?;
            check = StopCheck::new(nodes.clone(), &cluster, &reports, &earlier, &shards);
            if check.obstacle.is_none() {
                break;
            }
        }
        Ok(check)
    }

    /// The cut links and the void votes among the nodes that answer.
    #[doc(hidden)]
    pub async fn impairments(&self) -> Result<Impairments, Error> {
        let (reports, shards) = tokio::try_join!(self.node_reports(), self.shards())?;
        Ok(client_proto::impairments(&reports, &shards))
    }

    async fn node_reports(&self) -> Result<BTreeMap<NodeId, NodeReport>, Error> {
        let answers = self.ask_all(Operation::Node).await?.into_iter().map(|(_, answer)| answer);
        Ok(answers
            .filter_map(|it| if let Ok(Success::Node(report)) = it { Some((report.node, *report)) } else { None })
            .collect())
    }
}
