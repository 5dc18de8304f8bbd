//! The FIFOs through which senders wake a thread that waits on descriptors, and so cannot wait on its futex word.
//!
//! A word's FIFO is in the driver's directory, and is named after the counter's id. It is never removed, so a sender
//! may keep it open while the counter passes to another client.

use crate::parking::{BLOCKED, PARKED, PARKED_ON_FIFO, RUNNING, futex_wake, wake_relief};
use crate::sys::{aeron_context, aeron_context_get_dir, aeron_t};
use std::collections::BTreeMap;
use std::ffi::{CStr, CString, OsStr};
use std::fs::{File, Permissions};
use std::io::{self, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileTypeExt, MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicI64, AtomicUsize, Ordering};

/// The FIFOs that the senders of a process keep open: a quarter of the usual limit on descriptors. Others are opened
/// for each wake-up.
const KEPT_OPEN_MAX: usize = 256;
static KEPT_OPEN: AtomicUsize = AtomicUsize::new(0);

/// A sender's ends of the FIFOs of one driver.
pub struct WakeupFifos {
    dir: PathBuf,
    open: BTreeMap<i32, File>,
}

impl WakeupFifos {
    /// Creates the set for the driver in `dir`. A FIFO is opened at its first use.
    pub fn new(dir: &Path) -> Self {
        Self { dir: dir.into(), open: BTreeMap::new() }
    }

    /// Wakes the owner of a futex word in the way that it has announced. The caller has issued a fence since its send.
    #[inline]
    pub fn unpark(&mut self, word: &AtomicI64, counter_id: i32) {
        // If the exchange fails, the owner was woken or has announced another park, and so polls again.
        let state = word.load(Ordering::Relaxed);
        let reset = || word.compare_exchange(state, RUNNING, Ordering::SeqCst, Ordering::Relaxed).is_ok();
        match state {
            PARKED if reset() => futex_wake(word, 1),
            PARKED_ON_FIFO if reset() => self.signal(counter_id),
            BLOCKED if reset() => wake_relief(word),
            _ => {}
        }
    }

    fn signal(&mut self, counter_id: i32) {
        let write = |mut fifo: &File| _ = fifo.write(&[0]); // a full FIFO is readable too
        if let Some(fifo) = self.open.get(&counter_id) {
            write(fifo);
        } else if let Ok(fifo) = open(&path(&self.dir, counter_id)) {
            write(&fifo);
            if KEPT_OPEN.load(Ordering::Relaxed) < KEPT_OPEN_MAX {
                KEPT_OPEN.fetch_add(1, Ordering::Relaxed);
                self.open.insert(counter_id, fifo);
            }
        }
    }

    /// Closes the FIFOs of all counters but these.
    pub(crate) fn retain(&mut self, counter_ids: &[i32]) {
        let count = self.open.len();
        self.open.retain(|id, _| counter_ids.contains(id));
        KEPT_OPEN.fetch_sub(count - self.open.len(), Ordering::Relaxed);
    }
}

impl Drop for WakeupFifos {
    fn drop(&mut self) {
        self.retain(&[]);
    }
}

/// Opens the FIFO of a futex word for its owner. Fails unless every user of the driver can write to it.
pub fn create(dir: &Path, counter_id: i32) -> io::Result<File> {
    let (path, cnc) = (path(dir, counter_id), dir.join("cnc.dat").metadata()?);
    let name = CString::new(path.as_os_str().as_bytes())?;
    // SAFETY: the name is NUL-terminated.
    let is_new = unsafe { libc::mkfifo(name.as_ptr(), 0o600) } == 0;
    let fifo = open(&path)?;
    if is_new {
        fchown(&fifo, Some(cnc.uid()), Some(cnc.gid())).or_else(|_| fchown(&fifo, None, Some(cnc.gid()))).ok();
        // Whoever may only read the driver's files must not consume wake-ups.
        let writers = cnc.mode() & 0o222;
        fifo.set_permissions(Permissions::from_mode(writers | writers << 1))?;
    }
    let own = fifo.metadata()?;
    let is_accessible = match cnc.mode() & 0o022 {
        0 => own.uid() == cnc.uid(),
        0o020 => own.gid() == cnc.gid() && own.mode() & 0o020 != 0,
        _ => own.mode() & 0o002 != 0,
    };
    if is_accessible { Ok(fifo) } else { Err(io::ErrorKind::PermissionDenied.into()) }
}

fn path(dir: &Path, counter_id: i32) -> PathBuf {
    dir.join(format!("wakeup-{counter_id}"))
}

/// Opens both ends, so that a write never raises SIGPIPE, and a read never finds the end of the file.
pub(crate) fn open(path: &Path) -> io::Result<File> {
    let fifo = File::options().read(true).write(true).custom_flags(libc::O_NONBLOCK | libc::O_NOFOLLOW).open(path)?;
    if fifo.metadata()?.file_type().is_fifo() { Ok(fifo) } else { Err(io::ErrorKind::InvalidData.into()) }
}

/// Returns the directory of a client's driver.
///
/// # Safety
/// `client` is open.
pub(crate) unsafe fn driver_dir(client: *mut aeron_t) -> PathBuf {
    // SAFETY: the client's context holds a NUL-terminated path.
    OsStr::from_bytes(unsafe { CStr::from_ptr(aeron_context_get_dir(aeron_context(client))) }.to_bytes()).into()
}
