//! Serialises large state in a forked child, so that the thread that changes it waits only for the fork. The kernel
//! copies each page that the parent changes meanwhile.

mod child;

use child::Child;
use sequencer_io::error::{Code, Error};
use sequencer_io::lock::lock;
use std::io;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// Orders or other entries up to which a read stays in the parent. They take about as long as a fork.
pub const IN_PLACE_ENTRIES_MAX: usize = 16_384;
/// Time without forks after one has failed, as for lack of memory. A pause is then better than no result.
const RETRY_AFTER: Duration = Duration::from_secs(600);

/// The time from which jobs may fork; `None` for never.
static ALLOWED_FROM: Mutex<Option<Instant>> = Mutex::new(None);
static HAS_FAILED: AtomicBool = AtomicBool::new(false);

fn on_failure(_: &io::Error) {
    *lock(&ALLOWED_FROM) = Some(Instant::now() + RETRY_AFTER);
    HAS_FAILED.store(true, Ordering::Relaxed);
}

/// Lets jobs fork. Call it only in a process without a user's code, because a fork runs the handlers of every library.
/// That of OpenBLAS deadlocks while another thread multiplies matrices.
pub fn allow() {
    *lock(&ALLOWED_FROM) = Some(Instant::now());
}

/// Returns the time without forks, if one has failed since the last call.
pub fn take_failure() -> Option<Duration> {
    HAS_FAILED.swap(false, Ordering::Relaxed).then_some(RETRY_AFTER)
}

/// The result of a job.
pub type Parts = Vec<Vec<u8>>;

/// Work on the state as it was at [`Job::start`].
pub enum Job {
    /// The result of work that ran in this process.
    Done(Parts),
    /// The child that does the work.
    Running(Child),
}

impl Job {
    /// Runs `work` in a child if `forks` is set and that is possible, and otherwise at once. The caller holds the locks
    /// of all that `work` reads.
    pub fn start(forks: bool, work: impl Fn() -> Parts) -> Self {
        let forks = forks && lock(&ALLOWED_FROM).is_some_and(|from| from <= Instant::now());
        let child = forks.then(|| Child::fork(&work).inspect_err(on_failure).ok());
        child.flatten().map_or_else(|| Self::Done(work()), Self::Running)
    }

    /// Waits for the result. After an error, the next jobs run in the parent, and cannot fail.
    pub fn finish(self) -> Result<Parts, Error> {
        match self {
            Self::Done(parts) => Ok(parts),
            Self::Running(child) => child.finish().inspect_err(on_failure).map_err(|_| child_died()),
        }
    }
}

/// Returns the error of a job whose child has failed.
pub fn child_died() -> Error {
    Error::new(Code::BadSnapshot, "the process that was saving the state has died, or did not run")
}

/// Returns the value that was read at the start of a job, and its result. The job is repeated if its child fails.
pub fn read<T>(start: impl Fn() -> Result<(T, Job), Error>) -> Result<(T, Parts), Error> {
    let attempt = || start().and_then(|(value, job)| Ok((value, job.finish()?)));
    attempt().or_else(|_| attempt())
}
