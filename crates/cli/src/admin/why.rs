//! `icefarm admin why`: explains a shard's placement, its quorum, which failures it survives, and why it is split or not.

use super::query::{query_directory, unexpected_answer};
use super::{balancing, node_health};
use crate::output::{Failure, stdout, text};
use crate::session::Session;
use api_json::{Splits, WhyAnswer};
use client::{NodeState, NodeStatus, ShardStatus};
use paxos::quorum::QuorumSpec;
use paxos::{NodeId, QuorumSystem};
use placement::directory::Move;
use placement::homes::HomeSource;
use placement::planner::ShardView;
use placement::splits::{PastSplit, SplitDecision};
use placement::{ShardId, Survive};
use serde::Serialize;
use wire::splits::SplitReport;
use wire::{DirectoryAnswer, DirectoryAsk, PlacementReport, ReplicaRole, ShardLayout};
use world::{Bucket, Millis};

pub async fn run(session: &Session<'_>, shard: ShardId) -> Result<(), Failure> {
    const ACTION: &str = "admin why";
    let DirectoryAnswer::Why(why) = query_directory(session, ACTION, DirectoryAsk::Why(shard)).await? else {
        return Err(unexpected_answer(ACTION));
    };
    let (nodes, shards, controls) =
        tokio::join!(session.client.nodes(), session.client.shards(), balancing::controls(session));
    let is_pinned = controls.is_some_and(|controls| controls.pinned.contains(&shard));
    let state = VoterState::of(shard, &why, &nodes.unwrap_or_default(), &shards.unwrap_or_default().shards);
    if session.globals.json {
        return stdout::json(&Explanation { why: WhyAnswer::new(shard, &why), state, is_pinned });
    }

    let mut lines = explain(shard, why, &state, session.client.time());
    if is_pinned {
        lines.push(format!("it is pinned: balancing leaves it in place until `icefarm admin unpin {shard}`"));
    }
    stdout::text(&format!("{}\n", lines.join("\n")))
}

/// What the nodes' own reports add to the directory's answer.
#[derive(Debug, Default, PartialEq, Eq, Serialize)]
struct VoterState {
    /// Voters that its leader does not hear.
    silent: Vec<String>,
    /// Voters that must be repaired before their votes count.
    unheeded: Vec<String>,
    /// Whether it was merged away.
    ended: bool,
}

#[derive(Serialize)]
struct Explanation {
    #[serde(flatten)]
    why: WhyAnswer,
    #[serde(flatten)]
    state: VoterState,
    is_pinned: bool,
}

impl VoterState {
    fn of(shard: ShardId, why: &PlacementReport, nodes: &[NodeStatus], shards: &[ShardStatus]) -> Self {
        let Some(view) = &why.view else {
            // If other shards have all the land, there is none left for this one.
            let land: u32 = shards.iter().map(|status| u32::from(status.buckets.1 - status.buckets.0) + 1).sum();
            let ended = land >= Bucket::COUNT && shards.iter().all(|status| status.shard != shard);
            return Self { ended, ..Self::default() };
        };
        let leader = nodes.iter().find_map(|node| match &node.state {
            NodeState::Up(report) if report.node == view.leader => Some(report),
            _ => None,
        });
        let is_silent =
            |node: &&NodeId| **node != view.leader && leader.is_some_and(|leader| !leader.hears.contains(node));
        let status = shards.iter().find(|status| status.shard == shard);
        let unheeded = status.map(node_health::stale_members).unwrap_or_default();
        Self {
            silent: view.voters.iter().filter(is_silent).map(ToString::to_string).collect(),
            unheeded: view.voters.iter().filter(|node| unheeded.contains(node)).map(ToString::to_string).collect(),
            ended: false,
        }
    }

    fn counts(&self, node: NodeId) -> bool {
        let node = node.to_string();
        !self.silent.contains(&node) && !self.unheeded.contains(&node)
    }
}

