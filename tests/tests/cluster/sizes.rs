//! The largest pages, requests and answers. `docs/internals/sizes.md` says how they travel.
//! The sizes below are computed from the limits, to about a tenth.
//!
//! # Pages
//!
//! | page | largest | who controls it | bound |
//! |---|---|---|---|
//! | a client's outcomes | 87 MB | one player, by calls | 16,384 outcomes |
//! | a player's errands and trades | 54 MB | one player, by calls to a shard that is down | 256 errands |
//! | the reports of a player's errands in a bucket | 4 MB, and 6 kB for each intent | one player | 4,096 errands begun since the oldest unfinished one |
//! | a chunk | 7.3 MiB | its owners, or a service | 1 KiB of documents on each field; the cheers |
//! | a player's estate | 17 bytes for each chunk | one player | the player's land |
//! | a chunk's reports to the estate index | 43 bytes for each owner | its owners, while their shards are down | the accounts |
//! | a wallet | 0.8 MiB | one player | 65,536 buckets |
//! | a player's documents; a shared document; a profile | 33 KiB; 25 kB; 11 kB | a player or a service | the collections; 256 readers; 256 blocked names and 16 logins |
//! | a channel | 1.1 MB | those who may post | 1,000 lines, and 1 MiB of values |
//! | a journal entry of feature level 3 | 5 kB | a service | its key and reason |
//! | the causes; the checkpoint's head | 0.9 MiB; 0.4 MiB | the number of shards | 65,536 buckets |
//! | the directory | 4 MiB, the policy, and 1 kB for each node | operators | the shards and the nodes |
//!
//! Other pages have a fixed size. A segment of the journal, of keys or of outcomes has about 20 kB, and so has a group
//! of estates. The land's totals, a payable, a binding, an access record, a tenure and a client scope have
//! about 300 bytes each.
//!
//! # Log items
//!
//! A batch ends with its 1,024th item, or with the item that reaches 256 KiB. Small items of a fixed size do not count.
//! The leader then adds the causes. So a slot has at most 0.7 MiB, plus 14 bytes for each shard that it depends on. A
//! record of the log may take 31/32 of a segment.
//!
//! | item | largest | who controls it |
//! |---|---|---|
//! | a command on a field, a cheer; a trade offer | 150 bytes; 750 bytes | a player |
//! | a player's own change; a post | 34 KiB; 5 kB | a player; also a service |
//! | a call, or a service's change; the errand for its second part | 210 kB; 173 kB | a game server or a service |
//! | any other action; any other errand; a report | 1.5 kB; 6 kB; 1.1 kB | a service; a player; a player |
//! | reports to the estate index; their acknowledgements | 53 kB; 15 kB | players |
//! | rules, a genesis, an operator's order | 256 KiB | operators |
//! | the policy of a world file | that file | operators |
//! | the controller's orders; a configuration | 45 bytes for each shard that they name; 17 bytes for each member | the cluster's size |
//! | payments, ticks, levels, splits and merges | 200 bytes | nobody |
//!
//! # Messages between nodes
//!
//! A frame is filled up to about 1 MiB, and a larger message travels alone.
//!
//! | message | largest | who controls it |
//! |---|---|---|
//! | a promise, and a new leader's first accept | 5 MiB; 64 MiB from a follower that lags | players |
//! | any other accept; chosen values | 1 MiB, or one slot | players |
//! | a part; a fragment | 8 MiB; 4 MiB | players |
//! | errands, reports, estates | as their items | |
//! | records of the access list | 1.2 MB | players and services |
//! | a status report | 100 bytes for each shard, and 20 for each shard and node with clients | the cluster's size |
//! | probes, checksums, health | 25 bytes for each shard | the cluster's size |
//! | the roster | 0.5 MiB, the policy, and 1 kB for each node | operators |
//! | expected processes | 4 MiB | gateways and archivers |
//! | members, boots, introductions | 17 bytes for each node, and a few kB | the cluster's size |
//! | all others | 1 kB | nobody |
//!
//! # Requests and answers
//!
//! | request | largest | who controls it |
//! |---|---|---|
//! | a write | as its item | |
//! | a read of a player, with the payments under way | 30 bytes each; above 256 KiB, the read fails until the payments have arrived | one player, while the wallet's shard lags |
//! | any other read | 1.3 kB | a player |
//! | subscriptions; a history query or its reply | 240 kB; 200 kB | a gateway; players |
//! | backup and recovery | 128 KiB; 5 bytes for each merged shard | fixed; the cluster's size |
//! | rules, a policy, heartbeats, requests for tokens | the frame | their sender |
//!
//! | answer | largest | who controls it |
//! |---|---|---|
//! | a view or a watch; a push; cheers | 8.7 MiB; 7.1 MiB; 0.8 MiB | many players |
//! | a player's chunks in one shard; the payments under way | 7 bytes each; 2 MiB | one player |
//! | a player's state, trades or documents; a zoomed-out block | 200 kB | players |
//! | a page of shared documents, or of the audit log | 1 MB | services |
//! | a channel's lines, and its readers | 1.2 MB | players |
//! | an outcome; a player's progress | 9 kB | a game server; one player |
//! | the greeting, locations, homes, read levels | 1 MiB | operators |
//! | replicas, checksums, members, plans, the directory | 17 MiB at 65,536 shards | the cluster's size |
//! | a survey, a recovery's evidence, the consistency audit, vitals | 5 MiB | the cluster's size |
//! | logs, accepted values, a batch of reads, a part or a fragment | 8 MiB | players |
//! | gateways, records of the access list; queries for the history service | 1.2 MB; 6 MiB | gateways |
//! | all others | 50 bytes for each node | the cluster's size |
//!
//! # Outside the cluster
//!
//! | what | largest |
//! |---|---|
//! | a WebSocket's message from a client | 16 KiB |
//! | a WebSocket's message to a client | 128 KiB, one frame of up to 0.6 MiB, or the lines of one channel |
//! | a file of pages in an archive | 4.5 MiB and one page |
//! | a statement to PostgreSQL | 16 MiB and one page |
//! | an event | 11 kB |
//! | the rankings in a history directory | 260 bytes for each player, in one value of at most 3 GiB |

