//! `/v1/players`: registration, token recovery, wallets and land holdings.

use super::extract::{Body, IdempotencyKey, PathParam, QueryParams, ReadParams, level};
use super::responses::{CommonErrors, no_store, refused};
use super::session::ClientSession;
use crate::access::{player_names, tokens};
use crate::cluster::idempotency;
use crate::protocol::problem::{Details, Kind, Problem};
use crate::server::http::ClientAddr;
use crate::state::AppState;
use auth::Subject;
use axum::Extension;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use client::{Applied, Client, Consistency, Error, Given, Registered};
use serde::Deserialize;
use std::sync::Arc;
use utoipa::{IntoParams, ToSchema};
use wire::RequestNo;
use world::{Account, Command, PlayerName};

/// What a query to all shards adds to a request's cost in the rate limit.
const FAN_OUT_COST: u32 = 4;

const CHUNKS_PER_PAGE: usize = 1_000;

/// Who wants to enter the world.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewPlayer {
    /// 1 to 32 bytes of UTF-8: letters, digits, the symbols of an English keyboard, and single spaces between words. It never changes, and
    /// must not look like another player's name.
    #[schema(min_length = 1, max_length = 32, example = "scrat")]
    name: String,
    /// To play as an existing player on another device: the `recovery_code` that the first device received.
    #[serde(default)]
    #[schema(max_length = 64, example = "3F7K-0QXN-VJ2M-9T4C")]
    recovery_code: Option<String>,
}

/// Pagination.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct PageParams {
    /// `next` from the previous answer.
    #[param(pattern = "^[0-9]{1,9}$")]
    after: Option<String>,
    /// `strong`, `bounded:MS`, `session` or `eventual`.
    #[param(pattern = "^(strong|session|eventual|bounded:[0-9]{1,9})$")]
    read: Option<String>,
}

/// Enter the world, and get a wallet and the token that is needed to play.
///
/// A name that is taken is refused, unless the caller can prove to be that player: with the same `Idempotency-Key` as the first time, for
/// ten minutes, with the player's token, sent as for commands, or with the recovery code. The caller then gets a token again. So does an
/// operator, for a player who has lost everything.
#[utoipa::path(
    post, path = "/v1/players", tag = "players", request_body = NewPlayer,
    params(("Idempotency-Key" = Option<String>, Header, pattern = "^[!-~]([ -~]{0,62}[!-~])?$", description = "1 to 64 printable ASCII characters, drawn at random: anyone who knows it gets the token")),
    responses(
        (status = 201, description = "The player is in the world.", body = json::Registered),
        (status = 400, description = "This cannot be a player's name.", body = Details, content_type = "application/problem+json"),
        (status = 401, description = "The token is not valid.", body = Details, content_type = "application/problem+json"),
        (status = 403, description = "This is not the player's recovery code, or the token is neither a player's nor an operator's.", body = Details, content_type = "application/problem+json"),
        (status = 409, description = "`name_taken`: somebody else has this name, or one that looks the same.", body = json::Rejected),
        (status = 413, description = "The body is too large.", body = Details, content_type = "application/problem+json"),
        CommonErrors,
    )
)]
pub async fn enter(
    State(app): State<Arc<AppState>>,
    headers: HeaderMap,
    IdempotencyKey(key): IdempotencyKey,
    Body(body): Body<NewPlayer>,
) -> Result<Response, Problem> {
    let client = app.client()?;
    // A player that exists already keeps its name.
    let existing = authenticated_player(&app, &client, &headers, &body).await?;
    let name = existing.map_or_else(|| player_names::validate(&body.name), Ok)?;
    if existing.is_none() && is_name_taken(&client, name).await? {
        return Ok(no_store(StatusCode::CONFLICT, &json::Refusal::name_taken(name.as_str(), None)));
    }
    match register(&client, name, key.as_deref()).await {
        Ok(entered) if entered.new || existing.is_some() => {
            let account = (name, account_of(&client, name).await?);
            let (token, code) = (app.auth.issue(account).to_hex(), app.auth.recovery_code(account));
            Ok(no_store(StatusCode::CREATED, &json::Registered::new(&entered, token, code)))
        }
        Ok(entered) => {
            Ok(no_store(StatusCode::CONFLICT, &json::Refusal::name_taken(name.as_str(), Some(&entered.receipt))))
        }
        Err(error) => Ok(refused(error, |error| json::Refusal::of(error, &client.rules()))),
    }
}

