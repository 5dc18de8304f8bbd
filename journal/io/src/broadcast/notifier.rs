//! A ring's wake-ups for an event loop.

use super::Receiver;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Interval at which a notifier checks if the writer was killed.
const LIVENESS_INTERVAL: Duration = Duration::from_millis(250);

/// A thread that passes a ring's wake-ups on, because an event loop cannot wait on a futex.
/// Dropping the notifier ends the thread.
pub struct Notifier {
    receiver: Arc<Receiver>,
    is_stopped: Arc<AtomicBool>,
    /// The process that has the thread.
    pid: u32,
}

impl Notifier {
    /// Calls `notify` whenever the ring has new messages, and once more when its writer has ended.
    pub fn start(receiver: Receiver, notify: impl Fn() + Send + 'static) -> io::Result<Self> {
        let mut last_key = receiver.last_key();
        let notifier = Self { receiver: Arc::new(receiver), is_stopped: Arc::default(), pid: std::process::id() };
        let (receiver, is_stopped) = (notifier.receiver.clone(), notifier.is_stopped.clone());
        std::thread::Builder::new().name("follower-waker".into()).spawn(move || {
            while !is_stopped.load(Ordering::SeqCst) {
                receiver.wait(last_key + 1, LIVENESS_INTERVAL);
                if receiver.last_key() > last_key {
                    last_key = receiver.last_key();
                    notify();
                } else if receiver.has_writer_ended() {
                    return notify();
                }
            }
        })?;
        Ok(notifier)
    }
}

impl Drop for Notifier {
    fn drop(&mut self) {
        if self.pid == std::process::id() {
            self.is_stopped.store(true, Ordering::SeqCst);
            self.receiver.interrupt();
        }
    }
}
