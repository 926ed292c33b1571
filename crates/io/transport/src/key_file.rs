//! Files that hold keys and certificates.
//!
//! Invariants: a secret file never exists, not even for a moment, with a mode that lets other users read it. A file is
//! either completely the old one or completely the new one, even after a crash. A secret that other users can read is
//! not used.

use crate::file_mode;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

/// The largest file that is accepted; keys and certificates are far smaller.
const MAX_FILE: u64 = 64 << 10;

/// Why a key or certificate file could not be used.
#[derive(Debug, thiserror::Error)]
pub enum KeyFileError {
    /// The operating system reported an error.
    #[error("cannot {doing} {}: {source}", path.display())]
    Io {
        /// What was being done.
        doing: &'static str,
        /// The file it was done to.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// Other users can read the secret.
    #[error("{} can be read by others (mode {mode:03o}): run `chmod 600 {}` and think about who may have read it", path.display(), path.display())]
    Exposed {
        /// The file.
        path: PathBuf,
        /// Its permission bits.
        mode: u32,
    },
    /// The file is far larger than a key or a certificate.
    #[error("{} has over {MAX_FILE} bytes: that is not a key or certificate file", path.display())]
    TooLarge {
        /// The file.
        path: PathBuf,
    },
}

/// Writes a file that only its owner may read (mode 0600), replacing an existing one atomically.
pub fn write_secret(path: &Path, content: &[u8]) -> Result<(), KeyFileError> {
    write(path, content, 0o600)
}

/// Writes a file that everyone may read (mode 0644), replacing an existing one atomically.
pub fn write_public(path: &Path, content: &[u8]) -> Result<(), KeyFileError> {
    write(path, content, 0o644)
}

/// Reads a file that only its owner may read.
pub fn read_secret(path: &Path) -> Result<Vec<u8>, KeyFileError> {
    let file = File::open(path).map_err(failed("open", path))?;
    let metadata = file.metadata().map_err(failed("look at", path))?;
    if let Some(mode) = file_mode::exposed(&metadata) {
        return Err(KeyFileError::Exposed { path: path.to_owned(), mode });
    }
    read(file, path)
}

/// Reads a file that everyone may read.
pub fn read_public(path: &Path) -> Result<Vec<u8>, KeyFileError> {
    read(File::open(path).map_err(failed("open", path))?, path)
}

fn read(file: File, path: &Path) -> Result<Vec<u8>, KeyFileError> {
    let mut content = Vec::new();
    file.take(MAX_FILE + 1).read_to_end(&mut content).map_err(failed("read", path))?;
    if content.len() as u64 > MAX_FILE {
        return Err(KeyFileError::TooLarge { path: path.to_owned() });
    }
    // Some editors put a byte order mark before text. No key begins like that.
    Ok(content.strip_prefix(b"\xef\xbb\xbf").map(<[u8]>::to_vec).unwrap_or(content))
}

fn write(path: &Path, content: &[u8], mode: u32) -> Result<(), KeyFileError> {
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    fs::create_dir_all(directory).map_err(failed("create", directory))?;
    let mut temporary = path.as_os_str().to_owned();
    temporary.push(format!(".{}.new", std::process::id()));
    let temporary = PathBuf::from(temporary);
    // Removes what an earlier process with the same pid may have left; `create_new` below makes sure that the mode is
    // ours.
    match fs::remove_file(&temporary) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(failed("remove", &temporary)(error)),
        _ => {}
    }
    let mut file = file_mode::create(&temporary, mode).map_err(failed("create", &temporary))?;
    let written = file.write_all(content).and_then(|()| file.sync_all());
    if let Err(error) = written.and_then(|()| fs::rename(&temporary, path)) {
        // Nothing refers to the temporary file, and the first error is the one worth reporting.
        let _ = fs::remove_file(&temporary);
        return Err(failed("write", path)(error));
    }
    file_mode::sync_dir(directory).map_err(failed("sync", directory))
}

fn failed<'a>(doing: &'static str, path: &'a Path) -> impl FnOnce(io::Error) -> KeyFileError + 'a {
    move |source| KeyFileError::Io { doing, path: path.to_owned(), source }
}
