//! Lets a task skip the sources that have not woken it. With thousands of sessions, every poll of an idle source misses the CPU's cache.

use futures_util::task::{ArcWake, AtomicWaker, waker_ref};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};

/// Set while a poll of its source may make progress.
pub struct WakeFlag(Arc<Shared>);

struct Shared {
    is_set: AtomicBool,
    task: AtomicWaker,
}

impl ArcWake for Shared {
    fn wake_by_ref(this: &Arc<Self>) {
        this.is_set.store(true, Ordering::Release);
        this.task.wake();
    }
}

impl Default for WakeFlag {
    fn default() -> Self {
        Self(Arc::new(Shared { is_set: AtomicBool::new(true), task: AtomicWaker::new() }))
    }
}

impl WakeFlag {
    /// For the task itself, after it has changed the source.
    pub fn set(&self) {
        self.0.is_set.store(true, Ordering::Release);
    }

    pub fn poll<T>(&self, cx: &Context<'_>, source: impl FnOnce(&mut Context<'_>) -> Poll<T>) -> Poll<T> {
        self.0.task.register(cx.waker());
        if !self.0.is_set.swap(false, Ordering::AcqRel) {
            return Poll::Pending;
        }

        let output = ready!(source(&mut Context::from_waker(&waker_ref(&self.0))));
        self.set();
        Poll::Ready(output)
    }
}
