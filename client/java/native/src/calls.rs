//! A client's calls in progress. One thread waits for all of them, on the link's descriptor, as an event loop does.

use crate::failure::Failure;
use crate::wire::Writer;
use client::wait::Wait;
use client_io::shared::{Guard, SharedLink};
use seriatim_client::Error;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Read, Write};
use std::os::fd::{AsRawFd, FromRawFd, RawFd};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Steps of one lane after which the locks are released and the results are delivered.
const STEPS_MAX: usize = 1_024;

/// A kind of wait. Those of one lane end in the order in which they began, so only the first is checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lane {
    /// Commands that await a connection or capacity. None overtakes another.
    Unsent,
    Responses,
    Outcomes,
}

/// The result of a step.
pub enum Step {
    /// The call waits, perhaps in another lane.
    Waits,
    /// The call can take another step at once.
    Continues,
    /// The call has ended with this result.
    Done(Writer),
}

/// A call in progress. Once it has returned a result or an error, it holds nothing of the link's.
pub trait Call: Send {
    fn lane(&self) -> Lane;

    /// Returns the wait that is in progress.
    fn wait(&self) -> Wait;

    /// Does what is possible without waiting.
    fn step(&mut self, link: &mut Guard, now_ns: i64) -> Result<Step, Failure>;

    /// Leaves the call's events to the next poll. Returns a sentence about what it has sent.
    fn abandon(&mut self, link: &mut Guard) -> String;
}

/// The calls of one client, by ids that rise.
#[derive(Default)]
pub struct Calls {
    /// Locked before the link.
    state: Mutex<State>,
    has_unsent: AtomicBool,
}

#[derive(Default)]
struct State {
    /// No lane is empty.
    lanes: BTreeMap<Lane, BTreeMap<u64, Box<dyn Call>>>,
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
        if !state.lanes.contains_key(&call.lane()) && report(id, call.step(&mut link, now_ns), &mut results) {
            return Ok(results);
        }
        if state.insert(id, call) {
            state.wake();
        }
        self.publish(&state);
        Ok(results)
    }

    /// Abandons a call, and says what it has sent. Returns `None` if it has ended, so that its result is on its way.
    pub fn abandon(&self, shared: &SharedLink, id: u64) -> Result<Option<String>, Failure> {
        let mut state = self.lock();
        let mut link = shared.lock()?;
        let lane = state.lanes.iter().find_map(|(lane, calls)| calls.contains_key(&id).then_some(*lane));
        let text = lane.and_then(|lane| state.remove(lane, id)).map(|mut call| call.abandon(&mut link));
        self.publish(&state);
        state.wake();
        Ok(text)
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
        self.has_unsent.store(state.lanes.contains_key(&Lane::Unsent), Ordering::Release);
    }
}

impl State {
    /// Returns true if the call is the first of its lane.
    fn insert(&mut self, id: u64, call: Box<dyn Call>) -> bool {
        let lane = self.lanes.entry(call.lane()).or_default();
        lane.insert(id, call);
        lane.len() == 1
    }

    fn remove(&mut self, lane: Lane, id: u64) -> Option<Box<dyn Call>> {
        let calls = self.lanes.get_mut(&lane)?;
        let call = calls.remove(&id);
        if calls.is_empty() {
            self.lanes.remove(&lane);
        }
        call
    }

    /// Advances the calls. If all wait, returns the descriptor to wait for, which is negative if there is no call.
    fn advance_and_arm(&mut self, shared: &SharedLink, results: &mut Writer) -> Result<Option<RawFd>, Error> {
        let (mut link, now_ns) = (shared.lock()?, shared.now_ns());
        link.clear();
        if self.advance(&mut link, now_ns, results) {
            return Ok(None);
        }
        if self.lanes.is_empty() || !link.is_open() {
            return Ok(Some(-1)); // a start or the end of the close comes next
        }
        let (descriptor, firsts) = (link.fd()?, self.lanes.values().filter_map(|calls| calls.values().next()));
        link.arm(firsts.map(|call| call.wait().recheck_ns(now_ns)).min().unwrap_or(i64::MAX), now_ns);
        Ok((!self.advance(&mut link, now_ns, results)).then_some(descriptor))
    }

    /// Advances the first calls of each lane. Returns true if one has ended, has changed its lane or can continue.
    fn advance(&mut self, link: &mut Guard, now_ns: i64, results: &mut Writer) -> bool {
        let mut has_progress = false;
        for lane in self.lanes.keys().copied().collect::<Vec<_>>() {
            for _ in 0..STEPS_MAX {
                let Some((&id, call)) = self.lanes.get_mut(&lane).and_then(|calls| calls.iter_mut().next()) else {
                    break;
                };
                let step = call.step(link, now_ns);
                if matches!(step, Ok(Step::Waits)) && call.lane() == lane {
                    break;
                }
                has_progress = true;
                if report(id, step, results) {
                    self.remove(lane, id);
                } else if call.lane() != lane {
                    self.remove(lane, id).map(|call| self.insert(id, call));
                }
            }
        }
        has_progress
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

/// Appends the id and the result of a call that has ended, and returns true if it has.
fn report(id: u64, step: Result<Step, Failure>, results: &mut Writer) -> bool {
    match step {
        Ok(Step::Waits | Step::Continues) => return false,
        Ok(Step::Done(result)) => _ = results.number(id).number(0).bytes(result.0),
        Err(failure) => failure.write(results.number(id).number(1)),
    }
    true
}

/// Waits until a descriptor is readable or closed, or a signal arrives. A negative one is ignored.
fn await_readable(descriptors: [RawFd; 2]) {
    let mut polled = descriptors.map(|fd| libc::pollfd { fd, events: libc::POLLIN, revents: 0 });
    // SAFETY: the array has this length.
    unsafe { libc::poll(polled.as_mut_ptr(), polled.len() as libc::nfds_t, -1) };
}
