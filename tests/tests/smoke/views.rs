//! Viewers see changes, whichever node they are connected to.

use crate::field;
use cluster_tests::viewer::Viewer;
use cluster_tests::{Api, Cluster, LONG, N1, N2, N3, SMALL, Size, until};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// Claimable land, and a view of it that touches four chunks.
const VIEW: (u32, u32, u32, u32) = (30_930, 8_160, 70, 60);

#[test]
fn a_viewer_is_told_what_changes_and_nothing_else_and_nothing_twice() {
    let cluster = Cluster::start("gateway-live", SMALL);
    let scrat = Api::enter(&cluster, N1, "scrat");
    scrat.command(field(0), "claim", &json!({"character": "mammoth"})).expect(200);
    let (mut viewer, welcome) = Viewer::welcomed(&cluster.http(N2), "a-viewer-of-a-test", None);
    assert_eq!((&welcome["node"], &welcome["player"]), (&json!("n2"), &Value::Null));
    assert_eq!(welcome["nodes"].as_array().map(Vec::len), Some(2));
    viewer.look(VIEW, &json!([]));
    viewer.until("what was there is seen", |viewer| viewer.owner(30_930, 8_190).as_deref() == Some("scrat"));
    assert_eq!(viewer.seen().whole, viewer.seen().land.len(), "each block once");

    for nth in 1..=20 {
        scrat.command(field(nth), "claim", &json!({"character": "mammoth"})).expect(200);
    }
    viewer.until("all is seen", |viewer| (30_931..=30_950).all(|x| viewer.owner(x, 8_190).as_deref() == Some("scrat")));
    assert_eq!(viewer.seen().whole, viewer.seen().land.len(), "and never all of it again");
    assert!(viewer.seen().partial <= 20, "{} frames for 20 claims", viewer.seen().partial);

    // The view moves east by one block: only the new strip is sent.
    let (before, (x, y, w, h)) = (viewer.seen().whole, VIEW);
    viewer.look((x + 64, y, w, h), &json!([]));
    viewer.until("the strip is there", |viewer| viewer.seen().land.len() > before);
    assert_eq!(viewer.seen().whole, viewer.seen().land.len());
    cluster.end();
}

#[test]
fn a_viewer_that_fails_over_receives_exactly_the_changes_it_missed() {
    let cluster = Cluster::start("gateway-resume", SMALL);
    let scrat = Api::enter(&cluster, N1, "scrat");
    scrat.command(field(0), "claim", &json!({"character": "mammoth"})).expect(200);
    let (mut first, _) = Viewer::welcomed(&cluster.http(N3), "a-viewer-of-a-test", None);
    first.look(VIEW, &json!([]));
    first.until("it is seen", |viewer| viewer.owner(30_930, 8_190).is_some());

    cluster.kill(N3);
    for nth in 1..=5 {
        until("claims are served", LONG, || {
            let reply = scrat.command(field(nth), "claim", &json!({"character": "mammoth"}));
            if matches!(reply.status, 200 | 409) { Ok(()) } else { Err(reply.body) }
        });
    }
    scrat.command(field(0), "abandon", &json!({})).expect(200);

    let (mut second, _) = Viewer::welcomed(&cluster.http(N2), "a-viewer-of-a-test", None);
    second.continue_from(&first);
    let look = json!({"type": "look", "id": 1, "level": 0, "x": VIEW.0, "y": VIEW.1, "w": VIEW.2, "h": VIEW.3, "have": second.have()});
    second.send(&look);
    let _ = second.control("looking");
    second.until("nothing is missing", |viewer| {
        (30_931..=30_935).all(|x| viewer.owner(x, 8_190).is_some()) && viewer.owner(30_930, 8_190).is_none()
    });
    assert_eq!(second.seen().whole, 0, "it held all of it but what has changed");
    cluster.end();
}

#[test]
fn nodes_without_a_replica_of_the_land_show_it_and_tell_what_changes() {
    let mut cluster = Cluster::prepare("gateway-afar", Size { nodes: 5, shards: 8 });
    cluster.up_with(&["--voters", "3"]);
    let scrat = Api::enter(&cluster, N1, "scrat");
    for nth in 0..4 {
        scrat.command(field(nth * 7), "claim", &json!({"character": "mammoth"})).expect(200);
    }
    let mut viewers: Vec<Viewer> = cluster
        .nodes()
        .map(|node| Viewer::welcomed(&cluster.http(node), &format!("the-viewer-at-{node}"), None).0)
        .collect();
    for viewer in &mut viewers {
        viewer.look(VIEW, &json!([]));
        viewer.until("all is seen", |viewer| (0..4).all(|nth| viewer.owner(30_930 + nth * 7, 8_190).is_some()));
    }
    scrat.command(field(30), "claim", &json!({"character": "mammoth"})).expect(200);
    for viewer in &mut viewers {
        viewer.until("the change is seen", |viewer| viewer.owner(30_960, 8_190).is_some());
    }
    cluster.end();
}

#[test]
fn zoomed_out_tiles_count_the_fields_and_follow_changes() {
    let cluster = Cluster::start("gateway-tiles", SMALL);
    let scrat = Api::enter(&cluster, N1, "scrat");
    let places: BTreeSet<(u32, u32)> = (0..25).map(|nth| field(nth * 2)).collect();
    for place in &places {
        scrat.command(*place, "claim", &json!({"character": "mammoth"})).expect(200);
    }
    let expected = |level: u32, places: &BTreeSet<(u32, u32)>| {
        let mut cells = std::collections::BTreeMap::<(u64, u64, u64, u64), u64>::new();
        for (x, y) in places {
            let (cx, cy) = (u64::from(x >> (2 * level)), u64::from(y >> (2 * level)));
            *cells.entry((u64::from(level), cx / 64, cy / 64, cy % 64 * 64 + cx % 64)).or_default() += 1;
        }
        cells
    };
    let received = |viewer: &Viewer, level: u32| {
        let of = viewer.seen().tiles.iter().filter(|((found, ..), _)| *found == u64::from(level));
        let cells = of.flat_map(|((level, bx, by), cells)| {
            cells.iter().filter(|(_, sum)| **sum > 0).map(|(offset, sum)| ((*level, *bx, *by, *offset), *sum))
        });
        cells.collect::<std::collections::BTreeMap<_, _>>()
    };
    let (mut viewer, _) = Viewer::welcomed(&cluster.http(N2), "a-viewer-from-afar", None);
    let mut now = places.clone();
    for level in 1..=7_u32 {
        let cell = |at: u32| (at >> (2 * level)).saturating_sub(20);
        viewer.send(&json!({"type": "look", "id": level, "level": level, "x": cell(30_930), "y": cell(8_190), "w": 60, "h": 40}));
        let _ = viewer.control("looking");
        viewer.until("all are counted", |viewer| received(viewer, level) == expected(level, &now));
        // And one field fewer.
        let gone = *now.iter().next().expect("some are left");
        scrat.command(gone, "abandon", &json!({})).expect(200);
        now.remove(&gone);
        viewer.until("one is counted no more", |viewer| received(viewer, level) == expected(level, &now));
    }
    cluster.end();
}
