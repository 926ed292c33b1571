//! A program that uses what release 6 added to `icefarm_client::api`. The programs of releases 3 to 5 cover the rest of the crate.
//!
//! Do not edit these files to make them compile: programs of that release would break too.
#![allow(deprecated, reason = "a program of this release uses the names of this release")]
#![allow(unused, reason = "most items are only type-checked")]
#![allow(clippy::pedantic, reason = "the lists mirror the SDK")]

mod additions;

use icefarm_client::api::channels::{ChannelAddress, ChannelHolder, Json, Reader, Stamp};
use icefarm_client::api::documents::{Change, Edit};
use icefarm_client::api::{Acorns, CharacterId, Client, Command, Error, ReadOptions, Rejection, SiteQuery};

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

    let mail = ChannelAddress { name: "mail".parse()?, holder: ChannelHolder::Player(sid.name()) };
    let posted = manny.post(mail, Json::parse(r#""rude""#)?).await?;
    let Stamp { number, time } = posted.stamp;
    assert_eq!(Stamp { number, time }, posted.stamp);
    let followed = client.follow_channel(mail, 0, Reader::Service).next().await?;
    assert_eq!((followed.lines[0].player, followed.next), (Some(manny.name()), number));

    sid.report_line(mail, number).await?;
    service.remove_line(mail, number).await?;
    service.post(mail, Json::parse(r#""sorry""#)?, "apology").await?;
    let read = client.lines(mail, number, Reader::Player(sid.name()), ReadOptions::strong()).await?.lines;
    assert_eq!((read.lines[0].player, read.removed, read.has_gap), (None, vec![number], false));

    let refused = client.lines(mail, 0, Reader::Public, ReadOptions::strong()).await;
    assert!(matches!(refused, Err(Error::Rejected(Rejection::ChannelForbidden { .. }, _))), "{refused:?}");

    let change = Change::on(manny.name(), Edit::add("friends".parse()?, [("gifts", 1)]));
    service.change(manny.name(), change.paying(sid.name(), Acorns(5), Vec::new()), "gift").await?;

    client.close().await;
    println!("every answer was rebuilt from its parts");
    Ok(())
}
