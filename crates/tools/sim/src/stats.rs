//! The counters of a run or a campaign, and the summary table that prints them.

use crate::coverage::{self, Received};
use std::fmt;

macro_rules! counters {
    ($($(#[$doc:meta])* $name:ident = $label:literal,)*) => {
        /// Counters of one run, or of many.
        #[derive(Clone, Debug, Default, PartialEq, Eq)]
        pub struct Stats {
            $(#[doc = concat!("Printed as \"", $label, "\".")] $(#[$doc])* pub $name: u64,)*
            /// Received messages, by kind and by the receiver's role.
            pub received: Received,
        }

        impl Stats {
            /// The sum of both sets of counters.
            #[must_use]
            pub fn plus(&self, other: &Self) -> Self {
                let mut received = self.received.clone();
                for (mine, theirs) in received.0.iter_mut().flatten().zip(other.received.0.iter().flatten()) {
                    *mine += theirs;
                }
                Self { $($name: self.$name + other.$name,)* received }
            }

            /// The labelled counters, with their labels.
            pub fn named(&self) -> Vec<(&'static str, u64)> {
                [$(($label, self.$name),)*].into_iter().filter(|(name, _)| !name.is_empty()).collect()
            }
        }
    };
}

counters! {
    /// Simulated microseconds.
    simulated = "",
    events = "events",
    turns = "turns",
    frames = "frames",
    /// Paxos messages in those frames.
    messages = "messages",
    /// Frames lost, cut off or sent to a machine that was off.
    lost_frames = "frames lost",
    /// Frames delivered twice.
    duplicated = "frames doubled",
    /// Power failures.
    crashes = "crashes",
    restarts = "restarts",
    pauses = "pauses",
    partitions = "partitions",
    /// Disks that stalled.
    stalls = "disk stalls",
    /// Disks that ran full.
    full_disks = "full disks",
    /// Jobs that found the disk full.
    full_waits = "waits for space",
    /// Nodes that were told that their disk is full.
    full_notices = "told: disk full",
    /// Nodes that ended because a sync had failed.
    failed_syncs = "failed syncs",
    /// Bits that flipped on disks.
    flips = "flipped bits",
    /// Nodes that ended because they read damaged data.
    damage_ends = "damage met",
    /// Starts refused because of damaged data.
    damaged_starts = "no start: damage",
    /// Disks replaced by empty ones.
    wipes = "disks replaced",
    /// Disks rolled back to an older copy.
    rollbacks = "disks rolled back",
    /// Rolled-back disks that were discarded.
    discarded_disks = "disks given up",
    /// Restored copies that were trusted because no peer knew of a later boot.
    trusted = "copies trusted",
    /// Config files edited.
    edits = "files edited",
    /// Config files refused as inconsistent.
    refused_files = "files refused",
    /// Nodes that booted with a wrong founding layout and were corrected by a peer.
    corrected_foundings = "nodes taught",
    /// Policies edited in one node's file.
    policy_edits = "policies edited",
    /// Starts of all nodes with empty data directories.
    unmounts = "all started empty",
    /// Intruding nodes that were refused.
    intruders = "intruders refused",
    /// Simultaneous drains of all nodes.
    races = "racing orders",
    /// Health probes that confirmed a shard as served.
    seen_served = "served as reported",
    /// Health probes that confirmed a shard as unserved.
    seen_unserved = "unserved as reported",
    /// Stops of nodes after which the shards were served as advised.
    true_advice = "stopped as advised",
    /// Stops that the advice has refused.
    refused_stops = "stops refused",
    /// Members brought back on empty disks.
    readded = "members re-added",
    /// Members whose place another node took.
    substituted = "members replaced",
    /// Wall clocks that were set.
    steps = "clock steps",
    /// Leadership transfers begun.
    transfers = "transfers",
    /// Configuration changes requested.
    changes = "changes",
    orders = "orders to the directory",
    /// Nodes removed from the cluster.
    removed = "nodes removed",
    /// Replicas of child shards created by a split.
    splits = "replicas split off",
    /// Replicas of child shards ended by a merge.
    merged = "replicas merged",
    /// Configuration changes chosen.
    reconfigurations = "stops",
    /// Replicas that joined.
    joins = "joins",
    /// Replicas that left.
    leaves = "leaves",
    /// Boots of a newer release than before.
    upgrades = "upgrades",
    /// Boots of an older release than before.
    downgrades = "downgrades",
    /// Disks whose data was raised to the next feature level.
    raised = "data raised",
    /// Shards whose logs were raised to the next feature level.
    raised_logs = "logs raised",
    /// Snapshot parts read.
    parts = "checkpoint parts",
    /// Checkpoints unpinned after a snapshot transfer.
    unpinned = "checkpoints let go",
    /// Snapshots installed.
    installed = "checkpoints installed",
    /// Elections that were won.
    elections = "elections",
    commands = "commands",
    /// Commands done.
    done = "done",
    /// Commands rejected by the rules.
    rejected = "rejected",
    /// Commands that were certainly not carried out.
    refused = "refused",
    /// Commands whose outcome is unknown.
    unknown = "unknown",
    reads = "reads",
    failed_reads = "reads failed",
    /// Receipts checked against everything acknowledged, by any node.
    receipts = "receipts checked",
    /// Reads whose receipts were checked against their session.
    session_reads = "reads checked",
    /// Queries for several fields at once.
    batched_reads = "fields read together",
    viewed = "views answered",
    /// Answers to watchers.
    watched = "watches answered",
    /// Changes of fields that watchers were told of.
    changes_watched = "changes watched",
    /// Updates that subscribers were pushed.
    pushed = "updates pushed",
    /// Chunks whose freshness a heartbeat has vouched for.
    vouched = "chunks vouched for",
    /// Entries of the estate index that were compared with the land.
    indexed_chunks = "chunks indexed",
    /// Slots applied, counted once a shard.
    slots = "slots",
    /// Batches proposed.
    batches = "batches",
    /// The log items in those batches.
    items = "",
    /// Pages that checkpoints wrote or deleted.
    pages = "",
    /// Synced writes with records.
    writes = "writes",
    /// Empty writes, by which idle nodes test their disks.
    disk_tests = "disk tests",
    /// Power failures that lost records which had not been synced.
    torn = "torn tails",
    /// Power failures that some unsynced records survived.
    partly_torn = "half-torn tails",
    /// Frames that reached the disk only in part.
    torn_frames = "torn frames",
    /// Restarts that found a checkpoint.
    from_checkpoint = "starts from checkpoint",
    /// Boots that found a partly received snapshot.
    from_staged = "starts part-way",
    /// Boots of a node that has left a shard.
    from_left = "starts, shards left",
    /// Boots with a replica that joined after its shard began.
    from_joined = "starts, shards joined",
    /// First boots on a replacement disk.
    from_nothing = "starts, empty disk",
    /// Restarts that replayed a log.
    from_log = "starts with a log",
    /// Acks that reported a gap.
    gaps = "gaps",
    /// Catch-ups that the disk had to serve.
    log_reads = "catch-ups from disk",
    /// Chunks loaded again.
    chunk_loads = "chunk loads",
    segment_loads = "journal loads",
    row_loads = "row loads",
    checkpoints = "checkpoints",
    /// Log trims.
    releases = "log releases",
    repeats = "answers repeated",
    /// Refusals: the leader was deposed.
    deposed = "deposed",
    /// Refusals: no quorum.
    no_quorum = "no quorum",
    /// Refusals: the leader is elsewhere.
    not_leader = "not leader",
    /// Refusals: the node is overloaded.
    overloaded = "overloaded",
    /// Turns that had no room for all reads.
    truncated_turns = "turns cut short",
    /// Refusals: dated too far ahead of the log.
    too_far_ahead = "too far ahead",
    /// Refusals: the staleness bound cannot be proven.
    too_stale = "too stale",
    /// Refusals: the replica is behind the session.
    behind = "behind session",
    /// Refusals: the field is prepared for a trade.
    being_traded = "being traded",
    /// Refusals: the configuration change is not allowed.
    cannot_change = "cannot change",
    /// Refusals: the future voter is still catching up.
    catching_up = "catching up",
    /// Refusals: another change is under way.
    change_under_way = "change under way",
    /// Refusals: the disk is full.
    disk_full = "disk full",
    /// Refusals: the deadline has passed.
    expired = "expired",
    /// Refusals: the outcome is no longer remembered.
    forgotten = "forgotten",
    /// Payments between shards.
    payments = "payments",
    /// Trades carried out.
    trades = "trades",
    /// Trades of several fields that were checked for atomicity.
    whole_trades = "trades seen whole",
    /// Fields bought at the version that the buyer named.
    purchases = "bought as seen",
    /// Purchases refused because the field had changed.
    outdated_purchases = "outdated purchases",
    /// Cheers whose receipt said `decided`.
    cheers_decided = "cheers decided",
    cheers_on_two_disks = "cheers on two disks",
    cheers_on_one_disk = "cheers on one disk",
    failed_cheers = "cheers failed",
    /// Answers to reads that showed cheers.
    cheers_read = "cheers read",
    outbox_writes = "outboxes stored",
    /// Actions that were executed for the first time.
    actions = "actions",
    whole_changes = "two-shard changes",
    /// Those of them whose second part is a key or another player.
    shared_changes = "gifts and chests",
    lines = "lines posted",
    paying_changes = "payments by changes",
    additions = "additions to counters",
    fired_timers = "timers fired",
    given_fields = "fields given",
    declared_scores = "declared scores",
    contended_changes = "changes outraced",
    ended_documents = "documents ended",
    suspended_deals = "deals refused during a ban",
    pruned_tokens = "revocations pruned",
    repeated_keys = "keys repeated",
    /// Keys that came again with other arguments.
    reused_keys = "keys misused",
    failed_actions = "actions failed",
    camps = "camps founded",
    /// Harvests that paid a helper.
    rewards = "helpers rewarded",
    deliveries = "orders delivered",
    lapsed_fields = "fields lapsed",
    /// Reads under an SLA that met its first rank.
    first_ranks = "SLA: first rank",
    lower_ranks = "SLA: lower rank",
    /// Answers that an auditor found fresh.
    audited_fresh = "audit: fresh",
    audited_stale = "audit: stale",
    audited_undetermined = "audit: undetermined",
    /// Replicas that an auditor saw converge.
    audited_writes = "audit: converged",
    /// Audited reads without an answer, and replicas that did not converge in time.
    audit_timeouts = "audit: timed out",
    /// Requests in the episodes of [`gateways`](crate::gateways).
    gateway_requests = "gateway requests",
    killed_gateways = "gateways killed",
    /// Writes that took effect although their gateway had died, or had got no answer.
    late_writes = "unanswered writes",
    /// Complete restore points that were restored and checked.
    restore_points = "restore points",
    /// Rounds in which some shard did not answer.
    partial_points = "partial points",
    bases = "bases",
    /// Logs that were truncated before they were archived.
    archive_gaps = "gaps in archives",
    /// Steps of a backup that failed.
    archiver_retries = "backup retries",
    killed_archivers = "archivers killed",
    /// Bases that the history service has loaded. Each but the first of a run is a gap.
    feed_bases = "bases of feeds",
    /// Feeds that began in an empty world and had no gap.
    whole_feeds = "whole feeds",
    feed_events = "events in feeds",
    killed_feeds = "history services killed",
    fenced_archivers = "archivers fenced",
    pruned = "generations pruned",
    /// Replicas that were created of shards whose leaders knew them to be restricted.
    restricted_replicas = "restricted replicas created",
    /// Recoveries without a majority.
    recoveries = "recoveries",
    recovered_shards = "shards recovered",
    /// Slots that a recovery kept although no survivor knew them to be chosen.
    adopted = "slots adopted",
    /// Players that a recovery has reported as concerned.
    settled_players = "players concerned",
    /// Client connections that broke.
    broken = "connections broken",
    dials = "dials on demand",
}

impl fmt::Display for Stats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hours = self.simulated / 3_600_000_000;
        let minutes = self.simulated / 60_000_000 % 60;
        writeln!(f, "simulated {hours} h {minutes} min")?;
        for line in self.named().chunks(4) {
            let cells: Vec<String> = line.iter().map(|(name, count)| format!("{name:>22} {count:>12}")).collect();
            writeln!(f, "{}", cells.join(""))?;
        }
        coverage::table(&self.received, f)
    }
}
