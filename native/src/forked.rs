//! Serialises large state in a forked child, so that the thread that changes it waits only for the fork. The kernel
//! copies each page that the parent changes meanwhile. The child runs no Python, takes no lock, and keeps no file open.

use sequencer_io::error::{Code, Error};
use std::fs::File;
use std::io::{self, PipeReader, Read, Write};
use std::os::fd::{AsRawFd, FromRawFd, RawFd};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::ptr::null_mut;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// Orders or other entries up to which a read stays in the parent. They take about as long as a fork.
pub const IN_PLACE_ENTRIES_MAX: usize = 16_384;
/// The largest pipe that needs no privilege.
const PIPE_BYTES: libc::c_int = 1 << 20;

/// A child hangs if it neither writes nor runs during this many waits. Counting them forgives a paused machine.
const IDLE_WAITS_MAX: u32 = 50;
const WAIT_MS: libc::c_int = 100;
/// Time without forks after one has failed, as for lack of memory. A pause is then better than no result.
const RETRY_AFTER: Duration = Duration::from_secs(600);

/// The time from which jobs may fork; `None` for never.
static ALLOWED_FROM: Mutex<Option<Instant>> = Mutex::new(None);
static HAS_FAILED: AtomicBool = AtomicBool::new(false);

fn allowed_from() -> MutexGuard<'static, Option<Instant>> {
    ALLOWED_FROM.lock().unwrap_or_else(PoisonError::into_inner)
}

fn on_failure(_: &io::Error) {
    *allowed_from() = Some(Instant::now() + RETRY_AFTER);
    HAS_FAILED.store(true, Ordering::Relaxed);
}

/// Lets jobs fork. Call it only in a process without a user's code, because a fork runs the handlers of every library.
/// That of OpenBLAS deadlocks while another thread multiplies matrices.
pub fn allow() {
    *allowed_from() = Some(Instant::now());
}

/// Returns true if a fork or its child has failed since the last call.
pub fn take_failure() -> bool {
    HAS_FAILED.swap(false, Ordering::Relaxed)
}

/// The result of a job.
pub type Parts = Vec<Vec<u8>>;

/// Work on the state as it was at [`Job::start`].
pub enum Job {
    Done(Parts),
    Running(Child),
}

impl Job {
    /// Runs `work` in a child if `forks` is set and that is possible, and otherwise at once. The caller holds the locks
    /// of all that `work` reads.
    pub fn start(forks: bool, work: impl Fn() -> Parts) -> Self {
        let forks = forks && allowed_from().is_some_and(|from| from <= Instant::now());
        let child = forks.then(|| Child::fork(&work).inspect_err(on_failure).ok());
        child.flatten().map_or_else(|| Self::Done(work()), Self::Running)
    }

