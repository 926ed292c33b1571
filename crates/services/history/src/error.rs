//! Why the history service cannot go on.

/// The error of every operation of this crate.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The cluster could not be followed, or the store of its world has failed.
    #[error(transparent)]
    Follow(#[from] archive::Error),
    /// The database has failed.
    #[error(transparent)]
    Database(Box<redb::Error>),
    /// The database holds something that cannot be decoded.
    #[error(transparent)]
    Damaged(#[from] wire::codec::CodecError),
    /// A later release wrote the database.
    #[error("it has format {0}, which this version cannot read")]
    LaterFormat(u32),
    /// The feed is that of another cluster.
    #[error("it holds the history of another cluster")]
    OtherCluster,
}

macro_rules! from_redb {
    ($($error:ident),*) => {$(
        impl From<redb::$error> for Error {
            fn from(error: redb::$error) -> Self {
                Self::Database(Box::new(error.into()))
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

    /// Whether another process has the database open.
    pub fn is_in_use(&self) -> bool {
        matches!(self, Self::Database(error) if matches!(**error, redb::Error::DatabaseAlreadyOpen))
    }
}
