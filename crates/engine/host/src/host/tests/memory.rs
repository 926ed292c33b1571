//! Chunks are evicted when they take too much memory.

use super::*;
use crate::disk::memory::Memory;

/// One node with this memory budget, and four chunks with a player's land, all durable.
fn four_chunks(memory_bytes: usize) -> (Nodes, Vec<world::FieldId>) {
    let mut nodes = Nodes::tuned((1, 1, 1), |config| config.memory_bytes = memory_bytes);
    nodes.advance(3 * SECOND);
    let fields = nodes.claim(N1, 4);
    written(&mut nodes);
    (nodes, fields)
}

/// Makes everything durable; chunks are weighed when they are written.
fn written(nodes: &mut Nodes) {
    nodes.host(N1).checkpoint_all();
    nodes.run_until_idle();
    nodes.host(N1).replicas.wake_all();
    nodes.run_until_idle();
}

#[test]
fn chunks_over_the_budget_are_evicted_once_they_are_durable_and_no_more_than_that() {
    let (mut nodes, _) = four_chunks(usize::MAX);
    let all = nodes.host(N1).disk.memory().total();
    assert!(all > 4 && nodes.host(N1).disk.memory().evicted() == 0);
    // Room for two and a half of the four chunks.
    let (mut nodes, _) = four_chunks(all * 5 / 8);
    for _ in 0..8 {
        nodes.write(N1, SHARD);
    }
    let disk = &mut nodes.host(N1).disk;
    assert_eq!((disk.memory().evicted(), disk.memory().total()), (2, all / 2));
    disk.forget(SHARD);
    assert_eq!(disk.memory().total(), 0);
}

#[test]
fn only_selected_replicas_evict_and_dirty_chunks_need_a_checkpoint() {
    let (mut nodes, fields) = four_chunks(usize::MAX);
    let all = nodes.host(N1).disk.memory().total();
    // How many chunks are evicted, and whether a checkpoint is wanted, with this budget.
    let evicts = |nodes: &mut Nodes, budget, asked| {
        let Host { replicas, .. } = nodes.host(N1);
        let mut memory = Memory::new(budget);
        memory.note_step(SHARD, replicas.get_mut(SHARD).unwrap());
        if asked {
            memory.select_evictors(replicas);
        }
        let wants = memory.note_step(SHARD, replicas.get_mut(SHARD).unwrap());
        (memory.evicted(), wants)
    };
    assert_eq!(evicts(&mut nodes, 0, false), (0, false), "it was not asked");
    assert_eq!(evicts(&mut nodes, 0, true), (0, false), "all have been used, and all is durable");
    for field in &fields {
        nodes.command(N1, world::Command::Abandon { field: *field });
    }
    assert_eq!(evicts(&mut nodes, all, true), (0, false), "it is not too much");
    assert_eq!(evicts(&mut nodes, 0, true), (0, true), "all has changed and must be written first");
    written(&mut nodes);
    nodes.write(N1, SHARD);
    assert_eq!(evicts(&mut nodes, 0, true), (0, true), "used, and the shard has changed");
    assert_eq!(evicts(&mut nodes, 0, true), (4, false));
}
