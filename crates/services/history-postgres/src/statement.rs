//! A statement with its parameters, and the rows of its result.

use history::{DatabaseError, DatabaseFault};
use tokio_postgres::types::{FromSql, ToSql, Type};

/// The text is a constant, so a value can reach the server only as a parameter.
pub(crate) struct Statement {
    pub text: &'static str,
    pub parameters: Vec<Parameter>,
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
    pub fn bind<T: ToSql + Send + Sync + 'static>(mut self, value: T) -> Self {
        self.parameters.push(Parameter { value: Box::new(value), accepts: T::accepts });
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

pub(crate) struct Parameter {
    value: Box<dyn ToSql + Send + Sync>,
    accepts: fn(&Type) -> bool,
}

impl Parameter {
    pub fn value(&self) -> &(dyn ToSql + Sync) {
        &*self.value
    }

    /// A statement that is not prepared must declare its types.
    pub fn sql_type(&self) -> Type {
        let scalars = [Type::INT8, Type::BOOL, Type::TEXT, Type::BYTEA];
        let arrays = [Type::INT4_ARRAY, Type::INT8_ARRAY, Type::TEXT_ARRAY, Type::BYTEA_ARRAY];
        scalars.into_iter().chain(arrays).find(self.accepts).unwrap_or(Type::UNKNOWN)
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
