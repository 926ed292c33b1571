//! The plans side by side, and the runs from which they follow, as Markdown.

use super::fit::Prices;
use super::habits::COMMANDS;
use super::model::{BUSY, MACHINE_CORES, Model, OF_CAPACITY, Plan, shards_for};
use super::relays::{CHUNKS_AND_PLAYERS, READS, TILES};
use super::sample::{ALL, Measurements, Sample, Size, WRITER, Whole};
use crate::bench::crowd::footprint::{quantity, rough};
use generator::common::grouped;
use generator::common::hardware::Hardware;
use generator::table::Table;

const USUAL_PLAYERS: [u32; 4] = [200_000, 1_000_000, 2_000_000, 10_000_000];

/// Without numbers of `players`, it plans for those of the guide.
pub fn render(measured: &Measurements, players: &[u32]) -> String {
    let Size { players: sliced, nodes, gateways } = measured.size;
    let players = if players.is_empty() { &USUAL_PLAYERS } else { players };
    let model = Model::new(measured);
    let plans: Vec<Plan<'_>> = players.iter().map(|players| model.plan(*players)).collect();

    let Hardware { cpu, cores, .. } = &measured.hardware;
    format!(
        "{}\nMeasured on {cores} cores ({cpu}), as slices of {} players on {nodes} nodes and {gateways} gateways.\n\
         A node's capacity is at least {} players{}.{}\n\n{}\n{}{}",
        projection(&model, &plans),
        grouped(sliced.into()),
        grouped(model.capacity.players_per_core().into()),
        if model.capacity.is_throttled { format!(": it held {}", players_of(model.capacity)) } else { String::new() },
        first_miss(&model),
        prices(&model),
        runs(&model),
        counts(measured).map_or_else(String::new, |table| format!("\n{table}")),
    )
}

/// Why the node's smallest run above its capacity has failed.
fn first_miss(model: &Model<'_>) -> String {
    let capacity = model.capacity.players_per_core();
    let above = model.measured.node.failed.iter().filter(|run| run.players_per_core() > capacity);
    let describe = |run: &Sample| format!(" With {}, {}.", players_of(run), run.verdict());
    above.min_by_key(|run| run.players_per_core()).map_or_else(String::new, describe)
}

fn players_of(run: &Sample) -> String {
    format!("{}{}", grouped(run.players.into()), if run.is_throttled { " on half a core" } else { "" })
}

