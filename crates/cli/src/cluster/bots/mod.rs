//! Demo players for `icefarm up --bots`. They use the SDK like any other program.
//!
//! | module | content |
//! |---|---|
//! | `village` | where bots settle: in villages, the first of them around the sites that the next newcomers will get |
//! | `persona` | a bot's name, its sign, and the layout and growth of its farm |
//! | `bot` | what one bot does |

mod bot;
mod persona;
mod village;

use bot::Bot;
use client::{Client, ReadOptions};
use persona::Persona;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use village::Villages;
use world::{Block, FieldId, RuleBook, Zoom};

/// How long bots wait for every shard to answer, and how often they ask.
const START_PATIENCE: Duration = Duration::from_secs(30);
const START_RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// What `up` says of them. Their commands pass no gateway, so no game server gives a verdict.
pub fn announcement(rules: &RuleBook, count: usize) -> String {
    let guarded: Vec<&str> = rules.mechanics.logic.guards.iter().map(|guard| guard.verb.as_str()).collect();
    if guarded.is_empty() {
        return format!("{count} bots roam and farm");
    }
    format!(
        "{count} bots play, but cannot {}: this world guards that, and bots ask no game server",
        guarded.join(" or ")
    )
}

/// Runs `count` bots, which take turns in the regions, until the task is aborted.
pub async fn run(client: Client, count: usize) {
    // A search for sites passes over the shards that do not answer, and would settle the bots where no newcomer goes.
    let _ = timeout(START_PATIENCE, await_all_shards(&client)).await;

    let regions: BTreeSet<String> = client.known_nodes().into_iter().map(|node| node.region).collect();
    let mut villages = Villages::new(client.clone());
    let mut bots = JoinSet::new();

    for (number, region) in (0..count).zip(regions.iter().cycle()) {
        let persona = Persona::numbered(number);
        match client.player(&persona.name) {
            Ok(player) => {
                let lot = villages.next_lot(region).await;
                bots.spawn(Bot::new(client.clone(), player, persona, region.clone()).play(lot));
            }
            Err(error) => tracing::warn!(name = persona.name, %error, "this bot cannot play"),
        }
    }
    while bots.join_next().await.is_some() {}
}

/// Waits until a strong read of the largest block succeeds, which has chunks in every shard.
async fn await_all_shards(client: &Client) {
    let Some((zoom, corner)) = Zoom::all().last().zip(FieldId::new(0, 0).ok()) else { return };
    while client.census(Block::of(zoom, corner), ReadOptions::strong()).await.is_err_and(|error| error.is_transient()) {
        sleep(START_RETRY_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use world::World;

    #[test]
    fn up_names_the_verbs_that_bots_cannot_use() {
        let file = format!(
            "{}\n[[guards]]\nverbs = ['claim']\nwhen_silent = 'pass'\n",
            include_str!("../../../../../maps/worlds/ice-age.toml")
        );
        let said = super::announcement(&World::parse("guarded", &file).unwrap().rules, 5);
        assert!(said.starts_with("5 bots play, but cannot claim: this world guards"), "{said}");
    }
}
