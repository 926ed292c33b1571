//! The routes of the history service: events, rankings, inboxes and the history of an area.

use super::extract::{PathParam, QueryParams};
use super::keyed::PlayerPath;
use super::responses::{CommonErrors, HistoryErrors, no_store};
use super::view::rect;
use crate::access::limits::Limits;
use crate::access::tokens::{Authenticator, bearer};
use crate::history_queries as history;
use crate::history_queries::HistoryQueries;
use crate::protocol::problem::{Details, Kind, Problem};
use crate::server::http::ClientAddr;
use auth::Verified;
use axum::Extension;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use serde::Deserialize;
use shares::CallerId;
use std::sync::Arc;
use utoipa::IntoParams;
use wire::history::{Audience, EventFilter, EventQuery, MAX_ENTRIES, Period, RankingPart, ScoreQuery};
use world::{EventKind, RankingName};

/// This many events in a page's limit count as one more request in the rate limit.
const EVENTS_PER_REQUEST: u32 = 100;
const DEFAULT_ENTRIES: u32 = 10;

/// Which events, and from where.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct EventsParams {
    /// The `cursor` of the last event that was handled, `next` of the previous page, or `now`. By default, the oldest event comes first.
    #[param(pattern = "^([0-9a-f]{32}|now)?$")]
    after: Option<String>,
    /// In place of `after`, for the latest event first: `now`, or `next` of the previous page.
    #[param(pattern = "^([0-9a-f]{32}|now)?$")]
    before: Option<String>,
    /// Only events that name this player.
    #[param(min_length = 1, max_length = 32)]
    player: Option<String>,
    /// Only these types, with commas between them.
    #[param(example = "claimed,harvested")]
    r#type: Option<String>,
    /// Only events in the rectangle with this north-west corner.
    #[param(value_type = Option<u32>, maximum = 999_999)]
    x: Option<String>,
    /// Only events in the rectangle with this north-west corner.
    #[param(value_type = Option<u32>, maximum = 999_999)]
    y: Option<String>,
    /// How many fields from there to the east; 64 by default.
    #[param(value_type = Option<u32>, minimum = 1, maximum = 65_536)]
    w: Option<String>,
    /// How many fields from there to the south; 32 by default. At most 65,536 fields in all.
    #[param(value_type = Option<u32>, minimum = 1, maximum = 65_536)]
    h: Option<String>,
    /// The most events; 100 by default.
    #[param(minimum = 1, maximum = 1_000)]
    limit: Option<u32>,
    /// How long to wait for an event if there is none yet.
    #[param(maximum = 10_000)]
    wait_ms: Option<u32>,
    /// Whether to wait until the feed has everything that was acknowledged before this request.
    sync: Option<bool>,
}

/// A page of an inbox.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct InboxParams {
    /// `next` of the previous page.
    #[param(pattern = "^([0-9a-f]{32})?$")]
    before: Option<String>,
    /// The most events; 100 by default.
    #[param(minimum = 1, maximum = 1_000)]
    limit: Option<u32>,
    /// Whether to wait until the feed has everything that was acknowledged before this request.
    sync: Option<bool>,
}

/// A page of an area's history.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AreaParams {
    /// Its north-west corner.
    #[param(value_type = u32, maximum = 999_999)]
    x: String,
    /// Its north-west corner.
    #[param(value_type = u32, maximum = 999_999)]
    y: String,
    /// How many fields from there to the east; 64 by default.
    #[param(value_type = Option<u32>, minimum = 1, maximum = 65_536)]
    w: Option<String>,
    /// How many fields from there to the south; 32 by default. At most 65,536 fields in all.
    #[param(value_type = Option<u32>, minimum = 1, maximum = 65_536)]
    h: Option<String>,
    /// Only these types, with commas between them.
    #[param(example = "claimed,harvested")]
    r#type: Option<String>,
    /// `next` of the previous page.
    #[param(pattern = "^([0-9a-f]{32})?$")]
    before: Option<String>,
    /// The most events; 100 by default.
    #[param(minimum = 1, maximum = 1_000)]
    limit: Option<u32>,
    /// Whether to wait until the feed has everything that was acknowledged before this request.
    sync: Option<bool>,
}

