//! Decides which sessions are throttled, and how far each may send.
//!
//! A session has two token buckets: its commands drain one while the intake is limited, and its rejects for the rate
//! limit drain the other. It is throttled from when one is empty until both are full again. Its credit is the lower
//! balance. A client that ignores the throttle is stopped by not reading its connection.

use super::message::{Priority, Throttle, UNLIMITED};
use super::reader_pace::IntakeLimit;
use crate::collections::by_session::BySession;
use crate::ingress::intake::ConnectionId;
use crate::limits::{
    BURST_COMMANDS, LIGHT_COMMANDS_PER_S, RATE_REJECTS_BURST, RATE_REJECTS_PER_S, RESERVED_COMMANDS, SESSION_WINDOW,
    THROTTLE_INTERVAL_NS, THROTTLE_PAUSE_NS_MAX,
};
use crate::log::frame::CommandFrame;
use crate::session::users::{self, UserName};
use engine::event::{Event, RejectReason};
use engine::logic::LOGIC_VERSION;
use messages::roles::Roles;
use std::collections::{BTreeMap, BTreeSet};

/// Balances are in millionths of a command, so that a rate per second times microseconds gives a balance.
const COMMAND: i64 = 1_000_000;
const RESERVE: i64 = RESERVED_COMMANDS as i64 * COMMAND;
/// A bucket holds at least this long of its rate, so that a short pause of a heavy sender does not lift its throttle.
const BUCKET_US: i64 = 200_000;

/// The unit of fairness: throttled sessions with the same sender divide one share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sender {
    /// A user or a gateway's tenant, on any number of connections.
    Owner(UserName),
    /// One connection of the operator.
    Operator(ConnectionId),
}

/// The current logon of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionLogon {
    /// Its connection.
    pub connection: ConnectionId,
    /// Its session epoch.
    pub epoch: u32,
    /// The sender that it counts for.
    pub sender: Sender,
    /// True if the connection carries other sessions too.
    pub is_shared: bool,
}

/// The throttler's access to the sessions.
pub trait Logons {
    /// Returns a session's logon, if it has one.
    fn get(&self, session: u32) -> Option<SessionLogon>;
    /// Sends a throttle over a connection.
    fn send(&mut self, connection: ConnectionId, throttle: Throttle);
}

/// A session whose buckets are not both full.
struct Account {
    session: u32,
    /// Its last executed command number.
    number: u64,
    /// Balances of the two buckets. Below zero they are debts.
    commands: i64,
    rejects: i64,
    /// Commands charged since the last interval.
    used: i64,
    throttled: Option<Throttled>,
}

struct Throttled {
    logon: SessionLogon,
    /// The limit that was last sent over that logon.
    sent: Option<u64>,
    /// Time at which the session last had credit.
    credit_ns: i64,
    /// Commands beyond the limit and its reserve. A window of them may have been sent before the throttle arrived.
    excess: u64,
}

impl Account {
    fn balance(&self) -> i64 {
        self.commands.min(self.rejects)
    }

    /// Returns true if the session's connection is not to be read. That would delay other sessions on it, and keeps the
    /// session's own cancels waiting, so it takes proof that the client ignores throttles. The exception is a client with
    /// one session whose commands in transit would add to the readers' backlog.
    fn blocks_connection(&self) -> Option<ConnectionId> {
        let Throttled { logon, excess, .. } = self.throttled.as_ref()?;
        let ignores_throttle = *excess > SESSION_WINDOW && self.balance() < -RESERVE;
        (ignores_throttle || !logon.is_shared && self.commands < -RESERVE).then_some(logon.connection)
    }
}

/// The throttles of all sessions. It has nothing to do unless the intake is limited or a rate limit is exceeded.
#[derive(Default)]
pub struct Throttler {
    /// The limit that the venue's readers need.
    pub intake_limit: IntakeLimit,
    accounts: Vec<Account>,
    /// Each session's index in `accounts` plus 1, or 0.
    indexes: BySession,
    /// Number of throttled sessions per sender.
    senders: BTreeMap<Sender, i64>,
    blocked: BTreeSet<ConnectionId>,
    /// Capacity of each bucket of commands.
    burst: i64,
    refilled_ns: i64,
    /// True if a session has run out of credit and is not throttled yet.
    has_new_debtor: bool,
    /// Number of throttled sessions.
    pub throttled_sessions: u64,
}

