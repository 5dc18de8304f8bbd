//! Runs an embedded driver's duty cycles on the thread that has the work, which saves a hand-off in each direction.
//!
//! A publisher sends its own datagrams, and a subscriber parks on the driver's sockets and receives its own. The
//! driver's thread does whatever they leave: see `../c/driver_invoker.c`.

use crate::counters::Counters;
use crate::parking::{PARKED_ON_FIFO, announce};
use crate::sender_parking::SenderWaker;
use crate::sys::{aeron_client_id, aeron_t};
use crate::wakeup_fifo::{self, driver_dir};
use std::ffi::{c_int, c_void};
use std::fs::{File, Metadata};
use std::io::{Read, Write};
use std::mem::MaybeUninit;
use std::os::fd::{AsRawFd, RawFd};
use std::os::unix::fs::MetadataExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

/// A reference to a driver in this process. It may outlive the driver, and then does nothing.
///
/// The functions are pointers so that programs which only park, such as tests, link without Aeron.
#[repr(C)]
pub(crate) struct Invoker {
    agent: *mut c_void,
    send: unsafe extern "C" fn(*mut c_void) -> bool,
    is_accepted: unsafe extern "C" fn(*mut c_void) -> bool,
    /// Returns true if `fifo` is readable.
    wait: unsafe extern "C" fn(*mut c_void, id: u64, fifo: RawFd, counter_id: c_int, timeout_ns: i64) -> bool,
    release: unsafe extern "C" fn(*mut c_void),
}

// SAFETY: any thread may call the functions, which synchronize among themselves.
unsafe impl Send for Invoker {}
// SAFETY: as above.
unsafe impl Sync for Invoker {}

unsafe extern "C" {
    fn seriatim_invoker_open(fifo_device: u64, fifo_inode: u64, invoker: *mut Invoker) -> bool;
}

impl Invoker {
    /// Finds the driver with this wake-up FIFO; `None` if it is in another process, or does not park.
    pub(crate) fn open(fifo: &Metadata) -> Option<Self> {
        let mut invoker = MaybeUninit::uninit();
        // SAFETY: the function initializes `invoker` if it returns true.
        unsafe { seriatim_invoker_open(fifo.dev(), fifo.ino(), invoker.as_mut_ptr()).then(|| invoker.assume_init()) }
    }

    /// Sends what has been published. Returns false if the driver's thread must be woken to continue.
    pub(crate) fn send(&self) -> bool {
        // SAFETY: `self` holds a reference to the agent.
        unsafe { (self.send)(self.agent) }
    }
}

impl Drop for Invoker {
    fn drop(&mut self) {
        // SAFETY: `self` holds a reference to the agent, and releases it only here.
        unsafe { (self.release)(self.agent) };
    }
}

/// Parks the thread that polls a client's streams on the sockets of its embedded driver, and on its word's FIFO.
pub struct SocketParker {
    invoker: Arc<Invoker>,
    /// Unique in this process, and not 0.
    id: u64,
    counter_id: i32,
    fifo: File,
}

impl SocketParker {
    /// Returns `None` unless the client has a futex word, and a parking driver in this process.
    ///
    /// # Safety
    /// `client` is open.
    pub unsafe fn open(client: *mut aeron_t) -> Option<Arc<Self>> {
        static NEXT_ID: AtomicU64 = AtomicU64::new(1);
        // SAFETY: the client is open, and the result keeps no pointer into it.
        let (invoker, counter_id, dir) = unsafe {
            let invoker = SenderWaker::open(client)?.invoker?;
            (invoker, Counters::new(client).futex_word(aeron_client_id(client))?, driver_dir(client))
        };
        let fifo = wakeup_fifo::create(&dir, counter_id).ok()?;
        Some(Arc::new(Self { invoker, id: NEXT_ID.fetch_add(1, Ordering::Relaxed), counter_id, fifo }))
    }

    /// Returns true if the next park should be [`Self::park`]: the driver has network images, all its clients can write
    /// to a FIFO, and no other thread waits on its sockets.
    #[inline]
    pub fn is_available(&self) -> bool {
        // SAFETY: the invoker holds a reference to the agent.
        unsafe { (self.invoker.is_accepted)(self.invoker.agent) }
    }

    /// Asks the next sender to write to the FIFO. `word` is the client's futex word. Returns true if that was not
    /// asked yet.
    pub fn announce(word: &AtomicI64) -> bool {
        announce(word, PARKED_ON_FIFO)
    }

    /// Waits for a wake-up, a datagram or the timeout, and receives the datagrams. The caller has announced a park on
    /// its FIFO, and polled since. It may return early.
    pub fn park(&self, timeout: Duration) {
        let (fifo, timeout_ns) = (self.fifo.as_raw_fd(), i64::try_from(timeout.as_nanos()).unwrap_or(i64::MAX));
        // SAFETY: the invoker holds a reference to the agent, and the counter's id is one of that driver's.
        if unsafe { (self.invoker.wait)(self.invoker.agent, self.id, fifo, self.counter_id, timeout_ns) } {
            _ = (&self.fifo).read(&mut [0; 64]);
        }
    }

    /// Ends the current park, or else the next.
    pub fn unpark(&self) {
        _ = (&self.fifo).write(&[0]); // a full FIFO is readable too
    }
}
