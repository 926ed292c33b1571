//! A viewer's bounded queue of outgoing frames.

use bytes::Bytes;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::Instant;

/// A single frame may be larger, and is then queued alone.
const MAX_BYTES: usize = 128 << 10;
/// Held frames of this size are worth a message.
const MAX_HELD_BYTES: usize = 4 << 10;

/// The hub puts frames in, and the viewer's session takes them out.
#[derive(Debug, Default)]
pub struct Mailbox {
    state: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    frames: Vec<Bytes>,
    bytes: usize,
    /// Whether the frames need a message. Until then they are *held*.
    is_due: bool,
    /// Whether a frame has found no room.
    behind: bool,
    /// When the oldest change in these frames reached the gateway.
    since: Option<Instant>,
    closed: bool,
    is_displaced: bool,
    waker: Option<Waker>,
}

impl Inner {
    fn release(&mut self, wakers: &mut Vec<Waker>) {
        self.is_due = true;
        wakers.extend(self.waker.take());
    }
}

/// The frames of one message to a viewer.
#[derive(Debug, Default)]
pub struct Delivery {
    /// The frames of the next bulk message.
    pub frames: Vec<Bytes>,
    /// Whether the hub must be told that there is room again.
    pub behind: bool,
    /// When the oldest change in these frames reached the gateway.
    pub since: Option<Instant>,
}

impl Mailbox {
    /// Adds a frame. Returns `false` if there is no room; then the viewer is behind until it has emptied the mailbox.
    ///
    /// The session's waker goes to `wakers`. The hub wakes it after the last frame, so that all leave in one message.
    pub(super) fn put(&self, frame: &Bytes, since: Option<Instant>, wakers: &mut Vec<Waker>) -> bool {
        let mut state = self.lock();
        state.release(wakers);
        if state.bytes > 0 && state.bytes + frame.len() > MAX_BYTES {
            state.behind = true;
            return false;
        }
        state.bytes += frame.len();
        state.frames.push(frame.clone());
        state.since = [state.since, since].into_iter().flatten().min();
        true
    }

    /// Adds a frame that leaves with the next message, and returns how many were there before it. `None` if it is too large to be held.
    pub(super) fn hold(&self, frame: &Bytes) -> Option<usize> {
        let mut state = self.lock();
        if state.bytes + frame.len() > MAX_HELD_BYTES {
            return None;
        }
        state.bytes += frame.len();
        state.frames.push(frame.clone());
        Some(state.frames.len() - 1)
    }

    /// Lets the held frames leave. Returns whether there are any.
    pub(super) fn release(&self, wakers: &mut Vec<Waker>) -> bool {
        let mut state = self.lock();
        let has_frames = !state.frames.is_empty();
        if has_frames {
            state.release(wakers);
        }
        has_frames
    }

    /// The mailbox will be closed because its viewer must give way to others.
    pub(super) fn displace(&self) {
        self.lock().is_displaced = true;
    }

    /// Whether the hub has dropped the viewer to make room for others.
    pub fn is_displaced(&self) -> bool {
        self.lock().is_displaced
    }

    pub(super) fn close(&self) {
        let mut state = self.lock();
        state.closed = true;
        if let Some(waker) = state.waker.take() {
            waker.wake();
        }
    }

    /// Takes all frames, if they are due or the session `is_writing` anyway; `None` once the mailbox is closed.
    pub fn poll_take(&self, cx: &mut Context<'_>, is_writing: bool) -> Poll<Option<Delivery>> {
        let mut state = self.lock();
        if !state.frames.is_empty() && (state.is_due || is_writing) {
            let (frames, behind) = (std::mem::take(&mut state.frames), std::mem::take(&mut state.behind));
            state.bytes = 0;
            state.is_due = false;
            return Poll::Ready(Some(Delivery { frames, behind, since: state.since.take() }));
        }
        if state.closed {
            return Poll::Ready(None);
        }

        state.waker.get_or_insert_with(|| cx.waker().clone()).clone_from(cx.waker());
        Poll::Pending
    }

    #[cfg(test)]
    pub(crate) async fn take(&self) -> Option<Delivery> {
        std::future::poll_fn(|cx| self.poll_take(cx, false)).await
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_viewer_that_takes_nothing_is_sent_a_bounded_amount_until_it_does() {
        let mailbox = Mailbox::default();
        let frame = Bytes::from(vec![0; MAX_BYTES / 4]);
        let put = |count: usize| (0..count).filter(|_| mailbox.put(&frame, None, &mut Vec::new())).count();
        assert_eq!(put(6), 4);
        let delivery = mailbox.take().await.unwrap();
        assert_eq!((delivery.frames.len(), delivery.behind), (4, true));
        assert_eq!(put(1), 1);
        assert!(!mailbox.take().await.unwrap().behind, "nothing was held back");
        mailbox.close();
        assert!(mailbox.take().await.is_none());
    }

    #[tokio::test]
    async fn a_frame_that_is_too_large_goes_alone() {
        let mailbox = Mailbox::default();
        let large = Bytes::from(vec![0; 2 * MAX_BYTES]);
        assert!(
            mailbox.put(&large, None, &mut Vec::new())
                && !mailbox.put(&Bytes::from_static(b"x"), None, &mut Vec::new())
        );
        assert_eq!(mailbox.take().await.unwrap().frames, [large]);
    }

    #[tokio::test]
    async fn a_delivery_carries_the_time_of_its_oldest_change() {
        let (mailbox, frame) = (Mailbox::default(), Bytes::from_static(b"x"));
        let early = Instant::now();
        let late = early + std::time::Duration::from_millis(5);
        for since in [Some(late), None, Some(early)] {
            mailbox.put(&frame, since, &mut Vec::new());
        }
        assert_eq!(mailbox.take().await.unwrap().since, Some(early));
        mailbox.put(&frame, None, &mut Vec::new());
        assert_eq!(mailbox.take().await.unwrap().since, None);
    }
}
