//! The events that each kind of command may cause.

use engine::command::{Command, FundsCommand};
use engine::event::{CancelReason, Event, RejectReason, Rejected};

/// Returns true if the command may cause these events in this order.
pub fn are_valid(session: u32, command: &Command, events: &[Event]) -> bool {
    if let Some(Event::Rejected(rejected)) = events.first() {
        return events.len() == 1
            && *rejected == Rejected { reason: rejected.reason, ..expected_reject(session, command) };
    }
    let only = |predicate: fn(&Event) -> bool| events.len() == 1 && predicate(&events[0]);
    let starts_with = |predicate: fn(&Event) -> bool| {
        events.first().is_some_and(predicate) && events[1..].iter().all(is_matching_event)
    };
    match command {
        Command::New(_) => starts_with(|event| matches!(event, Event::Accepted(_))),
        Command::NewExtended(_) | Command::ReportAggressor(_) => {
            starts_with(|event| matches!(event, Event::AcceptedExtended(_)))
        }
        Command::Replace(_) | Command::ReplaceExtended(_) => starts_with(|event| matches!(event, Event::Replaced(_))),
        Command::Cancel(_) | Command::CancelExtended(_) => only(is_requested_cancel),
        Command::Reduce(_) => only(|event| matches!(event, Event::Reduced(_)) || is_requested_cancel(event)),
        Command::MassCancel(_) => {
            let last = events.split_last();
            last.is_some_and(|(last, rest)| {
                matches!(last, Event::MassCancelled(_)) && rest.iter().all(is_requested_cancel)
            })
        }
        Command::DefineInstrument(_) | Command::Funds(FundsCommand::DefineInstrument(_)) => {
            only(|event| matches!(event, Event::InstrumentDefined(_)))
        }
        Command::SetPhase(_) | Command::SetHalt(_) => {
            events.iter().any(is_phase_change) && events.iter().all(is_phase_change_effect)
        }
        Command::BustTrade(_) => {
            matches!(events.first(), Some(Event::TradeBusted(_)))
                && events[1..].iter().all(|event| is_cancelled(event, CancelReason::InsufficientFunds))
        }
        Command::ReportTrade(_) => {
            matches!(events, [Event::Administered(_), Event::Filled(fill)] if fill.is_reported())
        }
        Command::SetLastPrice(_) => {
            events.first().is_some_and(is_administered)
                && events[1..].iter().all(|event| matches!(event, Event::Uncrossed(_)) || is_matching_event(event))
        }
        Command::ReportExecution(_) => {
            only(|event| matches!(event, Event::Reduced(_)) || is_cancelled(event, CancelReason::Executed))
        }
        Command::SetKillSwitch(_) => {
            events.first().is_some_and(is_administered)
                && events[1..].iter().all(|event| is_cancelled(event, CancelReason::KillSwitch))
        }
        Command::AmendInstrument(_) => are_retirement_events(events, CancelReason::InstrumentAmended),
        Command::DelistInstrument(_) => are_retirement_events(events, CancelReason::InstrumentDelisted),
        Command::DropCopy(_) => false,
        _ => only(is_administered),
    }
}

/// Returns the expected reject of a command, without its reason.
fn expected_reject(session: u32, command: &Command) -> Rejected {
    let cl_ord_id = match command {
        Command::New(order) => order.cl_ord_id,
        Command::NewExtended(extended) => extended.order.cl_ord_id,
        Command::ReportAggressor(order) => order.cl_ord_id,
        Command::Cancel(cancel) => cancel.orig_cl_ord_id,
        Command::Reduce(reduce) | Command::ReportExecution(reduce) => reduce.orig_cl_ord_id,
        Command::Replace(replace) => replace.orig_cl_ord_id,
        Command::CancelExtended(order) => order.orig_cl_ord_id,
        Command::ReplaceExtended(replace) => replace.order.orig_cl_ord_id,
        _ => 0,
    };
    Rejected { cl_ord_id, session, template: command.template(), reason: RejectReason::NullVal }
}

fn are_retirement_events(events: &[Event], reason: CancelReason) -> bool {
    let is_retirement_effect =
        |event| is_cancelled(event, reason) || is_phase_change(event) || matches!(event, Event::InstrumentDefined(_));
    events.first().is_some_and(is_administered) && events[1..].iter().all(is_retirement_effect)
}

fn is_matching_event(event: &Event) -> bool {
    matches!(
        event,
        Event::Filled(_) | Event::Cancelled(_) | Event::Reduced(_) | Event::Refreshed(_) | Event::Triggered(_)
    )
}

fn is_phase_change_effect(event: &Event) -> bool {
    is_phase_change(event) || matches!(event, Event::Uncrossed(_)) || is_matching_event(event)
}

fn is_phase_change(event: &Event) -> bool {
    matches!(event, Event::PhaseChanged(_))
}

fn is_administered(event: &Event) -> bool {
    matches!(event, Event::Administered(_))
}

fn is_requested_cancel(event: &Event) -> bool {
    is_cancelled(event, CancelReason::Requested)
}

fn is_cancelled(event: &Event, reason: CancelReason) -> bool {
    matches!(event, Event::Cancelled(cancelled) if cancelled.reason == reason)
}
