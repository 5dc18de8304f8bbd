//! Test vectors: prints a line `Name hex` for one message of each template, encoded by sbe-tool's Rust codecs.
//! `vectors check` reads such lines and asserts that sbe-tool's decoders find the same values in them.
//!
//! tests/schemas/codec_samples.py holds the same values in Python.

use std::io::Read;

use seriatim::{
    Encoder, ReadBuf, WriteBuf, assigned_kind::AssignedKind, boolean::Boolean, cancel_on::CancelOn,
    cancel_reason::CancelReason, durability::Durability, entry_type::EntryType, event_flags::EventFlags,
    exec_inst::ExecInst, follow_content::FollowContent, follow_end::FollowEnd, liquidity::Liquidity,
    mass_cancel_response::MassCancelResponse, message_header_codec::MessageHeaderDecoder, missed_reason::MissedReason,
    optional_side::OptionalSide, ord_type::OrdType, outcome_kind::OutcomeKind, refusal_reason::RefusalReason,
    reject_reason::RejectReason, risk_scope::RiskScope, self_trade_prevention::SelfTradePrevention,
    session_end::SessionEnd, side::Side, time_in_force::TimeInForce, trading_phase::TradingPhase,
};

const BYTES_MAX: usize = 512;
const HEADER_BYTES: usize = seriatim::message_header_codec::ENCODED_LENGTH;
const HASH: [u8; 32] = [
    1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 254,
    255,
];
const CLUSTER: [u8; 16] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 254, 255];
const NAME: [u8; 64] = {
    let (text, mut name) = ("Zürich".as_bytes(), [0; 64]);
    name.split_at_mut(text.len()).0.copy_from_slice(text);
    name
};
const TIME_NS: i64 = 1_340_285_400_004_241_176;
const CHANNEL: &str = "aeron:udp?endpoint=localhost:20121|alias=Zürich";

/// A sample message's encoder, and a function that checks its decoded values.
struct Vector {
    name: &'static str,
    encode: fn() -> Vec<u8>,
    check: fn(&[u8]),
}

/// Builds a vector from field values. A setter whose name differs from the getter's is given in parentheses.
macro_rules! vector {
    (@set $message:ident, $field:ident, $value:expr) => { $message.$field($value); };
    (@set $message:ident, $field:ident ($setter:ident), $value:expr) => { $message.$setter($value); };
    ($codec:ident::$name:ident, $encoder:ident, $decoder:ident, { $($field:ident $(($setter:ident))? : $value:expr),* $(,)? }
     $(, amount: $amount:expr)?) => {
        Vector {
            name: stringify!($name),
            encode: || {
                let mut bytes = vec![0_u8; BYTES_MAX];
                #[allow(unused_mut)]
                let mut message = seriatim::$codec::$encoder::default().wrap(WriteBuf::new(&mut bytes), HEADER_BYTES);
                $(vector!(@set message, $field $(($setter))?, $value);)*
                $(let mut amount = message.amount_encoder();
                amount.low($amount.0).high($amount.1).exponent($amount.2);
                message = amount.parent().unwrap();)?
                let length = HEADER_BYTES + message.encoded_length();
                message.header(0);
                bytes.truncate(length);
                bytes
            },
            check: |bytes| {
                let header = MessageHeaderDecoder::default().wrap(ReadBuf::new(bytes), 0);
                assert_eq!(header.template_id(), seriatim::$codec::SBE_TEMPLATE_ID);
                #[allow(unused_variables)]
                let message = seriatim::$codec::$decoder::default().header(header, 0);
                $(assert_eq!(
                    format!("{:?}", message.$field()), format!("{:?}", $value),
                    "{}.{}", stringify!($name), stringify!($field)
                );)*
                $(let amount = message.amount_decoder();
                assert_eq!((amount.low(), amount.high(), amount.exponent()), $amount);)?
            },
        }
    };
}

#[path = "parts/cluster.rs"]
mod cluster;
#[path = "parts/market.rs"]
mod market;
#[path = "parts/publish.rs"]
mod publish;
#[path = "parts/replies.rs"]
mod replies;
#[path = "parts/services.rs"]
mod services;
#[path = "parts/sessions.rs"]
mod sessions;