use actions::{Action, OwnAction};
use bytes::Bytes;
use client::{Client, Error, Given, Options, Player, Profile, ReadOptions, Submission};
use cluster_tests::backup::restore_stopped;
use cluster_tests::raw_client::{RawClient, hello};
use cluster_tests::{Cluster, LONG, N1, N2, Operator, Size, must, until};
use futures_util::{StreamExt, stream};
use land::PageKey;
use paxos::{NodeId, Slot};
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::time::Duration;
use wire::codec::{self, MAX_PEER_FRAME};
use wire::fragments::Assembly;
use wire::records::RecordQuery;
use wire::{
    Answer, AnswerBody, BackupAnswer, BackupAsk, ClientId, Level, Query, Refusal, Request, RequestBody, RequestNo,
};
use world::change::MAX_RESULT_BYTES;
use world::document::Reader;
use world::rules::logic::{MAX_COLLECTIONS, MAX_FIELD_BYTES, MAX_FIELD_COLLECTIONS, MAX_PLAYER_BYTES};
use world::shared::MAX_READERS;
use world::{
    Bucket, CallAnswer, Change, CollectionName, Command, DocumentKey, Edit, FeatureLevel, FieldId, FieldPart, Holder,
    Json, Outcome, PlayerName, Rejection,
};

const KIB: usize = 1 << 10;
const MIB: usize = 1 << 20;
/// The shard with the large pages. The second shard is lost, so that the player's changes stay pending.
const FIRST: ShardId = ShardId(1);
const MAX_OUTCOMES: u64 = 16_384;
const MAX_PENDING: u64 = 256;
const MAX_BLOCKED: usize = 256;
/// The collections on keys: as many as the rules allow beside those on fields and players.
const KEY_COLLECTIONS: usize = MAX_COLLECTIONS - MAX_FIELD_COLLECTIONS - PLAYER_COLLECTIONS;
const PLAYER_COLLECTIONS: usize = 2;

