//! The process, and the request that the current task works for, so that the log can name them in every line.
//!
//! The request is a task-local value and no `tracing` span, whose fields would be formatted for every request. Few requests log anything.

use std::sync::{Arc, PoisonError, RwLock};
use tokio::task::futures::TaskLocalFuture;

tokio::task_local! {
    static CURRENT: Option<LogContext>;
}

/// It is global, like the log.
static PROCESS: RwLock<Option<String>> = RwLock::new(None);

/// Names this process in all later lines. A process may first give its kind, and its own name once it knows that.
pub fn name_process(name: &str) {
    *PROCESS.write().unwrap_or_else(PoisonError::into_inner) = Some(name.to_owned());
}

/// The last name given to [`name_process`], or else the program's.
pub fn process_name() -> String {
    let name = PROCESS.read().unwrap_or_else(PoisonError::into_inner);
    name.as_deref().unwrap_or("icefarm").to_owned()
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
