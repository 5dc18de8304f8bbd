//! A client of the media driver. Its conductor has no thread: it runs in [`AeronClient::do_work`], so that Aeron never
//! changes a resource while the link uses it.

use aeron_io::images::{Images, POLL_MAX};
use aeron_io::invoker::SocketParker;
use aeron_io::parking::FUTEX_WORD_TYPE_ID;
use aeron_io::sender_parking::SenderWaker;
use aeron_io::sys::*;
use aeron_io::{conductor, driver_lock};
use std::cell::{Cell, OnceCell, RefCell};
use std::ffi::{CStr, CString, c_char, c_int, c_void};
use std::fs::File;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::ptr::{self, null_mut};
use std::sync::Arc;
use std::sync::atomic::AtomicI64;
use std::time::Duration;

/// Silence after which the driver counts as dead.
const DRIVER_TIMEOUT_MS: u64 = 5_000;
/// Maximum heartbeat age at connect. Below the timeout, because `aeron_init` blocks on a driver that has timed out.
const ACTIVE_WITHIN_MS: i64 = 4_000;
/// Limit on the conductor's duty cycles in one `do_work`.
const CYCLES_MAX: usize = 256;
/// Aeron's counter types for the retransmission requests that a sender gets, and that a receiver sends.
const NAK_TYPE_IDS: [i32; 2] = [19, 20];

/// A connection to the driver, with the futex word on which senders wake this client.
pub struct AeronClient {
    pub raw: *mut aeron_t,
    pub sender: Option<SenderWaker>,
    sockets: OnceCell<Option<Arc<SocketParker>>>,
    images: Option<RefCell<Images>>,
    is_woken_by_driver: bool,
    context: *mut aeron_context_t,
    dir: PathBuf,
    cnc_inode: u64,
    adding_word: Cell<*mut aeron_async_add_counter_t>,
    word: Cell<*const AtomicI64>,
    is_abandoned: Cell<bool>,
    /// The reasons for which receivers have rejected publications, by registration id. Aeron holds the box's address.
    rejections: Box<RefCell<Vec<(i64, String)>>>,
}

impl AeronClient {
    /// Connects to the driver in `dir`. The error says why that is not possible now.
    pub fn connect(dir: &Path) -> Result<Self, String> {
        Self::connect_as(dir, c"seriatim-client")
    }

    /// Like [`Self::connect`], with the name that the driver's counters show.
    pub fn connect_as(dir: &Path, name: &CStr) -> Result<Self, String> {
        let remedy = "start the venue with `seriatim up`, or on a client's own machine run `seriatim driver`";
        let absent = || format!("no media driver in {}; {remedy}", dir.display());
        let path = CString::new(dir.as_os_str().as_bytes()).map_err(|_| absent())?;
        let cnc_inode = live_cnc_inode(dir).map_err(|error| match error.kind() {
            std::io::ErrorKind::PermissionDenied => {
                format!("this user may not use the media driver in {}", dir.display())
            }
            _ => absent(),
        })?;
        // SAFETY: `path` is NUL-terminated.
        if !unsafe { aeron_is_driver_active(path.as_ptr(), ACTIVE_WITHIN_MS, ignore_log) } {
            return Err(absent());
        }
        let mut client = Self {
            raw: null_mut(),
            sender: None,
            sockets: OnceCell::new(),
            images: None,
            is_woken_by_driver: false,
            context: null_mut(),
            dir: dir.into(),
            cnc_inode,
            adding_word: Cell::new(null_mut()),
            word: Cell::new(ptr::null()),
            is_abandoned: Cell::new(false),
            rejections: Box::default(),
        };
        let (rejections, label) = (ptr::from_ref(&*client.rejections).cast_mut().cast(), c"asleep");
        // SAFETY: each call runs only if the ones before it have succeeded. The context copies the strings, and `drop`
        // closes the client before `rejections` is freed.
        let is_started = unsafe {
            aeron_context_init(&raw mut client.context) >= 0
                && aeron_context_set_dir(client.context, path.as_ptr()) >= 0
                && aeron_context_set_client_name(client.context, name.as_ptr()) >= 0
                && aeron_context_set_driver_timeout_ms(client.context, DRIVER_TIMEOUT_MS) >= 0
                && aeron_context_set_use_conductor_agent_invoker(client.context, true) >= 0
                && aeron_context_set_error_handler(client.context, ignore_error, null_mut()) >= 0
                && aeron_context_set_publication_error_frame_handler(client.context, on_rejection, rejections) >= 0
                && aeron_init(&raw mut client.raw, client.context) >= 0
                && seriatim_client_survive_clock_steps(client.raw) >= 0
                && seriatim_client_wake_driver(client.raw) >= 0
                && aeron_start(client.raw) >= 0
                && aeron_async_add_counter(
                    client.adding_word.as_ptr(),
                    client.raw,
                    FUTEX_WORD_TYPE_ID,
                    ptr::null(),
                    0,
                    label.as_ptr(),
                    label.count_bytes(),
                ) >= 0
        };
        if is_started {
            // SAFETY: the client is open, and each outbox that gets a clone is stored with a reference to `client`.
            unsafe {
                client.sender = SenderWaker::open(client.raw);
                client.images = Some(Images::new(client.raw).into());
                client.is_woken_by_driver = conductor::is_woken_by_driver(client.raw);
            }
            // A starting driver may have replaced the file meanwhile. A later check would then end a working logon.
            client.check_driver();
            if client.is_closed() { Err(absent()) } else { Ok(client) }
        } else {
            Err(format!("cannot use the media driver in {}: {}", dir.display(), last_error()))
        }
    }

