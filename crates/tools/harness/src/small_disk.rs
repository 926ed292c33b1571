//! A small disk for one node, which can fill up or hang.

use crate::{Error, administer, poll};
use rustix::fs::{FallocateFlags, fallocate, fstatvfs};
use rustix::mount::{MountFlags, UnmountFlags, mount_remount, unmount};
use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// The prefix of the files that take up space.
const BALLAST: &str = "ballast-";

/// A small disk, which is removed with everything on it when dropped. Needs root.
#[derive(Debug)]
pub struct SmallDisk {
    path: PathBuf,
    /// The root of the mounted file system.
    root: File,
}

impl SmallDisk {
    /// Mounts an empty file system in memory on the empty folder `path`, which is created if necessary.
    pub fn mount(path: &Path, bytes: u64) -> Result<Self, Error> {
        Self::mount_with(
            path,
            Command::new("mount").args(["-t", "tmpfs", "-o", &format!("size={bytes}"), "icefarm-test"]),
        )
    }

    /// Like [`SmallDisk::mount`], with ext4 in the new file `image`. Only such a disk can be frozen.
    pub fn mount_image(path: &Path, bytes: u64, image: &Path) -> Result<Self, Error> {
        let created = File::create_new(image).and_then(|file| file.set_len(bytes));
        created.map_err(Error::io(format!("create {}", image.display())))?;
        administer(Command::new("mkfs.ext4").arg("-q").arg(image))?;
        let disk = Self::mount_with(path, Command::new("mount").args(["-o", "loop"]).arg(image))?;
        fs::remove_dir(path.join("lost+found")).map_err(Error::io(format!("empty {}", path.display())))?;
        Ok(disk)
    }

    fn mount_with(path: &Path, mount: &mut Command) -> Result<Self, Error> {
        fs::create_dir_all(path).map_err(Error::io(format!("create {}", path.display())))?;
        administer(mount.arg(path))?;
        let root = File::open(path).map_err(Error::io(format!("open {}", path.display())))?;
        Ok(Self { path: path.to_owned(), root })
    }

    /// Takes up all the free space except about this many bytes. It does so in one step: a node that notices a full disk in the meantime
    /// releases its reserve, and that space must not be taken too.
    pub fn fill_but(&self, bytes: u64) -> Result<(), Error> {
        let path = self.path.join(format!("{BALLAST}{}", self.ballasts()?.len()));
        let ballast = File::create(&path).map_err(Error::io(format!("create {}", path.display())))?;
        poll("the disk is filled", Duration::from_secs(10), || {
            let disk = fstatvfs(&ballast).map_err(|error| error.to_string())?;
            let taken = (disk.f_bavail * disk.f_frsize).saturating_sub(bytes);
            if taken == 0 {
                return Ok(());
            }
            fallocate(&ballast, FallocateFlags::empty(), 0, taken).map_err(|error| error.to_string())
        })
    }

    /// Frees all the space that [`SmallDisk::fill_but`] took up. Fails if there is none.
    pub fn clear(&self) -> Result<(), Error> {
        let ballasts = self.ballasts()?;
        if ballasts.is_empty() {
            return Err(Error::Malformed { path: self.path.clone(), expected: "ballast".to_owned() });
        }
        ballasts.iter().try_for_each(fs::remove_file).map_err(Error::io(format!("clear {}", self.path.display())))
    }

    /// From now on, nothing on it can be changed.
    pub fn make_read_only(&self) -> Result<(), Error> {
        mount_remount(&self.path, MountFlags::RDONLY, "").map_err(Error::io(format!("remount {}", self.path.display())))
    }

    /// Blocks every write until [`SmallDisk::thaw`]. Not even SIGKILL ends a blocked process, so thaw the disk before waiting for one.
    pub fn freeze(&self) -> Result<(), Error> {
        self.fsfreeze("--freeze")
    }

    /// Lets the writes go on. Fails if the disk is not frozen.
    pub fn thaw(&self) -> Result<(), Error> {
        self.fsfreeze("--unfreeze")
    }

    fn fsfreeze(&self, action: &str) -> Result<(), Error> {
        // If somebody had unmounted the disk, its path would name the machine's own file system. The open root never does.
        let root = format!("/proc/{}/fd/{}", std::process::id(), self.root.as_raw_fd());
        administer(Command::new("fsfreeze").args([action, &root]))
    }

    fn ballasts(&self) -> Result<Vec<PathBuf>, Error> {
        let files = fs::read_dir(&self.path).map_err(Error::io(format!("list {}", self.path.display())))?.flatten();
        Ok(files
            .filter(|file| file.file_name().to_string_lossy().starts_with(BALLAST))
            .map(|file| file.path())
            .collect())
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // A frozen file system would outlive its mount, and keep its loop device.
        let _ = self.thaw();
        // A lazy unmount: the file system goes away when the last process that still uses it has ended. Nothing of it may remain.
        if let Err(error) = unmount(&self.path, UnmountFlags::DETACH) {
            eprintln!("cannot unmount {}: {error}", self.path.display());
        }
    }
}
