//! A link that any thread may use, with a conductor thread that does its periodic work.
//!
//! One mutex guards the state machine. No thread holds it while it waits, and the conductor takes it for microseconds,
//! ten to a hundred times per second, so the program's calls rarely contend for it.

mod read_waiting;
mod waiting;

use crate::checked_lock::{self, Entered};
use crate::transport::{AeronTransport, Channels};
use aeron_io::conductor::BroadcastParker;
use aeron_io::signals::without_signals;
use client::config::{Config, MS_NS};
use client::error::Error;
use client::link::{Link, QUIET_INTERVAL_NS};
use read_waiting::ReadWaiters;
use std::mem::ManuallyDrop;
use std::ops::{Deref, DerefMut};
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Once, Weak};
use std::time::{Duration, Instant};
use waiting::Waiters;

/// The state machine over Aeron.
pub type AeronLink = Link<AeronTransport>;

/// The number of forks between the first process and this one.
static FORKS: AtomicU64 = AtomicU64::new(0);

/// Returns [`FORKS`], which counts from the first call on.
#[inline]
pub(crate) fn forks() -> u64 {
    extern "C" fn count_fork() {
        FORKS.fetch_add(1, Ordering::Relaxed);
    }
    static REGISTER_FORK_HANDLER: Once = Once::new();
    // SAFETY: the handler is async-signal-safe.
    REGISTER_FORK_HANDLER.call_once(|| _ = unsafe { libc::pthread_atfork(None, None, Some(count_fork)) });
    FORKS.load(Ordering::Relaxed)
}

/// A handle to a link. Dropping the last one closes the link without waiting.
#[derive(Clone)]
pub struct SharedLink(Arc<Shared>);

struct Shared {
    state: ManuallyDrop<Mutex<State>>,
    start: Instant,
    /// The value of [`FORKS`] in the process that created the link.
    forks: u64,
    /// The futex of the threads that wait while another is parked on the word that senders wake.
    turn: AtomicI64,
}

struct State {
    link: AeronLink,
    waiters: Waiters,
    read_waiters: ReadWaiters,
    /// Set during the conductor's long park, with the time at which that began.
    parked_conductor: Option<(Arc<BroadcastParker>, i64)>,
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

impl Drop for Guard<'_> {
    /// Wakes the threads that this one has given something to do.
    #[inline]
    fn drop(&mut self) {
        let State { link, waiters, parked_conductor, .. } = &mut *self.0;
        waiters.wake_if_changed(link);
        let has_work = |since_ns| waiters.needs_polling || !link.is_quiet(since_ns);
        if let Some((conductor, _)) = parked_conductor.take_if(|(_, since_ns)| has_work(*since_ns)) {
            conductor.unpark();
        }
    }
}

impl SharedLink {
    /// Creates a closed link.
    pub fn new(config: Config, channels: Channels) -> Self {
        let mut link = Link::new(config, AeronTransport::new(channels.aeron_dir.clone()));
        link.transport.set_channels(&channels);
        let (waiters, read_waiters, parked_conductor, turn) = Default::default();
        let state =
            ManuallyDrop::new(Mutex::new(State { link, waiters, read_waiters, parked_conductor, generation: 0 }));
        Self(Arc::new(Shared { state, start: Instant::now(), forks: forks(), turn }))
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
        let mut link = self.lock()?;
        if link.is_open() {
            return Ok(false);
        }
        let (shared, generation) = (Arc::downgrade(&self.0), link.0.generation);
        let conductor = std::thread::Builder::new().name("seriatim-client".into());
        let spawned = without_signals(|| conductor.spawn(move || run_conductor(&shared, generation)));
        spawned.map_err(|error| Error::System(format!("cannot start the client's thread: {error}")))?;
        link.open(self.now_ns());
        link.do_work(self.now_ns());
        Ok(true)
    }

    /// Adopts new settings; see [`Link::reconfigure`].
    pub fn reconfigure(&self, config: Config, channels: &Channels) -> Result<(), Error> {
        let mut link = self.lock()?;
        link.transport.set_channels(channels);
        link.reconfigure(config);
        Ok(())
    }

    /// Closes the link without waiting for responses.
    pub fn close(&self) -> Result<(), Error> {
        let mut link = self.lock()?;
        link.close();
        link.0.wake_all(); // while the futexes are still mapped
        link.transport.close();
        (link.0.generation, link.0.waiters.needs_polling) = (link.0.generation + 1, false);
        Ok(())
    }

    /// Returns true in a forked child of the process that created the link.
    pub fn is_forked(&self) -> bool {
        self.0.is_forked()
    }
}

impl State {
    fn wake_all(&mut self) {
        self.waiters.wake(&self.link);
        if let Some((conductor, _)) = self.parked_conductor.take() {
            conductor.unpark();
        }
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
                state.wake_all();
            }
            // SAFETY: the state is not used again.
            unsafe { ManuallyDrop::drop(&mut self.state) };
        }
    }
}

/// The conductor thread. It ends when the link is closed or dropped.
fn run_conductor(shared: &Weak<Shared>, generation: u64) {
    let parker = Arc::<BroadcastParker>::default();
    let do_work = |shared: SharedLink, may_park: bool| {
        let (mut link, now_ns) = (shared.lock().ok().filter(|link| link.0.generation == generation)?, shared.now_ns());
        let interval_ns = link.do_work(now_ns);
        if link.0.waiters.needs_polling {
            return Some((MS_NS, None));
        }
        // A program that polls is not woken by a new leader's announcement, and relies on this thread to read it.
        let is_polling = link.is_being_polled(now_ns) && link.0.waiters.is_empty();
        let broadcast = link.transport.broadcast().filter(|_| may_park && !is_polling && link.is_quiet(now_ns));
        link.0.parked_conductor = broadcast.map(|_| (Arc::clone(&parker), now_ns));
        Some((interval_ns, broadcast))
    };
    let mut may_park = true;
    while let Some((interval_ns, broadcast)) = shared.upgrade().and_then(|link| do_work(SharedLink(link), may_park)) {
        let (start, quiet) = (Instant::now(), Duration::from_nanos(QUIET_INTERVAL_NS as u64));
        match broadcast {
            Some((tail, position)) => parker.park(tail, position, quiet),
            None => std::thread::sleep(Duration::from_nanos(interval_ns as u64)),
        }
        // Broadcasts come in bursts, and each would wake every client of the driver.
        may_park = broadcast.is_none() || start.elapsed() >= quiet;
    }
}
