//! A program that uses what release 5 added to `icefarm_client::api`. The programs of releases 3 and 4 cover the rest of the crate.
//!
//! Do not edit these files to make them compile: programs of that release would break too.
#![allow(deprecated, reason = "a program of this release uses the names of this release")]
#![allow(unused, reason = "most items are only type-checked")]
#![allow(clippy::pedantic, reason = "the lists mirror the SDK")]

mod additions;

use icefarm_client::api::documents::{Boost, Change, Edit, Json, Reader};
use icefarm_client::api::{CharacterId, Client, Command, Error, ReadOptions, Rejection, SiteQuery};

#[icefarm_client::tokio::main(crate = "icefarm_client::tokio", flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let client = Client::open(std::env::args_os().nth(1).ok_or("the argument is the path of a client.toml")?).await?;
    let service = client.service();
    let manny = client.player("manny")?;
    let sid = client.player("sid")?;
    for player in [&manny, &sid] {
        let field = client.sites(&SiteQuery::default()).await?[0].field;
        player.submit(Command::Claim { field, character: CharacterId(0) }).await?;
    }

    let friends = "friends".parse()?;
    let befriend = |name: &str| Json::parse(&format!(r#"["{name}"]"#)).map(|list| Edit::write(friends, list));
    let change = Change::on(manny.name(), befriend("sid")?).with_player(sid.name(), vec![befriend("manny")?]);
    service.change(manny.name(), change, "friendship").await?;
    let read = client.document(sid.name(), friends, Reader::Service, ReadOptions::strong()).await?;
    let document = read.document.ok_or("sid has no friends")?;
    assert!(document.key().is_none() && document.readers().is_empty());
    assert_eq!(document.value, befriend("manny")?.value);

    // The release's world has no collection on keys.
    let listed = client.list_documents(friends, None, 10).await;
    assert!(matches!(listed, Err(Error::Rejected(Rejection::NoSuchCollection { .. }, _))), "{listed:?}");

    let Boost { ripening, harvest } = Boost::MAX;
    assert_eq!(Boost { ripening, harvest }, Boost::MAX);

    client.close().await;
    println!("every answer was rebuilt from its parts");
    Ok(())
}
