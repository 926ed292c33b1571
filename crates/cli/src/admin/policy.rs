//! `admin policy show` and `admin policy apply`: the default read levels and the placement policy, which the cluster stores.

use super::diff;
use super::query::{query_directory, query_snapshot, unexpected_answer};
use crate::cluster::sizing;
use crate::output::{Exit, Failure, stdout, text};
use crate::session::Session;
use clap::Subcommand;
use paxos::NodeId;
use placement::{ClusterPolicy, PolicyBook, Residency, Survive};
use serde_json::{Value, json};
use settings::read_text;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::timeout;
use wire::vitals::VitalsAsk;
use wire::{ClusterSnapshot, DirectoryAnswer, DirectoryAsk, HomeChange, PolicyReport, PolicyReview, PolicySource};
use world::rules::Difference;
use world::{FeatureLevel, World};

/// How long other verbs wait for the report. The directory may have no leader.
const REPORT_TIMEOUT: Duration = Duration::from_secs(2);
/// The most entries that one change may have, so that it fits into a request.
const MAX_ENTRIES: usize = 1_024;

/// The policy that the cluster stores.
#[derive(Clone, Debug, Subcommand)]
pub enum PolicyVerb {
    /// Print the policy in force, whose files differ, and which shards do not meet it
    Show,
    /// Show what a file's policy would change, and put it into force if the cluster can meet it
    #[command(
        after_help = "Example:\n  icefarm admin policy apply maps/worlds/ice-age.toml --dry-run\n\nThe file's [[reads]] and [[policies]] replace all those in force, and an omitted read_standbys returns to its default. An omitted replace_after_s or only_in stays. What `admin policy show` prints is such a file."
    )]
    Apply {
        /// A world file, or a file with only `[[reads]]`, `[[policies]]`, `only_in`, `replace_after_s` and `read_standbys`
        file: PathBuf,
        /// Only validate it, and show the changes
        #[arg(long)]
        dry_run: bool,
    },
}

/// The report on the policy, if the cluster gives one soon.
pub async fn report(session: &Session<'_>) -> Option<PolicyReport> {
    match timeout(REPORT_TIMEOUT, session.client.directory(DirectoryAsk::Policy)).await {
        Ok(Ok(DirectoryAnswer::Policy(report))) => Some(*report),
        _ => None,
    }
}

async fn query_report(session: &Session<'_>, action: &str) -> Result<PolicyReport, Failure> {
    let DirectoryAnswer::Policy(report) = query_directory(session, action, DirectoryAsk::Policy).await? else {
        return Err(unexpected_answer(action));
    };
    Ok(*report)
}

fn in_force(report: &PolicyReport) -> ClusterPolicy {
    ClusterPolicy {
        book: Some(report.book.clone()),
        replace_after_s: Some(report.replace_after_s),
        read_standbys: report.read_standbys,
        resets_read_standbys: false,
    }
}

/// Prints the policy in force, as a file that `apply` takes.
pub async fn show(session: &Session<'_>) -> Result<(), Failure> {
    let report = query_report(session, "admin policy show").await?;
    let policy = in_force(&report);
    if session.globals.json {
        let mut answer = summary(&report);
        answer["policy"] = as_json(&policy)?;
        return stdout::json(&answer);
    }
    let source = match report.source {
        PolicySource::Files => "The policy in force, from the nodes' files.",
        PolicySource::Operator => "The policy in force, from `icefarm admin policy apply`.",
        PolicySource::Defaults => "The defaults are in force: the nodes have not all been heard with the same files.",
    };
    let comments: Vec<String> = std::iter::once(source.to_owned()).chain(warnings(&report)).collect();
    stdout::text(&format!("# {}\n{policy}", comments.join("\n# ")))
}

/// Shows what the policy in `file` changes, and puts it into force if the cluster can meet it.
pub async fn apply(session: &Session<'_>, file: &Path, dry_run: bool) -> Result<(), Failure> {
    let name = file.display().to_string();
    let action = format!("admin policy apply {name}");
    let text = read(file)?;
    let now = query_report(session, &action).await?;
    let mut next = parse(session, &name, &text, now.shards)?;
    if now.read_standbys.is_some() && next.read_standbys.is_none() {
        reset_read_standbys(&mut next, &query_snapshot(session, &action).await?);
    }
    let after = in_force(&now).updated(next.clone());
    let changes = differences(&now, &after);
    let notes = side_effects(&now, &next, &after);

    // An earlier release has no homes to review, and a policy that cannot be met is refused again below.
    let review = match session.client.directory(DirectoryAsk::ReviewPolicy(Box::new(next.clone()))).await {
        Ok(DirectoryAnswer::Review(review)) => review,
        Err(error @ client::Error::Unavailable { .. }) if next.since() > FeatureLevel::THIRD => {
            return Err(session.explain(&action, &error));
        }
        _ => PolicyReview::default(),
    };
    query_directory(session, &action, DirectoryAsk::ApplyPolicy { policy: Box::new(next), dry_run }).await?;

    let caveats = [review.caveats, notes, Vec::from_iter(untagged_newcomers(session, after.only_in()).await)].concat();
    for caveat in &caveats {
        stdout::note(format_args!("{name}: {caveat}"));
    }
    if session.globals.json {
        let changes: Vec<Value> = changes.iter().map(diff::to_json).collect();
        let outcome = if dry_run { "planned" } else { "changed" };
        return stdout::json(
            &json!({ "outcome": outcome, "changes": changes, "homes": review.homes, "caveats": caveats }),
        );
    }
    if changes.is_empty() {
        return stdout::text("this policy is in force already\n");
    }
    diff::print(session, &changes)?;
    stdout::text(&review.homes.iter().map(describe_home_change).collect::<String>())?;
    stdout::text(&if dry_run {
        format!("{} would change\n", text::count(changes.len() as u64, "value"))
    } else {
        "the policy is in force; `icefarm admin status` lists the shards that do not meet it yet\n".to_owned()
    })
}