    /// Runs the conductor.
    pub fn do_work(&self) {
        // SAFETY: the client is allocated, and in invoker mode.
        (0..CYCLES_MAX).find(|_| self.is_closed() || unsafe { aeron_main_do_work(self.raw) } <= 0);
        if self.adding_word.get().is_null() || self.is_closed() {
            return;
        }
        let mut counter = null_mut();
        // SAFETY: the registration is valid until a poll returns nonzero, and the counter until the client is closed.
        unsafe {
            match aeron_async_add_counter_poll(&raw mut counter, self.adding_word.get()) {
                0 => return,
                1.. => self.word.set(aeron_counter_addr(counter).cast()),
                _ => {} // without a word the client merely wakes later
            }
        }
        self.adding_word.set(null_mut());
    }

    /// Returns true once streams may be added. The futex word is registered first: a sender looks for it only once.
    pub fn is_ready(&self) -> bool {
        self.adding_word.get().is_null() && !self.is_closed()
    }

    /// Returns true if the driver is dead, or has timed this client out.
    #[inline]
    pub fn is_closed(&self) -> bool {
        // SAFETY: the client is allocated.
        self.is_abandoned.get() || unsafe { aeron_is_closed(self.raw) }
    }

    /// Closes the client if its driver has exited or was replaced, which Aeron notices only after its timeout.
    pub fn check_driver(&self) {
        self.is_abandoned.set(self.is_closed() || live_cnc_inode(&self.dir).ok() != Some(self.cnc_inode));
    }

    /// Returns the futex word, if the driver has granted one.
    #[inline]
    pub fn word(&self) -> Option<&AtomicI64> {
        // SAFETY: the counter stays mapped until the client is dropped.
        unsafe { self.word.get().as_ref() }
    }

    /// Returns the parker of an embedded driver, if the next park should receive for it.
    pub fn sockets(&self) -> Option<Arc<SocketParker>> {
        self.word()?;
        // SAFETY: the client is allocated.
        let sockets = self.sockets.get_or_init(|| unsafe { SocketParker::open(self.raw) });
        sockets.as_ref().filter(|sockets| sockets.is_available()).cloned()
    }

    /// Returns the longest park that the senders allow; see [`Images::park_limit`].
    pub fn park_limit(&self) -> Duration {
        self.word().and(self.images.as_ref()).map_or(POLL_MAX, |images| images.borrow_mut().park_limit())
    }

    /// Returns the tail of the driver's broadcast buffer and the conductor's position, if the driver wakes that futex.
    pub fn broadcast(&self) -> Option<(*const AtomicI64, i64)> {
        // SAFETY: the client is allocated, and the caller runs its conductor.
        let read =
            || unsafe { (conductor::broadcast_tail(self.raw), conductor::progress(self.raw).broadcast_position) };
        self.is_woken_by_driver.then(read)
    }