/// Builds the vector of `DefineInstrument` or `InstrumentDefined`, which have the same fields.
macro_rules! instrument_vector {
    ($codec:ident::$name:ident, $encoder:ident, $decoder:ident $(, $field:ident: $value:expr)*) => {
        Vector {
            name: stringify!($name),
            encode: || {
                let mut bytes = vec![0_u8; BYTES_MAX];
                let mut message = seriatim::$codec::$encoder::default().wrap(WriteBuf::new(&mut bytes), HEADER_BYTES);
                message.instrument(7)$(.$field($value))*.symbol_zero_padded(b"AAPL");
                let mut tick_size = message.tick_size_encoder();
                tick_size.mantissa(5).exponent(-3);
                let mut lot_size = tick_size.parent().unwrap().lot_size_encoder();
                lot_size.mantissa(-100).exponent(2);
                let message = lot_size.parent().unwrap();
                let length = HEADER_BYTES + message.encoded_length();
                message.header(0);
                bytes.truncate(length);
                bytes
            },
            check: |bytes| {
                let header = MessageHeaderDecoder::default().wrap(ReadBuf::new(bytes), 0);
                let message = seriatim::$codec::$decoder::default().header(header, 0);
                assert_eq!(message.instrument(), 7);
                $(assert_eq!(format!("{:?}", message.$field()), format!("{:?}", $value));)*
                assert_eq!(&message.symbol(), b"AAPL\0\0\0\0\0\0\0\0\0\0\0\0");
                let tick_size = message.tick_size_decoder();
                assert_eq!((tick_size.mantissa(), tick_size.exponent()), (5, -3));
                let lot_size = message.lot_size_decoder();
                assert_eq!((lot_size.mantissa(), lot_size.exponent()), (-100, 2));
            },
        }
    };
}

#[path = "parts/funds.rs"]
mod funds;

fn encode_connect() -> Vec<u8> {
    let mut bytes = vec![0_u8; BYTES_MAX];
    let mut message = seriatim::connect_codec::ConnectEncoder::default().wrap(WriteBuf::new(&mut bytes), HEADER_BYTES);
    message.correlation_id(u64::MAX - 1).response_stream(-1001).protocol_version(3).response_channel(CHANNEL);
    let length = message.get_limit();
    message.header(0);
    bytes.truncate(length);
    bytes
}

fn check_connect(bytes: &[u8]) {
    let header = MessageHeaderDecoder::default().wrap(ReadBuf::new(bytes), 0);
    let mut message = seriatim::connect_codec::ConnectDecoder::default().header(header, 0);
    assert_eq!(message.correlation_id(), u64::MAX - 1);
    assert_eq!(message.response_stream(), -1001);
    assert_eq!(message.protocol_version(), 3);
    let position = message.response_channel_decoder();
    assert_eq!(message.response_channel_slice(position), CHANNEL.as_bytes());
}

fn bus_headers() -> Vec<Vector> {
    vec![
        vector!(command_codec::Command, CommandEncoder, CommandDecoder, {
            number: 42, acked_through: 40, session: 9, session_epoch: 2, crc: 0xdead_beef_u32, body_length: 43,
        }),
        vector!(sequenced_codec::Sequenced, SequencedEncoder, SequencedDecoder, {
            seq: 1_000_000, time: TIME_NS, epoch: 5, body_length: 91,
        }),
        vector!(event_codec::Event, EventEncoder, EventDecoder, {
            seq: 1_000_001, time: TIME_NS, number: 43, session: 9, epoch: 5, index: 2, body_length: 60,
            flags: EventFlags::new(3), durability: Durability::Fsync,
        }),
        vector!(block_header_codec::BlockHeader, BlockHeaderEncoder, BlockHeaderDecoder, {
            index: 77, term: 3, first_seq: 1_000_000, time: TIME_NS, previous_hash: &HASH, count: 1_024,
            body_length: 98_304, entry_type: EntryType::Block, reserved: &[0_u8; 3], crc: 0x0102_0304,
        }),
        vector!(copy_to_codec::CopyTo, CopyToEncoder, CopyToDecoder, { session: 9 }),
    ]
}

