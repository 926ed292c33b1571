//! An established connection: its stream, send queue, reader and writer.

use crate::close::{CloseCode, Closed, close};
use crate::event::{Event, Inbox, ReceiverDropped, Source};
use crate::frame::{Decoder, FrameTooLarge, OPENING};
use crate::outbox::{Next, Outbox, Refused};
use crate::stats::Counters;
use bytes::Bytes;
use quinn::{Connection, ConnectionError, ReadError, ReadExactError, RecvStream, SendStream, WriteError};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout, timeout_at};

/// How long a connection that is being closed may take to deliver its last frames and its reason.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// The most chunks taken from a stream at a time.
const CHUNKS: usize = 32;

/// The sending side of a live connection, shared by everything that sends on it.
#[derive(Debug)]
pub(crate) struct Link {
    pub(crate) connection: Connection,
    outbox: Outbox,
    /// If the other side reads nothing for this long of what is sent to it, the connection is closed.
    stall: Option<Duration>,
    has_stalled: AtomicBool,
    /// The reason with which this side will close the connection once the queue is empty.
    close_reason: Mutex<Option<(CloseCode, String)>>,
    /// Permits for large frames that are sent on streams of their own.
    bulk: Arc<Semaphore>,
}

/// The most large frames that may be under way on one connection, each on its own stream.
pub(crate) const MAX_BULK_STREAMS: u8 = 4;
/// The priority of these streams: everything else on the connection goes first.
const BULK_PRIORITY: i32 = -1;

impl Link {
    pub(crate) fn unsent_bytes(&self) -> usize {
        self.outbox.bytes()
    }

    pub(crate) fn backlog(&self) -> usize {
        self.outbox.backlog()
    }

    pub(crate) fn new(connection: Connection, outbox: Outbox, stall: Option<Duration>) -> Arc<Self> {
        Arc::new(Self {
            connection,
            outbox,
            stall,
            has_stalled: AtomicBool::new(false),
            close_reason: Mutex::new(None),
            bulk: Arc::new(Semaphore::new(MAX_BULK_STREAMS.into())),
        })
    }

    pub(crate) fn send(&self, frame: Bytes) -> Result<(), Refused> {
        self.outbox.push(frame)
    }

    /// Sends a large frame on its own stream, so that nothing waits behind it. Refused while [`MAX_BULK_STREAMS`] of them are under
    /// way.
    pub(crate) fn send_bulk(&self, frame: Bytes) -> Result<(), Refused> {
        let Ok(permit) = self.bulk.clone().try_acquire_owned() else { return Err(Refused::Full) };
        let connection = self.connection.clone();
        tokio::spawn(async move {
            // If the connection ends, the frame is lost; the receiver asks again if it needs it.
            if let Ok(mut stream) = connection.open_uni().await {
                let _ = stream.set_priority(BULK_PRIORITY);
                if stream.write_all(&frame).await.is_ok() && stream.finish().is_ok() {
                    let _ = stream.stopped().await;
                }
            }
            drop(permit);
        });
        Ok(())
    }

    /// Sends what is queued, provided the other side reads it soon, then closes the connection with a reason. No
    /// further frames are accepted.
    pub(crate) fn close_gracefully(&self, code: CloseCode, reason: impl Into<String>) {
        self.set_close_reason(code, reason);
        self.outbox.close();
    }

    /// Sets the reason with which the connection will be closed, if there is none yet.
    fn set_close_reason(&self, code: CloseCode, reason: impl Into<String>) {
        self.close_reason.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert_with(|| (code, reason.into()));
    }

    /// Closes the connection at once with a reason; what is queued is lost.
    pub(crate) fn close_now(&self, code: CloseCode, reason: &str) {
        close(&self.connection, code, &reason);
        self.outbox.close();
    }

    /// Whether the connection was closed because the other side read nothing for too long.
    fn has_stalled(&self) -> bool {
        self.has_stalled.load(Ordering::Acquire)
    }

    fn is_closing(&self) -> bool {
        self.close_reason.lock().unwrap_or_else(PoisonError::into_inner).is_some()
    }

