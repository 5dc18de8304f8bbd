//! Text (58) for a cancel or replace that does not match its order. It names the field, which the engine's reject
//! reason does not.

use crate::trading::orders::{Order, State};
use crate::trading::reasons;
use engine::command::{Command, ExtendedReplace, OrderRef, Term};
use engine::event::RejectReason;

/// The text for a request that names a live order by an id that is no longer, or never became, its ClOrdID.
const STALE_ID: &str = "OrigClOrdID (41) or OrderID (37) is not current; this reject carries the order's current ids";
/// The text for a replace that changes Account (1).
pub const ACCOUNT_CHANGED: &str = "a replace cannot change Account (1)";
/// The text for a replace that changes OrdType (40).
pub const ORD_TYPE_CHANGED: &str = "a replace cannot change OrdType (40)";
/// The text for a replace that changes StopPx (99) of an order that is not a plain stop order.
pub const STOP_PRICE_CHANGED: &str = "a replace cannot change StopPx (99) of an order that has a limit price";

/// Returns the reason to report for a rejected `command`, and its text. `order` is the order that the request is about.
pub fn explain(reason: RejectReason, command: Option<&Command>, order: Option<&Order>) -> (RejectReason, &'static str) {
    let text = match (reason, command, order) {
        (RejectReason::ClOrdIdMismatch, ..) => "OrderID (37) and OrigClOrdID (41) do not name the same order",
        (RejectReason::InstrumentMismatch, ..) => "Symbol (55) does not match the order",
        (RejectReason::SideMismatch, ..) => "Side (54) does not match the order",
        (RejectReason::TermsMismatch, Some(Command::ReplaceExtended(replace)), Some(order)) => {
            changed_term(replace, order).unwrap_or(reasons::reject_text(reason))
        }
        (RejectReason::UnknownOrder, Some(command), Some(order)) if is_misnamed(command, order) => {
            return (RejectReason::ClOrdIdMismatch, STALE_ID);
        }
        _ => reasons::reject_text(reason),
    };
    (reason, text)
}

/// Returns true if the order is live and the command does not name it exactly. `UnknownOrder` alone does not prove
/// that, because the engine also gives it for a replace of an order that is about to expire.
fn is_misnamed(command: &Command, order: &Order) -> bool {
    let order_ref = match *command {
        Command::CancelExtended(order_ref) | Command::ReplaceExtended(ExtendedReplace { order: order_ref, .. }) => {
            order_ref
        }
        Command::Cancel(cancel) => OrderRef::by_cl_ord_id(cancel.orig_cl_ord_id),
        Command::Replace(replace) => OrderRef::by_cl_ord_id(replace.orig_cl_ord_id),
        _ => return false,
    };
    let is_exact =
        [0, order.order_id].contains(&order_ref.order_id) && [0, order.cl_ord_id].contains(&order_ref.orig_cl_ord_id);
    order.state == State::Live && !is_exact
}

fn changed_term(replace: &ExtendedReplace, order: &Order) -> Option<&'static str> {
    let Some(term) = replace.expected.first_mismatch(&order.fixed_terms()) else {
        return replace.stop_price.get().map(|_| STOP_PRICE_CHANGED);
    };
    Some(match term {
        Term::OrdType => ORD_TYPE_CHANGED,
        Term::TimeInForce => "a replace cannot change TimeInForce (59)",
        Term::Account => ACCOUNT_CHANGED,
        Term::DisplayQuantity => "a replace cannot change MaxFloor (111) or DisplayQty (1138)",
        Term::ExpireTime => "a replace cannot change ExpireTime (126) or ExpireDate (432)",
        Term::Instructions => "a replace cannot change ExecInst (18)",
        Term::SelfTradeGroup => "a replace cannot change SelfMatchPreventionID (2362)",
        Term::SelfTradePrevention => "a replace cannot change SelfMatchPreventionInstruction (2964)",
    })
}
