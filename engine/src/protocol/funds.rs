//! The commands of funds: assets, funded instruments, fee rates and transfers.

use crate::protocol::command::Instrument;
use crate::protocol::hash;
use messages::{
    define_asset_codec, define_funded_instrument_codec, deposit_codec, set_fees_codec, settle_withdrawal_codec,
    transfer_codec, withdraw_codec,
};

/// The name of an asset: ASCII, padded with zeros.
pub type AssetName = [u8; 16];

/// The name of a system that numbers its transfers: ASCII, padded with zeros.
pub type SourceName = [u8; 16];

/// A command that concerns funds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FundsCommand {
    /// Defines an asset.
    DefineAsset(Asset),
    /// Opens a book whose orders need funds, or funds an existing one.
    DefineInstrument(FundedInstrument),
    /// Sets or removes fee rates.
    SetFees(SetFees),
    /// Deposits, withdraws or moves funds.
    Transfer(Transfer),
}

impl FundsCommand {
    /// Returns the command's SBE template id.
    pub fn template(&self) -> u16 {
        match self {
            Self::DefineAsset(_) => define_asset_codec::SBE_TEMPLATE_ID,
            Self::DefineInstrument(_) => define_funded_instrument_codec::SBE_TEMPLATE_ID,
            Self::SetFees(_) => set_fees_codec::SBE_TEMPLATE_ID,
            Self::Transfer(transfer) => transfer.action.template(),
        }
    }
}

/// The definition of an asset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Asset {
    /// A valid symbol.
    pub name: AssetName,
    /// One whole asset has 10^`decimals` units.
    pub decimals: u8,
}

/// Fee rates, in millionths of a trade's value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FeeRates {
    /// Rate of the resting order; negative for a rebate.
    pub maker: i32,
    /// Rate of the aggressing order, and of both orders in an auction.
    pub taker: i32,
}

/// The definition of an instrument whose orders need funds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FundedInstrument {
    /// Id, symbol and sizes.
    pub terms: Instrument,
    /// The asset that is traded.
    pub base: AssetName,
    /// The asset of prices and fees.
    pub quote: AssetName,
    /// Rates of owners that have none of their own.
    pub rates: FeeRates,
    /// The highest rate that anyone pays. A buy order holds a fee at this rate.
    pub fee_cap: i32,
}

/// Sets the rates of an instrument, or of an owner in one or all instruments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SetFees {
    /// Instrument id; `None` for all.
    pub instrument: Option<u32>,
    /// `None` for the instrument's own rates.
    pub owner: Option<[u8; 16]>,
    /// Maker rate. Both rates are `None` to remove an owner's rates.
    pub maker: Option<i32>,
    /// Taker rate.
    pub taker: Option<i32>,
}

/// The identity of a wallet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WalletId {
    /// The operator, a user, a tenant or one of the venue's own names.
    pub owner: [u8; 16],
    /// The account, as given in orders.
    pub account: u32,
    /// The asset that it holds.
    pub asset: AssetName,
}

impl WalletId {
    pub(crate) fn blocks(&self) -> [i128; 3] {
        [i128::from_le_bytes(self.owner), self.account.into(), i128::from_le_bytes(self.asset)]
    }
}

/// A treasury command. Its source and number make it execute at most once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Transfer {
    /// The system that numbered it.
    pub source: SourceName,
    /// Position in the source, from 1.
    pub number: u64,
    /// The change to make.
    pub action: TransferAction,
}

/// The change that a [`Transfer`] makes. Amounts are in whole assets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransferAction {
    /// Brings funds into the venue.
    Deposit {
        /// The wallet to credit.
        wallet: WalletId,
        /// The amount to credit.
        amount: WideDecimal,
    },
    /// Holds funds until the withdrawal is settled.
    Withdraw {
        /// The wallet to debit.
        wallet: WalletId,
        /// The amount to hold.
        amount: WideDecimal,
    },
    /// Ends a pending withdrawal.
    Settle {
        /// Its number in the same source.
        withdrawal: u64,
        /// True debits the wallet; false only releases the hold.
        paid: bool,
    },
    /// Moves funds between two wallets.
    Move {
        /// The wallet to debit.
        wallet: WalletId,
        /// The amount to move.
        amount: WideDecimal,
        /// Owner of the wallet to credit.
        to_owner: [u8; 16],
        /// Account of the wallet to credit.
        to_account: u32,
    },
}

impl TransferAction {
    pub(crate) fn template(&self) -> u16 {
        match self {
            Self::Deposit { .. } => deposit_codec::SBE_TEMPLATE_ID,
            Self::Withdraw { .. } => withdraw_codec::SBE_TEMPLATE_ID,
            Self::Settle { .. } => settle_withdrawal_codec::SBE_TEMPLATE_ID,
            Self::Move { .. } => transfer_codec::SBE_TEMPLATE_ID,
        }
    }

    /// Returns the digest that distinguishes a retry from a reused number.
    pub(crate) fn digest(&self) -> u64 {
        let head = hash::chain_blocks(hash::SEED, &[self.template().into()]);
        let with_amount = |wallet: WalletId, amount: WideDecimal| {
            let (mantissa, exponent) = amount.normalized();
            hash::chain_blocks(hash::chain_blocks(head, &wallet.blocks()), &[mantissa, exponent.into()])
        };
        match *self {
            Self::Deposit { wallet, amount } | Self::Withdraw { wallet, amount } => with_amount(wallet, amount),
            Self::Settle { withdrawal, paid } => hash::chain_blocks(head, &[withdrawal.into(), paid.into()]),
            Self::Move { wallet, amount, to_owner, to_account } => {
                hash::chain_blocks(with_amount(wallet, amount), &[i128::from_le_bytes(to_owner), to_account.into()])
            }
        }
    }
}

/// The number mantissa × 10^exponent, with a 128-bit mantissa.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C, packed)] // an aligned i128 would enlarge every `Command`
pub struct WideDecimal {
    mantissa: i128,
    exponent: i8,
}

impl WideDecimal {
    /// Creates the number `mantissa` × 10^`exponent`.
    pub const fn new(mantissa: i128, exponent: i8) -> Self {
        Self { mantissa, exponent }
    }

    /// Returns the digits.
    pub fn mantissa(self) -> i128 {
        self.mantissa
    }

    /// Returns the power of ten.
    pub fn exponent(self) -> i8 {
        self.exponent
    }

    /// Returns the mantissa without trailing zeros and its exponent, which is 0 for zero.
    pub(crate) fn normalized(self) -> (i128, i32) {
        let (mut mantissa, mut exponent) = (self.mantissa, i32::from(self.exponent));
        if mantissa == 0 {
            return (0, 0);
        }
        while mantissa % 10 == 0 {
            (mantissa, exponent) = (mantissa / 10, exponent + 1);
        }
        (mantissa, exponent)
    }
}