    async fn write_all(&self, stream: &mut SendStream, mut batch: &mut [Bytes]) -> Written {
        let mut last_progress = Instant::now();
        let mut check_at = last_progress + CLOSE_TIMEOUT;
        while !batch.is_empty() {
            match timeout_at(check_at, stream.write_chunks(batch)).await {
                Ok(Ok(written)) => {
                    batch = &mut batch[written.chunks..];
                    last_progress = Instant::now();
                    // While closing, partial progress does not extend the deadline.
                    if !self.is_closing() {
                        check_at = last_progress + CLOSE_TIMEOUT;
                    }
                }
                Ok(Err(_)) => return Written::Lost,
                Err(_) if self.is_closing() => return Written::TooSlow,
                Err(_) if self.stall.is_some_and(|stall| last_progress.elapsed() >= stall) => {
                    self.has_stalled.store(true, Ordering::Release);
                    self.set_close_reason(CloseCode::TooSlow, "you do not read what is sent to you");
                    return Written::TooSlow;
                }
                Err(_) => check_at += CLOSE_TIMEOUT,
            }
        }
        Written::All
    }

    /// Writes what is queued until the connection or the queue ends. If the queue ends, this closes the connection.
    pub(crate) async fn write(self: Arc<Self>, mut stream: SendStream) {
        let mut batch = Vec::new();
        while self.outbox.take(&mut batch).await == Next::Write {
            match self.write_all(&mut stream, &mut batch).await {
                Written::All => batch.clear(),
                Written::Lost | Written::TooSlow => break,
            }
        }
        // (If the connection is already closed, the stream must not be finished: quinn would then hold back its closing
        // message until the network has room for the end of the stream as well, and no room is made any more.)
        let open = self.connection.close_reason().is_none();
        if open && batch.is_empty() && stream.finish().is_ok() {
            // Both outcomes are fine: everything arrived, or there was enough time for it.
            let _ = timeout(CLOSE_TIMEOUT, stream.stopped()).await;
        }
        let close_reason = self.close_reason.lock().unwrap_or_else(PoisonError::into_inner).take();
        let (code, reason) = close_reason.unwrap_or((CloseCode::Requested, "finished".to_owned()));
        close(&self.connection, code, &reason);
    }
}

enum Written {
    All,
    /// The connection is lost, or the other side wants nothing more to be sent.
    Lost,
    /// The other side does not read the rest.
    TooSlow,
}

/// Opens the stream, on the dialling side. Once this succeeds, the other side has accepted this node.
pub(crate) async fn open(connection: &Connection) -> Result<(SendStream, RecvStream), Closed> {
    let (mut send, mut receive) = connection.open_bi().await?;
    send.write_all(&OPENING).await.map_err(write_error)?;
    expect_opening(&mut receive).await?;
    Ok((send, receive))
}

/// Takes the stream that the other side opened, on the accepting side, and confirms that the other side is accepted.
pub(crate) async fn accept(connection: &Connection) -> Result<(SendStream, RecvStream), Closed> {
    let (mut send, mut receive) = connection.accept_bi().await?;
    expect_opening(&mut receive).await?;
    send.write_all(&OPENING).await.map_err(write_error)?;
    Ok((send, receive))
}

async fn expect_opening(stream: &mut RecvStream) -> Result<(), Closed> {
    let mut opening = [0xff; OPENING.len()];
    match stream.read_exact(&mut opening).await {
        Ok(()) if opening == OPENING => Ok(()),
        Ok(()) => Err(Closed {
            code: Some(CloseCode::BadFrame),
            reason: format!("the stream begins with {opening:02x?}, not with an empty frame"),
        }),
        Err(ReadExactError::ReadError(ReadError::ConnectionLost(error))) => Err(error.into()),
        Err(error) => Err(Closed::because(error.to_string())),
    }
}

fn write_error(error: WriteError) -> Closed {
    match error {
        WriteError::ConnectionLost(error) => error.into(),
        other => Closed::because(other.to_string()),
    }
}

/// Why a stream yields no more frames.
#[derive(Debug)]
pub(crate) enum ReadEnd {
    /// The other side has finished its stream; its reason will follow.
    Finished,
    /// The connection is gone.
    Lost(ConnectionError),
    /// The other side announced a frame over the limit.
    TooLarge(FrameTooLarge),
}

/// Reads frames from a stream.
#[derive(Debug)]
pub(crate) struct FrameReader {
    stream: RecvStream,
    decoder: Decoder,
    chunks: Vec<Bytes>,
}

impl FrameReader {
    pub(crate) fn new(stream: RecvStream, first_frame: usize, max_frame: usize) -> Self {
        Self { stream, decoder: Decoder::new(first_frame, max_frame), chunks: vec![Bytes::new(); CHUNKS] }
    }