fn projection(model: &Model<'_>, plans: &[Plan<'_>]) -> Table {
    let headings = plans.iter().map(|plan| format!("{} players", grouped(plan.players().into())));
    let mut table = Table::new(std::iter::once("projection".to_owned()).chain(headings));
    let mut row = |name: &str, cell: &dyn Fn(&Plan<'_>) -> String| table.row(name, plans.iter().map(cell));
    let size = |bytes| quantity(bytes, "B");
    let memory = |sample: &Sample| sample.memory_bytes as f64;

    row(&format!("**machines of {MACHINE_CORES} cores**"), &|it| format!("**{}**", it.machines().iter().sum::<u32>()));
    row("for nodes, gateways, history", &|it| it.machines().map(|count| count.to_string()).join(", "));
    row("newcomers in a second", &|it| it.arrivals().map_or_else(String::new, rough));
    row("all return after a restart", &|it| format!("{} s", rough(it.return_s())));
    row("packets for each command", &|it| rough(it.packets_per_command()));
    row("**nodes**; shards", &|it| {
        format!("{}; {}", grouped(it.nodes().into()), grouped(shards_for(it.nodes()).into()))
    });
    row("the busiest: cores, memory", &|it| format!("{}, {}", rough(it.node_cores()), size(it.node(memory))));
    row("its load, of its capacity", &|it| up_to(OF_CAPACITY, it.of_capacity()));
    row("nodes on a machine", &|it| rough(it.nodes_per_machine()));
    row("its disk: syncs, log", &|it| {
        let of_machine = |figure: fn(&Sample) -> f64| it.nodes_per_machine() * it.node(figure);
        format!("{}/s, {}/s", rough(of_machine(|it| it.syncs)), size(of_machine(|it| it.log_bytes)))
    });
    row("its network: packets, bytes", &|it| {
        let bytes = it.node_packet_bytes().map(|bytes| format!(", {}/s", size(it.nodes_per_machine() * bytes)));
        format!("{}/s{}", rough(it.nodes_per_machine() * it.node_packets()), bytes.unwrap_or_default())
    });
    row("**gateways**", &|it| grouped(it.gateways().into()));
    row("the fullest: sockets, memory", &|it| format!("{}, {}", rough(it.sockets()), size(it.gateway_bytes())));
    row("each of its four threads", &|it| up_to(BUSY, it.gateway_thread()));
    row("**history processes**", &|it| it.history_processes().to_string());
    row("events", &|it| format!("{}/s", rough(COMMANDS * f64::from(it.players()))));
    row("the holder: cores, memory", &|it| format!("{}, {}", rough(it.holder(ALL)), size(it.history(memory))));
    row("its writer", &|it| up_to(BUSY, it.writer_thread()));
    row("its busiest other thread", &|it| up_to(BUSY, it.query_thread()));
    row("PostgreSQL: cores", &|it| rough(it.database_cores()));

    let regions = |it: &Plan<'_>| model.plan_for_regions(it.players());
    row("**in three regions: machines**", &|it| regions(it).machines().iter().sum::<u32>().to_string());
    row("nodes, gateways", &|it| [regions(it).nodes(), regions(it).gateways()].map(|it| grouped(it.into())).join(", "));
    row("a node's load, of its capacity", &|it| up_to(OF_CAPACITY, regions(it).of_capacity()));
    table
}

fn prices(model: &Model<'_>) -> Table {
    let mut table = Table::new(["fitted CPU, µs", "a command", "a socket's second", "a packet", "a wake-up"]);
    for (name, Prices(prices)) in [("node", model.node), ("gateway", model.gateway)] {
        table.row(name, prices.map(|seconds| format!("{:.1}", 1e6 * seconds)));
    }
    table
}

fn runs(model: &Model<'_>) -> Table {
    let mut table = Table::new(["run", "players", "links", "packets/s", "CPU", "by the model", "commands, p99"]);
    let mut row = |name: &str, run: &Sample, threads, predicted: String| {
        let counts =
            [f64::from(run.links), run.packets].map(|count| if count > 0.0 { rough(count) } else { String::new() });
        let [links, packets] = counts;
        let p99 =
            if run.is_held { format!("{} ms", rough(run.p99_ms)) } else { run.verdict().chars().take(100).collect() };
        table.row(name, [players_of(run), links, packets, percent(run.cores_of(threads)), predicted, p99]);
    };

    let Measurements { node, gateway, history, whole, .. } = model.measured;
    for (name, series, prices) in [("node", node, model.node), ("gateway", gateway, model.gateway)] {
        for run in series.others.iter().chain(&series.fitted) {
            let idle = if run.sockets > run.players {
                format!(", {} sockets", grouped(run.sockets.into()))
            } else {
                String::new()
            };
            row(&format!("{name}{idle}"), run, ALL, percent(prices.cores(run.load())));
        }
        for run in [&series.check].into_iter().chain(&series.throttled) {
            row(&format!("{name}, not fitted"), run, ALL, percent(prices.cores(run.load())));
        }
        for run in &series.failed {
            row(&format!("{name}, not held"), run, ALL, percent(prices.cores(run.load())));
        }
    }

    let fitted = history.fitted.iter().map(|run| ("history's writer", run));
    let failed = history.failed.iter().map(|run| ("the same, not held", run));
    for (name, run) in fitted.chain([("the same, not fitted", &history.check)]).chain(failed) {
        row(name, run, WRITER, percent(history.predict(run.players.into(), |it| it.cores_of(WRITER))));
    }

    if let Some(Whole { size, node, gateway, .. }) = whole {
        let both = [
            (format!("**one of {} real nodes**", size.nodes), node, model.node, size.node_load()),
            (format!("**one of their {} gateways**", size.gateways), gateway, model.gateway, size.gateway_load()),
        ];
        for (name, run, prices, load) in both {
            row(&name, run, ALL, format!("{}, {} packets/s", percent(prices.cores(load)), rough(load.packets)));
        }
    }
    table
}

/// What a gateway's links carry for each command. `None` for measurements of version 0.5, which counted nothing.
fn counts(measured: &Measurements) -> Option<Table> {
    let headings = ["for each command", "packets", "reads", "subscriptions: chunks, players", "zoomed-out blocks"];
    let mut table = Table::new(headings);
    for run in &measured.gateway.fitted {
        if run.per_command.is_empty() {
            return None;
        }
        let asked = |kind: &str| run.per_command.get(kind).copied().unwrap_or_default();
        let figures = [run.packets / run.load().commands, asked(READS), asked(CHUNKS_AND_PLAYERS), asked(TILES)];
        table.row(format!("a gateway with {} players", grouped(run.players.into())), figures.map(rough));
    }
    Some(table)
}

fn percent(share: f64) -> String {
    format!("{} %", rough(100.0 * share))
}

fn up_to(limit: f64, share: f64) -> String {
    if share > limit { format!("**{}: too much**", percent(share)) } else { percent(share) }
}

#[test]
fn the_guide_has_the_projection_of_the_committed_measurements() {
    let measured = Measurements::read(concat!(env!("CARGO_MANIFEST_DIR"), "/slice.json").as_ref()).unwrap();
    let tables = render(&measured, &[]);
    let (projection, _) = tables.split_once("\n| fitted CPU").unwrap();
    let figures = format!("<!-- figures: sizing -->\n{projection}<!-- end of sizing -->");
    assert!(include_str!("../../../../docs/sizing.md").contains(&figures), "docs/sizing.md must have:\n{figures}");
}
