//! Serialises large state in a forked child, so that the thread that changes it waits only for the fork. The kernel
//! copies each page that the parent changes meanwhile. The child runs no Python, takes no lock, and keeps no file open.

use sequencer_io::error::{Code, Error};
use std::fs::File;
use std::io::{self, PipeReader, Read, Write};
use std::os::fd::{AsRawFd, FromRawFd, RawFd};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::ptr::null_mut;
use std::sync::atomic::{AtomicBool, Ordering};

/// Orders or other entries up to which a read stays in the parent. They take about as long as a fork.
pub const IN_PLACE_ENTRIES_MAX: usize = 16_384;
/// The largest pipe that needs no privilege.
const PIPE_BYTES: libc::c_int = 1 << 20;

/// Set once a child has failed, as for lack of memory. A pause is then better than no result.
static HAS_FAILED: AtomicBool = AtomicBool::new(false);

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
        let child = (forks && !HAS_FAILED.load(Ordering::Relaxed)).then(|| Child::fork(&work).ok());
        child.flatten().map_or_else(|| Self::Done(work()), Self::Running)
    }

    /// Waits for the result. After an error, all jobs run in the parent, and cannot fail.
    pub fn finish(self) -> Result<Parts, Error> {
        match self {
            Self::Done(parts) => Ok(parts),
            Self::Running(mut child) => read_parts(&mut child.output).map_err(|_| {
                HAS_FAILED.store(true, Ordering::Relaxed);
                let message = "the process that was saving the state has died, perhaps for lack of memory; market \
                               data pauses for each snapshot until this service is restarted";
                Error::new(Code::BadSnapshot, message)
            }),
        }
    }
}

/// Returns the value that was read at the start of a job, and its result. The job is repeated if its child fails.
pub fn read<T>(start: impl Fn() -> Result<(T, Job), Error>) -> Result<(T, Parts), Error> {
    let attempt = || start().and_then(|(value, job)| Ok((value, job.finish()?)));
    attempt().or_else(|_| attempt())
}

/// A forked process. Dropping it closes its pipe, which ends it, and then reaps it.
pub struct Child {
    output: PipeReader,
    _process: Process,
}

struct Process(libc::pid_t);

impl Drop for Process {
    fn drop(&mut self) {
        // SAFETY: a null status is allowed. The call fails harmlessly if the program has reaped the child itself.
        while unsafe { libc::waitpid(self.0, null_mut(), 0) } < 0
            && io::Error::last_os_error().kind() == io::ErrorKind::Interrupted
        {}
    }
}

impl Child {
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
        if pid < 0 { Err(io::Error::last_os_error()) } else { Ok(Self { output, _process: Process(pid) }) }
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

fn read_parts(input: &mut PipeReader) -> io::Result<Parts> {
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