/// The kind of a page, and its largest size; `None` if it grows with a player's land. A new kind does not compile without a row.
fn bound(key: &[u8]) -> (&'static str, Option<usize>) {
    let Ok(key) = PageKey::from_bytes(key) else {
        return if key[0] == 0xC0 { ("client", Some(90 * MIB)) } else { ("engine", Some(5 * MIB)) };
    };
    match key {
        PageKey::Chunk(_) => ("chunk", Some(7_500 * KIB)),
        PageKey::Affairs(_) => ("activity", Some(55 * MIB)),
        PageKey::Ran(..) => ("history", Some(16 * MIB)),
        PageKey::Player(_) => ("wallet", Some(MIB)),
        PageKey::Documents(_) => ("documents", Some(34 * KIB)),
        PageKey::Shared(_) => ("shared", Some(26 * KIB)),
        PageKey::Lines(_) => ("lines", Some(1_100 * KIB)),
        PageKey::Timers(_) => ("timers", Some(96 * KIB)),
        PageKey::Profile(_) => ("profile", Some(12 * KIB)),
        PageKey::JournalSegment(_) | PageKey::RequestKeys(_) | PageKey::EstateGroup(_) => ("segment", Some(20 * KIB)),
        PageKey::Journal(_) => ("journal entry", Some(6 * KIB)),
        PageKey::Head | PageKey::Channel(..) | PageKey::Binding(_) | PageKey::Access(_) | PageKey::Tenure(..) => {
            ("record", Some(KIB))
        }
        PageKey::Estate(_) | PageKey::EstateIndex(_) | PageKey::EstateReports(_) => ("estate", None),
    }
}

/// The collections of one kind of holder, which have the most bytes together that the rules allow.
struct Collections {
    on: &'static str,
    count: usize,
    total_bytes: usize,
}

const ON_FIELD: Collections = Collections { on: "field", count: MAX_FIELD_COLLECTIONS, total_bytes: MAX_FIELD_BYTES };
const ON_PLAYER: Collections = Collections { on: "player", count: PLAYER_COLLECTIONS, total_bytes: MAX_PLAYER_BYTES };
const ON_KEY: Collections = Collections { on: "key", count: KEY_COLLECTIONS, total_bytes: MAX_PLAYER_BYTES };

impl Collections {
    fn names(&self) -> impl Iterator<Item = CollectionName> {
        (0..self.count).map(|nth| must(format!("{}{nth}", self.on).parse()))
    }

    fn declarations(&self) -> impl Iterator<Item = String> {
        let read = if self.on == "key" { "readers" } else { "public" };
        let max_bytes = self.total_bytes / self.count;
        self.names().map(move |name| {
            format!(
                "{{ name = '{name}', on = '{}', read = '{read}', write = 'service', max_bytes = {max_bytes} }}",
                self.on
            )
        })
    }

    /// Fills every collection with a text that follows from `seed`.
    fn edits(&self, seed: u64) -> Vec<Edit> {
        self.names().map(|name| Edit::write(name, text(seed, self.total_bytes / self.count))).collect()
    }
}

/// A JSON string of exactly this many bytes, which does not compress.
fn text(seed: u64, bytes: usize) -> Json {
    let mut random = fastrand::Rng::with_seed(seed);
    let letters: String = std::iter::repeat_with(|| random.alphanumeric()).take(bytes - 2).collect();
    must(Json::parse(&format!("\"{letters}\"")))
}

fn long_name(nth: usize) -> PlayerName {
    must(format!("p{nth:031}").parse())
}

fn gateway_profile(cluster: &Cluster) -> Profile {
    let token = must(std::fs::read_to_string(cluster.home(N1).join("keys/gateway.token")));
    Profile { token: must(token.trim().parse()), ..cluster.profile() }
}

/// A call whose client never raises its floor. Its result follows from `seed`.
fn call(client: u128, number: u64, seed: u64, change: Change) -> Submission {
    let answer = CallAnswer::Done(Some(text(seed, MAX_RESULT_BYTES)), change);
    let given = Given { client: ClientId(client), floor: RequestNo(1) };
    Submission::from(Command::Call(Box::new(answer))).numbered((RequestNo(number), given))
}

/// A player, a chunk and two keys, whose pages grow to their limits. All but `lost_key` are in the first shard.
struct Giant {
    seed: u64,
    name: PlayerName,
    corner: FieldId,
    key: DocumentKey,
    lost_key: DocumentKey,
}

impl Giant {
    fn draw(client: &Client, seed: u64) -> Self {
        let is_first = |holder: Holder| holder.bucket(client.seed()) < Bucket(0x8000);
        let key = |wanted| {
            let mut keys = (seed..).map(|nth| must(format!("{nth:064}").parse::<DocumentKey>()));
            keys.find(|key| is_first(Holder::Key(*key)) == wanted).expect("a key")
        };
        let mut corners = (100..).map(|nth| must(FieldId::new(nth * 64, 6_400)));
        Self {
            seed,
            name: (0..64).map(long_name).find(|name| is_first(Holder::Player(*name))).expect("a name"),
            corner: corners.find(|field| is_first(Holder::Field(*field))).expect("a chunk"),
            key: key(true),
            lost_key: key(false),
        }
    }

