//! Checks the server, and brings the schema up to date. Each migration is one transaction, and the effect of a released one never changes.

use crate::pool::Pool;
use crate::statement::{only, script, sql};
use history::{DatabaseError, DatabaseFault};

/// A series of migrations, and the statements for the table that records them.
struct Ledger {
    table: &'static str,
    /// Versions count from 1.
    migrations: &'static [&'static str],
    select_version: &'static str,
    insert_version: &'static str,
}

/// A program refuses a database that has more of these than it knows.
const BREAKING: Ledger = Ledger {
    table: "icefarm_store.migrations",
    migrations: &[include_str!("../migrations/1-store.sql"), include_str!("../migrations/2-views.sql")],
    select_version: "SELECT coalesce(max(version), 0) AS version FROM icefarm_store.migrations",
    insert_version: "INSERT INTO icefarm_store.migrations (version) VALUES ($1)",
};

/// Earlier programs still start and run after these.
const COMPATIBLE: Ledger = Ledger {
    table: "icefarm_store.compatible_migrations",
    migrations: &[
        include_str!("../migrations/compatible-1-settings.sql"),
        include_str!("../migrations/compatible-2-declared-rankings.sql"),
    ],
    select_version: "SELECT coalesce(max(version), 0) AS version FROM icefarm_store.compatible_migrations",
    insert_version: "INSERT INTO icefarm_store.compatible_migrations (version) VALUES ($1)",
};

const OLDEST_SERVER: i32 = 15;

/// `IF NOT EXISTS` does not guard against a concurrent creation, so processes take a lock, whose key spells "icefarm".
/// `CREATE SCHEMA IF NOT EXISTS` would need a privilege on the database, even if an administrator has created the schema.
const CREATE_LEDGERS: &str = "
    SELECT pg_advisory_xact_lock(x'006963656661726d'::bigint);
    DO $$ BEGIN
        IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = 'icefarm_store') THEN CREATE SCHEMA icefarm_store; END IF;
    END $$;
    CREATE TABLE IF NOT EXISTS icefarm_store.migrations (version bigint PRIMARY KEY, applied_at timestamptz NOT NULL DEFAULT now());
    CREATE TABLE IF NOT EXISTS icefarm_store.compatible_migrations (LIKE icefarm_store.migrations INCLUDING ALL)";

pub(crate) fn migrate(pool: &Pool) -> Result<(), DatabaseError> {
    let server = only(pool.query(sql(
        "SELECT current_setting('server_version_num')::integer / 10000 AS major, current_setting('server_encoding') AS encoding",
    ))?)?;
    let refuse = |why: String| Err(DatabaseFault::Misconfigured.because(why));
    let (major, encoding): (i32, &str) = (server.get("major")?, server.get("encoding")?);
    if major < OLDEST_SERVER {
        return refuse(format!("the server is PostgreSQL {major}, and {OLDEST_SERVER} or later is needed"));
    }
    if encoding != "UTF8" {
        return refuse(format!("its encoding is {encoding}, and players' names need UTF8"));
    }

    let found = BREAKING.version(pool)?;
    if found > BREAKING.migrations.len() as u64 {
        return refuse(format!("a later version has migrated its schema to version {found}: upgrade this program"));
    }
    BREAKING.apply(pool)?;
    COMPATIBLE.apply(pool)?;
    warn_unless_owner(pool)
}

/// A role that may only change rows works until the current partition is full, which can take months.
fn warn_unless_owner(pool: &Pool) -> Result<(), DatabaseError> {
    let query = sql("
        SELECT relowner::regrole::text AS owner FROM pg_class WHERE oid = 'icefarm_store.blocks'::regclass
            AND NOT (pg_has_role(relowner, 'USAGE') AND has_schema_privilege(relnamespace, 'CREATE'))");
    if let Some(table) = pool.query(query)?.first() {
        let owner: &str = table.get("owner")?;
        tracing::warn!(
            "this role cannot add partitions, so the feed will stop: it needs the privileges of {owner}, who owns the tables, and \
             CREATE on the schema icefarm_store"
        );
    }
    Ok(())
}

impl Ledger {
    fn apply(&self, pool: &Pool) -> Result<(), DatabaseError> {
        let found = self.version(pool)?;
        for (number, migration) in (1..).zip(self.migrations).filter(|(number, _)| *number > found) {
            let record = sql(self.insert_version).number(number);
            // The insert fails if another process was faster.
            if let Err(error) = pool.transaction(vec![script(CREATE_LEDGERS), record, script(migration)])
                && !self.version(pool).is_ok_and(|now| now >= number)
            {
                return Err(error);
            }
        }
        Ok(())
    }

    fn version(&self, pool: &Pool) -> Result<u64, DatabaseError> {
        let table = only(pool.query(sql("SELECT to_regclass($1) IS NULL AS is_missing").bind(self.table))?)?;
        if table.get("is_missing")? {
            return Ok(0);
        }
        only(pool.query(sql(self.select_version))?)?.number("version")
    }
}