    /// Takes the reason for which the receiver of a publication has rejected it.
    #[inline]
    pub fn take_rejection(&self, registration_id: i64) -> Option<String> {
        let mut rejections = self.rejections.borrow_mut();
        let reason = rejections.extract_if(.., |(id, _)| *id == registration_id).last();
        reason.map(|(_, reason)| reason)
    }

    /// Returns the driver's recent report of a path whose MTU is too small.
    pub fn mtu_warning(&self) -> Option<String> {
        let mut text = [0_u8; 512];
        // SAFETY: the client is allocated, and at most `text.len()` bytes are written.
        unsafe { seriatim_client_mtu_warning(self.raw, text.as_mut_ptr().cast(), text.len()) };
        let text = CStr::from_bytes_until_nul(&text).ok().filter(|text| !text.is_empty())?;
        Some(text.to_string_lossy().into())
    }

    /// Returns the retransmission requests of the streams whose session id and stream id match.
    pub fn retransmissions(&self, matches: &dyn Fn(i32, i32) -> bool) -> u64 {
        type Sum<'a> = (&'a dyn Fn(i32, i32) -> bool, u64);
        unsafe extern "C" fn add(
            value: i64,
            _: i32,
            type_id: i32,
            key: *const u8,
            key_length: usize,
            _: *const c_char,
            _: usize,
            sum: *mut c_void,
        ) {
            if NAK_TYPE_IDS.contains(&type_id) && key_length >= 16 {
                // SAFETY: `sum` points to the caller's `Sum`. The key holds an 8-byte registration id, then the session
                // id and the stream id.
                let ((matches, sum), [session, stream]) =
                    unsafe { (&mut *sum.cast::<Sum>(), key.add(8).cast::<[i32; 2]>().read_unaligned()) };
                *sum += if matches(session, stream) { value as u64 } else { 0 };
            }
        }
        let mut sum: Sum = (matches, 0);
        // SAFETY: the client is allocated, and `sum` outlives the call.
        unsafe { aeron_counters_reader_foreach_counter(aeron_counters_reader(self.raw), add, (&raw mut sum).cast()) };
        sum.1
    }
}

impl Drop for AeronClient {
    fn drop(&mut self) {
        // SAFETY: both functions accept null, and every connection that uses the client holds a reference to it.
        unsafe {
            aeron_close(self.raw);
            aeron_context_close(self.context);
        }
    }
}

/// Returns Aeron's last error on this thread, without the stack of its C functions.
pub fn last_error() -> String {
    // SAFETY: `aeron_errmsg` returns a NUL-terminated thread-local string.
    let text = unsafe { CStr::from_ptr(aeron_errmsg()) }.to_string_lossy();
    let causes = text.lines().map(|line| line.split_once("] ").map_or(line, |(_, cause)| cause).trim());
    causes.filter(|cause| !cause.is_empty() && !cause.ends_with(']')).collect::<Vec<_>>().join(": ")
}

/// Returns the inode of the driver's CnC file. Fails if it cannot be used, or if the driver's lock file shows that its
/// process has exited. Aeron's own drivers have no such file.
fn live_cnc_inode(dir: &Path) -> std::io::Result<u64> {
    let inode = File::options().read(true).write(true).open(dir.join("cnc.dat"))?.metadata()?.ino();
    if driver_lock::is_locked(dir) == Some(false) { Err(std::io::ErrorKind::NotFound.into()) } else { Ok(inode) }
}

extern "C" fn ignore_log(_: *const c_char) {}

/// Replaces Aeron's default error handler, which ends the process. A fatal error also closes the client, which the link
/// notices.
extern "C" fn ignore_error(_: *mut c_void, _: c_int, _: *const c_char) {}

unsafe extern "C" fn on_rejection(rejections: *mut c_void, error: *mut aeron_publication_error_values_t) {
    // SAFETY: this runs within `do_work`, on the client's own list. The message follows the frame's fixed part.
    unsafe {
        let length = (*error).error_message_length.max(0) as usize;
        let reason = std::slice::from_raw_parts((&raw const (*error).error_message).cast(), length);
        let rejection = ((*error).registration_id, String::from_utf8_lossy(reason).into_owned());
        (*rejections.cast::<RefCell<Vec<(i64, String)>>>()).borrow_mut().push(rejection);
    }
}
