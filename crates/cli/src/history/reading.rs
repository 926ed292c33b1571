//! `icefarm events` and `icefarm ranking`.

use crate::args::parse_size;
use crate::output::{Exit, Failure, stdout, text};
use crate::runtime::StopSignals;
use crate::session::Session;
use api_json::Refusal;
use client::{Error, History};
use std::time::Duration;
use wire::history::{
    Cursor, EventFilter, EventQuery, HistoryFailure, MAX_ENTRIES, MAX_EVENTS, MAX_WAIT_MS, NotACursor, PageStart,
    Period, RankingPart, ScoreQuery,
};
use world::rules::rankings::NotARankingName;
use world::{EventKind, FieldId, PlayerName, RankingName, Rect};

const DEFAULT_ENTRIES: u32 = 10;
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// How long a query waits for the connections to the other nodes. A node may be down.
const DIAL_GRACE: Duration = Duration::from_millis(250);

#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "\
Without --follow, it ends once it has printed everything that was acknowledged before it started.
To resume, pass the `cursor` of the last event that was handled to --after.

Examples:
  icefarm events --player scrat
  icefarm events --type claimed,harvested --area 30960,8180 --size 64x32")]
pub struct EventsArgs {
    /// Begin after this cursor, or `now` [default: with the oldest event]
    #[arg(long, value_name = "CURSOR", value_parser = parse_after)]
    after: Option<PageStart>,
    /// Only events that name this player
    #[arg(long = "player", id = "about", value_name = "NAME", value_parser = names::parse)]
    player: Option<PlayerName>,
    /// Only events of these types
    #[arg(long = "type", value_name = "TYPE,...", value_delimiter = ',')]
    kinds: Vec<EventKind>,
    /// Only events south-east of this corner
    #[arg(long, value_name = "X,Y")]
    area: Option<FieldId>,
    /// The width and height of --area; at most 65536 fields in all
    #[arg(long, value_name = "WxH", default_value = "64x32", value_parser = parse_size, requires = "area")]
    size: (u32, u32),
    /// Keep printing new events until interrupted
    #[arg(long)]
    follow: bool,
}

#[derive(Clone, Debug, clap::Args)]
#[command(
    after_help = "Examples:\n  icefarm ranking land\n  icefarm ranking harvest --week --around scrat\n  icefarm ranking cheers --among scrat sid"
)]
pub struct RankingArgs {
    /// land, harvest, cheers, or a ranking of the world file
    #[arg(value_parser = parse_ranking)]
    board: RankingName,
    /// Count only since Monday, 00:00 UTC
    #[arg(long, group = "period")]
    week: bool,
    /// Count only the week that has ended
    #[arg(long, group = "period")]
    last_week: bool,
    /// Count only since 00:00 UTC, in a ranking of the world file
    #[arg(long, group = "period")]
    day: bool,
    /// Count only the day that has ended, in a ranking of the world file
    #[arg(long, group = "period")]
    last_day: bool,
    /// Show this player's neighbours in the ranking, instead of the top
    #[arg(long, value_name = "NAME", value_parser = names::parse)]
    around: Option<PlayerName>,
    /// Show only these players
    #[arg(long, value_name = "NAME", num_args = 1.., value_parser = names::parse, conflicts_with = "around")]
    among: Vec<PlayerName>,
    /// At most this many players [default: 10, or all of --among]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_ENTRIES)))]
    limit: Option<u32>,
}

fn parse_ranking(text: &str) -> Result<RankingName, NotARankingName> {
    text.trim().to_ascii_lowercase().parse()
}

fn parse_after(text: &str) -> Result<PageStart, NotACursor> {
    if text == "now" { Ok(PageStart::Now) } else { text.parse().map(PageStart::After) }
}

pub async fn events(session: &Session<'_>, args: &EventsArgs) -> Result<(), Failure> {
    let area =
        args.area.map(|corner| Rect::new(corner, args.size.0, args.size.1)).transpose().map_err(Failure::usage)?;
    let filter =
        EventFilter::default().player(resolve(session, args.player).await).kinds(args.kinds.iter().copied()).area(area);
    let history = connect(session).await;
    // A consumer that follows must be able to start while a shard is down.
    let first = if args.follow { history.clone() } else { history.clone().synced() };
    let end = patiently(session, async || first.end().await).await.map_err(|error| failure("events", &error))?;
    let start = match args.after {
        Some(PageStart::Now) => PageStart::After(end),
        other => other.unwrap_or(PageStart::Oldest),
    };
    let query = EventQuery { filter, start, limit: MAX_EVENTS, wait_ms: if args.follow { MAX_WAIT_MS } else { 0 } };
    let mut signals = args.follow.then(StopSignals::install).transpose()?;
    tokio::select! {
        printed = print(session, &history, query, (!args.follow).then_some(end)) => printed,
        Some(()) = async { signals.as_mut()?.recv().await; Some(()) } => Ok(()),
    }
}

