//! An application of the production client. It sends, calls, abandons calls, polls, idles and restarts at random, and
//! handles errors as their messages advise.

use crate::actors::workload::{Workload, is_logoff, session_name};
use crate::checkers::application::{ApplicationChecker, missed};
use crate::checkers::checker::Checker;
use crate::context::Context;
use crate::environment::random::Random;
use crate::environment::transport::{SimulatedLink, clock_ns};
use crate::report::Count;
use client::config::Claim;
use client::error::Error;
use client::event_queue::Reservation;
use client::link::Slot;
use client::wait::{Goal, Wait};
use messages::durability::Durability;
use messages::missed_reason::MissedReason;
use messages::refusal_reason::RefusalReason;

const SENDS_ONE_IN: u64 = 6;
const BURST_MAX: u64 = 6;
const CALLS_ONE_IN: u64 = 4;
const QUERIES_ONE_IN: u64 = 20;
const ABANDONS_ONE_IN: u64 = 30;
const RESTARTS_ONE_IN: u64 = 1_500;
const POLL_LIMITS: [usize; 4] = [1, 5, 1_000, 1_000];
/// Delay before a refused logon is retried.
const RETRY_NS: i64 = 2_000_000;

/// A simulated program that uses one session of a link.
pub struct Application {
    /// The slot of the application's session in the link.
    pub slot: Slot,
    /// The application makes no call before this time.
    pub idle_until_ns: i64,
    /// True if the last logon was refused because the user is disabled. Retries continue, but the run may end
    /// meanwhile.
    pub is_locked_out: bool,
    random: Random,
    workload: Workload,
    /// True if the link has no recorder, or waits only briefly for one.
    may_miss_events: bool,
    /// 0 before the first logon.
    session: u32,
    /// The call in progress.
    call: Option<(Wait, Reservation)>,
    /// Command number of the last logoff, or 0. No command is sent until the logoff has its response.
    logoff: u64,
    checker: ApplicationChecker,
}

impl Application {
    /// Adds a session to the link.
    pub fn new(mut random: Random, workload: Workload, may_miss_events: bool, link: &mut SimulatedLink) -> Self {
        let slot = link.add_session(new_claim(&mut random), None);
        let (idle_until_ns, is_locked_out, session, call, logoff, checker) = Default::default();
        Self { slot, idle_until_ns, is_locked_out, random, workload, may_miss_events, session, call, logoff, checker }
    }

    /// Makes the application's next calls to the link.
    pub fn step(&mut self, link: &mut SimulatedLink, context: &mut Context, generates_commands: bool) {
        if context.now_ns < self.idle_until_ns {
            return;
        }
        if generates_commands && self.session != 0 && self.random.one_in(RESTARTS_ONE_IN) {
            context.report.count(Count::ClientRestarts);
            return self.restart(link, context);
        }
        if let Err(error) = self.make_calls(link, context, generates_commands) {
            self.end_call(link);
            self.on_error(error, link, context);
        }
    }

    fn make_calls(&mut self, link: &mut SimulatedLink, context: &mut Context, sends: bool) -> Result<(), Error> {
        let now_ns = clock_ns(context.now_ns);
        if let Some((wait, reservation)) = &mut self.call {
            if wait.check(link, now_ns)? {
                // Put the response back, as an interrupted call does, so that `poll` returns all events in order.
                let mut taken = Vec::new();
                link.take_reserved(self.slot, *reservation, |row, position| taken.push((*row, position)));
                context.checker.require(!taken.is_empty(), || format!("{:?} ended without a response", wait.goal));
                link.put_back(self.slot, taken.into_iter());
                self.call = None;
            } else if self.random.one_in(ABANDONS_ONE_IN) {
                self.end_call(link);
            }
            return Ok(());
        }
        self.poll(link, context)?;
        if sends && self.random.one_in(SENDS_ONE_IN) && link.is_writable(self.slot, now_ns)? {
            self.send(link, context)?;
        }
        Ok(())
    }

    fn end_call(&mut self, link: &mut SimulatedLink) {
        if let Some((_, reservation)) = self.call.take() {
            link.release(self.slot, reservation);
        }
    }

    fn poll(&mut self, link: &mut SimulatedLink, context: &mut Context) -> Result<(), Error> {
        let limit = self.random.pick(&POLL_LIMITS).unwrap_or(1);
        let count = link.poll(self.slot, limit, clock_ns(context.now_ns))?;
        self.note_logon(link);
        link.take(self.slot, count, |row, _| {
            match missed(row) {
                None => context.report.add(Count::EventsCaughtUp, u64::from(row.flags == 0 && row.number != 0)),
                Some((MissedReason::Copies, _)) => {}
                Some((MissedReason::TakenBack, _)) if context.checker.durability() == Durability::Relaxed => {
                    context.report.count(Count::EventLossesFound)
                }
                Some((MissedReason::NoRecorder, count)) if self.may_miss_events => {
                    context.report.add(Count::EventsMissed, count)
                }
                Some(missed) => context.checker.report_violation(|| format!("session {}: {missed:?}", row.session)),
            }
            self.checker.on_row(self.session, row);
        });
        let (id, session) = (self.session, link.session(self.slot));
        let (reported, taken) = (session.events().last_taken().number, self.checker.last_event());
        context.checker.require(reported == taken, || format!("last_event of session {id} is {reported}, not {taken}"));
        let is_drained = session.events().is_empty() && session.events().gap_end().is_none();
        if let (true, Ok(acked_through)) = (is_drained, session.acked_through()) {
            context.checker.record(self.checker.check_responses(id, acked_through));
        }
        Ok(())
    }

