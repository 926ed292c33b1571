//! The tables of a profile, as Markdown.

use super::{Profiled, breakdown::parts};
use crate::Failure;
use crate::report::Race;
use serde_json::Value;
use std::fmt::Write;
use std::fs;
use std::path::Path;

/// The budget for a claim in microseconds of CPU: client, leader, each follower, all together.
const BUDGET: [f64; 4] = [2.0, 2.5, 1.0, 8.0];

/// Writes `profile.md` into `folder`, with the goals of a race and the table of `bench scale` if they are given.
pub fn write(folder: &Path, profiled: &Profiled, race: Option<&Race>, scale: Option<&Path>) -> Result<(), Failure> {
    let mut tables = vec![budget(profiled), costs(profiled), calls(profiled)];
    tables.extend(race.map(Race::goals_in_markdown));
    if let Some(path) = scale {
        let text = fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))?;
        tables.push(scale_table(&serde_json::from_str(&text)?)?);
    }

    let path = folder.join("profile.md");
    fs::write(&path, tables.join("\n")).map_err(|error| format!("{}: {error}", path.display()))?;
    say!("{} has the tables, and two flame graphs are beside it", path.display());
    Ok(())
}

fn budget(profiled: &Profiled) -> String {
    let Profiled { in_flight, loaded, client, leader, follower, .. } = profiled;
    let mut table = format!(
        "{in_flight} claims in flight, one node leads all 64 shards: {:.0} claims a second, p50 {:.1} ms, p99 {:.1} ms.\n\n\
         | microseconds of CPU for a claim | measured | budget |\n|---|---|---|\n",
        loaded.per_s, loaded.p50_ms, loaded.p99_ms
    );
    let all = client + leader + 2.0 * follower;
    let rows = ["client, with its encryption", "leader", "each follower", "all four processes"];
    for ((row, measured), budget) in rows.iter().zip([*client, *leader, *follower, all]).zip(BUDGET) {
        let _ = writeln!(table, "| {row} | {measured:.2} | {budget:.1} |");
    }
    table
}

fn costs(profiled: &Profiled) -> String {
    let mut rows: Vec<(&str, f64, f64)> = parts()
        .map(|part| {
            let (leader, follower) = (profiled.leader_costs.share(part), profiled.follower_costs.share(part));
            (part, leader * profiled.leader, follower * profiled.follower)
        })
        .collect();
    let all = |row: &(&str, f64, f64)| row.1 + 2.0 * row.2;
    rows.sort_by(|a, b| all(b).total_cmp(&all(a)));
    let mut table =
        "| microseconds of CPU for a claim | leader | each follower | all three servers |\n|---|---|---|---|\n"
            .to_owned();
    for row in &rows {
        let _ = writeln!(table, "| {} | {:.2} | {:.2} | {:.2} |", row.0, row.1, row.2, all(row));
    }
    table
}

fn calls(profiled: &Profiled) -> String {
    let mut table = "| system calls for 1,000 claims | leader | follower |\n|---|---|---|\n".to_owned();
    for (name, leader, follower) in &profiled.calls {
        let _ = writeln!(table, "| {name} | {leader:.2} | {follower:.2} |");
    }
    table
}

fn scale_table(scale: &Value) -> Result<String, Failure> {
    let mut table = "| | | claims/s | p99 ms | servers, us a claim | client | all, to the first row | syncs a claim | MB a node |\n\
                     |---|---|---|---|---|---|---|---|---|\n"
        .to_owned();
    for row in scale["rows"].as_array().ok_or("this is not what `bench scale --json` prints")? {
        let number = |key: &str| row[key].as_f64().unwrap_or(f64::NAN);
        let _ = writeln!(
            table,
            "| {} | {} | {:.0} | {:.1} | {:.2} | {:.2} | {:.2} | {:.4} | {:.0} |",
            row["grows"].as_str().unwrap_or("?"),
            row["size"],
            number("claims_per_s"),
            number("p99_ms"),
            number("servers_cpu") * 1e3,
            number("client_cpu") * 1e3,
            number("to_first"),
            number("syncs_per_claim"),
            number("resident_mb"),
        );
    }
    Ok(table)
}