/// Prints pages until the one that reaches `end`.
async fn print(
    session: &Session<'_>,
    history: &History,
    mut query: EventQuery,
    end: Option<Cursor>,
) -> Result<(), Failure> {
    loop {
        let page = match patiently(session, async || history.page(query.clone()).await).await {
            Err(error) if end.is_none() && error.is_transient() => {
                stdout::note(format_args!("{error}; retrying"));
                tokio::time::sleep(RETRY_PAUSE).await;
                continue;
            }
            page => page.map_err(|error| failure("events", &error))?,
        };
        let rules = session.rules();
        let line = |event| {
            serde_json::to_string(&api_json::Event::new(event, &rules)).expect("our objects have a JSON form") + "\n"
        };
        if !stdout::try_text(&page.events.iter().map(line).collect::<String>())?
            || end.is_some_and(|end| page.next >= end)
        {
            return Ok(());
        }
        query.start = PageStart::After(page.next);
    }
}

pub async fn ranking(session: &Session<'_>, args: &RankingArgs) -> Result<(), Failure> {
    let periods = [
        (args.week, Period::ThisWeek),
        (args.last_week, Period::LastWeek),
        (args.day, Period::Today),
        (args.last_day, Period::Yesterday),
    ];
    let period = periods.into_iter().find(|(is_given, _)| *is_given).map_or(Period::AllTime, |(_, period)| period);

    let mut among = Vec::with_capacity(args.among.len());
    for typed in &args.among {
        among.push(session.resolve(*typed).await);
    }
    let (part, default_limit, if_empty) = match resolve(session, args.around).await {
        Some(player) => (RankingPart::Around(player), DEFAULT_ENTRIES, format!("{player} has no score\n")),
        None if among.is_empty() => (RankingPart::Top, DEFAULT_ENTRIES, "nobody has a score yet\n".to_owned()),
        None => (RankingPart::Among(among), MAX_ENTRIES, "none of them has a score\n".to_owned()),
    };
    let query = ScoreQuery::new(args.board, period, part, args.limit.unwrap_or(default_limit));
    if let Some(defect) = query.defect(&session.client.rules()) {
        return Err(Failure::usage(defect));
    }

    let history = connect(session).await.synced();
    let ranking = patiently(session, async || history.scores(query.clone()).await).await;
    let ranking = ranking.map_err(|error| failure("ranking", &error))?;
    if session.globals.json {
        return stdout::json(&api_json::RankingAnswer::new(&query, &ranking));
    }
    if ranking.entries.is_empty() {
        return stdout::text(&if_empty);
    }

    let header = ["rank", "player", args.board.as_str()].map(str::to_owned).to_vec();
    let rows =
        ranking.entries.iter().map(|it| vec![it.rank.to_string(), it.player.to_string(), text::thousands(it.score)]);
    stdout::text(&text::table(&std::iter::once(header).chain(rows).collect::<Vec<_>>()))
}

async fn connect(session: &Session<'_>) -> History {
    let _ = tokio::time::timeout(DIAL_GRACE, session.client.try_all_nodes()).await;
    session.client.history()
}

async fn resolve(session: &Session<'_>, typed: Option<PlayerName>) -> Option<PlayerName> {
    Some(session.resolve(typed?).await)
}

/// Retries until `--timeout`, so that a restart of the service or of a node goes unnoticed.
async fn patiently<T>(session: &Session<'_>, query: impl AsyncFn() -> Result<T, Error>) -> Result<T, Error> {
    let began = std::time::Instant::now();
    loop {
        match query().await {
            Err(error) if error.is_transient() && began.elapsed() < session.globals.timeout => {
                tokio::time::sleep(RETRY_PAUSE).await;
            }
            result => return result,
        }
    }
}

fn failure(verb: &str, error: &Error) -> Failure {
    let message = format!("{verb}: {error}");
    match error {
        Error::NotAllowed { reason } => Failure::new(Exit::NotAllowed, format!("{verb}: {reason}")),
        Error::History(HistoryFailure::Expired(_) | HistoryFailure::OtherFeed(_)) => {
            Failure::usage(message).hint("leave --after out to begin with the oldest event")
        }
        Error::History(HistoryFailure::NoService) => Failure::new(Exit::Unavailable, message)
            .hint("start one with `icefarm history --data DIR`, or the cluster with `icefarm up --history`")
            .with_refusal(Refusal::not_applied("no_history")),
        _ => Failure::new(Exit::Unavailable, message),
    }
}
