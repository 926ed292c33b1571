//! The changes that a node publishes to its gateway.

use super::*;
use wire::News;
use world::{Banner, Block, Command, FieldId, Shift, Zoom};

/// What `node` has reported since the last call.
fn news(nodes: &mut Nodes, node: NodeId) -> Vec<News> {
    nodes.turns.extract_if(.., |(of, _)| *of == node).flat_map(|(_, turn)| turn.news).collect()
}

fn fields(news: &[News]) -> Vec<(FieldId, u32)> {
    let changes = news.iter().flat_map(|news| &news.changes.as_ref().expect("it is remembered").fields);
    changes.map(|view| (view.field, view.version)).collect()
}

fn zoom(level: u8) -> Zoom {
    Zoom::try_from(level).unwrap()
}

#[test]
fn each_replica_publishes_only_subscribed_changes() {
    let (mut nodes, leader, _) = elected();
    let before = nodes.claim(leader, 1)[0];
    nodes.advance(SECOND);
    for node in [N1, N2] {
        nodes.host(node).subscribe(Block::of(Zoom::FIELDS, before));
    }
    nodes.turns.clear();
    nodes.command(leader, Command::Offer { field: before, price: Some(world::Acorns(3)) });
    let claimed = nodes.claim(leader, 3);
    nodes.advance(SECOND);
    for node in [N1, N2] {
        let published = news(&mut nodes, node);
        assert_eq!(fields(&published), [(before, 2)], "{node}: neither the refused claim nor other blocks");
        assert!(published[0].slot > Slot::ZERO && published[0].changes.as_ref().unwrap().shifts.is_empty());
    }
    assert_eq!(news(&mut nodes, N3), []);
    nodes.host(N1).unsubscribe(Block::of(Zoom::FIELDS, before));
    nodes.command(leader, Command::Abandon { field: claimed[0] });
    nodes.advance(SECOND);
    assert_eq!((news(&mut nodes, N1), nodes.host(N1).subscriptions()), (vec![], 0));
    assert_eq!(fields(&news(&mut nodes, N2)), [(before, 3)]);
}

#[test]
fn published_owner_changes_add_up_to_the_census() {
    let (mut nodes, leader, _) = elected();
    nodes.claim(leader, 2);
    nodes.advance(SECOND);
    let origin = FieldId::new(0, 0).unwrap();
    let blocks: Vec<Block> = (1..=Zoom::MOST).map(|level| Block::of(zoom(level), origin)).collect();
    for block in &blocks {
        nodes.host(N2).subscribe(*block);
    }
    nodes.turns.clear();
    let census = |nodes: &mut Nodes, block: &Block| {
        let land = nodes.replica(N2).state().game().unwrap().land();
        land.census(*block).into_iter().collect::<BTreeMap<_, _>>()
    };
    let mut counted: Vec<_> = blocks.iter().map(|block| census(&mut nodes, block)).collect();
    let claimed = nodes.claim(leader, 5);
    nodes.command(leader, Command::Abandon { field: claimed[1] });
    nodes.command(leader, Command::Abandon { field: claimed[4] });
    nodes.advance(SECOND);
    let published = news(&mut nodes, N2);
    let shifts: Vec<(FieldId, Shift)> =
        published.iter().flat_map(|news| news.changes.as_ref().expect("remembered").shifts.clone()).collect();
    let banner = Banner::of(&"scrat".parse().unwrap());
    assert_eq!(shifts.len(), 5, "three claims of five, since two were there, and two that were given up: {shifts:?}");
    assert_eq!(shifts[4], (claimed[4], Shift { from: Some(banner), to: None }));
    for (block, counted) in blocks.iter().zip(&mut counted) {
        for (field, shift) in shifts.iter().filter(|(field, _)| Block::of(block.zoom(), *field) == *block) {
            counted.entry(block.offset(*field)).or_default().shift(*shift);
        }
        counted.retain(|_, census| census.sum() > 0);
        assert_eq!(*counted, census(&mut nodes, block), "{block:?}");
    }
    assert_eq!(fields(&published), [], "no block is subscribed at field zoom");
}

#[test]
fn a_gateway_that_missed_too_many_changes_must_reload() {
    let (mut nodes, leader, _) = elected();
    let field = nodes.claim(leader, 1)[0];
    for _ in 0..4_200 {
        nodes.command(leader, Command::Offer { field, price: None });
    }
    nodes.advance(SECOND);
    // As if the node had joined the shard since then, and got all of that within one turn.
    nodes.host(N2).clients.subscribe(Block::of(Zoom::FIELDS, field), &Replicas::new(BTreeMap::new(), None));
    nodes.turns.clear();
    nodes.command(leader, Command::Offer { field, price: None });
    nodes.advance(SECOND);
    let published = news(&mut nodes, N2);
    assert_eq!(published[0].changes, None);
    assert_eq!(fields(&published[1..]), [(field, 4_202)], "the changes after the reload");
    nodes.command(leader, Command::Offer { field, price: None });
    nodes.advance(SECOND);
    assert_eq!(fields(&news(&mut nodes, N2)), [(field, 4_203)], "and then goes on");
}
