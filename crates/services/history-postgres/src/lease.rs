//! The right to write. Safety rests on the epoch that each transaction checks; the server's clock only decides when a takeover is allowed.

use crate::pool::Pool;
use crate::statement::{Record, Statement, only, sql};
use history::{DatabaseError, DatabaseFault};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// One process's claim to the lease.
#[derive(Debug)]
pub struct Lease {
    pool: Pool,
    /// A random number. The last holder need not wait for its own lease to expire.
    process: u64,
    held: Mutex<Result<Held, DatabaseError>>,
}

#[derive(Clone, Copy, Debug)]
struct Held {
    epoch: u64,
    /// The database has acknowledged this many writes.
    writes: u64,
}

impl Held {
    fn bind(self, text: &'static str) -> Statement {
        sql(text).number(self.epoch).number(self.writes)
    }
}

impl Lease {
    pub(crate) fn new(pool: Pool, process: u64) -> Self {
        Self { pool, process, held: Mutex::new(Err(DatabaseFault::Fenced.because("this process stands by"))) }
    }

    /// Takes the lease, unless another process has renewed it within `term`. `epoch` is random, so a restored database repeats none.
    pub fn acquire(&self, epoch: u64, term: Duration) -> Result<bool, DatabaseError> {
        let acquire =
            sql("SELECT icefarm_store.acquire_lease($1, $2, $3, $4) AS writes").number(epoch).number(self.process);
        let acquire =
            acquire.number(std::process::id().into()).bind(i64::try_from(term.as_millis()).unwrap_or(i64::MAX));
        let Some(writes) = only(self.pool.query(acquire)?)?.get::<Option<i64>>("writes")? else { return Ok(false) };

        *self.held() = Ok(Held { epoch, writes: writes.cast_unsigned() });
        Ok(true)
    }

    /// Fails if another process has taken over, or the database has lost a write. `obstacle` is why the holder is not up to date.
    pub fn renew(&self, obstacle: Option<String>) -> Result<(), DatabaseError> {
        let held = self.held().clone()?;
        let renew = sql("UPDATE icefarm_store.lease SET renewed_at = now(), obstacle = $2 WHERE epoch = $1");
        self.pool.query(renew.number(held.epoch).bind(obstacle))?;
        self.pool.query(held.bind("SELECT icefarm_store.check_lease($1, $2)")).map(drop)
    }

    /// The obstacle in the last renewal of any holder.
    pub fn obstacle(&self) -> Result<Option<String>, DatabaseError> {
        only(self.pool.query(sql("SELECT obstacle FROM icefarm_store.lease"))?)?.get("obstacle")
    }

    /// Lets another process take over at once.
    pub fn release(&self) -> Result<(), DatabaseError> {
        let release =
            sql("UPDATE icefarm_store.lease SET process = NULL, address = NULL, pid = NULL WHERE process = $1");
        self.pool.query(release.number(self.process)).map(drop)
    }

    /// Reads what this holder has written, and nothing of a successor's.
    pub(crate) fn read(&self, query: Statement) -> Result<Vec<Record>, DatabaseError> {
        let check = self.held().clone()?.bind("SELECT icefarm_store.check_lease($1, $2)");
        self.pool.snapshot([check, query]).map(|[_, records]| records)
    }

    /// Runs a transaction on which no later one builds.
    pub(crate) fn fenced(&self, mut statements: Vec<Statement>) -> Result<Vec<Record>, DatabaseError> {
        statements.insert(0, self.held().clone()?.bind("SELECT icefarm_store.fence($1, $2)"));
        self.pool.transaction(statements)
    }

    /// Runs the writing thread's next transaction. The outcome of a failed one is unknown, so the lease must then be acquired again.
    pub(crate) fn write(&self, mut statements: Vec<Statement>) -> Result<Vec<Record>, DatabaseError> {
        let held = self.held().clone()?;
        statements.insert(0, sql("UPDATE icefarm_store.feed SET writes = writes + 1"));

        let result = self.fenced(statements);
        *self.held() = result.as_ref().map(|_| Held { writes: held.writes + 1, ..held }).map_err(DatabaseError::clone);
        result
    }

    fn held(&self) -> MutexGuard<'_, Result<Held, DatabaseError>> {
        self.held.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
