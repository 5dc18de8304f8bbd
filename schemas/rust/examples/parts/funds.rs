//! The test vectors of funds.

use super::*;

const BTC: &[u8; 16] = b"BTC\0\0\0\0\0\0\0\0\0\0\0\0\0";
const USD: &[u8; 16] = b"USD\0\0\0\0\0\0\0\0\0\0\0\0\0";
const BANK: &[u8; 16] = b"bank\0\0\0\0\0\0\0\0\0\0\0\0";
const DESK: &[u8; 16] = b"desk\0\0\0\0\0\0\0\0\0\0\0\0";
const AMOUNT: (u64, i64, i8) = (u64::MAX, 5, -18);

pub fn funds() -> Vec<Vector> {
    vec![
        vector!(trade_busted_codec::TradeBusted, TradeBustedEncoder, TradeBustedDecoder, {
            trade_id: 8, order_id: 3, cl_ord_id: 11, last_px: 5_859_400, last_qty: 60, instrument: 7, side: Side::Sell,
            fee_low: u64::MAX - 4, fee_high: -1, fee_exponent: -8, fee_terms: 1_u64 << 46,
        }),
        vector!(set_customer_status_codec::SetCustomerStatus, SetCustomerStatusEncoder, SetCustomerStatusDecoder, {
            customer: DESK, action: seriatim::customer_action::CustomerAction::Freeze,
        }),
        vector!(issue_key_codec::IssueKey, IssueKeyEncoder, IssueKeyDecoder, {
            customer: DESK, key_hash: &HASH, requests_per_second: 5, orders_per_second: 6, read_only: Boolean::True,
        }),
        vector!(revoke_key_codec::RevokeKey, RevokeKeyEncoder, RevokeKeyDecoder, { customer: DESK, key_hash: &HASH }),
        vector!(list_client_codec::ListClient, ListClientEncoder, ListClientDecoder, {
            alias: BANK, owner: DESK, secret: &[7; 16], gateway: 9, listed: Boolean::True,
        }),
        vector!(owners_request_codec::OwnersRequest, OwnersRequestEncoder, OwnersRequestDecoder, {
            correlation_id: 99, proof: &HASH, user: BANK, subject: seriatim::owners_subject::OwnersSubject::Funds, owner: DESK,
            generation: 1, revision: 4,
        }),
        vector!(account_name_codec::AccountName, AccountNameEncoder, AccountNameDecoder, { name_digest: &HASH }),
        vector!(to_account_name_codec::ToAccountName, ToAccountNameEncoder, ToAccountNameDecoder, {
            name_digest: &HASH,
        }),
        vector!(known_busts_codec::KnownBusts, KnownBustsEncoder, KnownBustsDecoder, { busted_qty: 40 }),
        vector!(name_account_codec::NameAccount, NameAccountEncoder, NameAccountDecoder, {
            owner: DESK, name_digest: &HASH,
        }),
        vector!(define_asset_codec::DefineAsset, DefineAssetEncoder, DefineAssetDecoder, { asset: BTC, decimals: 8 }),
        instrument_vector!(
            define_funded_instrument_codec::DefineFundedInstrument, DefineFundedInstrumentEncoder,
            DefineFundedInstrumentDecoder, base_asset: BTC, quote_asset: USD, maker_fee: -1, taker_fee: 2, fee_cap: 3
        ),
        vector!(set_fees_codec::SetFees, SetFeesEncoder, SetFeesDecoder, {
            instrument(instrument_opt): None::<u32>, maker_fee(maker_fee_opt): Some(-1),
            taker_fee(taker_fee_opt): None::<i32>, owner: DESK, has_owner: Boolean::True,
        }),
        vector!(deposit_codec::Deposit, DepositEncoder, DepositDecoder, {
            source: BANK, number: 4, owner: DESK, asset: BTC, account: 7,
        }, amount: AMOUNT),
        vector!(withdraw_codec::Withdraw, WithdrawEncoder, WithdrawDecoder, {
            source: BANK, number: 4, owner: DESK, asset: BTC, account: 7,
        }, amount: AMOUNT),
        vector!(settle_withdrawal_codec::SettleWithdrawal, SettleWithdrawalEncoder, SettleWithdrawalDecoder, {
            source: BANK, number: 5, withdrawal: 4, paid: Boolean::True,
        }),
        vector!(transfer_codec::Transfer, TransferEncoder, TransferDecoder, {
            source: BANK, number: 4, owner: DESK, to_owner: BANK, asset: BTC, account: 7, to_account: 8,
        }, amount: AMOUNT),
        vector!(funds_request_codec::FundsRequest, FundsRequestEncoder, FundsRequestDecoder, {
            correlation_id: 99, session: 9, proof: &HASH, user: BANK, on_behalf_of: DESK, tenant: &NAME,
            all_owners: Boolean::True,
        }),
        vector!(statement_request_codec::StatementRequest, StatementRequestEncoder, StatementRequestDecoder, {
            correlation_id: 99, from_seq: 5, from_index: 2, entries_max: 9, proof: &HASH, user: BANK,
            on_behalf_of: DESK, tenant: &NAME,
        }),
        vector!(funds_chunk_codec::FundsChunk, FundsChunkEncoder, FundsChunkDecoder, { bytes_left: 3, crc: 7 }),
    ]
}