    fn field(&self, nth: u32) -> FieldId {
        must(FieldId::new(self.corner.x() + nth % 64, self.corner.y() + nth / 64))
    }

    fn shared_change(&self, key: DocumentKey, seed: u64) -> Change {
        let with_readers = |edit: Edit| edit.readable_by((0..MAX_READERS).map(long_name));
        Change::default().with_key(key, ON_KEY.edits(self.seed ^ seed).into_iter().map(with_readers).collect())
    }

    async fn fill(&self, operator: &Client, player: &Player) {
        const IN_FLIGHT: usize = 128;
        must(player.submit(Command::Register).await);

        let mut change = self.shared_change(self.key, 0);
        change.documents = ON_PLAYER.edits(self.seed);
        must(operator.service().change(self.name, change, None).await);

        let block = async |nth| {
            must(operator.service().act(Action::Own(self.name, OwnAction::Block(long_name(1_000 + nth)))).await);
        };
        stream::iter(0..MAX_BLOCKED).for_each_concurrent(IN_FLIGHT, block).await;

        let write_field = async |nth: u32| {
            let mut change = Change::default();
            change.field = Some(FieldPart::new(self.field(nth), ON_FIELD.edits(self.seed ^ u64::from(nth))));
            must(operator.service().change(None, change, None).await);
        };
        stream::iter(0..4_096).for_each_concurrent(IN_FLIGHT, write_field).await;

        let keep_result =
            async |number| _ = must(player.submit(call(1, number, self.seed ^ number, Change::default())).await);
        stream::iter(1..=MAX_OUTCOMES).for_each_concurrent(IN_FLIGHT, keep_result).await;
    }

    /// Begins as many changes of the lost key as a player may have under way.
    async fn pile_up(&self, profile: Profile) {
        // No call can be answered, and a client that waits for long would spend its time on retries.
        let mut options = Options::default();
        options.requests.request_timeout = Duration::from_secs(1);
        let player = must(must(Client::connect(profile, options).await).player(self.name.as_str()));

        let submit = |number| player.submit(call(2, number, 0, self.shared_change(self.lost_key, number)));
        let is_at_limit = |result| ready(matches!(result, Err(Error::Rejected(Rejection::TooManyErrands { .. }, _))));
        assert!(stream::iter(1..=16 * MAX_PENDING).map(submit).buffer_unordered(32).any(is_at_limit).await);
    }

    /// Reads samples of what [`Giant::fill`] has written.
    async fn check(&self, operator: &Client, player: &Player) {
        let mut random = fastrand::Rng::with_seed(self.seed);
        for number in [1, random.u64(1..MAX_OUTCOMES), MAX_OUTCOMES] {
            let reply = must(player.submit(call(1, number, 0, Change::default())).await);
            let Outcome::Changed(first) = reply.outcome else { panic!("{:?}", reply.outcome) };
            assert_eq!(first.result, Some(text(self.seed ^ number, MAX_RESULT_BYTES)), "call {number}");
        }

        let fields = [0, random.u32(..4_096), 4_095]
            .map(|nth| (Holder::Field(self.field(nth)), ON_FIELD.edits(self.seed ^ u64::from(nth))));
        let others =
            [(Holder::Player(self.name), ON_PLAYER.edits(self.seed)), (Holder::Key(self.key), ON_KEY.edits(self.seed))];
        for (holder, edits) in fields.into_iter().chain(others) {
            for edit in edits {
                let read =
                    must(operator.document(holder, edit.collection, Reader::Service, ReadOptions::strong()).await);
                assert_eq!(read.document.and_then(|document| document.value), edit.value, "{holder:?}");
            }
        }
    }
}

