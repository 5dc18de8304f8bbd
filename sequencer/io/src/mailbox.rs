//! Passes new settings to an agent, which never waits for them.

use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Duration;

/// Holds the newest value until the agent applies it.
pub struct Mailbox<T> {
    value: Mutex<Option<T>>,
    applied: Condvar,
}

impl<T> Default for Mailbox<T> {
    fn default() -> Self {
        Self { value: Mutex::new(None), applied: Condvar::new() }
    }
}

impl<T> Mailbox<Vec<T>> {
    /// Adds items to those that are pending.
    pub fn append(&self, items: Vec<T>) {
        self.value.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert_default().extend(items);
    }
}

impl<T> Mailbox<T> {
    /// Stores a value, and waits up to `timeout` until it is applied. After a timeout it is still applied later.
    pub fn send(&self, value: T, timeout: Duration) {
        *self.value.lock().unwrap_or_else(PoisonError::into_inner) = Some(value);
        self.wait(timeout);
    }

    /// Waits up to `timeout` until no value is pending.
    pub fn wait(&self, timeout: Duration) {
        let slot = self.value.lock().unwrap_or_else(PoisonError::into_inner);
        drop(self.applied.wait_timeout_while(slot, timeout, |slot| slot.is_some()));
    }

    /// Passes the pending value, if any, to `apply`.
    pub fn poll(&self, apply: impl FnOnce(T)) {
        if let Ok(mut slot) = self.value.try_lock()
            && let Some(value) = slot.take()
        {
            apply(value);
            self.applied.notify_all();
        }
    }
}
