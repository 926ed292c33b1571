//! A small disk for one node that can be filled up: a file system in memory.

use rustix::fs::{FallocateFlags, fallocate, fstatvfs};
use rustix::mount::{MountFlags, UnmountFlags, mount, mount_remount, unmount};
use std::ffi::CString;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The prefix of the files that take up space.
const BALLAST: &str = "ballast-";

/// A small disk, which is removed with everything on it when dropped.
#[derive(Debug)]
pub struct SmallDisk {
    path: PathBuf,
}

impl SmallDisk {
    /// Mounts an empty disk of this size on the empty folder `path`, which is created if necessary. Needs root.
    pub fn mount(path: &Path, bytes: u64) -> Self {
        fs::create_dir_all(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        let options = CString::new(format!("size={bytes}")).expect("a number");
        match mount("icefarm-test", path, "tmpfs", MountFlags::empty(), options.as_c_str()) {
            Ok(()) => Self { path: path.to_owned() },
            Err(error) => panic!("cannot mount a small disk on {}: {error}", path.display()),
        }
    }

    /// Takes up all the free space except about this many bytes. It does so in one step: a node that notices a full disk in the meantime
    /// releases its reserve, and that space must not be taken too.
    pub fn fill_but(&self, bytes: u64) {
        let nth = self.ballasts().len();
        let ballast = File::create(self.path.join(format!("{BALLAST}{nth}"))).expect("a file can be made");
        crate::until("the disk is filled", Duration::from_secs(10), || {
            let disk = fstatvfs(&ballast).map_err(|error| error.to_string())?;
            let taken = (disk.f_bavail * disk.f_frsize).saturating_sub(bytes);
            if taken == 0 {
                return Ok(());
            }
            fallocate(&ballast, FallocateFlags::empty(), 0, taken).map_err(|error| error.to_string())
        });
    }

    /// Frees all the space that [`SmallDisk::fill_but`] took up.
    pub fn clear(&self) {
        let ballasts = self.ballasts();
        assert!(!ballasts.is_empty(), "nothing was taken");
        for ballast in ballasts {
            fs::remove_file(ballast).expect("what was taken is there");
        }
    }

    /// From now on, nothing on it can be changed.
    pub fn make_read_only(&self) {
        mount_remount(&self.path, MountFlags::RDONLY, "").expect("nobody uses the disk");
    }

    fn ballasts(&self) -> Vec<PathBuf> {
        let files = fs::read_dir(&self.path).expect("a folder").map(|file| file.expect("listed").path());
        files.filter(|file| file.file_name().is_some_and(|name| name.to_string_lossy().starts_with(BALLAST))).collect()
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // A lazy unmount: the file system goes away when the last process that still uses it has ended. Nothing of it may remain.
        if let Err(error) = unmount(&self.path, UnmountFlags::DETACH) {
            eprintln!("cannot unmount {}: {error}", self.path.display());
        }
    }
}
