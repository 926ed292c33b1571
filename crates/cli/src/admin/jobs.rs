//! `icefarm admin drain`, `remove-node`, `rebalance`, `split`, `merge` and the commands that manage their jobs. The cluster runs a job by
//! itself; these commands start it and report its progress, so they can be interrupted at any time.

use super::gateways::warn_of_seeds;
use super::query::{POLL_INTERVAL, query_directory, unexpected_answer};
use crate::output::{Exit, Failure, stdout, text};
use crate::session::Session;
use api_json::{Job, Jobs, PlanAnswer};
use paxos::NodeId;
use placement::directory::Task;
use placement::{JobId, ShardId};
use serde_json::json;
use wire::{DirectoryAnswer, DirectoryAsk, JobReport, JobState};

/// Starts a job, and waits for it unless `detach` is set.
pub async fn begin(session: &Session<'_>, task: Task, detach: bool) -> Result<(), Failure> {
    start_and_wait(session, &describe(task), DirectoryAsk::Begin(task), detach).await
}

/// Removes a node, with a hint if the node never joined.
pub async fn remove(session: &Session<'_>, node: NodeId, detach: bool) -> Result<(), Failure> {
    let removed = begin(session, Task::Remove(node), detach).await;
    let is_known = session.client.known_nodes().iter().any(|entry| entry.id == node);
    let Err(failure) = removed else {
        warn_of_seeds(session, &[node].into()).await;
        return Ok(());
    };
    match session.client.directory(DirectoryAsk::Plan).await {
        Ok(DirectoryAnswer::Plan(plan)) if is_known && !plan.effects.contains_key(&node) => Err(failure.hint(format!(
            "if {node} was added and never started, delete its folder, and its entry in {}",
            session.globals.cluster.display()
        ))),
        _ => Err(failure),
    }
}

/// Splits a shard. The job ends when both shards have leaders.
pub async fn split(session: &Session<'_>, shard: ShardId, detach: bool) -> Result<(), Failure> {
    start_and_wait(session, &format!("splitting shard {shard}"), DirectoryAsk::Split(shard), detach).await
}

pub async fn merge(session: &Session<'_>, [one, other]: [ShardId; 2], detach: bool) -> Result<(), Failure> {
    let action = format!("merging shards {one} and {other}");
    start_and_wait(session, &action, DirectoryAsk::Merge(one, other), detach).await
}

async fn start_and_wait(
    session: &Session<'_>,
    action: &str,
    request: DirectoryAsk,
    detach: bool,
) -> Result<(), Failure> {
    let job = start(session, action, request.clone()).await?;
    if let DirectoryAsk::Begin(Task::Drain(node) | Task::Remove(node)) = request {
        eprintln!("{action} goes on if you interrupt this; `icefarm admin undrain {node}` calls it off");
    }
    follow(session, action, request, job, detach).await
}

pub async fn start(session: &Session<'_>, action: &str, request: DirectoryAsk) -> Result<JobId, Failure> {
    match query_directory(session, action, request).await? {
        DirectoryAnswer::Done(Some(job)) => Ok(job),
        _ => Err(Failure::new(Exit::Bug, format!("{action}: the cluster named no job"))),
    }
}

/// Reports the progress of the job that `request` has begun.
pub async fn follow(
    session: &Session<'_>,
    action: &str,
    request: DirectoryAsk,
    job: JobId,
    detach: bool,
) -> Result<(), Failure> {
    let (mut last, mut printed) = (None, String::new());
    loop {
        let report = find(session, action, job).await?;
        if let DirectoryAsk::Begin(task) = request
            && report.task != task
            && last.is_none()
        {
            eprintln!("{} is under way, and goes further", describe(report.task));
        }
        let progress = (report.done, report.state);
        if last.replace(progress) != Some(progress) {
            let what = if report.task == Task::Rebalance { "moves" } else { "shards" };
            let hint =
                if report.paused { format!("\n  let it go on: icefarm admin resume {job}") } else { String::new() };
            let line = format!("{action}: {} of {} {what}{}{hint}", report.done, report.of, reason_suffix(&report));
            if session.globals.json {
                stdout::json(&Job::from(&report))?;
            } else if line != printed {
                // The line does not show the state, so a change of state alone must not repeat it.
                eprintln!("{line}");
                printed = line;
            }
        }
        match report.state {
            _ if detach => {
                eprintln!("job {job} goes on; `icefarm admin jobs` shows how far it is");
                return Ok(());
            }
            JobState::Done => return Ok(()),
            JobState::Failed => return Err(Failure::new(Exit::Rejected, format!("{action}: {}", report.reason))),
            JobState::Running | JobState::Waiting => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
}

async fn find(session: &Session<'_>, action: &str, job: JobId) -> Result<JobReport, Failure> {
    let DirectoryAnswer::Jobs(jobs) = query_directory(session, action, DirectoryAsk::Jobs).await? else {
        return Err(unexpected_answer(action));
    };
    let report = jobs.into_iter().find(|report| report.id == job);
    report.ok_or_else(|| Failure::new(Exit::Rejected, format!("{action}: job {job} is no longer known")))
}

/// Takes a node back into service.
pub async fn undrain(session: &Session<'_>, node: NodeId) -> Result<(), Failure> {
    query_directory(session, &format!("undraining {node}"), DirectoryAsk::Undrain(node)).await?;
    if session.globals.json {
        return stdout::json(&json!({ "outcome": "changed", "node": node.to_string() }));
    }
    stdout::text(&format!("{node} may hold and lead shards again\n"))
}

pub async fn pause(session: &Session<'_>, job: JobId, paused: bool) -> Result<(), Failure> {
    let (action, done) = if paused { ("pausing", "is paused") } else { ("resuming", "goes on") };
    query_directory(session, &format!("{action} job {job}"), DirectoryAsk::Pause(job, paused)).await?;
    if session.globals.json {
        return stdout::json(&json!({ "outcome": "changed", "job": job.0 }));
    }
    stdout::text(&format!("job {job} {done}\n"))
}

pub async fn list(session: &Session<'_>) -> Result<(), Failure> {
    const ACTION: &str = "admin jobs";
    let DirectoryAnswer::Jobs(jobs) = query_directory(session, ACTION, DirectoryAsk::Jobs).await? else {
        return Err(unexpected_answer(ACTION));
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
    stdout::text(&text::table(&rows))
}

/// Shows what a rebalance would do.
pub async fn plan(session: &Session<'_>) -> Result<(), Failure> {
    const ACTION: &str = "admin rebalance";
    let DirectoryAnswer::Plan(plan) = query_directory(session, ACTION, DirectoryAsk::Plan).await? else {
        return Err(unexpected_answer(ACTION));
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
    stdout::text(&format!("{lines}\n{}", text::table(&rows)))
}

pub fn describe(task: Task) -> String {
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

fn reason_suffix(report: &JobReport) -> String {
    if report.reason.is_empty() { String::new() } else { format!(" ({})", report.reason) }
}