/// The largest page of each kind in a checkpoint of the first shard that includes `at_least`; `None` if `node` has none yet.
async fn largest_pages(client: &Client, node: NodeId, at_least: Slot) -> Option<BTreeMap<&'static str, usize>> {
    let mut largest = BTreeMap::new();
    let mut resume: Option<(Slot, Bytes)> = None;
    let mut assembly = Assembly::default();
    loop {
        let offset = Some(assembly.received()).filter(|received| *received > 0);
        let ask = BackupAsk::Part { shard: FIRST, resume: resume.clone(), at_least, offset };
        let AnswerBody::Backup(answer) = client.ask_node(node, RequestBody::Backup(Box::new(ask)), LONG).await.ok()?
        else {
            return None;
        };
        let part = match *answer {
            BackupAnswer::Part(part) => part?,
            BackupAnswer::Fragment(fragment) => {
                resume = Some((fragment.slot, fragment.after.unwrap_or_default()));
                must(assembly.push(fragment.offset, &fragment.bytes));
                if !fragment.ends_part {
                    continue;
                }
                must(std::mem::take(&mut assembly).decode())
            }
            other => panic!("{other:?}"),
        };

        for (key, page) in &part.pages {
            let (kind, max_bytes) = bound(key);
            assert!(max_bytes.is_none_or(|max| page.len() <= max), "a page of kind {kind} has {} bytes", page.len());
            let size = largest.entry(kind).or_insert(0);
            *size = page.len().max(*size);
        }
        if part.last {
            return Some(largest);
        }
        resume = part.pages.last().map(|(key, _)| (part.slot, key.clone()));
    }
}

fn await_largest_pages(operator: &Operator, node: NodeId) -> BTreeMap<&'static str, usize> {
    let survey = operator.run(operator.client().ask_node(N1, RequestBody::Backup(Box::new(BackupAsk::Survey)), LONG));
    let AnswerBody::Backup(answer) = must(survey) else { panic!("no survey") };
    let BackupAnswer::Survey(survey) = *answer else { panic!("no survey") };
    let applied = survey.replicas.iter().find(|replica| replica.shard == FIRST).expect("n1 has the shard").applied;

    let read = || operator.run(largest_pages(operator.client(), node, applied)).ok_or_else(|| "not yet".to_owned());
    until(&format!("{node} has a checkpoint of slot {applied}"), 4 * LONG, read)
}

#[test]
#[ignore = "takes a long time"]
fn the_largest_pages_come_through_a_snapshot_a_recovery_a_backup_and_a_restore() {
    let mut cluster = Cluster::prepare_exclusive("largest-pages", Size { nodes: 2, shards: 2 });
    let collections: Vec<String> =
        [&ON_FIELD, &ON_PLAYER, &ON_KEY].into_iter().flat_map(Collections::declarations).collect();
    cluster.found_with(&format!("collections = [{}]", collections.join(", ")));
    cluster.run_nodes(&[N1, N2]);
    cluster.pin_leaders();
    let cli = cluster.cli();
    let third = cluster.add_node();
    cluster.wait_ready(&[third], LONG);
    cli.retry("admin backup create early");

    let operator = cluster.operator();
    let gateway = Operator::connect(gateway_profile(&cluster));
    let seed = u64::from(fastrand::u32(..));
    println!("seed {seed}");
    let giant = Giant::draw(operator.client(), seed);
    let player = must(gateway.client().player(giant.name.as_str()));
    assert_eq!(operator.wait_leads(N1), BTreeSet::from([FIRST]));

    operator.run(giant.fill(operator.client(), &player));
    cluster.kill(N2);
    gateway.run(giant.pile_up(gateway_profile(&cluster)));
    drop(gateway);
    let sizes = await_largest_pages(&operator, N1);
    println!("{sizes:?}");
    assert!(sizes["client"] > MAX_PEER_FRAME && sizes["activity"] > MAX_PEER_FRAME && sizes["chunk"] > 4 * MIB);

    cli.retry(&format!("admin replica add {FIRST} {third}"));
    let mut copied = await_largest_pages(&operator, third);
    // The directory has noted the new replica meanwhile.
    copied.extend(sizes.iter().filter(|(kind, _)| **kind == "engine").map(|(kind, size)| (*kind, *size)));
    assert_eq!(copied, sizes);
    assert!(cluster.metric(third, "icefarm_snapshot_received_bytes_total") > sizes["client"] as u64);

    // The recovery fetches the first shard from the standby, and installs it there again.
    cluster.kill(N1);
    let _ = cli.words("admin recover --lost n1 n2 --archive early --yes").expect(0);
    cli.retry("admin backup create late");
    cluster.stop(third);
    restore_stopped(&mut cluster, &cli, "late --keys old", 1);

    let operator = cluster.operator();
    let gateway = Operator::connect(gateway_profile(&cluster));
    operator.run(giant.check(operator.client(), &must(gateway.client().player(giant.name.as_str()))));
}

