//! Why the history service cannot go on.

/// The error of every operation of this crate.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The cluster could not be followed, or the store of its world has failed.
    #[error(transparent)]
    Follow(archive::Error),
    /// The file has failed.
    #[error(transparent)]
    File(Box<redb::Error>),
    /// The database server has failed, or refuses.
    #[error(transparent)]
    Database(#[from] DatabaseError),
    /// The store holds something that cannot be decoded.
    #[error(transparent)]
    Damaged(#[from] wire::codec::CodecError),
    /// A later release wrote the store.
    #[error("it has format {0}, which this version cannot read")]
    LaterFormat(u32),
    /// The feed is that of another cluster.
    #[error("it holds the history of another cluster")]
    OtherCluster,
}

/// A failure of a database server. A write may have taken effect all the same.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{fault}: {cause}")]
pub struct DatabaseError {
    /// What the operator has to look at.
    pub fault: DatabaseFault,
    /// What the server or the driver has reported.
    pub cause: String,
}

/// The classes of [`DatabaseError`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DatabaseFault {
    /// The server is down, slow or read-only.
    #[error("the database is unavailable")]
    Unavailable,
    /// Its disk is full.
    #[error("the database is full")]
    Full,
    /// The URL, a password, a certificate, a privilege or the database's content is wrong.
    #[error("the database is misconfigured")]
    Misconfigured,
    /// This process may no longer write.
    #[error("the lease is lost")]
    Fenced,
}

impl DatabaseFault {
    /// An error of this class.
    pub fn because(self, cause: impl std::fmt::Display) -> DatabaseError {
        DatabaseError { fault: self, cause: cause.to_string() }
    }
}

impl From<DatabaseError> for archive::Error {
    fn from(error: DatabaseError) -> Self {
        Self::Database(Box::new(error))
    }
}

impl From<archive::Error> for Error {
    fn from(error: archive::Error) -> Self {
        let archive::Error::Database(cause) = error else { return Self::Follow(error) };
        cause.downcast().map_or_else(|other| Self::Follow(archive::Error::Database(other)), |it| Self::Database(*it))
    }
}

macro_rules! from_redb {
    ($($error:ident),*) => {$(
        impl From<redb::$error> for Error {
            fn from(error: redb::$error) -> Self {
                Self::File(Box::new(error.into()))
            }
        }
    )*};
}

from_redb!(DatabaseError, TransactionError, TableError, StorageError, CommitError);

impl Error {
    /// Whether the next step may succeed.
    pub fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Follow(archive::Error::Unavailable(_) | archive::Error::BelowLevel | archive::Error::RolledBack)
        )
    }

    /// Whether another process has the file open.
    pub fn is_in_use(&self) -> bool {
        matches!(self, Self::File(error) if matches!(**error, redb::Error::DatabaseAlreadyOpen))
    }
}
