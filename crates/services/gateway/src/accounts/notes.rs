//! Writes entries into the audit log for what no action records: changes of the cluster, and credentials that operators and services get.

use crate::cluster::Cluster;
use crate::cluster::tap::OperatorNote;
use crate::protocol::problem::Problem;
use actions::{Action, Note};
use auth::Verified;
use client::Error;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::sleep;
use world::PlayerName;

const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Records that `caller` has done `verb` to a player. Below feature level 3 there is no audit log, which is no error.
pub async fn record(
    cluster: &Cluster,
    caller: &Verified,
    (verb, player): (&str, PlayerName),
    reason: &str,
) -> Result<(), Problem> {
    let note = Note { verb: verb.to_owned(), detail: String::new(), player: Some(player) };
    match cluster.client()?.service().naming(caller.actor()).because(reason).act(Action::Note(note)).await {
        Ok(_) | Err(Error::Invalid { .. }) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

/// Records the node's notes in order. Each is retried under one key until its shard answers.
pub async fn record_all(cluster: Arc<Cluster>, mut notes: mpsc::Receiver<OperatorNote>) {
    let Some(client) = cluster.link.client().await else { return };
    let run = getrandom::u64().unwrap_or(0);
    for number in 0_u64.. {
        let Some(OperatorNote { actor, reason, note }) = notes.recv().await else { return };
        let (service, key) =
            (client.service().naming(actor).because(&reason), format!("{}/{run:x}/{number}", cluster.gateway_name));
        while let Err(Error::Unavailable { .. }) = service.act_with_key(Action::Note(note.clone()), key.clone()).await {
            sleep(RETRY_PAUSE).await;
        }
    }
}
