//! File system operations that the standard library lacks.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

/// Makes changes to a directory's entries durable: files created, renamed and removed.
pub(crate) fn sync_dir(dir: &Path) -> io::Result<()> {
    fs::File::open(dir)?.sync_all()
}

/// Creates a directory, and its parents if need be, so that it still exists after a crash.
pub(crate) fn create_dir_durably(dir: &Path) -> io::Result<()> {
    let missing = dir.ancestors().take_while(|ancestor| !ancestor.exists()).count();
    fs::create_dir_all(dir)?;
    // An existing directory may have been created by a process that died before it could sync the parent.
    dir.ancestors().take(missing.max(1)).try_for_each(|made| sync_dir(dir_of(made)))
}

/// Replaces the file at `path`. A crash leaves either the old content or the new; once this has returned, it leaves the
/// new. The new content is prepared in a temporary file next to it that only this process uses and that is removed on
/// failure.
pub fn replace_durably(path: &Path, content: &[u8]) -> io::Result<()> {
    replace_with(path, |_| Ok(content.to_vec()))
}

/// Like [`replace_durably`], for content that depends on the metadata of the file being written.
pub(crate) fn replace_with(path: &Path, content: impl FnOnce(&fs::File) -> io::Result<Vec<u8>>) -> io::Result<()> {
    let mut temporary = path.as_os_str().to_owned();
    temporary.push(format!(".{}.tmp", std::process::id()));
    let temporary = PathBuf::from(temporary);
    let replaced = write_and_sync(&temporary, content).and_then(|()| fs::rename(&temporary, path));
    if let Err(error) = replaced {
        // Nothing refers to the temporary file, and the first error is the one worth reporting.
        let _ = fs::remove_file(&temporary);
        return Err(error);
    }
    sync_dir(dir_of(path))
}

fn write_and_sync(path: &Path, content: impl FnOnce(&fs::File) -> io::Result<Vec<u8>>) -> io::Result<()> {
    let file = fs::File::create(path)?;
    std::os::unix::fs::FileExt::write_all_at(&file, &content(&file)?, 0)?;
    file.sync_all()
}

/// Distinguishes a file or directory from its copies: its creation time or, where the file system does not record that, its inode number.
/// Both survive a rename.
pub(crate) fn creation_id(metadata: &fs::Metadata) -> u64 {
    let since = metadata.created().ok().and_then(|made| made.duration_since(std::time::UNIX_EPOCH).ok());
    let nanos = since.and_then(|since| u64::try_from(since.as_nanos()).ok());
    nanos.unwrap_or_else(|| std::os::unix::fs::MetadataExt::ino(metadata))
}

fn dir_of(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Asks the kernel to drop its cached copy of the file at `path`, as far as that is on disk, so that the next read
/// comes from the disk and not from what a failed sync has left. This is only advice; checksums guard what must hold.
pub(crate) fn drop_page_cache(path: &Path) {
    if let Ok(file) = fs::File::open(path) {
        let _ = rustix::fs::fadvise(file, 0, None, rustix::fs::Advice::DontNeed);
    }
}

/// Allocates `bytes` of disk space for a file.
pub(crate) fn allocate(file: &fs::File, bytes: u64) -> io::Result<()> {
    use rustix::io::Errno;
    match rustix::fs::fallocate(file, rustix::fs::FallocateFlags::empty(), 0, bytes) {
        // Some file systems cannot allocate; there, only writing takes up space.
        Err(Errno::OPNOTSUPP | Errno::NOSYS) => write_zeros(file, bytes),
        done => Ok(done?),
    }
}

fn write_zeros(file: &fs::File, bytes: u64) -> io::Result<()> {
    io::copy(&mut io::Read::take(io::repeat(0), bytes), &mut &*file).map(drop)
}

/// Free space in bytes on the disk with this directory; 0 if the system cannot tell. The kernel knows it without asking
/// the disk, as long as the directory is in use.
pub fn free_bytes(dir: &Path) -> u64 {
    rustix::fs::statvfs(dir).map_or(0, |disk| disk.f_bavail.saturating_mul(disk.f_frsize))
}

/// Whether the disk is full or the user's quota is used up.
pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

/// What the operator can do about an error of the operating system.
pub(crate) fn advice(refused: &io::Error) -> &'static str {
    if is_full(refused) {
        "Free space on this disk, then start the node again: nothing is lost"
    } else {
        "Check the disk and its permissions"
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scratch::Scratch;

    #[test]
    fn a_file_is_replaced_whole_or_not_at_all_and_nothing_else_is_left() {
        let scratch = Scratch::new();
        let dir = scratch.path().join("made/on/the/way");
        create_dir_durably(&dir).unwrap();
        let (path, taken) = (dir.join("node.toml"), dir.join("taken"));
        replace_durably(&path, b"one, and more").unwrap();
        replace_durably(&path, b"two").unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"two");
        fs::create_dir(&taken).unwrap();
        replace_durably(&taken, b"three").unwrap_err();
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 2, "node.toml and taken");
    }
}
