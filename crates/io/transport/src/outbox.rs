//! The bounded send queue of one stream.
//!
//! Frames are laid out for the wire as they come in. Small ones are copied into one buffer, one behind the other, so
//! that a thousand of them cost one write and no allocation each; large ones are passed on as they are. Nothing here
//! waits for a buffer to fill: the writer takes what is there whenever the stream has room, so batches grow under load
//! by themselves.
//!
//! Invariant: at most `limit` bytes wait here, prefixes included, and one *oversized* frame; a frame that would exceed the limit is
//! refused as a whole.

use crate::frame::PREFIX;
use bytes::{BufMut, Bytes, BytesMut};
use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

/// Frames of at least this many bytes are not copied.
const COPY_THRESHOLD: usize = 4 << 10;
/// Small frames are gathered into buffers of this many bytes.
const BUFFER_BYTES: usize = 32 << 10;
/// A writer takes about this many bytes at a time.
const WRITE_BATCH_BYTES: usize = 64 << 10;

/// Why a frame was not taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refused {
    /// The queue is full.
    Full,
    /// The stream has ended, or is about to end.
    Closed,
    /// The frame is longer than the other side accepts, or is a second oversized one.
    TooLarge,
}

/// What the writer must do next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Next {
    /// Write what was taken.
    Write,
    /// Everything is written, and nothing will follow.
    Finish,
}

#[derive(Debug)]
pub(crate) struct Outbox {
    queue: Mutex<Queue>,
    ready: Notify,
    limit: usize,
    max_frame: usize,
    max_oversized: usize,
}

#[derive(Debug, Default)]
struct Queue {
    frozen: VecDeque<Bytes>,
    open: BytesMut,
    bytes: usize,
    /// The length of the oversized frame among these bytes, or 0.
    oversized: usize,
    closed: bool,
}

impl Outbox {
    pub(crate) fn new(limit: usize, max_frame: usize) -> Self {
        Self { queue: Mutex::default(), ready: Notify::new(), limit, max_frame, max_oversized: max_frame }
    }

    /// Also takes one frame at a time of up to this length, which does not count against the limit.
    pub(crate) fn with_oversized(self, max_oversized: usize) -> Self {
        Self { max_oversized: max_oversized.max(self.max_frame), ..self }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.lock().bytes
    }

    /// The bytes that count against the limit.
    pub(crate) fn backlog(&self) -> usize {
        let queue = self.lock();
        queue.bytes - queue.oversized
    }

    /// Queues a frame, or returns why not. Never waits.
    pub(crate) fn push(&self, frame: Bytes) -> Result<(), Refused> {
        let len = u32::try_from(frame.len()).map_err(|_| Refused::TooLarge)?;
        let mut queue = self.lock();
        if queue.closed {
            return Err(Refused::Closed);
        }

        if frame.len() > self.max_frame {
            if frame.len() > self.max_oversized || queue.oversized > 0 {
                return Err(Refused::TooLarge);
            }
            queue.oversized = frame.len();
        } else if queue.bytes - queue.oversized + PREFIX + frame.len() > self.limit {
            return Err(Refused::Full);
        }

        let was_empty = queue.bytes == 0;
        queue.append(len, frame);
        drop(queue);
        if was_empty {
            self.ready.notify_one();
        }
        Ok(())
    }

    /// Closes the queue to new frames; the writer still gets those that are in it.
    pub(crate) fn close(&self) {
        self.lock().closed = true;
        self.ready.notify_one();
    }

    /// Waits until there is something to write, and moves some of it to `batch`. There may be only one writer.
    pub(crate) async fn take(&self, batch: &mut Vec<Bytes>) -> Next {
        loop {
            {
                let mut queue = self.lock();
                if queue.bytes > 0 {
                    queue.take(batch);
                    return Next::Write;
                }
                if queue.closed {
                    return Next::Finish;
                }
            }
            self.ready.notified().await;
        }
    }

