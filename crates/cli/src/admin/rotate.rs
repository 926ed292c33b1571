//! `icefarm admin rotate`: replaces the authority or the token keys of a running cluster.
//!
//! 1. **Trust both.** The directory records the new public key beside the old one.
//! 2. **Use the new.** The secrets are written into each node's folder, and the node picks them up.
//! 3. **Drop the old**, when the operator repeats the command with `--finish`.
//!
//! Each step begins only when every node that is not lost, and every running gateway, has confirmed the one before. The state is in the
//! keyring and in `ca/rotating-KIND`, so the command can be interrupted and repeated.

use super::query::{POLL_INTERVAL, query_directory};
use crate::args::Globals;
use crate::cluster::key_files::KeyFiles;
use crate::cluster::renewal::await_followers;
use crate::output::{Exit, Failure, stdout, text};
use crate::session::{Session, with_session};
use actions::{AccessChange, Action, PruneStep};
use paxos::NodeId;
use placement::{KeyKind, Rotation, RotationStep};
use serde_json::json;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use wire::accounts::KeyReport;
use wire::gateways::{KeyProgress, KeyStep};
use wire::{AnswerBody, DirectoryAnswer, DirectoryAsk, Refusal, RequestBody};

const REPORT_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "\
Run it where the cluster was founded. \"Rotating keys\" in docs/security.md says what clients do during the overlap.

Example:
  icefarm admin rotate token-key            # begins the overlap: old and new tokens both work
  icefarm admin rotate token-key --finish   # days later: old tokens stop working")]
pub struct RotateArgs {
    /// What to replace
    #[arg(value_name = "KEY")]
    kind: Kind,
    /// End the overlap: drop the old key, and close the connections that rest on it
    #[arg(long)]
    finish: bool,
    /// The old token key has leaked: replace all recovery codes too
    #[arg(long, conflicts_with = "finish")]
    leaked: bool,
    /// Do not wait for these nodes while they are down: they are lost for good, and will be removed
    #[arg(long, value_name = "NODE", num_args = 1.., value_delimiter = ',')]
    lost: Vec<NodeId>,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Kind {
    /// The certificate authority, and the nodes' own keys
    Authority,
    /// The keys that sign all tokens
    TokenKey,
}

type Reports = BTreeMap<NodeId, Result<KeyReport, String>>;

pub fn run(globals: &Globals, args: &RotateArgs) -> Result<(), Failure> {
    let kind = match args.kind {
        Kind::Authority => KeyKind::Authority,
        Kind::TokenKey => KeyKind::Tokens,
    };
    let files = KeyFiles::locate(&globals.cluster, kind)?;
    with_session(globals, false, async |session| {
        let job = Job { session, files: &files, kind, lost: &args.lost, action: format!("admin rotate {kind}") };
        if kind == KeyKind::Tokens && !files.is_prepared() {
            job.redo_forgotten_rotations().await?;
        }
        if args.finish { job.finish().await } else { job.begin(args.leaked).await }
    })
}

struct Job<'a> {
    session: &'a Session<'a>,
    files: &'a KeyFiles,
    kind: KeyKind,
    lost: &'a [NodeId],
    action: String,
}

