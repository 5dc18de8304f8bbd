//! Encodes and decodes the commands of funds.

use crate::message;
use crate::protocol::command::{
    Asset, Decimal, FeeRates, FundedInstrument, FundsCommand, Instrument, SetFees, Transfer, TransferAction, WalletId,
    WideDecimal,
};
use crate::protocol::command_fields::{Fields, flag, wrap};
use crate::protocol::encode::decimal;
use messages::boolean::Boolean;
use messages::{
    define_asset_codec, define_funded_instrument_codec, deposit_codec, message_header_codec, set_fees_codec,
    settle_withdrawal_codec, transfer_codec, withdraw_codec,
};

/// Decodes a transfer with a wallet and an amount. The generated codecs share these fields, but no trait.
macro_rules! decode_transfer {
    ($message:expr, $action:ident $(, $field:ident)*) => {{
        let message = $message;
        let (source, number) = (message.source(), message.number());
        let wallet = WalletId { owner: message.owner(), account: message.account(), asset: message.asset() };
        $(let $field = message.$field();)*
        let amount = message.amount_decoder();
        let amount = WideDecimal::new(i128::from(amount.high()) << 64 | i128::from(amount.low()), amount.exponent());
        Transfer { source, number, action: TransferAction::$action { wallet, amount $(, $field)* } }
    }};
}

/// Encodes the fields that `decode_transfer` always reads.
macro_rules! encode_transfer {
    ($message:ident, $transfer:ident, $wallet:ident, $amount:ident) => {{
        $message.source(&$transfer.source).number($transfer.number);
        $message.owner(&$wallet.owner).account($wallet.account).asset(&$wallet.asset);
        let mantissa = $amount.mantissa();
        $message.amount_encoder().low(mantissa as u64).high((mantissa >> 64) as i64).exponent($amount.exponent());
    }};
}

impl FundsCommand {
    pub(crate) fn block_length(template: u16) -> Option<u16> {
        Some(match template {
            define_asset_codec::SBE_TEMPLATE_ID => define_asset_codec::SBE_BLOCK_LENGTH,
            define_funded_instrument_codec::SBE_TEMPLATE_ID => define_funded_instrument_codec::SBE_BLOCK_LENGTH,
            set_fees_codec::SBE_TEMPLATE_ID => set_fees_codec::SBE_BLOCK_LENGTH,
            deposit_codec::SBE_TEMPLATE_ID => deposit_codec::SBE_BLOCK_LENGTH,
            withdraw_codec::SBE_TEMPLATE_ID => withdraw_codec::SBE_BLOCK_LENGTH,
            settle_withdrawal_codec::SBE_TEMPLATE_ID => settle_withdrawal_codec::SBE_BLOCK_LENGTH,
            transfer_codec::SBE_TEMPLATE_ID => transfer_codec::SBE_BLOCK_LENGTH,
            _ => return None,
        })
    }

    /// Decodes a message whose length has been checked. Returns `None` for an invalid boolean.
    #[cold]
    pub(crate) fn decode(template: u16, fields: &Fields) -> Option<Self> {
        Some(match template {
            define_asset_codec::SBE_TEMPLATE_ID => {
                let message = wrap!(define_asset_codec::DefineAssetDecoder, fields);
                Self::DefineAsset(Asset { name: message.asset(), decimals: message.decimals() })
            }
            define_funded_instrument_codec::SBE_TEMPLATE_ID => Self::DefineInstrument(decode_instrument(fields)?),
            set_fees_codec::SBE_TEMPLATE_ID => {
                let message = wrap!(set_fees_codec::SetFeesDecoder, fields);
                let (instrument, owner) = (message.instrument(), flag(message.has_owner())?.then(|| message.owner()));
                Self::SetFees(SetFees { instrument, owner, maker: message.maker_fee(), taker: message.taker_fee() })
            }
            deposit_codec::SBE_TEMPLATE_ID => {
                Self::Transfer(decode_transfer!(wrap!(deposit_codec::DepositDecoder, fields), Deposit))
            }
            withdraw_codec::SBE_TEMPLATE_ID => {
                Self::Transfer(decode_transfer!(wrap!(withdraw_codec::WithdrawDecoder, fields), Withdraw))
            }
            settle_withdrawal_codec::SBE_TEMPLATE_ID => {
                let message = wrap!(settle_withdrawal_codec::SettleWithdrawalDecoder, fields);
                let action = TransferAction::Settle { withdrawal: message.withdrawal(), paid: flag(message.paid())? };
                Self::Transfer(Transfer { source: message.source(), number: message.number(), action })
            }
            _ => {
                let message = wrap!(transfer_codec::TransferDecoder, fields);
                Self::Transfer(decode_transfer!(message, Move, to_owner, to_account))
            }
        })
    }

