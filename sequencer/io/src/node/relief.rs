//! Lets an agent write to the disk on its own thread, which saves two hand-offs per commit. A write and
//! flush on a second thread takes about a quarter longer, and io_uring is slower than the plain calls too. `O_DIRECT`
//! is a tenth faster, but readers of the newest blocks and checkpoints would then fetch each block from the disk.
//!
//! While the agent is blocked, senders wake a *relief thread* instead, which runs the agent's duty cycles. So commands
//! are still stamped in their order of arrival, and heartbeats continue if the disk hangs. If nothing arrives or falls
//! due during a write, the relief thread stays parked, and the mutex is uncontended.

use crate::error::{Code, Error};
use aeron_io::images::POLL_MAX;
use aeron_io::parking::Unparker;
use std::ops::{Deref, DerefMut};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

/// The default for the agent's thread, which Python starts.
const STACK_BYTES: usize = 8 << 20;
/// The delay of a deadline for which the relief thread is not woken early.
const SLACK: Duration = Duration::from_micros(100);

/// The work of an agent, which either thread may do.
pub trait Duty: Send {
    /// The reason for which no further cycle may run.
    type End: Send;
    /// Runs one duty cycle, without blocking. Returns the time until the next, unless a sender comes first.
    fn relieve(&mut self) -> Result<Duration, Self::End>;
}

struct State<D: Duty> {
    duty: D,
    has_ended: bool,
    /// The end of the relief thread's last park.
    parked_until: Instant,
    /// The end or the panic of a cycle, until the agent's call returns.
    end: Option<thread::Result<D::End>>,
}

impl<D: Duty> State<D> {
    fn cycle(&mut self) -> Duration {
        self.end = match catch_unwind(AssertUnwindSafe(|| self.duty.relieve())) {
            Ok(Ok(next)) => return next,
            Ok(Err(end)) => Some(Ok(end)),
            Err(panic) => Some(Err(panic)),
        };
        self.has_ended = true;
        Duration::ZERO
    }
}

struct Shared<'a, D: Duty> {
    /// The agent holds this lock unless it is blocked, so the relief thread of an idle agent needs no timer.
    state: Mutex<State<D>>,
    is_blocked: AtomicBool,
    word: &'a Unparker,
}

impl<D: Duty> Shared<'_, D> {
    fn lock(&self) -> MutexGuard<'_, State<D>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn run_relief(&self) {
        loop {
            let mut state = self.lock();
            let mut timeout = Duration::ZERO;
            while timeout.is_zero() {
                if state.has_ended {
                    return;
                }
                self.word.announce_blocked();
                timeout = if self.is_blocked.load(Ordering::Relaxed) { state.cycle() } else { POLL_MAX };
            }
            state.parked_until = Instant::now() + timeout;
            drop(state);
            self.word.park_relief(timeout);
        }
    }
}

/// The agent thread's access to its duty. Dropping it ends the relief thread.
pub struct OnDuty<'a, D: Duty> {
    shared: &'a Shared<'a, D>,
    /// `None` while the agent is blocked.
    state: Option<MutexGuard<'a, State<D>>>,
}

impl<D: Duty> OnDuty<'_, D> {
    /// Makes a blocking call. The error or panic of a duty cycle that ran meanwhile is passed on after it.
    pub fn blocking(&mut self, call: impl FnOnce()) -> Result<(), D::End> {
        let Shared { is_blocked, word, .. } = self.shared;
        is_blocked.store(true, Ordering::Relaxed);
        word.announce_blocked();
        let needs_relief = self.state.take().is_some_and(|mut state| {
            let timeout = state.cycle(); // an earlier sender saw no announcement
            Instant::now() + timeout + SLACK < state.parked_until
        });
        if needs_relief {
            word.unpark();
        }
        call();
        is_blocked.store(false, Ordering::Relaxed);
        let end = self.state.insert(self.shared.lock()).end.take();
        word.announce_running();
        end.map_or(Ok(()), |end| Err(end.unwrap_or_else(|panic| resume_unwind(panic))))
    }
}

impl<D: Duty> Deref for OnDuty<'_, D> {
    type Target = D;

    #[inline]
    fn deref(&self) -> &D {
        &self.state.as_ref().expect("the agent is not blocked").duty
    }
}

impl<D: Duty> DerefMut for OnDuty<'_, D> {
    #[inline]
    fn deref_mut(&mut self) -> &mut D {
        &mut self.state.as_mut().expect("the agent is not blocked").duty
    }
}

impl<D: Duty> Drop for OnDuty<'_, D> {
    fn drop(&mut self) {
        self.shared.is_blocked.store(false, Ordering::Relaxed);
        self.state.get_or_insert_with(|| self.shared.lock()).has_ended = true;
        self.shared.word.announce_blocked();
        self.shared.word.unpark();
    }
}

