//! The help texts in `/metrics`, and the label values of refusals.

use metrics::{Unit, describe_counter, describe_gauge, describe_histogram};
use wire::Refusal;

/// Every kind of refusal, as [`reason`] names it.
pub const REFUSALS: [&str; 19] = [
    "being_traded",
    "cannot_change",
    "catching_up",
    "change_under_way",
    "deposed",
    "disk_full",
    "expired",
    "forgotten",
    "invalid",
    "too_stale",
    "behind",
    "memory_full",
    "moved",
    "no_quorum",
    "lease_expired",
    "not_allowed",
    "not_leader",
    "overloaded",
    "too_far_ahead",
];

/// The refusal's `reason` label.
pub fn reason(refusal: &Refusal) -> &'static str {
    match refusal {
        Refusal::CannotChange { .. } => "cannot_change",
        Refusal::CatchingUp { .. } => "catching_up",
        Refusal::ChangeUnderWay => "change_under_way",
        Refusal::LeaseExpired => "lease_expired",
        Refusal::BeingTraded => "being_traded",
        Refusal::NotLeader { .. } => "not_leader",
        Refusal::Moved { .. } => "moved",
        Refusal::Deposed => "deposed",
        Refusal::DiskFull => "disk_full",
        Refusal::MemoryFull(_) => "memory_full",
        Refusal::Overloaded { .. } => "overloaded",
        Refusal::NoQuorum { .. } => "no_quorum",
        Refusal::Expired { .. } => "expired",
        Refusal::TooFarAhead { .. } => "too_far_ahead",
        Refusal::Forgotten => "forgotten",
        Refusal::TooStale { .. } => "too_stale",
        Refusal::Behind { .. } => "behind",
        Refusal::NotAllowed { .. } => "not_allowed",
        Refusal::Invalid { .. } => "invalid",
    }
}