/// On the wire, an omitted budget stays. Below feature level 7 no order can reset it, so it is set to what its default is now.
fn reset_read_standbys(next: &mut ClusterPolicy, cluster: &ClusterSnapshot) {
    if cluster.level >= FeatureLevel::SEVENTH {
        next.resets_read_standbys = true;
    } else {
        next.read_standbys = u32::try_from(next.read_standby_budget(cluster.shards.len())).ok();
    }
}

/// What `next` does, or leaves as it is, that its author may not expect. It leads to the policy `after`.
fn side_effects(now: &PolicyReport, next: &ClusterPolicy, after: &ClusterPolicy) -> Vec<String> {
    let entries = || after.book.iter().flat_map(|book| &book.policies);
    let mut notes = Vec::new();
    if entries().any(|entry| entry.replicas == Some(1)) {
        notes.push("with replicas = 1, one lost disk loses the land of its shards for good".to_owned());
    }
    if now.book.policies.iter().any(|entry| entry.split.has_any()) && entries().all(|entry| entry.split.is_empty()) {
        notes.push("it omits split_above_fields and split_above_per_s, which switches automatic splits off".to_owned());
    }
    if next.replace_after_s.is_none() && now.replace_after_s != ClusterPolicy::REPLACE_AFTER_S {
        notes.push(format!("it omits replace_after_s, which stays {}", now.replace_after_s));
    }

    for home in now.book.only_in.iter().flat_map(|only_in| only_in.0.keys()) {
        if after.only_in().is_none_or(|only_in| !only_in.0.contains_key(home)) {
            notes.push(format!("it lifts the only_in of {home}, so those shards may be copied to any region"));
        } else if next.only_in().is_none_or(|named| !named.0.contains_key(home)) {
            notes.push(format!("it omits the only_in of {home}, which stays in force"));
        }
    }
    notes
}

/// Warns that `only_in` protects no newcomer, if a process registers players without a tag.
pub async fn untagged_newcomers(session: &Session<'_>, only_in: Option<&Residency>) -> Option<String> {
    only_in?;
    let nodes = session.client.vitals(VitalsAsk::Read).await.ok()?;
    let mut states = nodes.values().filter_map(|node| node.deployment.as_ref()).flat_map(|it| &it.processes.states);
    states.any(|state| state.settings.get("local_wallets").is_some_and(|value| value == "false")).then(|| {
        "only_in does not keep new players in their regions while accounts.local_wallets is off: run `icefarm admin settings set \
         accounts.local_wallets=true`"
            .to_owned()
    })
}

fn describe_home_change(HomeChange { from, to, shards, fields, wallets }: &HomeChange) -> String {
    let [from, to] = [from, to].map(|home| home.as_deref().unwrap_or("none"));
    let wallets = wallets.map(|wallets| format!(" and {}", text::count(wallets, "wallet"))).unwrap_or_default();
    format!(
        "home from {from} to {to}: {} with {}{wallets}\n",
        text::count((*shards).into(), "shard"),
        text::count(*fields, "owned field")
    )
}

/// Reads a file that has only a policy, without a cluster.
pub fn read_alone(file: &Path, shards: u32) -> Result<ClusterPolicy, Failure> {
    ClusterPolicy::parse(&file.display().to_string(), &read(file)?, shards).map_err(Failure::usage)
}

pub fn read(file: &Path) -> Result<String, Failure> {
    read_text(file).map_err(|error| Failure::usage(format!("{}: {error}", file.display())))
}

/// Reads a world file, or a file that has only a policy.
pub fn parse(session: &Session<'_>, name: &str, text: &str, shards: u32) -> Result<ClusterPolicy, Failure> {
    let is_world = text.parse::<toml::Table>().is_ok_and(|table| table.contains_key("seed"));
    let policy = if is_world {
        let world = World::parse(name, text).map_err(Failure::usage)?;
        if world.seed != session.client.seed() {
            return Err(Failure::usage(format!("{name}: this is another world, since its seed or landscape differs")));
        }
        if !session.client.rules().differences(&world.rules).is_empty() {
            stdout::note(format_args!(
                "{name}: its rules are not those in force: `icefarm admin rules apply` changes them"
            ));
        }
        PolicyBook::parse(name, text, shards).map(|book| ClusterPolicy { book: Some(book), ..ClusterPolicy::default() })
    } else {
        ClusterPolicy::parse(name, text, shards)
    };
    let policy = policy.map_err(Failure::usage)?;
    let entries = policy.book.as_ref().map_or(0, |book| book.reads.len() + book.policies.len());
    if entries > MAX_ENTRIES {
        return Err(Failure::usage(format!("{name}: {entries} entries, and at most {MAX_ENTRIES} can be applied"))
            .hint("let one entry cover a range of shards"));
    }
    Ok(policy)
}

