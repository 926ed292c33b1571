//! A statement with its parameters, and the rows of its result.

use history::{DatabaseError, DatabaseFault};
use tokio_postgres::types::{FromSql, ToSql};

/// The text is a constant, so a value can reach the server only as a parameter.
pub(crate) struct Statement {
    pub text: &'static str,
    pub parameters: Vec<Box<dyn ToSql + Send + Sync>>,
    /// A script has several commands, no parameters and no result.
    pub is_script: bool,
}

pub(crate) fn sql(text: &'static str) -> Statement {
    Statement { text, parameters: Vec::new(), is_script: false }
}

pub(crate) fn script(text: &'static str) -> Statement {
    Statement { is_script: true, ..sql(text) }
}

impl Statement {
    pub fn bind(mut self, value: impl ToSql + Send + Sync + 'static) -> Self {
        self.parameters.push(Box::new(value));
        self
    }

    /// Binds a `bigint` with the same bits.
    pub fn number(self, value: u64) -> Self {
        self.bind(value.cast_signed())
    }

    pub fn numbers(self, values: impl Iterator<Item = u64>) -> Self {
        self.bind(values.map(u64::cast_signed).collect::<Vec<_>>())
    }
}

pub(crate) struct Record(pub tokio_postgres::Row);

impl Record {
    pub fn get<'a, T: FromSql<'a>>(&'a self, column: &str) -> Result<T, DatabaseError> {
        self.0.try_get(column).map_err(altered)
    }

    pub fn number(&self, column: &str) -> Result<u64, DatabaseError> {
        self.get(column).map(i64::cast_unsigned)
    }
}

/// The error for content that the service cannot have written.
pub(crate) fn altered(what: impl std::fmt::Display) -> DatabaseError {
    DatabaseFault::Misconfigured.because(format_args!("the tables in icefarm_store were altered ({what})"))
}

/// The row of a query that has exactly one.
pub(crate) fn only(mut records: Vec<Record>) -> Result<Record, DatabaseError> {
    records.pop().ok_or_else(|| altered("a row is missing"))
}