/// A part of a ranking.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct RankingParams {
    /// `all`, which is the default; `week`, since Monday, 00:00 UTC; or `last_week`. A declared ranking also has `day` and `last_day`.
    #[param(pattern = "^(all|week|last_week|day|last_day)$")]
    period: Option<String>,
    /// The player in the middle of the page. By default, the page begins at the top.
    #[param(min_length = 1, max_length = 32)]
    around: Option<String>,
    /// In place of `around`: only these players. At most 100 exact names, with `/` between them.
    #[param(min_length = 1, example = "sid/scrat")]
    among: Option<String>,
    /// The most entries; by default 10, or all that `among` names.
    #[param(minimum = 1, maximum = 100)]
    limit: Option<u32>,
    /// Whether to wait until the ranking counts everything that was acknowledged before this request.
    sync: Option<bool>,
}

/// Events, the oldest first; or with `before`, the latest first.
///
/// Without a token, only the public events are returned. A player also gets those that name the player, and a service with the verb
/// `events` gets all.
#[utoipa::path(
    get, path = "/v1/events", tag = "history", security((), ("token" = [])), params(EventsParams),
    responses((status = 200, description = "A page of events.", body = api_json::EventsAnswer), HistoryErrors, CommonErrors)
)]
pub async fn events(
    State(auth): State<Arc<Authenticator>>,
    State(limits): State<Arc<Limits>>,
    State(queries): State<Arc<HistoryQueries>>,
    (Extension(from), headers): (Extension<ClientAddr>, HeaderMap),
    QueryParams(given): QueryParams<EventsParams>,
) -> Result<Response, Problem> {
    let area = match (&given.x, &given.y) {
        (Some(x), Some(y)) => Some(rect(x, y, given.w.as_deref(), given.h.as_deref())?),
        (None, None) if given.w.is_none() && given.h.is_none() => None,
        _ => return Err(Problem::bad_request("an area needs both `x` and `y`")),
    };
    let token = token(&auth, &headers).await?;
    let player = queries.player(given.player.as_deref(), token.as_ref()).await?;
    let filter = EventFilter::default().player(player).kinds(kinds(given.r#type.as_deref())?).area(area);
    let start = match (given.after.as_deref(), given.before.as_deref()) {
        (after, None) => history::after(after)?,
        (None, before) => history::before(before.filter(|cursor| *cursor != "now"))?,
        (Some(_), Some(_)) => return Err(Problem::bad_request("give either `after` or `before`")),
    };
    let query = history::query(filter, start, given.limit, given.wait_ms)?;
    page(&limits, &queries, (from, token), query, given.sync).await
}

/// What other players and services have done to a player, the latest first.
#[utoipa::path(
    get, path = "/v1/players/{name}/inbox", tag = "history", security(("token" = [])), params(PlayerPath, InboxParams),
    responses((status = 200, description = "A page of events.", body = api_json::EventsAnswer), HistoryErrors, CommonErrors)
)]
pub async fn inbox(
    State(auth): State<Arc<Authenticator>>,
    State(limits): State<Arc<Limits>>,
    State(queries): State<Arc<HistoryQueries>>,
    (Extension(from), headers): (Extension<ClientAddr>, HeaderMap),
    PathParam(name): PathParam,
    QueryParams(given): QueryParams<InboxParams>,
) -> Result<Response, Problem> {
    let token = token(&auth, &headers).await?;
    let player = match (history::audience(token.as_ref())?, queries.player(Some(&name), token.as_ref()).await?) {
        (Audience::Public, _) => return Err(Problem::new(Kind::NoToken, "send `Authorization: Bearer TOKEN`")),
        (Audience::Player(own), Some(player)) if own == player => player,
        (Audience::Trusted, Some(player)) => player,
        _ => return Err(Problem::new(Kind::NotAllowed, "players read only their own inbox")),
    };
    let query = history::query(
        EventFilter::default().inbox(player),
        history::before(given.before.as_deref())?,
        given.limit,
        None,
    )?;
    page(&limits, &queries, (from, token), query, given.sync).await
}

