//! The status of nodes, from their reports about themselves.

use client_proto::Success;
use wire::NodeReport;
use world::FeatureLevel;

use crate::profile::NodeEntry;

/// A node of the profile, and its report about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeStatus {
    /// The node's entry in the profile.
    pub entry: NodeEntry,
    /// Whether it answers.
    pub state: NodeState,
    /// The feature level of its data, as far as the nodes know.
    pub level: Option<FeatureLevel>,
}

/// Whether a node answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeState {
    /// It answers, with this report.
    Up(Box<NodeReport>),
    /// It does not answer, for this reason.
    Down(String),
}

pub(crate) fn node_state(answer: Result<Success, crate::Error>, connection_errors: Option<&String>) -> NodeState {
    match answer {
        Ok(Success::Node(report)) => NodeState::Up(report),
        Ok(_) => NodeState::Down(crate::player::mismatched_answer().to_string()),
        Err(crate::Error::Unavailable { reason: client_proto::Reason::NotConnected, .. }) => {
            NodeState::Down(connection_errors.cloned().unwrap_or_else(|| "it does not answer".into()))
        }
        Err(error) => NodeState::Down(connection_errors.cloned().unwrap_or_else(|| error.to_string())),
    }
}

/// The entry of a node that this client has learned of, with what the node says of itself.
pub(crate) fn completed(entry: NodeEntry, state: &NodeState) -> NodeEntry {
    match state {
        NodeState::Up(report) if entry.http.is_empty() => {
            NodeEntry { http: report.http.clone(), region: report.region.clone(), ..entry }
        }
        _ => entry,
    }
}
