//! Keeps the results of finished runs in a file, so that an interrupted measurement can continue.

use generator::{Failure, Usage};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

#[derive(Debug, Default)]
pub struct Journal {
    file: Option<PathBuf>,
    /// By a description of the run that has all its parameters.
    results: BTreeMap<String, Value>,
}

impl Journal {
    /// The `file` need not exist. Without one, nothing is kept.
    pub fn open(file: Option<&Path>) -> Result<Self, Failure> {
        let Some(file) = file else { return Ok(Self::default()) };
        let unusable = |error: &dyn std::fmt::Display| Usage(format!("--resume {}: {error}", file.display()));

        // Writing now finds a wrong path before the first run.
        if !file.exists() {
            fs::write(file, "{}").map_err(|error| unusable(&error))?;
        }
        let bytes = fs::read(file).map_err(|error| unusable(&error))?;
        let results = serde_json::from_slice(&bytes).map_err(|error| unusable(&error))?;
        Ok(Self { file: Some(file.to_owned()), results })
    }

    /// The stored result of this run, or else that of `run`.
    pub async fn get_or_run<T: Serialize + DeserializeOwned>(
        &mut self,
        description: String,
        run: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        if let Some(result) = self.results.get(&description) {
            return Ok(T::deserialize(result)?);
        }

        let result = run.await?;
        self.results.insert(description, serde_json::to_value(&result)?);
        if let Some(file) = &self.file {
            fs::write(file, serde_json::to_vec(&self.results)?)?;
        }
        Ok(result)
    }
}

#[tokio::test]
async fn only_the_runs_that_have_not_finished_are_repeated() {
    let file = std::env::temp_dir().join(format!("icefarm-slice-journal-{}", std::process::id()));
    let mut first = Journal::open(Some(&file)).unwrap();
    first.get_or_run("small".to_owned(), async { Ok(1) }).await.unwrap();
    first.get_or_run::<u32>("large".to_owned(), async { Err("timed out".into()) }).await.unwrap_err();

    let mut second = Journal::open(Some(&file)).unwrap();
    assert_eq!(second.get_or_run("small".to_owned(), async { Ok(2) }).await.unwrap(), 1);
    assert_eq!(second.get_or_run("large".to_owned(), async { Ok(2) }).await.unwrap(), 2);
    fs::remove_file(file).unwrap();
}
