//! Charges the reads of every route by the size of their answers, before compression.

use crate::access::answer_bytes::{BYTES_PER_REQUEST, UNSENT_PAUSE, Unsent};
use crate::access::limits::Limits;
use crate::protocol::problem::Problem;
use axum::body::{HttpBody, to_bytes};
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use bytes::Bytes;
use shares::{CallerId, Resource};
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;

/// Marks a request as a read that this caller pays for.
#[derive(Clone, Copy)]
pub struct ChargedTo(pub CallerId);

/// The server drops a body long before it has written the body's bytes, so the bytes carry the charge.
struct ChargedBytes {
    bytes: Bytes,
    _unsent: Unsent,
}

impl AsRef<[u8]> for ChargedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

pub async fn charge(State(limits): State<Arc<Limits>>, request: Request, next: Next) -> Result<Response, Problem> {
    let Some(&ChargedTo(caller)) = request.extensions().get() else { return Ok(next.run(request).await) };

    // All reads of a burst begin before the first is charged. The check at each poll refuses the later ones before they are encoded.
    let mut handler = pin!(next.run(request));
    let checked = poll_fn(|cx| {
        limits.check_answers(caller)?;
        handler.as_mut().poll(cx).map(Ok::<_, Problem>)
    });
    let response = checked.await?;
    if response.body().size_hint().lower() < BYTES_PER_REQUEST as u64 {
        return Ok(response);
    }

    let (head, body) = response.into_parts();
    let bytes = to_bytes(body, usize::MAX).await.map_err(|_| Problem::unexpected_answer())?;
    let unsent = limits.charge_answer(caller, bytes.len());
    if !unsent.fits() {
        return Err(limits.refuse_read(caller, Resource::UNREAD_ANSWERS, UNSENT_PAUSE));
    }
    Ok(Response::from_parts(head, Bytes::from_owner(ChargedBytes { bytes, _unsent: unsent }).into()))
}
