//! Backpressure for WebSocket viewers that read nothing, or send too much.

use super::*;
use client::{Client, Player};
use cluster_tests::must;
use cluster_tests::viewer::Viewer;
use cluster_tests::workload::land;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use world::{CharacterId, Command, FieldId};

/// How often a gateway has held an update back from a slow viewer.
const HELD_BACK: &str = "icefarm_gateway_held_back_total";

/// While a viewer on a narrow connection reads nothing, there are more changes than all the buffers on the way to it can hold.
#[test]
#[ignore = "takes a long time"]
fn a_slow_viewer_gets_coalesced_updates_and_the_same_final_state() {
    let cluster = Cluster::start("gateway-slow", SMALL);
    let operator = cluster.operator();
    let fields = land(operator.client().terrain(), 320, 20);
    let (x, y) = fields.iter().map(|field| (field.x() / 64 * 64, field.y() / 64 * 64)).min().expect("there are some");
    let chunks = 16;
    let view = (x, y, 64 * chunks, 64);
    let mut slow = Viewer::with_small_buffer(&cluster.http(N1), "a-viewer-who-is-slow");
    let (mut quick, _) = Viewer::welcomed(&cluster.http(N1), "a-viewer-who-is-quick", None);
    slow.look(view, &json!([]));
    quick.look(view, &json!([]));
    let before = memory(&cluster, N1);
    let all_are_owned = |viewer: &Viewer| {
        fields.iter().all(|field| viewer.owner(field.x().into(), field.y().into()).as_deref() == Some("the-last"))
    };
    let is_behind = Arc::new(AtomicBool::new(false));
    std::thread::scope(|scope| {
        let busy = scope.spawn(|| operator.run(churn(operator.client(), &fields, is_behind.clone())));
        scope.spawn(|| {
            cluster.wait_metric(N1, HELD_BACK, |count| count > 0);
            is_behind.store(true, Relaxed);
        });
        quick.until("all has changed hands for the last time", all_are_owned);
        busy.join().expect("all of it was done");
    });
    let grown = memory(&cluster, N1).saturating_sub(before);
    assert!(grown < 32 << 20, "{grown} bytes more");
    assert!(cluster.metric(N1, HELD_BACK) > 0, "it never was behind");

    slow.until("the end of it is seen", all_are_owned);
    assert_eq!(versions(&slow), versions(&quick));
    let (slow, quick) = (slow.seen(), quick.seen());
    assert!(slow.partial < quick.partial, "{} frames, and {} for the quick", slow.partial, quick.partial);
    assert_eq!(quick.whole, quick.land.len(), "who reads is never shown the whole again");
    cluster.end();
}

/// Claims and abandons each chunk's fields again and again, until a viewer is behind and for a while longer; in the end `the-last` owns them.
/// (A viewer that takes nothing for 30 s is sent away, so a slow machine must not go on for that long.)
async fn churn(client: &Client, fields: &[FieldId], is_behind: Arc<AtomicBool>) {
    /// The most rounds, and how many of them after a viewer is behind.
    const ROUNDS: (usize, usize) = (192, 2);
    let claim = |field| Command::Claim { field, character: CharacterId(0) };
    let mut tasks = tokio::task::JoinSet::new();
    for chunk in 0..16 {
        // (Neighbours in the list lie in different chunks.)
        let fields: Vec<FieldId> = fields.iter().skip(chunk).step_by(16).copied().collect();
        let player = client.player(&format!("churner-{chunk}")).expect("a name");
        let last = client.player("the-last").expect("a name");
        let is_behind = is_behind.clone();
        tasks.spawn(async move {
            let (mut all, mut late) = (0, 0);
            while all < ROUNDS.0 && late < ROUNDS.1 {
                all += 1;
                late += usize::from(is_behind.load(Relaxed));
                work(&player, &fields, claim).await;
                work(&player, &fields, |field| Command::Abandon { field }).await;
            }
            work(&last, &fields, claim).await;
        });
    }
    while let Some(done) = tasks.join_next().await {
        done.expect("it did not panic");
    }
}

/// Gives a command for each field. Several share a round trip, which is long on a busy machine.
async fn work(player: &Player, fields: &[FieldId], command: fn(FieldId) -> Command) {
    for batch in fields.chunks(5) {
        let commands: Vec<_> = batch.iter().copied().map(command).collect();
        for result in player.submit_all(commands).await {
            result.unwrap_or_else(|error| panic!("{batch:?}: {error}"));
        }
    }
}

/// The latest version of each field that the viewer was sent.
fn versions(viewer: &Viewer) -> BTreeMap<((u64, u64), u64), u64> {
    let chunks = viewer.seen().land.iter();
    chunks
        .flat_map(|(at, chunk)| chunk.fields.iter().map(|(offset, (version, _))| ((*at, *offset), *version)))
        .collect()
}

/// The gateway stops reading from a viewer that only sends, and this delays no other viewer.
#[test]
fn a_viewer_that_floods_the_gateway_is_throttled_and_delays_no_other() {
    let cluster = Cluster::start("gateway-loud", SMALL);
    let (mut loud, _) = Viewer::welcomed(&cluster.http(N1), "a-viewer-who-is-loud", None);
    let before = memory(&cluster, N1);
    let far = |nth: u32| json!({"type": "look", "id": 1, "level": 0, "x": nth * 1_024, "y": 0, "w": 1_024, "h": 512});
    let printed = loud.send_until_blocked(&[far(0), far(1), far(2), far(3)]);
    assert!(printed > 512, "{printed}");

    let scrat = Api::enter(&cluster, N2, "scrat");
    let (mut bystander, _) = Viewer::welcomed(&cluster.http(N1), "a-viewer-who-is-calm", None);
    bystander.look(VIEW, &json!([]));
    for nth in 0..50 {
        scrat.command(field(nth), "claim", &json!({"character": "sloth"})).expect(200);
        bystander.until("it is seen", |viewer| viewer.owner(30_930 + u64::from(nth), 8_190).is_some());
    }
    let grown = memory(&cluster, N1).saturating_sub(before);
    assert!(grown < 32 << 20, "{grown} bytes for one who only talks");
    // When the viewer reads again, it learns that it has sent too much.
    let early = loop {
        if let Some(message) = loud.receive()
            && message["type"] == "problem"
        {
            break message;
        }
    };
    assert_eq!(early["problem"]["type"], "urn:icefarm:problem:too-many-requests");
    assert!(early["problem"]["retry_after_ms"].as_u64() > Some(0), "{early}");
    cluster.end();
}

/// The anonymous memory of a node's process, in bytes.
fn memory(cluster: &Cluster, node: NodeId) -> u64 {
    must(harness::procfs::memory_bytes(cluster.pid(node), "RssAnon"))
}
