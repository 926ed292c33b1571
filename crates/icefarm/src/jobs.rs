//! Changes that take a while: draining and removing nodes, and evening them out. The cluster carries them out by itself; this
//! orders them and shows how far they are, and can be interrupted at any moment.

use crate::condition;
use crate::exit::{Exit, Failure};
use crate::play::Session;
use crate::replica::LOOK_EVERY;
use crate::{stdout, words};
use ::json::{Job, Jobs, PlanAnswer, WhyAnswer};
use client::{Error, NodeState, NodeStatus, ShardStatus};
use paxos::NodeId;
use paxos::QuorumSystem;
use paxos::quorum::QuorumSpec;
use placement::directory::{Move, Task};
use placement::homes::Chosen;
use placement::planner::ShardView;
use placement::{JobId, ShardId};
use serde::Serialize;
use serde_json::json;
use wire::{DirectoryAnswer, DirectoryAsk, JobReport, JobState, Why};
use world::{Bucket, Millis};

/// Asks the directory.
pub async fn ask(session: &Session<'_>, doing: &str, ask: DirectoryAsk) -> Result<DirectoryAnswer, Failure> {
    session.client.directory(ask).await.map_err(|error| match &error {
        // The reason says what is in the way, and nothing of it is about the game.
        Error::Invalid { reason } => Failure::new(Exit::Rejected, format!("{doing}: {reason}")),
        _ => session.explain(doing, None, &error),
    })
}

/// Begins a job, and waits for it unless told otherwise.
pub async fn begin(session: &Session<'_>, task: Task, detach: bool) -> Result<(), Failure> {
    wait_for(session, &describe(task), DirectoryAsk::Begin(task), detach).await
}

/// Removes a node, and waits for it unless told otherwise.
pub async fn remove(session: &Session<'_>, node: NodeId, detach: bool) -> Result<(), Failure> {
    let removed = begin(session, Task::Remove(node), detach).await;
    let is_known = session.client.known_nodes().iter().any(|entry| entry.id == node);
    let Err(failure) = removed else { return Ok(()) };
    match session.client.directory(DirectoryAsk::Plan).await {
        Ok(DirectoryAnswer::Plan(plan)) if is_known && !plan.effects.contains_key(&node) => Err(failure.hint(format!(
            "if {node} was added and never started, delete its folder, and its entry in {}",
            session.globals.cluster.display()
        ))),
        _ => Err(failure),
    }
}

/// Splits a shard in two, and waits until both halves have leaders unless told otherwise.
pub async fn split(session: &Session<'_>, shard: ShardId, detach: bool) -> Result<(), Failure> {
    wait_for(session, &format!("splitting shard {shard}"), DirectoryAsk::Split(shard), detach).await
}

/// Merges two neighbouring shards, and waits until one holds all that both had unless told otherwise.
pub async fn merge(session: &Session<'_>, [one, other]: [ShardId; 2], detach: bool) -> Result<(), Failure> {
    let doing = format!("merging shards {one} and {other}");
    wait_for(session, &doing, DirectoryAsk::Merge(one, other), detach).await
}

async fn wait_for(session: &Session<'_>, doing: &str, order: DirectoryAsk, detach: bool) -> Result<(), Failure> {
    let DirectoryAnswer::Done(Some(job)) = ask(session, doing, order.clone()).await? else {
        return Err(Failure::new(Exit::Bug, format!("{doing}: the cluster named no job")));
    };
    if let DirectoryAsk::Begin(Task::Drain(node) | Task::Remove(node)) = order {
        eprintln!("{doing} goes on if you interrupt this; `icefarm admin undrain {node}` calls it off");
    }
    let (mut told, mut printed) = (None, String::new());
    loop {
        let report = find(session, doing, job).await?;
        if let DirectoryAsk::Begin(task) = order
            && report.task != task
            && told.is_none()
        {
            eprintln!("{} is under way, and goes further", describe(report.task));
        }
        let progress = (report.done, report.state);
        if told.replace(progress) != Some(progress) {
            let what = if report.task == Task::Rebalance { "moves" } else { "shards" };
            let line = format!("{doing}: {} of {} {what}{}", report.done, report.of, why(&report));
            if session.globals.json {
                stdout::json(&Job::from(&report))?;
            } else if line != printed {
                // The line does not show the state, so a change of state alone must not repeat it.
                eprintln!("{line}");
                printed = line;
                if report.paused {
                    eprintln!("  let it go on: icefarm admin resume {job}");
                }
            }
        }
        match report.state {
            _ if detach => {
                eprintln!("job {job} goes on; `icefarm admin jobs` shows how far it is");
                return Ok(());
            }
            JobState::Done => return Ok(()),
            JobState::Failed => return Err(Failure::new(Exit::Rejected, format!("{doing}: {}", report.reason))),
            JobState::Running | JobState::Waiting => tokio::time::sleep(LOOK_EVERY).await,
        }
    }
}

