//! Measures how soon a full world serves again after a restart.

use crate::bench::args::RestartArgs;
use crate::bench::claims::{self, Claimants, PLAYERS, Until};
use generator::cluster::{Cluster, Shape};
use generator::{Failure, say};

/// The number of claims made after the clean stop, so that there is something to replay after the kill.
const MORE: u64 = 100_000;

/// Fills a world, stops it cleanly, starts it, claims more, kills all nodes, and starts them again.
pub async fn bench(args: &RestartArgs) -> Result<(), Failure> {
    let (mut cluster, client, mut land) = Cluster::launch(args.common.data.clone(), Shape::default()).await?;
    let claimants = Claimants::new(PLAYERS);
    eprintln!("claiming {} fields", args.fields);
    claims::claim_fresh_land(&client, &mut land, &claimants, 32, 4_096, Until::Count(args.fields)).await?;
    client.close().await;
    cluster.shut_down()?;
    let clean = cluster.up()?;
    let client = cluster.connect().await?;
    claims::claim_fresh_land(&client, &mut land, &claimants, 32, 4_096, Until::Count(MORE)).await?;
    cluster.kill_all();
    client.close().await;
    let killed = cluster.up()?;
    cluster.shut_down()?;
    let (clean, killed) = (clean.as_secs_f64(), killed.as_secs_f64());
    if args.common.json {
        say!("{}", serde_json::json!({ "fields": args.fields, "clean_s": clean, "killed_s": killed }));
    } else {
        say!("three nodes with {} fields serve claims again", args.fields);
        say!("  {clean:.2} s after they were started, having been stopped cleanly");
        say!("  {killed:.2} s after they were started, having been killed (-9) after {MORE} more claims");
    }
    Ok(())
}
