//! Queries of the history service, and how they reach it.
//!
//! The service is a client of the nodes. It polls each node for queries, and sends the replies back, so it needs no address of its own, and
//! the nodes decide who may read what.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;
use std::time::Duration;
use world::rules::rankings::BUILT_IN;
use world::{EventKind, Millis, PlayerName, RankingName, Rect, RuleBook, WorldEvent};

/// The id of the service's hold on the nodes' logs. A restarted service, and a restarted node, go on under the same id.
pub const HOLD_ID: u64 = 0;
/// How long the nodes retain their logs for a service that is down, unless the logs exceed their budget.
pub const HOLD_MS: u64 = 24 * 3_600_000;
/// The most events in a page.
pub const MAX_EVENTS: u32 = 1_000;
/// The most entries in a page of a ranking.
pub const MAX_ENTRIES: u32 = 100;
/// The longest time for which a query waits for an event.
pub const MAX_WAIT_MS: u32 = 10_000;
/// The longest time for which a query waits until the service has caught up.
pub const SYNC_TIMEOUT: Duration = Duration::from_secs(8);
/// How long the service may take to answer a query that does not wait.
const REPLY_TIMEOUT: Duration = Duration::from_secs(4);

/// A position between two events of one feed. As text it is 32 hexadecimal digits, which mean nothing to a consumer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Cursor {
    /// A random number that identifies the feed.
    #[doc(hidden)]
    pub feed: u64,
    /// The number of events before the position.
    #[doc(hidden)]
    pub position: u64,
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}{:016x}", self.feed, self.position)
    }
}

/// The text is not a [`Cursor`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this is not a cursor: copy the `cursor` of an event, which has 32 hexadecimal digits")]
pub struct NotACursor;

impl FromStr for Cursor {
    type Err = NotACursor;

    fn from_str(text: &str) -> Result<Self, NotACursor> {
        let text =
            Some(text.trim()).filter(|text| text.len() == 32 && text.bytes().all(|digit| digit.is_ascii_hexdigit()));
        let (feed, position) = text.ok_or(NotACursor)?.split_at(16);
        let number = |digits| u64::from_str_radix(digits, 16).map_err(|_| NotACursor);
        Ok(Self { feed: number(feed)?, position: number(position)? })
    }
}

/// Identifies an event. Every feed of a cluster gives an event the same id. As text it is 32 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct EventId(pub u128);

impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

/// An event in a feed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedEvent {
    /// The event's id.
    pub id: EventId,
    /// The position after the event.
    pub cursor: Cursor,
    /// The log time of its shard.
    pub time: Millis,
    /// What has happened.
    pub event: WorldEvent,
}

/// Selects events. An event must meet every condition that is set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct EventFilter {
    /// Only events that name this player.
    pub player: Option<PlayerName>,
    /// Only events that others have done to this player.
    pub inbox: Option<PlayerName>,
    /// Only events of these kinds, unless it is empty.
    pub kinds: Vec<EventKind>,
    /// Only events about a field in this area.
    pub area: Option<Rect>,
}

impl EventFilter {
    /// Only events that name this player.
    #[must_use]
    pub fn player(self, player: impl Into<Option<PlayerName>>) -> Self {
        Self { player: player.into(), ..self }
    }

    /// Only events that others have done to this player.
    #[must_use]
    pub fn inbox(self, player: PlayerName) -> Self {
        Self { inbox: Some(player), ..self }
    }

    /// Only events of these kinds.
    #[must_use]
    pub fn kinds(self, kinds: impl IntoIterator<Item = EventKind>) -> Self {
        let kinds: std::collections::BTreeSet<EventKind> = kinds.into_iter().collect();
        Self { kinds: kinds.into_iter().collect(), ..self }
    }

    /// Only events about a field in this area.
    #[must_use]
    pub fn area(self, area: impl Into<Option<Rect>>) -> Self {
        Self { area: area.into(), ..self }
    }

    /// Whether the event is selected. A gap always is.
    pub fn matches(&self, event: &WorldEvent) -> bool {
        event.kind == EventKind::Gap
            || self.player.is_none_or(|player| event.names(player))
                && self.inbox.is_none_or(|player| event.recipient() == Some(player))
                && (self.kinds.is_empty() || self.kinds.contains(&event.kind))
                && self.area.is_none_or(|area| event.field.is_some_and(|field| area.contains(field)))
    }
}

/// Where a page begins, and in which direction it runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PageStart {
    /// Forwards, from the oldest event that is kept.
    Oldest,
    /// Forwards, from this position.
    After(Cursor),
    /// Forwards, from the end of the feed.
    Now,
    /// Backwards, from the end of the feed.
    Latest,
    /// Backwards, from this position.
    Before(Cursor),
}

impl PageStart {
    /// Whether the page has the latest event first.
    pub fn is_backwards(self) -> bool {
        matches!(self, Self::Latest | Self::Before(_))
    }
}

