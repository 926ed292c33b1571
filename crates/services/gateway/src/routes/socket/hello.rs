//! Reads and checks the first message of a connection, and decides when the client is welcomed.

use super::close::{Close, CloseCode};
use super::framing::{Socket, decode};
use super::state::SocketState;
use crate::access::admission::Arrival;
use crate::protocol::messages::{FromGateway, Hello, MAX_SEEN, PROTOCOL, Queued, ToGateway};
use crate::protocol::problem::{Kind, Problem};
use shares::Permit;
use std::time::Duration;
use tokio::time::timeout;

/// A connection without a hello after this long is closed.
const HELLO_TIMEOUT: Duration = Duration::from_secs(10);
/// A queued client is told so after this wait, and then at this interval.
const QUEUED_AFTER: Duration = Duration::from_millis(200);
const QUEUED_INTERVAL_MS: u32 = 10_000;
/// A client that does not know `queued` waits at most this long. The released SDKs give a gateway five seconds.
const MAX_SILENT_WAIT: Duration = Duration::from_secs(3);

pub async fn read(socket: &mut Socket) -> Result<Hello, Close> {
    let first = timeout(HELLO_TIMEOUT, socket.next_message()).await.map_err(|_| {
        let late = format!("no `hello` arrived within {} s", HELLO_TIMEOUT.as_secs());
        Close::refused(Problem::new(Kind::Late, late))
    })??;
    let mut hello = match decode(&first) {
        Ok(ToGateway::Hello(hello)) => hello,
        Ok(_) => return Err(Close::refused(Problem::bad_request("the first message must be `hello`"))),
        Err(problem) => return Err(Close::with(CloseCode::Protocol, problem)),
    };

    let Hello { protocol, client: ref instance, .. } = hello;
    if protocol != PROTOCOL {
        let other = format!("this gateway speaks protocol {PROTOCOL}, the client {protocol}: reload the page");
        return Err(Close::refused(Problem::new(Kind::OtherProtocol, other)));
    }
    let fits = (16..=64).contains(&instance.len())
        && instance.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_');
    if !fits {
        let what = "`client` must be 16 to 64 letters, digits, `-` and `_`, drawn at random";
        return Err(Close::refused(Problem::bad_request(what)));
    }

    hello.seen.truncate(MAX_SEEN);
    Ok(hello)
}

/// Waits until the client that has sent `hello` is admitted.
pub async fn admit(
    socket: &mut Socket,
    shared: &SocketState,
    hello: &Hello,
    greeting: &mut Permit,
) -> Result<(), Close> {
    // Released clients do not send `resumes`.
    let is_resuming = !hello.moves && (hello.resumes || !hello.seen.is_empty());
    if !is_resuming {
        return shared.admission.admit(Arrival::Newcomer).map_err(Close::unavailable);
    }
    // A client that waits costs less than one that is refused and connects again.
    if !hello.waits {
        shared.admission.admit(Arrival::Resuming).map_err(Close::unavailable)?;
    }
    let Some(mut turn) = shared.returns.enter(greeting.caller()) else { return Ok(()) };

    let wait = async {
        if !hello.waits {
            let refusal = |_| Close::unavailable(Problem::overloaded_for(shared.returns.backlog()));
            return timeout(MAX_SILENT_WAIT, turn).await.map(drop).map_err(refusal);
        }
        let mut patience = QUEUED_AFTER;
        while timeout(patience, &mut turn).await.is_err() {
            socket.queue(&FromGateway::Queued(Queued { wait_ms: QUEUED_INTERVAL_MS }));
            socket.flush().await?;
            patience = Duration::from_millis(QUEUED_INTERVAL_MS.into());
        }
        Ok(())
    };
    let mut handover = shared.handover.clone();
    tokio::select! {
        admitted = wait => admitted,
        () = greeting.revoked() => Err(Close::displaced("sockets")),
        true = async { handover.wait_for(Option::is_some).await.is_ok() } => Err(Close::with(CloseCode::Away, Problem::stopping())),
    }
}