/// What has happened in a rectangle, the latest first.
#[utoipa::path(
    get, path = "/v1/history", tag = "history", operation_id = "areaHistory", security((), ("token" = [])), params(AreaParams),
    responses((status = 200, description = "A page of events.", body = api_json::EventsAnswer), HistoryErrors, CommonErrors)
)]
pub async fn area(
    State(auth): State<Arc<Authenticator>>,
    State(limits): State<Arc<Limits>>,
    State(queries): State<Arc<HistoryQueries>>,
    (Extension(from), headers): (Extension<ClientAddr>, HeaderMap),
    QueryParams(given): QueryParams<AreaParams>,
) -> Result<Response, Problem> {
    let area = rect(&given.x, &given.y, given.w.as_deref(), given.h.as_deref())?;
    let filter = EventFilter::default().area(area).kinds(kinds(given.r#type.as_deref())?);
    let query = history::query(filter, history::before(given.before.as_deref())?, given.limit, None)?;
    page(&limits, &queries, (from, token(&auth, &headers).await?), query, given.sync).await
}

/// The best players, those around one player, or some that are named.
#[utoipa::path(
    get, path = "/v1/rankings/{board}", tag = "history",
    params(("board" = String, Path, description = "`land`, `harvest`, `cheers`, or a ranking of the world file", pattern = "^[a-z0-9-]{1,24}$", example = "land"), RankingParams),
    responses(
        (status = 200, description = "A part of the ranking.", body = api_json::RankingAnswer),
        (status = 400, description = "There is no such ranking, or a value is out of range.", body = Details),
        CommonErrors,
    )
)]
pub async fn ranking(
    State(auth): State<Arc<Authenticator>>,
    State(queries): State<Arc<HistoryQueries>>,
    PathParam(board): PathParam,
    QueryParams(given): QueryParams<RankingParams>,
) -> Result<Response, Problem> {
    let ranking: RankingName = board.trim().to_ascii_lowercase().parse().map_err(Problem::bad_request)?;
    let word = given.period.as_deref().unwrap_or("all");
    let period = *Period::ALL
        .iter()
        .chain(Period::DAYS)
        .find(|period| period.word() == word)
        .ok_or_else(|| Problem::bad_request("`period` must be `all`, `week`, `last_week`, `day` or `last_day`"))?;

    let (part, default_limit) = match (queries.player(given.around.as_deref(), None).await?, given.among) {
        (None, None) => (RankingPart::Top, DEFAULT_ENTRIES),
        (Some(player), None) => (RankingPart::Around(player), DEFAULT_ENTRIES),
        (None, Some(list)) => {
            let players = list.split('/').map(str::parse).collect::<Result<_, _>>().map_err(Problem::bad_request)?;
            (RankingPart::Among(players), MAX_ENTRIES)
        }
        (Some(_), Some(_)) => return Err(Problem::bad_request("give either `around` or `among`")),
    };
    let limit = history::within("limit", given.limit.unwrap_or(default_limit), 1, MAX_ENTRIES)?;
    let query = ScoreQuery::new(ranking, period, part, limit);

    let mut ranking = queries.history(Audience::Public, given.sync == Some(true))?.scores(query.clone()).await?;
    auth.redaction().ranking(&mut ranking);
    Ok(no_store(StatusCode::OK, &api_json::RankingAnswer::new(&query, &ranking)))
}

async fn page(
    limits: &Limits,
    queries: &HistoryQueries,
    (from, token): (ClientAddr, Option<Verified>),
    query: EventQuery,
    sync: Option<bool>,
) -> Result<Response, Problem> {
    if history::audience(token.as_ref())? != Audience::Trusted {
        limits.charge(from, query.limit / EVENTS_PER_REQUEST)?;
        query.filter.area.map(|area| limits.charge_area(from, area)).transpose()?;
    }
    Ok(no_store(StatusCode::OK, &queries.page(CallerId::at(from.0), token.as_ref(), query, sync == Some(true)).await?))
}

async fn token(auth: &Authenticator, headers: &HeaderMap) -> Result<Option<Verified>, Problem> {
    let Some(token) = bearer(headers)? else { return Ok(None) };
    auth.verify(token).await.map(Some)
}

fn kinds(list: Option<&str>) -> Result<Vec<EventKind>, Problem> {
    history::kinds(list.unwrap_or_default().split(',').filter(|word| !word.trim().is_empty()))
}
