//! Runs statements for blocking callers, on pooled connections that a thread of their own drives.

use crate::statement::{Record, Statement, script};
use crate::url::DatabaseUrl;
use deadpool_postgres::{Client, Manager, PoolError};
use futures_util::future::join_all;
use history::{DatabaseError, DatabaseFault};
use std::error::Error;
use std::sync::mpsc::sync_channel;
use std::time::Duration;
use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;
use tokio::time::timeout;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::ToSql;
use tokio_postgres_rustls::MakeRustlsConnect;

/// More than the service has threads that call, so a renewal of the lease waits for no query.
const MAX_CONNECTIONS: usize = 12;
/// The driver sends a query when it is first polled, and `join_all` polls up to this many futures in their order.
const PIPELINE: usize = 30;
/// For all hosts of the URL, with the handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// For a statement with a small result.
const QUICK: Duration = Duration::from_secs(5);
/// For each statement of a transaction, and for a large result.
const SLOW: Duration = Duration::from_mins(1);

/// Plans are cached while the tables are still small, and must suit large ones too. The fence relies on a new snapshot for each command.
/// A query that has timed out ends when the server checks its connection, which not every platform can.
const SESSION_SETTINGS: &str = "
    SET jit = off;
    SET enable_seqscan = off;
    SET client_min_messages = error;
    SET default_transaction_isolation = 'read committed';
    SET statement_timeout = '1min';
    SET idle_in_transaction_session_timeout = '1min';
    DO 'BEGIN SET client_connection_check_interval = 1000; EXCEPTION WHEN invalid_parameter_value THEN END';
    SELECT set_config(name, 'lz4', false) FROM pg_settings WHERE name = 'default_toast_compression' AND 'lz4' = ANY (enumvals)";

#[derive(Debug)]
pub(crate) struct Pool {
    connections: deadpool_postgres::Pool,
    runtime: Handle,
    /// The thread ends when this is dropped.
    _stop: oneshot::Sender<()>,
}

impl Pool {
    /// Connects only when a statement needs it.
    pub fn new(url: &DatabaseUrl) -> Result<Self, DatabaseError> {
        let tls = url.tls.client_config().map_err(|why| DatabaseFault::Misconfigured.because(why))?;
        let manager = Manager::new(url.config.clone(), MakeRustlsConnect::new(tls));
        let connections =
            deadpool_postgres::Pool::builder(manager).max_size(MAX_CONNECTIONS).build().map_err(unavailable)?;

        let driver = Builder::new_current_thread().enable_all().build().map_err(unavailable)?;
        let (runtime, (stop, stopped)) = (driver.handle().clone(), oneshot::channel());
        std::thread::Builder::new()
            .name("database".to_owned())
            .spawn(move || driver.block_on(stopped))
            .map_err(unavailable)?;
        Ok(Self { connections, runtime, _stop: stop })
    }

    /// Runs a statement with a small result.
    pub fn query(&self, statement: Statement) -> Result<Vec<Record>, DatabaseError> {
        Ok(self.run(vec![statement], QUICK)?.pop().unwrap_or_default())
    }

    /// Runs queries on one snapshot.
    pub fn snapshot<const N: usize>(&self, queries: [Statement; N]) -> Result<[Vec<Record>; N], DatabaseError> {
        let begin = script("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY");
        let mut results =
            self.run([begin].into_iter().chain(queries).chain([script("COMMIT")]).collect(), SLOW)?.into_iter();
        Ok(std::array::from_fn(|_| results.next().unwrap_or_default()))
    }

    /// Runs a transaction, and returns the rows of its last statement.
    pub fn transaction(&self, mut statements: Vec<Statement>) -> Result<Vec<Record>, DatabaseError> {
        statements.insert(0, script("BEGIN"));
        statements.push(script("COMMIT"));
        Ok(self.run(statements, SLOW)?.pop().unwrap_or_default())
    }

