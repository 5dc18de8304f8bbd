//! C ABI of the journal's write-ahead log.

use crate::error::guard;
use crate::sequencer::snapshot::Bytes;
use journal_io::read::{checkpoint_batch, committed_blocks, published_blocks};
use journal_io::{Appender, WalFiles};
use sequencer::log::end::LogEnd;
use sequencer_io::error::{Code, Error};
use std::ffi::{CStr, OsStr, c_char, c_int};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::time::Duration;

/// Published blocks: `seriatim_wal_published_t`.
#[repr(C)]
pub struct PublishedBlocks {
    blocks: *mut Bytes,
    last_index: u64,
    has_index: bool,
    is_overwritten: bool,
}

/// # Safety
/// `folder` is NUL-terminated, and `published` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_wal_read(
    folder: *const c_char,
    first: u64,
    last: u64,
    bytes_max: usize,
    published: *mut PublishedBlocks,
) -> c_int {
    let (folder, published) = unsafe { (path(folder), &mut *published) };
    errno_of(|| {
        let read = published_blocks(folder, first..=last, bytes_max)?;
        *published = PublishedBlocks {
            blocks: if read.blocks.is_empty() { std::ptr::null_mut() } else { Bytes::handed_out(read.blocks) },
            last_index: read.last_index.unwrap_or(0),
            has_index: read.last_index.is_some(),
            is_overwritten: read.is_overwritten,
        };
        Ok(())
    })
}

/// # Safety
/// `folder` is NUL-terminated, `end` is readable, and `blocks` and `damage` are writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_wal_recover(
    folder: *const c_char,
    end: *const LogEnd,
    blocks: *mut *mut Bytes,
    damage: *mut *mut Bytes,
) -> c_int {
    let (folder, end, blocks, damage) = unsafe { (path(folder), *end, &mut *blocks, &mut *damage) };
    errno_of(|| {
        let mut list = Vec::new();
        let found = committed_blocks(folder, end, |stored| push(&mut list, stored))?;
        *blocks = Bytes::handed_out(list);
        *damage = Bytes::handed_out(found.map(|found| found.to_string()).unwrap_or_default().into_bytes());
        Ok(())
    })
}

/// # Safety
/// `folder` is NUL-terminated, and `wal` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_wal_open(folder: *const c_char, checkpointed: u64, wal: *mut *mut WalFiles) -> c_int {
    let (folder, wal) = unsafe { (path(folder), &mut *wal) };
    errno_of(|| {
        let files = WalFiles::open(folder)?;
        files.reset_index(checkpointed)?;
        *wal = Box::into_raw(Box::new(files));
        Ok(())
    })
}

/// # Safety
/// `wal` comes from `seriatim_wal_open`, no thread is in a call on it, and it is not used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_wal_free(wal: *mut WalFiles) {
    drop(unsafe { Box::from_raw(wal) });
}

/// # Safety
/// `wal` is live, `end` is readable, and `blocks` and `published` are writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_wal_batch(
    wal: *const WalFiles,
    end: *const LogEnd,
    bytes_max: usize,
    blocks: *mut *mut Bytes,
    published: *mut u64,
) -> c_int {
    let (wal, end, blocks, published) = unsafe { (&*wal, *end, &mut *blocks, &mut *published) };
    errno_of(|| {
        let mut list = Vec::new();
        *published = checkpoint_batch(wal, end, bytes_max, |stored| push(&mut list, stored))?;
        *blocks = Bytes::handed_out(list);
        Ok(())
    })
}

/// # Safety
/// `folder` is NUL-terminated, `end` is readable, and `appender` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_appender_new(
    folder: *const c_char,
    salt: u64,
    end: *const LogEnd,
    appender: *mut *mut Appender,
) -> c_int {
    let (folder, end, appender) = unsafe { (path(folder), *end, &mut *appender) };
    errno_of(|| Appender::create(folder, salt, end).map(|created| *appender = Box::into_raw(Box::new(created))))
}

/// # Safety
/// `appender` comes from `seriatim_appender_new`, no thread is in a call on it, and it is not used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_appender_free(appender: *mut Appender) {
    drop(unsafe { Box::from_raw(appender) });
}

/// # Safety
/// `appender` is live, `stored` points to `length` readable bytes, and `is_appended` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_appender_append(
    appender: *const Appender,
    stored: *const u8,
    length: usize,
    block_bytes: usize,
    is_appended: *mut bool,
) -> c_int {
    let (appender, stored, is_appended) =
        unsafe { (&*appender, std::slice::from_raw_parts(stored, length), &mut *is_appended) };
    errno_of(|| {
        *is_appended = appender.append(stored, block_bytes)?;
        if *is_appended {
            appender.publish();
        }
        Ok(())
    })
}

/// # Safety
/// `appender` is live, and `end` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_appender_end(appender: *const Appender, end: *mut LogEnd) {
    unsafe { *end = (*appender).end() }
}

/// # Safety
/// `appender` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_appender_bytes(appender: *const Appender) -> u64 {
    unsafe { (*appender).appended_bytes() }
}

/// # Safety
/// `appender` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_appender_checkpointed(appender: *const Appender, index: u64) {
    unsafe { (*appender).checkpointed(index) }
}

/// # Safety
/// `appender` is live, and `end` is readable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_appender_continue_after(appender: *const Appender, end: *const LogEnd) {
    unsafe { (*appender).continue_after(*end) }
}

/// # Safety
/// `appender` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_appender_request_checkpoint(appender: *const Appender) {
    unsafe { (*appender).request_checkpoint() }
}

/// # Safety
/// `appender` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_appender_await_request(appender: *const Appender, timeout_ms: u32) -> bool {
    unsafe { (*appender).await_checkpoint_request(Duration::from_millis(u64::from(timeout_ms))) }
}

/// # Safety
/// `folder` is NUL-terminated, and outlives the result.
unsafe fn path<'a>(folder: *const c_char) -> &'a Path {
    Path::new(OsStr::from_bytes(unsafe { CStr::from_ptr(folder) }.to_bytes()))
}

/// Adds a stored block to a list.
fn push(list: &mut Vec<u8>, stored: &[u8]) {
    list.extend((stored.len() as u32).to_le_bytes());
    list.extend_from_slice(stored);
}

/// Runs `body`, and returns 0, the errno of its failure, or a negative code for a failure without one.
fn errno_of(body: impl FnOnce() -> io::Result<()>) -> c_int {
    guard(|| match body() {
        Ok(()) => Ok(0),
        Err(error) => error.raw_os_error().ok_or_else(|| Error::new(Code::BadBlock, error.to_string())),
    })
}
