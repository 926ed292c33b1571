//! The file `PROCESSES` in the data directory, with which a node that restarts still misses a process that is down.
//!
//! A lost or damaged file costs at most a warning, and the other nodes gossip its contents. So no failure stops the node.

use std::path::Path;
use tokio::sync::watch;
use wire::codec;
use wire::processes::Expectations;

const HEADER: &[u8] = b"icefarm processes 1\n";

/// Writes the latest value in the background.
#[derive(Debug)]
pub struct ExpectationsFile(watch::Sender<Expectations>);

impl ExpectationsFile {
    /// It must be called inside a tokio runtime.
    pub fn open(data: &Path) -> Self {
        let path = data.join("PROCESSES");
        let bytes = std::fs::read(&path).unwrap_or_default();
        let stored = bytes.strip_prefix(HEADER).and_then(|body| codec::decode("expected processes", body).ok());
        let (sender, mut latest) = watch::channel(stored.unwrap_or_default());

        tokio::spawn(async move {
            while latest.changed().await.is_ok() {
                let bytes = [HEADER, &codec::encode(&*latest.borrow_and_update())].concat();
                let target = path.clone();
                if let Ok(Err(error)) =
                    tokio::task::spawn_blocking(move || storage::replace_durably(&target, &bytes)).await
                {
                    tracing::warn!(%error, file = %path.display(), "cannot store the expected processes");
                }
            }
        });
        Self(sender)
    }

    pub fn latest(&self) -> Expectations {
        self.0.borrow().clone()
    }

    pub fn store(&self, expected: &Expectations) {
        if *self.0.borrow() != *expected {
            self.0.send_replace(expected.clone());
        }
    }
}