fn order_entry() -> Vec<Vector> {
    vec![
        vector!(new_order_codec::NewOrder, NewOrderEncoder, NewOrderDecoder, {
            cl_ord_id: 11, price (price_opt): None::<i64>, order_qty: 100, instrument: 7, account: 4_294_967_294_u32,
            side: Side::Sell, ord_type: OrdType::Market, time_in_force: TimeInForce::ImmediateOrCancel,
        }),
        vector!(cancel_order_codec::CancelOrder, CancelOrderEncoder, CancelOrderDecoder, { orig_cl_ord_id: 11 }),
        vector!(reduce_order_codec::ReduceOrder, ReduceOrderEncoder, ReduceOrderDecoder, {
            orig_cl_ord_id: 11, reduce_qty: 30,
        }),
        vector!(replace_order_codec::ReplaceOrder, ReplaceOrderEncoder, ReplaceOrderDecoder, {
            cl_ord_id: 12, orig_cl_ord_id: 11, price: -5_859_400, order_qty: 70,
        }),
        vector!(mass_cancel_codec::MassCancel, MassCancelEncoder, MassCancelDecoder, {
            instrument (instrument_opt): None::<u32>, side: OptionalSide::Both, account (account_opt): Some(5_u32),
        }),
        vector!(new_order_extended_codec::NewOrderExtended, NewOrderExtendedEncoder, NewOrderExtendedDecoder, {
            cl_ord_id: 11, price (price_opt): Some(5_859_400), order_qty: 100, instrument: 7, account: 0,
            stop_px (stop_px_opt): Some(5_859_300), display_qty (display_qty_opt): Some(10),
            min_qty (min_qty_opt): None::<i64>, expire_time (expire_time_opt): Some(TIME_NS), self_trade_group: 4,
            side: Side::Buy, ord_type: OrdType::StopLimit, time_in_force: TimeInForce::GoodTillDate,
            instructions: ExecInst(1), self_trade_prevention: SelfTradePrevention::Decrement,
        }),
        vector!(configure_session_codec::ConfigureSession, ConfigureSessionEncoder, ConfigureSessionDecoder, {
            cancel_on: CancelOn(3), grace (grace_opt): Some(30_000_000_000_i64),
        }),
        vector!(drop_copy_codec::DropCopy, DropCopyEncoder, DropCopyDecoder, { session: 9, on: Boolean::True }),
        vector!(origin_codec::Origin, OriginEncoder, OriginDecoder, {
            next_in (next_in_opt): Some(12_u64), key: &CLUSTER, key_life: 86_400_000_000_000_i64,
        }),
        vector!(set_numbers_codec::SetNumbers, SetNumbersEncoder, SetNumbersDecoder, {
            next_in (next_in_opt): Some(2_u64), restarts: Boolean::True,
        }),
        vector!(cancel_order_extended_codec::CancelOrderExtended, CancelOrderExtendedEncoder, CancelOrderExtendedDecoder, {
            order_id: 3, orig_cl_ord_id: 0, instrument (instrument_opt): None::<u32>, side: OptionalSide::Sell,
        }),
        vector!(replace_order_extended_codec::ReplaceOrderExtended, ReplaceOrderExtendedEncoder, ReplaceOrderExtendedDecoder, {
            order_id: 3, orig_cl_ord_id: 11, cl_ord_id: 12, price (price_opt): Some(5_859_400),
            stop_px (stop_px_opt): None::<i64>, order_qty (order_qty_opt): Some(70), display_qty (display_qty_opt): Some(0),
            expire_time (expire_time_opt): Some(TIME_NS), account (account_opt): Some(4_294_967_295_i64),
            self_trade_group (self_trade_group_opt): None::<i64>, instrument (instrument_opt): Some(7_u32),
            side: OptionalSide::Buy, ord_type (ord_type_opt): Some(2_u8), time_in_force (time_in_force_opt): Some(6_u8),
            instructions (instructions_opt): Some(1_u8), self_trade_prevention (self_trade_prevention_opt): None::<u8>,
        }),
    ]
}

