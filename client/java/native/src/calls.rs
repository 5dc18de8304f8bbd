//! A client's calls in progress. One thread waits for all of them, on the link's descriptor, as an event loop does.

use crate::call_steps::{Call, Lane};
use crate::failure::Failure;
use crate::lanes::{Lanes, report};
use crate::wire::Writer;
use client_io::shared::{Guard, SharedLink};
use seriatim_client::{Client, Error, LastEvent};
use std::fs::File;
use std::io::{Read, Write};
use std::os::fd::{AsRawFd, FromRawFd, RawFd};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The calls of one client.
#[derive(Default)]
pub struct Calls {
    /// Locked before the link.
    state: Mutex<State>,
    has_unsent: AtomicBool,
}

#[derive(Default)]
struct State {
    lanes: Lanes,
    /// An eventfd that wakes the waiting thread.
    waker: Option<Arc<File>>,
    is_closed: bool,
}

impl Calls {
    /// Returns true while a command waits to be sent, so that a later one must wait too.
    #[inline]
    pub fn has_unsent(&self) -> bool {
        self.has_unsent.load(Ordering::Acquire)
    }

    /// Begins a call. Returns its result if it has ended at once, and otherwise nothing.
    pub fn start(
        &self,
        shared: &SharedLink,
        id: u64,
        begin: impl FnOnce(&mut Guard, i64) -> Result<Box<dyn Call>, Failure>,
    ) -> Result<Writer, Failure> {
        let (mut state, mut results) = (self.lock(), Writer::default());
        let (mut link, now_ns) = (shared.lock()?, shared.now_ns());
        if state.is_closed {
            return Err(Error::NotConnected.into());
        }
        let mut call = begin(&mut link, now_ns)?;
        if state.lanes.first(call.lane()).is_none() && report(id, call.step(&mut link, now_ns), &mut results) {
            state.lanes.undelivered.insert(id, call.event_before());
            return Ok(results);
        }
        if state.lanes.first(call.lane()).is_none() {
            state.wake(); // otherwise the thread already waits for an earlier call of this lane
        }
        state.lanes.insert(id, call, &mut link, now_ns);
        self.publish(&state);
        Ok(results)
    }

    /// Abandons a call, and says what it has sent. Returns `None` if it has ended, so that its result is on its way.
    pub fn abandon(&self, shared: &SharedLink, id: u64) -> Result<Option<String>, Failure> {
        let mut state = self.lock();
        let mut link = shared.lock()?;
        let text = state.lanes.remove(id).map(|mut call| call.abandon(&mut link));
        self.publish(&state);
        state.wake();
        Ok(text)
    }

    /// Takes note that the program has the result of a call.
    pub fn on_delivered(&self, id: u64) {
        self.lock().lanes.undelivered.remove(id);
    }

    /// Returns the last event up to which the program has every event.
    pub fn last_event(&self, client: &Client) -> Result<LastEvent, Error> {
        let state = self.lock();
        Ok(state.lanes.undelivered.limit(client.last_event()?))
    }

    /// Lets the waiting thread end the remaining calls, after the link was closed.
    pub fn close(&self) {
        let mut state = self.lock();
        state.is_closed = true;
        state.wake();
    }

    /// Waits until calls have ended, and returns their results. Returns `None` once all have ended after a close.
    pub fn next_results(&self, shared: &SharedLink) -> Result<Option<Writer>, Failure> {
        let mut results = Writer::default();
        while results.0.is_empty() {
            let mut state = self.lock();
            if state.is_closed && state.lanes.is_empty() {
                state.waker = None;
                return Ok(None);
            }
            let waker = state.waker()?;
            _ = (&*waker).read(&mut [0; 8]);
            let descriptor = state.advance_and_arm(shared, &mut results)?;
            self.publish(&state);
            drop(state);
            if let Some(descriptor) = descriptor {
                await_readable([waker.as_raw_fd(), descriptor]);
            }
        }
        Ok(Some(results))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner) // the link's own lock reports the panic
    }

    fn publish(&self, state: &State) {
        self.has_unsent.store(state.lanes.first(Lane::Unsent).is_some(), Ordering::Release);
    }
}

impl State {
    /// Advances the calls. If all wait, returns the descriptor to wait for, which is negative if there is no call.
    fn advance_and_arm(&mut self, shared: &SharedLink, results: &mut Writer) -> Result<Option<RawFd>, Error> {
        let (mut link, now_ns) = (shared.lock()?, shared.now_ns());
        link.clear();
        if self.lanes.advance(&mut link, now_ns, results) {
            return Ok(None);
        }
        if self.lanes.is_empty() || !link.is_open() {
            return Ok(Some(-1)); // a start or the end of the close comes next
        }
        let descriptor = link.fd()?;
        link.arm(self.lanes.recheck_ns(now_ns), now_ns);
        Ok((!self.lanes.advance(&mut link, now_ns, results)).then_some(descriptor))
    }

    fn waker(&mut self) -> Result<Arc<File>, Error> {
        if let Some(waker) = &self.waker {
            return Ok(Arc::clone(waker));
        }
        // SAFETY: the call takes no pointers, and a descriptor that it returns has no other owner.
        let file = match unsafe { libc::eventfd(0, libc::EFD_CLOEXEC | libc::EFD_NONBLOCK) } {
            ..0 => return Err(Error::System(format!("cannot create an eventfd: {}", std::io::Error::last_os_error()))),
            descriptor => unsafe { File::from_raw_fd(descriptor) },
        };
        Ok(Arc::clone(self.waker.insert(Arc::new(file))))
    }

    fn wake(&self) {
        if let Some(mut waker) = self.waker.as_deref() {
            _ = waker.write(&1_u64.to_ne_bytes()); // the counter cannot overflow
        }
    }
}

/// Waits until a descriptor is readable or closed, or a signal arrives. A negative one is ignored.
fn await_readable(descriptors: [RawFd; 2]) {
    let mut polled = descriptors.map(|fd| libc::pollfd { fd, events: libc::POLLIN, revents: 0 });
    // SAFETY: the array has this length.
    unsafe { libc::poll(polled.as_mut_ptr(), polled.len() as libc::nfds_t, -1) };
}
