//! The object store that holds an archive, and a test double.

use crate::cipher::{Cipher, Plaintext};
use bytes::Bytes;
use futures_util::future::{FutureExt, LocalBoxFuture, ready};
use std::cell::RefCell;
use std::collections::BTreeMap;

/// A request to the store has failed. A write may have taken effect all the same.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("cannot {action} {path}: {reason}")]
pub struct StoreError {
    /// What was being done.
    pub action: &'static str,
    /// The file or folder.
    pub path: String,
    /// What the store or the operating system reported.
    pub reason: String,
}

/// Immutable files by path. Paths are relative to the archive, and their parts are separated by `/`.
pub trait Store {
    /// Reads a file; `None` if there is none.
    fn get<'a>(&'a self, path: &'a str) -> LocalBoxFuture<'a, Result<Option<Bytes>, StoreError>>;

    /// Writes a file atomically and durably, unless it exists. Returns whether it was written.
    fn create<'a>(&'a self, path: &'a str, bytes: Bytes) -> LocalBoxFuture<'a, Result<bool, StoreError>>;

    /// Deletes those of the files that exist, in as few requests as the store allows.
    fn delete<'a>(&'a self, paths: &'a [String]) -> LocalBoxFuture<'a, Result<(), StoreError>>;

    /// The names of the files and folders directly in `folder`, in any order.
    fn list<'a>(&'a self, folder: &'a str) -> LocalBoxFuture<'a, Result<Vec<String>, StoreError>>;

    /// How the archive encrypts its files. The other methods carry the bytes as they are stored.
    fn cipher(&self) -> &dyn Cipher {
        &Plaintext
    }
}

/// A store in memory, whose futures are always ready.
#[derive(Clone, Debug, Default)]
pub struct MemoryStore {
    /// The files, by path.
    pub files: RefCell<BTreeMap<String, Bytes>>,
}

impl Store for MemoryStore {
    fn get<'a>(&'a self, path: &'a str) -> LocalBoxFuture<'a, Result<Option<Bytes>, StoreError>> {
        ready(Ok(self.files.borrow().get(path).cloned())).boxed_local()
    }

    fn create<'a>(&'a self, path: &'a str, bytes: Bytes) -> LocalBoxFuture<'a, Result<bool, StoreError>> {
        let mut files = self.files.borrow_mut();
        let is_new = !files.contains_key(path);
        files.entry(path.to_owned()).or_insert(bytes);
        ready(Ok(is_new)).boxed_local()
    }

    fn delete<'a>(&'a self, paths: &'a [String]) -> LocalBoxFuture<'a, Result<(), StoreError>> {
        for path in paths {
            self.files.borrow_mut().remove(path);
        }
        ready(Ok(())).boxed_local()
    }

    fn list<'a>(&'a self, folder: &'a str) -> LocalBoxFuture<'a, Result<Vec<String>, StoreError>> {
        let files = self.files.borrow();
        let name = |path: &String| Some(path.strip_prefix(folder)?.strip_prefix('/')?.split('/').next()?.to_owned());
        let mut names: Vec<String> = files.keys().filter_map(name).collect();
        names.dedup();
        ready(Ok(names)).boxed_local()
    }
}
