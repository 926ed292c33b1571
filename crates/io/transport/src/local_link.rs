//! A connection within one process: a bounded queue in each direction, in place of a QUIC stream.

use crate::close::{CloseCode, Closed};
use crate::frame::Decoder;
use crate::outbox::{Next, Outbox, Refused};
use bytes::Bytes;
use std::sync::{Arc, OnceLock};

/// One direction.
#[derive(Debug)]
struct Pipe {
    queue: Outbox,
    /// Set if the sending end has closed the connection.
    closed: OnceLock<Closed>,
}

/// One end of the connection. Clones share it.
#[derive(Clone, Debug)]
pub(crate) struct LocalLink {
    outgoing: Arc<Pipe>,
    incoming: Arc<Pipe>,
}

impl LocalLink {
    /// The two ends, each of which sends through one of these queues.
    pub(crate) fn pair(queues: [Outbox; 2]) -> [Self; 2] {
        let [one, other] = queues.map(|queue| Arc::new(Pipe { queue, closed: OnceLock::new() }));
        [Self { outgoing: one.clone(), incoming: other.clone() }, Self { outgoing: other, incoming: one }]
    }

    pub(crate) fn send(&self, frame: Bytes) -> Result<(), Refused> {
        self.outgoing.queue.push(frame)
    }

    pub(crate) fn backlog(&self) -> usize {
        self.outgoing.queue.backlog()
    }

    /// The other end still reads what is queued, and then the reason. This end reads nothing more.
    pub(crate) fn close(&self, code: CloseCode, reason: &str) {
        self.outgoing.closed.get_or_init(|| Closed::by_peer(Some(code), reason));
        self.outgoing.queue.close();
        self.incoming.queue.close();
    }
}

/// The only reader of one end.
#[derive(Debug)]
pub(crate) struct LocalReader {
    link: LocalLink,
    decoder: Decoder,
    chunks: Vec<Bytes>,
}

impl LocalReader {
    pub(crate) fn new(link: LocalLink, decoder: Decoder) -> Self {
        Self { link, decoder, chunks: Vec::new() }
    }

    /// Waits for data and appends the frames that it completes, if any. Dropping the future loses nothing.
    pub(crate) async fn read(&mut self, frames: &mut Vec<Bytes>) -> Result<(), Closed> {
        let LocalLink { outgoing, incoming } = &self.link;
        if incoming.queue.take(&mut self.chunks).await == Next::Finish || outgoing.closed.get().is_some() {
            return Err(incoming.closed.get().cloned().unwrap_or_else(Closed::locally));
        }

        self.chunks.drain(..).try_for_each(|chunk| self.decoder.push(chunk, frames)).map_err(|error| {
            self.link.close(CloseCode::BadFrame, &error.to_string());
            Closed::because(error.to_string())
        })
    }
}
