//! A client's settings, and the position of its session at logon.

use crate::session::dictionary::Dictionary;
use crate::trading::execution::Version;
use crate::wire::write::CompIds;
use std::rc::Rc;

/// Identity and settings of a client.
#[derive(Clone, Debug)]
pub struct Profile {
    /// Header fields that identify the session.
    pub comp_ids: CompIds,
    /// FIX version of the reports.
    pub version: Version,
    /// Dictionary against which inbound messages are validated.
    pub dictionary: Rc<Dictionary>,
    /// Inbound rate limit; 0 for none.
    pub messages_per_s: u32,
    /// Port of the market data acceptor; 0 for none.
    pub market_port: u16,
    /// Cancel-on-disconnect grace period; 0 disables cancel on disconnect.
    pub cancel_after_ns: i64,
    /// Start of the trading day, at which both sides reset their sequence numbers; 0 for no daily reset.
    pub day_began_ns: i64,
    /// Further settings, all of which are off by default.
    pub options: SessionOptions,
}

/// Optional behaviour of a session.
#[derive(Clone, Copy, Debug, Default)]
pub struct SessionOptions {
    /// The session receives other sessions' reports, and may send no application message.
    pub is_drop_copy: bool,
    /// Cancel on disconnect exempts GoodTillCancel and GoodTillDate orders.
    pub keeps_good_till: bool,
    /// Cancel on disconnect does not apply after an orderly logout.
    pub keeps_on_logout: bool,
    /// `TransactTime` (60) has microseconds.
    pub has_microseconds: bool,
    /// `TradingSessionStatus` (h) is sent without a request.
    pub gets_session_status: bool,
}

/// The node's response to the logon of the client's session.
#[derive(Clone, Copy, Debug)]
pub struct NodeLogon {
    /// Session id.
    pub session: u32,
    /// Next command number.
    pub next_command: u64,
    /// Next session event number.
    pub next_event: u64,
    /// Expected `MsgSeqNum` (34) of the client's next message.
    pub next_in: u64,
    /// Number of the event that became outbound message 1.
    pub sequence_start: u64,
    /// True if the sequence numbers have not been reset since the venue was restored from a backup.
    pub is_stale: bool,
    /// Epoch of the log.
    pub epoch: u32,
}