async fn find(session: &Session<'_>, doing: &str, job: JobId) -> Result<JobReport, Failure> {
    let DirectoryAnswer::Jobs(jobs) = ask(session, doing, DirectoryAsk::Jobs).await? else {
        return Err(nonsense(doing));
    };
    let report = jobs.into_iter().find(|report| report.id == job);
    report.ok_or_else(|| Failure::new(Exit::Rejected, format!("{doing}: job {job} is no longer known")))
}

/// Takes a node back into service.
pub async fn undrain(session: &Session<'_>, node: NodeId) -> Result<(), Failure> {
    ask(session, &format!("undraining {node}"), DirectoryAsk::Undrain(node)).await?;
    if session.globals.json {
        return stdout::json(&json!({ "outcome": "changed", "node": node.to_string() }));
    }
    stdout::text(&format!("{node} may hold and lead shards again\n"))
}

/// Pauses a job, or lets it go on.
pub async fn pause(session: &Session<'_>, job: JobId, paused: bool) -> Result<(), Failure> {
    let (doing, done) = if paused { ("pausing", "is paused") } else { ("resuming", "goes on") };
    ask(session, &format!("{doing} job {job}"), DirectoryAsk::Pause(job, paused)).await?;
    if session.globals.json {
        return stdout::json(&json!({ "outcome": "changed", "job": job.0 }));
    }
    stdout::text(&format!("job {job} {done}\n"))
}

/// Lists the jobs.
pub async fn list(session: &Session<'_>) -> Result<(), Failure> {
    const DOING: &str = "admin jobs";
    let DirectoryAnswer::Jobs(jobs) = ask(session, DOING, DirectoryAsk::Jobs).await? else {
        return Err(nonsense(DOING));
    };
    if session.globals.json {
        return stdout::json(&Jobs::from(&jobs[..]));
    }
    if jobs.is_empty() {
        return stdout::text("nothing is under way, and nothing was lately\n");
    }
    let mut rows = vec![["job", "what", "state", "shards", ""].map(str::to_owned).to_vec()];
    rows.extend(jobs.iter().map(|job| {
        let shards = format!("{} of {}", job.done, job.of);
        vec![job.id.to_string(), describe(job.task), job.state.word().to_owned(), shards, job.reason.clone()]
    }));
    stdout::text(&words::table(&rows))
}

/// Shows what evening out would do.
pub async fn plan(session: &Session<'_>) -> Result<(), Failure> {
    const DOING: &str = "admin rebalance";
    let DirectoryAnswer::Plan(plan) = ask(session, DOING, DirectoryAsk::Plan).await? else {
        return Err(nonsense(DOING));
    };
    if session.globals.json {
        return stdout::json(&PlanAnswer::from(&plan));
    }
    if plan.moves.is_empty() && plan.handovers.is_empty() {
        return stdout::text("every node has its share already\n");
    }
    let moves = plan
        .moves
        .iter()
        .map(|next| format!("shard {}: a replica moves from {} to {}\n", next.shard, next.from, next.to));
    let leaders = plan
        .handovers
        .iter()
        .map(|next| format!("shard {}: {} leads it instead of {}\n", next.shard, next.to, next.from));
    let lines: String = moves.chain(leaders).collect();
    let mut rows = vec![["node", "replicas", "then", "leads", "then"].map(str::to_owned).to_vec()];
    rows.extend(plan.effects.iter().map(|(node, effect)| {
        let figures = [effect.replicas.0, effect.replicas.1, effect.leads.0, effect.leads.1];
        std::iter::once(node.to_string()).chain(figures.map(|figure| figure.to_string())).collect()
    }));
    stdout::text(&format!("{lines}\n{}", words::table(&rows)))
}

