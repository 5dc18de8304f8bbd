//! Generated from types.xml by `python -m seriatim.schemas.generate`; do not edit.

use crate::{cancel_reason::CancelReason, reject_reason::RejectReason};

/// Returns the schema's description of the reason, or an empty string for an unknown one.
pub fn reject_text(reason: RejectReason) -> &'static str {
    match reason {
        RejectReason::None => "the command was not rejected",
        RejectReason::Malformed => "the message is malformed; check the sender's encoder",
        RejectReason::UnknownCommand => "the command is not supported; the venue runs an older release or logic version",
        RejectReason::UnknownInstrument => "the instrument is not defined",
        RejectReason::InvalidSide => "the side must be buy or sell",
        RejectReason::InvalidOrdType => "the order type is not supported",
        RejectReason::InvalidTimeInForce => "the time in force is not supported",
        RejectReason::InvalidPrice => "the price is missing, zero, negative or too large, or is not allowed for this order type",
        RejectReason::InvalidQuantity => "the quantity is zero, negative or too large",
        RejectReason::DuplicateClOrdId => "the client order id is in use by a live order of this session; choose another",
        RejectReason::UnknownOrder => "the session has no live order with this id; it was filled, cancelled or never accepted",
        RejectReason::QuantityNotAboveFilled => "the new quantity must be greater than the filled quantity",
        RejectReason::InstrumentExists => "an instrument with this id is already defined with a different symbol, tick size, lot size or assets",
        RejectReason::InvalidInstrument => "the instrument id, symbol, tick size or lot size is out of range",
        RejectReason::BookFull => "the venue has reached its limit of live orders",
        RejectReason::Skipped => "an operator skipped the command because its execution failed",
        RejectReason::InvalidClOrdId => "the client order id must be at least 1",
        RejectReason::NotAllowed => "the user lacks the required role: trade for orders, administer for operator commands, publish for messages, treasury for transfers",
        RejectReason::InvalidStopPrice => "the stop price is missing or out of range, or the order is not a stop order",
        RejectReason::InvalidDisplayQuantity => "the display quantity is out of range or below 1/1000 of the order quantity, or the order cannot rest",
        RejectReason::InvalidMinimumQuantity => "the minimum quantity is out of range, or is not allowed, as on stop and fill-or-kill orders",
        RejectReason::InvalidExpireTime => "the expire time is missing or in the past, or the order is not good-till-date",
        RejectReason::InvalidInstructions => "an execution instruction or the self-trade prevention mode is unknown or not valid for this order",
        RejectReason::WouldTrade => "the post-only order would have traded on entry",
        RejectReason::WrongPhase => "the request is not allowed in the instrument's current trading phase",
        RejectReason::OutsidePriceBand => "a price is outside the instrument's price band",
        RejectReason::OutsideCollar => "the price is outside the instrument's collar around the last or reference price",
        RejectReason::QuantityAboveMaximum => "the quantity exceeds the maximum order quantity",
        RejectReason::ValueAboveMaximum => "price times quantity exceeds the maximum order value",
        RejectReason::TooManyOpenOrders => "the session or account has reached its limit of open orders",
        RejectReason::PositionAboveMaximum => "the session or account could exceed its position limit if its open orders were filled",
        RejectReason::RateExceeded => "the session or account has exceeded its order rate limit; wait and retry",
        RejectReason::Killed => "the kill switch of the session or account is engaged; an operator can release it",
        RejectReason::UnknownTrade => "the trade is unknown, too old or already busted",
        RejectReason::InvalidPhase => "the trading phase is unknown, its time is in the past, or its interval is shorter than one second",
        RejectReason::InvalidRules => "a rule is out of range, a minimum is above its maximum, or the price band's lower limit is above its upper limit",
        RejectReason::InvalidLimits => "a value or id is out of range, cancel-on-disconnect is set for an account, or a grace period is set without cancel-on-disconnect",
        RejectReason::ScheduleFull => "the instrument has reached its limit of scheduled phases; clear its schedule first",
        RejectReason::UnknownSession => "no session with this id was ever opened",
        RejectReason::TooManyLimits => "the maximum number of sessions and accounts with risk limits has been reached",
        RejectReason::AnotherUsers => "the account or self-trade group belongs to another user",
        RejectReason::ShareUsed => "the user has used up its quota of live orders, or of drop copies of the session",
        RejectReason::Halted => "the instrument is halted until an operator or its schedule lifts the halt",
        RejectReason::KeyReused => "the session has already used this idempotency key for a different command",
        RejectReason::TooManyKeys => "the venue's limit or the user's quota of idempotency keys has been reached",
        RejectReason::ClOrdIdMismatch => "the order with this order id has a different client order id",
        RejectReason::InstrumentMismatch => "the instrument does not match the order's",
        RejectReason::SideMismatch => "the side does not match the order's",
        RejectReason::TermsMismatch => "a replace can change only price and quantity; cancel the order and send a new one",
        RejectReason::DuplicateSymbol => "another instrument already has this symbol",
        RejectReason::UserDisabled => "the user is disabled or was removed from the user list; an operator can enable it",
        RejectReason::InvalidUser => "the command needs a valid action, and either a user or a tenant's session",
        RejectReason::InvalidCalendar => "the calendar is invalid or exceeds a limit, or another session has started a draft",
        RejectReason::UnknownCalendar => "no calendar has this name",
        RejectReason::InstrumentDelisted => "the instrument has been delisted",
        RejectReason::InstrumentAmended => "the instrument's symbol, tick size or lot size has changed; fetch its new terms, and send a new command",
        RejectReason::InvalidAmendment => "the new id is not above the old one, a size is too far from an earlier one, or the instrument was amended too often",
        RejectReason::InsufficientFunds => "insufficient funds; reduce the size, cancel open orders or deposit more",
        RejectReason::UnknownAsset => "the asset is not defined; check its name, or define it first",
        RejectReason::InvalidAsset => "an asset needs a valid name and 0 to 18 decimals that never change, base and quote must differ, and at most 4,096 assets can exist",
        RejectReason::InexactSizes => "a lot must be whole base units, and tick size times lot size whole quote units of at most five significant digits, each within the maximum supply",
        RejectReason::InvalidFees => "fees need a funded instrument or an owner, rates within a cap of at most 10%, and a taker rate of at least 0; the number of owners' rates is limited",
        RejectReason::InstrumentHasOrders => "an instrument with live orders cannot be funded or change its fee cap; cancel its orders first",
        RejectReason::InvalidOwner => "the owner is unknown, ambiguous, removed, locked or closed, its name or account is not valid, or the transfer names the same wallet twice",
        RejectReason::InvalidAmount => "the amount must be positive, within the asset's maximum supply, and have no more decimals than the asset",
        RejectReason::SupplyExceeded => "the deposit or bust would take a balance beyond the asset's maximum supply",
        RejectReason::OwnerInDeficit => "a bust has left a wallet of this owner in deficit; cancel its orders or deposit funds first",
        RejectReason::TooManyWallets => "the venue has reached its limit of wallets; use an existing account",
        RejectReason::InvalidSource => "a source needs a name of 1 to 16 visible ASCII characters and numbers from 1, and at most 256 sources can exist",
        RejectReason::TransferGap => "the number is above the source's next one; send the missing transfers first",
        RejectReason::TransferNumberReused => "the source has already used this number for a different transfer; use its next number",
        RejectReason::TransferTooOld => "the source used this number too long ago to repeat its result; look it up in the journal",
        RejectReason::UnknownWithdrawal => "the source has no pending withdrawal with this number; it was settled or never accepted",
        RejectReason::TooManyWithdrawals => "the venue has reached its limit of pending withdrawals; settle some first",
        RejectReason::UnknownCustomer => "no customer has this name; check it, or open the customer first",
        RejectReason::CustomerClosed => "the customer is closed for good; open one with another name",
        RejectReason::NameInUse => "the name belongs to a user who is no customer; choose another",
        RejectReason::CustomerFrozen => "the customer is frozen; an operator can unfreeze it",
        RejectReason::CustomerNotEmpty => "the customer has funds, a deficit or live orders; cancel and pay out first",
        RejectReason::InvalidKey => "the key was revoked, or issued with another customer or other settings, or a rate exceeds 999,999; create a new key",
        RejectReason::UnknownKey => "the customer has no such key; check the name and the hash",
        RejectReason::TooManyCustomers => "the customer has 256 keys, or the venue has reached its limit of customers, keys or clients",
        RejectReason::QuantityBelowMinimum => "the quantity or the display quantity is below the instrument's minimum order quantity",
        RejectReason::ValueBelowMinimum => "price times the quantity or the display quantity is below the instrument's minimum order value",
        RejectReason::TooManyAccounts => "no account number is available for a new name of this owner; use an existing account",
        RejectReason::OutputNotAllowed => "the service's user lacks a role or a right for this output, or another service has reserved the reply; the service sends it again",
        RejectReason::TopicReserved => "a service has reserved the replies on this topic, or the recipient is a service that has not used it",
        RejectReason::ServiceConflict => "the request does not fit the service's present state; see `seriatim service list`",
        RejectReason::TooManyServices => "the user has 1,024 services, or the service reserves more than 256 topics",
        RejectReason::NullVal => "",
    }
}

