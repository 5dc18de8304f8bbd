//! Decides which sessions are throttled, and how far each may send.
//!
//! A session is throttled while its sender is heavy (see `shares`), or while a rate limit or kill switch keeps
//! rejecting its commands. For that it has a token bucket, which those rejects drain. A client that ignores the
//! throttle is stopped by not reading its connection.

use super::logon::{Sender, SessionLogon};
use super::message::{Priority, Throttle, UNLIMITED};
use super::reader_pace::IntakeLimit;
use super::shares::{Allowance, COMMAND, Shares, Usage};
use crate::collections::by_session::BySession;
use crate::ingress::intake::ConnectionId;
use crate::limits::{
    RATE_REJECTS_BURST, RATE_REJECTS_PER_S, SESSION_WINDOW, THROTTLE_INTERVAL_NS, THROTTLE_PAUSE_NS_MAX,
};
use crate::log::frame::CommandFrame;
use crate::log::publish::LIMIT_REASONS;
use crate::session::users;
use engine::event::Event;
use engine::logic::LOGIC_VERSION;
use messages::roles::Roles;
use std::collections::BTreeSet;

const REJECTS_FULL: i64 = RATE_REJECTS_BURST * COMMAND;
/// The largest debt of rejects: that of one second.
const REJECTS_MIN: i64 = -RATE_REJECTS_PER_S * COMMAND;

/// The throttler's access to the sessions.
pub trait Logons {
    /// Returns a session's logon, if it has one.
    fn get(&self, session: u32) -> Option<SessionLogon>;
    /// Sends a throttle over a connection.
    fn send(&mut self, connection: ConnectionId, throttle: Throttle);
}

/// A session that has sent in this interval, is throttled, or has recent rejects.
struct Account {
    session: u32,
    /// Its last executed command number.
    number: u64,
    usage: Usage,
    /// Its logon at the last interval, and the sender of its last known one.
    logon: Option<SessionLogon>,
    sender: Option<Sender>,
    /// Balance of its bucket of rejects.
    rejects: i64,
    /// True from when that bucket is empty until it is full again.
    exceeds_rate: bool,
    throttled: Option<Throttled>,
}

struct Throttled {
    /// The last throttle, and the logon to which it was sent.
    sent: Throttle,
    logon: SessionLogon,
    /// Time at which the session last had credit.
    credit_ns: i64,
    /// Commands beyond the throttle on this connection. A window of them may have been sent before it arrived.
    excess: u64,
    /// True from such a command until the session has credit again.
    has_overrun: bool,
    /// True if its commands in transit must not enter the log at once: they would add to the readers' backlog, or it
    /// has got a new window by logging on again.
    is_strict: bool,
}

impl Throttled {
    /// Returns the session's connection if that is not to be read. This keeps the session's own cancels waiting, and
    /// delays any other session there. So a shared connection takes proof that its client ignores throttles.
    fn blocked_connection(&self) -> Option<ConnectionId> {
        let is_enforced = self.excess > SESSION_WINDOW || self.is_strict && !self.logon.is_shared;
        (self.has_overrun && is_enforced).then_some(self.logon.connection)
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
    shares: Shares,
    blocked: BTreeSet<ConnectionId>,
    refilled_ns: i64,
    /// True if a session has emptied a whole bucket, and must be throttled before the interval ends.
    has_new_debtor: bool,
    /// Number of throttled sessions.
    pub throttled_sessions: u64,
}

impl Throttler {
    /// Charges an executed command to its session.
    #[inline(always)]
    pub fn on_executed(&mut self, command: &CommandFrame, events: &[Event]) {
        let is_limited = matches!(events, [Event::Rejected(it)] if LIMIT_REASONS.contains(&it.reason));
        if is_limited || self.intake_limit.is_some() || !self.accounts.is_empty() {
            self.charge(command, events, is_limited);
        }
    }

