//! Native calls that release the GIL, and the objects that they share.

use super::error::{exception, native_error};
use pyo3::prelude::*;
use sequencer_io::error::{Code, Error};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, TryLockError};

pub use sequencer_io::lock::lock;
pub use sequencer_io::panics::catch_panic;

/// Runs `body` without the GIL. Its error or panic is raised as an exception of `seriatim.errors`.
pub fn detached<T: Send>(py: Python<'_>, body: impl FnOnce() -> Result<T, Error> + Send) -> PyResult<T> {
    py.detach(|| catch_panic(body)).map_err(native_error)
}

/// An object shared by several threads, any of which may close it. A call in progress keeps it alive.
///
/// Its methods need the GIL, so that a fork never finds the mutex locked.
pub struct Shared<T>(Mutex<Option<Arc<T>>>);

impl<T> Shared<T> {
    pub fn new(value: T) -> Self {
        Self(Mutex::new(Some(Arc::new(value))))
    }

    /// Returns the object, or raises if it is closed.
    pub fn get(&self, _: Python<'_>) -> PyResult<Arc<T>> {
        let value = lock(&self.0).clone();
        value.ok_or_else(|| native_error(Error::new(Code::Closed, "this object is closed; open a new one")))
    }

    /// Refuses further calls. Returns the object, unless it was closed already or a call is in progress.
    pub fn close(&self, _: Python<'_>) -> Option<T> {
        lock(&self.0).take().and_then(Arc::into_inner)
    }
}

/// The process whose threads lock a mutex without the GIL. A forked child may use that mutex, unless another thread
/// held it at the fork: that thread does not exist in the child, and has left the value half updated.
pub struct ForkCheck(AtomicU32);

impl ForkCheck {
    pub fn new() -> Self {
        Self(std::process::id().into())
    }

    /// Returns the mutex, or raises `UsedAfterFork` if it will never be unlocked.
    pub fn check<'a, T>(&self, _: Python<'_>, mutex: &'a Mutex<T>) -> PyResult<&'a Mutex<T>> {
        let pid = std::process::id();
        if self.0.load(Ordering::Relaxed) != pid {
            if matches!(mutex.try_lock(), Err(TryLockError::WouldBlock)) {
                let message = "another thread was using this object when the process forked; create a new one";
                return Err(exception("UsedAfterFork", (message,)));
            }
            self.0.store(pid, Ordering::Relaxed);
        }
        Ok(mutex)
    }
}

/// A mutex with its [`ForkCheck`].
pub struct ForkAwareMutex<T> {
    mutex: Arc<Mutex<T>>,
    fork: ForkCheck,
}

impl<T> ForkAwareMutex<T> {
    pub fn new(value: T) -> Self {
        Self { mutex: Arc::new(Mutex::new(value)), fork: ForkCheck::new() }
    }

    /// Returns the mutex, or raises `UsedAfterFork` if it will never be unlocked.
    pub fn get(&self, py: Python<'_>) -> PyResult<&Mutex<T>> {
        self.fork.check(py, &self.mutex)
    }

    /// Returns the mutex for a native thread, which a forked child does not have.
    pub fn share(&self) -> Arc<Mutex<T>> {
        Arc::clone(&self.mutex)
    }

    /// Locks the value without the check for a fork, for a caller that cannot run in a forked child.
    pub fn lock(&self) -> MutexGuard<'_, T> {
        lock(&self.mutex)
    }
}

/// A value that is not `Send` by itself, and that one thread at a time uses. Each `unsafe impl Send` for it
/// states why the value may move between threads.
pub struct Exclusive<T>(Mutex<T>);

impl<T> Exclusive<T> {
    pub fn new(value: T) -> Self {
        Self(Mutex::new(value))
    }

    /// Locks the value. Do not wait for the GIL while holding the guard.
    pub fn lock(&self) -> MutexGuard<'_, T> {
        lock(&self.0)
    }
}

// SAFETY: the mutex admits one thread, so sharing it only moves the value between threads.
unsafe impl<T> Sync for Exclusive<T> where Self: Send {}