fn explain(shard: ShardId, why: PlacementReport, state: &VoterState, now: Millis) -> Vec<String> {
    let place = match &why.view {
        None if state.ended => format!("there is no shard {shard} any more: it was merged with another one"),
        None => format!("shard {shard} has no leader just now"),
        Some(view) => {
            let quorum = view.quorum.as_deref().and_then(describe_quorum).unwrap_or_default();
            format!("{} leads shard {shard}; {} vote{quorum}", view.leader, text::list(&view.voters))
        }
    };
    let silent = (!state.silent.is_empty()).then(|| format!("{} cannot be heard now", text::list(&state.silent)));
    let unheeded = state.unheeded.iter().map(|node| {
        format!("the vote of {node} does not count, since its disk is a new one: run `icefarm admin repair {node}`")
    });
    let quorum = why.view.as_ref().and_then(ShardView::quorum);
    let survives = why.survives.zip(quorum).map(|(survives, quorum)| {
        let all = quorum.voters().iter().all(|node| state.counts(*node));
        let them = if all { "them" } else { "the others" };
        let nodes = match tolerated_failures(&quorum, state) {
            0 => return format!("it needs all of {them} to go on"),
            1 => "any one".to_owned(),
            nodes => format!("any {nodes}"),
        };
        let regions = match survives.needs.as_slice() {
            [] => String::new(),
            needed => format!(", but not without region {}", text::list(needed)),
        };
        format!("it goes on without {nodes} of {them}{regions}")
    });
    let home = why.home.map(|home| {
        let reason = match home.chosen {
            HomeSource::Policy => "the policy says so",
            HomeSource::Operator => "an operator asked for it",
            HomeSource::Players => "most of those who write there are near",
        };
        let ago = text::duration(now.0.saturating_sub(home.since.0));
        format!("its leader should be in {} since {ago} ago: {reason}", home.region)
    });
    let moving =
        why.moving.map(|next| format!("a replica is on its way from {} to {}: {}", next.from, next.to, next.reason));
    let past = why.past.iter().map(|past| {
        let ago = text::duration(now.0.saturating_sub(past.at.0));
        let Move { from, to, reason, .. } = past.what;
        let came = if past.arrived { "moved" } else { "did not get" };
        format!("{ago} ago a replica {came} from {from} to {to}: {reason}")
    });
    let is_explained = home.is_some() || moving.is_some() || past.len() > 0 || state.ended;
    let unexplained = (!is_explained).then(|| {
        "none of its replicas has moved lately, unless an operator has done so by hand; leaders change when nodes stop, and to even out \
         what the nodes do"
            .to_owned()
    });
    let splits = why.layout.as_ref().zip(why.view).map(|(layout, view)| describe_splits(&view, &layout.splits, now));
    let now = std::iter::once(place)
        .chain(silent)
        .chain(unheeded)
        .chain(survives)
        .chain(why.layout.as_deref().map(describe_layout).unwrap_or_default());
    now.chain(home).chain(moving).chain(past).chain(unexplained).chain(splits.unwrap_or_default()).collect()
}

fn describe_splits(view: &ShardView, report: &SplitReport, now: Millis) -> Vec<String> {
    let past = report.past.iter().map(|past| {
        let PastSplit { decision: SplitDecision { shard, at, load, measured, limit }, time } = *past;
        let what = if shard == view.shard {
            format!("it was split at bucket {}: it", at.0)
        } else {
            format!("it was split off shard {shard}, which")
        };
        let ago = text::duration(now.0.saturating_sub(time.0));
        format!("{ago} ago {what} had {measured} {}, above {} = {limit}", load.unit(), load.key())
    });
    std::iter::once(Splits::new(report, view.fields).verdict().to_owned()).chain(past).collect()
}

fn describe_layout(ShardLayout { survive, replicas, .. }: &ShardLayout) -> Vec<String> {
    let (mut voters, mut lines) = (Vec::new(), Vec::new());
    for replica in replicas {
        let place = format!("{} in {}", replica.node, text::place(&replica.region, &replica.zone));
        match replica.role {
            ReplicaRole::Voter => voters.push(place),
            ReplicaRole::RemoteCopy => lines.push(format!(
                "{place} is the standby from which it can be recovered, without the last commands, if its home is lost"
            )),
            ReplicaRole::ReadStandby => lines.push(format!("{place} is a standby while that region reads it")),
            ReplicaRole::Standby => lines.push(format!("{place} is a standby")),
        }
    }

    if *survive != Survive::Node {
        lines.insert(
            0,
            format!("it should survive the loss of a {}; its voters are {}", survive.word(), text::list(&voters)),
        );
    }
    lines
}