/// Returns the schema's description of the reason, or an empty string for an unknown one.
pub fn cancel_text(reason: CancelReason) -> &'static str {
    match reason {
        CancelReason::Requested => {
            "requested by a cancel, a mass cancel, or a reduce of the whole remainder"
        }
        CancelReason::Unfilled => "the remainder could not be filled immediately",
        CancelReason::Expired => "the order has expired",
        CancelReason::SelfTrade => "cancelled by self-trade prevention",
        CancelReason::MinimumNotMet => "the minimum quantity could not be filled",
        CancelReason::DayEnded => "the instrument has closed",
        CancelReason::Disconnected => "the session has disconnected",
        CancelReason::LoggedOff => "the session has logged off",
        CancelReason::KillSwitch => "the kill switch of the session or account is engaged",
        CancelReason::Collar => "the remainder would have traded outside the price collar",
        CancelReason::ValueAboveMaximum => {
            "the market order would have exceeded the maximum order value"
        }
        CancelReason::AuctionEnded => "the auction has ended",
        CancelReason::InstrumentDelisted => "the instrument has been delisted",
        CancelReason::InstrumentAmended => {
            "the instrument's symbol, tick size or lot size has changed"
        }
        CancelReason::Executed => "the quantity was executed in a reported trade",
        CancelReason::InsufficientFunds => {
            "insufficient funds when the stop order was triggered, or after a trade bust"
        }
        CancelReason::NullVal => "",
    }
}
