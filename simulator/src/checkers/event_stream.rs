//! Checks that a client's application gets every session event once and in order, across disconnects and crashes.
//! Missed events are read from the recorder before any new one.

use crate::actors::session_log::{MissedEventsResult, SessionLog};
use crate::report::{Count, RunReport};
use engine::rows::EventRow;
use messages::{outcome_codec, session_closed_codec};
use sequencer::client::missed::{LastEvent, Missed};
use sequencer::client::{ClientSession, Logon};

/// The session events that a client's application has received.
#[derive(Default)]
pub struct EventStreamChecker {
    session: u32,
    /// Number of session events that precede the client's first logon.
    skipped_count: u64,
    recorded: Vec<EventRow>,
    /// Epoch of the last received event if that epoch is `relaxed`; otherwise 0.
    epoch: u32,
    /// The `relaxed_epoch` of the last logon.
    relaxed_epoch: u32,
    missed: Option<Missed>,
}

impl EventStreamChecker {
    /// Creates the session core for a client that has none. For a known session it continues after the events received
    /// so far.
    pub fn session(&self, logon: Logon) -> ClientSession {
        if logon.session != self.session {
            return ClientSession::new(logon);
        }
        let last = self.skipped_count + self.recorded.len() as u64;
        let epoch = self.missed.map_or(self.epoch, |missed| missed.epoch);
        ClientSession::with_last_event(logon, LastEvent { number: last, epoch })
    }

    /// Records a logon and the events missed before it.
    pub fn logged_on(&mut self, core: &mut ClientSession, logon: &Logon) {
        if logon.session != self.session {
            *self = Self { session: logon.session, skipped_count: core.last_event().number, ..Self::default() };
        }
        self.missed = match (self.missed, core.take_missed()) {
            (Some(earlier), Some(Missed { last, .. })) => Some(Missed { last, ..earlier }),
            (earlier, missed) => missed.or(earlier),
        };
        self.relaxed_epoch = logon.relaxed_epoch;
        if self.missed.is_none() {
            self.epoch = logon.relaxed_epoch;
        }
    }

    /// Reads missed events from `log`, if it has them yet. Returns true once none is missing.
    pub fn catch_up(&mut self, log: &SessionLog, report: &mut RunReport) -> bool {
        let Some(missed) = self.missed else { return true };
        match log.read(self.session, missed) {
            MissedEventsResult::Pending => return false,
            MissedEventsResult::Lost(first) => {
                report.count(Count::EventLossesFound);
                self.skipped_count = self.skipped_count.min(first - 1);
                self.recorded.truncate((first - 1 - self.skipped_count) as usize);
                self.missed = Some(Missed { first, epoch: 0, ..missed });
                return false;
            }
            MissedEventsResult::Events(rows) => {
                report.add(Count::EventsCaughtUp, rows.len() as u64);
                self.recorded.extend(rows);
            }
        }
        (self.missed, self.epoch) = (None, self.relaxed_epoch);
        true
    }

    /// Records a row read from the connection.
    pub fn on_received(&mut self, row: &EventRow) {
        if self.has_number(row) {
            self.recorded.push(*row);
        }
    }

    fn has_number(&self, row: &EventRow) -> bool {
        let unnumbered_templates = [outcome_codec::SBE_TEMPLATE_ID, session_closed_codec::SBE_TEMPLATE_ID];
        row.session == self.session && !unnumbered_templates.contains(&row.kind.into())
    }

    /// Returns true if the client has as many events as the log holds for the session. With `relaxed` durability it
    /// must also have logged on in `epoch`, so that it knows of the last crash.
    pub fn is_complete(&self, log: &SessionLog, epoch: u32) -> bool {
        let has_seen_epoch = self.relaxed_epoch == 0 || self.relaxed_epoch == epoch;
        has_seen_epoch && self.missed.is_none() && log.events(self.session).count() as u64 == self.last_event_number()
    }

    /// Returns the number of the client's last event.
    pub fn last_event_number(&self) -> u64 {
        self.skipped_count + self.recorded.len() as u64
    }

    /// Compares the received events with the log's.
    pub fn check(&self, log: &SessionLog) -> Result<(), String> {
        let mut logged = log.events(self.session).skip(self.skipped_count as usize);
        let recorded = self.recorded.iter().map(|row| EventRow { flags: 0, ..*row });
        for (number, row) in (self.skipped_count + 1..).zip(recorded) {
            let expected = logged.next();
            if expected != Some(&row) {
                return Err(format!(
                    "event {number} of session {} was received as {row:?}, but the log has {expected:?}",
                    self.session
                ));
            }
        }
        let missing_count = logged.count();
        if missing_count == 0 {
            Ok(())
        } else {
            Err(format!("{missing_count} events of session {} were never received", self.session))
        }
    }
}