/// A request for a page of events.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventQuery {
    /// Which events.
    pub filter: EventFilter,
    /// From where.
    pub start: PageStart,
    /// At most this many, from 1 to [`MAX_EVENTS`].
    pub limit: u32,
    /// How long an empty page at the end of the feed waits for an event; at most [`MAX_WAIT_MS`].
    pub wait_ms: u32,
}

/// A page of events. It may be short, or empty, although there are more.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventPage {
    /// The events.
    pub events: Vec<FeedEvent>,
    /// Where the next page in the same direction begins.
    pub next: Cursor,
    /// Whether the feed has events beyond `next`, which may or may not match.
    pub has_more: bool,
}

/// A ranking that every world has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Board {
    /// Fields owned; within a week, the net gain.
    Land,
    /// Acorns harvested.
    Harvest,
    /// Cheers of other players for one's fields.
    Cheers,
}

impl Board {
    /// All boards.
    pub const ALL: [Self; 3] = [Self::Land, Self::Harvest, Self::Cheers];

    /// The word that callers type.
    pub fn word(self) -> &'static str {
        BUILT_IN[self as usize]
    }
}

impl From<Board> for RankingName {
    fn from(board: Board) -> Self {
        board.word().parse().expect("a short word")
    }
}

/// The word names no [`Board`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the rankings are land, harvest and cheers")]
pub struct NotABoard;

impl FromStr for Board {
    type Err = NotABoard;

    fn from_str(text: &str) -> Result<Self, NotABoard> {
        Self::ALL.into_iter().find(|board| board.word().eq_ignore_ascii_case(text.trim())).ok_or(NotABoard)
    }
}

/// The time that a ranking covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Period {
    /// Since the feed began.
    AllTime,
    /// Since Monday, 00:00 UTC.
    ThisWeek,
    /// The week before that.
    LastWeek,
    /// Since 00:00 UTC.
    Today,
    /// The day before that.
    Yesterday,
}

impl Period {
    /// The periods that every ranking has.
    pub const ALL: &[Self] = &[Self::AllTime, Self::ThisWeek, Self::LastWeek];
    /// The periods that only declared rankings have.
    pub const DAYS: &[Self] = &[Self::Today, Self::Yesterday];

    /// The word in HTTP and JSON.
    pub fn word(self) -> &'static str {
        match self {
            Self::AllTime => "all",
            Self::ThisWeek => "week",
            Self::LastWeek => "last_week",
            Self::Today => "day",
            Self::Yesterday => "last_day",
        }
    }
}

/// A request for a part of any ranking.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ScoreQuery {
    /// The ranking.
    pub ranking: RankingName,
    /// Since when.
    pub period: Period,
    /// Which players.
    pub part: RankingPart,
    /// At most this many entries, from 1 to [`MAX_ENTRIES`].
    pub limit: u32,
}

/// The players of a [`ScoreQuery`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum RankingPart {
    /// The best.
    Top,
    /// Those before and after this player.
    Around(PlayerName),
    /// Those of these players who have a score; at most [`MAX_ENTRIES`] names. Their ranks are those in the whole ranking.
    Among(Vec<PlayerName>),
}

impl ScoreQuery {
    /// Asks for at most `limit` entries.
    pub fn new(ranking: impl Into<RankingName>, period: Period, part: RankingPart, limit: u32) -> Self {
        Self { ranking: ranking.into(), period, part, limit }
    }

    /// Why a world with these rules cannot answer the query.
    #[doc(hidden)]
    pub fn defect(&self, rules: &RuleBook) -> Option<String> {
        let logic = &rules.mechanics.logic;
        if matches!(&self.part, RankingPart::Among(players) if players.len() > MAX_ENTRIES as usize) {
            Some(format!("a ranking is read among at most {MAX_ENTRIES} players at a time"))
        } else if logic.ranking(self.ranking).is_some() {
            None
        } else if self.ranking.is_built_in() {
            Period::DAYS.contains(&self.period).then(|| "only the rankings of the world file count days".to_owned())
        } else {
            let names: Vec<&str> =
                BUILT_IN.into_iter().chain(logic.rankings.iter().map(|it| it.name.as_str())).collect();
            let (last, others) = names.split_last()?;
            Some(format!("the rankings are {} and {last}", others.join(", ")))
        }
    }
}

impl From<RankingQuery> for ScoreQuery {
    fn from(RankingQuery { board, period, around, limit }: RankingQuery) -> Self {
        Self::new(board, period, around.map_or(RankingPart::Top, RankingPart::Around), limit)
    }
}

/// The query in the form that the lowest feature level reads.
impl From<ScoreQuery> for HistoryQuery {
    fn from(query: ScoreQuery) -> Self {
        let around = match query.part {
            RankingPart::Top => None,
            RankingPart::Around(player) => Some(player),
            RankingPart::Among(_) => return Self::Scores(query),
        };
        match query.ranking.as_str().parse() {
            Ok(board) => Self::Ranking(RankingQuery { board, period: query.period, around, limit: query.limit }),
            Err(NotABoard) => Self::Scores(query),
        }
    }
}

