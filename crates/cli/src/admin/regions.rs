//! `icefarm admin regions` and `admin move-home`: lists regions with their round-trip times, and pins a shard's leader to a region.

use super::query::{query_directory, unexpected_answer};
use crate::output::{Failure, stdout, text};
use crate::session::Session;
use api_json::Regions;
use placement::ShardId;
use serde_json::json;
use wire::{DirectoryAnswer, DirectoryAsk, RegionReport};

async fn all(session: &Session<'_>, action: &str) -> Result<Vec<RegionReport>, Failure> {
    let DirectoryAnswer::Regions(regions) = query_directory(session, action, DirectoryAsk::Regions).await? else {
        return Err(unexpected_answer(action));
    };
    Ok(regions)
}

pub async fn list(session: &Session<'_>) -> Result<(), Failure> {
    let regions = all(session, "admin regions").await?;
    if session.globals.json {
        return stdout::json(&Regions::from(&regions[..]));
    }
    let names = regions.iter().map(|report| report.region.clone());
    let head = ["region", "nodes", "leads", "homes"].map(str::to_owned).into_iter().chain(names.clone());
    let mut rows = vec![head.collect::<Vec<_>>()];
    for report in &regions {
        let far = |to: String| match report.round_trips.iter().find(|(region, _)| *region == to) {
            Some((_, micros)) => format!("{} ms", micros / 1_000),
            None if to == report.region => "-".to_owned(),
            None => "?".to_owned(),
        };
        let about =
            [report.region.clone(), text::list(&report.nodes), report.leads.to_string(), report.homes.to_string()];
        rows.push(about.into_iter().chain(names.clone().map(far)).collect());
    }
    let head = std::iter::once("shown in".to_owned()).chain(names.clone().map(|region| format!("led from {region}")));
    let mut ages = vec![head.collect::<Vec<_>>()];
    for report in &regions {
        let age = |led: String| match report.ages.iter().find(|(region, _)| *region == led) {
            Some((_, RegionReport::UNKNOWN_AGE)) => "unknown".to_owned(),
            Some((_, ms)) => format!("{ms} ms"),
            None => "-".to_owned(),
        };
        ages.push(std::iter::once(report.region.clone()).chain(names.clone().map(age)).collect());
    }
    let explained = "How old the land can be that is shown without asking the region from where it is led:";
    stdout::text(&format!("{}\n{explained}\n\n{}\n{}", text::table(&rows), text::table(&ages), standbys(&regions)))
}

fn standbys(regions: &[RegionReport]) -> String {
    let mut rows = vec![["standbys in", "remote copies", "for readers", "budget"].map(str::to_owned).to_vec()];
    for (region, usage) in regions.iter().filter_map(|report| Some((&report.region, report.standbys?))) {
        rows.push(vec![
            region.clone(),
            usage.remote_copies.to_string(),
            usage.for_readers.to_string(),
            usage.budget.to_string(),
        ]);
    }
    if rows.len() > 1 { text::table(&rows) } else { String::new() }
}

/// Pins a shard's leader to `region`.
pub async fn move_home(session: &Session<'_>, shard: ShardId, region: &str) -> Result<(), Failure> {
    let action = format!("admin move-home {shard} {region}");
    let regions = all(session, &action).await?;
    let Some(node) = regions.iter().find(|report| report.region == region).and_then(|report| report.nodes.first())
    else {
        let known = text::list(regions.iter().map(|report| &report.region));
        return Err(Failure::usage(format!("there is no region {region}")).hint(format!("name one of {known}")));
    };
    query_directory(session, &action, DirectoryAsk::Home(shard, *node)).await?;
    if session.globals.json {
        return stdout::json(&json!({ "outcome": "changed", "shard": shard.0, "region": region }));
    }
    stdout::text(&format!(
        "the leader of shard {shard} moves to {region}, and stays there until somebody asks for a rebalance\n"
    ))
}
