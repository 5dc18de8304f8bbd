//! The inner loop of the failure detector (`cluster/failure_detector.py`), which runs too often for Python.

use cluster::config::MemberId;
use std::io;
use std::os::fd::RawFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// Intervals between the probes of a responsive follower. Only a leader's failure starts an election.
const FOLLOWER_INTERVALS: i32 = 4;
/// Probes that a delayed ACK can leave unacknowledged.
const DELAYED_PROBES: i32 = 2;
/// Time after which the caller gets to check if it should stop.
const PROBING_MAX: Duration = Duration::from_secs(1);

/// Sends probes on TCP connections to peers. Its clones share the leader's id.
#[derive(Clone, Default)]
pub struct Prober {
    leader: Arc<AtomicU64>,
}

impl Prober {
    pub(crate) fn set_leader(&self, leader: MemberId) {
        self.leader.store(leader, Ordering::Relaxed);
    }

    /// Sends a probe and waits for an interval, and repeats that for a while if the peer's kernel responds. Returns the
    /// number of unacknowledged probes, or `None` if the connection has ended.
    pub fn probe(&self, socket: RawFd, peer: MemberId, interval_ms: i32) -> io::Result<Option<i32>> {
        let (start, mut pending) = (Instant::now(), unacknowledged(socket)?);
        loop {
            let is_urgent = pending > 0 || [0, peer].contains(&self.leader.load(Ordering::Relaxed));
            let timeout_ms = interval_ms.saturating_mul(if is_urgent { 1 } else { FOLLOWER_INTERVALS });
            // SAFETY: the byte is static. If the connection has failed, the poll reports that.
            unsafe { libc::send(socket, c"".as_ptr().cast(), 1, libc::MSG_NOSIGNAL | libc::MSG_DONTWAIT) };
            if has_ended(socket, timeout_ms)? {
                return Ok(None);
            }
            pending = unacknowledged(socket)?;
            if pending > DELAYED_PROBES || start.elapsed() >= PROBING_MAX {
                return Ok(Some(pending));
            }
        }
    }
}

/// Waits for the end of a connection on which the peer sends nothing.
fn has_ended(socket: RawFd, timeout_ms: i32) -> io::Result<bool> {
    let mut entry = libc::pollfd { fd: socket, events: libc::POLLIN, revents: 0 };
    // SAFETY: the one entry outlives the call.
    while unsafe { libc::poll(&raw mut entry, 1, timeout_ms) } < 0 {
        let error = io::Error::last_os_error();
        if error.kind() != io::ErrorKind::Interrupted {
            return Err(error);
        }
    }
    Ok(entry.revents != 0)
}

fn unacknowledged(socket: RawFd) -> io::Result<i32> {
    let mut bytes: libc::c_int = 0;
    // SAFETY: this request writes one `int`.
    let result = unsafe { libc::ioctl(socket, libc::TIOCOUTQ, &raw mut bytes) };
    if result == 0 { Ok(bytes) } else { Err(io::Error::last_os_error()) }
}
