//! `sizing`: the machines, disks and traffic for some number of simultaneous players, from reports of `bench-crowd --footprint`.
//!
//! | module | what it holds |
//! |---|---|
//! | `plan` | the arithmetic and its assumptions (pure) |
//! | `tables` | the plans side by side |

mod plan;
mod tables;

use super::crowd::footprint::Footprint;
use clap::{Args, value_parser};
use generator::{Failure, Usage, say};
use plan::Plan;
use serde::Deserialize;
use std::fs;
use std::path::PathBuf;
use tables::Tables;

#[derive(Debug, Args)]
pub struct SizingArgs {
    /// Reports, one in each line: one of a run in one region, and any number of runs with --regions
    pub reports: PathBuf,
    /// Simultaneous players
    #[arg(long, value_name = "N", value_delimiter = ',', default_value = "10000,200000,2000000", value_parser = value_parser!(u32).range(1..))]
    pub players: Vec<u32>,
    /// The cores of a gateway's machine
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = value_parser!(u32).range(1..=1_024))]
    pub gateway_cores: u32,
}

/// Prints the plans, and the measurements from which they follow.
pub fn run(args: &SizingArgs) -> Result<(), Failure> {
    let tables = fs::read_to_string(&args.reports).map_err(Failure::from).and_then(|text| tables(&text, args));
    say!("{}", tables.map_err(|error| Usage(format!("{}: {error}", args.reports.display())))?.trim_end());
    Ok(())
}

fn tables(reports: &str, args: &SizingArgs) -> Result<String, Failure> {
    #[derive(Deserialize)]
    struct Report {
        tested: Run,
    }
    #[derive(Deserialize)]
    struct Run {
        footprint: Option<Footprint>,
    }

    let (mut local, mut regional) = (Vec::new(), Vec::new());
    for (nth, report) in (1..).zip(serde_json::Deserializer::from_str(reports).into_iter::<Report>()) {
        let footprint = report?.tested.footprint.ok_or(format!("report {nth} was made without --footprint"))?;
        if footprint.regions > 1 { &mut regional } else { &mut local }.push(footprint);
    }
    let [measured] = &local[..] else {
        return Err(format!("{} reports are of one region, and exactly one must be", local.len()).into());
    };

    let plans = args.players.iter().map(|players| Plan::new(measured, *players, args.gateway_cores));
    Ok(Tables { measured, regional: &regional, plans: &plans.collect::<Result<Vec<_>, _>>()? }.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::{Args, Command, FromArgMatches};

    const REPORTS: &str = include_str!("../../../sizing.jsonl");

    fn with_defaults(reports: &str) -> Result<String, String> {
        let matches = SizingArgs::augment_args(Command::new("sizing")).get_matches_from(["sizing", "FILE"]);
        let args = SizingArgs::from_arg_matches(&matches).unwrap();
        tables(reports, &args).map_err(|error| error.to_string())
    }

    #[test]
    fn the_reports_of_version_0_4_give_the_same_traffic() {
        let tables = with_defaults(REPORTS).unwrap();
        assert!(tables.contains("| to browsers | 3.5 MB/s | 69 MB/s | 690 MB/s |"), "{tables}");
    }

    #[test]
    fn unsuitable_reports_are_refused() {
        for (reports, why) in [
            ("", "0 reports are of one region"),
            (&REPORTS.repeat(2), "2 reports are of one region"),
            (r#"{"tested": {"players": 5}}"#, "report 1 was made without --footprint"),
            ("| | tested |", "line 1"),
        ] {
            assert!(with_defaults(reports).is_err_and(|error| error.contains(why)), "{why}");
        }
    }
}
