//! A program that uses `icefarm_client::api` of release 4. Its modules were derived from the release's rustdoc JSON. The program of
//! release 3 covers the rest of the crate.
//!
//! Do not edit these files to make them compile: programs of that release would break too. `_` stands for a type that `api` does not
//! export, and functions that take such a type or a closure are left out.
#![allow(deprecated, reason = "a program of this release uses the names of this release")]
#![allow(unused, irrefutable_let_patterns, reason = "most items are only type-checked")]
#![allow(clippy::pedantic, clippy::type_complexity, reason = "the lists mirror the SDK")]

mod closed_types;
mod open_types;
mod signatures;
mod traits;

use closed_types::Rebuild;
use icefarm_client::api::documents::{Change, Edit, Json};
use icefarm_client::api::{CharacterId, Client, Command, CropId, ReadOptions, SiteQuery};

#[icefarm_client::tokio::main(crate = "icefarm_client::tokio", flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let client = Client::open(std::env::args_os().nth(1).ok_or("the argument is the path of a client.toml")?).await?;
    let manny = client.player("manny")?;
    let field = client.sites(&SiteQuery::default()).await?[0].field;

    manny.submit(Command::Claim { field, character: CharacterId(0) }).await?;
    manny.submit(Command::Plant { field, crop: CropId(0) }).await?;
    let uprooted = manny.submit(Command::Uproot { field }).await?.field()?.clone();
    assert_eq!(client.field(field, ReadOptions::strong()).await?.field.rebuild(), uprooted);

    let sign = "sign".parse()?;
    let written = manny.edit(Change::of(field.into(), Edit::write(sign, Json::parse(r#""Keep out""#)?))).await?;
    assert!(written.changed.version(sign).is_some());

    let mut following = manny.follow();
    while following.next().await?.estate.is_none_or(|estate| estate.chunks != [(field.chunk(), 1)]) {}

    assert!(client.shards().await?.missing.is_empty());
    client.close().await;
    println!("every answer was rebuilt from its parts");
    Ok(())
}
