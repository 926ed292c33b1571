//! The simulated object store: slow, and failing before or after a request has taken effect.

use crate::clock::Micros;
use crate::random::Random;
use crate::tools::Environment;
use archive::{MemoryStore, Store, StoreError};
use bytes::Bytes;
use futures_util::future::{FutureExt, LocalBoxFuture};
use std::cell::{Cell, RefCell};
use std::rc::Rc;

/// How an object store misbehaves.
#[derive(Clone, Copy, Debug, Default)]
pub struct StoreFaults {
    /// The most time that a request or its answer takes.
    pub delay: Micros,
    /// Requests and answers lost, per million.
    pub failures: u32,
}

/// An object store in virtual time.
#[derive(Debug)]
pub struct ObjectStore {
    /// The files, without faults or delays.
    pub files: MemoryStore,
    /// The current faults.
    pub faults: Cell<StoreFaults>,
    has_changed: Cell<bool>,
    environment: Rc<Environment>,
    random: RefCell<Random>,
}

impl ObjectStore {
    /// An empty store without faults.
    pub fn new(environment: Rc<Environment>, seed: u64) -> Self {
        let (files, faults, has_changed) = Default::default();
        Self { files, faults, has_changed, environment, random: RefCell::new(Random::new(seed)) }
    }

    /// Whether a file was created or deleted since the last call.
    pub fn take_change(&self) -> bool {
        self.has_changed.take()
    }

    async fn request<T>(
        &self,
        (action, path): (&'static str, &str),
        effect: impl AsyncFnOnce() -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        let failure = || StoreError { action, path: path.to_owned(), reason: "the connection broke".to_owned() };
        self.transmit().await.ok_or_else(failure)?;
        let result = effect().await;
        self.has_changed.set(self.has_changed.get() || matches!(action, "write" | "delete"));
        self.transmit().await.ok_or_else(failure)?;
        result
    }

    async fn transmit(&self) -> Option<()> {
        let delay = self.random.borrow_mut().duration(self.faults.get().delay);
        self.environment.pause(delay).await;
        (!self.random.borrow_mut().chance(self.faults.get().failures)).then_some(())
    }
}

impl Store for ObjectStore {
    fn get<'a>(&'a self, path: &'a str) -> LocalBoxFuture<'a, Result<Option<Bytes>, StoreError>> {
        self.request(("read", path), async || self.files.get(path).await).boxed_local()
    }

    fn create<'a>(&'a self, path: &'a str, bytes: Bytes) -> LocalBoxFuture<'a, Result<bool, StoreError>> {
        self.request(("write", path), async || self.files.create(path, bytes).await).boxed_local()
    }

    fn delete<'a>(&'a self, paths: &'a [String]) -> LocalBoxFuture<'a, Result<(), StoreError>> {
        // A bulk request is not atomic.
        let delete = |path: &'a String| {
            self.request(("delete", path), async || self.files.delete(std::slice::from_ref(path)).await)
        };
        futures_util::future::try_join_all(paths.iter().map(delete)).map(|deleted| deleted.map(drop)).boxed_local()
    }

    fn list<'a>(&'a self, folder: &'a str) -> LocalBoxFuture<'a, Result<Vec<String>, StoreError>> {
        self.request(("list", folder), async || self.files.list(folder).await).boxed_local()
    }
}