    /// Waits for the result. After an error, the next jobs run in the parent, and cannot fail.
    pub fn finish(self) -> Result<Parts, Error> {
        match self {
            Self::Done(parts) => Ok(parts),
            Self::Running(mut child) => read_parts(&mut child).inspect_err(on_failure).map_err(|_| child_died()),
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

/// A forked process, whose output can be read. Dropping it kills and reaps it.
pub struct Child {
    output: PipeReader,
    pid: libc::pid_t,
}

impl Drop for Child {
    fn drop(&mut self) {
        // SAFETY: a null status is allowed. The first call fails if the child was reaped because SIGCHLD is ignored,
        // and its id may then belong to another process.
        unsafe {
            if libc::waitpid(self.pid, null_mut(), libc::WNOHANG) == 0 {
                libc::kill(self.pid, libc::SIGKILL);
                while libc::waitpid(self.pid, null_mut(), 0) < 0
                    && io::Error::last_os_error().kind() == io::ErrorKind::Interrupted
                {}
            }
        }
    }
}

impl Read for Child {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut pipe = libc::pollfd { fd: self.output.as_raw_fd(), events: libc::POLLIN, revents: 0 };
        let (mut idle_waits, mut last_time) = (0, None);
        // SAFETY: the array has one element.
        while unsafe { libc::poll(&raw mut pipe, 1, WAIT_MS) } <= 0 {
            let time = self.processor_time();
            idle_waits = if std::mem::replace(&mut last_time, time) == time { idle_waits + 1 } else { 0 };
            if idle_waits == IDLE_WAITS_MAX {
                return Err(io::ErrorKind::TimedOut.into());
            }
        }
        self.output.read(buffer)
    }
}

impl Child {
    fn processor_time(&self) -> Option<(libc::time_t, libc::c_long)> {
        let (mut clock, mut time) = (0, libc::timespec { tv_sec: 0, tv_nsec: 0 });
        // SAFETY: both pointers are writable.
        let is_read = unsafe {
            libc::clock_getcpuclockid(self.pid, &raw mut clock) == 0 && libc::clock_gettime(clock, &raw mut time) == 0
        };
        is_read.then_some((time.tv_sec, time.tv_nsec))
    }

    fn fork(work: &dyn Fn() -> Parts) -> io::Result<Self> {
        let (output, input) = io::pipe()?;
        // SAFETY: the signal sets are initialised before they are read. The child has only this thread, and never
        // returns. It allocates, which the C library's `fork` keeps possible, and reads what the caller has locked.
        // With all signals blocked it runs none of the parent's handlers.
        let pid = unsafe {
            libc::fcntl(input.as_raw_fd(), libc::F_SETPIPE_SZ, PIPE_BYTES);
            let (mut all, mut previous) = (std::mem::zeroed(), std::mem::zeroed());
            libc::sigfillset(&raw mut all);
            libc::pthread_sigmask(libc::SIG_SETMASK, &raw const all, &raw mut previous);
            let pid = libc::fork();
            if pid == 0 {
                let output = keep_only(input.as_raw_fd());
                let _ = std::fs::write("/proc/self/oom_score_adj", "1000"); // the kernel then spares the parent
                let _ = catch_unwind(AssertUnwindSafe(|| write_parts(&work(), output)));
                libc::_exit(0);
            }
            libc::pthread_sigmask(libc::SIG_SETMASK, &raw const previous, null_mut());
            pid
        };
        if pid < 0 { Err(io::Error::last_os_error()) } else { Ok(Self { output, pid }) }
    }
}

/// Closes all other descriptors, so that no lock or port outlives the parent.
///
/// # Safety
/// No other descriptor is used afterwards.
unsafe fn keep_only(descriptor: RawFd) -> File {
    // SAFETY: these calls take no pointers, and the caller gives up all descriptors.
    unsafe {
        libc::dup2(descriptor, 0);
        if libc::syscall(libc::SYS_close_range, 1, libc::c_uint::MAX, 0) != 0 {
            // Linux before 5.9.
            let entries = std::fs::read_dir("/proc/self/fd").into_iter().flatten().flatten();
            let open: Vec<RawFd> = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect();
            open.into_iter().filter(|other| *other != 0).for_each(|other| _ = libc::close(other));
        }
        File::from_raw_fd(0)
    }
}

fn write_parts(parts: &Parts, output: File) -> io::Result<()> {
    let mut output = io::BufWriter::new(output);
    output.write_all(&parts.len().to_ne_bytes())?;
    for part in parts {
        output.write_all(&part.len().to_ne_bytes())?;
        output.write_all(part)?;
    }
    output.flush()
}

fn read_parts(input: &mut Child) -> io::Result<Parts> {
    fn length(input: &mut impl Read) -> io::Result<usize> {
        let mut bytes = [0; size_of::<usize>()];
        input.read_exact(&mut bytes).map(|()| usize::from_ne_bytes(bytes))
    }
    let input = &mut io::BufReader::new(input);
    let parts = (0..length(input)?).map(|_| {
        let mut part = vec![0; length(input)?];
        input.read_exact(&mut part).map(|()| part)
    });
    parts.collect()
}
