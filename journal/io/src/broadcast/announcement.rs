//! The link from a directory to its ring: a read lock on one byte of the directory, whose offset names the memory.
//!
//! Unlike a file, a lock needs no disk write, is in no copy of the directory, and ends with its process.

use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::os::fd::AsRawFd;

/// The lock's offset: a generation in the upper half, and the memory's id in the lower.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Announcement(pub i64);

impl Announcement {
    /// Returns an announcement that supersedes all others: the forked child of a killed writer may still hold its lock.
    /// A first generation is random, because each IPC namespace assigns the same ids.
    pub fn next(directory: &File, memory_id: i32) -> io::Result<Self> {
        let random = || (RandomState::new().hash_one(memory_id) >> 34) as i64;
        let generation = Self::newest(directory)?.map_or_else(random, |newest| (newest.0 >> 32) + 1);
        Ok(Self((generation << 32) | i64::from(memory_id)))
    }

    /// Returns the newest announcement that was published through another descriptor.
    pub fn newest(directory: &File) -> io::Result<Option<Self>> {
        let (mut newest, mut start) = (None, 0);
        loop {
            let found = lock(directory, libc::F_OFD_GETLK, libc::F_WRLCK, start, 0)?;
            if i32::from(found.l_type) == libc::F_UNLCK || found.l_len != 1 {
                return Ok(newest);
            }
            (newest, start) = (Some(Self(found.l_start)), found.l_start + 1);
        }
    }

    pub fn memory_id(self) -> i32 {
        self.0 as i32
    }

    pub fn publish(self, directory: &File) -> io::Result<()> {
        lock(directory, libc::F_OFD_SETLK, libc::F_RDLCK, self.0, 1).map(drop)
    }

    /// Releases this descriptor's lock, which closing it would not do while a forked child has it open.
    pub fn withdraw(directory: &File) {
        lock(directory, libc::F_OFD_SETLK, libc::F_UNLCK, 0, 0).ok();
    }
}

/// Runs a lock command of fcntl(2). A length of 0 has no end.
fn lock(file: &File, command: i32, kind: i32, l_start: i64, l_len: i64) -> io::Result<libc::flock> {
    let mut range = libc::flock { l_type: kind as _, l_whence: libc::SEEK_SET as _, l_start, l_len, l_pid: 0 };
    // SAFETY: lock commands take a writable `flock`, which outlives the call.
    let result = unsafe { libc::fcntl(file.as_raw_fd(), command, &raw mut range) };
    if result == 0 { Ok(range) } else { Err(io::Error::last_os_error()) }
}
