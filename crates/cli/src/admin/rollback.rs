//! `icefarm admin announce-rollback`: tells a cluster that it runs on an older copy of its disks, which to the nodes looks like a power cut.

use super::balancing::control;
use crate::output::{Failure, stdout};
use crate::session::{Session, act_in_every_shard};
use actions::Action;
use serde_json::json;
use wire::controls::ControlAsk;
use wire::gateways::HEARTBEAT_TIMEOUT;

const ACTION: &str = "admin announce-rollback";

pub async fn announce(session: &Session<'_>) -> Result<(), Failure> {
    let shards = act_in_every_shard(session, ACTION, Action::SkipNumbers).await?;

    // Clients start over only now, so that none of them keeps a number from before the skip.
    control(session, ACTION, ControlAsk::AnnounceRollback(session.client.time())).await?;
    // By then each gateway has heard of it, or refuses all tokens. The operator lets players in next.
    tokio::time::sleep(HEARTBEAT_TIMEOUT).await;
    if session.globals.json {
        return stdout::json(&json!({ "outcome": "announced", "shards": shards }));
    }
    stdout::text("numbers have skipped ahead, and connected players start over\n")
}
