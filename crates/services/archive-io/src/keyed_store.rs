//! A store together with the keys of its archive.

use crate::Keys;
use archive::{Cipher, Store, StoreError};
use bytes::Bytes;
use futures_util::future::LocalBoxFuture;

/// Every store is opened as one of these, even without keys: it must then tell an encrypted file from a damaged one.
pub struct KeyedStore<S> {
    pub store: S,
    pub keys: Keys,
}

impl<S: Store> Store for KeyedStore<S> {
    fn get<'a>(&'a self, path: &'a str) -> LocalBoxFuture<'a, Result<Option<Bytes>, StoreError>> {
        self.store.get(path)
    }

    fn create<'a>(&'a self, path: &'a str, bytes: Bytes) -> LocalBoxFuture<'a, Result<bool, StoreError>> {
        self.store.create(path, bytes)
    }

    fn delete<'a>(&'a self, paths: &'a [String]) -> LocalBoxFuture<'a, Result<(), StoreError>> {
        self.store.delete(paths)
    }

    fn list<'a>(&'a self, folder: &'a str) -> LocalBoxFuture<'a, Result<Vec<String>, StoreError>> {
        self.store.list(folder)
    }

    fn cipher(&self) -> &dyn Cipher {
        &self.keys
    }
}
