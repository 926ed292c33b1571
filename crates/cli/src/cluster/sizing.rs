//! What the sizing guide suggests for a new cluster.

use placement::PolicyBook;

/// The guide's plan for two million players, rounded.
const PLAYERS_PER_NODE: usize = 22_000;
const PLAYERS_PER_GATEWAY: usize = 55_000;
/// With fewer, the planner cannot balance the nodes within a tenth.
const MIN_SHARDS_PER_NODE: usize = 8;

/// A million fields is the largest split that the guide has measured: the node's other shards wait for less than 0.1 s. A thousand
/// commands a second are those of 25,000 players, which is more than a whole node is planned for.
const SPLIT_LIMITS: &str = "
# A shard above one of these limits is split; 0 means never. `icefarm admin policy apply` changes them.
[[policies]]
split_above_fields = 1_000_000
split_above_per_s = 1000
";

/// The text of a `world` file as `cluster init` writes it: with [`SPLIT_LIMITS`], unless it has limits of its own.
pub fn with_split_limits(world: &str) -> String {
    let extended = format!("{}\n{SPLIT_LIMITS}", world.trim_end());
    // TOML cannot extend an array that is written as `policies = [...]`.
    if !has_split_limits(world) && has_split_limits(&extended) { extended } else { world.to_owned() }
}

/// Whether the text of a `world` file is valid, and sets a limit for some shards, if only to 0.
pub fn has_split_limits(world: &str) -> bool {
    let book = PolicyBook::parse("world.toml", world, u32::MAX);
    book.is_ok_and(|book| book.policies.iter().any(|entry| !entry.split.is_empty()))
}

/// The lines that precede the founding of so many nodes and shards.
pub fn advice(nodes: usize, shards: u32) -> String {
    let capacity = format!(
        "Plan a node for each {PLAYERS_PER_NODE} players online, and a standalone gateway for each {PLAYERS_PER_GATEWAY}: see docs/sizing.md.\n"
    );
    let suggested = (MIN_SHARDS_PER_NODE * nodes).next_power_of_two();
    if shards as usize >= suggested {
        return capacity;
    }
    format!(
        "{capacity}For an even load on {nodes} nodes, use --shards {suggested} instead of {shards}. \
        Until a node has started, you can delete the folder and begin again.\n"
    )
}

#[test]
fn more_shards_are_suggested_if_a_node_would_lead_fewer_than_eight() {
    assert!(!advice(8, 64).contains("--shards"));
    assert!(advice(9, 64).contains("--shards 128 "));
    assert!(advice(60, 64).contains("--shards 512 "));
}

#[test]
fn the_guide_and_the_chart_plan_with_the_same_players_for_a_node() {
    let written = format!("for each {},000 players", PLAYERS_PER_NODE / 1_000);
    assert!(include_str!("../../../../docs/sizing.md").contains(&written));
    assert!(include_str!("../../../icefarm/package/chart/values.yaml").contains(&written));
    let notes = include_str!("../../../icefarm/package/chart/templates/NOTES.txt");
    assert!(notes.contains(&format!(" {PLAYERS_PER_NODE} }}}}")));
}

#[test]
fn a_world_gets_limits_for_splits_unless_it_has_its_own() {
    for world in ["seed = 1", "[[policies]]\nshards = [1, 2]\nreplicas = 5 # no line break"] {
        let extended = with_split_limits(world);
        assert!(extended.starts_with(world) && has_split_limits(&extended), "{extended}");
    }
    for world in ["[[policies]]\nsplit_above_per_s = 0", "[[policies]]\nsplit_above_fields = 5", "policies = []"] {
        assert_eq!(with_split_limits(world), world);
    }
}
