//! Keeps a program's signals away from a library's threads.

use std::ptr::null_mut;

/// Faults belong to the thread that causes them, and a profiler must interrupt every thread.
const UNBLOCKED: [i32; 6] = [libc::SIGSEGV, libc::SIGBUS, libc::SIGFPE, libc::SIGILL, libc::SIGTRAP, libc::SIGPROF];

/// Runs `spawn` with signals blocked, which the threads that it starts inherit. Otherwise such a thread would get a
/// signal that the program blocks in order to wait for it.
pub fn without_signals<R>(spawn: impl FnOnce() -> R) -> R {
    // SAFETY: all-zero bytes are a valid set, and each pointer is valid during its call.
    let previous = unsafe {
        let (mut blocked, mut previous) = (std::mem::zeroed(), std::mem::zeroed());
        libc::sigfillset(&raw mut blocked);
        UNBLOCKED.into_iter().for_each(|signal| _ = libc::sigdelset(&raw mut blocked, signal));
        libc::pthread_sigmask(libc::SIG_BLOCK, &raw const blocked, &raw mut previous);
        previous
    };
    let result = spawn();
    // SAFETY: the set is initialised.
    unsafe { libc::pthread_sigmask(libc::SIG_SETMASK, &raw const previous, null_mut()) };
    result
}