    fn note_logon(&mut self, link: &SimulatedLink) {
        let session = link.session(self.slot);
        self.session = session.logon().map_or(self.session, |logon| logon.session);
        self.is_locked_out &= !session.is_logged_on();
    }

    fn send(&mut self, link: &mut SimulatedLink, context: &mut Context) -> Result<(), Error> {
        let (slot, now_ns, timeout_ns) = (self.slot, clock_ns(context.now_ns), link.config().timeout_ns);
        let (acked, next) = (link.session(slot).acked_through()?, link.session(slot).next_number()?);
        if acked < self.logoff {
            return Ok(());
        }
        if self.random.one_in(QUERIES_ONE_IN) {
            let number = (next - 1).saturating_sub(self.random.below(4));
            if link.query(slot, number, now_ns)? {
                let reservation = link.reserve_outcome(slot, number);
                self.call = Some((Wait::new(Goal::Outcome(slot, reservation), timeout_ns, now_ns), reservation));
            }
            return Ok(());
        }
        for _ in 0..=self.random.below(BURST_MAX) {
            let body = self.workload.next(&mut self.random, context);
            let Some(number) = link.push_body(slot, &body)? else { break };
            context.report.count(Count::Commands);
            self.checker.pending.insert(number);
            if is_logoff(&body) {
                self.logoff = number;
                break;
            }
            if self.random.one_in(CALLS_ONE_IN) {
                let reservation = link.reserve(slot, number);
                self.call = Some((Wait::new(Goal::Response(slot, reservation), timeout_ns, now_ns), reservation));
                break;
            }
        }
        link.flush();
        Ok(())
    }

    fn on_error(&mut self, error: Error, link: &mut SimulatedLink, context: &mut Context) {
        use RefusalReason::{AnotherUsers, BadCrc, IntakeStopped, SessionExpired, UnknownSession, UserDisabled};
        self.note_logon(link);
        let may_lose = context.checker.durability() == Durability::Relaxed;
        match error {
            Error::NotConnected => self.log_on(link, context),
            Error::TakenOver(_) | Error::SessionEnded { .. } if self.random.one_in(2) => self.restart(link, context),
            Error::TakenOver(_) | Error::SessionEnded { .. } => self.log_on(link, context),
            Error::LogLost(_) if may_lose => context.report.count(Count::LogLossesFound),
            Error::Disconnected(_) | Error::NoResponse(_) | Error::OutcomeUnknown { .. } => {}
            Error::CommandRefused { reason: BadCrc, .. } | Error::LogonRefused(IntakeStopped) => {}
            Error::LogonRefused(UserDisabled) => {
                context.report.count(Count::DisabledRefused);
                (self.is_locked_out, self.idle_until_ns) = (true, context.now_ns + RETRY_NS);
            }
            Error::LogonRefused(SessionExpired) => {
                context.report.count(Count::ExpiredRefused);
                self.start_new_session(link, context);
            }
            Error::LogonRefused(UnknownSession | AnotherUsers) if may_lose => self.start_new_session(link, context),
            error => context.checker.report_violation(|| format!("session {} failed: {error}", self.session)),
        }
    }

    /// Closes the session, and also the link unless the link is shared. The pending commands are discarded.
    fn close(&mut self, link: &mut SimulatedLink, context: &mut Context) {
        self.end_call(link);
        if link.config().is_shared {
            link.close_session(self.slot)
        } else {
            link.close()
        }
        context.checker.pending_discarded(self.session);
        self.checker.pending.clear();
        self.logoff = 0;
    }

    fn log_on(&mut self, link: &mut SimulatedLink, context: &mut Context) {
        self.close(link, context);
        link.open(clock_ns(context.now_ns));
        link.log_on(self.slot, clock_ns(context.now_ns)).expect("the session is closed");
    }

    /// Simulates a process restart: only the session id and the last event are remembered.
    fn restart(&mut self, link: &mut SimulatedLink, context: &mut Context) {
        self.close(link, context);
        let last_event = link.session(self.slot).events().last_taken();
        link.remove_session(self.slot);
        let claim = Claim { session: self.session, ..Claim::new(self.random.next_u64()) };
        self.slot = link.add_session(claim, Some(last_event));
    }

    fn start_new_session(&mut self, link: &mut SimulatedLink, context: &mut Context) {
        self.close(link, context);
        if context.checker.durability() != Durability::Relaxed {
            self.check(&mut context.checker);
        }
        link.remove_session(self.slot);
        self.slot = link.add_session(new_claim(&mut self.random), None);
        (self.session, self.checker) = Default::default();
    }

    /// Compares the received events with the log's. A locked-out application cannot know what a `relaxed` crash has
    /// lost.
    pub fn check(&self, checker: &mut Checker) {
        if !self.is_locked_out || checker.durability() != Durability::Relaxed {
            checker.record(self.checker.check_events(self.session, checker.session_log()));
        }
        if checker.durability() != Durability::Relaxed {
            checker.record(self.checker.check_copies(self.session, checker.session_log()));
        }
    }
}

/// Returns a claim for a new session, half of the time with a name.
fn new_claim(random: &mut Random) -> Claim {
    let claim = Claim::new(random.next_u64());
    if random.one_in(2) { Claim { name: session_name(claim.instance), ..claim } } else { claim }
}
