//! Divides the intake's limit among the senders. Each has a token bucket, which its sessions' commands drain. It is
//! *heavy* from when that is empty until it is full again.

use super::logon::Sender;
use super::reader_pace::IntakeLimit;
use crate::limits::{BURST_COMMANDS, LIGHT_COMMANDS_PER_S, RESERVED_COMMANDS, THROTTLE_INTERVAL_NS};
use std::collections::BTreeMap;

/// Balances are in millionths of a command, so that a rate per second times microseconds gives a balance.
pub(super) const COMMAND: i64 = 1_000_000;
const BURST: i64 = BURST_COMMANDS * COMMAND;
const RESERVE: i64 = RESERVED_COMMANDS as i64 * COMMAND;
/// A bucket holds at least this long of its rate, so that a short pause of a heavy sender does not lift its throttle.
const BUCKET_US: i64 = 200_000;

/// A session's commands since the last interval.
#[derive(Clone, Copy, Default)]
pub(super) struct Usage {
    /// Those that count against its sender's share.
    pub commands: i64,
    /// Those among them that have used reserved numbers, such as cancels of unknown orders.
    pub reserved: i64,
}

/// The numbers that a session may use until the next interval.
#[derive(Clone, Copy)]
pub(super) struct Allowance {
    /// Numbers for any command; `None` unless its sender is heavy.
    pub commands: Option<i64>,
    /// Further numbers for cancels and administration.
    pub reserved: i64,
}

struct Share {
    /// Below zero the balances are debts.
    commands: i64,
    reserve: i64,
    /// Its commands since the last interval, and the number of its sessions that compete for credit.
    used: i64,
    sessions: i64,
    is_heavy: bool,
}

/// The senders whose buckets are not full.
#[derive(Default)]
pub(super) struct Shares {
    senders: BTreeMap<Sender, Share>,
    /// Capacity of a bucket.
    capacity: i64,
}

impl Shares {
    /// Returns the commands that a sender with a full bucket may send at once.
    pub fn burst_commands(&self) -> i64 {
        self.capacity.max(BURST) / COMMAND
    }

    pub fn is_empty(&self) -> bool {
        self.senders.is_empty()
    }

    /// Charges a session that competes for its sender's credit in this interval.
    pub fn charge(&mut self, sender: Sender, usage: Usage) {
        let full =
            Share { commands: self.capacity.max(BURST), reserve: RESERVE, used: 0, sessions: 0, is_heavy: false };
        let share = self.senders.entry(sender).or_insert(full);
        share.commands -= usage.commands * COMMAND;
        share.reserve -= usage.reserved * COMMAND;
        share.is_heavy |= share.commands < 0;
        (share.used, share.sessions) = (share.used + usage.commands, share.sessions + 1);
    }

    /// Refills the buckets. Each sender's rate is what the light ones leave of the limit, divided by the heavy ones,
    /// and at least an equal share. If the light ones leave too little, the busiest of them become heavy in turn.
    pub fn refill(&mut self, limit: IntakeLimit, elapsed_us: i64) {
        let light: i64 = self.senders.values().filter(|share| !share.is_heavy).map(|share| share.used).sum();
        let heavy = self.senders.values().filter(|share| share.is_heavy).count().max(1) as i64;
        let light_per_s = light * COMMAND / elapsed_us.max(THROTTLE_INTERVAL_NS / 1_000);
        let equal = |limit: i64| (limit / self.senders.len().max(1) as i64).max(LIGHT_COMMANDS_PER_S);
        let per_s = limit.map(|limit| i64::from(limit.get())).map(|all| ((all - light_per_s) / heavy).max(equal(all)));
        let capacity = BURST.max(per_s.unwrap_or(0) * BUCKET_US);
        self.capacity = capacity;
        self.senders.retain(|_, share| {
            // What was in transit when the throttle began can exceed any debt that is worth collecting.
            let refilled = per_s.map_or(capacity, |per_s| share.commands.max(-BURST) + per_s * elapsed_us);
            share.commands = refilled.min(capacity);
            share.reserve = (share.reserve.max(-RESERVE) + LIGHT_COMMANDS_PER_S * elapsed_us).min(RESERVE);
            share.is_heavy &= share.commands < capacity;
            share.commands < capacity
        });
    }

    /// Returns the allowance of each of a sender's sessions. It is rounded up, and the excess becomes a debt.
    pub fn allowance(&self, sender: Sender) -> Allowance {
        let Some(share) = self.senders.get(&sender) else {
            return Allowance { commands: None, reserved: RESERVED_COMMANDS as i64 };
        };
        let each = |balance: i64| ((balance / COMMAND).max(0) as u64).div_ceil(share.sessions.max(1) as u64) as i64;
        Allowance { commands: share.is_heavy.then(|| each(share.commands)), reserved: each(share.reserve) }
    }

    /// Begins the next interval.
    pub fn reset_usage(&mut self) {
        self.senders.values_mut().for_each(|share| (share.used, share.sessions) = (0, 0));
    }
}
