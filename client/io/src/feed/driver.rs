//! A receiver's connection to its media driver, and the thread that runs Aeron's conductor.
//!
//! The thread works while the program does not poll: it keeps the client alive, closes a subscription that is evicted,
//! and connects to the next driver. It holds the lock for microseconds, a few times per second.

use super::streams::Streams;
use crate::aeron_client::AeronClient;
use crate::shared::forks;
use aeron_io::conductor::BroadcastParker;
use aeron_io::wakeup_fd::WakeupFd;
use marketdata::reader::transport::Status;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

const CLIENT_NAME: &std::ffi::CStr = c"seriatim-receiver";
/// The interval at which the driver's files are checked, and the longest park. It is well below the second after which
/// a client assumes that its process was paused.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// The park while the conductor awaits something of which the driver does not wake it.
const POLL_INTERVAL: Duration = Duration::from_millis(4);

/// The state that a transport shares with its streams and its thread.
pub struct Driver {
    state: Mutex<State>,
    /// Identifies the client if that is ready for streams; otherwise 0.
    generation: AtomicU64,
    parker: BroadcastParker,
    aeron_dir: PathBuf,
    forks: u64,
}

/// The client and its streams.
pub struct State {
    pub client: Option<Rc<AeronClient>>,
    /// The streams by id, or the final status of those that have ended. They are removed with their client.
    pub streams: BTreeMap<u64, Result<Streams, Status>>,
    /// The last id of a stream or a client.
    pub last_id: u64,
    /// `None` once the transport is closed.
    pub wakeup: Option<Arc<WakeupFd>>,
}

// SAFETY: the state's reference counts and pointers are reachable only through the `State`, so they all move between
// threads together. Aeron's resources may be used by any one thread at a time.
unsafe impl Send for State {}

impl Driver {
    /// Connects. The error says why that is not possible now.
    pub fn connect(aeron_dir: &Path, wakeup: Arc<WakeupFd>) -> Result<Self, String> {
        let client = Some(Rc::new(AeronClient::connect_as(aeron_dir, CLIENT_NAME)?));
        let state = Mutex::new(State { client, streams: BTreeMap::new(), last_id: 0, wakeup: Some(wakeup) });
        let (generation, parker) = Default::default();
        Ok(Self { state, generation, parker, aeron_dir: aeron_dir.into(), forks: forks() })
    }

    #[inline]
    pub fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    #[inline]
    pub fn generation(&self) -> Option<u64> {
        Some(self.generation.load(Ordering::Acquire)).filter(|generation| *generation != 0)
    }

    #[inline]
    pub fn is_forked(&self) -> bool {
        self.forks != forks()
    }

    /// Closes the client, and ends the thread.
    pub fn close(&self) {
        let mut state = self.lock();
        state.wakeup.take().inspect(|wakeup| wakeup.detach());
        (state.streams, state.client) = Default::default();
        drop(state);
        self.parker.unpark();
    }

    /// Runs the conductor, and wakes the reader if that has changed anything. Call it after adding or closing a stream,
    /// because it also wakes the driver.
    pub fn do_work(&self, state: &mut State) {
        let (Some(client), Some(wakeup)) = (&state.client, &state.wakeup) else { return };
        client.do_work();
        if client.is_closed() {
            return self.parker.unpark();
        }
        let (mut has_changed, mut has_closed) = (false, false);
        if self.generation().is_none() && client.is_ready() {
            // SAFETY: the client is open.
            unsafe { wakeup.attach(client.raw) };
            (state.last_id, has_changed) = (state.last_id + 1, true);
            self.generation.store(state.last_id, Ordering::Release);
        }
        for entry in state.streams.values_mut() {
            match entry.as_mut().map_or(Ok(false), Streams::update) {
                Ok(has_news) => has_changed |= has_news,
                Err(status) => (*entry, has_closed) = (Err(status), true),
            }
        }
        if has_changed || has_closed {
            wakeup.wake();
        }
        if has_closed {
            self.do_work(state);
        } else if state.streams.values().flatten().any(Streams::awaits_port) {
            self.parker.unpark();
        }
    }

    /// The body of the thread.
    pub fn run(&self) {
        let mut checked = Instant::now();
        loop {
            let mut state = self.lock();
            let Some(client) = state.client.clone() else {
                let is_closed = state.wakeup.is_none();
                drop(state);
                if is_closed {
                    return;
                }
                self.reconnect();
                continue;
            };
            if checked.elapsed() >= CHECK_INTERVAL {
                checked = Instant::now();
                client.check_driver();
            }
            self.do_work(&mut state);
            if client.is_closed() {
                self.generation.store(0, Ordering::Release);
                if let Some(wakeup) = &state.wakeup {
                    wakeup.detach();
                    wakeup.wake();
                }
                let lost = (std::mem::take(&mut state.streams), state.client.take());
                drop(state); // unmapping the streams takes milliseconds, and nothing else refers to them
                drop(lost);
                continue;
            }
            let must_poll = state.streams.values().flatten().any(Streams::awaits_port);
            let broadcast = client.broadcast().filter(|_| !must_poll);
            drop(client);
            drop(state);
            match broadcast {
                Some((tail, position)) => self.parker.park(tail, position, CHECK_INTERVAL),
                None => std::thread::sleep(POLL_INTERVAL),
            }
        }
    }

    fn reconnect(&self) {
        match AeronClient::connect_as(&self.aeron_dir, CLIENT_NAME) {
            Ok(client) => {
                let mut state = self.lock();
                state.client = state.wakeup.is_some().then(|| Rc::new(client));
            }
            Err(_) => std::thread::sleep(CHECK_INTERVAL),
        }
    }
}