fn sessions() -> Vec<Vector> {
    vec![
        Vector { name: "Connect", encode: encode_connect, check: check_connect },
        vector!(challenge_codec::Challenge, ChallengeEncoder, ChallengeDecoder, { correlation_id: 1, nonce: &HASH }),
        vector!(logon_codec::Logon, LogonEncoder, LogonDecoder, {
            correlation_id: 1, session: 9, proof: &HASH, instance: 77_u64, resumes: Boolean::True,
            user: b"desk\0\0\0\0\0\0\0\0\0\0\0\0",
        }),
        vector!(heartbeat_codec::Heartbeat, HeartbeatEncoder, HeartbeatDecoder, { time: TIME_NS, seq: 1_000_001 }),
        vector!(refused_codec::Refused, RefusedEncoder, RefusedDecoder, {
            number: 50, expected: 44, session: 9, reason: RefusalReason::Gap,
        }),
        vector!(throttle_codec::Throttle, ThrottleEncoder, ThrottleDecoder, { order_limit: 4_140, reserve_limit: 5_164, session: 9, }),
        vector!(await_replies_codec::AwaitReplies, AwaitRepliesEncoder, AwaitRepliesDecoder, {
            session: 9, session_epoch: 2,
        }),
        vector!(reply_codec::Reply, ReplyEncoder, ReplyDecoder, {
            seq: 1_000_001, time: TIME_NS, reply_to: 999_999, recipient: 9, session: 4,
            user: b"desk\0\0\0\0\0\0\0\0\0\0\0\0", body_length: 31, needs_same_topic: Boolean::True,
        }),
        replies::REQUEST,
        vector!(outcome_codec::Outcome, OutcomeEncoder, OutcomeDecoder, {
            cl_ord_id: 11, order_id: 0, events: 1, kind: OutcomeKind::Rejected,
            reason (reason_opt): Some(RejectReason::BookFull as u8),
        }),
        vector!(disconnect_codec::Disconnect, DisconnectEncoder, DisconnectDecoder, { session: 9, session_epoch: 2 }),
        vector!(claim_codec::Claim, ClaimEncoder, ClaimDecoder, {
            name: &NAME, on_behalf_of: b"desk\0\0\0\0\0\0\0\0\0\0\0\0", yields: Boolean::True, tenant: &NAME,
            client_tag: &CLUSTER, last_event (last_event_opt): Some(12_u64), copies_seq: 90_u64, copies_count: 2,
            credential_count: 3, credentials_proof: &[7; 32],
        }),
        vector!(leadership_codec::Leadership, LeadershipEncoder, LeadershipDecoder, {
            member: 2_u64, term: 7_u64, leader: 3_u64, seq: 90_u64, roll_call: Boolean::True,
        }),
        vector!(resend_codec::Resend, ResendEncoder, ResendDecoder, { correlation_id: 7_u64, copies: Boolean::True }),
        vector!(state_query_codec::StateQuery, StateQueryEncoder, StateQueryDecoder, { symbol: b"OAK\0\0\0\0\0\0\0\0\0\0\0\0\0" }),
        vector!(state_report_codec::StateReport, StateReportEncoder, StateReportDecoder, {
            correlation_id: 7_u64, seq: 90_u64, instrument: 3, count: 1, epoch: 2,
            time (time_opt): Some(1_000_i64),
        }),
        vector!(open_session_codec::OpenSession, OpenSessionEncoder, OpenSessionDecoder, {
            session: 9, session_epoch: 2, instance: 77_u64, user: b"desk\0\0\0\0\0\0\0\0\0\0\0\0", roles: seriatim::roles::Roles(5),
            name: &NAME, tenant: &NAME, client_tag: &CLUSTER,
        }),
        vector!(close_session_codec::CloseSession, CloseSessionEncoder, CloseSessionDecoder, {
            session: 9, session_epoch: 2, end: SessionEnd::Replaced,
        }),
        vector!(open_epoch_codec::OpenEpoch, OpenEpochEncoder, OpenEpochDecoder, {
            epoch: 5, logic_version: 1, durability: Durability::Relaxed, first_session: 16_385,
            session_expiry: 86_400_000_000_000_i64, keys_max (keys_max_opt): Some(1_000_u32),
            default_key_life (default_key_life_opt): None::<i64>,
        }),
        vector!(tick_codec::Tick, TickEncoder, TickDecoder, {}),
        vector!(logoff_codec::Logoff, LogoffEncoder, LogoffDecoder, {}),
        vector!(query_outcome_codec::QueryOutcome, QueryOutcomeEncoder, QueryOutcomeDecoder, { number: 50 }),
        vector!(assign_to_user_codec::AssignToUser, AssignToUserEncoder, AssignToUserDecoder, {
            first: 100, last: 199, user: b"desk\0\0\0\0\0\0\0\0\0\0\0\0", kind: AssignedKind::SelfTradeGroup,
        }),
        vector!(grant_sessions_codec::GrantSessions, GrantSessionsEncoder, GrantSessionsDecoder, { end: 32_769 }),
        vector!(list_user_codec::ListUser, ListUserEncoder, ListUserDecoder, {
            secret: &[7; 16], user: b"desk\0\0\0\0\0\0\0\0\0\0\0\0", listed: Boolean::True,
        }),
        publish::PUBLISH,
        vector!(change_setting_codec::ChangeSetting, ChangeSettingEncoder, ChangeSettingDecoder, {
            name: &[b'k'; 64], part: &[7; 112], part_bytes: 90, completes: Boolean::True,
        }),
    ]
}

