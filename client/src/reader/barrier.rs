//! Asks a single node or a cluster's leader for its seq, over the link's own connection.
//!
//! A leader responds only after a later commit, so the seq covers all that was acknowledged before the query began.

use crate::config::{Config, SECOND_NS};
use crate::handshake::Peer;
use crate::requests;
use crate::transport::Connection;
use messages::refusal_reason::RefusalReason;
use messages::{ReadBuf, SBE_SCHEMA_VERSION, heartbeat_codec, state_report_codec};
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};
use sequencer::node::leadership::Leadership;
use std::collections::BTreeMap;

/// The first schema version whose nodes know a `StateQuery`, and whose recorders can wait for a seq.
pub const STATE_SCHEMA_VERSION: u16 = 7;
/// The length of a `StateReport` of that version, which has no stamp.
const FIRST_REPORT_BLOCK_LENGTH: u16 = 24;
/// Interval at which a query is repeated. A leader drops those for which it has no space.
const REPEAT_NS: i64 = SECOND_NS;

/// A node's response.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeState {
    /// The last seq of its log.
    pub seq: u64,
    /// The first listed instrument with the symbol, or 0.
    pub instrument: u32,
    /// The number of such instruments; `None` if the node is too old to look it up.
    pub matches: Option<u32>,
    /// The epoch and the timestamp of the command with that seq; `None` if the node is too old to report them.
    pub stamp: Option<(u32, i64)>,
}

#[derive(Default)]
struct Barrier {
    symbol: [u8; 16],
    /// The number of the connection on which it was last sent, and the time.
    sent: Option<(u64, i64)>,
    /// True once an older node has refused the logon, which it also does after a commit. Its next heartbeat has the
    /// seq.
    is_confirmed: bool,
    result: Option<Result<NodeState, RefusalReason>>,
}

/// The pending queries, by correlation id.
#[derive(Default)]
pub struct Barriers {
    pending: BTreeMap<u64, Barrier>,
    /// Counts the responses.
    pub changes: u64,
}

impl Barriers {
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.pending.is_empty()
    }

    pub fn contains(&self, correlation_id: u64) -> bool {
        self.pending.contains_key(&correlation_id)
    }

    pub fn insert(&mut self, correlation_id: u64, symbol: [u8; 16]) {
        self.pending.insert(correlation_id, Barrier { symbol, ..Barrier::default() });
    }

    pub fn remove(&mut self, correlation_id: u64) {
        self.pending.remove(&correlation_id);
    }

    /// Returns a query's result, or else sends it if that is due. `connection` numbers the link's connections.
    pub fn poll(
        &mut self,
        correlation_id: u64,
        leader: Option<(&mut Peer<impl Connection>, u64)>,
        config: &Config,
        now_ns: i64,
    ) -> Option<Result<NodeState, RefusalReason>> {
        let barrier = self.pending.get_mut(&correlation_id)?;
        if barrier.result.is_some() {
            return self.pending.remove(&correlation_id)?.result;
        }
        let (peer, connection) = leader?;
        let is_new = barrier.sent.is_none_or(|(earlier, _)| earlier != connection);
        barrier.is_confirmed &= !is_new;
        if is_new || !barrier.is_confirmed && barrier.sent.is_some_and(|(_, sent_ns)| now_ns - sent_ns >= REPEAT_NS) {
            let symbol = (peer.handshake.schema_version >= STATE_SCHEMA_VERSION).then_some(&barrier.symbol);
            peer.connection.push_message(&requests::state_query(
                correlation_id,
                symbol,
                config,
                &peer.handshake.nonce?,
            ));
            peer.connection.flush();
            barrier.sent = Some((connection, now_ns));
        }
        None
    }

    /// Reads the refusal of a query. Returns false if the node is not the leader.
    #[cold]
    pub fn on_refusal(&mut self, correlation_id: u64, reason: RefusalReason) -> bool {
        match (self.pending.get_mut(&correlation_id), reason) {
            (_, RefusalReason::NotLeader) => return false,
            (None, _) | (_, RefusalReason::IntakeStopped) => {}
            (Some(barrier), RefusalReason::UnknownSession) => barrier.is_confirmed = true,
            (Some(barrier), _) => (barrier.result, self.changes) = (Some(Err(reason)), self.changes + 1),
        }
        true
    }

    /// Reads a frame that concerns no session. `connection` is the number of its connection.
    #[cold]
    pub fn on_frame(&mut self, frame: &[u8], connection: u64) {
        let (Some(header), buffer) = (MessageHeader::read(frame), ReadBuf::new(frame)) else { return };
        let seq = match (header.template, header.block_length) {
            (state_report_codec::SBE_TEMPLATE_ID, FIRST_REPORT_BLOCK_LENGTH..) => {
                let report = state_report_codec::StateReportDecoder::default();
                let report = report.wrap(buffer, MESSAGE_HEADER_BYTES, 0, SBE_SCHEMA_VERSION);
                if let Some(barrier) = self.pending.get_mut(&report.correlation_id()) {
                    let (seq, instrument, matches) = (report.seq(), report.instrument(), Some(report.count()));
                    let has_stamp = header.block_length >= state_report_codec::SBE_BLOCK_LENGTH && seq != 0;
                    let stamp = has_stamp.then(|| Some((report.epoch(), report.time()?))).flatten();
                    (barrier.result, self.changes) =
                        (Some(Ok(NodeState { seq, instrument, matches, stamp })), self.changes + 1);
                }
                return;
            }
            (heartbeat_codec::SBE_TEMPLATE_ID, heartbeat_codec::SBE_BLOCK_LENGTH..) => {
                heartbeat_codec::HeartbeatDecoder::default().wrap(buffer, MESSAGE_HEADER_BYTES, 0, 0).seq()
            }
            _ => match Leadership::read(frame) {
                Some(leadership) if leadership.leader == leadership.member => leadership.seq,
                _ => return,
            },
        };
        let is_confirmed =
            |it: &&mut Barrier| it.is_confirmed && it.sent.is_some_and(|(sent_on, _)| sent_on == connection);
        for barrier in self.pending.values_mut().filter(is_confirmed) {
            (barrier.result, self.changes) = (Some(Ok(NodeState { seq, ..NodeState::default() })), self.changes + 1);
        }
    }
}
