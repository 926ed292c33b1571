//! What the sizing guide suggests for a new cluster.

/// The guide's plan for two million players, rounded.
const PLAYERS_PER_NODE: usize = 14_000;
const PLAYERS_PER_GATEWAY: usize = 50_000;
/// With fewer, the planner cannot balance the nodes within a tenth.
const MIN_SHARDS_PER_NODE: usize = 8;

/// The lines that follow the founding of so many nodes and shards.
pub fn advice(nodes: usize, shards: u32) -> String {
    let capacity = format!(
        "Plan a node for each {PLAYERS_PER_NODE} players online, and a standalone gateway for each {PLAYERS_PER_GATEWAY}: see docs/sizing.md.\n"
    );
    let suggested = (MIN_SHARDS_PER_NODE * nodes).next_power_of_two();
    if shards as usize >= suggested {
        return capacity;
    }
    format!(
        "{capacity}For an even load on {nodes} nodes, found the cluster with --shards {suggested} instead of {shards}.\n"
    )
}

#[test]
fn more_shards_are_suggested_if_a_node_would_lead_fewer_than_eight() {
    assert!(!advice(8, 64).contains("--shards"));
    assert!(advice(9, 64).contains("--shards 128 "));
    assert!(advice(60, 64).contains("--shards 512 "));
}