impl Throttler {
    /// Charges an executed command to its session.
    #[inline(always)]
    pub fn on_executed(&mut self, command: &CommandFrame, events: &[Event]) {
        let is_rate_reject = matches!(events, [Event::Rejected(it)] if it.reason == RejectReason::RateExceeded);
        if is_rate_reject || self.intake_limit.is_some() || self.is_active() {
            self.charge(command, events, is_rate_reject);
        }
    }

    /// Returns true while any session has an account.
    #[inline(always)]
    pub fn is_active(&self) -> bool {
        !self.accounts.is_empty()
    }

    /// Returns one of the throttled sessions.
    pub fn throttled_session(&self) -> Option<u32> {
        let mut accounts = self.accounts.iter().take_while(|_| self.throttled_sessions > 0);
        accounts.find(|account| account.throttled.is_some()).map(|account| account.session)
    }

    /// Returns true if a connection is not to be read.
    #[inline(always)]
    pub fn blocks(&self, connection: ConnectionId) -> bool {
        !self.blocked.is_empty() && self.blocked.contains(&connection)
    }

    /// Returns the time of the next [`Throttler::poll`] that has work.
    #[inline]
    pub fn due_ns(&self) -> i64 {
        match self.is_active() {
            true if self.has_new_debtor => self.refilled_ns,
            true => self.refilled_ns + THROTTLE_INTERVAL_NS,
            false => i64::MAX,
        }
    }

    #[inline(never)]
    fn charge(&mut self, command: &CommandFrame, events: &[Event], is_rate_reject: bool) {
        let is_charged = self.intake_limit.is_some() && !is_free(command, events);
        let index = match self.indexes.get(command.session) {
            _ if command.session == 0 => return,
            0 if is_charged || is_rate_reject => self.open_account(command.session),
            0 => return,
            index => index,
        };
        let account = &mut self.accounts[index as usize - 1];
        account.number = account.number.max(command.number);
        account.used += i64::from(is_charged);
        account.commands -= COMMAND * i64::from(is_charged);
        account.rejects -= COMMAND * i64::from(is_rate_reject);
        let balance = account.balance();
        match &mut account.throttled {
            None => self.has_new_debtor |= balance < 0,
            Some(throttled) if balance < -RESERVE => {
                throttled.excess += 1;
                self.blocked.extend(account.blocks_connection());
            }
            Some(_) => {}
        }
    }

    fn open_account(&mut self, session: u32) -> u32 {
        let (commands, rejects) = (self.burst.max(BURST_COMMANDS * COMMAND), RATE_REJECTS_BURST * COMMAND);
        self.accounts.push(Account { session, number: 0, commands, rejects, used: 0, throttled: None });
        let index = self.accounts.len() as u32;
        self.indexes.replace(session, index);
        index
    }

    /// Refills the buckets if that is due, and sends the throttles that have changed. Returns the work count.
    #[inline]
    pub fn poll(&mut self, now_ns: i64, logons: &mut impl Logons) -> usize {
        if !self.is_active() {
            self.refilled_ns = now_ns;
        }
        let is_due = now_ns >= self.due_ns();
        if is_due {
            self.refill(now_ns, logons);
        }
        usize::from(is_due)
    }

    #[cold]
    fn refill(&mut self, now_ns: i64, logons: &mut impl Logons) {
        let elapsed_us = (now_ns - std::mem::replace(&mut self.refilled_ns, now_ns)).min(THROTTLE_PAUSE_NS_MAX) / 1_000;
        let share = self.share_per_s(elapsed_us);
        self.burst = (BURST_COMMANDS * COMMAND).max(share.unwrap_or(0) * BUCKET_US);
        self.has_new_debtor = false;
        self.blocked.clear();
        for index in (0..self.accounts.len()).rev() {
            let account = &mut self.accounts[index];
            let siblings = account.throttled.as_ref().map_or(1, |throttled| self.senders[&throttled.logon.sender]);
            let commands = share.map_or(self.burst, |share| account.commands + share * elapsed_us / siblings);
            account.commands = commands.min(self.burst);
            account.rejects = (account.rejects + RATE_REJECTS_PER_S * elapsed_us).min(RATE_REJECTS_BURST * COMMAND);
            account.used = 0;
            if (account.commands, account.rejects) == (self.burst, RATE_REJECTS_BURST * COMMAND) {
                self.close_account(index, logons);
            } else if account.throttled.is_some() || account.balance() < 0 {
                self.grant(index, now_ns, logons);
            }
        }
    }

