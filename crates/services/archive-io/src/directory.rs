//! An archive in a directory. Unlike `object_store`'s local store, this one sets the files' modes, and needs no hard links.

use archive::{MARKER, Store, StoreError};
use bytes::Bytes;
use futures_util::future::{FutureExt, LocalBoxFuture};
use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// An archive without a key holds accounts and the audit log in clear.
const PRIVATE: u32 = 0o600;

#[derive(Clone, Debug)]
pub struct Directory {
    root: PathBuf,
    /// New files get the mode of the archive's marker, so that whoever could read the archive still can.
    mode: u32,
}

impl Directory {
    /// Creates no parent: a missing one may be a disk that is not mounted.
    pub fn create_root(root: &Path) -> io::Result<()> {
        create_folder(root, PRIVATE)
    }

    pub fn open(root: &Path) -> Self {
        let mode = root.join(MARKER).metadata().map_or(PRIVATE, |marker| marker.permissions().mode() & 0o666 | PRIVATE);
        Self { root: root.to_owned(), mode }
    }

    /// Runs `work` on a thread that may block.
    fn spawn<'a, T: Send + 'static>(
        &self,
        action: &'static str,
        path: &'a str,
        work: impl FnOnce(&Self, &Path) -> io::Result<T> + Send + 'static,
    ) -> LocalBoxFuture<'a, Result<T, StoreError>> {
        let (directory, whole) = (self.clone(), self.root.join(path));
        let failed = move |error: io::Error| StoreError { action, path: path.to_owned(), reason: error.to_string() };
        let task = tokio::task::spawn_blocking(move || work(&directory, &whole));
        task.map(move |ended| ended.map_err(io::Error::from).flatten().map_err(failed)).boxed_local()
    }

    /// The folders above `file`, up to the root.
    fn folders<'a>(&self, file: &'a Path) -> Vec<&'a Path> {
        file.ancestors().skip(1).take_while(|folder| folder.starts_with(&self.root)).collect()
    }

    fn write(&self, file: &Path, bytes: &[u8]) -> io::Result<bool> {
        let folders = self.folders(file);
        folders.iter().rev().try_for_each(|folder| create_folder(folder, self.mode))?;

        let mut staged =
            tempfile::Builder::new().permissions(Permissions::from_mode(self.mode)).tempfile_in(folders[0])?;
        staged.as_file_mut().write_all(bytes)?;
        staged.as_file().sync_all()?;

        // This is a rename with RENAME_NOREPLACE, or a hard link where the file system lacks that.
        let is_new = match staged.persist_noclobber(file).map_err(|failed| failed.error) {
            Ok(_) => true,
            Err(error) if error.kind() == ErrorKind::AlreadyExists => false,
            Err(error) if matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::Unsupported) => {
                return Err(io::Error::other(format!(
                    "{error}: an archive needs a file system with hard links or RENAME_NOREPLACE"
                )));
            }
            Err(error) => return Err(error),
        };
        File::open(folders[0])?.sync_all()?;
        Ok(is_new)
    }

    fn remove(&self, file: &Path) -> io::Result<()> {
        unless_absent(fs::remove_file(file))?;
        // This ends at the first folder that is not empty.
        let _ = self.folders(file).into_iter().filter(|folder| *folder != self.root).try_for_each(fs::remove_dir);
        Ok(())
    }
}

impl Store for Directory {
    fn get<'a>(&'a self, path: &'a str) -> LocalBoxFuture<'a, Result<Option<Bytes>, StoreError>> {
        self.spawn("read", path, |_, file| unless_absent(fs::read(file).map(Bytes::from)))
    }

    fn create<'a>(&'a self, path: &'a str, bytes: Bytes) -> LocalBoxFuture<'a, Result<bool, StoreError>> {
        self.spawn("write", path, move |directory, file| directory.write(file, &bytes))
    }

    fn delete<'a>(&'a self, paths: &'a [String]) -> LocalBoxFuture<'a, Result<(), StoreError>> {
        let delete = async move {
            for path in paths {
                self.spawn("delete", path, Self::remove).await?;
            }
            Ok(())
        };
        delete.boxed_local()
    }

    fn list<'a>(&'a self, folder: &'a str) -> LocalBoxFuture<'a, Result<Vec<String>, StoreError>> {
        self.spawn("list the folder", folder, |_, folder| {
            let entries = unless_absent(fs::read_dir(folder))?.into_iter().flatten();
            entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
        })
    }
}

/// Creates a folder durably, unless it exists. Whoever may read files of `file_mode` may enter it.
fn create_folder(folder: &Path, file_mode: u32) -> io::Result<()> {
    match DirBuilder::new().mode(file_mode | (file_mode & 0o444) >> 2).create(folder) {
        Ok(()) => File::open(folder.join(".."))?.sync_all(),
        Err(_) if folder.exists() => Ok(()),
        Err(error) => Err(error),
    }
}

fn unless_absent<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Ok(None),
        result => result.map(Some),
    }
}