impl Job<'_> {
    /// A recovery or a rollback may have taken the directory back to before the keys that the nodes use.
    async fn redo_forgotten_rotations(&self) -> Result<(), Failure> {
        let (reports, current) = (self.wait("answer", |_| true).await?, self.files.current_public()?);
        let (mut last, reached) = (self.last_rotation(&reports).cloned(), self.files.current_number()?.unwrap_or(0));
        if !reports.values().flatten().all(|report| self.uses(report, &current)) {
            return Ok(());
        }

        for number in last.as_ref().map_or(1, |last| last.number + 1)..=reached {
            if let Some(last) = &last {
                self.order(RotationStep::Drop(self.kind, last.number)).await?;
            }
            let old = Some(last.map_or_else(|| current.clone(), |last| last.new));
            let rotation = Rotation { number, new: current.clone(), old, nodes: BTreeMap::new() };
            self.order(RotationStep::Trust(self.kind, rotation.clone())).await?;
            self.drop_old_key(&rotation).await?;
            last = Some(rotation);
        }
        Ok(())
    }

    async fn begin(&self, leaked: bool) -> Result<(), Failure> {
        let reports = self.wait("answer", |_| true).await?;
        let nodes: Vec<NodeId> = reports.keys().copied().collect();
        if !self.files.is_prepared() {
            let last = self.last_rotation(&reports);
            let old = self.files.current_public()?;
            if last.is_some_and(|last| last.old.is_some())
                || !reports.values().flatten().all(|report| self.uses(report, &old))
            {
                return Err(Failure::new(
                    Exit::Rejected,
                    format!("{}: the nodes use other keys than this folder has", self.action),
                )
                .hint("use the folder from which the last rotation was begun, and see the warnings of `icefarm admin status`"));
            }
            self.prune_access(PruneStep::Retire, &old).await;
            self.files.prepare(last.map_or(1, |last| last.number + 1), &nodes)?;
        }
        if leaked {
            self.files.mark_leaked()?;
        }
        let rotation = self.files.rotation()?;
        self.order(RotationStep::Trust(self.kind, rotation.clone())).await?;
        self.wait("trust the new key", |report| self.stored(report, &rotation).is_some()).await?;
        self.wait_for_gateways("trust the new key", &rotation, KeyStep::Trusted).await?;
        self.step("trusted", "every node trusts the old and the new key")?;
        let folder = self.files.install(&nodes)?;
        self.step(
            "installed",
            &format!(
                "wrote NODE/keys/{folder} for every node and gateway: copy each to its machine, if that is another one"
            ),
        )?;
        self.wait("use the new key", |report| self.uses(report, &rotation.new)).await?;
        self.wait_for_gateways("use the new key", &rotation, KeyStep::InUse).await?;
        self.files.switch()?;
        let renew = match self.kind {
            KeyKind::Authority => "give ca/ca.crt to every client",
            KeyKind::Tokens => "give services and operators new tokens, and let players come by",
        };
        let text =
            format!("every node uses the new {}. Now {renew}; then run `icefarm {} --finish`", self.kind, self.action);
        self.result("overlapping", &rotation, &text)
    }

    async fn finish(&self) -> Result<(), Failure> {
        if !self.files.is_prepared() {
            return self.confirm_finished().await;
        }
        let rotation = self.files.rotation()?;
        if !self.files.is_installed() {
            return Err(self.not_begun());
        }

        // A recovery may have lost the first step, and a node may have been rebuilt from an older folder.
        self.order(RotationStep::Trust(self.kind, rotation.clone())).await?;
        self.files.install(&self.members().await?)?;
        self.wait("use the new key", |report| self.uses(report, &rotation.new)).await?;
        self.wait_for_gateways("use the new key", &rotation, KeyStep::InUse).await?;

        // This client's own credentials must not be those that it is about to drop.
        let profile = self.files.switch()?;
        self.session.client.renew(&profile).map_err(Failure::machine)?;
        await_followers(&self.session.globals.cluster).await;
        self.drop_old_key(&rotation).await?;
        self.wait_for_gateways("drop the old key", &rotation, KeyStep::Dropped).await?;
        if let Some(old) = &rotation.old {
            self.prune_access(PruneStep::Drop, old).await;
        }
        self.files.conclude()?;
        self.result("rotated", &rotation, &format!("every node has dropped the old {}", self.kind))
    }

    /// A repeat of `--finish` succeeds too. It needs only the keys in use, and redoes whatever a node or the directory has lost since.
    async fn confirm_finished(&self) -> Result<(), Failure> {
        let reports = self.wait("answer", |_| true).await?;
        let last = self.last_rotation(&reports).ok_or_else(|| self.not_begun())?;

        if self.files.current_public()? == last.new {
            for (node, report) in reports.iter().filter(|_| self.kind == KeyKind::Tokens) {
                if report.as_ref().is_ok_and(|report| !self.uses(report, &last.new)) {
                    self.files.reissue_tokens(*node, last.number)?;
                }
            }
            self.wait("use the new key", |report| self.uses(report, &last.new)).await?;
            if last.old.is_some() {
                self.drop_old_key(last).await?;
            }
        } else if last.old.is_some() {
            return Err(self.not_begun().hint("use the folder from which it was begun; if that is lost, see \"The cluster's folder is lost\" in docs/runbook.md"));
        }
        self.result("rotated", last, &format!("the last rotation of the {} has ended", self.kind))
    }

    async fn drop_old_key(&self, rotation: &Rotation) -> Result<(), Failure> {
        self.order(RotationStep::Drop(self.kind, rotation.number)).await?;
        let has_dropped = |report: &KeyReport| self.stored(report, rotation).is_some_and(|stored| stored.old.is_none());
        self.wait("drop the old key", has_dropped).await.map(drop)
    }

    /// Lets the access list forget the tokens of the `old` keys. The keyring cannot tell it when their successors began to sign, because
    /// steps that a recovery has lost are repeated later.
    async fn prune_access(&self, step: fn(u64) -> PruneStep, old: &str) {
        let Some(old) = old.parse::<auth::PublicKeys>().ok().filter(|_| self.kind == KeyKind::Tokens) else { return };
        let action = Action::Access(AccessChange::Prune(step(old.fingerprint())));
        match self.session.service().act(action).await {
            // A cluster below feature level 4 prunes nothing.
            Ok(_) | Err(client::Error::Invalid { .. }) => {}
            Err(error) => {
                stdout::note(format!("the access list keeps its revoked tokens until the next rotation: {error}"));
            }
        }
    }

    fn last_rotation<'r>(&self, reports: &'r Reports) -> Option<&'r Rotation> {
        reports.values().flatten().filter_map(|report| report.keyring.get(self.kind)).max_by_key(|last| last.number)
    }

    fn not_begun(&self) -> Failure {
        Failure::new(Exit::Rejected, format!("{}: no overlap was begun from this folder", self.action))
            .hint("run it without --finish first")
    }

    fn uses(&self, report: &KeyReport, key: &str) -> bool {
        report.in_use.get(&self.kind).is_some_and(|used| used == key)
    }

    fn stored<'r>(&self, report: &'r KeyReport, rotation: &Rotation) -> Option<&'r Rotation> {
        report.keyring.get(self.kind).filter(|stored| stored.new == rotation.new)
    }

    async fn order(&self, step: RotationStep) -> Result<(), Failure> {
        self.ask(DirectoryAsk::Rotate(Box::new(step))).await.map(drop)
    }

    /// Retries an idempotent request until the time-out: a rotation closes the nodes' connections, so the quorum comes and goes.
    async fn ask(&self, request: DirectoryAsk) -> Result<DirectoryAnswer, Failure> {
        let begun = Instant::now();
        loop {
            match query_directory(self.session, &self.action, request.clone()).await {
                Err(failure)
                    if failure.status == Exit::Unavailable && begun.elapsed() < self.session.globals.timeout =>
                {
                    tokio::time::sleep(POLL_INTERVAL).await;
                }
                answer => return answer,
            }
        }
    }

    /// Waits until every node's report `is_done`. The time-out restarts on progress.
    async fn wait(&self, what: &str, is_done: impl Fn(&KeyReport) -> bool) -> Result<Reports, Failure> {
        let (mut fewest, mut since) = (usize::MAX, Instant::now());
        loop {
            let reports = self.reports().await?;
            let late: Vec<_> = reports
                .iter()
                .filter(|(node, report)| !report.as_ref().map_or(self.lost.contains(node), &is_done))
                .collect();
            if late.is_empty() {
                return Ok(reports);
            }
            if late.len() < fewest {
                (fewest, since) = (late.len(), Instant::now());
            } else if since.elapsed() >= self.session.globals.timeout {
                let why = |(node, report): &(&NodeId, &Result<KeyReport, String>)| match report {
                    Err(why) | Ok(KeyReport { trouble: Some(why), .. }) => format!("{node} ({why})"),
                    Ok(_) => node.to_string(),
                };
                let missing: Vec<NodeId> = late.iter().map(|(node, _)| **node).collect();
                let message = format!("{}: waiting for {} to {what}", self.action, text::list(late.iter().map(why)));
                return Err(Failure::unavailable(message, client::Reason::Timeout, &missing).hint(
                    "start a node that is down or name it with --lost, and copy the new folder in NODE/keys to a node on another machine; then run this again",
                ));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits until every running standalone gateway has completed `step`.
    async fn wait_for_gateways(&self, what: &str, rotation: &Rotation, step: KeyStep) -> Result<(), Failure> {
        let (begun, goal) = (Instant::now(), KeyProgress { rotation: rotation.number, step });
        loop {
            let mut late =
                self.session.client.gateways().await.map_err(|error| self.session.explain(&self.action, &error))?;
            late.retain(|gateway| gateway.keys.get(&self.kind) < Some(&goal));
            if late.is_empty() {
                return Ok(());
            }

            if begun.elapsed() >= self.session.globals.timeout {
                let message = format!(
                    "{}: waiting for the gateways at {} to {what}",
                    self.action,
                    text::list(late.iter().map(|gateway| &gateway.http))
                );
                return Err(Failure::unavailable(message, client::Reason::Timeout, &[])
                    .hint("copy the new folder in GATEWAY/keys to their machines, or stop them; then run this again"));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    async fn reports(&self) -> Result<Reports, Failure> {
        let client = &self.session.client;
        client.try_all_nodes().await;
        let mut reports = Reports::new();
        for node in self.members().await? {
            let report = match client.ask_node(node, RequestBody::Keys, REPORT_TIMEOUT).await {
                Ok(AnswerBody::Keys(report)) => Ok(*report),
                Ok(AnswerBody::Refused(Refusal::NotAllowed { reason })) => Err(reason),
                Ok(_) => Err("it is overloaded".to_owned()),
                Err(why) => Err(why.to_string()),
            };
            reports.insert(node, report);
        }
        Ok(reports)
    }

    /// The nodes according to the directory, which also lists those that are down.
    async fn members(&self) -> Result<Vec<NodeId>, Failure> {
        let DirectoryAnswer::Regions(regions) = self.ask(DirectoryAsk::Regions).await? else {
            return Err(super::query::unexpected_answer(&self.action));
        };
        // The directory lists a node only once it has answered, so one that was never up is known from the profile alone.
        let known = self.session.client.known_nodes().into_iter().map(|node| node.id);
        let members: std::collections::BTreeSet<NodeId> =
            regions.into_iter().flat_map(|region| region.nodes).chain(known).collect();
        Ok(members.into_iter().collect())
    }

    fn step(&self, outcome: &str, text: &str) -> Result<(), Failure> {
        if self.session.globals.json {
            return stdout::json(&json!({ "outcome": outcome, "key": self.kind.word() }));
        }
        stdout::note(text);
        Ok(())
    }

    fn result(&self, outcome: &str, rotation: &Rotation, text: &str) -> Result<(), Failure> {
        if self.session.globals.json {
            return stdout::json(&json!({ "outcome": outcome, "key": self.kind.word(), "rotation": rotation.number }));
        }
        stdout::text(&format!("{text}\n"))
    }
}
