//! The WebSocket's reads and cheers. Each function validates a message, and returns the work that answers it.

use super::events::Completion;
use super::viewport;
use crate::access::tokens::Authenticator;
use crate::cluster::Cluster;
use crate::cluster::reads::{self, CallerRead};
use crate::history_queries as history;
use crate::history_queries::HistoryQueries;
use crate::protocol::messages::{FromGateway, Outcome, ReadEvents, ReadField};
use crate::protocol::problem::Problem;
use crate::server::timing::{Label, SlowLog, Timing};
use auth::Verified;
use client::{Client, Player, ReadOptions, Unmet};
use shares::CallerId;
use std::pin::pin;
use std::sync::Arc;
use tokio::sync::OwnedSemaphorePermit;
use wire::Session;
use wire::history::{Audience, EventFilter};
use world::FieldId;

/// The most events in a page for players and anonymous callers. A connection's rate limit counts messages, not events.
const MAX_UNTRUSTED_EVENTS: u32 = 100;

/// Reads a field. The SDK's session covers only this gateway, so the answer must also show what the client had `seen` elsewhere.
pub fn field(
    cluster: Arc<Cluster>,
    slow_log: Arc<SlowLog>,
    client: Client,
    seen: Arc<Session>,
    request: &ReadField,
) -> Result<impl Future<Output = Completion> + use<>, Problem> {
    let (id, field) = (request.id, FieldId::new(request.x, request.y).map_err(Problem::bad_request)?);
    let options = viewport::level(request.read.as_deref())?.map_or_else(ReadOptions::usual, ReadOptions::at);
    let consistency = reads::consistency(options, request.sla.as_deref())?;
    Ok(async move {
        let caller = CallerRead {
            client: &client,
            meters: &cluster.slas,
            session: Some(&seen),
            query: client::Read::Field(field),
        };
        let (read, timing) = Timing::of(pin!(caller.run(consistency, |asked| client.field(field, asked)))).await;
        slow_log.record(Label { id: format_args!("{id}"), request: format_args!("ws field {field}") }, &timing);

        let seen = read.iter().map(|read| read.receipt).collect();
        let result = match read {
            Ok(read) => Outcome::Field(api_json::FieldAnswer::new(&read, &client.rules())),
            Err(error) if matches!(error.unmet(), Some(Unmet::Sla { .. })) => return completion(id, Err(error.into())),
            Err(error) => Outcome::Refused(api_json::Refusal::of(&error, &client.rules())),
        };
        Completion { answer: FromGateway::Answer { id, number: None, result }, seen }
    })
}

/// Cheers a field.
pub fn cheer(player: Player, id: u32, (x, y): (u32, u32)) -> Result<impl Future<Output = Completion> + use<>, Problem> {
    let field = FieldId::new(x, y).map_err(Problem::bad_request)?;
    Ok(async move {
        let answer = |cheered| FromGateway::Cheered { id, result: api_json::Cheered::new(field, &cheered) };
        completion(id, player.cheer(field).await.map(answer).map_err(Problem::from))
    })
}

/// Reads the cheers in a rectangle.
pub fn cheers(
    client: Client,
    id: u32,
    (x, y): (u32, u32),
    (w, h): (u32, u32),
) -> Result<impl Future<Output = Completion> + use<>, Problem> {
    let rect = reads::rect(FieldId::new(x, y).map_err(Problem::bad_request)?, w, h)?;
    Ok(async move {
        let read = client.cheers(rect, ReadOptions::eventual()).await.map_err(Problem::from);
        completion(
            id,
            read.map(|(counts, receipts)| FromGateway::Cheers {
                id,
                result: api_json::CheersAnswer::new(&counts, &receipts),
            }),
        )
    })
}

/// Reads a page of events, with the message's token or else the connection's.
pub fn events(
    auth: Arc<Authenticator>,
    queries: Arc<HistoryQueries>,
    caller: CallerId,
    (token, permit): (Option<Verified>, OwnedSemaphorePermit),
    request: ReadEvents,
) -> impl Future<Output = Completion> {
    let id = request.id;
    let read = async move {
        let _permit = permit;
        let area =
            request.area.map(|(x, y, w, h)| reads::rect(FieldId::new(x, y).map_err(Problem::bad_request)?, w, h));
        let filter = EventFilter::default()
            .area(area.transpose()?)
            .kinds(history::kinds(request.types.iter().map(String::as_str))?);
        let filter = filter.player(queries.player(request.player.as_deref(), token.as_ref()).await?);
        let mut query =
            history::query(filter, history::after(request.after.as_deref())?, request.limit, request.wait_ms)?;
        let token = match &request.token {
            Some(given) => Some(auth.verify(given).await?),
            None => token,
        };
        if history::audience(token.as_ref())? != Audience::Trusted {
            query.limit = query.limit.min(MAX_UNTRUSTED_EVENTS);
        }
        Ok(FromGateway::Events { id, result: queries.page(caller, token.as_ref(), query, false).await? })
    };
    async move { completion(id, read.await) }
}

fn completion(id: u32, result: Result<FromGateway, Problem>) -> Completion {
    let answer = result.unwrap_or_else(|problem| FromGateway::Problem { id: Some(id), problem: problem.details() });
    Completion { answer, seen: Vec::new() }
}
