//! A reader that one thread uses at a time, and that any thread may close.

use crate::failure::Failure;
use crate::jni::Env;
use seriatim_client::Error;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// Bounds the time in which a wait notices a close or an interrupt.
const SLICE: Duration = Duration::from_millis(100);

pub struct Exclusive<T> {
    name: &'static str,
    value: Mutex<Option<T>>,
    /// Set before a close takes the mutex, which a waiting thread could otherwise keep taking first.
    is_closed: AtomicBool,
}

impl<T> Exclusive<T> {
    pub fn new(name: &'static str, value: T) -> Self {
        Self { name, value: Mutex::new(Some(value)), is_closed: AtomicBool::new(false) }
    }

    #[inline]
    pub fn with<R>(&self, work: impl FnOnce(&mut T) -> Result<R, Failure>) -> Result<R, Failure> {
        let closed = || Failure::new("Closed", &format!("the {} is closed; open another", self.name), &[]);
        if self.is_closed.load(Ordering::Relaxed) {
            return Err(closed());
        }
        let poisoned = |_| Error::System(format!("the {} has failed with a panic; report it", self.name));
        work(self.value.lock().map_err(poisoned)?.as_mut().ok_or_else(closed)?)
    }

    /// Calls `wait` with parts of the timeout until it returns true. Returns false after the timeout.
    #[inline]
    pub fn wait(
        &self,
        env: Env,
        timeout_ns: i64,
        mut wait: impl FnMut(&mut T, Duration) -> Result<bool, Failure>,
    ) -> Result<bool, Failure> {
        let (start, timeout) = (Instant::now(), Duration::from_nanos(timeout_ns as u64));
        while !self.with(|value| wait(value, timeout.saturating_sub(start.elapsed()).min(SLICE)))? {
            if start.elapsed() >= timeout {
                return Ok(false);
            }
            env.check_interrupt()?;
        }
        Ok(true)
    }

    /// Returns the value, to the first caller.
    pub fn close(&self) -> Option<T> {
        self.is_closed.store(true, Ordering::Relaxed);
        self.value.lock().unwrap_or_else(std::sync::PoisonError::into_inner).take()
    }
}
