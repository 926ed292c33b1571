//! `icefarm admin recover`: goes on without lost nodes, although shards have lost their majority.

use super::keys::KeyArgs;
use super::lost_nodes;
use super::present::{self, cluster_failure, point_json};
use super::scratch::{self, random};
use crate::admin::gateways::warn_of_seeds;
use crate::admin::policy;
use crate::args::Globals;
use crate::output::text::moment;
use crate::output::{Failure, stdout, text};
use crate::runtime::block_on;
use crate::session::{Session, with_session};
use api_json::times::parse_moment;
use archive::recovery::{Archived, Concern, LossReport, Recovery, ShardLoss, Step};
use archive::{Catalog, Point};
use archive_io::{ClusterNodes, Target};
use land::Discrepancy;
use paxos::NodeId;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::io::IsTerminal;
use std::path::PathBuf;
use wire::processes::ProcessKind;
use wire::vitals::{Service, VitalsAsk};
use world::Millis;

/// The text lists at most this many shards and players. The JSON has all.
const MAX_LISTED: usize = 20;

/// `icefarm admin recover`.
#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "\
Make sure that the lost nodes never start again, and read \"No quorum\" in docs/runbook.md. If interrupted, run it again.

Examples:
  icefarm admin recover --lost n2 n3 --archive s3://backups/farm --key-file backup.key --dry-run
  icefarm admin recover --lost VA --archive s3://backups/farm --key-file backup.key")]
pub struct RecoverArgs {
    /// What is lost for good: nodes, zones (REGION/ZONE) or regions
    #[arg(long, value_name = "NODE|ZONE|REGION", required = true, num_args = 1.., value_delimiter = ',')]
    pub lost: Vec<String>,
    /// An archive of this cluster, for what no survivor has
    #[arg(long, value_name = "TARGET")]
    pub archive: Option<Target>,
    #[command(flatten)]
    pub keys: KeyArgs,
    /// Use the archive only up to this time, because what follows is damaged or abandoned
    #[arg(long, value_name = "TIME", value_parser = parse_moment, requires = "archive")]
    pub at: Option<Millis>,
    /// If the directory has no quorum: change the policy as `icefarm admin policy apply` would, to lift an `only_in` whose regions are lost
    #[arg(long, value_name = "FILE")]
    pub policy: Option<PathBuf>,
    /// Only say what may be lost, and who is concerned
    #[arg(long)]
    pub dry_run: bool,
    /// Do not ask for confirmation
    #[arg(long, conflicts_with = "dry_run")]
    pub yes: bool,
    /// Where to put the scratch files, which are as large as the world [default: the temporary directory]
    #[arg(long, value_name = "DIR")]
    pub scratch: Option<PathBuf>,
}

pub fn run(globals: &Globals, args: &RecoverArgs) -> Result<(), Failure> {
    if !args.dry_run && !args.yes && (globals.json || !std::io::stdin().is_terminal()) {
        return Err(Failure::usage("a recovery cannot be undone, and there is no terminal to confirm it")
            .hint("add --dry-run, or --yes"));
    }
    let loaded = args.archive.as_ref().map(|target| block_on(load_archive(target, args))).transpose()?;
    let (mut archived, last_point) = loaded.unzip();
    with_session(globals, false, async |session| {
        let nodes = ClusterNodes::connect(&session.client).await;
        let lost = lost_nodes::resolve(session, &nodes, &args.lost).await?;
        let shards = u32::try_from(session.client.founding_shards()).unwrap_or(u32::MAX);
        let policy = args.policy.as_deref().map(|file| policy::read_alone(file, shards)).transpose()?;
        let recovery = Recovery { nodes: &nodes, cluster: session.cluster, lost, id: random()?, policy };
        let (scratch, failed) = (|| scratch::world(args.scratch.as_deref()), |error| cluster_failure(&error));
        let last_point = last_point.flatten();
        // Fencing cannot be undone, so even with --yes the plan must first show that the recovery is possible.
        let report = recovery.plan(archived.as_mut(), scratch()?).await.map_err(failed)?;
        warn_of_blind_spots(session, args, &report).await;
        if !args.yes {
            let text = format!("{}\n{}", report_text(&report), choices(args, &recovery.lost, last_point.as_ref()));
            present::result(globals, &report_json("planned", &report, last_point.as_ref()), &text)?;
            if args.dry_run {
                return Ok(());
            }
            confirm().await?;
        }
        let report =
            recovery.run(archived.as_mut(), scratch()?, &|step| print_step(globals, step)).await.map_err(failed)?;
        warn_of_seeds(session, &recovery.lost).await;

        let summary = if args.yes { report_text(&report) + "\n" } else { String::new() };
        let text = format!(
            "{summary}recovered: the cluster goes on without {}\nAdd nodes with `icefarm cluster add-node`: the shards then regain their voters.\n",
            text::list(&recovery.lost)
        );
        present::result(globals, &report_json("recovered", &report, last_point.as_ref()), &text)
    })
}