    fn lock(&self) -> MutexGuard<'_, Queue> {
        // Nothing panics while the lock is held; if something did, the queue would still be in order.
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Queue {
    fn append(&mut self, len: u32, frame: Bytes) {
        self.bytes += PREFIX + frame.len();
        let copied = if frame.len() < COPY_THRESHOLD { PREFIX + frame.len() } else { PREFIX };
        if self.open.capacity() - self.open.len() < copied {
            self.freeze_open();
            // This reuses the old buffer if everything in it has been acknowledged.
            self.open.reserve(BUFFER_BYTES.max(copied));
        }
        self.open.put_u32_le(len);
        if frame.len() < COPY_THRESHOLD {
            self.open.put_slice(&frame);
        } else {
            self.freeze_open();
            self.frozen.push_back(frame);
        }
    }

    fn freeze_open(&mut self) {
        if !self.open.is_empty() {
            self.frozen.push_back(self.open.split().freeze());
        }
    }

    fn take(&mut self, batch: &mut Vec<Bytes>) {
        self.freeze_open();
        let mut taken = 0;
        while taken < WRITE_BATCH_BYTES {
            let Some(chunk) = self.frozen.pop_front() else { break };
            taken += chunk.len();
            if chunk.len() == self.oversized {
                self.oversized = 0;
            }
            batch.push(chunk);
        }
        self.bytes -= taken;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::frame::Decoder;

    #[tokio::test]
    async fn frames_come_out_in_order_and_laid_out_for_the_wire() {
        let outbox = Outbox::new(1 << 20, 1 << 20);
        let frames: Vec<Bytes> =
            (0..200_usize).map(|i| Bytes::from(vec![u8::try_from(i).unwrap(); (i * 97) % 9_000])).collect();
        let mut decoder = Decoder::new(1 << 20, 1 << 20);
        let mut got = Vec::new();
        for frame in &frames {
            while outbox.push(frame.clone()).is_err() {
                drain(&outbox, &mut decoder, &mut got).await;
            }
        }
        outbox.close();
        while drain(&outbox, &mut decoder, &mut got).await == Next::Write {}
        assert_eq!(got, frames);
    }

    #[test]
    fn a_full_queue_refuses_and_stays_as_it_was() {
        let outbox = Outbox::new(100, 64);
        assert_eq!(outbox.push(Bytes::from(vec![0; 60])), Ok(()));
        assert_eq!(outbox.push(Bytes::from(vec![0; 60])), Err(Refused::Full));
        assert_eq!(outbox.push(Bytes::from(vec![0; 65])), Err(Refused::TooLarge));
        assert_eq!(outbox.push(Bytes::from(vec![0; 32])), Ok(()));
        assert_eq!(outbox.lock().bytes, 100);
        outbox.close();
        assert_eq!(outbox.push(Bytes::new()), Err(Refused::Closed));
    }

    #[tokio::test]
    async fn one_oversized_frame_at_a_time_passes_beside_the_limit() {
        let outbox = Outbox::new(100, 64).with_oversized(100_000);
        let large = Bytes::from(vec![1; 100_000]);
        let small = Bytes::from(vec![2; 60]);
        assert_eq!(outbox.push(Bytes::from(vec![0; 100_001])), Err(Refused::TooLarge));
        assert_eq!(outbox.push(large.clone()), Ok(()));
        assert_eq!(outbox.push(large.clone()), Err(Refused::TooLarge));
        assert_eq!(outbox.push(small.clone()), Ok(()));

        let mut decoder = Decoder::new(100_000, 100_000);
        let mut got = Vec::new();
        drain(&outbox, &mut decoder, &mut got).await;
        assert_eq!(outbox.push(large.clone()), Ok(()));
        drain(&outbox, &mut decoder, &mut got).await;
        assert_eq!(got, [large.clone(), small, large]);
    }

    async fn drain(outbox: &Outbox, decoder: &mut Decoder, got: &mut Vec<Bytes>) -> Next {
        let mut batch = Vec::new();
        let next = outbox.take(&mut batch).await;
        for chunk in batch {
            decoder.push(chunk, got).unwrap();
        }
        next
    }
}
