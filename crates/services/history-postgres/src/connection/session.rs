//! Runs statements on one connection.
//!
//! A pooler may run each transaction in another session of the server, which other clients use too. Behind one, settings therefore
//! last for a transaction, and no statement is prepared.

use super::faults::{classify, unavailable};
use super::pooler::is_pooled;
use crate::statement::{Parameter, Record, Statement};
use deadpool_postgres::ClientWrapper;
use futures_util::future::join_all;
use history::DatabaseError;
use std::time::Duration;
use tokio::time::timeout;
use tokio_postgres::{Error, Row};

/// The driver sends a query when it is first polled, and `join_all` polls up to this many futures in their order.
const PIPELINE: usize = 30;
/// For a statement with a small result.
const QUICK: Duration = Duration::from_secs(5);
/// For each statement of a transaction, and for a large result.
const SLOW: Duration = Duration::from_mins(1);

/// Plans are cached while the tables are still small, and must suit large ones too. The fence relies on a new snapshot for each command.
/// A query that has timed out ends when the server checks its connection. Not every server can do that, or has LZ4.
fn settings(set: &'static str) -> String {
    format!(
        "{set} jit = off;
         {set} enable_seqscan = off;
         {set} client_min_messages = error;
         {set} default_transaction_isolation = 'read committed';
         {set} statement_timeout = '1min';
         {set} idle_in_transaction_session_timeout = '1min';
         DO 'BEGIN
             BEGIN {set} client_connection_check_interval = 1000; EXCEPTION WHEN invalid_parameter_value THEN END;
             BEGIN {set} default_toast_compression = lz4; EXCEPTION WHEN invalid_parameter_value THEN END;
         END'"
    )
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scope {
    /// One statement with a small result.
    Single,
    Snapshot,
    Transaction,
}

/// Statements that take effect together.
pub(crate) struct Batch {
    pub scope: Scope,
    pub statements: Vec<Statement>,
}

/// The rows of each statement that is no script.
pub(crate) type Outcome = Result<Vec<Vec<Record>>, DatabaseError>;

pub(super) struct Session {
    client: ClientWrapper,
    is_pooled: bool,
}

impl Session {
    pub async fn begin(client: ClientWrapper) -> Result<Self, Error> {
        let is_pooled = is_pooled(&client).await?;
        if !is_pooled {
            client.batch_execute(&settings("SET")).await?;
        }
        Ok(Self { client, is_pooled })
    }

    pub fn is_pooled(&self) -> bool {
        self.is_pooled
    }

    pub fn is_closed(&self) -> bool {
        self.client.is_closed()
    }

    /// After an error, the session must be dropped, which rolls the transaction back.
    pub async fn run(&self, batch: &Batch) -> Outcome {
        let limit = if batch.scope == Scope::Single { QUICK } else { SLOW };
        let begin = match batch.scope {
            Scope::Single if !self.is_pooled => return self.execute(&batch.statements, limit).await,
            Scope::Single | Scope::Transaction => "BEGIN ISOLATION LEVEL READ COMMITTED",
            Scope::Snapshot => "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY",
        };
        let begin = if self.is_pooled { &format!("{begin}; {}", settings("SET LOCAL")) } else { begin };

        self.within(limit, self.client.batch_execute(begin)).await?;
        let results = self.execute(&batch.statements, limit).await?;
        self.within(limit, self.client.batch_execute("COMMIT")).await?;
        Ok(results)
    }

    /// Consecutive statements with the same text are pipelined, so the round trips of a transaction do not grow with its rows.
    async fn execute(&self, statements: &[Statement], limit: Duration) -> Outcome {
        let mut results = Vec::new();
        for group in statements.chunk_by(|a, b| a.text == b.text && !a.is_script).flat_map(|run| run.chunks(PIPELINE)) {
            results.extend(self.within(limit, self.execute_group(group)).await?);
        }
        Ok(results)
    }

    async fn execute_group(&self, group: &[Statement]) -> Result<Vec<Vec<Record>>, Error> {
        if group[0].is_script {
            return self.client.batch_execute(group[0].text).await.map(|()| Vec::new());
        }

        let prepared = if self.is_pooled { None } else { Some(self.client.prepare_cached(group[0].text).await?) };
        let results = join_all(group.iter().map(|statement| self.query(statement, prepared.as_ref()))).await;
        // The first error is the cause of the others.
        results.into_iter().map(|rows| Ok(rows?.into_iter().map(Record).collect())).collect()
    }

    async fn query(
        &self,
        statement: &Statement,
        prepared: Option<&tokio_postgres::Statement>,
    ) -> Result<Vec<Row>, Error> {
        if let Some(prepared) = prepared {
            // With this, tests without a pooler check the types that are declared to one.
            debug_assert_eq!(
                statement.parameters.iter().map(Parameter::sql_type).collect::<Vec<_>>(),
                prepared.params()
            );

            let values: Vec<_> = statement.parameters.iter().map(Parameter::value).collect();
            self.client.query(prepared, &values).await
        } else {
            let typed: Vec<_> = statement.parameters.iter().map(|it| (it.value(), it.sql_type())).collect();
            self.client.query_typed(statement.text, &typed).await
        }
    }

    async fn within<T>(
        &self,
        limit: Duration,
        work: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, DatabaseError> {
        let from = if self.is_pooled { " from the pooler" } else { "" };
        let silent = |_| unavailable(format_args!("no answer{from} within {} s", limit.as_secs()));
        timeout(limit, work).await.map_err(silent)?.map_err(|error| classify(&error))
    }
}