/// Runs an agent's loop in this thread, beside a relief thread. `word` wakes the agent. Only this thread is pinned to
/// `core`.
pub fn with_relief<D: Duty, R>(
    duty: D,
    word: &Unparker,
    core: Option<usize>,
    run: impl FnOnce(&mut OnDuty<D>) -> Result<R, Error>,
) -> Result<R, Error> {
    let state = Mutex::new(State { duty, has_ended: false, parked_until: Instant::now(), end: None });
    let shared = Shared { state, is_blocked: AtomicBool::default(), word };
    thread::scope(|scope| {
        let mut on_duty = OnDuty { shared: &shared, state: Some(shared.lock()) };
        let builder = thread::Builder::new().name("seriatim-relief".into()).stack_size(STACK_BYTES);
        builder.spawn_scoped(scope, || shared.run_relief()).map_err(|error| {
            Error::new(Code::InvalidArgument, format!("cannot start a thread: {error}; raise the limit on tasks"))
        })?;
        core.map_or(Ok(()), pin_to)?;
        run(&mut on_duty)
    })
}

/// Pins the calling thread. Threads that it has started earlier keep their cores.
fn pin_to(core: usize) -> Result<(), Error> {
    // SAFETY: all-zero bytes are an empty set, `CPU_SET` checks its index, and the size passed is that of the set.
    let result = unsafe {
        let mut cores: libc::cpu_set_t = std::mem::zeroed();
        libc::CPU_SET(core, &mut cores);
        libc::sched_setaffinity(0, size_of_val(&cores), &raw const cores)
    };
    let failed =
        || Error::new(Code::InvalidArgument, format!("cannot run on core {core}: {}", std::io::Error::last_os_error()));
    if result == 0 { Ok(()) } else { Err(failed()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use aeron_io::parking::Parker;
    use std::sync::mpsc::channel;

    const TIMEOUT: Duration = Duration::from_secs(20);
    const NEVER: Duration = Duration::from_secs(60);

    struct Cycles<F>(F);

    impl<F: FnMut() -> Result<Duration, u32> + Send> Duty for Cycles<F> {
        type End = u32;

        fn relieve(&mut self) -> Result<Duration, u32> {
            self.0()
        }
    }

    /// Makes `count` blocking calls, unless a cycle ends them.
    fn run(
        count: u32,
        cycle: impl FnMut() -> Result<Duration, u32> + Send,
        mut call: impl FnMut(u32, &Unparker),
    ) -> Result<(), u32> {
        let parker = Parker::new(std::ptr::null());
        let word = parker.unparker();
        let result = with_relief(Cycles(cycle), &word, None, |duty| {
            Ok((0..count).try_for_each(|number| duty.blocking(|| call(number, &word))))
        });
        result.unwrap_or_else(|error| panic!("{}", error.message))
    }

    #[test]
    fn a_sender_is_served_while_the_agent_is_blocked() {
        let ((requests, ingress), (egress, responses)) = (channel(), channel());
        let echo = move || {
            ingress.try_iter().for_each(|request| egress.send(request).unwrap());
            Ok(NEVER)
        };
        let result = run(300, echo, |number, word| {
            for request in 0..number % 3 {
                requests.send(request).unwrap();
                word.unpark();
                assert_eq!(responses.recv_timeout(TIMEOUT), Ok(request));
            }
        });
        assert_eq!(result, Ok(()));
    }

    #[test]
    fn timers_and_remaining_work_need_no_sender() {
        let timer = Duration::from_micros(100);
        for (of_agent, of_relief) in [(timer, timer), (timer, NEVER), (Duration::ZERO, NEVER)] {
            let (agent, (ran, runs), mut is_awaited) = (thread::current().id(), channel(), false);
            let cycle = move || {
                let is_agent = thread::current().id() == agent;
                if std::mem::replace(&mut is_awaited, is_agent) {
                    ran.send(()).unwrap();
                }
                Ok(if is_agent { of_agent } else { of_relief })
            };
            assert_eq!(run(20, cycle, |_, _| runs.recv_timeout(TIMEOUT).unwrap()), Ok(()));
        }
    }

    #[test]
    fn an_error_or_panic_on_either_thread_is_the_last_cycle_and_reaches_the_agent_after_its_call() {
        for (last, panics) in [(1, false), (1, true), (2, false), (2, true)] {
            let ((ran, runs), mut count) = (channel(), 0);
            let cycle = move || {
                count += 1;
                ran.send(()).unwrap();
                assert!(count < last || !panics);
                if count < last { Ok(Duration::ZERO) } else { Err(count) }
            };
            let call = |_, _: &Unparker| (0..last).for_each(|_| runs.recv_timeout(TIMEOUT).unwrap());
            let result = catch_unwind(AssertUnwindSafe(|| run(2, cycle, call)));
            assert_eq!(result.ok(), (!panics).then_some(Err(last)));
            assert_eq!(runs.try_iter().count(), 0);
        }
    }
}
