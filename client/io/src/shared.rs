//! A link that any thread may use, with a conductor thread that does its periodic work.
//!
//! One mutex guards the state machine. No thread holds it while it waits, and the conductor takes it for microseconds a
//! hundred times per second, so the program's calls rarely contend for it.

use crate::checked_lock::{self, Entered};
use crate::transport::{AeronTransport, Channels};
use crate::wakeup::WakeupFd;
use aeron_io::parking::{announce_park, wait_for_sender};
use client::config::{Config, MS_NS};
use client::error::Error;
use client::link::Link;
use client::transport::Connection;
use client::wait::{Goal, Wait};
use std::mem::ManuallyDrop;
use std::ops::{Deref, DerefMut};
use std::os::fd::RawFd;
use std::ptr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Once, Weak};
use std::time::{Duration, Instant};

/// The state machine over Aeron.
pub type AeronLink = Link<AeronTransport>;

/// Time for which a wait yields instead of parking: twice the response time of a parked `relaxed` node on a virtual
/// machine.
const BUSY_WAIT_NS: i64 = 200_000;
/// Initial park time if the server cannot wake this client, or if there are commands to flush. It doubles each time.
const PARK_MIN_NS: i64 = 50_000;
/// Maximum park time. It is short because a wake-up can be missed.
const PARK_MAX_NS: i64 = MS_NS;

/// The number of forks between the first process and this one.
static FORKS: AtomicU64 = AtomicU64::new(0);

/// A handle to a link. Dropping the last one closes the link without waiting.
#[derive(Clone)]
pub struct SharedLink(Arc<Shared>);

struct Shared {
    state: ManuallyDrop<Mutex<State>>,
    start: Instant,
    /// The value of [`FORKS`] in the process that created the link.
    forks: u64,
}

struct State {
    link: AeronLink,
    channels: Channels,
    wakeup: Option<WakeupFd>,
    /// Incremented to end the conductor thread.
    generation: u64,
}

// SAFETY: the state's reference counts and pointers are reachable only through the `State`, so they all move between
// threads together. Aeron's resources may be used by any one thread at a time.
unsafe impl Send for State {}

/// Exclusive access to the state machine.
pub struct Guard<'a>(MutexGuard<'a, State>, #[allow(dead_code, reason = "it acts when dropped")] Entered);

impl Deref for Guard<'_> {
    type Target = AeronLink;

    #[inline]
    fn deref(&self) -> &AeronLink {
        &self.0.link
    }
}

impl DerefMut for Guard<'_> {
    #[inline]
    fn deref_mut(&mut self) -> &mut AeronLink {
        &mut self.0.link
    }
}

impl SharedLink {
    /// Creates a closed link.
    pub fn new(config: Config, channels: Channels) -> Self {
        extern "C" fn count_fork() {
            FORKS.fetch_add(1, Ordering::Relaxed);
        }
        static REGISTER_FORK_HANDLER: Once = Once::new();
        // SAFETY: the handler is async-signal-safe.
        REGISTER_FORK_HANDLER.call_once(|| _ = unsafe { libc::pthread_atfork(None, None, Some(count_fork)) });
        let link = Link::new(config, AeronTransport::new(channels.aeron_dir.clone()));
        let state = ManuallyDrop::new(Mutex::new(State { link, channels, wakeup: None, generation: 0 }));
        Self(Arc::new(Shared { state, start: Instant::now(), forks: FORKS.load(Ordering::Relaxed) }))
    }

    /// Returns the time on the link's clock.
    #[inline]
    pub fn now_ns(&self) -> i64 {
        self.0.start.elapsed().as_nanos() as i64
    }

