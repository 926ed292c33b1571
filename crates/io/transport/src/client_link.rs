//! Either end of a connection between a client and a node, over QUIC or within one process.

use crate::close::{CloseCode, Closed, close};
use crate::connection::{FrameReader, Link, ReadEnd, await_close_reason};
use crate::local_link::{LocalLink, LocalReader};
use crate::outbox::Refused;
use bytes::Bytes;
use std::sync::Arc;

/// The sending side. The methods are those of [`Link`].
#[derive(Clone, Debug)]
pub(crate) enum ClientLink {
    Quic(Arc<Link>),
    Local(LocalLink),
}

impl ClientLink {
    pub(crate) fn quic(&self) -> Option<&quinn::Connection> {
        if let Self::Quic(link) = self { Some(&link.connection) } else { None }
    }

    pub(crate) fn send(&self, frame: Bytes) -> Result<(), Refused> {
        match self {
            Self::Quic(link) => link.send(frame),
            Self::Local(link) => link.send(frame),
        }
    }

    pub(crate) fn backlog(&self) -> usize {
        match self {
            Self::Quic(link) => link.backlog(),
            Self::Local(link) => link.backlog(),
        }
    }

    pub(crate) fn close_gracefully(&self, code: CloseCode, reason: &str) {
        match self {
            Self::Quic(link) => link.close_gracefully(code, reason),
            Self::Local(link) => link.close(code, reason),
        }
    }

    pub(crate) fn close_now(&self, code: CloseCode, reason: &str) {
        match self {
            Self::Quic(link) => link.close_now(code, reason),
            Self::Local(link) => link.close(code, reason),
        }
    }
}

/// The client's receiving side.
#[derive(Debug)]
pub(crate) enum ClientReader {
    Quic(quinn::Connection, FrameReader),
    Local(LocalReader),
}

impl ClientReader {
    /// Waits for data and appends the frames that it completes, also if it then fails.
    pub(crate) async fn read(&mut self, frames: &mut Vec<Bytes>) -> Result<(), Closed> {
        match self {
            Self::Local(reader) => reader.read(frames).await,
            Self::Quic(connection, reader) => match reader.read(frames).await {
                Ok(()) => Ok(()),
                Err(ReadEnd::Lost(error)) => Err(error.into()),
                Err(ReadEnd::Finished) => Err(await_close_reason(connection).await),
                Err(ReadEnd::TooLarge(error)) => {
                    close(connection, CloseCode::BadFrame, &error);
                    Err(Closed::because(error.to_string()))
                }
            },
        }
    }
}
