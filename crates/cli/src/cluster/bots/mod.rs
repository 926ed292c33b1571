//! Demo players for `icefarm up --bots`. They use the SDK like any other program.
//!
//! | module | content |
//! |---|---|
//! | `village` | where bots settle: around the sites that the next newcomers will get |
//! | `persona` | a bot's name, sign and farm layout |
//! | `bot` | what one bot does |

mod bot;
mod persona;
mod village;

use bot::Bot;
use client::Client;
use persona::Persona;
use std::collections::BTreeSet;
use tokio::task::JoinSet;
use village::Villages;

/// Runs `count` bots, which take turns in the regions, until the task is aborted.
pub async fn run(client: Client, count: usize) {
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
