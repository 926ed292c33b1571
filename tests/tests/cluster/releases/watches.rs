//! A watch of release 1 keeps asking the shards that it began with. It must see all of its land after a split or a merge.

use cluster_tests::raw_client::{RawClient, read_request};
use cluster_tests::{Cluster, LONG, Program, Size, until, until_contains};
use paxos::Slot;
use placement::ShardId;
use wire::{AnswerBody, Greeting, Level, Query, Reply};
use world::{Bucket, FieldId, Rect, WorldSeed};

/// A new cluster of one shard, and the world's seed.
fn one_shard(name: &str) -> (Cluster, WorldSeed) {
    let cluster = Cluster::start(name, Size { nodes: 3, shards: 1 });
    let profile = cluster.profile();
    let hello = async { RawClient::connect(&profile, &profile.nodes[0]).await.hello(profile.token.as_bytes()).await };
    let Greeting::Welcome(welcome) = cluster.operator().run(hello) else { panic!("the profile's token was refused") };
    (cluster, welcome.seed)
}

/// Land on the coast where newcomers start, in several chunks.
fn land() -> Rect {
    Rect::new(FieldId::new(30_848, 8_064).expect("on the grid"), 256, 256).expect("not too large")
}

/// The first field of a chunk of [`land`] that a split leaves in the lower half, or moves to the upper one.
fn corner_in(seed: WorldSeed, upper: bool) -> FieldId {
    let corners = (0..16).map(|nth| FieldId::new(30_848 + nth % 4 * 64, 8_064 + nth / 4 * 64).expect("on the grid"));
    let mut corners = corners.filter(|corner| (Bucket::of_chunk(seed, corner.chunk()).0 >= 1 << 15) == upper);
    corners.next().expect("chunks are spread over the buckets")
}

/// Claims some field in the chunk that begins at `corner`.
fn claim_at(cluster: &Cluster, corner: FieldId) -> FieldId {
    let mut diagonal = (0..64).map(|step| FieldId::new(corner.x() + step, corner.y() + step).expect("on the grid"));
    let is_claimed = |field: &FieldId| cluster.cli().words(&format!("claim {field} --as scrat")).status == Some(0);
    diagonal.find(is_claimed).expect("a free field on land")
}

fn order(cluster: &Cluster, words: &str) {
    let _ = cluster.cli().words(&format!("admin {words}")).expect(0);
}

fn merge(cluster: &Cluster) {
    order(cluster, &format!("merge 1 {}", ShardId::split_off(Bucket(1 << 15), 0)));
}

#[test]
fn a_level_1_watch_stays_open_and_covers_the_parent_and_the_child_shard() {
    let (cluster, seed) = one_shard("old-watch");
    let (profile, operator) = (cluster.profile(), cluster.operator());
    let mut raw = operator.run(RawClient::welcomed(&profile, &profile.nodes[0]));
    let read = |query| [read_request(1, ShardId(1), query, Level::Eventual)];
    let mut seen = Slot::ZERO;
    let mut claim_and_watch = |upper| {
        let field = claim_at(&cluster, corner_in(seed, upper));
        until(&format!("the watch shows {field}"), LONG, || {
            let query = Query::Changes { rect: land(), seen: Some(seen), wait_ms: 1_000 };
            let answers = operator.run(raw.ask(&read(query)));
            let AnswerBody::Read { reply: Reply::Changes(rows), receipt } = &answers[0].body else {
                return Err(format!("{answers:?}"));
            };
            seen = receipt.slot;
            if rows.unpack().flatten().any(|view| view.field == field) { Ok(()) } else { Err(format!("{receipt:?}")) }
        });
    };
    order(&cluster, "split 1");
    claim_and_watch(true);
    claim_and_watch(false);
    merge(&cluster);
    claim_and_watch(true);
    operator.run(raw.frame(&wire::codec::encode(&read(Query::View(land())))));
    assert!(operator.run(raw.until_closed()).contains("the shards have changed"), "a view needs the new map");
}

mod extended {
    use super::*;
    use cluster_tests::program::released;

    #[test]
    #[ignore = "needs the programs of earlier releases"]
    fn the_watch_of_release_1_shows_every_claim_across_a_split_and_a_merge() {
        let (cluster, seed) = one_shard("release-watch");
        let watch = |corner: FieldId, size: &str| {
            let mut command = cluster.cli().with(&released(1, "icefarm")).command();
            let watch = Program::start("watch", command.args(["watch", &corner.to_string(), "--size", size]));
            until("the watch has begun", LONG, || if watch.stdout().is_empty() { Err(watch.stderr()) } else { Ok(()) });
            watch
        };
        let shows = |watches: &[&Program], field: FieldId| {
            for watch in watches {
                until_contains(&format!("{field}: claimed by scrat"), || watch.stdout());
            }
        };
        let (lower, upper) = (corner_in(seed, false), corner_in(seed, true));
        let (all, moved) = (watch(land().corner(), "256x256"), watch(upper, "64x64"));
        order(&cluster, "split 1");
        shows(&[&all, &moved], claim_at(&cluster, upper));
        shows(&[&all], claim_at(&cluster, lower));
        let of_child = watch(upper, "64x64");
        merge(&cluster);
        shows(&[&all, &moved, &of_child], claim_at(&cluster, upper));
    }
}
