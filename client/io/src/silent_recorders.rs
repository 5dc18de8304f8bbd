//! A process remembers the recorders that have failed its reads, so that a series of short links waits only once for a
//! dead one.

use std::sync::Mutex;
use std::time::{Duration, Instant};

/// Time after which new links ask such a recorder first again.
const MEMORY: Duration = Duration::from_secs(60);

/// Each channel has the time of its last failure. The lock is only tried: in a forked child, it may belong to a thread
/// that no longer exists.
static SILENT: Mutex<Vec<(String, Instant)>> = Mutex::new(Vec::new());

/// Takes note that the recorder on `channel` has not served a read in time.
pub fn insert(channel: &str) {
    if let Ok(mut silent) = SILENT.try_lock() {
        silent.retain(|(other, at)| other != channel && at.elapsed() < MEMORY);
        silent.push((channel.into(), Instant::now()));
    }
}

/// Returns the time of its last failure, if that is recent.
pub fn failed_at(channel: &str) -> Option<Instant> {
    let silent = SILENT.try_lock().ok()?;
    silent.iter().find(|(other, at)| other == channel && at.elapsed() < MEMORY).map(|(_, at)| *at)
}