fn events() -> Vec<Vector> {
    vec![
        vector!(accepted_codec::Accepted, AcceptedEncoder, AcceptedDecoder, {
            order_id: 3, cl_ord_id: 11, price (price_opt): Some(5_859_400), order_qty: 100, instrument: 7, account: 0,
            side: Side::Buy, ord_type: OrdType::Limit, time_in_force: TimeInForce::GoodTillCancel,
        }),
        vector!(rejected_codec::Rejected, RejectedEncoder, RejectedDecoder, {
            cl_ord_id: 0, ref_template: 65_534, reason: RejectReason::Malformed,
        }),
        vector!(filled_codec::Filled, FilledEncoder, FilledDecoder, {
            order_id: 3, cl_ord_id: 11, last_px: 5_859_400, last_qty: 60, leaves_qty: 40, instrument: 7,
            side: Side::Buy, liquidity: Liquidity::Auction, trade_id: u64::MAX - 1,
            fee_low: u64::MAX - 4, fee_high: -1, fee_exponent: -8, fee_terms: 1_u64 << 46,
        }),
        vector!(reduced_codec::Reduced, ReducedEncoder, ReducedDecoder, {
            order_id: 3, cl_ord_id: 11, reduce_qty: 30, leaves_qty: 10, instrument: 7,
            reason: CancelReason::SelfTrade,
        }),
        vector!(cancelled_codec::Cancelled, CancelledEncoder, CancelledDecoder, {
            order_id: 3, cl_ord_id: 11, cxl_qty: 10, instrument: 7, reason: CancelReason::Unfilled,
        }),
        vector!(replaced_codec::Replaced, ReplacedEncoder, ReplacedDecoder, {
            order_id: 3, cl_ord_id: 12, orig_cl_ord_id: 11, price: i64::MAX, order_qty: 70, leaves_qty: 10,
            instrument: 7, priority_kept: Boolean::True,
        }),
        vector!(mass_cancelled_codec::MassCancelled, MassCancelledEncoder, MassCancelledDecoder, {
            affected: 12, response: MassCancelResponse::Accepted,
        }),
        vector!(session_opened_codec::SessionOpened, SessionOpenedEncoder, SessionOpenedDecoder, {
            next_number: 1, session: 9, session_epoch: 2, window: 65_536, next_event: 8,
            takes_copies: Boolean::True, correlation_id: 7_u64,
            next_in: 12_u64, counts_from: 5_u64, logic_version: 7_u32, generation: 2_000_000_u32,
            numbers_stale: Boolean::True,
        }),
        vector!(session_closed_codec::SessionClosed, SessionClosedEncoder, SessionClosedDecoder, {
            session: 9, session_epoch: 2, end: SessionEnd::Disconnected,
        }),
        instrument_vector!(
            instrument_defined_codec::InstrumentDefined,
            InstrumentDefinedEncoder,
            InstrumentDefinedDecoder
        ),
        vector!(accepted_extended_codec::AcceptedExtended, AcceptedExtendedEncoder, AcceptedExtendedDecoder, {
            order_id: 3, cl_ord_id: 11, price (price_opt): None::<i64>, order_qty: 100, instrument: 7, account: 0,
            stop_px (stop_px_opt): Some(5_859_300), display_qty (display_qty_opt): Some(10),
            min_qty (min_qty_opt): None::<i64>, expire_time (expire_time_opt): Some(TIME_NS), self_trade_group: 4,
            side: Side::Buy, ord_type: OrdType::StopLimit, time_in_force: TimeInForce::GoodTillDate,
            instructions: ExecInst(1), self_trade_prevention: SelfTradePrevention::Decrement,
        }),
        vector!(triggered_codec::Triggered, TriggeredEncoder, TriggeredDecoder, {
            order_id: 3, cl_ord_id: 11, instrument: 7,
        }),
        vector!(refreshed_codec::Refreshed, RefreshedEncoder, RefreshedDecoder, {
            order_id: 3, cl_ord_id: 11, display_qty: 10, leaves_qty: 90, instrument: 7,
        }),
        vector!(phase_changed_codec::PhaseChanged, PhaseChangedEncoder, PhaseChangedDecoder, {
            instrument: 7, phase: TradingPhase::ClosingAuction,
        }),
        vector!(uncrossed_codec::Uncrossed, UncrossedEncoder, UncrossedDecoder, {
            instrument: 7, price: 5_859_400, volume: 1_000,
        }),
        vector!(administered_codec::Administered, AdministeredEncoder, AdministeredDecoder, { ref_template: 61, id: 7 }),
        vector!(events_missed_codec::EventsMissed, EventsMissedEncoder, EventsMissedDecoder, {
            count: 12_u64, reason: MissedReason::NoRecorder,
        }),
    ]
}

