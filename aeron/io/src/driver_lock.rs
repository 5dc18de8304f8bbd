//! The lock file by which others know that a driver's process is alive: the kernel drops the lock when it ends.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::Path;

const LOCK_FILE: &str = "driver.lock";

/// Takes the lock of a driver's directory, until the file is closed.
pub fn lock(dir: &Path) -> io::Result<File> {
    let temporary = dir.join(format!("{LOCK_FILE}.new"));
    let file = File::options().write(true).create(true).truncate(false).mode(0o644).open(&temporary)?;
    // Where a file system has no locks, the heartbeat alone decides.
    if try_lock(&file, libc::LOCK_EX).is_ok() {
        // Only after locking: an unlocked lock file means that its driver is dead.
        fs::rename(&temporary, dir.join(LOCK_FILE))?;
    }
    Ok(file)
}

/// Returns true if the driver's process exists; `None` for a driver that takes no lock, such as Aeron's own programs.
pub fn is_locked(dir: &Path) -> Option<bool> {
    match try_lock(&File::open(dir.join(LOCK_FILE)).ok()?, libc::LOCK_SH) {
        Ok(()) => Some(false),
        Err(error) => (error.kind() == ErrorKind::WouldBlock).then_some(true),
    }
}

/// Removes this user's directories with this prefix whose drivers were killed, because they hold memory.
pub fn remove_dead(parent: &Path, prefix: &str) {
    let entries = fs::read_dir(parent).into_iter().flatten().flatten();
    for entry in entries.filter(|entry| entry.file_name().as_bytes().starts_with(prefix.as_bytes())) {
        // SAFETY: `geteuid` has no preconditions.
        let is_own = entry.metadata().is_ok_and(|it| it.is_dir() && it.uid() == unsafe { libc::geteuid() });
        if is_own && is_locked(&entry.path()) == Some(false) {
            _ = fs::remove_dir_all(entry.path());
        }
    }
}

fn try_lock(file: &File, mode: i32) -> io::Result<()> {
    // SAFETY: the descriptor is open.
    match unsafe { libc::flock(file.as_raw_fd(), mode | libc::LOCK_NB) } {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}
