//! A file in the data directory with what a node would otherwise have to learn again after a restart.
//!
//! A lost or damaged file costs only that delay, so no failure stops the node.

use serde::Serialize;
use serde::de::DeserializeOwned;
use std::path::Path;
use tokio::sync::watch;
use wire::codec;

/// Writes the latest value in the background.
#[derive(Debug)]
pub struct HintFile<T>(watch::Sender<T>);

impl<T: Clone + Default + PartialEq + Serialize + DeserializeOwned + Send + Sync + 'static> HintFile<T> {
    /// It must be called inside a tokio runtime.
    pub fn open(data: &Path, name: &'static str) -> Self {
        let path = data.join(name);
        let header = format!("icefarm {} 1\n", name.to_lowercase());
        let bytes = std::fs::read(&path).unwrap_or_default();
        let stored = bytes.strip_prefix(header.as_bytes()).and_then(|body| codec::decode::<T>(name, body).ok());
        let (sender, mut latest) = watch::channel(stored.unwrap_or_default());

        tokio::spawn(async move {
            while latest.changed().await.is_ok() {
                let bytes = [header.as_bytes(), &codec::encode(&*latest.borrow_and_update())].concat();
                let target = path.clone();
                if let Ok(Err(error)) =
                    tokio::task::spawn_blocking(move || storage::replace_durably(&target, &bytes)).await
                {
                    tracing::warn!(%error, file = %path.display(), "cannot write the file");
                }
            }
        });
        Self(sender)
    }

    pub fn latest(&self) -> T {
        self.0.borrow().clone()
    }

    pub fn store(&self, value: &T) {
        if *self.0.borrow() != *value {
            self.0.send_replace(value.clone());
        }
    }
}
