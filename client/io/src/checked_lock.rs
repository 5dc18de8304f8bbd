//! Locks a mutex, but fails where a signal handler would deadlock with the code that it has interrupted.

use std::cell::Cell;
use std::sync::{LockResult, Mutex, MutexGuard};

thread_local! {
    /// The address of the mutex that this thread holds or waits for, or 0.
    static ENTERED: Cell<usize> = const { Cell::new(0) };
}

/// Marks this thread as inside a mutex. Drop it after the mutex's guard.
pub(crate) struct Entered {
    outer: usize,
}

impl Drop for Entered {
    #[inline]
    fn drop(&mut self) {
        ENTERED.set(self.outer);
    }
}

/// Locks `mutex`. Returns `None` if this thread is inside it already.
#[inline]
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> Option<(LockResult<MutexGuard<'_, T>>, Entered)> {
    let address = std::ptr::from_ref(mutex).addr();
    let outer = ENTERED.replace(address);
    (outer != address).then(|| (mutex.lock(), Entered { outer }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_cannot_lock_the_mutex_that_it_holds() {
        let (mutex, other) = (Mutex::new(()), Mutex::new(()));
        let held = lock(&mutex);
        assert!(lock(&other).is_some());
        assert!(lock(&mutex).is_none());
        drop(held);
        assert!(lock(&mutex).is_some());
    }
}
