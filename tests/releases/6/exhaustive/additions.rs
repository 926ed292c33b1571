//! The functions, constants, fields, variants and traits that came with the release. This code is only type-checked.

use icefarm_client::api::channels::{
    ChannelAddress, ChannelHolder, ChannelKind, ChannelName, ChannelRead, DocumentKey, FollowedChannel, Json, Line,
    Lines, Posted, Reader, Stamp,
};
use icefarm_client::api::documents::{Change, CollectionName, Edit, FieldPart, OtherPart};
use icefarm_client::api::{
    Acorns, Board, ChunkId, Client, Command, Consistency, Error, EventKind, Export, History, Millis, NodeState,
    Outcome, Period, Player, PlayerName, Ranking, RankingName, RankingPart, Receipt, Rejection, Reply, ScoreQuery,
    Service, SlaResult, WorldEvent,
};
use std::collections::BTreeMap;
use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::str::FromStr;

fn any<T>() -> T {
    unreachable!("nothing in this module runs")
}

async fn functions() {
    let _: Change = Change::paying(any::<Change>(), any::<PlayerName>(), any::<Acorns>(), any::<Vec<Edit>>());
    let _: Acorns = Change::payment(any::<&Change>());
    let _: ChannelKind = ChannelHolder::kind(any::<ChannelHolder>());
    let _: Option<ChunkId> = ChannelHolder::chunk(any::<ChannelHolder>());
    let _: Option<DocumentKey> = ChannelHolder::key(any::<ChannelHolder>());
    let _: Option<PlayerName> = ChannelHolder::player(any::<ChannelHolder>());
    let _: &'static str = ChannelKind::word(any::<ChannelKind>());
    let _: &str = ChannelName::as_str(any::<&ChannelName>());
    let _: Option<&ChannelAddress> = Command::channel(any::<&Command>());
    let _: Edit = Edit::add(any::<CollectionName>(), any::<[(&str, i64); 1]>());
    let _: Edit = Edit::add(any::<CollectionName>(), any::<BTreeMap<String, i64>>());
    let _: Result<Lines, Error> = FollowedChannel::next(any::<&mut FollowedChannel>()).await;
    let _: Result<Ranking, Error> = History::scores(any::<&History>(), any::<ScoreQuery>()).await;
    let _: usize = Line::bytes(any::<&Line>());
    let _: &[Period] = Period::DAYS;
    let _: &str = RankingName::as_str(any::<&RankingName>());
    let _: bool = RankingName::is_built_in(any::<RankingName>());
    let _: ScoreQuery = ScoreQuery::new(any::<Board>(), any::<Period>(), any::<RankingPart>(), any::<u32>());
    let _: ScoreQuery = ScoreQuery::new(any::<RankingName>(), any::<Period>(), any::<RankingPart>(), any::<u32>());

    let (client, player, service) = any::<(&Client, &Player, &Service)>();
    let channel = any::<ChannelAddress>();
    let _: Result<ChannelRead, Error> =
        client.lines(channel, any::<u64>(), any::<Reader>(), any::<Consistency>()).await;
    let _: FollowedChannel = client.follow_channel(channel, any::<u64>(), any::<Reader>());
    let _: Result<Posted, Error> = player.post(channel, any::<Json>()).await;
    let _: Result<Receipt, Error> = player.report_line(channel, any::<u64>()).await;
    let _: Result<Posted, Error> = service.post(channel, any::<Json>(), any::<&str>()).await;
    let _: Result<Posted, Error> = service.post(channel, any::<Json>(), None).await;
    let _: Result<Receipt, Error> = service.remove_line(channel, any::<u64>()).await;
}

