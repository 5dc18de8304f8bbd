//! Decides when a client leaves UDP for its fallback, and when it returns.

use crate::config::{MS_NS, SECOND_NS, UDP_SILENCE_NS};
use crate::handshake::Peer;
use crate::requests;
use crate::transport::{Connection, Traffic};
use std::collections::VecDeque;

/// Time for which a new client tries UDP alone.
const UDP_HEAD_START_NS: i64 = 2 * SECOND_NS;

const SAMPLE_INTERVAL_NS: i64 = SECOND_NS;
const SAMPLES: usize = 5;
/// UDP counts as lossy only if this many samples have a retransmission, so that one burst does not suffice.
const LOSSY_SAMPLES: usize = 3;
/// UDP must also have lost one in this many packets. The packet count is estimated from the bytes.
const LOST_ONE_IN: u64 = 20;
const PACKET_BYTES: u64 = 1_216;

/// Time on the fallback before UDP is tried. It doubles whenever UDP fails again within [`FLAP_WINDOW_NS`].
const HOLD_MIN_NS: i64 = 5 * SECOND_NS;
const HOLD_MAX_NS: i64 = 300 * SECOND_NS;
const FLAP_WINDOW_NS: i64 = 60 * SECOND_NS;
/// Time for which UDP must carry probes without a retransmission.
const TRIAL_NS: i64 = 5 * SECOND_NS;
const PROBE_INTERVAL_NS: i64 = 50 * MS_NS;

/// The state of the fallback policy.
pub struct Fallback {
    /// Time from which the path that is not in use should be connected.
    pub try_other_path_ns: i64,
    /// Time on the fallback before UDP is tried.
    pub hold_ns: i64,
    returned_ns: Option<i64>,
    samples: VecDeque<Traffic>,
    next_sample_ns: i64,
    /// The trial's start, and the retransmissions before it.
    trial: Option<(i64, u64)>,
}

impl Fallback {
    pub fn new(now_ns: i64) -> Self {
        let (try_other_path_ns, samples) = (now_ns + UDP_HEAD_START_NS, VecDeque::new());
        Self { try_other_path_ns, hold_ns: HOLD_MIN_NS, returned_ns: None, samples, next_sample_ns: 0, trial: None }
    }

    pub fn on_udp(&mut self, has_returned: bool, now_ns: i64) {
        self.returned_ns = has_returned.then_some(now_ns).or(self.returned_ns);
        (self.try_other_path_ns, self.next_sample_ns) = (i64::MAX, now_ns);
        self.samples.clear();
    }

    pub fn on_fallback(&mut self, has_left_udp: bool, now_ns: i64) {
        if has_left_udp {
            let is_flapping = self.returned_ns.is_some_and(|returned_ns| now_ns - returned_ns < FLAP_WINDOW_NS);
            self.hold_ns = if is_flapping { (2 * self.hold_ns).min(HOLD_MAX_NS) } else { HOLD_MIN_NS };
        }
        (self.try_other_path_ns, self.trial) = (now_ns + self.hold_ns, None);
    }

    /// Watches the UDP connection that is in use, and asks for the fallback if it is lossy.
    pub fn watch(&mut self, udp: &impl Connection, now_ns: i64) {
        if now_ns < self.next_sample_ns {
            return;
        }
        self.next_sample_ns = now_ns + SAMPLE_INTERVAL_NS;
        if self.samples.len() > SAMPLES {
            self.samples.pop_front();
        }
        let last = udp.traffic();
        self.samples.push_back(last);
        let pairs = self.samples.iter().zip(self.samples.iter().skip(1));
        let lossy = pairs.filter(|(before, after)| after.retransmissions > before.retransmissions).count();
        let lost = last.retransmissions.saturating_sub(self.samples[0].retransmissions);
        let packets = lost + last.bytes.saturating_sub(self.samples[0].bytes) / PACKET_BYTES;
        if lossy >= LOSSY_SAMPLES && lost * LOST_ONE_IN >= packets {
            self.try_other_path_ns = self.try_other_path_ns.min(now_ns);
        }
    }

    /// Probes a UDP connection that has completed its handshake but is not in use. Returns true once it has passed the
    /// trial. If it fails, `try_other_path_ns` moves into the future.
    pub fn try_udp(&mut self, udp: &mut Peer<impl Connection>, now_ns: i64) -> bool {
        if now_ns < self.next_sample_ns {
            return false;
        }
        self.next_sample_ns = now_ns + PROBE_INTERVAL_NS;
        udp.connection.push_message(&requests::disconnect(0, 0)); // the node ignores it
        let retransmissions = udp.connection.traffic().retransmissions;
        let (start_ns, before) = *self.trial.get_or_insert((now_ns, retransmissions));
        if retransmissions != before || udp.handshake.silent_ns > UDP_SILENCE_NS {
            (self.try_other_path_ns, self.trial) = (now_ns + HOLD_MIN_NS, None);
            return false;
        }
        now_ns - start_ns >= TRIAL_NS
    }

    /// Forgets the trial of a connection that has closed.
    pub fn end_trial(&mut self) {
        self.trial = None;
    }
}
