//! Cancels and replaces for a node that is pinned to a logic version before [`ORDER_ADDRESSING`] during an upgrade. Its
//! engine knows only the short commands, `CancelOrder` and `ReplaceOrder`, which name an order by client order id
//! alone. So the gateway checks the request against its own view of the order, which misses what is still in flight.

use engine::command::{CancelOrder, Command, ExtendedReplace, OptionalSide, OrderRef, ReplaceOrder, matches};
use engine::event::RejectReason;
use engine::logic::ORDER_ADDRESSING;
use engine::order_state::{Order, State};

/// Returns the command to send to a node with this logic version, or the reason to reject it. Below
/// [`ORDER_ADDRESSING`] that is the reason a newer engine would give, except that a replace without a price or a
/// quantity is rejected too.
///
/// `order` is the gateway's view of the order that the command names: looked up by order id if the command has one,
/// else by client order id.
pub fn for_logic_version<Id>(
    command: Command,
    logic_version: u32,
    order: Option<&Order<Id>>,
) -> Result<Command, RejectReason> {
    let order = order.filter(|order| order.state == State::Live);
    match command {
        _ if logic_version >= ORDER_ADDRESSING => Ok(command),
        Command::CancelExtended(order_ref) => {
            Ok(Command::Cancel(CancelOrder { orig_cl_ord_id: resolve(&order_ref, order)? }))
        }
        Command::ReplaceExtended(replace) => short_replace(&replace, order).map(Command::Replace),
        _ => Ok(command),
    }
}

/// Returns the client order id of the named order. An id that the gateway does not know yet is left to the engine.
fn resolve<Id>(order_ref: &OrderRef, order: Option<&Order<Id>>) -> Result<u64, RejectReason> {
    match order {
        None if order_ref.order_id == 0 => Ok(order_ref.orig_cl_ord_id),
        None => Err(RejectReason::UnknownOrder),
        Some(order) if ![0, order.cl_ord_id].contains(&order_ref.orig_cl_ord_id) => Err(RejectReason::ClOrdIdMismatch),
        Some(order) if !matches(order_ref.instrument, order.instrument) => Err(RejectReason::InstrumentMismatch),
        Some(order) if order_ref.side != OptionalSide::Both && u8::from(order_ref.side) != order.side => {
            Err(RejectReason::SideMismatch)
        }
        Some(order) => Ok(order.cl_ord_id),
    }
}

/// Converts to the short replace command. A replace of an order that the gateway does not know yet cannot be checked,
/// and is rejected. So is one without a price or a quantity: taking either from the view could undo a replace that is
/// in flight.
fn short_replace<Id>(replace: &ExtendedReplace, order: Option<&Order<Id>>) -> Result<ReplaceOrder, RejectReason> {
    let orig_cl_ord_id = resolve(&replace.order, order)?;
    let order = order.ok_or(RejectReason::UnknownOrder)?;
    if replace.expected.first_mismatch(&order.fixed_terms()).is_some() {
        return Err(RejectReason::TermsMismatch);
    }
    let (price, stop_price) = (replace.price.get(), replace.stop_price.get());
    let untriggered_stop_price = order.stop_price.get().filter(|_| order.is_untriggered).unwrap_or(0);
    let price = match order.price.get() {
        None if price.is_some() && stop_price.is_some() => return Err(RejectReason::InvalidPrice),
        None => price.or(stop_price),
        Some(_) if !matches(stop_price, untriggered_stop_price) => return Err(RejectReason::TermsMismatch),
        Some(_) => price,
    };
    Ok(ReplaceOrder {
        cl_ord_id: if replace.cl_ord_id == 0 { orig_cl_ord_id } else { replace.cl_ord_id },
        orig_cl_ord_id,
        price: price.ok_or(RejectReason::InvalidPrice)?,
        quantity: replace.quantity.get().ok_or(RejectReason::InvalidQuantity)?,
    })
}
