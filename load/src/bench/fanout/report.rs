//! The figures of the race: those of each run, their medians, and our ratios to the peers.

use super::land::GROUPS;
use super::measure::Run;
use super::{Contestant, FanoutArgs};
use crate::bench::report::figures;
use generator::Failure;
use generator::common::stats::{figure, median};
use indexmap::IndexMap;
use std::collections::BTreeMap;

/// The first figures of a run are costs: less is better, and we are compared with the peers.
const COSTS: usize = 7;

type Values = IndexMap<&'static str, f64>;

fn values(Run { sockets, expected, received, idle, busy, empty_bytes, loaded_bytes }: &Run) -> Values {
    let changes = figure(received.changes);
    let cpu_us = busy.cores.gateways * busy.seconds * 1e6;
    let costs: [_; COSTS] = [
        ("cpu_us_per_change", cpu_us / changes),
        ("cpu_us_per_message", cpu_us / figure(received.change_messages)),
        ("idle_cores", idle.cores.gateways),
        ("bytes_per_socket", (figure(*loaded_bytes) - figure(*empty_bytes)) / f64::from(*sockets)),
        ("memory_mb", figure(*loaded_bytes) / 1e6),
        ("p50_ms", received.delay.ms(0.5)),
        ("p99_ms", received.delay.ms(0.99)),
    ];

    let context = [
        ("delivered_share", changes / figure(*expected)),
        ("changes", changes),
        ("change_messages", figure(received.change_messages)),
        ("messages", figure(received.messages)),
        ("bytes_per_change", figure(received.change_bytes) / changes),
        ("busy_cores", busy.cores.gateways),
        ("nodes_idle_cores", idle.cores.servers),
        ("nodes_busy_cores", busy.cores.servers),
        ("generator_cores", busy.cores.generator),
    ];
    costs.into_iter().chain(context).collect()
}

pub fn print(args: &FanoutArgs, runs: BTreeMap<Contestant, Vec<Run>>) -> Result<(), Failure> {
    let mut contestants = BTreeMap::new();
    let mut medians = BTreeMap::<_, Values>::new();
    for (who, runs) in runs {
        let rounds: Vec<_> = runs.iter().map(values).collect();
        medians.insert(who, rounds[0].keys().map(|key| (*key, median(rounds.iter().map(|it| it[key])))).collect());
        contestants.insert(who, figures!(median = medians[&who], rounds));
    }

    // Our median of each cost to the lowest of the peers; missing if that is too small to measure.
    let mut ratios = Values::new();
    for (key, ours) in medians.get(&Contestant::Icefarm).into_iter().flatten().take(COSTS) {
        let peers = medians.iter().filter(|(who, _)| **who != Contestant::Icefarm).map(|(_, peer)| peer[key]);
        if let Some(best) = peers.reduce(f64::min).filter(|best| *best > 0.0) {
            ratios.insert(key, ours / best);
        }
    }

    let load = figures!(sockets = args.sockets, view = [args.width, args.height], groups = GROUPS, rate = args.rate);
    let summary = load.clone().and(figures!(medians, to_the_better_peer = ratios));
    args.common.print_summary(&load.and(figures!(contestants, ratios)), &summary)
}