fn administration() -> Vec<Vector> {
    vec![
        instrument_vector!(define_instrument_codec::DefineInstrument, DefineInstrumentEncoder, DefineInstrumentDecoder),
        vector!(set_instrument_rules_codec::SetInstrumentRules, SetInstrumentRulesEncoder, SetInstrumentRulesDecoder, {
            instrument: 7, band_low (band_low_opt): Some(1), band_high (band_high_opt): None::<i64>,
            collar (collar_opt): Some(50), reference_price (reference_price_opt): Some(5_859_400),
            max_order_qty (max_order_qty_opt): Some(1_000), max_order_value (max_order_value_opt): Some(i64::MAX),
        }),
        vector!(set_instrument_rules_extended_codec::SetInstrumentRulesExtended, SetInstrumentRulesExtendedEncoder,
            SetInstrumentRulesExtendedDecoder, {
            instrument: 7, band_low (band_low_opt): Some(1), band_high (band_high_opt): Some(2),
            collar (collar_opt): Some(3), reference_price (reference_price_opt): None::<i64>,
            max_order_qty (max_order_qty_opt): Some(8), max_order_value (max_order_value_opt): Some(9),
            min_order_qty (min_order_qty_opt): Some(4), min_order_value (min_order_value_opt): Some(5),
        }),
        vector!(set_phase_codec::SetPhase, SetPhaseEncoder, SetPhaseDecoder, {
            instrument (instrument_opt): None::<u32>, phase: TradingPhase::PreOpen,
        }),
        vector!(schedule_phase_codec::SchedulePhase, SchedulePhaseEncoder, SchedulePhaseDecoder, {
            instrument: 7, time: TIME_NS, interval: 86_400_000_000_000_i64, phase: TradingPhase::Continuous,
        }),
        vector!(clear_schedule_codec::ClearSchedule, ClearScheduleEncoder, ClearScheduleDecoder, { instrument: 7 }),
        vector!(bust_trade_codec::BustTrade, BustTradeEncoder, BustTradeDecoder, { trade_id: 8 }),
        vector!(set_limits_codec::SetLimits, SetLimitsEncoder, SetLimitsDecoder, {
            scope: RiskScope::Account, id: 5, max_order_qty (max_order_qty_opt): Some(100),
            max_order_value (max_order_value_opt): None::<i64>, max_position (max_position_opt): Some(1_000),
            rate_interval: 1_000_000_000, max_messages (max_messages_opt): None::<u32>,
            max_open_orders (max_open_orders_opt): Some(50_u32), cancel_on: CancelOn(2),
        }),
        vector!(set_position_codec::SetPosition, SetPositionEncoder, SetPositionDecoder, {
            scope: RiskScope::Session, id: 9, instrument: 7, position: -30,
        }),
        vector!(set_kill_switch_codec::SetKillSwitch, SetKillSwitchEncoder, SetKillSwitchDecoder, {
            scope: RiskScope::Session, id: 9, engaged: Boolean::False,
        }),
        vector!(set_halt_codec::SetHalt, SetHaltEncoder, SetHaltDecoder, {
            instrument (instrument_opt): Some(7), on: Boolean::True,
        }),
        instrument_vector!(amend_instrument_codec::AmendInstrument, AmendInstrumentEncoder, AmendInstrumentDecoder,
            successor: 8),
        vector!(delist_instrument_codec::DelistInstrument, DelistInstrumentEncoder, DelistInstrumentDecoder, {
            instrument: 7,
        }),
        vector!(report_trade_codec::ReportTrade, ReportTradeEncoder, ReportTradeDecoder, {
            last_px: 58_562, last_qty: 40, instrument: 7, aggressor: OptionalSide::Sell,
            kind: seriatim::trade_kind::TradeKind::Hidden, price_offset: -50,
        }),
        vector!(report_execution_codec::ReportExecution, ReportExecutionEncoder, ReportExecutionDecoder, {
            orig_cl_ord_id: 11, quantity: 40,
        }),
        vector!(set_last_price_codec::SetLastPrice, SetLastPriceEncoder, SetLastPriceDecoder, {
            last_px: 58_562, uncross_qty: 40, instrument: 7,
        }),
        vector!(report_aggressor_codec::ReportAggressor, ReportAggressorEncoder, ReportAggressorDecoder, {
            cl_ord_id: 11, price: 58_562, order_qty: 40, instrument: 7, side: seriatim::side::Side::Sell,
            self_trade_prevention: seriatim::self_trade_prevention::SelfTradePrevention::CancelNewest,
        }),
        vector!(set_user_status_codec::SetUserStatus, SetUserStatusEncoder, SetUserStatusDecoder, {
            user: b"desk\0\0\0\0\0\0\0\0\0\0\0\0", session: 9, action: seriatim::user_action::UserAction::Kill,
        }),
    ]
}