/// Describes each metric to the current recorder.
pub fn describe() {
    describe_gauge!("icefarm_players_online", Unit::Count, "Players who have a WebSocket at this gateway");
    describe_gauge!("icefarm_gateway_viewers", Unit::Count, "WebSockets that can see land");
    describe_counter!("icefarm_gateway_token_checks_total", Unit::Count, "Checks of the tokens of open WebSockets");
    describe_gauge!("icefarm_gateway_scenes", Unit::Count, "Blocks of land that viewers see, or saw a moment ago");
    describe_counter!(
        "icefarm_gateway_changes_total",
        Unit::Count,
        "Changes of watched fields received from the nodes"
    );
    describe_counter!("icefarm_gateway_messages_total", Unit::Count, "Messages with land sent to viewers");
    describe_counter!("icefarm_gateway_sent_bytes_total", Unit::Bytes, "Bytes of these messages");
    describe_counter!("icefarm_gateway_held_back_total", Unit::Count, "Times that a viewer's mailbox was full");
    describe_histogram!(
        "icefarm_game_server_seconds",
        Unit::Seconds,
        "Time that the game server takes for a call or a guard"
    );
    describe_counter!(
        "icefarm_game_server_failures_total",
        Unit::Count,
        "Calls, timers and guards without a valid answer"
    );
    describe_histogram!(
        "icefarm_gateway_delivery_seconds",
        Unit::Seconds,
        "Time from a change's arrival at the gateway to handing it to the network, for changes that a viewer sees"
    );
    describe_counter!("icefarm_gateway_shed_total", Unit::Count, "Newcomers and requests turned away in an overload");
    describe_gauge!("icefarm_gateway_lag_seconds", Unit::Seconds, "How long the gateway's tasks wait until they run");
    describe_counter!("icefarm_gateway_requests_total", Unit::Count, "Requests to the API");
    describe_counter!("icefarm_gateway_player_requests_total", Unit::Count, "Players' requests, by how they ended");
    describe_histogram!("icefarm_gateway_player_request_seconds", Unit::Seconds, "Time to answer a player's request");
    describe_counter!("icefarm_gateway_limited_total", Unit::Count, "Requests and commands refused by rate limits");
    describe_counter!(
        "icefarm_gateway_connections_refused_total",
        Unit::Count,
        "HTTP connections refused because there were too many"
    );
    describe_counter!("icefarm_sla_reads_total", "Reads under an SLA through the gateway, by the rank that they met");
    describe_counter!("icefarm_audit_reads_total", "Reads of the consistency audit, by level and result");
    describe_histogram!(
        "icefarm_audit_convergence_seconds",
        Unit::Seconds,
        "Time until a replica shows a write acknowledged here"
    );
    describe_counter!("icefarm_audit_convergence_timeouts_total", "Audited writes that a replica did not show in time");
    describe_counter!(
        "icefarm_audit_false_receipts_total",
        "Answers older than their receipts allow: must always be 0"
    );
    describe_gauge!("icefarm_standby_lag_seconds", "The worst staleness bound among this node's standbys");
    describe_gauge!("icefarm_remote_lag_slots", "Chosen slots of the shards led here that other regions lack");
    describe_gauge!("icefarm_held_cheers", "Cheers in this node's outbox that their shards have not decided yet");
    describe_histogram!("icefarm_turn_seconds", Unit::Seconds, "Duration of a turn, without waiting");
    describe_histogram!("icefarm_log_sync_seconds", Unit::Seconds, "Duration of a sync of the log");
    describe_histogram!("icefarm_batch_items", "Commands in a batch proposed here");
    describe_counter!("icefarm_log_syncs_total", "Syncs of the log");
    describe_counter!("icefarm_log_records_total", "Records appended to the log");
    describe_counter!("icefarm_log_bytes_total", Unit::Bytes, "Bytes written to the log");
    describe_counter!("icefarm_commands_total", "Commands answered, by outcome");
    describe_counter!("icefarm_commands_received_total", "Commands received, by verb");
    describe_histogram!(
        "icefarm_command_seconds",
        Unit::Seconds,
        "Time from receiving a command to answering it, for one command in sixteen, by verb"
    );
    describe_counter!("icefarm_reads_total", "Reads answered");
    describe_counter!("icefarm_refusals_total", "Requests refused, by reason");
    describe_counter!(
        "icefarm_forwarded_requests_total",
        "Requests passed on to a leader that their client cannot reach"
    );
    describe_counter!("icefarm_requests_total", "Requests received from clients");
    describe_counter!("icefarm_checkpoints_total", "Checkpoints of shards written");
    describe_counter!("icefarm_chunk_loads_total", "Chunks and journal segments read back from the store");
    describe_counter!("icefarm_catchup_reads_total", "Parts of the log read for peers that lag behind");
    describe_counter!(
        "icefarm_snapshot_received_bytes_total",
        Unit::Bytes,
        "Bytes of checkpoints received from other nodes"
    );
    describe_counter!("icefarm_peer_frames_sent_total", "Frames handed to the transport");
    describe_counter!("icefarm_peer_frames_received_total", "Frames received");
    describe_counter!("icefarm_peer_sent_bytes_total", Unit::Bytes, "Bytes of these frames");
    describe_counter!("icefarm_peer_received_bytes_total", Unit::Bytes, "Bytes of these frames");
    describe_counter!(
        "icefarm_bad_frames_total",
        "Frames from peers and clients that were too long, cut off or malformed"
    );
    describe_counter!(
        "icefarm_connections_refused_total",
        "Connections refused: not allowed, wrong version or too many"
    );
    describe_counter!("icefarm_handshakes_failed_total", "Handshakes that failed, incoming or outgoing");
    describe_counter!("icefarm_slow_clients_total", "Clients disconnected because they read too slowly");
    describe_counter!(
        "icefarm_answers_shed_total",
        "Answers refused or dropped because a gateway's connection is congested"
    );
    describe_counter!("icefarm_peer_frames_dropped_total", "Frames for a peer that were dropped, by reason");
    describe_gauge!(
        "icefarm_peer_heard",
        "1: the peer answers within the election time-out; 0: it does not, or keeps failing to"
    );
    describe_gauge!(
        "icefarm_peer_round_trip_seconds",
        Unit::Seconds,
        "Round trip of the last probe that the peer answered"
    );
    describe_gauge!("icefarm_nodes", "Nodes of the cluster, whether they run or not");
    describe_gauge!("icefarm_node_info", "Always 1: the label has the node's region");
    describe_gauge!("icefarm_replicas", "Replicas held");
    describe_gauge!("icefarm_shards_led", "Shards led");
    describe_gauge!(
        "icefarm_shards_leaderless",
        "Shards without a leader that this node would follow, or reaches through a peer"
    );
    describe_gauge!("icefarm_shards_without_quorum", "Of these, shards with too few voters heard for any leader");
    describe_gauge!("icefarm_shards_short", "Shards held here with members that cannot be heard, or cannot vote");
    describe_gauge!("icefarm_replicas_differing", "Replicas whose data differs from another node's: must always be 0");
    describe_gauge!("icefarm_log_writes_under_way", "Writes handed to the log and not durable yet");
    describe_gauge!("icefarm_log_size_bytes", Unit::Bytes, "Disk space that the log takes");
    describe_gauge!("icefarm_checkpoints_under_way", "Checkpoints being written");
    describe_gauge!(
        "icefarm_backup_age_seconds",
        Unit::Seconds,
        "Age of the last restore point; infinite if none is known"
    );
    describe_gauge!("icefarm_acorns_unaccounted", "Acorns that recoveries have booked in the shards led here, by kind");
    describe_gauge!("icefarm_log_time_offset_seconds", Unit::Seconds, "The latest log time minus the wall clocks");
    describe_gauge!(
        "icefarm_processes_missing",
        "Expected gateways, archivers or history processes that do not report"
    );
    describe_gauge!("icefarm_processes_expected", "Processes of this kind that should run");
    describe_gauge!("icefarm_nodes_drained", "Nodes that are drained, wholly or of their leaders");
    describe_gauge!("icefarm_nodes_drained_down", "Drained nodes that do not answer");
    describe_gauge!("icefarm_shards_pinned", "Shards that automatic balancing leaves where they are");
    describe_gauge!("icefarm_balancing_paused", "1: an operator has paused automatic balancing");
    describe_gauge!("icefarm_jobs_paused", "Jobs that an operator has paused");
    describe_gauge!("icefarm_job_idle_seconds", "The longest time since a running job began or completed a move");
    describe_gauge!("icefarm_process_fault", "1: this node, or a process that reports to it, has this fault");
    describe_gauge!("icefarm_shards_without_remote_copy", "Shards without a current copy outside their voters' region");
    describe_gauge!("icefarm_shards_at_risk", "The most shards that the loss of one zone or machine would stop");
    describe_gauge!("icefarm_peers_unheard", "The other nodes that this node does not hear, or whose link flaps");
    describe_gauge!("icefarm_service_expected", "1: this service has run, and was not retired");
    describe_gauge!("icefarm_service_working", "1: this service reports to the node, and makes progress");
    describe_gauge!("icefarm_webhooks_failing", "Webhooks whose last delivery has failed");
    describe_gauge!("icefarm_rotation_unfinished", "1: the old key of a rotation is still trusted");
    describe_gauge!("icefarm_key_stale", "1: the node uses a key that the cluster has dropped");
    describe_gauge!("icefarm_clock_lead_seconds", Unit::Seconds, "Wall clock minus the median of the clocks heard");
    describe_gauge!("icefarm_queued_commands", "Commands that wait for a batch");
    describe_gauge!("icefarm_waiting_reads", "Reads that cannot be answered yet");
    describe_gauge!("icefarm_in_flight_slots", "Slots proposed here and not chosen");
    describe_gauge!("icefarm_unapplied_slots", "Slots chosen and not applied, at the replica furthest behind");
    describe_gauge!("icefarm_client_connections", "Connections of clients");
    describe_gauge!("icefarm_disk_full", "1: the disk is full, so this node decides nothing; 0: it is not");
    describe_gauge!("icefarm_disk_reserve_bytes", Unit::Bytes, "Disk space reserved for when the disk is full");
    describe_gauge!("icefarm_disk_free_bytes", Unit::Bytes, "Free disk space besides the reserve");
    describe_gauge!(
        "icefarm_certificate_expiry_seconds",
        Unit::Seconds,
        "Time until the certificate for the public address expires"
    );
    describe_gauge!("process_start_time_seconds", Unit::Seconds, "When the process started, since the Unix epoch");
    describe_counter!("icefarm_log_lines_dropped_total", "Lines dropped because the log was not read or not writable");
    describe_gauge!("icefarm_build_info", "1; the version of the program is in its label");
    describe_gauge!(
        "icefarm_feature_level",
        "The level that every node of the cluster can read, as far as this one knows"
    );
    describe_gauge!(
        "icefarm_data_feature_level",
        "The feature level of this node's data: earlier programs cannot open it"
    );
    describe_gauge!("icefarm_peer_lag_slots", "Slots that the peer is behind, in the worst of the shards led here");
    describe_gauge!(
        "icefarm_peer_support_seconds",
        Unit::Seconds,
        "How much longer the peer's support for leaders here lasts"
    );
    describe_gauge!("icefarm_leases_held", "Shards led here whose strong reads need no message");
    describe_gauge!("icefarm_standbys", "Replicas held that do not vote");
    describe_gauge!("icefarm_subscribed_topics", "Chunks, players and zoomed-out blocks that have a subscriber");
    describe_counter!("icefarm_subscriptions_total", "Subscriptions to chunks and players");
    describe_counter!("icefarm_overview_counts_total", "Counts of one zoomed-out block by one replica");
    describe_gauge!("icefarm_estate_reports_pending", "Reports and chunks that the replicas owe to the estate index");
    describe_gauge!("icefarm_watchers", "Watchers that wait for a change");
    describe_gauge!("icefarm_access_records", "Records in the node's copy of the access list");
    describe_gauge!("icefarm_journal_entries", "Keys and audit entries in the replicas' journals");
    describe_gauge!("icefarm_fullest_journal_entries", "Keys and audit entries in the fullest of these journals");
    describe_gauge!("icefarm_chunk_memory_bytes", Unit::Bytes, "Memory that the cache of pages takes");
    describe_gauge!("icefarm_memory_bytes", Unit::Bytes, "Estimated memory, by kind");
    describe_gauge!("icefarm_memory_used_bytes", Unit::Bytes, "Memory that counts against the limit");
    describe_gauge!("icefarm_memory_limit_bytes", Unit::Bytes, "Memory that the process may use");
    describe_gauge!("icefarm_evicted_chunks", "Pages evicted from memory since the start");
    describe_gauge!("process_resident_memory_bytes", Unit::Bytes, "Resident memory");
}