    /// Returns the rate for each sender: what the unthrottled sessions leave of the limit, divided by the throttled
    /// senders. If they leave too little, the heaviest of them run out of credit in turn.
    fn share_per_s(&self, elapsed_us: i64) -> Option<i64> {
        let limit = i64::from(self.intake_limit?.get());
        let is_light = |account: &&Account| account.throttled.is_none() && account.balance() >= 0;
        let used: i64 = self.accounts.iter().filter(is_light).map(|account| account.used).sum();
        let light_per_s = used * COMMAND / elapsed_us.max(THROTTLE_INTERVAL_NS / 1_000);
        Some(((limit - light_per_s) / (self.senders.len() as i64).max(1)).max(LIGHT_COMMANDS_PER_S))
    }

    /// Throttles a session, or moves its limit.
    fn grant(&mut self, index: usize, now_ns: i64, logons: &mut impl Logons) {
        let session = self.accounts[index].session;
        let Some(logon) = logons.get(session) else { return self.close_account(index, logons) };
        let earlier = self.unthrottle(index);
        let (credit_ns, excess) = earlier.as_ref().map_or((now_ns, 0), |it| (it.credit_ns, it.excess));
        let sent = earlier.filter(|earlier| earlier.logon == logon).and_then(|earlier| earlier.sent);
        let account = &mut self.accounts[index];
        if now_ns - credit_ns >= THROTTLE_PAUSE_NS_MAX {
            (account.commands, account.rejects) = (account.commands.max(COMMAND), account.rejects.max(COMMAND));
        }
        let credit = account.balance().div_euclid(COMMAND);
        let limit = account.number.saturating_add_signed(credit);
        if sent != Some(limit) {
            logons.send(logon.connection, Throttle { session, limit });
        }
        let credit_ns = if credit > 0 { now_ns } else { credit_ns };
        account.throttled = Some(Throttled { logon, sent: Some(limit), credit_ns, excess });
        self.blocked.extend(account.blocks_connection());
        *self.senders.entry(logon.sender).or_default() += 1;
        self.throttled_sessions += 1;
    }

    /// Takes a session's throttle, and stops counting it.
    fn unthrottle(&mut self, index: usize) -> Option<Throttled> {
        let throttled = self.accounts[index].throttled.take()?;
        self.throttled_sessions -= 1;
        match self.senders.get_mut(&throttled.logon.sender) {
            Some(count @ 2..) => *count -= 1,
            _ => _ = self.senders.remove(&throttled.logon.sender),
        }
        Some(throttled)
    }

    fn close_account(&mut self, index: usize, logons: &mut impl Logons) {
        let session = self.accounts[index].session;
        if self.unthrottle(index).is_some()
            && let Some(logon) = logons.get(session)
        {
            logons.send(logon.connection, Throttle { session, limit: UNLIMITED });
        }
        self.accounts.swap_remove(index);
        self.indexes.replace(session, 0);
        if let Some(moved) = self.accounts.get(index) {
            self.indexes.replace(moved.session, index as u32 + 1);
        }
    }
}

/// Returns true for a command that has cancelled an order, and for successful administration. Any other command could
/// be repeated without end by any user.
fn is_free(command: &CommandFrame, events: &[Event]) -> bool {
    let template = command.template();
    match events.first() {
        _ if Priority::of(template) == Priority::Normal => false,
        Some(Event::Cancelled(_)) => true,
        Some(Event::Rejected(_)) | None => false,
        Some(_) => !users::is_allowed(*Roles::default().set_trade(true), template, LOGIC_VERSION),
    }
}