fn calendars() -> Vec<Vector> {
    vec![
        vector!(draft_calendar_offset_codec::DraftCalendarOffset, DraftCalendarOffsetEncoder,
            DraftCalendarOffsetDecoder, { since_seconds: 7, offset_seconds: -3_600 }),
        vector!(draft_calendar_phase_codec::DraftCalendarPhase, DraftCalendarPhaseEncoder, DraftCalendarPhaseDecoder, {
            date: 9, weekday: 2, second: 60, phase: TradingPhase::Closed,
        }),
        vector!(set_calendar_codec::SetCalendar, SetCalendarEncoder, SetCalendarDecoder, {
            calendar: &[b'c'; 16], zone: &[b'z'; 48], entries: 3,
        }),
        vector!(assign_calendar_codec::AssignCalendar, AssignCalendarEncoder, AssignCalendarDecoder, {
            instrument: 7, calendar: &[b'c'; 16],
        }),
    ]
}

fn follow_protocol() -> Vec<Vector> {
    vec![
        vector!(event_record_codec::EventRecord, EventRecordEncoder, EventRecordDecoder, {
            index: 77, first_seq: 1_000_000, next_seq: 1_000_512, time: TIME_NS, state_hash: 0x0123_4567_89AB_CDEF_u64, epoch: 5,
            rows: 900, rows_left: 124, row_bytes: 128, terms: 1, crc: 0xDEAD_BEEF_u32,
        }),
        vector!(follow_request_codec::FollowRequest, FollowRequestEncoder, FollowRequestDecoder, {
            correlation_id: 99, from_seq: 1_000_001, from_index: 3, epoch: 5, proof: &HASH, content: FollowContent::Events,
            user: b"desk\0\0\0\0\0\0\0\0\0\0\0\0", cluster: &CLUSTER, time (time_opt): Some(TIME_NS),
        }),
        vector!(follow_position_codec::FollowPosition, FollowPositionEncoder, FollowPositionDecoder, {
            next_seq: 1_000_001, end_seq: 2_000_000, time: TIME_NS, cluster: &CLUSTER,
        }),
        vector!(follow_ended_codec::FollowEnded, FollowEndedEncoder, FollowEndedDecoder, {
            correlation_id: 99, seq: 17, reason: FollowEnd::Gone,
        }),
        vector!(events_request_codec::EventsRequest, EventsRequestEncoder, EventsRequestDecoder, {
            correlation_id: 99, from_event: 8, to_event: 17, session: 9, epoch: 5, proof: &HASH,
            user: b"desk\0\0\0\0\0\0\0\0\0\0\0\0", commands: Boolean::True,
        }),
        vector!(session_events_codec::SessionEvents, SessionEventsEncoder, SessionEventsDecoder, {
            first_event: 8, session: 9, rows: 10, row_bytes: 128, crc: 7, command_bytes: 48, epoch: 5,
        }),
        vector!(orders_request_codec::OrdersRequest, OrdersRequestEncoder, OrdersRequestDecoder, {
            correlation_id: 99, last_event: 8, session: 9, epoch: 5, proof: &HASH,
            user: b"desk\0\0\0\0\0\0\0\0\0\0\0\0",
        }),
        vector!(session_orders_codec::SessionOrders, SessionOrdersEncoder, SessionOrdersDecoder, {
            last_event: 8, session: 9, rows: 10, rows_left: 3, row_bytes: 72, crc: 7,
        }),
        vector!(instruments_request_codec::InstrumentsRequest, InstrumentsRequestEncoder, InstrumentsRequestDecoder, {
            correlation_id: 99, proof: &HASH, user: b"desk\0\0\0\0\0\0\0\0\0\0\0\0",
        }),
        vector!(instruments_options_codec::InstrumentsOptions, InstrumentsOptionsEncoder, InstrumentsOptionsDecoder, {
            minimums: Boolean::True,
        }),
        vector!(instruments_codec::Instruments, InstrumentsEncoder, InstrumentsDecoder, {
            rows: 10, rows_left: 3, row_bytes: 40, crc: 7,
        }),
        vector!(named_sessions_request_codec::NamedSessionsRequest, NamedSessionsRequestEncoder, NamedSessionsRequestDecoder, {
            correlation_id: 99, proof: &HASH, user: b"desk\0\0\0\0\0\0\0\0\0\0\0\0",
        }),
        vector!(named_sessions_codec::NamedSessions, NamedSessionsEncoder, NamedSessionsDecoder, {
            rows: 10, rows_left: 3, row_bytes: 88, crc: 7,
        }),
        vector!(fix_sessions_request_codec::FixSessionsRequest, FixSessionsRequestEncoder, FixSessionsRequestDecoder, {
            correlation_id: 99, proof: &HASH, user: b"desk\0\0\0\0\0\0\0\0\0\0\0\0",
        }),
        sessions::REQUEST,
        vector!(checkpoint_request_codec::CheckpointRequest, CheckpointRequestEncoder, CheckpointRequestDecoder, {
            correlation_id: 99, last_event: 8, session: 9, proof: &HASH, user: b"desk\0\0\0\0\0\0\0\0\0\0\0\0",
        }),
        vector!(session_checkpoint_codec::SessionCheckpoint, SessionCheckpointEncoder, SessionCheckpointDecoder, {
            last_event: 8, bytes_left: 3, session: 9, crc: 7,
        }),
    ]
}

fn from_hex(text: &str) -> Vec<u8> {
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).expect("hexadecimal")).collect()
}

fn main() {
    let bus = [bus_headers(), order_entry(), sessions(), events(), administration(), calendars(), follow_protocol()];
    let parts = [market::market(), cluster::cluster(), funds::funds(), services::services()];
    let vectors: Vec<Vector> = bus.into_iter().chain(parts).flatten().collect();
    if std::env::args().nth(1).as_deref() != Some("check") {
        for vector in &vectors {
            let hex: String = (vector.encode)().iter().map(|byte| format!("{byte:02x}")).collect();
            println!("{} {hex}", vector.name);
        }
        return;
    }
    let mut input = String::new();
    std::io::stdin().read_to_string(&mut input).expect("lines of `Name hex`");
    for line in input.lines() {
        let (name, hex) = line.split_once(' ').expect("a line of `Name hex`");
        let vector = vectors.iter().find(|vector| vector.name == name).expect("a known name");
        (vector.check)(&from_hex(hex));
        println!("{name} ok");
    }
}