    /// Waits for data and appends the frames that it completes, if any. Dropping the future loses nothing.
    pub(crate) async fn read(&mut self, frames: &mut Vec<Bytes>) -> Result<(), ReadEnd> {
        let count = match self.stream.read_chunks(&mut self.chunks).await {
            Ok(Some(count)) => count,
            Ok(None) | Err(ReadError::Reset(_) | ReadError::ClosedStream) => return Err(ReadEnd::Finished),
            Err(ReadError::ConnectionLost(error)) => return Err(ReadEnd::Lost(error)),
            Err(ReadError::IllegalOrderedRead | ReadError::ZeroRttRejected) => {
                unreachable!("this stream is read in order only, and 0-RTT is never used")
            }
        };
        for chunk in &mut self.chunks[..count] {
            self.decoder.push(std::mem::take(chunk), frames).map_err(ReadEnd::TooLarge)?;
        }
        Ok(())
    }
}

/// Runs a connection that is up; the accepting and the dialling side of a node both use it.
pub(crate) struct Session<'a> {
    pub(crate) inbox: &'a Inbox,
    pub(crate) counters: &'a Counters,
    pub(crate) source: Source,
    /// The longest first frame; the field below limits all later ones.
    pub(crate) first_frame: usize,
    pub(crate) max_frame: usize,
}

impl Session<'_> {
    /// Announces the connection, moves frames until it ends, and announces the end. Returns why it ended, or [`ReceiverDropped`]
    /// if the event receiver has gone.
    pub(crate) async fn run(
        &self,
        link: &Arc<Link>,
        (send, receive): (SendStream, RecvStream),
        up: Event,
        down: Event,
    ) -> Result<Closed, ReceiverDropped> {
        self.inbox.push(self.source, up).await.inspect_err(|ReceiverDropped| close_for_shutdown(link))?;
        let writer = tokio::spawn(link.clone().write(send));
        let closed = tokio::select! {
            closed = self.read(link, receive) => closed,
            // This branch ends only if the event receiver has gone. If the connection ends, the other branch says why.
            Err(ReceiverDropped) = self.read_bulk(link) => Err(ReceiverDropped),
        };
        link.outbox.close();
        writer.abort();
        self.counters.clients_too_slow.add(usize::from(link.has_stalled()));
        self.inbox.push(self.source, down).await?;
        closed
    }

    /// Receives large frames, which come on streams of their own, one after the other.
    async fn read_bulk(&self, link: &Link) -> Result<(), ReceiverDropped> {
        while let Ok(mut stream) = link.connection.accept_uni().await {
            match stream.read_to_end(self.max_frame).await {
                Ok(frame) => {
                    self.counters.frames_in.add(1);
                    self.counters.bytes_in.add(frame.len());
                    self.inbox
                        .push_frames(self.source, &mut vec![Bytes::from(frame)])
                        .await
                        .inspect_err(|ReceiverDropped| close_for_shutdown(link))?;
                }
                Err(error) => {
                    self.counters.bad_frames.add(1);
                    tracing::debug!(%error, "a large frame was not taken");
                }
            }
        }
        std::future::pending().await
    }

    async fn read(&self, link: &Link, receive: RecvStream) -> Result<Closed, ReceiverDropped> {
        let mut reader = FrameReader::new(receive, self.first_frame, self.max_frame);
        let mut frames = Vec::new();
        loop {
            let end = reader.read(&mut frames).await;
            if link.is_closing() {
                frames.clear();
            }
            if !frames.is_empty() {
                self.counters.frames_in.add(frames.len());
                self.counters.bytes_in.add(frames.iter().map(Bytes::len).sum());
                self.inbox
                    .push_frames(self.source, &mut frames)
                    .await
                    .inspect_err(|ReceiverDropped| close_for_shutdown(link))?;
            }
            match end {
                Ok(()) => {}
                Err(ReadEnd::Lost(error)) => return Ok(error.into()),
                Err(ReadEnd::Finished) => return Ok(await_close_reason(&link.connection).await),
                Err(ReadEnd::TooLarge(error)) => {
                    self.counters.bad_frames.add(1);
                    link.close_now(CloseCode::BadFrame, &error.to_string());
                    return Ok(Closed::because(error.to_string()));
                }
            }
        }
    }
}

fn close_for_shutdown(link: &Link) {
    link.close_now(CloseCode::Shutdown, "this node is stopping");
}

/// Waits for the other side's reason after it has finished its stream.
pub(crate) async fn await_close_reason(connection: &Connection) -> Closed {
    if let Ok(error) = timeout(CLOSE_TIMEOUT, connection.closed()).await {
        return error.into();
    }
    close(connection, CloseCode::Requested, &"finished");
    Closed::ended_by_peer()
}