async fn connect(profile: &Profile, reads: FeatureLevel) -> RawClient {
    let mut raw = RawClient::connect(profile, &profile.nodes[0]).await;
    raw.frame(&codec::encode_named(&wire::Hello { reads, ..hello(profile.token.as_bytes()) })).await;
    raw.read().await;
    raw
}

/// The answers with these ids, however the node divides them over frames.
async fn answers(raw: &mut RawClient, requests: &[Request]) -> Vec<Answer> {
    raw.frame(&codec::encode(requests)).await;
    let mut answers = Vec::new();
    while answers.len() < requests.len() {
        answers.extend(must(Answer::decode_list(&raw.read().await)).into_iter().filter(|answer| answer.id > 0));
    }
    answers
}

#[test]
fn answers_that_exceed_a_frame_only_together_all_arrive() {
    const READS: u64 = 1_100;
    let cluster = Cluster::start("many-large-answers", Size { nodes: 1, shards: 1 });
    let operator = cluster.operator();
    let profile = cluster.profile();
    let name = long_name(0);

    operator.run(async {
        let service = operator.client().service();
        must(must(operator.client().player(name.as_str())).submit(Command::Register).await);
        let block = async |nth| _ = must(service.act(Action::Own(name, OwnAction::Block(long_name(nth)))).await);
        stream::iter(1..=MAX_BLOCKED).for_each_concurrent(None, block).await;

        let query = Query::Record(Box::new(RecordQuery::Progress(name)));
        let read = |id| cluster_tests::raw_client::read_request(id, FIRST, query.clone(), Level::Eventual);
        let mut raw = connect(&profile, FeatureLevel::NEWEST).await;
        let answers = answers(&mut raw, &(1..=READS).map(read).collect::<Vec<_>>()).await;
        let bytes = codec::encoded_len(&answers);
        assert!(bytes > codec::MAX_CLIENT_FRAME, "{bytes} bytes: {:?}", answers.last());
    });
}

#[test]
fn a_request_that_exceeds_a_frame_fails_alone_and_says_why() {
    let cluster = Cluster::start("large-request", Size { nodes: 1, shards: 1 });
    let operator = cluster.operator();
    let resume = Some((Slot(1), Bytes::from(vec![1; codec::MAX_REQUEST_FRAME])));
    let ask = BackupAsk::Part { shard: FIRST, resume, at_least: Slot(0), offset: None };

    let answer = must(operator.run(operator.client().ask_node(N1, RequestBody::Backup(Box::new(ask)), LONG)));
    assert!(
        matches!(&answer, AnswerBody::Refused(Refusal::Invalid { reason }) if reason.contains("at most 262144")),
        "{answer:?}"
    );
}

#[test]
fn an_archiver_of_an_earlier_release_is_told_which_version_to_run() {
    let cluster = Cluster::start("old-archiver", Size { nodes: 1, shards: 1 });
    let profile = cluster.profile();
    let operator = cluster.operator();
    cluster.cli().retry("admin upgrade finalize");

    let answers = operator.run(async {
        let mut raw = connect(&profile, FeatureLevel::FIFTH).await;
        answers(&mut raw, &[Request::new(1, RequestBody::Backup(Box::new(BackupAsk::Survey)))]).await
    });
    let remedy = format!("run version {}", FeatureLevel::NEWEST.first_version());
    assert!(
        matches!(&answers[0].body, AnswerBody::Refused(Refusal::NotAllowed { reason }) if reason.contains(&remedy))
    );
}

#[test]
fn two_players_with_one_client_id_at_a_gateway_get_their_own_answers() {
    let cluster = Cluster::start("colliding-ids", Size { nodes: 1, shards: 1 });
    cluster.cli().retry("admin upgrade finalize");
    let gateway = Operator::connect(gateway_profile(&cluster));

    for nth in 0..2 {
        let player = must(gateway.client().player(long_name(nth).as_str()));
        let given = Given { client: ClientId(7), floor: RequestNo(1) };
        let reply =
            must(gateway.run(player.submit(Submission::from(Command::Register).numbered((RequestNo(1), given)))));
        assert!(matches!(reply.outcome, Outcome::Registered { player, new: true } if player.name == long_name(nth)));
    }
}