/// Says why a shard is where it is.
pub async fn why_there(session: &Session<'_>, shard: ShardId) -> Result<(), Failure> {
    const DOING: &str = "admin why";
    let DirectoryAnswer::Why(why) = ask(session, DOING, DirectoryAsk::Why(shard)).await? else {
        return Err(nonsense(DOING));
    };
    let (nodes, shards) = tokio::join!(session.client.nodes(), session.client.shards());
    let state = State::of(shard, &why, &nodes.unwrap_or_default(), &shards.unwrap_or_default().shards);
    if session.globals.json {
        return stdout::json(&Reasons { why: WhyAnswer::new(shard, &why), state });
    }
    stdout::text(&format!("{}\n", reasons(shard, why, &state, session.client.time()).join("\n")))
}

/// What the directory does not know of a shard.
#[derive(Debug, Default, PartialEq, Eq, Serialize)]
struct State {
    /// Voters that its leader does not hear.
    silent: Vec<String>,
    /// Voters that must be repaired before their votes count.
    unheeded: Vec<String>,
    /// Whether it was merged away.
    ended: bool,
}

#[derive(Serialize)]
struct Reasons {
    #[serde(flatten)]
    why: WhyAnswer,
    #[serde(flatten)]
    state: State,
}

impl State {
    fn of(shard: ShardId, why: &Why, nodes: &[NodeStatus], shards: &[ShardStatus]) -> Self {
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
        let unheeded = status.map(condition::unheeded).unwrap_or_default();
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

/// The same for people, line by line.
fn reasons(shard: ShardId, why: Why, state: &State, now: Millis) -> Vec<String> {
    let place = match &why.view {
        None if state.ended => format!("there is no shard {shard} any more: it was merged with another one"),
        None => format!("shard {shard} has no leader just now"),
        Some(view) => {
            let quorum = view.quorum.as_deref().and_then(decides).unwrap_or_default();
            format!("{} leads shard {shard}; {} vote{quorum}", view.leader, words::list(&view.voters))
        }
    };
    let silent = (!state.silent.is_empty()).then(|| format!("{} cannot be heard now", words::list(&state.silent)));
    let unheeded = state.unheeded.iter().map(|node| {
        format!("the vote of {node} does not count, since its disk is a new one: run `icefarm admin repair {node}`")
    });
    let quorum = why.view.as_ref().and_then(ShardView::quorum);
    let survives = why.survives.zip(quorum).map(|(survives, quorum)| {
        let all = quorum.voters().iter().all(|node| state.counts(*node));
        let them = if all { "them" } else { "the others" };
        let nodes = match spare(&quorum, state) {
            0 => return format!("it needs all of {them} to go on"),
            1 => "any one".to_owned(),
            nodes => format!("any {nodes}"),
        };
        let regions = match survives.needs.as_slice() {
            [] => String::new(),
            needed => format!(", but not without region {}", words::list(needed)),
        };
        format!("it goes on without {nodes} of {them}{regions}")
    });
    let home = why.home.map(|home| {
        let who = match home.chosen {
            Chosen::Policy => "the map file says so",
            Chosen::Operator => "an operator asked for it",
            Chosen::Players => "most of those who write there are near",
        };
        let ago = words::duration(now.0.saturating_sub(home.since.0));
        format!("its leader should be in {} since {ago} ago: {who}", home.region)
    });
    let moving =
        why.moving.map(|next| format!("a replica is on its way from {} to {}: {}", next.from, next.to, next.reason));
    let past = why.past.iter().map(|past| {
        let ago = words::duration(now.0.saturating_sub(past.at.0));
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
    let now = std::iter::once(place).chain(silent).chain(unheeded).chain(survives);
    now.chain(home).chain(moving).chain(past).chain(unexplained).collect()
}

/// How many more voters a shard can lose and still go on, whichever they are.
fn spare(quorum: &QuorumSystem, state: &State) -> u32 {
    let there: Vec<NodeId> = quorum.voters().iter().copied().filter(|node| state.counts(*node)).collect();
    // At most 16 vote, so there are few enough sets of them to try.
    let is_fatal = |lost: &u32| {
        let votes = |node| there.iter().position(|voter| *voter == node).is_some_and(|nth| lost >> nth & 1 == 0);
        !quorum.prepare_quorum_where(votes) || !quorum.accept_quorum_where(votes)
    };
    (1..1_u32 << there.len()).filter(is_fatal).map(u32::count_ones).min().unwrap_or(0).saturating_sub(1)
}

/// Who decides, if it is not any majority.
fn decides(quorum: &QuorumSystem) -> Option<String> {
    match quorum.spec() {
        QuorumSpec::Flexible { prepare, accept, .. } => {
            Some(format!(": any {accept} of them decide, and any {prepare} elect a leader"))
        }
        QuorumSpec::Weighted { weights, threshold } => {
            let several = weights.iter().filter(|(_, weight)| **weight > 1);
            let several = several.map(|(node, weight)| format!("{node} has {weight}"));
            Some(format!(": {threshold} votes decide, and {}", words::list(several)))
        }
        _ => None,
    }
}

fn describe(task: Task) -> String {
    match task {
        Task::DrainLeaders(node) => format!("draining the leaders of {node}"),
        Task::Drain(node) => format!("draining {node}"),
        Task::Remove(node) => format!("removing {node}"),
        Task::Replace(node) => format!("replacing what {node} held"),
        Task::Rebalance => "evening out the nodes".to_owned(),
        Task::Split { shard, .. } => format!("splitting shard {shard}"),
        Task::Merge(shard) => format!("merging shard {shard} with the one before it"),
    }
}

fn why(report: &JobReport) -> String {
    if report.reason.is_empty() { String::new() } else { format!(" ({})", report.reason) }
}

pub fn nonsense(doing: &str) -> Failure {
    Failure::new(Exit::Bug, format!("{doing}: the cluster answered something else"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples;
    use placement::Survival;

    fn why(voters: &[u32]) -> Why {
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
        Why { view: Some(view), survives: Some(Survival::default()), home: None, moving: None, past: Vec::new() }
    }

    fn said(voters: &[u32], silent: &[&str], unheeded: &[&str]) -> String {
        let names = |nodes: &[&str]| nodes.iter().map(ToString::to_string).collect();
        let state = State { silent: names(silent), unheeded: names(unheeded), ended: false };
        reasons(ShardId(1), why(voters), &state, Millis(0)).join("\n")
    }

    #[test]
    fn what_a_shard_survives_depends_on_who_is_there() {
        assert!(said(&[1, 2, 3], &[], &[]).contains("it goes on without any one of them"));
        assert!(said(&[1, 2, 3], &["n3"], &[]).contains("n3 cannot be heard now\nit needs all of the others to go on"));
        assert!(said(&[1, 2, 3], &[], &["n2"]).contains("`icefarm admin repair n2`\nit needs all of the others"));
        assert!(said(&[1, 2, 3, 4, 5], &["n5"], &[]).contains("it goes on without any one of the others"));
        assert!(said(&[1], &[], &[]).contains("it needs all of them to go on"));
    }

    #[test]
    fn a_shard_whose_land_others_have_was_merged_away_and_any_other_waits_for_a_leader() {
        let none = Why { view: None, survives: None, home: None, moving: None, past: Vec::new() };
        let (mut whole, part) = (samples::shard(&[1], &[], &[]), samples::shard(&[1], &[], &[]));
        whole.buckets = (0, u16::MAX);
        let ended = |shard, shards: &[ShardStatus]| State::of(ShardId(shard), &none, &[], shards).ended;
        assert!(ended(2, std::slice::from_ref(&whole)));
        assert!(!ended(2, &[part]) && !ended(1, &[whole]));
    }
}
