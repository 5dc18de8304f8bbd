//! Mass cancels and mass status requests, and the filters that select their orders.

use super::CommandEncoder;
use crate::trading::account::Account;
use crate::trading::client_id::ClientOrderId;
use crate::trading::order_fields::*;
use crate::trading::order_tags::*;
use crate::trading::orders::{Order, Orders};
use crate::trading::symbols::symbol_of;
use crate::wire::message::Message;
use engine::command::{Command, MassCancel, OptionalSide};
use engine::event::RejectReason;
use gateways::instruments::Instruments;

/// Maximum reports per request, because each is a command in the log. A client with more live orders must request one
/// symbol at a time.
const MASS_STATUS_MAX: usize = 10_000;

const OTHER_FIRMS: &str =
    "the request selects orders of another OnBehalfOfCompID (115); filter by Account (1), or cancel each order";
const SHARED_NUMBER: &str = "another Account (1) with live orders has the same account number; cancel each order";

impl CommandEncoder {
    pub(super) fn mass_cancel(
        &mut self,
        message: &Message,
        next_in: u64,
        orders: &Orders,
        instruments: &Instruments,
    ) -> Result<(), RequestError> {
        let rejected = |text| Err(RequestError::Invalid(RejectReason::UnknownCommand, text));
        let id = required_id(message, CL_ORD_ID)?;
        let kind = message.get(MASS_CANCEL_REQUEST_TYPE).unwrap_or_default();
        let instrument = match kind {
            b"1" => Some(instrument_of(message, instruments)?.id),
            b"7" if symbol_of(message).is_some() => {
                return rejected("Symbol (55) needs MassCancelRequestType (530) 1; type 7 cancels in all symbols");
            }
            b"7" => None,
            _ => return rejected("MassCancelRequestType (530) must be 1 or 7"),
        };
        let mut cancel = MassCancel { instrument, side: side_filter_of(message)?, account: None };
        if let Some(account) = Account::of(message)? {
            cancel.account = Some(self.cancelled_account(account, &cancel, orders)?);
        }
        if cancel.account == Some(u32::MAX) {
            // The command encodes "all accounts" as this value.
            return rejected("a mass cancel cannot select Account (1) 4294967295");
        }
        // The engine does not know which OnBehalfOfCompID (115) an order was sent for, so it cannot select by that.
        if let Some(firm) = message.get(ON_BEHALF_OF_COMP_ID)
            && orders.live().any(|order| matches_filter(&cancel, order) && orders.firm_of(order) != Some(firm))
        {
            return rejected(OTHER_FIRMS);
        }
        self.write(&Command::MassCancel(cancel), next_in, &[(CL_ORD_ID, id), (MASS_CANCEL_REQUEST_TYPE, kind)]);
        Ok(())
    }

    /// Returns the account filter of a mass cancel. The live orders determine the number of a name, because those that
    /// predate [`engine::logic::EXTENSIONS`] may share one.
    fn cancelled_account(
        &mut self,
        account: Account,
        filter: &MassCancel,
        orders: &Orders,
    ) -> Result<u32, RequestError> {
        let Some(name) = account.name else { return Ok(account.number) };
        let selected = || orders.live().filter(|order| matches_filter(filter, order));
        let is_own = |order| account.is_name_of(order, orders);
        let is_exact = |number: &u32| selected().all(|order| is_own(order) != Some(order.account != *number));
        let number = match selected().find(|order| is_own(order) == Some(true)) {
            Some(order) => Some(order.account).filter(is_exact),
            None if is_exact(&account.number) => Some(self.state_account(account)),
            None => name.candidates().into_iter().find(|number| selected().all(|order| order.account != *number)),
        };
        number.ok_or(RequestError::Invalid(RejectReason::UnknownCommand, SHARED_NUMBER))
    }

    /// Requests the status of each selected live order.
    pub(super) fn mass_status(
        &mut self,
        message: &Message,
        next_in: u64,
        orders: &Orders,
        instruments: &Instruments,
        send: &mut impl FnMut(&[u8]),
    ) {
        let filters = status_filter_of(message, instruments).and_then(|filter| Ok((filter, Account::of(message)?)));
        let (filter, account) = match filters {
            Ok(filters) => filters,
            Err(error) => return send(self.responder.reject_request(message, &error, next_in)),
        };
        let firm = message.get(ON_BEHALF_OF_COMP_ID);
        let is_selected = |order: &&Order| {
            filter.is_some_and(|filter| matches_filter(&filter, order))
                && (firm.is_none() || orders.firm_of(order) == firm)
                && account.is_none_or(|account| account.has(order, orders))
        };
        let count = orders.live().filter(is_selected).count();
        if count > MASS_STATUS_MAX {
            let reason_text = "too many live orders to report; request one Symbol (55) at a time";
            return send(self.responder.business_reject(message, reason_text, next_in));
        }
        // `ClientOrderId` serves here and below only as a buffer for a number's digits.
        let total = ClientOrderId::of_number(count as u64);
        let mut status_request = |order_id: Option<&[u8]>, is_last: bool| {
            let last: &[u8] = if is_last { b"Y" } else { b"N" };
            let (request_id, total) = ((MASS_STATUS_REQ_ID, message.get(MASS_STATUS_REQ_ID)), Some(total.text()));
            let fields = [(ORDER_ID, order_id), request_id, (TOT_NUM_REPORTS, total), (LAST_RPT_REQUESTED, Some(last))];
            send(self.responder.status_request(&fields, next_in));
        };
        if count == 0 {
            status_request(None, true);
        }
        for (order, position) in orders.live().filter(is_selected).zip(1..) {
            status_request(Some(ClientOrderId::of_number(order.order_id).text()), position == count);
        }
    }
}

/// Returns the filter of Side (54). The engine does not distinguish short sales, so it cannot select them.
fn side_filter_of(message: &Message) -> Result<OptionalSide, RequestError> {
    match message.get(SIDE) {
        None | Some(b"1" | b"2") => optional_side_of(message),
        _ => Err(RequestError::Invalid(RejectReason::InvalidSide, "Side (54) must be 1 or 2 (2 includes short sales)")),
    }
}

/// Returns the filter of Symbol (55) and Side (54); None for an unknown symbol, which selects nothing.
fn status_filter_of(message: &Message, instruments: &Instruments) -> Result<Option<MassCancel>, RequestError> {
    let symbol = match message.get(MASS_STATUS_REQ_TYPE) {
        Some(b"1") => Some(symbol_of(message).ok_or(RequestError::Missing(SYMBOL))?),
        Some(b"7") => symbol_of(message),
        _ => return Err(RequestError::Invalid(RejectReason::UnknownCommand, "MassStatusReqType (585) must be 1 or 7")),
    };
    let instrument = symbol.map(|symbol| instruments.find(symbol).map(|instrument| instrument.id));
    if instrument == Some(None) && instruments.is_unverified {
        return Err(RequestError::SymbolUnverified);
    }
    let (side, account) = (side_filter_of(message)?, None);
    Ok((instrument != Some(None)).then_some(MassCancel { instrument: instrument.flatten(), side, account }))
}

fn matches_filter(filter: &MassCancel, order: &Order) -> bool {
    filter.instrument.is_none_or(|instrument| instrument == order.instrument)
        && (filter.side == OptionalSide::Both || u8::from(filter.side) == order.side)
        && filter.account.is_none_or(|account| account == order.account)
}
