//! Runs statements for blocking callers, on connections that a thread of their own drives.

use crate::connection::{Batch, Dispatcher, Job, Outcome, Priority, Scope, unavailable};
use crate::statement::{Record, Statement};
use crate::url::DatabaseUrl;
use history::DatabaseError;
use std::sync::mpsc::sync_channel;
use std::time::Instant;
use tokio::runtime::Builder;
use tokio::sync::mpsc;

/// Far more than there are threads that call.
const MAX_SUBMITTED: usize = 1_024;

/// A handle to the connections. Their thread ends with the last one.
#[derive(Debug)]
pub(crate) struct Pool {
    jobs: mpsc::Sender<Job>,
    priority: Priority,
}

impl Pool {
    /// Connects only when a statement needs it.
    pub fn new(url: &DatabaseUrl) -> Result<Self, DatabaseError> {
        let dispatcher = Dispatcher::new(url.clone());
        let (jobs, submitted) = mpsc::channel(MAX_SUBMITTED);

        let runtime = Builder::new_current_thread().enable_all().build().map_err(unavailable)?;
        // As a task, the dispatcher is woken without a system call when a job ends.
        let task = runtime.spawn(dispatcher.run(submitted));
        let thread = std::thread::Builder::new().name("database".to_owned());
        thread.spawn(move || runtime.block_on(task)).map_err(unavailable)?;
        Ok(Self { jobs, priority: Priority::Query })
    }

    /// A handle whose statements go first when connections are short.
    pub fn for_holder(&self) -> Self {
        Self { jobs: self.jobs.clone(), priority: Priority::Holder }
    }

    /// Runs a statement with a small result.
    pub fn query(&self, statement: Statement) -> Result<Vec<Record>, DatabaseError> {
        Ok(self.run(Scope::Single, vec![statement])?.pop().unwrap_or_default())
    }

    /// Runs queries on one snapshot.
    pub fn snapshot<const N: usize>(&self, queries: [Statement; N]) -> Result<[Vec<Record>; N], DatabaseError> {
        let mut results = self.run(Scope::Snapshot, queries.into())?.into_iter();
        Ok(std::array::from_fn(|_| results.next().unwrap_or_default()))
    }

    /// Runs a transaction, and returns the rows of its last statement.
    pub fn transaction(&self, statements: Vec<Statement>) -> Result<Vec<Record>, DatabaseError> {
        Ok(self.run(Scope::Transaction, statements)?.pop().unwrap_or_default())
    }

    fn run(&self, scope: Scope, statements: Vec<Statement>) -> Outcome {
        let (reply, outcome) = sync_channel(1);
        let job = Job { batch: Batch { scope, statements }, priority: self.priority, submitted: Instant::now(), reply };
        self.jobs.try_send(job).map_err(unavailable)?;
        outcome.recv().map_err(unavailable)?
    }
}
