//! A forked process that sends one result through a pipe. It runs no Python, takes no lock, and keeps no file open.

use super::Parts;
use std::fs::File;
use std::io::{self, PipeReader, Read, Write};
use std::os::fd::{AsRawFd, FromRawFd, RawFd};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::ptr::null_mut;

/// The largest pipe that needs no privilege.
const PIPE_BYTES: libc::c_int = 1 << 20;

/// A child hangs if it neither writes nor runs during this many waits. Counting them forgives a paused machine.
const IDLE_WAITS_MAX: u32 = 50;
const WAIT_MS: libc::c_int = 100;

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

    /// Waits for the result.
    pub fn finish(mut self) -> io::Result<Parts> {
        read_parts(&mut self)
    }

    /// Runs `work` in a new child.
    pub fn fork(work: &dyn Fn() -> Parts) -> io::Result<Self> {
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