/// The account that a registration has made or found. A failure must not claim that the registration had no effect.
async fn account_of(client: &Client, name: PlayerName) -> Result<Account, Problem> {
    let mut found = client.account(name).await;
    if let Err(Error::Unavailable { applied, .. }) = &mut found {
        *applied = Applied::Unknown;
    }
    found?.ok_or_else(Problem::unexpected_answer)
}

/// The existing player named in `body`, if the request proves the right to act as that player.
async fn authenticated_player(
    app: &AppState,
    client: &Client,
    headers: &HeaderMap,
    body: &NewPlayer,
) -> Result<Option<PlayerName>, Problem> {
    let subject = match tokens::bearer(headers)? {
        Some(token) => Some(app.subject(token).await?),
        None => None,
    };
    // The input may differ from the registered name until it is normalized, for example by full-width letters.
    let mut names: Vec<PlayerName> = [PlayerName::new(body.name.trim()).ok(), player_names::validate(&body.name).ok()]
        .into_iter()
        .flatten()
        .collect();
    names.dedup();
    if let Some(code) = &body.recovery_code {
        for &name in &names {
            if client.account(name).await?.is_some_and(|account| app.auth.recovers((name, account), code)) {
                return Ok(Some(name));
            }
        }
        if names.is_empty() {
            return Ok(None);
        }
        let hint = if first_player(client, &names).await?.is_some() {
            "find it under \"Play on another device\" where this player usually plays, or ask an operator"
        } else {
            "nobody has this name here: enter without a recovery code"
        };
        return Err(Problem::new(Kind::WrongRecoveryCode, hint));
    }
    match subject {
        Some(Subject::Player(player)) => Ok(names.contains(&player).then_some(player)),
        Some(Subject::LocalOperator) => first_player(client, &names).await,
        Some(Subject::Observer | Subject::Archiver | Subject::Gateway(_)) if !names.is_empty() => {
            Err(Problem::new(Kind::NotAllowed, "this is neither a player's token nor an operator's"))
        }
        Some(Subject::Observer | Subject::Archiver | Subject::Gateway(_)) | None => Ok(None),
    }
}

/// The first of `names` that is registered.
async fn first_player(client: &Client, names: &[PlayerName]) -> Result<Option<PlayerName>, Problem> {
    for name in names {
        if is_player(client, *name).await? {
            return Ok(Some(*name));
        }
    }
    Ok(None)
}

async fn register(client: &Client, name: PlayerName, key: Option<&str>) -> Result<Registered, Error> {
    let player = client.player(name.as_str())?;
    match key {
        Some(key) => {
            let (number, given) = idempotency::for_key(name, key, &Command::Register);
            player.register_given(number, given).await
        }
        None => player.register().await,
    }
}

/// Whether a lookalike of `name` is taken. If not, this reserves the name's placeholder.
async fn is_name_taken(client: &Client, name: PlayerName) -> Result<bool, Problem> {
    for lookalike in player_names::lookalikes(name) {
        if is_player(client, lookalike).await? {
            return Ok(true);
        }
    }
    // Ask the name's own shard first: if it is unavailable, the registration fails, and must not reserve the placeholder.
    let is_known = is_player(client, name).await?;
    let (placeholder, (number, given)) = reservation(name);
    let reserved = client.player(placeholder.as_str())?.register_given(number, given).await?;
    // If exactly this name exists, the registration in its own shard decides.
    Ok(!reserved.new && !is_known)
}

async fn is_player(client: &Client, name: PlayerName) -> Result<bool, Problem> {
    Ok(client.player(name.as_str())?.wallet(client::ReadOptions::strong()).await?.0.is_some())
}

