//! Writes an operator's change of sequence numbers to the log. The task holds the session's logon at the venue, so no
//! gateway can serve the session meanwhile.

use crate::conductor::ConductorRequest;
use crate::environment::Environment;
use crate::order_connection::{SharedState, TAKEOVER_RETRY_NS, describe};
use client::config::{Claim, SHARED_QUEUE_CAPACITY};
use client::error::Error;
use client::link::Slot;
use fix::client::Renumbering;
use fix::trading::reasons::reject_text;
use messages::refusal_reason::RefusalReason;
use messages::rejected_codec;
use std::collections::VecDeque;

/// Time allowed for the logon, and again for the commands. The venue notices a dead gateway within six seconds.
const TIMEOUT_NS: i64 = 8_000_000_000;
const IN_USE: &str = "the session is connected to another gateway; run the command on that gateway's machine";

enum Phase {
    LoggingOn { retry_ns: Option<i64>, was_in_use: bool },
    Sending { commands: VecDeque<Vec<u8>>, last_sent: u64 },
}

/// A sequence number change in progress.
pub struct RenumberingTask {
    numbers: Renumbering,
    slot: Slot,
    phase: Phase,
    deadline_ns: i64,
}

impl RenumberingTask {
    pub fn new(claim: Claim, numbers: Renumbering, shared: &mut SharedState<impl Environment>, now_ns: i64) -> Self {
        let slot = shared.venue.link.add_session_without_catch_up(claim);
        let phase = Phase::LoggingOn { retry_ns: Some(now_ns), was_in_use: false };
        Self { numbers, slot, phase, deadline_ns: now_ns + TIMEOUT_NS }
    }

    /// Advances the task. Returns true once it has ended, and has reported its result to the conductor.
    pub fn poll(&mut self, shared: &mut SharedState<impl Environment>, now_ns: i64) -> bool {
        let error = match self.advance(shared, now_ns) {
            Ok(false) if now_ns < self.deadline_ns => return false,
            Ok(false) => Some(Box::from(match self.phase {
                Phase::LoggingOn { was_in_use: true, .. } => IN_USE,
                Phase::LoggingOn { .. } => "the venue is not responding; nothing was changed",
                Phase::Sending { .. } => "the venue has not acknowledged the change; check the numbers when it is back",
            })),
            result => result.err(),
        };
        shared.venue.link.remove_session(self.slot);
        shared.send(ConductorRequest::Renumbered { error });
        true
    }

    /// Returns true once the change is in the log.
    fn advance(&mut self, shared: &mut SharedState<impl Environment>, now_ns: i64) -> Result<bool, Box<str>> {
        let (slot, logon) = (self.slot, shared.take_logon(self.slot)?);
        let link = &mut shared.venue.link;
        match &mut self.phase {
            Phase::LoggingOn { retry_ns, was_in_use } => {
                if let Some((logon, _)) = logon {
                    let commands = self.numbers.commands(logon.numbers.next_in, logon.numbers.is_stale).into();
                    (self.phase, self.deadline_ns) = (Phase::Sending { commands, last_sent: 0 }, now_ns + TIMEOUT_NS);
                } else if retry_ns.take_if(|retry_ns| now_ns >= *retry_ns).is_some() {
                    link.log_on(slot, now_ns).map_err(describe)?;
                } else if link.session(slot).has_failed() {
                    match link.check_session(slot, now_ns) {
                        Err(Error::LogonRefused(RefusalReason::SessionInUse)) => {
                            (*retry_ns, *was_in_use) = (Some(now_ns + TAKEOVER_RETRY_NS), true);
                        }
                        result => result.map_err(describe)?,
                    }
                }
                Ok(false)
            }
            Phase::Sending { commands, last_sent } => {
                link.check_session(slot, now_ns).map_err(describe)?;
                while let Some(command) = commands.front().filter(|_| link.session(slot).is_logged_on())
                    && let Some(number) = link.push_body(slot, command).map_err(describe)?
                {
                    *last_sent = number;
                    commands.pop_front();
                }
                link.flush();
                let mut rejected = None;
                while link.session(slot).is_readable()
                    && let count @ 1.. = link.poll(slot, SHARED_QUEUE_CAPACITY, now_ns).map_err(describe)?
                {
                    link.take(slot, count, |event, _| {
                        if u16::from(event.kind) == rejected_codec::SBE_TEMPLATE_ID {
                            rejected = Some(reject_text(event.reason.into()));
                        }
                    });
                }
                match rejected {
                    Some(reason) => Err(format!("the venue rejected the change: {reason}").into()),
                    None => {
                        Ok(commands.is_empty() && link.session(slot).acked_through().map_err(describe)? >= *last_sent)
                    }
                }
            }
        }
    }
}