    /// The rows of each statement that is no script.
    fn run(&self, statements: Vec<Statement>, limit: Duration) -> Result<Vec<Vec<Record>>, DatabaseError> {
        let (connections, (done, result)) = (self.connections.clone(), sync_channel(1));
        self.runtime
            .spawn(async move { done.send(run_on_one_connection(&connections, statements, limit).await).is_ok() });
        result.recv().map_err(unavailable)?
    }
}

async fn run_on_one_connection(
    connections: &deadpool_postgres::Pool,
    mut statements: Vec<Statement>,
    limit: Duration,
) -> Result<Vec<Vec<Record>>, DatabaseError> {
    let client = match timeout(CONNECT_TIMEOUT, connections.get()).await.map_err(|_| silent(CONNECT_TIMEOUT))? {
        Err(PoolError::Backend(error)) => return Err(classify(&error)),
        client => client.map_err(unavailable)?,
    };
    if Client::metrics(&client).recycle_count == 0 {
        statements.insert(0, script(SESSION_SETTINGS));
    }

    let result = execute(&client, &statements, limit).await;
    if result.is_err() {
        // Closing rolls the transaction back. The idle connections may lead to a server that is gone, or no longer the primary.
        drop(Client::take(client));
        connections.retain(|_, _| false);
    }
    result
}

/// Consecutive statements with the same text are pipelined, so the round trips of a transaction do not grow with its rows.
async fn execute(
    client: &Client,
    statements: &[Statement],
    limit: Duration,
) -> Result<Vec<Vec<Record>>, DatabaseError> {
    let mut results = Vec::new();
    for group in statements.chunk_by(|a, b| a.text == b.text && !a.is_script).flat_map(|run| run.chunks(PIPELINE)) {
        let rows = timeout(limit, execute_group(client, group)).await.map_err(|_| silent(limit))?;
        results.extend(rows.map_err(|error| classify(&error))?);
    }
    Ok(results)
}

async fn execute_group(client: &Client, group: &[Statement]) -> Result<Vec<Vec<Record>>, tokio_postgres::Error> {
    if group[0].is_script {
        return client.batch_execute(group[0].text).await.map(|()| Vec::new());
    }

    let prepared = client.prepare_cached(group[0].text).await?;
    let mut queries = Vec::new();
    for statement in group {
        queries.push(async {
            let parameters: Vec<&(dyn ToSql + Sync)> = statement.parameters.iter().map(|it| &**it as _).collect();
            Ok(client.query(&prepared, &parameters).await?.into_iter().map(Record).collect())
        });
    }
    // The first error is the cause of the others.
    join_all(queries).await.into_iter().collect()
}

fn unavailable(cause: impl std::fmt::Display) -> DatabaseError {
    DatabaseFault::Unavailable.because(cause)
}

fn silent(limit: Duration) -> DatabaseError {
    unavailable(format_args!("no answer within {} s", limit.as_secs()))
}

fn classify(error: &tokio_postgres::Error) -> DatabaseError {
    if let Some(reported) = error.as_db_error() {
        // The classes are in appendix A of PostgreSQL's manual: authorization, database, schema, and access rules.
        let fault = match reported.code().code() {
            "IF001" => DatabaseFault::Fenced,
            code if code == SqlState::DISK_FULL.code() => DatabaseFault::Full,
            code if ["28", "3D", "3F", "42"].iter().any(|class| code.starts_with(class)) => {
                DatabaseFault::Misconfigured
            }
            _ => DatabaseFault::Unavailable,
        };
        return fault.because(reported.message());
    }

    // Besides I/O errors, the driver reports a missing password and a server without TLS. An error of rustls comes inside an I/O error.
    let Some(source) = error.source() else { return unavailable(error) };
    let is_tls = |io: &std::io::Error| io.get_ref().is_some_and(<dyn Error + Send + Sync>::is::<rustls::Error>);
    let is_lasting = source.downcast_ref().is_none_or(is_tls);
    if is_lasting { DatabaseFault::Misconfigured } else { DatabaseFault::Unavailable }
        .because(format_args!("{error}: {source}"))
}
