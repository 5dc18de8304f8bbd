//! The journal's tail, which its writer lends to the node: a small block is committed with one write and one flush,
//! without Python.

use sequencer::log::end::LogEnd;
use std::ffi::c_int;
use std::io::Error;

/// Part of the journal's format, as in `journal/storage/tail.py`.
const PAGE_BYTES: usize = 4096;

/// The tail's files and the end of the log: `seriatim_tail_t`.
#[repr(C)]
pub struct Tail {
    /// The last block of the log.
    end: LogEnd,
    /// The file of pages, one block each.
    file: c_int,
    /// The file in which readers see which blocks are on disk.
    end_file: c_int,
    /// Pages whose block is not stored elsewhere yet.
    used: u32,
    /// Number of pages; 0 while the tail is not lent.
    pages: u32,
    /// Total size allowed for further blocks.
    room_bytes: u32,
    /// The errno of a failed write, or 0.
    error: c_int,
}

impl Tail {
    /// Writes a block to the next page, and returns true once it is on disk. A block that does not fit, is not the next
    /// one or cannot be written is left to the tail's writer, which stores it elsewhere or reports the error.
    pub fn put(&mut self, block: &[u8]) -> bool {
        let mut end = self.end;
        if self.used >= self.pages || block.len() > PAGE_BYTES.min(self.room_bytes as usize) || !end.advance(block) {
            return false;
        }
        if let Err(error) = self.write(block) {
            self.error = error;
            return false;
        }
        self.end = end;
        self.used += 1;
        self.room_bytes -= block.len() as u32;
        true
    }

    /// Writes a whole page, because the kernel would first read an uncached page from disk for a partial write.
    fn write(&self, block: &[u8]) -> Result<(), c_int> {
        let mut page = [0; PAGE_BYTES];
        page[..block.len()].copy_from_slice(block);
        let start = self.used as usize * PAGE_BYTES;
        // SAFETY: `page` holds `PAGE_BYTES` readable bytes.
        let written = unsafe { libc::pwrite(self.file, page.as_ptr().cast(), PAGE_BYTES, start as libc::off_t) };
        match usize::try_from(written) {
            Err(_) => return Err(last_error()),
            Ok(written) if written < PAGE_BYTES => return Err(libc::ENOSPC), // a quota or limit ends within the page
            Ok(_) => {}
        }
        // SAFETY: `fdatasync` takes no pointers.
        if unsafe { libc::fdatasync(self.file) } < 0 { Err(last_error()) } else { Ok(()) }
    }

    /// Publishes to readers which blocks are on disk. If this write fails, the one for the next block covers it.
    pub fn publish(&self) {
        let (first, last) = (self.end.index + 1 - u64::from(self.used), self.end.index);
        let range = [first.to_le_bytes(), last.to_le_bytes()];
        // SAFETY: the pointer and length are those of a local array.
        unsafe { libc::pwrite(self.end_file, range.as_ptr().cast(), size_of_val(&range), 0) };
    }
}

fn last_error() -> c_int {
    Error::last_os_error().raw_os_error().unwrap_or(libc::EIO)
}
