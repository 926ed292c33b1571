//! Small checksummed text files. Operators can read them, and accidental edits are detected.

use super::DataError;
use crate::fsops;
use std::fmt::Write as _;
use std::fs::File;
use std::io;
use std::path::Path;
use xxhash_rust::xxh3::xxh3_64;

/// The content of a checksummed text file. The first line names the kind of file and its format.
pub(super) trait TextFile: Sized {
    /// The file's lines without the checksum.
    fn render(&self) -> String;

    /// Parses the lines; `None` if they are not what this program writes.
    fn parse(text: &str) -> Option<Self>;
}

/// Reads the file; `None` if it does not exist.
pub(super) fn read<T: TextFile>(path: &Path) -> Result<Option<T>, DataError> {
    let damaged = |what| DataError::Damaged { file: path.to_owned(), offset: 0, what };
    let bytes = match std::fs::read(path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(source) => return Err(DataError::Io { doing: "read", path: path.to_owned(), source }),
    };
    let text = std::str::from_utf8(&bytes).map_err(|_| damaged("not text"))?;
    let lines = text.rfind("checksum ").map_or(text, |at| &text[..at]);
    let found = T::parse(lines).ok_or_else(|| damaged("not what is written here"))?;
    if with_checksum(found.render()) == text { Ok(Some(found)) } else { Err(damaged("the checksum is wrong")) }
}

/// Writes the file, replacing an existing one.
pub(super) fn write(path: &Path, content: &impl TextFile) -> Result<(), DataError> {
    write_with(path, |_| Ok(content.render()))
}

/// Like [`write()`], for content that depends on the metadata of the file being written.
pub(super) fn write_with(path: &Path, render: impl FnOnce(&File) -> io::Result<String>) -> Result<(), DataError> {
    let written = fsops::replace_with(path, |file| Ok(with_checksum(render(file)?).into_bytes()));
    written.map_err(|source| DataError::Io { doing: "write", path: path.to_owned(), source })
}

fn with_checksum(mut text: String) -> String {
    let checksum = xxh3_64(text.as_bytes());
    let _ = writeln!(text, "checksum {checksum:016x}");
    text
}