fn differences(now: &PolicyReport, next: &ClusterPolicy) -> Vec<Difference> {
    let mut changes = next.book.as_ref().map(|book| now.book.differences(book, now.shards)).unwrap_or_default();
    changes.extend(next.replace_after_s.filter(|next| *next != now.replace_after_s).map(|next| Difference {
        what: "replace_after_s".to_owned(),
        before: Some(now.replace_after_s.to_string()),
        after: Some(next.to_string()),
    }));
    changes.extend((next.read_standbys != now.read_standbys).then(|| Difference {
        what: "read_standbys".to_owned(),
        before: now.read_standbys.map(|budget| budget.to_string()),
        after: next.read_standbys.map(|budget| budget.to_string()),
    }));
    changes
}

/// Warns if the policies in the world file `text` differ from those in force, because `admin rules apply` does not change them.
pub async fn warn_if_different(session: &Session<'_>, name: &str, text: &str) {
    let Some(now) = report(session).await else { return };
    let is_in_force = |text: &str| {
        let applied = |book| in_force(&now).updated(ClusterPolicy { book: Some(book), ..ClusterPolicy::default() });
        PolicyBook::parse(name, text, now.shards).is_ok_and(|book| differences(&now, &applied(book)).is_empty())
    };
    // The operator's own file lacks the limits that `cluster init` has added to its copy.
    if !is_in_force(text) && !is_in_force(&sizing::with_split_limits(text)) {
        stdout::note(format_args!(
            "{name}: its [[policies]] and [[reads]] are not those in force, and are left out here: `icefarm admin policy apply {name}` applies them"
        ));
    }
}

/// What is wrong with the files or the shards, each with what to do.
pub fn warnings(report: &PolicyReport) -> Vec<String> {
    let differs = |what: &str, groups: &[Vec<NodeId>]| {
        let groups: Vec<String> = groups.iter().map(text::list).collect();
        (groups.len() > 1).then(|| {
            format!(
                "{what} between nodes ({}): no edit takes effect until all have it and were restarted",
                groups.join(" | ")
            )
        })
    };
    let files = [
        differs("the policies in world.toml differ", &report.world_files),
        differs("replace_after_s in live.toml differs", &report.live_files),
    ];
    let spread = if report.book.policies.iter().any(|entry| entry.survive == Some(Survive::Zone)) {
        ("whose replicas are not in the zones and regions that `survive` asks for", "start or add nodes there")
    } else {
        ("that would not survive the loss of a region", "run `icefarm admin rebalance`, or add nodes in other regions")
    };
    let advice = [
        (
            "with another number of voters than the policy asks for",
            "add nodes, or set `replicas` with `icefarm admin policy apply`",
        ),
        spread,
        ("led from outside the home that the policy names", "start, add or undrain a node there, or name other homes"),
        (
            "with a replica in a region that only_in excludes",
            "`icefarm admin why SHARD` shows where: start or add nodes in the allowed regions",
        ),
    ];
    let unmet = report.unmet.by_requirement().into_iter().zip(advice).filter(|((_, shards), _)| !shards.is_empty());
    let unmet = unmet.map(|((_, shards), (what, advice))| {
        let numbers: Vec<u32> = shards.iter().map(|shard| shard.0).collect();
        format!(
            "{} {what}: {}. If this lasts, {advice}",
            text::count(shards.len() as u64, "shard"),
            text::abbreviated(&numbers)
        )
    });
    files.into_iter().flatten().chain(unmet).collect()
}

/// The policy's source and [`warnings`] as JSON.
pub fn summary(report: &PolicyReport) -> Value {
    let differing =
        |groups: &[Vec<NodeId>]| groups.iter().skip(1).flatten().map(ToString::to_string).collect::<Vec<_>>();
    let unmet = report.unmet.by_requirement().map(|(what, shards)| (what.to_owned(), json!(shards)));
    json!({
        "source": match report.source {
            PolicySource::Files => "files",
            PolicySource::Operator => "operator",
            PolicySource::Defaults => "defaults",
        },
        "differing_files": { "world.toml": differing(&report.world_files), "live.toml": differing(&report.live_files) },
        "unmet": serde_json::Map::from_iter(unmet),
    })
}

/// The policy with the keys and values of its file.
fn as_json(policy: &ClusterPolicy) -> Result<Value, Failure> {
    let mut value: Value = toml::from_str(&policy.to_string())
        .map_err(|error| Failure::new(Exit::Bug, format!("the policy has no JSON form: {error}")))?;
    for key in ["reads", "policies"] {
        if value[key].is_null() {
            value[key] = json!([]);
        }
    }
    Ok(value)
}
