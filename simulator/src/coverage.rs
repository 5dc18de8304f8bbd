//! Derives coverage statistics from the live engine's events.

use crate::checkers::funds::TRANSFER_TEMPLATES;
use crate::report::{Count, RunReport};
use engine::Recipient;
use engine::event::{CancelReason, Event, MassCancelResponse, RejectReason};
use messages::outcome_kind::OutcomeKind;
use messages::session_end::SessionEnd;
use messages::{
    amend_instrument_codec, drop_copy_codec, set_fees_codec, set_halt_codec, settle_withdrawal_codec, tick_codec,
};
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::Applied;

/// Counts an executed frame and its events.
pub fn executed(frame: &SequencedFrame, applied: Applied, events: &[Event], report: &mut RunReport) {
    match applied {
        Applied::Command => report.count(Count::Executed),
        Applied::Repeated { .. } => report.count(Count::KeysRepeated),
        Applied::SessionClosed { end: SessionEnd::Expired, .. } => report.count(Count::Expired),
        Applied::SessionClosed { end: SessionEnd::UserDisabled, .. } => report.count(Count::LoggedOffDisabled),
        Applied::SessionClosed { end: SessionEnd::Logoff, .. } => {
            report.count(Count::Executed);
            report.count(Count::Logoffs);
        }
        Applied::Queried { outcome, .. } => {
            report.count(Count::Queries);
            report.add(Count::Closed, u64::from(outcome.kind == OutcomeKind::NotExecuted));
        }
        Applied::Nothing if !events.is_empty() && frame.command.template() == tick_codec::SBE_TEMPLATE_ID => {
            report.count(Count::TicksWithEvents);
        }
        _ => {}
    }
    let sets_halt = frame.command.template() == set_halt_codec::SBE_TEMPLATE_ID;
    if sets_halt && matches!(events, [Event::Uncrossed(_) | Event::PhaseChanged(_), ..]) {
        report.count(Count::HaltsSet);
    }
    for event in events {
        if let Some(count) = of_event(event) {
            report.count(count);
        }
        count_funds(event, report);
    }
}

fn count_funds(event: &Event, report: &mut RunReport) {
    let count = match event {
        Event::Filled(fill) if fill.fees.is_funded() => {
            report.add(Count::FundedAuctionFills, fill.auction.into());
            report.add(Count::Rebates, (fill.fees.rate(Recipient::Maker) < 0).into());
            Count::FundedFills
        }
        Event::TradeBusted(bust) if bust.fees.is_funded() => Count::FundedBusts,
        Event::Rejected(event) if TRANSFER_TEMPLATES.contains(&event.template) => Count::FundsTransfersRejected,
        Event::Rejected(event) if event.reason == RejectReason::InsufficientFunds => Count::FundsRejects,
        Event::Cancelled(event) if event.reason == CancelReason::InsufficientFunds => Count::FundsCancels,
        Event::Administered(event) => match event.template {
            set_fees_codec::SBE_TEMPLATE_ID => Count::FeesSet,
            amend_instrument_codec::SBE_TEMPLATE_ID => Count::Amendments,
            template if !TRANSFER_TEMPLATES.contains(&template) => return,
            _ if event.id != 0 => Count::FundsTransfersRepeated,
            settle_withdrawal_codec::SBE_TEMPLATE_ID => Count::WithdrawalsSettled,
            _ => Count::FundsTransfers,
        },
        _ => return,
    };
    report.count(count);
}

fn of_event(event: &Event) -> Option<Count> {
    Some(match event {
        Event::Filled(_) => Count::Fills,
        Event::Rejected(event) => return Some(of_reject(event.reason)),
        Event::Cancelled(event) => of_cancel(event.reason)?,
        Event::Reduced(event) if event.reason == CancelReason::SelfTrade => Count::SelfTrades,
        Event::MassCancelled(event) if event.response == MassCancelResponse::Accepted => Count::IncrementalMassCancels,
        Event::AcceptedExtended(_) => Count::Extended,
        Event::Triggered(_) => Count::Triggered,
        Event::Refreshed(_) => Count::Refreshed,
        Event::PhaseChanged(event) if event.session == 0 => Count::PhasesScheduled,
        Event::PhaseChanged(_) => Count::PhasesSet,
        Event::Uncrossed(_) => Count::Uncrossed,
        Event::TradeBusted(_) => Count::Busted,
        Event::Administered(event) if event.template == drop_copy_codec::SBE_TEMPLATE_ID => Count::DropCopies,
        Event::Administered(_) => Count::Administered,
        _ => return None,
    })
}

fn of_cancel(reason: CancelReason) -> Option<Count> {
    Some(match reason {
        CancelReason::Expired => Count::OrdersExpired,
        CancelReason::SelfTrade => Count::SelfTrades,
        CancelReason::DayEnded => Count::DaysEnded,
        CancelReason::Disconnected => Count::CancelledOnDisconnect,
        CancelReason::LoggedOff => Count::CancelledOnLogoff,
        CancelReason::KillSwitch => Count::CancelledByKillSwitch,
        _ => return None,
    })
}

fn of_reject(reason: RejectReason) -> Count {
    match reason {
        RejectReason::NotAllowed => Count::Denied,
        RejectReason::KeyReused => Count::KeysReused,
        RejectReason::QuantityAboveMaximum
        | RejectReason::ValueAboveMaximum
        | RejectReason::TooManyOpenOrders
        | RejectReason::PositionAboveMaximum
        | RejectReason::RateExceeded
        | RejectReason::Killed => Count::RiskRejects,
        _ => Count::Rejects,
    }
}