/// A request for a part of a built-in ranking, as feature level 3 has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RankingQuery {
    /// What is counted.
    pub board: Board,
    /// Since when.
    pub period: Period,
    /// The player in the middle of the page; `None` for the top.
    pub around: Option<PlayerName>,
    /// At most this many entries, from 1 to [`MAX_ENTRIES`].
    pub limit: u32,
}

/// A part of a ranking.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ranking {
    /// The entries, the best first. There are none around a player who has no score.
    pub entries: Vec<RankingEntry>,
    /// How many players have a score.
    pub players: u64,
    /// The ranking counts exactly the events before this position.
    pub cursor: Cursor,
}

/// A player in a ranking.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RankingEntry {
    /// One more than the number of players with a higher score.
    pub rank: u64,
    /// The player.
    pub player: PlayerName,
    /// The score.
    pub score: u64,
}

/// Which events a caller may read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Audience {
    /// The public ones.
    Public,
    /// The public ones, and those that name this player.
    Player(PlayerName),
    /// All, with their origins' names and keys.
    Trusted,
}

/// The players for whom the feed has [news](WorldEvent::is_news).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct News {
    /// Their [keys](News::key); `None` if the service cannot tell, so that anybody may have news.
    pub players: Option<Vec<u32>>,
    /// Where the next query begins.
    pub next: Cursor,
}

impl News {
    /// A short hash of a name. A collision only makes a player read the feed in vain.
    pub fn key(player: &PlayerName) -> u32 {
        (xxhash_rust::xxh3::xxh3_64(player.as_bytes()) >> 32) as u32
    }
}

/// A query of any kind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HistoryQuery {
    /// A page of events.
    Events(EventQuery),
    /// A part of a built-in ranking.
    Ranking(RankingQuery),
    /// A gateway waits for news after this position, or asks for the position to begin at.
    News(Option<Cursor>),
    /// The same for its own players. The reply comes with the next event of any player, so that the gateway can renew its filter.
    NewsOf(Cursor, crate::NewsFilter),
    /// A part of any ranking.
    Scores(ScoreQuery),
}

/// A query, on its way to the service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryCall {
    /// The query.
    pub query: HistoryQuery,
    /// The node sets it from the caller's token. Only a gateway names its own.
    pub audience: Audience,
    /// Whether the reply must reflect everything that was acknowledged before the call.
    pub sync: bool,
}

impl HistoryCall {
    /// How long an empty page waits for an event.
    pub fn wait(&self) -> Duration {
        match &self.query {
            HistoryQuery::Events(query) if !query.start.is_backwards() => {
                Duration::from_millis(query.wait_ms.min(MAX_WAIT_MS).into())
            }
            HistoryQuery::News(_) | HistoryQuery::NewsOf(..) => Duration::from_millis(MAX_WAIT_MS.into()),
            HistoryQuery::Events(_) | HistoryQuery::Ranking(_) | HistoryQuery::Scores(_) => Duration::ZERO,
        }
    }

    /// The service replies within this time.
    pub fn timeout(&self) -> Duration {
        self.wait() + REPLY_TIMEOUT + if self.sync { SYNC_TIMEOUT } else { Duration::ZERO }
    }
}

/// The reply to a [`HistoryCall`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HistoryReply {
    /// A page of events.
    Events(EventPage),
    /// A part of a ranking.
    Ranking(Ranking),
    /// There is no result.
    Failed(HistoryFailure),
    /// The players who have news.
    News(News),
}

/// Why a query has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[non_exhaustive]
pub enum HistoryFailure {
    /// No service polls the node.
    #[error("no history service is connected to this cluster")]
    NoService,
    /// Too many queries wait, or the service has failed to answer.
    #[error("the history service is busy")]
    Busy,
    /// The service has not caught up in time.
    #[error("the history service has not caught up with the cluster: it is starting, or a shard is unavailable")]
    Behind,
    /// Events after the cursor are no longer kept. The oldest event that is kept follows this position.
    #[error("events after this cursor have expired: the oldest that is kept follows {0}")]
    Expired(Cursor),
    /// The cursor is not one of this feed. The oldest event that is kept follows this position.
    #[error("this cursor belongs to another feed, as after a restore: the oldest event of this one follows {0}")]
    OtherFeed(Cursor),
    /// The service cannot read its database.
    #[error("the history service cannot use its database: `icefarm admin status` has the cause")]
    Database,
}

/// A request about the history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HistoryAsk {
    /// A client's query.
    Call(HistoryCall),
    /// The service of this feed asks for calls. The node answers when there are some, or after a second.
    Poll(u64),
    /// The service replies to the call with this number.
    Reply(u64, HistoryReply),
    /// Like `Poll`, from a process that does not follow the cluster itself, and so gets no call with `sync`.
    StandbyPoll(u64),
}

/// The answer to a [`HistoryAsk`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HistoryAnswer {
    /// Answers a call.
    Reply(HistoryReply),
    /// Answers a poll.
    Calls(Vec<(u64, HistoryCall)>),
}
