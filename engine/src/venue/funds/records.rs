//! The balances, postings and transfers that readers of the engine get.

use crate::protocol::command::{Asset, FeeRates, Transfer, WalletId};
use crate::protocol::event::RejectReason;
use crate::protocol::fees::Amount;
use crate::venue::users::UserName;

/// Owner of the wallets that receive fees and pay rebates.
pub const FEES_OWNER: UserName = *b"venue fees\0\0\0\0\0\0";

/// Owner of the other side of deposits and withdrawals, which makes each asset sum to zero.
pub const EXTERNAL_OWNER: UserName = *b"venue external\0\0";

/// The amounts in a wallet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Balance {
    /// Owner, account and asset.
    pub wallet: WalletId,
    /// All funds, including those held.
    pub total: Amount,
    /// Funds reserved for live orders and pending withdrawals.
    pub held: Amount,
}

/// The assets and fees of a funded instrument.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Funding {
    /// The asset that is traded.
    pub base: Asset,
    /// The asset of prices and fees.
    pub quote: Asset,
    /// Rates of owners that have none of their own.
    pub rates: FeeRates,
    /// The highest rate that anyone pays.
    pub fee_cap: i32,
    /// Base units in one lot.
    pub lot_units: i128,
    /// Quote units in one tick times one lot.
    pub tick_lot_units: i128,
}

/// The cause of a posting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum PostingKind {
    /// The quantity or the value of a trade.
    Trade,
    /// A fee or a rebate.
    Fee,
    /// The reversal of a `Trade`.
    Bust,
    /// The reversal of a `Fee`.
    FeeRefund,
    /// A deposit.
    Deposit,
    /// A withdrawal that was paid.
    Withdrawal,
    /// A transfer between two wallets.
    Transfer,
}

impl PostingKind {
    /// Returns the name that tables use.
    pub fn name(self) -> &'static str {
        match self {
            Self::Trade => "trade",
            Self::Fee => "fee",
            Self::Bust => "bust",
            Self::FeeRefund => "fee_refund",
            Self::Deposit => "deposit",
            Self::Withdrawal => "withdrawal",
            Self::Transfer => "transfer",
        }
    }
}

/// A change of a wallet's total. Postings come in pairs that sum to zero, the payer's first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Posting {
    /// The cause.
    pub kind: PostingKind,
    /// The wallet that changed.
    pub wallet: WalletId,
    /// The change; never zero.
    pub amount: Amount,
    /// The wallet's total after it.
    pub total: Amount,
    /// The trade that was settled or busted.
    pub trade_id: Option<u64>,
    /// That trade's instrument.
    pub instrument: Option<u32>,
}

/// A transfer that consumed its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DecidedTransfer {
    /// The command, with the owners that its names stand for.
    pub transfer: Transfer,
    /// The reject reason, if it was refused.
    pub result: Result<(), RejectReason>,
    /// Its wallet, or that of the withdrawal that it settles; `None` for an unknown withdrawal.
    pub wallet: Option<WalletId>,
    /// Likewise its amount; also `None` for an unknown asset or an invalid amount.
    pub amount: Option<Amount>,
}