/// The archive's world as of its last round, and its last complete point.
async fn load_archive(target: &Target, args: &RecoverArgs) -> Result<(Archived, Option<Point>), Failure> {
    let store = args.keys.open(target)?;
    let failed = |error| present::failure(target, &error);
    let catalog = Catalog::read(&*store).await.map_err(failed)?;
    let last = match catalog.last_round().filter(|_| args.at.is_none()) {
        Some(point) => catalog.check_end(&*store).await.map(|()| point.clone()),
        None => catalog.find(&*store, args.at).await,
    };
    let last = last.map_err(failed)?;
    let archived = Archived::load(&*store, catalog.source, &last, scratch::world(args.scratch.as_deref())?).await;
    Ok((archived.map_err(failed)?, catalog.last_point().cloned()))
}

/// Says, before anything is changed, what the plan has not looked at.
async fn warn_of_blind_spots(session: &Session<'_>, args: &RecoverArgs, report: &LossReport) {
    if report.recovered.is_empty() {
        return;
    }
    if !report.unchecked.is_empty() {
        stdout::note(format_args!(
            "warning: upgrade {} to version 0.5.0 first; otherwise revocations may be lost, and an abandoned history is not noticed",
            text::list(&report.unchecked)
        ));
    }
    if let Some(at) = args.at {
        stdout::note(format_args!(
            "warning: bans and revocations after {} are lost unless a survivor knows them",
            moment(at)
        ));
    }
    if args.archive.is_some() {
        return;
    }

    let vitals = session.client.vitals(VitalsAsk::Read).await.unwrap_or_default();
    let has_backups =
        vitals.values().any(|node| node.services.contains_key(&Service::Archiver) || node.backup_age_ms.is_some());
    let groups = vitals.values().filter_map(|node| node.deployment.as_ref()).flat_map(|it| it.processes.groups.keys());
    let targets: BTreeSet<_> =
        groups.filter(|it| it.kind == ProcessKind::Archiver).map(|it| text::printable(&it.name)).collect();
    let archive = match (targets.is_empty(), has_backups) {
        (false, _) => format!("the archive at {}", text::list(targets)),
        (true, true) => "this cluster's archive".to_owned(),
        (true, false) => "an archive, if there is one,".to_owned(),
    };
    stdout::note(format_args!(
        "warning: {archive} may have changes that no survivor has; they are lost unless you add --archive"
    ));
}

async fn confirm() -> Result<(), Failure> {
    stdout::note(
        "\nThe lost nodes must be stopped: a region that is only cut off goes on acknowledging commands, which would be lost.\nType `recover` to go on, or anything else to stop:",
    );
    // The connections must stay alive meanwhile.
    let typed = tokio::task::spawn_blocking(|| std::io::stdin().lines().next()?.ok()).await;
    if typed.ok().flatten().is_some_and(|line| line.trim() == "recover") {
        Ok(())
    } else {
        Err(Failure::usage("nothing was changed"))
    }
}

fn print_step(globals: &Globals, step: Step) {
    let (json, text) = match step {
        Step::Fenced => (
            json!({ "outcome": "fenced" }),
            "the survivors refuse the lost nodes, and all leases have expired".to_owned(),
        ),
        Step::Reconciled => (json!({ "outcome": "reconciled" }), "the shards are reconciled".to_owned()),
        Step::Installed(shard, node) => (
            json!({ "outcome": "installed", "shard": shard.0, "node": node.to_string() }),
            format!("installed shard {shard} on {node}"),
        ),
        Step::Expelled => (json!({ "outcome": "expelled" }), "the directory has removed the lost nodes".to_owned()),
    };
    present::step(globals, &json, &text);
}

/// A label for scripts, and an explanation.
fn describe(concern: Concern) -> (&'static str, &'static str) {
    match concern {
        Concern::AdoptedCommand => ("adopted_command", "a command takes effect that may not have been answered"),
        Concern::Settled(Discrepancy::PaymentWithoutOrigin) => {
            ("payment_without_origin", "keeps acorns whose harvest or sale is lost")
        }
        Concern::Settled(Discrepancy::LostPayment) => ("lost_payment", "loses a payment"),
        Concern::Settled(Discrepancy::ForgottenErrand) => {
            ("forgotten_errand", "a purchase, a building, a change or a trade took effect without its record")
        }
        Concern::Settled(Discrepancy::ForgottenOffer) => ("forgotten_offer", "an offer can no longer be accepted"),
        Concern::Settled(Discrepancy::InterruptedTrade) => ("interrupted_trade", "a trade is completed or called off"),
        Concern::Settled(Discrepancy::PartialTrade) => ("partial_trade", "a trade may have taken effect in part"),
        Concern::HalfAChange => (
            "partial_change",
            "a change may have taken effect only on this player, or only on its field, key or other player",
        ),
        Concern::LostPurchase => ("lost_purchase", "has paid for a field or a building that is lost"),
        Concern::LandWithoutCamp => {
            ("land_without_camp", "owns land without a camp, and gets no more there until it has one")
        }
        Concern::Settled(Discrepancy::LostCamp) => ("lost_camp", "loses a camp, and can found another for its price"),
    }
}

