//! A program that uses everything that the Rust SDK of release 3 exports. Its modules were derived from the release's rustdoc JSON.
//!
//! Do not edit these files to make them compile: programs of that release would break too. The server's state machine (`world::land`,
//! `world::errand`) keeps its paths and signatures, but its types may grow. `_` stands for a type that the SDK does not export.
#![allow(deprecated, reason = "a program of this release uses the names of this release")]
#![allow(unused, irrefutable_let_patterns, reason = "most items are only type-checked")]
#![allow(clippy::pedantic, clippy::type_complexity, reason = "the lists mirror the SDK")]

mod closed_types;
mod open_types;
mod paths;
mod signatures;
mod traits;

use closed_types::Rebuild;
use icefarm_client::{CharacterId, Client, FieldId, Options, Profile, ReadOptions, RuleBook};
use std::fmt::Debug;
use std::path::PathBuf;

/// Rebuilds a value, which must come out unchanged.
fn rebuilt<T: Rebuild + Clone + PartialEq + Debug>(value: T) -> T {
    assert_eq!(value.clone().rebuild(), value);
    value
}

#[icefarm_client::tokio::main(crate = "icefarm_client::tokio", flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let path = std::env::args_os().nth(1).map(PathBuf::from).ok_or("the argument is the path of a client.toml")?;
    let client = Client::connect(Profile::load(&path)?.rebuild(), rebuilt(Options::default())).await?;
    rebuilt(RuleBook::clone(&client.rules()));

    let (manny, field) = (client.player("manny")?, FieldId::new(30_980, 8_190)?);
    rebuilt(manny.register().await?);
    let claimed = rebuilt(manny.claim(field, CharacterId(0)).await?);
    assert_eq!(rebuilt(client.field(field, ReadOptions::strong()).await?).field, claimed.field);
    assert_eq!(client.player("ellie")?.cheer(field).await?.cheers, 1);
    assert_eq!(manny.progress().await?.orders.len(), 3);

    assert!(rebuilt(client.shards().await?).missing.is_empty());
    client.close().await;
    println!("every answer was rebuilt from its parts");
    Ok(())
}
