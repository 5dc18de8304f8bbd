//! A venue in virtual time whose clients a caller drives: the simulated world, or a backtest.

use crate::environment::transport::SimulatedLink;
use client::config::Claim;
use client::link::Slot;
use sequencer::client::missed::LastEvent;
use std::any::Any;
use std::collections::BTreeMap;

/// Virtual descriptors lie above all real ones. This one is ready when the log has new blocks.
pub const LOG: i64 = 1 << 32;
/// The descriptor of the first client.
pub const FIRST_CLIENT: i64 = 2 << 32;
/// The first descriptor of [`Host::take_ready`].
pub const FIRST_STREAM: i64 = 3 << 32;

/// The clock, the clients and the log of a venue in virtual time.
pub trait Host: Any {
    /// Returns virtual time, in nanoseconds since the Unix epoch.
    fn now_ns(&self) -> i64;

    /// Returns how much faster than virtual time the clients' clocks run.
    fn clock_rate(&self) -> i64;

    /// Returns the time on the clients' clocks.
    fn client_clock_ns(&self) -> i64;

    /// Adds a client that acts as the operator, and returns its index. Its link starts closed and without a session.
    /// The timeouts are on its clock.
    fn add_client(&mut self, has_fallback: bool, timeout_ns: i64, reconnect_ns: i64) -> usize;

    /// Returns the number of the caller's clients.
    fn clients(&self) -> usize;

    /// Adds a session to a client's link.
    fn add_session(&mut self, client: usize, claim: Claim, last_event: Option<LastEvent>) -> Slot;

    /// Returns a client's link.
    fn link(&self, client: usize) -> &SimulatedLink;

    /// Returns a client's link. Call [`Host::observe`] afterwards, and between receiving events and taking them.
    fn link_mut(&mut self, client: usize) -> &mut SimulatedLink;

    /// Takes note of what the caller has done with a client's link.
    fn observe(&mut self, client: usize);

    /// Does the next piece of work, or advances time to `limit_ns` if none is due before.
    fn step_until(&mut self, limit_ns: i64);

    /// Returns true if the caller must act before the next step.
    fn is_alarm_due(&self) -> bool;

    /// Returns the first violated invariant.
    fn violation(&self) -> Option<&str>;

    /// Appends the descriptors of the byte streams that have become ready.
    fn take_ready(&mut self, _ready: &mut Vec<i64>) {}

    /// Returns the number of blocks that the log's readers can see.
    fn block_count(&self) -> usize;

    /// Returns one of those blocks, counted from 0.
    fn block(&mut self, index: usize) -> &[u8];
}

/// Tells an event loop which of a host's descriptors are ready, as `epoll` does.
#[derive(Default)]
pub struct Poller {
    /// By client: its link's [`progress`] when it was armed, and its deadline in virtual time.
    armed: BTreeMap<usize, (u64, i64)>,
}

impl Poller {
    /// Makes a client's descriptor ready once: when a wait may be over, or after `timeout_ns` on its clock.
    pub fn arm(&mut self, host: &mut dyn Host, client: usize, timeout_ns: i64) {
        let clock_ns = host.client_clock_ns();
        let timeout_ns = host.link_mut(client).before_park(clock_ns).min(timeout_ns) as u64;
        let deadline_ns = host.now_ns().saturating_add_unsigned(timeout_ns.div_ceil(host.clock_rate() as u64));
        let (seen, earliest_ns) = self.armed.get(&client).copied().unwrap_or((progress(host.link(client)), i64::MAX));
        self.armed.insert(client, (seen, deadline_ns.min(earliest_ns)));
    }

    /// Undoes [`Poller::arm`].
    pub fn disarm(&mut self, client: usize) {
        self.armed.remove(&client);
    }

    /// Returns true from [`Poller::arm`] until the descriptor has been ready.
    pub fn is_armed(&self, client: usize) -> bool {
        self.armed.contains_key(&client)
    }

    /// Runs the host until `until_ns`, an alarm, a violation or a ready descriptor, but for at most `steps`. Returns
    /// the ready descriptors, with [`LOG`] if the log has more than `blocks`.
    pub fn poll(&mut self, host: &mut dyn Host, until_ns: i64, blocks: Option<usize>, steps: usize) -> Vec<i64> {
        let mut ready = Vec::new();
        for _ in 0..steps {
            let (now_ns, mut limit_ns) = (host.now_ns(), until_ns);
            self.armed.retain(|&client, &mut (seen, deadline_ns)| {
                let is_ready = now_ns >= deadline_ns || progress(host.link(client)) != seen;
                ready.extend(is_ready.then_some(FIRST_CLIENT + client as i64));
                limit_ns = limit_ns.min(deadline_ns);
                !is_ready
            });
            host.take_ready(&mut ready);
            ready.extend(blocks.filter(|blocks| host.block_count() > *blocks).and(Some(LOG)));
            if !ready.is_empty() || now_ns >= until_ns || host.is_alarm_due() || host.violation().is_some() {
                break;
            }
            host.step_until(limit_ns);
        }
        ready
    }
}

/// Returns a value that changes whenever a wait on the link may be over.
fn progress(link: &SimulatedLink) -> u64 {
    let sessions = link.slots().map(|slot| link.session(slot));
    link.changes() + sessions.map(|it| 2 * (it.events().received() + it.acked_through().unwrap_or(0))).sum::<u64>()
}
