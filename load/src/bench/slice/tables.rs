//! The plans side by side, and the runs from which they follow, as Markdown.

use super::habits::COMMANDS;
use super::model::{BUSY, MACHINE_CORES, Plan, of, shards_for};
use super::sample::{ALL, MAIN, Measurements, Sample, Size, WRITER};
use crate::bench::crowd::footprint::{quantity, rough};
use generator::common::grouped;
use generator::common::hardware::Hardware;
use generator::table::Table;

/// Without numbers of `players`, it plans for some around the measured one.
pub fn render(measured: &Measurements, players: &[u32]) -> String {
    let Size { players: sliced, nodes, gateways } = measured.size;
    let usual = [sliced / 10, sliced / 2, sliced, sliced.saturating_mul(5)];
    let players = if players.is_empty() { &usual } else { players };
    let plans: Vec<Plan<'_>> = players.iter().map(|players| Plan::new(measured, *players)).collect();

    let Hardware { cpu, cores, .. } = &measured.hardware;
    format!(
        "{}\nMeasured on {cores} cores ({cpu}), as slices of {} players on {nodes} nodes and {gateways} gateways.\n\
         Where a server has no run at 100 %, this machine cannot hold its share. A frame in and one out cost {}.\n\n{}",
        projection(&plans),
        grouped(sliced.into()),
        quantity(measured.exchange_s, "s"),
        runs(measured),
    )
}

fn projection(plans: &[Plan<'_>]) -> Table {
    let headings = plans.iter().map(|plan| format!("{} players", grouped(plan.players.into())));
    let mut table = Table::new(std::iter::once("projection".to_owned()).chain(headings));
    let mut row = |name: &str, cell: &dyn Fn(&Plan<'_>) -> String| table.row(name, plans.iter().map(cell));
    let (size, memory) = (|bytes| quantity(bytes, "B"), |sample: &Sample| sample.memory_bytes as f64);

    row(&format!("**machines of {MACHINE_CORES} cores**"), &|it| format!("**{}**", it.machines().iter().sum::<u32>()));
    row("for nodes, gateways, history", &|it| it.machines().map(|count| count.to_string()).join(", "));
    row("**nodes**; shards", &|it| format!("{}; {}", grouped(it.nodes.into()), grouped(shards_for(it.nodes).into())));
    row("the busiest: cores, memory", &|it| format!("{}, {}", rough(it.node_cores()), size(it.node(memory))));
    row("its log", &|it| format!("{}/s, {} syncs/s", size(it.node(|it| it.log_bytes)), rough(it.node(|it| it.syncs))));
    row("its consensus thread", &|it| thread(it.consensus_thread()));
    row("of that, added for links; at rest", &|it| {
        format!("{}; {}", percent(it.node_links()), percent(it.node_at_rest()))
    });
    row("half the nodes: machines; thread", &|it| {
        let halved = it.halved();
        format!("{}; {}", halved.machines().iter().sum::<u32>(), percent(halved.consensus_thread()))
    });
    row("**gateways**", &|it| grouped(it.gateways.into()));
    row("each: sockets, memory", &|it| format!("{}, {}", rough(it.sockets()), size(it.gateway(memory))));
    row("each of its two threads", &|it| thread(it.gateway_thread()));
    row("**history processes**", &|it| it.history_processes.to_string());
    row("events", &|it| format!("{}/s", rough(COMMANDS * f64::from(it.players))));
    row("the holder: cores, memory", &|it| format!("{}, {}", rough(it.holder(ALL)), size(it.history(memory))));
    row("its writer", &|it| thread(it.writer_thread()));
    row("its busiest other thread", &|it| thread(it.query_thread()));
    row("PostgreSQL: cores", &|it| rough(it.database_cores()));
    table
}

fn runs(measured: &Measurements) -> Table {
    let mut table = Table::new(["run", "of its share", "players", "CPU", "predicted", "memory", "commands, p99"]);
    let servers = [
        ("node: consensus thread", &measured.node, MAIN),
        ("gateway", &measured.gateway, ALL),
        ("history: writer", &measured.history, WRITER),
    ];
    for (name, series, key) in servers {
        let cores = |sample: &Sample| of(&sample.cores, key);
        let predicted = percent(series.predict(series.check.players.into(), cores));
        let fitted = series.fitted.iter().map(|sample| (sample, "fitted".to_owned()));

        for (sample, predicted) in fitted.chain([(&series.check, predicted)]) {
            let held = if sample.is_held { "" } else { ", not held" };
            let (memory, p99) =
                (quantity(sample.memory_bytes as f64, "B"), format!("{} ms{held}", rough(sample.p99_ms)));
            table.row(
                name,
                [percent(sample.share), grouped(sample.players.into()), percent(cores(sample)), predicted, memory, p99],
            );
        }
    }
    table
}

fn percent(share: f64) -> String {
    format!("{} %", rough(100.0 * share))
}

fn thread(share: f64) -> String {
    if share > BUSY { format!("**{}: too much**", percent(share)) } else { percent(share) }
}

#[test]
fn the_guide_has_the_tables_of_the_committed_measurements() {
    let measured = Measurements::read(concat!(env!("CARGO_MANIFEST_DIR"), "/slice.json").as_ref()).unwrap();
    let figures = format!("<!-- figures: sizing -->\n{}<!-- end of sizing -->", render(&measured, &[]));
    assert!(include_str!("../../../../docs/sizing.md").contains(&figures), "docs/sizing.md must have:\n{figures}");
}
