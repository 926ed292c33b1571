//! Checks the server, and brings the schema up to date. Each migration is one transaction, and a released one never changes.

use crate::pool::Pool;
use crate::statement::{only, script, sql};
use history::{DatabaseError, DatabaseFault};

/// Versions count from 1.
const MIGRATIONS: [&str; 2] = [include_str!("../migrations/1-store.sql"), include_str!("../migrations/2-views.sql")];
const OLDEST_SERVER: i32 = 15;

/// `IF NOT EXISTS` does not guard against a concurrent creation, so processes take a lock, whose key spells "icefarm".
const CREATE_LEDGER: &str = "
    SELECT pg_advisory_xact_lock(x'006963656661726d'::bigint);
    CREATE SCHEMA IF NOT EXISTS icefarm_store;
    CREATE TABLE IF NOT EXISTS icefarm_store.migrations (version bigint PRIMARY KEY, applied_at timestamptz NOT NULL DEFAULT now())";

pub(crate) fn migrate(pool: &Pool) -> Result<(), DatabaseError> {
    let server = only(pool.query(sql(
        "SELECT current_setting('server_version_num')::integer / 10000 AS major, current_setting('server_encoding') AS encoding,
                to_regclass('icefarm_store.migrations') IS NOT NULL AS has_ledger",
    ))?)?;
    let refuse = |why: String| Err(DatabaseFault::Misconfigured.because(why));
    let (major, encoding): (i32, &str) = (server.get("major")?, server.get("encoding")?);
    if major < OLDEST_SERVER {
        return refuse(format!("the server is PostgreSQL {major}, and {OLDEST_SERVER} or later is needed"));
    }
    if encoding != "UTF8" {
        return refuse(format!("its encoding is {encoding}, and players' names need UTF8"));
    }

    let found = if server.get("has_ledger")? { version(pool)? } else { 0 };
    if found > MIGRATIONS.len() as u64 {
        return refuse(format!("a later version has migrated its schema to version {found}: upgrade this program"));
    }
    for (number, migration) in (1..).zip(MIGRATIONS).filter(|(number, _)| *number > found) {
        let record = sql("INSERT INTO icefarm_store.migrations (version) VALUES ($1)").number(number);
        // The insert fails if another process was faster.
        if let Err(error) = pool.transaction(vec![script(CREATE_LEDGER), record, script(migration)])
            && !version(pool).is_ok_and(|now| now >= number)
        {
            return Err(error);
        }
    }
    Ok(())
}

fn version(pool: &Pool) -> Result<u64, DatabaseError> {
    only(pool.query(sql("SELECT coalesce(max(version), 0) AS version FROM icefarm_store.migrations"))?)?
        .number("version")
}