    /// Locks the state machine.
    #[inline]
    pub fn lock(&self) -> Result<Guard<'_>, Error> {
        if self.0.is_forked() {
            return Err(Error::Forked);
        }
        let poisoned = |_| Error::System("this client has failed with a panic; report it, and create another".into());
        let reentered = || Error::System("a signal handler must not use a client; let it set a flag instead".into());
        let (state, entered) = checked_lock::lock(&self.0.state).ok_or_else(reentered)?;
        Ok(Guard(state.map_err(poisoned)?, entered))
    }

    /// Begins to connect, and starts the conductor thread. Returns false if the link is open already.
    pub fn open(&self) -> Result<bool, Error> {
        let channels = self.lock()?.0.channels.clone();
        let (routes, mut link) = (channels.routes(), self.lock()?);
        if link.is_open() {
            return Ok(false);
        }
        let (shared, generation) = (Arc::downgrade(&self.0), link.0.generation);
        let conductor = std::thread::Builder::new().name("seriatim-client".into());
        let spawned = conductor.spawn(move || run_conductor(&shared, generation));
        spawned.map_err(|error| Error::System(format!("cannot start the client's thread: {error}")))?;
        link.transport.set_routes(routes);
        link.open(self.now_ns());
        link.do_work(self.now_ns());
        Ok(true)
    }

    /// Adds members and recorders; see [`Link::add_members`]. May block on host name resolution.
    pub fn add_members(&self, config: Config, channels: Channels) -> Result<(), Error> {
        let (routes, mut link) = (channels.routes(), self.lock()?);
        link.add_members(config)?;
        link.transport.set_routes(routes);
        link.0.channels = channels;
        Ok(())
    }

    /// Closes the link without waiting for responses.
    pub fn close(&self) -> Result<(), Error> {
        let mut link = self.lock()?;
        link.close();
        link.transport.close();
        (link.0.generation, link.0.wakeup) = (link.0.generation + 1, None);
        Ok(())
    }

    /// Blocks until the wait is over, and returns true. Returns false if that takes longer than `slice_ns`.
    #[inline]
    pub fn wait(&self, wait: &mut Wait, slice_ns: i64) -> Result<bool, Error> {
        let (start_ns, mut park_ns) = (self.now_ns(), PARK_MIN_NS);
        loop {
            let (mut link, now_ns) = (self.lock()?, self.now_ns());
            if wait.check(&mut link, now_ns)? {
                return Ok(true);
            }
            if now_ns - start_ns >= slice_ns {
                return Ok(false);
            }
            if now_ns - start_ns < BUSY_WAIT_NS && link.is_imminent(wait) {
                drop(link);
                std::thread::yield_now(); // the node may have been woken on this core
                continue;
            }
            let word = link.transport.with_futex_word(|word| (announce_park(word), ptr::from_ref(word)));
            if word.is_some_and(|(was_woken, _)| was_woken) {
                continue;
            }
            let can_be_woken = link.connection().is_some_and(|connection| connection.queued_bytes() == 0);
            drop(link);
            let left_ns = Some(wait.remaining_ns(now_ns)).filter(|left_ns| *left_ns > 0).unwrap_or(PARK_MAX_NS);
            let park = Duration::from_nanos((if can_be_woken { PARK_MAX_NS } else { park_ns }).min(left_ns) as u64);
            match word {
                // Another thread may unmap the word meanwhile, which the kernel tolerates.
                Some((_, word)) => wait_for_sender(word, park),
                None => std::thread::sleep(park),
            }
            park_ns = (2 * park_ns).min(PARK_MAX_NS);
        }
    }

    /// Busy-waits for up to `BUSY_WAIT_NS` if a response is imminent. Returns true if the wait is over.
    pub fn wait_if_imminent(&self, wait: &mut Wait) -> Result<bool, Error> {
        let is_imminent = self.lock()?.is_imminent(wait);
        Ok(is_imminent && self.wait(wait, BUSY_WAIT_NS)?)
    }

    /// Returns true in a forked child of the process that created the link.
    pub fn is_forked(&self) -> bool {
        self.0.is_forked()
    }
}

impl Guard<'_> {
    /// Returns true if the wait is likely to end within microseconds: it is for the only pending response, and the node
    /// is `relaxed`.
    #[inline]
    fn is_imminent(&self, wait: &Wait) -> bool {
        let Goal::Response(slot, reservation) = wait.goal else { return false };
        let session = self.session(slot);
        let is_relaxed = session.logon().is_ok_and(|logon| logon.relaxed_epoch != 0);
        is_relaxed && session.is_logged_on() && session.acked_through() == Ok(reservation.number() - 1)
    }

    /// Returns a descriptor that becomes readable after [`Guard::arm`], when a wait may be over.
    pub fn fd(&mut self) -> Result<RawFd, Error> {
        let wakeup = self.0.wakeup.take().map_or_else(WakeupFd::new, Ok)?;
        Ok(self.0.wakeup.insert(wakeup).fd())
    }

    /// Makes the descriptor unreadable. Call it before checking the waits.
    pub fn clear(&mut self) {
        self.0.wakeup.as_ref().map(WakeupFd::clear);
    }

    /// Shortens the descriptor's timeout, because something has arrived.
    pub fn note_activity(&mut self) {
        self.0.wakeup.as_mut().map(WakeupFd::reset_timeout);
    }

    /// Makes the descriptor readable when something arrives, and otherwise within milliseconds. Check the waits once
    /// more afterwards. Returns false if there is no descriptor.
    pub fn arm(&mut self) -> bool {
        let State { link, wakeup: Some(wakeup), .. } = &mut *self.0 else { return false };
        wakeup.arm(link.transport.with_futex_word(ptr::from_ref).unwrap_or(ptr::null()));
        true
    }
}

impl Shared {
    #[inline]
    fn is_forked(&self) -> bool {
        self.forks != FORKS.load(Ordering::Relaxed)
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        // In a forked child the streams are the parent's, and the threads do not exist.
        if !self.is_forked() {
            if let Ok(state) = self.state.get_mut() {
                state.link.close();
            }
            // SAFETY: the state is not used again.
            unsafe { ManuallyDrop::drop(&mut self.state) };
        }
    }
}

/// The conductor thread. It ends when the link is closed or dropped.
fn run_conductor(shared: &Weak<Shared>, generation: u64) {
    let do_work = |shared: SharedLink| {
        let mut link = shared.lock().ok().filter(|link| link.0.generation == generation)?;
        Some(link.do_work(shared.now_ns()))
    };
    while let Some(interval_ns) = shared.upgrade().map(SharedLink).and_then(do_work) {
        std::thread::sleep(Duration::from_nanos(interval_ns as u64));
    }
}