/// How many more voters the shard can lose, in the worst case, and keep its quorums.
fn tolerated_failures(quorum: &QuorumSystem, state: &VoterState) -> u32 {
    let working: Vec<NodeId> = quorum.voters().iter().copied().filter(|node| state.counts(*node)).collect();
    // At most 16 vote, so there are few enough sets of them to try.
    let is_fatal = |lost: &u32| {
        let votes = |node| working.iter().position(|voter| *voter == node).is_some_and(|nth| lost >> nth & 1 == 0);
        !quorum.prepare_quorum_where(votes) || !quorum.accept_quorum_where(votes)
    };
    (1..1_u32 << working.len()).filter(is_fatal).map(u32::count_ones).min().unwrap_or(0).saturating_sub(1)
}

fn describe_quorum(quorum: &QuorumSystem) -> Option<String> {
    match quorum.spec() {
        QuorumSpec::Flexible { prepare, accept, .. } => {
            Some(format!(": any {accept} of them decide, and any {prepare} elect a leader"))
        }
        QuorumSpec::Weighted { weights, threshold } => {
            let several = weights.iter().filter(|(_, weight)| **weight > 1);
            let several = several.map(|(node, weight)| format!("{node} has {weight}"));
            Some(format!(": {threshold} votes decide, and {}", text::list(several)))
        }
        QuorumSpec::Majority { .. } | QuorumSpec::Regional { .. } => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_data;
    use placement::FaultTolerance;

    fn why(voters: &[u32]) -> PlacementReport {
        let view = ShardView {
            shard: ShardId(1),
            configuration: 0,
            leader: NodeId(1),
            voters: voters.iter().copied().map(NodeId).collect(),
            quorum: None,
            standbys: Vec::new(),
            fields: 0,
            commands: 0,
            rules: 1,
            buckets: (Bucket(0), Bucket(9)),
            frozen: false,
            ended: Vec::new(),
        };
        PlacementReport {
            view: Some(view),
            survives: Some(FaultTolerance::default()),
            home: None,
            moving: None,
            past: Vec::new(),
            layout: None,
        }
    }

    fn explained(voters: &[u32], silent: &[&str], unheeded: &[&str]) -> String {
        let names = |nodes: &[&str]| nodes.iter().map(ToString::to_string).collect();
        let state = VoterState { silent: names(silent), unheeded: names(unheeded), ended: false };
        explain(ShardId(1), why(voters), &state, Millis(0)).join("\n")
    }

    #[test]
    fn the_tolerated_failures_depend_on_the_working_voters() {
        assert!(explained(&[1, 2, 3], &[], &[]).contains("it goes on without any one of them"));
        assert!(
            explained(&[1, 2, 3], &["n3"], &[]).contains("n3 cannot be heard now\nit needs all of the others to go on")
        );
        assert!(explained(&[1, 2, 3], &[], &["n2"]).contains("`icefarm admin repair n2`\nit needs all of the others"));
        assert!(explained(&[1, 2, 3, 4, 5], &["n5"], &[]).contains("it goes on without any one of the others"));
        assert!(explained(&[1], &[], &[]).contains("it needs all of them to go on"));
    }

    #[test]
    fn a_leaderless_shard_counts_as_merged_only_if_others_cover_all_buckets() {
        let none =
            PlacementReport { view: None, survives: None, home: None, moving: None, past: Vec::new(), layout: None };
        let (mut whole, part) = (test_data::shard(&[1], &[], &[]), test_data::shard(&[1], &[], &[]));
        whole.buckets = (0, u16::MAX);
        let ended = |shard, shards: &[ShardStatus]| VoterState::of(ShardId(shard), &none, &[], shards).ended;
        assert!(ended(2, std::slice::from_ref(&whole)));
        assert!(!ended(2, &[part]) && !ended(1, &[whole]));
    }
}
