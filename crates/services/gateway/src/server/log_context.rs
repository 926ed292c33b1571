//! The request that the current task works for, so that the log can name it in every line.
//!
//! This is a task-local value and no `tracing` span, whose fields would be formatted for every request. Few requests log anything.

use std::sync::Arc;
use tokio::task::futures::TaskLocalFuture;

tokio::task_local! {
    static CURRENT: Option<LogContext>;
}

/// The ids of a request.
#[derive(Clone, Debug)]
pub struct LogContext {
    /// As in the response's `X-Request-Id`, or the id of a message on a socket.
    pub request_id: Arc<str>,
    /// From the header `traceparent`.
    pub trace_id: Option<Arc<str>>,
}

impl LogContext {
    /// `None` outside a request.
    pub fn current() -> Option<Self> {
        CURRENT.try_with(Option::clone).ok().flatten()
    }

    /// Another request in the current trace.
    pub(crate) fn nested(request_id: &str) -> Self {
        Self { request_id: request_id.into(), trace_id: Self::current().and_then(|outer| outer.trace_id) }
    }

    /// Passes the current request on to `work`, which will be spawned.
    pub(crate) fn inherit<F: Future>(work: F) -> TaskLocalFuture<Option<Self>, F> {
        CURRENT.scope(Self::current(), work)
    }

    pub(crate) fn scope<F: Future>(self, work: F) -> TaskLocalFuture<Option<Self>, F> {
        CURRENT.scope(Some(self), work)
    }

    pub(crate) fn sync_scope<T>(self, work: impl FnOnce() -> T) -> T {
        CURRENT.sync_scope(Some(self), work)
    }
}