fn fields() {
    let ChannelAddress { name, holder } = ChannelAddress { name: any::<ChannelName>(), holder: any::<ChannelHolder>() };
    let Stamp { number, time } = Stamp { number: any::<u64>(), time: any::<Millis>() };

    let ChannelRead { lines, receipt, sla, .. } = any();
    let _: (Lines, Receipt, Option<SlaResult>) = (lines, receipt, sla);
    let Line { number, time, player, value, .. } = any();
    let _: (u64, Millis, Option<PlayerName>, Json) = (number, time, player, value);
    let Lines { lines, removed, has_gap, next, .. } = any();
    let _: (Vec<Line>, Vec<u64>, bool, u64) = (lines, removed, has_gap, next);
    let Posted { stamp, receipt, .. } = any();
    let _: (Stamp, Receipt) = (stamp, receipt);
    let ScoreQuery { ranking, period, part, limit, .. } = any();
    let _: (RankingName, Period, RankingPart, u32) = (ranking, period, part, limit);

    let _: BTreeMap<String, i64> = any::<Edit>().add;
    let _: Vec<(ChannelAddress, Line)> = any::<Export>().lines;
    let _: bool = any::<FieldPart>().free;
    let _: Acorns = any::<OtherPart>().pay;
    let _: Option<Box<(ChannelAddress, Line)>> = any::<WorldEvent>().line;
    let _: Option<Box<(PlayerName, Box<str>)>> = any::<WorldEvent>().call;

    // The report's type has no name in `api`.
    if let NodeState::Up(report) = any::<NodeState>() {
        let _: u64 = report.boot;
    }
}

fn variants() {
    let _ = [
        ChannelHolder::Chunk(any::<ChunkId>()),
        ChannelHolder::Key(any::<DocumentKey>()),
        ChannelHolder::Player(any::<PlayerName>()),
    ];
    let _ = [ChannelKind::Chunk, ChannelKind::Key, ChannelKind::Player];
    let _ = [EventKind::LineReported, EventKind::LineRemoved, EventKind::Paid];
    let _ = [Outcome::Posted(any::<Stamp>()), Outcome::LineReported];
    let _ = [Period::Today, Period::Yesterday];
    let _ = [RankingPart::Top, RankingPart::Around(any::<PlayerName>()), RankingPart::Among(any::<Vec<PlayerName>>())];

    match any::<Command>() {
        Command::Post(post) => {
            let _: (ChannelAddress, &Json) = (post.channel, &post.value);
        }
        Command::ReportLine(line) => {
            let _: (ChannelAddress, u64) = (line.channel, line.number);
        }
        _ => {}
    }

    match any::<Rejection>() {
        Rejection::NoSuchChannel { channel, on } => {
            let _: (ChannelName, ChannelKind) = (channel, on);
        }
        Rejection::ChannelForbidden { channel } | Rejection::NoSuchLine { channel } => {
            let _: ChannelName = channel;
        }
        Rejection::LineTooLarge { channel, limit } => {
            let _: (ChannelName, u32) = (channel, limit);
        }
        Rejection::AuthorBlocked { player } | Rejection::WalletFull { player } => {
            let _: PlayerName = player;
        }
        Rejection::NotAnInteger { collection } | Rejection::OutOfRange { collection } => {
            let _: CollectionName = collection;
        }
        _ => {}
    }
}

macro_rules! implements {
    ($($name:ty: $($bound:path),*;)*) => {$(
        const _: fn() = {
            fn check<T: $($bound +)*>() {}
            check::<$name>
        };
    )*};
}

implements! {
    ChannelAddress: Clone, Copy, Debug, Display, Eq, Ord, PartialEq, PartialOrd, Send, Sync;
    ChannelHolder: Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd, Send, Sync;
    ChannelKind: Clone, Copy, Debug, Eq, PartialEq, Send, Sync;
    ChannelName: Clone, Copy, Debug, Display, Eq, FromStr, Hash, Into<String>, Ord, PartialEq, PartialOrd, Send, Sync,
        TryFrom<String>;
    ChannelRead: Clone, Debug, Eq, PartialEq, Send, Sync;
    FollowedChannel: Debug, Send, Sync;
    Line: Clone, Debug, Eq, PartialEq, Send, Sync;
    Lines: Clone, Debug, Default, Eq, PartialEq, Send, Sync;
    Posted: Clone, Copy, Debug, Eq, PartialEq, Send, Sync, TryFrom<Reply>;
    RankingName: Clone, Copy, Debug, Display, Eq, From<Board>, FromStr, Hash, Into<String>, Ord, PartialEq, PartialOrd,
        Send, Sync, TryFrom<String>;
    RankingPart: Clone, Debug, Eq, PartialEq, Send, Sync;
    ScoreQuery: Clone, Debug, Eq, PartialEq, Send, Sync;
    Stamp: Clone, Copy, Debug, Eq, PartialEq, Send, Sync;
}