fn report_json(outcome: &str, report: &LossReport, last_point: Option<&Point>) -> Value {
    let shard = |loss: &ShardLoss| {
        json!({
            "shard": loss.shard.0,
            "survivors": loss.survivors.iter().map(NodeId::to_string).collect::<Vec<_>>(),
            "from_archive": loss.is_from_archive,
            "chosen": loss.chosen.0,
            "chosen_at": moment(loss.chosen_at),
            "adopted": loss.adopted,
            "acted_on": loss.acted_on.map(|slot| slot.0),
            "lost_changes": loss.has_lost_changes,
        })
    };
    let players = report.players.iter().map(|(player, concerns)| {
        json!({ "player": player.to_string(), "concerns": concerns.iter().map(|concern| describe(*concern).0).collect::<Vec<_>>() })
    });
    json!({
        "outcome": outcome,
        "shards": report.recovered.iter().map(shard).collect::<Vec<_>>(),
        "players": players.collect::<Vec<_>>(),
        "difference": report.difference,
        "last_point": last_point.map(point_json),
    })
}

fn report_text(report: &LossReport) -> String {
    if report.recovered.is_empty() {
        return "Every shard still has a quorum, so nothing is lost.\n".to_owned();
    }
    let mut text = format!(
        "{} of {} lost their quorum. Changes that only the lost nodes had are lost, even if they were acknowledged.\n\n{}",
        report.recovered.len(),
        text::count(report.shards as u64, "shard"),
        shard_table(&report.recovered)
    );
    let _ = match report.players.len() {
        0 => writeln!(
            text,
            "\nNo player is known to be concerned. A lost change that no other shard has seen leaves no trace."
        ),
        count => writeln!(text, "\nKnown to be concerned: {}.", text::count(count as u64, "player")),
    };
    for (player, concerns) in report.players.iter().take(MAX_LISTED) {
        let _ = writeln!(
            text,
            "  {player}: {}",
            concerns.iter().map(|concern| describe(*concern).1).collect::<Vec<_>>().join("; ")
        );
    }
    text += &more(report.players.len());
    if report.difference != 0 {
        let kind = if report.difference > 0 { "surplus" } else { "missing" };
        let _ = writeln!(text, "{} acorns are booked as {kind}.", report.difference.unsigned_abs());
    }
    text
}

/// The shards with certain losses come first.
fn shard_table(shards: &[ShardLoss]) -> String {
    let mut shards: Vec<&ShardLoss> = shards.iter().collect();
    shards.sort_by_key(|loss| (!loss.has_lost_changes, loss.acted_on.is_none()));
    let row = |loss: &&ShardLoss| {
        let source = if loss.is_from_archive { "the archive".to_owned() } else { text::list(&loss.survivors) };
        let evidence = match loss.acted_on {
            Some(slot) if loss.has_lost_changes => format!("has acted on slot {slot}, which is lost"),
            Some(slot) => format!("has acted on slot {slot}, which is adopted"),
            None => "-".to_owned(),
        };
        vec![
            loss.shard.to_string(),
            source,
            loss.chosen.to_string(),
            moment(loss.chosen_at),
            loss.adopted.to_string(),
            evidence,
        ]
    };
    let heading = ["shard", "from", "chosen", "last change", "adopted", "another shard"].map(str::to_owned).to_vec();
    text::table(&std::iter::once(heading).chain(shards.iter().take(MAX_LISTED).map(row)).collect::<Vec<_>>())
        + &more(shards.len())
}

fn more(count: usize) -> String {
    if count > MAX_LISTED { format!("and {} more: --json lists all\n", count - MAX_LISTED) } else { String::new() }
}

fn choices(args: &RecoverArgs, lost: &BTreeSet<NodeId>, last_point: Option<&Point>) -> String {
    let other = match args.archive.as_ref().zip(last_point) {
        Some((target, point)) => {
            format!(" Or restore {target}: its last complete point, {}, needs no settling.", moment(point.ended))
        }
        None => String::new(),
    };
    format!("Nothing was changed yet. A recovery removes {} for good.{other}\n", text::list(lost))
}