    /// Returns true while any bucket is not full.
    #[inline(always)]
    pub fn is_active(&self) -> bool {
        !(self.accounts.is_empty() && self.shares.is_empty())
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
    fn charge(&mut self, command: &CommandFrame, events: &[Event], is_limited: bool) {
        let is_free = is_free(command, events);
        let is_charged = self.intake_limit.is_some() && !is_free;
        let index = match self.indexes.get(command.session) {
            _ if command.session == 0 => return,
            0 if is_charged || is_limited => self.open_account(command.session),
            0 => return,
            index => index,
        };
        let account = &mut self.accounts[index as usize - 1];
        account.number = account.number.max(command.number);
        account.usage.commands += i64::from(is_charged);
        account.rejects -= COMMAND * i64::from(is_limited);
        let Some(throttled) = &mut account.throttled else {
            self.has_new_debtor |= account.rejects < 0 || account.usage.commands > self.shares.burst_commands();
            return;
        };
        let uses_reserve = command.number > throttled.sent.limit && Priority::of(command.template()) == Priority::High;
        account.usage.reserved += i64::from(is_charged && uses_reserve);
        if command.number > throttled.sent.reserve_limit && !is_free {
            (throttled.excess, throttled.has_overrun) = (throttled.excess + 1, true);
            self.blocked.extend(throttled.blocked_connection());
        }
    }

    fn open_account(&mut self, session: u32) -> u32 {
        let (number, usage, logon, sender, exceeds_rate, throttled) = Default::default();
        self.accounts.push(Account {
            session,
            number,
            usage,
            logon,
            sender,
            rejects: REJECTS_FULL,
            exceeds_rate,
            throttled,
        });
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
        for account in &mut self.accounts {
            account.logon = logons.get(account.session);
            account.sender = account.logon.map(|logon| logon.sender).or(account.sender);
            let lacks_credit = account.throttled.as_ref().is_some_and(|it| it.sent.limit <= account.number);
            let usage = std::mem::take(&mut account.usage);
            if let Some(sender) =
                account.sender.filter(|_| usage.commands > 0 || lacks_credit && account.logon.is_some())
            {
                self.shares.charge(sender, usage);
            }
            account.exceeds_rate |= account.rejects < 0;
            account.rejects = (account.rejects.max(REJECTS_MIN) + RATE_REJECTS_PER_S * elapsed_us).min(REJECTS_FULL);
            account.exceeds_rate &= account.rejects < REJECTS_FULL;
        }
        self.shares.refill(self.intake_limit, elapsed_us);
        (self.has_new_debtor, self.throttled_sessions) = (false, 0);
        self.blocked.clear();
        for index in (0..self.accounts.len()).rev() {
            let account = &mut self.accounts[index];
            if let Some(logon) = account.logon {
                account.update_throttle(logon, self.shares.allowance(logon.sender), now_ns, logons);
                self.blocked.extend(account.throttled.as_ref().and_then(Throttled::blocked_connection));
                self.throttled_sessions += u64::from(account.throttled.is_some());
            }
            // Logging off erases nothing, or a client could get a new window with each logon.
            let is_heavy = account.sender.is_some_and(|sender| self.shares.allowance(sender).commands.is_some());
            if account.rejects == REJECTS_FULL && !is_heavy {
                self.close_account(index);
            }
        }
        self.shares.reset_usage();
    }

    fn close_account(&mut self, index: usize) {
        let session = self.accounts.swap_remove(index).session;
        self.indexes.replace(session, 0);
        if let Some(moved) = self.accounts.get(index) {
            self.indexes.replace(moved.session, index as u32 + 1);
        }
    }
}

impl Account {
    /// Sets, moves or lifts the session's throttle.
    fn update_throttle(&mut self, logon: SessionLogon, allowance: Allowance, now_ns: i64, logons: &mut impl Logons) {
        let (session, earlier) = (self.session, self.throttled.take());
        let rejects = self.exceeds_rate.then_some((self.rejects / COMMAND).max(0));
        let Some(credit) = allowance.commands.into_iter().chain(rejects).min() else {
            if earlier.is_some() {
                logons.send(logon.connection, Throttle { session, limit: UNLIMITED, reserve_limit: UNLIMITED });
            }
            return;
        };
        let credit_ns = earlier.as_ref().map_or(now_ns, |earlier| earlier.credit_ns);
        let credit = credit.max((now_ns - credit_ns >= THROTTLE_PAUSE_NS_MAX).into()) as u64;
        let is_same_logon = |it: &&Throttled| (it.logon.connection, it.logon.epoch) == (logon.connection, logon.epoch);
        let current = earlier.as_ref().filter(is_same_logon);
        // Numbers that were granted stay so: their commands may be in transit.
        let limit = (self.number + credit).max(current.map_or(0, |it| it.sent.limit));
        let reserve_limit = (limit + allowance.reserved as u64).max(current.map_or(0, |it| it.sent.reserve_limit));
        let sent = Throttle { session, limit, reserve_limit };
        if current.is_none_or(|it| it.sent != sent) {
            logons.send(logon.connection, sent);
        }
        let is_same_connection = |it: &&Throttled| it.logon.connection == logon.connection;
        self.throttled = Some(Throttled {
            sent,
            logon,
            credit_ns: if credit > 0 { now_ns } else { credit_ns },
            excess: earlier.as_ref().filter(is_same_connection).map_or(0, |it| it.excess),
            has_overrun: credit == 0 && current.is_some_and(|it| it.has_overrun),
            is_strict: allowance.commands.is_some() || earlier.is_some() && current.is_none_or(|it| it.is_strict),
        });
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