/// The placeholder of `name`, and the request number that registers it. The number is the same for all who ask for exactly this name, so
/// that a failed registration can be retried.
fn reservation(name: PlayerName) -> (PlayerName, (RequestNo, Given)) {
    let placeholder = player_names::placeholder(name);
    (placeholder, idempotency::for_key(placeholder, name.as_str(), &Command::Register))
}

/// A player: its wallet, what is on its way there, and how many fields it has.
#[utoipa::path(
    get, path = "/v1/players/{name}", tag = "players",
    params(("name" = String, Path, description = "Its name", min_length = 1, max_length = 32, example = "scrat"), ReadParams),
    responses(
        (status = 200, description = "The player.", body = json::PlayerAnswer),
        (status = 400, description = "This cannot be a player's name, or there is no such level.", body = Details, content_type = "application/problem+json"),
        (status = 404, description = "No player of that name has entered the world.", body = Details, content_type = "application/problem+json"),
        CommonErrors,
    )
)]
pub async fn player(
    State(app): State<Arc<AppState>>,
    Extension(peer): Extension<ClientAddr>,
    PathParam(name): PathParam,
    session: ClientSession,
    QueryParams(read): QueryParams<ReadParams>,
) -> Result<Response, Problem> {
    let consistency = read.consistency()?;
    let level = if let Consistency::Options(options) = consistency { options.level } else { None };
    let client = app.fan_out_client(level)?;
    app.charge(peer, FAN_OUT_COST)?;
    let query = client::Read::Player(parse_name(&name)?);
    let read =
        session.read_with(&app, &client, query, consistency, |asked| client.player_summary_with(&name, asked)).await?;
    match json::PlayerAnswer::new(&read) {
        Some(answer) => Ok(session.attach(no_store(StatusCode::OK, &answer), &read.receipts)),
        None => Err(no_such_player(&name)),
    }
}

/// Where a player has land: chunks, and how many fields in each.
#[utoipa::path(
    get, path = "/v1/players/{name}/land", tag = "players",
    params(("name" = String, Path, description = "Its name", min_length = 1, max_length = 32, example = "scrat"), PageParams),
    responses(
        (status = 200, description = "Chunks, row by row; none if no player of that name has land.", body = json::EstateAnswer),
        (status = 400, description = "This cannot be a player's name, or there is no such level or page.", body = Details, content_type = "application/problem+json"),
        CommonErrors,
    )
)]
pub async fn land(
    State(app): State<Arc<AppState>>,
    Extension(peer): Extension<ClientAddr>,
    PathParam(name): PathParam,
    session: ClientSession,
    QueryParams(page): QueryParams<PageParams>,
) -> Result<Response, Problem> {
    let after = page.after.as_deref().map(str::parse::<u32>).transpose();
    let after = after.map_err(|_| Problem::bad_request("`after` must be the `next` from an earlier answer"))?;
    let options = level(page.read.as_deref())?;
    let client = app.fan_out_client(options.level)?;
    app.charge(peer, FAN_OUT_COST)?;
    let query = client::Read::Estate(parse_name(&name)?);
    match session.read(&client, query, options, |options| client.estate(&name, options)).await {
        Ok(read) => {
            let answer = no_store(StatusCode::OK, &json::EstateAnswer::new(&read, after, CHUNKS_PER_PAGE));
            Ok(session.attach(answer, &read.receipts))
        }
        Err(error) => Ok(refused(error, |error| json::Refusal::of(error, &client.rules()))),
    }
}

fn parse_name(name: &str) -> Result<PlayerName, Problem> {
    PlayerName::new(name).map_err(|error| Error::from(error).into())
}

fn no_such_player(name: &str) -> Problem {
    Problem::new(Kind::NoSuchPlayer, format!("there is no player called '{name}': `POST /v1/players` creates one"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_retry_repeats_the_reservation_and_a_lookalike_does_not() {
        let of = |name: &str| reservation(name.parse().unwrap());
        let (placeholder, number) = of("scrat");
        assert_eq!(of("scrat"), (placeholder, number));
        let (same, other) = of("Scrat");
        assert!(same == placeholder && other != number, "the placeholder already exists for the second name");
    }
}
