//! A service's own commands, as its copies find them in a record.

use engine::event::RejectReason;
use engine::logic::LOGIC_VERSION;
use engine::rows::EventRow;
use sequencer::event_log::session_commands::{BusCommand, bus_commands};
use sequencer::log::origin::Origin;
use sequencer::log::publish::{Publish, RESEND_REASONS};
use sequencer::log::service_record::ServiceRecord;

/// Iterates over the bus commands of `session` whose first event is among `rows`.
pub fn own_commands<'a>(
    commands: &'a [u8],
    rows: &'a [EventRow],
    session: u32,
) -> impl Iterator<Item = BusCommand<'a>> {
    bus_commands(commands, rows).filter(move |command| command.sender == session)
}

/// A command's effect on the copies of the service that sent it.
pub struct Effect {
    /// True if a timer can fire at it. None fires at a record that the holder does not settle: a standby with a wrong
    /// timer would never learn of it.
    pub is_trigger: bool,
    /// Whether an output is then denied to the service's user; `None` if that is unchanged.
    pub is_denied: Option<bool>,
}

/// Returns the effect of a service's command.
pub fn effect_of(command: &BusCommand) -> Effect {
    let (is_trigger, is_denied) = match probe_of(command).map(|probe| ServiceRecord::read(probe.payload)) {
        None => (true, Some(command.message_reject() == Some(RejectReason::OutputNotAllowed))),
        Some(Some(ServiceRecord::Settled(settled))) => (false, (!settled.hands_over).then_some(false)),
        Some(record) => (!matches!(record, Some(ServiceRecord::State { .. })), None),
    };
    Effect { is_trigger, is_denied }
}

/// Returns true for a rejected message, and for an output that the service may not send.
pub fn is_rejected_output(command: &BusCommand) -> bool {
    command.message_reject().is_some() && probe_of(command).is_none()
}

/// Returns the number of an output, unless it has none or will be sent again.
pub fn output_number(command: &BusCommand) -> Option<u64> {
    if command.message_reject().is_some_and(|reason| RESEND_REASONS.contains(&reason)) {
        return None;
    }
    Some(Origin::of(command.body, LOGIC_VERSION).ok()??.next_in? - 1)
}

fn probe_of<'a>(command: &BusCommand<'a>) -> Option<Publish<'a>> {
    Publish::read(command.body).filter(Publish::is_probe)
}
