//! Clients that misbehave: they read late or never, or are dead. The data queued for them is bounded, their connections are closed, and
//! other clients are not affected.

use client::ReadOptions;
use cluster_tests::{Cluster, N1, Operator, Program, Signal, Size, until};

use cluster_tests::raw_client::{RawClient, read_request};
use std::time::{Duration, Instant};
use wire::client::MAX_FIELDS;
use wire::codec::encode;
use wire::{Answer, AnswerBody, Level, Query, Reply, Request};
use world::{CharacterId, Command, FieldId};

/// The connections that always exist: the operator's, and three of the node's own gateway, for players, viewers and watches.
const OWN_CONNECTIONS: u64 = 4;
const ONE_NODE: Size = Size { nodes: 1, shards: 1 };
const LONG: Duration = Duration::from_secs(40);
/// The number of requests in a frame.
const PER_FRAME: u64 = 100;
/// Answers queued for one client take at most 32 MiB, including what the network's windows hold; memory is measured only roughly.
const MAX_GROWTH: u64 = 48 << 20;

fn field() -> FieldId {
    FieldId::new(30_980, 8_190).expect("on the grid")
}

/// The `nth` frame of requests, each for as many fields as a request may have.
fn requests(nth: u64) -> Vec<Request> {
    let request =
        |id| read_request(id, placement::ShardId(1), Query::Fields(vec![field(); MAX_FIELDS]), Level::Eventual);
    (nth * PER_FRAME..(nth + 1) * PER_FRAME).map(request).collect()
}

async fn assert_serves(operator: &Operator) {
    let begin = Instant::now();
    let read = operator.client().field(field(), ReadOptions::strong()).await;
    assert!(read.is_ok(), "after {:?}: {read:?}", begin.elapsed());
}

#[test]
fn a_client_that_never_reads_is_told_and_disconnected_and_the_others_are_served_meanwhile() {
    let cluster = Cluster::start("clients-deaf", ONE_NODE);
    let (operator, profile) = (cluster.operator(), cluster.profile());
    let memory = cluster.metric(N1, "process_resident_memory_bytes");
    operator.run(async {
        let mut deaf = RawClient::welcomed(&profile, &profile.nodes[0]).await;
        let mut asked = 0;
        while cluster.metric(N1, "icefarm_slow_clients_total") == 0 {
            assert!(asked < 2_000, "{asked} frames of requests, and the send queue is still not full");
            for _ in 0..5 {
                deaf.frame(&encode(&requests(asked))).await;
                asked += 1;
            }
            assert_serves(&operator).await;
        }
        let reason = deaf.until_closed().await;
        println!("after {} requests: {reason}", asked * PER_FRAME);
        assert!(reason.contains("read"), "it is told why: {reason}");
        assert_serves(&operator).await;
    });
    let grown = cluster.metric(N1, "process_resident_memory_bytes").saturating_sub(memory);
    assert!(grown < MAX_GROWTH, "{grown} bytes more for a client that does not read");
    cluster.wait_metric(N1, "icefarm_client_connections", |open| open == OWN_CONNECTIONS);
    cluster.end();
}

#[test]
fn a_client_that_reads_late_gets_everything() {
    let cluster = Cluster::start("clients-late", ONE_NODE);
    let (operator, profile) = (cluster.operator(), cluster.profile());
    operator.run(async {
        let mut late = RawClient::welcomed(&profile, &profile.nodes[0]).await;
        let before = cluster.metric(N1, "icefarm_reads_total");
        let frames = 10;
        for nth in 0..frames {
            late.frame(&encode(&requests(nth))).await;
        }
        let all = frames * PER_FRAME;
        cluster.wait_metric(N1, "icefarm_reads_total", |reads| reads >= before + all);
        let mut next = 0;
        while next < all {
            let answers = Answer::decode_list(&late.read().await).expect("answers");
            for answer in answers {
                let AnswerBody::Read { reply: Reply::Fields(rows), .. } = answer.body else { panic!("{answer:?}") };
                assert_eq!((answer.id, rows.len()), (next, MAX_FIELDS));
                next += 1;
            }
        }
        assert_serves(&operator).await;
    });
    assert_eq!(cluster.metric(N1, "icefarm_slow_clients_total"), 0);
    cluster.end();
}

/// One client is killed and falls silent. Another is only stopped, so its machine still accepts what it is sent.
#[test]
fn dead_clients_lose_their_places_and_their_watches_and_the_others_are_served_meanwhile() {
    let cluster = Cluster::start("clients-dead", ONE_NODE);
    let (cli, operator) = (cluster.cli(), cluster.operator());
    let watch = || Program::start("watch", cli.command().args(["watch", "30960,8180", "--json"]));
    let (mut killed, mut stopped) = (watch(), watch());
    cluster.wait_metric(N1, "icefarm_watchers", |watchers| watchers > 0);
    cluster.wait_metric(N1, "icefarm_client_connections", |open| open >= OWN_CONNECTIONS + 2);
    let begin = Instant::now();
    killed.kill();
    stopped.signal(Signal::STOP);
    let (scrat, mut claims) = (operator.client().player("scrat").expect("a name"), 0_u32);
    until("their connections are closed", LONG, || {
        // The watched land has to change, so that there is something to send. (A program for each claim would take a connection of its own, and
        // keep it for ten seconds if this machine is too busy to send its close frame.)
        let changed = operator.run(async {
            scrat.submit(Command::Claim { field: field(), character: CharacterId(0) }).await?;
            scrat.submit(Command::Abandon { field: field() }).await
        });
        claims += 1;
        assert!(changed.is_ok(), "{changed:?}");
        match (cluster.metric(N1, "icefarm_client_connections"), cluster.metric(N1, "icefarm_watchers")) {
            (OWN_CONNECTIONS, 0) => Ok(()),
            (connections, watchers) => Err(format!("{connections} connections, {watchers} watchers")),
        }
    });
    println!("their connections were closed {:?} after they had died; {claims} claims meanwhile", begin.elapsed());
    operator.run(assert_serves(&operator));
    stopped.signal(Signal::CONT);
    cluster.end();
}
