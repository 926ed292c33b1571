//! `fill` and `idle`: the memory and CPU of a cluster that is full, or idle.

use crate::bench::args::{FillArgs, IdleArgs};
use crate::bench::claims;
use generator::cluster::{Cluster, Resources, Shape, total};
use generator::common::stats::figure;
use generator::{Failure, say};
use serde::Serialize;
use std::time::Duration;

/// The number of claims in flight while land is being filled.
const IN_FLIGHT: usize = 4_096;
/// How long a new cluster takes to finish the work of its start.
const START_UP_TIME: Duration = Duration::from_secs(5);

/// Fills a world and shows the memory it takes: of each node, and for each further field. Logs, caches and buffers grow to their full size
/// while the first fifth is claimed.
pub async fn fill(args: &FillArgs) -> Result<(), Failure> {
    let (cluster, client, mut land) = Cluster::launch(args.common.data.clone(), Shape::default()).await?;
    let each = usize::try_from(args.fields / u64::from(args.players.max(1)))?;
    let mut claimants = claims::Claimants::with_farms(args.players, if args.scattered { 1 } else { each });
    let first = args.fields / 5;
    let mut usages = Vec::new();
    let mut claimed = 0;
    for fields in [first, args.fields - first] {
        let until = claims::Until::Count(fields);
        claimed += claims::claim_fresh_land(&client, &mut land, &claimants, args.per_chunk, IN_FLIGHT, until)
            .await?
            .all_claims;
        claimants.skip(usize::try_from(fields)?);
        usages.push((claimed, Resources::of(&client).await?));
    }
    let [(few, before), (all, after)] = &usages[..] else { return Ok(()) };
    let resident = |usage: &Resources| usage.nodes.iter().map(|(_, bytes, _)| figure(*bytes)).sum::<f64>();
    let grown = (resident(after) - resident(before)) / figure(after.nodes.len() as u64);
    let per_field = grown / figure((all - few).max(1));
    let what = format!("{all} fields claimed by {} players", args.players);
    print_memory(args.common.json, &what, after, None, Some(per_field))?;
    cluster.finish(client).await
}

/// Shows the memory and CPU of a cluster that does nothing.
pub async fn idle(args: &IdleArgs) -> Result<(), Failure> {
    let shape = Shape { shards: args.shards, ..Shape::default() };
    let (cluster, client, _) = Cluster::launch(args.common.data.clone(), shape).await?;
    // Work left over from the start does not count as idling.
    tokio::time::sleep(START_UP_TIME).await;
    let (before, frames) = (Resources::of(&client).await?, total(&client, |node| node.peer_frames).await?);
    tokio::time::sleep(Duration::from_secs(args.seconds)).await;
    let (after, frames) = (Resources::of(&client).await?, total(&client, |node| node.peer_frames).await? - frames);
    let frames = figure(frames) / Duration::from_secs(args.seconds).as_secs_f64();
    let what =
        format!("{} idle shards, {} s: {frames:.1} frames a second between all nodes", args.shards, args.seconds);
    print_memory(args.common.json, &what, &after, Some(&before), None)?;
    cluster.finish(client).await
}

/// Prints the memory of every node, the CPU used since `before`, and the bytes that a node needs for each further field.
fn print_memory(
    json: bool,
    what: &str,
    usage: &Resources,
    before: Option<&Resources>,
    per_field: Option<f64>,
) -> Result<(), Failure> {
    #[derive(Serialize)]
    struct Row<'a> {
        node: &'a str,
        resident_mb: f64,
        #[serde(skip_serializing_if = "Option::is_none")]
        cpu_s: Option<f64>,
    }
    let nodes: Vec<Row<'_>> = (usage.nodes.iter())
        .map(|(node, bytes, cpu)| {
            let earlier = before.and_then(|before| before.nodes.iter().find(|(other, ..)| other == node));
            Row { node, resident_mb: figure(*bytes) / 1e6, cpu_s: earlier.map(|(_, _, before)| cpu - before) }
        })
        .collect();
    if json {
        let mut report = serde_json::json!({ "what": what, "nodes": serde_json::to_value(&nodes)? });
        if let Some(bytes) = per_field {
            report["bytes_per_field"] = bytes.into();
        }
        say!("{report}");
        return Ok(());
    }
    say!("{what}");
    for node in &nodes {
        let cpu = node.cpu_s.map(|cpu| format!(", {cpu:.2} s of CPU")).unwrap_or_default();
        say!("  {}: {:.0} MB{cpu}", node.node, node.resident_mb);
    }
    if let Some(bytes) = per_field {
        say!("  {bytes:.0} bytes of a node for each further field");
    }
    Ok(())
}
