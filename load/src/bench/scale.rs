//! Measures what a claim costs as the system grows: with more active shards, more voters, and more land that is already owned.

use crate::bench::args::ScaleArgs;
use crate::bench::claims::{Claimants, Outcomes, PLAYERS, Until, claim_fresh_land};
use generator::cluster::{Cluster, Resources, Shape};
use generator::common::stats::figure;
use generator::{Failure, say};
use serde::Serialize;
use std::path::PathBuf;
use std::time::Duration;

/// The number of claims in flight while land is being filled.
const FILLING: usize = 4_096;

/// The results for one size of one dimension.
#[derive(Debug, Serialize)]
struct Row {
    /// The dimension that grows: shards, voters or fields.
    grows: &'static str,
    /// How large it is.
    size: u64,
    /// The number of fields that were owned when measuring began, and when it ended.
    owned_before: u64,
    owned_after: u64,
    claims_per_s: f64,
    p99_ms: f64,
    /// CPU seconds per 1,000 claims: of all servers together, and of this client.
    servers_cpu: f64,
    client_cpu: f64,
    /// The total CPU per claim, relative to the first row of its kind.
    to_first: f64,
    syncs_per_claim: f64,
    resident_mb: f64,
}

/// Measures all three dimensions, each size in a new cluster: what one measurement has claimed must not slow down the next.
pub async fn bench(args: &ScaleArgs) -> Result<(), Failure> {
    let mut rows = Vec::new();
    let claimants = &Claimants::new(PLAYERS);
    for &shards in &args.shards {
        let shape = Shape { shards, ..Shape::default() };
        rows.push(measure(args, claimants, ("shards", shards.into()), args.warm_up, (None, shape)).await?);
    }
    for &voters in &args.voters {
        let shape = Shape { nodes: voters, voters, ..Shape::default() };
        rows.push(measure(args, claimants, ("voters", voters.into()), args.warm_up, (None, shape)).await?);
    }
    let mut sizes = args.fields.clone();
    sizes.sort_unstable();
    for (nth, fields) in (1..).zip(sizes) {
        let data = args.common.data.as_ref().map(|data| data.join(format!("{nth}-{fields}-fields")));
        rows.push(measure(args, claimants, ("fields", fields), fields, (data, Shape::default())).await?);
    }
    let all: Vec<(&'static str, f64)> = rows.iter().map(|row| (row.grows, row.servers_cpu + row.client_cpu)).collect();
    for (row, (grows, cpu)) in rows.iter_mut().zip(&all) {
        let first = all.iter().find(|(other, _)| other == grows).map_or(*cpu, |(_, first)| *first);
        row.to_first = cpu / first;
    }
    if args.common.json {
        say!("{}", serde_json::json!({ "in_flight": args.in_flight, "per_chunk": args.per_chunk, "rows": rows }));
    } else {
        print(args, &rows);
    }
    Ok(())
}

/// Measures a closed loop on fresh land, in a new cluster with this data and shape. Its players first claim `owned` fields. (For shards and
/// voters that is enough for its logs to reach their full length, and for land to be checkpointed as fast as it is claimed.)
async fn measure(
    args: &ScaleArgs,
    claimants: &Claimants,
    (grows, size): (&'static str, u64),
    owned: u64,
    (data, shape): (Option<PathBuf>, Shape),
) -> Result<Row, Failure> {
    eprintln!("{size} {grows}");
    let (cluster, client, mut land) = Cluster::launch(data, shape).await?;
    let filled = claim_fresh_land(&client, &mut land, claimants, args.per_chunk, FILLING, Until::Count(owned)).await?;
    let before = Resources::of(&client).await?;
    let until = Until::Time(Duration::from_secs(args.seconds));
    let outcome: Outcomes =
        claim_fresh_land(&client, &mut land, claimants, args.per_chunk, args.in_flight as usize, until).await?;
    let after = Resources::of(&client).await?;
    cluster.finish(client).await?;
    let thousands = figure(outcome.all_claims.max(1)) / 1e3;
    let per_1000 = |of: fn(&Resources) -> f64| (of(&after) - of(&before)) / thousands;
    Ok(Row {
        grows,
        size,
        owned_before: filled.all_claims,
        owned_after: filled.all_claims + outcome.all_claims,
        claims_per_s: outcome.per_s(),
        p99_ms: outcome.latency.ms(0.99),
        servers_cpu: per_1000(Resources::server_cpu),
        client_cpu: per_1000(|usage| usage.client_cpu),
        to_first: 1.0,
        syncs_per_claim: figure(after.syncs - before.syncs) / 1e3 / thousands,
        resident_mb: after.largest_mb(),
    })
}

fn print(args: &ScaleArgs, rows: &[Row]) {
    say!("durable claims, {} in flight, {} a chunk; CPU seconds for 1,000 claims", args.in_flight, args.per_chunk);
    say!(
        "{:<7} {:>10} {:>10} {:>9} {:>9} {:>9} {:>9} {:>12} {:>9}",
        "",
        "",
        "claims/s",
        "p99 ms",
        "servers",
        "client",
        "to first",
        "syncs/claim",
        "MB/node"
    );
    for row in rows {
        say!(
            "{:<7} {:>10} {:>10.0} {:>9.2} {:>9.4} {:>9.4} {:>9.2} {:>12.4} {:>9.0}",
            row.grows,
            row.size,
            row.claims_per_s,
            row.p99_ms,
            row.servers_cpu,
            row.client_cpu,
            row.to_first,
            row.syncs_per_claim,
            row.resident_mb
        );
    }
}
