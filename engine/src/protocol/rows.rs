//! Commands and events as flat fixed-size rows, for arrays shared with Python: the numpy dtypes `COMMAND` and `EVENT`
//! have the same layout. A row's kind is the template id of its message. Instruments are defined by a separate call.

pub use crate::protocol::command_row::encode_command;

/// The price of a row that has none.
pub const NO_PRICE: i64 = i64::MIN;
/// The instrument of a mass cancel for all instruments.
pub const ALL_INSTRUMENTS: u32 = u32::MAX;

/// A plain order, cancel, reduce, replace, or mass cancel for all accounts. Fields that do not apply to the kind are
/// ignored. Other commands have no row form.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(C)]
pub struct CommandRow {
    /// Template id: 10 new, 11 cancel, 12 reduce, 13 replace, 14 mass cancel.
    pub kind: u8,
    /// 1 buy, 2 sell; for a mass cancel also 0, both.
    pub side: u8,
    /// OrdType (40).
    pub ord_type: u8,
    /// TimeInForce (59).
    pub time_in_force: u8,
    /// Instrument id; for a mass cancel also [`ALL_INSTRUMENTS`].
    pub instrument: u32,
    /// Account given by the client.
    pub account: u32,
    /// The sending session.
    pub session: u32,
    /// Client order id of a new or replacing order.
    pub cl_ord_id: u64,
    /// Client order id of the live order.
    pub orig_cl_ord_id: u64,
    /// Price in ticks, or [`NO_PRICE`].
    pub price: i64,
    /// Quantity in lots.
    pub quantity: i64,
}

/// An event as a row. Fields that do not apply to the kind are 0, and some kinds reuse fields, as noted. For the
/// attributes of an extended order, which are all positive, 0 means absent. A funded fill or bust keeps its
/// [`fees`](EventRow::fees) in `account`, `template`, `ord_type` and `time_in_force`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(C)]
pub struct EventRow {
    /// Seq of the causing command; 0 from a standalone engine.
    pub seq: u64,
    /// Timestamp of that command; 0 from a standalone engine.
    pub time_ns: i64,
    /// Command number of the session's own command; from a standalone engine, the command's index in its array.
    pub number: u64,
    /// Order id; in a two-sided row, the taker's.
    pub order_id: u64,
    /// Client order id.
    pub cl_ord_id: u64,
    /// Previous client order id of a replace; trade id of a fill or a bust; expire time of an extended order.
    pub orig_cl_ord_id: u64,
    /// Price in ticks, or [`NO_PRICE`].
    pub price: i64,
    /// Lots ordered, traded, displayed, reduced or cancelled; for a mass cancel, the number of orders.
    pub quantity: i64,
    /// Lots left.
    pub leaves: i64,
    /// The maker's order id in a two-sided row; stop price of an extended order.
    pub contra_order_id: u64,
    /// The maker's client order id in a two-sided row; minimum quantity of an extended order.
    pub contra_cl_ord_id: u64,
    /// The maker's leaves in a two-sided fill; display quantity of an extended order.
    pub contra_leaves: i64,
    /// The maker's session in a two-sided row; self-trade group of an extended order.
    pub contra_session: u32,
    /// Owning session.
    pub session: u32,
    /// Index among the events of its command, from 0.
    pub index: u32,
    /// Instrument id.
    pub instrument: u32,
    /// Account given by the client; for `Administered`, the target instrument, session or account.
    pub account: u32,
    /// Template id of the rejected or administered command; instructions of an extended order.
    pub template: u16,
    /// Template id: 40 accepted, 41 rejected, 42 filled, 43 reduced, 44 cancelled, 45 replaced, 46 mass cancelled, 49
    /// instrument defined, 50 accepted extended, 51 triggered, 52 refreshed, 53 phase changed, 54 uncrossed, 55
    /// administered, 56 trade busted; 25 an outcome.
    pub kind: u8,
    /// 1 buy, 2 sell.
    pub side: u8,
    /// OrdType (40).
    pub ord_type: u8,
    /// TimeInForce (59).
    pub time_in_force: u8,
    /// `RejectReason` of a reject, `CancelReason` of a cancel or a reduce, `MassCancelResponse` of a mass cancel,
    /// `TradingPhase` of a phase change, or `SelfTradePrevention` of an extended order.
    pub reason: u8,
    /// LastLiquidityInd (851) of `order_id`: 1 added, 2 removed, 4 auction.
    pub liquidity: u8,
    /// 1 if a replaced order kept its queue position.
    pub priority_kept: u8,
    /// `EventFlags` of the bus.
    pub flags: u8,
    /// `OutcomeKind` of the response to a duplicate or a query. `quantity` is then the number of events.
    pub outcome: u8,
    /// Zero.
    pub reserved: [u8; 1],
}

/// Reads a row's fields in their order.
macro_rules! read_row {
    ($bytes:ident; $($type:ty: $($field:ident)+;)+) => {{
        let mut rest = &$bytes[..];
        Self { $($($field: <$type>::from_le_bytes(take(&mut rest)),)+)+ reserved: Default::default() }
    }};
}

impl EventRow {
    /// Reads a row as a recorder sends it.
    pub fn from_le_bytes(bytes: &[u8; size_of::<Self>()]) -> Self {
        read_row! {
            bytes;
            u64: seq; i64: time_ns; u64: number order_id cl_ord_id orig_cl_ord_id; i64: price quantity leaves;
            u64: contra_order_id contra_cl_ord_id; i64: contra_leaves;
            u32: contra_session session index instrument account; u16: template;
            u8: kind side ord_type time_in_force reason liquidity priority_kept flags outcome;
        }
    }
}

/// A live order of a session. The numpy dtype `LIVE_ORDER` has the same layout.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
#[repr(C)]
pub struct LiveOrderRow {
    /// Order id, assigned by the engine.
    pub order_id: u64,
    /// Client order id.
    pub cl_ord_id: u64,
    /// Limit price in ticks, or `NO_PRICE`.
    pub price: i64,
    /// Stop price in ticks until the order is triggered, or `NO_PRICE`.
    pub stop_price: i64,
    /// Total quantity in lots, including fills.
    pub quantity: i64,
    /// Filled quantity in lots.
    pub filled: i64,
    /// The average price of the fills in ticks, or 0.
    pub average_price: f64,
    /// Instrument id.
    pub instrument: u32,
    /// Account given by the client.
    pub account: u32,
    /// A `Side`.
    pub side: u8,
    /// An `OrdType`.
    pub ord_type: u8,
    /// A `TimeInForce`.
    pub time_in_force: u8,
    /// Zeros.
    pub reserved: [u8; 5],
}

impl LiveOrderRow {
    /// Reads a row as a recorder sends it.
    pub fn from_le_bytes(bytes: &[u8; size_of::<Self>()]) -> Self {
        read_row! {
            bytes;
            u64: order_id cl_ord_id; i64: price stop_price quantity filled; f64: average_price;
            u32: instrument account; u8: side ord_type time_in_force;
        }
    }
}

fn take<const N: usize>(bytes: &mut &[u8]) -> [u8; N] {
    let (first, rest) = bytes.split_first_chunk().expect("the fields add up to a row");
    *bytes = rest;
    *first
}

const _: () = assert!(size_of::<CommandRow>() == 48 && size_of::<EventRow>() == 128);
