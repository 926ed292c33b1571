//! The WebSocket's reads and cheers. Each function admits and validates a message, and starts the task that answers it.

use super::allowance::exceeded;
use super::connection::Connection;
use super::events::{Completion, Events};
use super::viewport;
use crate::cluster::reads::{self, CallerRead};
use crate::history_queries as history;
use crate::player_meters::RequestKind;
use crate::protocol::messages::{FromGateway, Outcome, ReadEvents, ReadField};
use crate::protocol::problem::Problem;
use crate::server::timing::{Label, Timing};
use auth::Verified;
use client::{ReadOptions, Unmet};
use futures_util::FutureExt;
use std::pin::pin;
use std::sync::Arc;
use wire::history::{Audience, EventFilter};
use world::{FieldId, Rect};

/// The most events in a page for players and anonymous callers. A connection's rate limit counts messages, not events.
const MAX_UNTRUSTED_EVENTS: u32 = 100;
/// The pause for a client that has too many `events` messages without an answer.
const EVENTS_RETRY_MS: u64 = 1_000;

/// The north-west field and the size of a rectangle, as a message gives them.
type Area = (u32, u32, u32, u32);

/// Reads a field. The SDK's session covers only this gateway, so the answer must also show what the client had `seen` elsewhere.
pub fn field(connection: &Arc<Connection>, events: &mut Events, request: &ReadField) -> Result<(), Problem> {
    let id = request.id;
    let field = FieldId::new(request.x, request.y).map_err(Problem::bad_request)?;
    let options = viewport::level(request.read.as_deref())?.map_or_else(ReadOptions::usual, ReadOptions::at);
    let consistency = reads::consistency(options, request.sla.as_deref())?;
    let reader = connection.clone();
    spawn_read(connection, events, RequestKind::Read, async move {
        let Connection { shared, client, seen_at_hello, .. } = &*reader;
        let query = client::Read::Field(field);
        let caller = CallerRead { client, meters: &shared.cluster.slas, session: Some(seen_at_hello), query };
        let (read, timing) = Timing::of(pin!(caller.run(consistency, |asked| client.field(field, asked)))).await;
        shared.slow_log.record(Label { id: format_args!("{id}"), request: format_args!("ws field {field}") }, &timing);

        let seen = read.iter().map(|read| read.receipt).collect();
        let result = match read {
            Ok(read) => Outcome::Field(api_json::FieldAnswer::new(&read, &client.rules())),
            Err(error) if matches!(error.unmet(), Some(Unmet::Sla { .. })) => return completion(id, Err(error.into())),
            Err(error) => Outcome::Refused(api_json::Refusal::of(&error, &client.rules())),
        };
        Completion { answer: FromGateway::Answer { id, number: None, result }, seen }
    })
}

/// Cheers a field, which counts as one of the player's commands.
pub fn cheer(connection: &Connection, events: &mut Events, id: u32, (x, y): (u32, u32)) -> Result<(), Problem> {
    let (player, _) = connection.require_player()?.clone();
    connection.shared.limits.charge_commands(player.name(), 1)?;
    let field = FieldId::new(x, y).map_err(Problem::bad_request)?;
    spawn_read(connection, events, RequestKind::Command, async move {
        let answer = |cheered| FromGateway::Cheered { id, result: api_json::Cheered::new(field, &cheered) };
        completion(id, player.cheer(field).await.map(answer).map_err(Problem::from))
    })
}

/// Reads the cheers in a rectangle.
pub fn cheers(connection: &Connection, events: &mut Events, id: u32, area: Area) -> Result<(), Problem> {
    connection.shared.limits.check_answers(connection.caller)?;
    connection.allowance.cheer_reads.take(1).map_err(exceeded)?;
    let rect = rect(area)?;
    let client = connection.client.clone();
    spawn_read(connection, events, RequestKind::Read, async move {
        let read = client.cheers(rect, ReadOptions::eventual()).await.map_err(Problem::from);
        let result = read.map(|(counts, receipts)| api_json::CheersAnswer::new(&counts, &receipts));
        completion(id, result.map(|result| FromGateway::Cheers { id, result }))
    })
}

/// Reads a page of the feed, with the message's token or else the connection's.
pub fn feed(
    connection: Arc<Connection>,
    events: &mut Events,
    token: Option<Verified>,
    request: ReadEvents,
) -> Result<(), Problem> {
    connection.shared.limits.check_answers(connection.caller)?;
    connection.allowance.event_reads.take(1).map_err(exceeded)?;
    let permit = connection.allowance.open_event_reads.clone().try_acquire_owned();
    let permit = permit.map_err(|_| exceeded(EVENTS_RETRY_MS))?;
    events.check_room(1)?;

    let id = request.id;
    let is_long_poll = request.wait_ms.is_some_and(|ms| ms > 0);
    let measurement = if is_long_poll {
        connection.shared.meters.socket.begin_long_poll()
    } else {
        connection.measure(RequestKind::History)
    };
    let read = async move {
        let _permit = permit;
        let Connection { shared, caller, .. } = &*connection;
        let filter = EventFilter::default()
            .area(request.area.map(rect).transpose()?)
            .kinds(history::kinds(request.types.iter().map(String::as_str))?);
        let filter = filter.player(shared.queries.player(request.player.as_deref(), token.as_ref()).await?);
        let mut query =
            history::query(filter, history::after(request.after.as_deref())?, request.limit, request.wait_ms)?;
        let token = match &request.token {
            Some(given) => Some(shared.auth.verify(given).await?),
            None => token,
        };
        if history::audience(token.as_ref())? != Audience::Trusted {
            query.limit = query.limit.min(MAX_UNTRUSTED_EVENTS);
        }
        Ok(FromGateway::Events { id, result: shared.queries.page(*caller, token.as_ref(), query, false).await? })
    };
    // Long polls have a pool of their own, so this takes nothing from the caller's share of the reads.
    events.spawn(measurement, read.map(move |result| completion(id, result)));
    Ok(())
}

/// Runs `work` in its own task, within the caller's share of the reads.
fn spawn_read(
    connection: &Connection,
    events: &mut Events,
    kind: RequestKind,
    work: impl Future<Output = Completion> + Send + 'static,
) -> Result<(), Problem> {
    events.check_room(1)?;
    let permit = connection.shared.limits.begin_read(connection.caller)?;
    events.spawn(connection.measure(kind), work.inspect(|_| drop(permit)));
    Ok(())
}

fn rect((x, y, w, h): Area) -> Result<Rect, Problem> {
    reads::rect(FieldId::new(x, y).map_err(Problem::bad_request)?, w, h)
}

fn completion(id: u32, result: Result<FromGateway, Problem>) -> Completion {
    let answer = result.unwrap_or_else(|problem| FromGateway::Problem { id: Some(id), problem: problem.details() });
    Completion { answer, seen: Vec::new() }
}
