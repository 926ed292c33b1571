//! Every flag, route, parameter, JSON key and metric in the newest release's `surface.json` still exists. That list includes the surface
//! of the releases before it.

use super::{RELEASES, kept_json};
use cluster_tests::{Cli, Cluster, SMALL, http};
use paxos::NodeId;
use serde_json::Value;
use std::collections::BTreeSet;

#[test]
fn every_flag_route_key_and_metric_of_the_newest_release_still_exists() {
    let cluster = Cluster::start("release-surface", SMALL);
    // Some metrics appear only after a command.
    cluster.cli().json("claim 30980,8190 --as scrat", 0);
    let get = |path| http::get(&cluster.http(NodeId(1)), path).expect("an answer").1;
    let mut offered = BTreeSet::new();
    add_flags(&cluster.cli(), "", &mut offered);
    add_api(&serde_json::from_str(&get("/openapi.json")).expect("JSON"), &mut offered);
    let metrics = get("/metrics");
    let names = metrics.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next());
    offered.extend(names.map(|name| format!("metric {name}")));

    let promised: BTreeSet<String> =
        serde_json::from_value(kept_json(RELEASES[RELEASES.len() - 1], "surface.json")).expect("a list");
    assert_eq!(promised.difference(&offered).collect::<Vec<_>>(), [""; 0], "programs rely on these");
    cluster.end();
}

/// Adds `icefarm VERBS --flag` for each flag in the help of `verbs` and of the verbs below it. Each verb is followed by a space.
fn add_flags(cli: &Cli, verbs: &str, offered: &mut BTreeSet<String>) {
    let help = cli.words(&format!("{verbs}--help")).expect(0).stdout;
    for line in help.lines() {
        // `-h, --help  Print help` or `--json  Print one object`
        let flag = line.split_whitespace().find(|word| !(word.starts_with('-') && word.ends_with(',')));
        if let Some(flag) = flag.filter(|flag| flag.starts_with("--")) {
            offered.insert(format!("icefarm {verbs}{flag}"));
        }
    }
    let listed = help.lines().skip_while(|line| *line != "Commands:").skip(1).take_while(|line| !line.is_empty());
    // The continuation of a description is indented further, and yields an empty name.
    let names = listed.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    for name in names.filter(|name| !["", "help"].contains(name)) {
        add_flags(cli, &format!("{verbs}{name} "), offered);
    }
}

/// Adds the routes, their parameters and the keys of the schemas in an OpenAPI document.
fn add_api(document: &Value, offered: &mut BTreeSet<String>) {
    for (path, methods) in entries(&document["paths"]) {
        for (method, operation) in entries(methods) {
            let route = format!("{} {path}", method.to_uppercase());
            let parameters = operation["parameters"].as_array().into_iter().flatten();
            offered.extend(parameters.filter_map(|parameter| Some(format!("{route} {}", parameter["name"].as_str()?))));
            offered.insert(route);
        }
    }
    for (name, schema) in entries(&document["components"]["schemas"]) {
        offered.extend(entries(&schema["properties"]).map(|(key, _)| format!("schema {name}.{key}")));
    }
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}