    /// Returns the command's SBE body, header included.
    pub fn encode(&self) -> Vec<u8> {
        let block = Self::block_length(self.template()).expect("the template is that of a funds command");
        let mut body = vec![0; message_header_codec::ENCODED_LENGTH + usize::from(block)];
        match self {
            Self::DefineAsset(asset) => message!(define_asset_codec::DefineAssetEncoder, body, |message| {
                message.asset(&asset.name).decimals(asset.decimals)
            }),
            Self::DefineInstrument(FundedInstrument { terms, base, quote, rates, fee_cap }) => {
                message!(define_funded_instrument_codec::DefineFundedInstrumentEncoder, body, |message| {
                    message.instrument(terms.id).symbol(&terms.symbol).base_asset(base).quote_asset(quote);
                    message.maker_fee(rates.maker).taker_fee(rates.taker).fee_cap(*fee_cap);
                    decimal(decimal(message.tick_size_encoder(), terms.tick_size).lot_size_encoder(), terms.lot_size)
                })
            }
            Self::SetFees(set) => message!(set_fees_codec::SetFeesEncoder, body, |message| {
                message.instrument_opt(set.instrument).maker_fee_opt(set.maker).taker_fee_opt(set.taker);
                message.owner(&set.owner.unwrap_or_default()).has_owner(boolean(set.owner.is_some()))
            }),
            Self::Transfer(transfer) => encode_action(transfer, &mut body),
        };
        body
    }
}

fn decode_instrument(fields: &Fields) -> Option<FundedInstrument> {
    let message = wrap!(define_funded_instrument_codec::DefineFundedInstrumentDecoder, fields);
    let (id, symbol, base, quote) =
        (message.instrument(), message.symbol(), message.base_asset(), message.quote_asset());
    let (rates, fee_cap) = (FeeRates { maker: message.maker_fee(), taker: message.taker_fee() }, message.fee_cap());
    let mut tick = message.tick_size_decoder();
    let tick_size = Decimal { mantissa: tick.mantissa(), exponent: tick.exponent() };
    let lot = tick.parent().ok()?.lot_size_decoder();
    let lot_size = Decimal { mantissa: lot.mantissa(), exponent: lot.exponent() };
    Some(FundedInstrument { terms: Instrument { id, symbol, tick_size, lot_size }, base, quote, rates, fee_cap })
}

fn encode_action(transfer: &Transfer, body: &mut [u8]) -> usize {
    match transfer.action {
        TransferAction::Deposit { wallet, amount } => message!(deposit_codec::DepositEncoder, body, |message| {
            encode_transfer!(message, transfer, wallet, amount)
        }),
        TransferAction::Withdraw { wallet, amount } => message!(withdraw_codec::WithdrawEncoder, body, |message| {
            encode_transfer!(message, transfer, wallet, amount)
        }),
        TransferAction::Settle { withdrawal, paid } => {
            message!(settle_withdrawal_codec::SettleWithdrawalEncoder, body, |message| {
                message.source(&transfer.source).number(transfer.number).withdrawal(withdrawal).paid(boolean(paid))
            })
        }
        TransferAction::Move { wallet, amount, to_owner, to_account } => {
            message!(transfer_codec::TransferEncoder, body, |message| {
                message.to_owner(&to_owner).to_account(to_account);
                encode_transfer!(message, transfer, wallet, amount)
            })
        }
    }
}

fn boolean(value: bool) -> Boolean {
    if value { Boolean::True } else { Boolean::False }
}
