//! A build of `icefarm` that the command line names. Releases are kept as `.xz` files, which are unpacked for the run.

use generator::cluster::icefarm;
use generator::{Failure, Usage};
use harness::TempDir;
use std::fs::OpenOptions;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

/// An executable file.
#[derive(Debug)]
pub struct Program {
    path: PathBuf,
    /// Holds the file, if it was unpacked.
    _folder: Option<TempDir>,
}

impl Program {
    /// Finds the file, and unpacks it if its name ends in `.xz`.
    pub fn open(file: &Path) -> Result<Self, Failure> {
        if !file.is_file() {
            return Err(Usage(format!("{} is not a file: name an `icefarm`, or an .xz of one", file.display())).into());
        }
        // A bare name would be looked up in PATH.
        let file = std::path::absolute(file)?;
        if file.extension().is_none_or(|extension| extension != "xz") {
            return Ok(Self { path: file, _folder: None });
        }
        let folder = TempDir::new("program")?;
        let path = folder.path().join("icefarm");
        let unpacked = OpenOptions::new().write(true).create_new(true).mode(0o700).open(&path)?;
        let status = Command::new("xz").arg("-dc").arg(&file).stdout(unpacked).status();
        let status = status.map_err(|error| format!("cannot run `xz` to unpack {}: {error}", file.display()))?;
        if !status.success() {
            return Err(Usage(format!("`xz` cannot unpack {} ({status})", file.display())).into());
        }
        Ok(Self { path, _folder: Some(folder) })
    }

    /// The `file`, or else the `icefarm` beside this program.
    pub fn tested(file: Option<&Path>) -> Result<Self, Failure> {
        file.map_or_else(|| Self::open(&icefarm()?), Self::open)
    }

    /// The path to execute.
    pub fn path(&self) -> &Path {
        &self.path
    }
}
