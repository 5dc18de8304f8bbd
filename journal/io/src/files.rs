//! The open files of a write-ahead log.

use crate::index::IndexFile;
use journal::record::{HardState, PAGE_BYTES};
use journal::ring::{Location, Record, Ring};
use sequencer::limits::BLOCK_BODY_BYTES_MAX;
use sequencer::log::end::LogEnd;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

pub(crate) const NAME: &str = "wal";
const UNFINISHED_NAME: &str = "wal.new";

/// A journal's `wal` and `wal-index`. Python allocates both, with the journal's permissions.
pub struct WalFiles {
    log: File,
    pub(crate) index: IndexFile,
}

/// Advises the page cache about a whole file. Read-ahead would cache the log in large folios, and flushing one page of
/// such a folio takes half as much processor time again.
#[allow(unsafe_code)]
fn advise(file: &File, advice: i32) {
    // SAFETY: the call takes no pointer, and changes no data.
    unsafe { libc::posix_fadvise(file.as_raw_fd(), 0, 0, advice) };
}

impl WalFiles {
    /// Opens the files for writing. The caller holds the journal's writer lock.
    pub fn open(folder: &Path) -> io::Result<Self> {
        Self::open_as(folder, true)
    }

    pub(crate) fn open_as(folder: &Path, is_writable: bool) -> io::Result<Self> {
        let log = File::options().read(true).write(is_writable).open(folder.join(NAME))?;
        advise(&log, libc::POSIX_FADV_RANDOM);
        Ok(Self { log, index: IndexFile::open(folder, is_writable)? })
    }

    /// Durably turns the zero-filled `wal.new` into an empty log that continues after `end`.
    pub(crate) fn create(folder: &Path, salt: u64, end: &LogEnd) -> io::Result<(Self, Ring)> {
        let file = File::options().write(true).open(folder.join(UNFINISHED_NAME))?;
        let state = HardState { term: end.term, commit: end.index, ..HardState::default() };
        let (ring, start) = Ring::create(file.metadata()?.len() as usize, salt, state, end.index);
        file.write_all_at(&start, 0)?;
        file.sync_all()?;
        fs::rename(folder.join(UNFINISHED_NAME), folder.join(NAME))?;
        File::open(folder)?.sync_all()?;
        Ok((Self::open(folder)?, ring))
    }

    /// Returns the whole log, for [`journal::recovery::recover`].
    pub fn read_all(&self) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; self.log.metadata()?.len() as usize];
        self.log.read_exact_at(&mut bytes, 0)?;
        advise(&self.log, libc::POSIX_FADV_DONTNEED);
        Ok(bytes)
    }

    /// Writes a record and flushes it.
    pub fn write(&self, record: &Record) -> io::Result<()> {
        self.log.write_all_at(&record.bytes, record.offset as u64)?;
        self.log.sync_data()
    }

    /// Makes consecutive committed blocks visible to readers and checkpoints. They must be durable at their locations.
    pub fn publish(&self, locations: &[Location]) -> io::Result<()> {
        self.index.publish(locations)
    }

    /// Resets the index, so that the last published block is the segments' last one.
    pub fn reset_index(&self, checkpointed: u64) -> io::Result<()> {
        self.index.set_last(checkpointed)
    }

    /// Reads a published block into `stored`. Returns false if it has been overwritten, or is corrupt.
    pub(crate) fn read_block(&self, location: &Location, stored: &mut Vec<u8>) -> io::Result<bool> {
        if !self.can_allocate(location, stored.capacity())? {
            return Ok(false);
        }
        stored.resize(location.length as usize, 0);
        self.read_into(location, stored)
    }

    /// Reads a published block into memory of its own. Returns `None` where [`Self::read_block`] returns false.
    pub(crate) fn read_shared_block(&self, location: &Location) -> io::Result<Option<Arc<[u8]>>> {
        if !self.can_allocate(location, BLOCK_BODY_BYTES_MAX)? {
            return Ok(None);
        }
        let mut block: Arc<[u8]> = std::iter::repeat_n(0, location.length as usize).collect();
        Ok(self.read_into(location, Arc::make_mut(&mut block))?.then_some(block))
    }

    /// Returns false for a corrupt slot, which must not cause an allocation of gigabytes. A length up to
    /// `unchecked_bytes` costs no system call.
    fn can_allocate(&self, location: &Location, unchecked_bytes: usize) -> io::Result<bool> {
        let length = location.length as usize;
        Ok(length <= unchecked_bytes.max(PAGE_BYTES) || length as u64 <= self.log.metadata()?.len())
    }

    fn read_into(&self, location: &Location, stored: &mut [u8]) -> io::Result<bool> {
        match self.log.read_exact_at(stored, location.offset.into()) {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(false),
            result => result.map(|()| location.holds(stored)),
        }
    }
}
