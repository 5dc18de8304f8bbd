//! The stream of a follower or a subscriber. It tracks the position up to which everything has arrived, and resumes
//! there on each connection, without gaps or duplicates.

use super::Output;
use super::batch::{Batch, Position};
use super::fetch::{Exchange, Heartbeat, Received, split_root};
use super::request::{Challenge, Request};
use crate::config::{MS_NS, SECOND_NS};
use engine::message;
use engine::rows::EventRow;
use messages::follow_content::FollowContent;
use messages::{ReadBuf, block_header_codec, event_record_codec};
use recorder::pieces::{ATTRIBUTION_MARK, COMMANDS_MARK};
use sequencer::event_log::selection::Selection;
use sequencer::log::block::SealedBlock;
use sequencer::log::frame::MESSAGE_HEADER_BYTES;
use std::collections::VecDeque;
use std::mem::offset_of;

/// The start of a subscriber's trailer.
pub const SUBSCRIBER_MARK: &[u8] = b"messages";
/// Recorders of earlier schema versions would ignore that trailer.
const SUBSCRIBER_SCHEMA_VERSION: u16 = 7;
/// Recorders of earlier schema versions would take a private request for a selective one.
const PRIVATE_SCHEMA_VERSION: u16 = 8;
/// A request must fit one datagram. With longer topics the recorder sends all messages, and the subscriber selects.
const TOPICS_BYTES_MAX: usize = 896;
/// The silence after which a follower and a subscriber change to another recorder. They get a heartbeat every second
/// and every 150 ms. Silence is the only sign of a failed member, because its recorder sends through its media driver.
const FOLLOWER_SILENCE_NS: i64 = 2 * SECOND_NS;
const SUBSCRIBER_SILENCE_NS: i64 = 600 * MS_NS;
/// The size from which a stream reads no further until the program has taken a batch, and the same in batches.
const READ_AHEAD_BYTES: usize = 1 << 20;
const BATCHES_MAX: usize = 64;
const ROW_BYTES: usize = size_of::<EventRow>();
/// The length of an instrument's row in a record.
const TERMS_BYTES: usize = 40;

/// The content of a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    /// The commands, in blocks.
    Commands,
    /// The events.
    Events {
        /// True if they come with their attribution.
        is_attributed: bool,
    },
    /// Events with their attribution and their messages.
    Messages(Subscriber),
}

/// The part of the log that a subscriber needs. It may get more.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Subscriber {
    /// The messages; `None` for all.
    pub selection: Option<Selection>,
    /// True if it also needs the other events, and the bus commands that [`Selection::omits`] keeps.
    pub with_events: bool,
    /// True if, of those events and commands, it needs only the ones of its user's services.
    pub is_private: bool,
    /// If not 0, the stream begins shortly before this time, in place of its start position.
    pub from_time_ns: i64,
}

impl Subscriber {
    fn trailer(&self, schema_version: u16) -> Vec<u8> {
        let topics = self.selection.iter().flat_map(|it| it.topics.iter().flatten().map(String::as_str));
        let (topics, recipient, is_private) = match Vec::from_iter(topics).join("\0") {
            topics if topics.len() > TOPICS_BYTES_MAX => (String::new(), 0, false),
            topics => (topics, self.selection.as_ref().map_or(0, |selection| selection.recipient), self.is_private),
        };
        let form = if is_private && schema_version >= PRIVATE_SCHEMA_VERSION { 2 } else { (!self.with_events).into() };
        [SUBSCRIBER_MARK, &self.from_time_ns.to_le_bytes(), &recipient.to_le_bytes(), &[form], topics.as_bytes()]
            .concat()
    }
}

/// The state of a stream.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StreamStatus {
    /// The journal's id; zeros until a recorder has named it.
    pub journal: [u8; 16],
    /// The end of the log, as a recorder has last reported it.
    pub end_seq: u64,
    /// The channel of the recorder that is in use, or being connected to.
    pub channel: String,
    /// The highest schema version of the recorders that were asked.
    pub schema_version: u16,
    /// True while that recorder serves the stream.
    pub is_served: bool,
    /// Set once the stream has all that the recorder's journal held when it connected: the seq that follows. A recorder
    /// does not confirm this while its member is cut off from the cluster.
    pub caught_up_seq: Option<u64>,
}

/// The parts of a record that have arrived. Attribution and commands begin with their checksums.
#[derive(Default)]
struct PartialRecord {
    attribution: Vec<u8>,
    commands: Vec<u8>,
    rows: Vec<u8>,
}

pub(crate) struct Stream {
    content: Content,
    position: Position,
    partial: PartialRecord,
    batches: VecDeque<Batch>,
    end_seq: u64,
    /// The end of the journal when this connection began.
    target_seq: Option<u64>,
    caught_up_seq: Option<u64>,
    schema_version: u16,
    /// True once a recorder has accepted the start position.
    pub is_open: bool,
    /// True until the program has learned that.
    pub reports_opening: bool,
    /// The reason for a lost connection, until the program has learned it.
    pub interruption: Option<String>,
    /// Time of the program's first call during the current outage.
    pub outage_start_ns: Option<i64>,
}

impl Stream {
    pub fn new(content: Content, position: Position) -> Self {
        Self {
            content,
            position,
            partial: PartialRecord::default(),
            batches: VecDeque::new(),
            end_seq: 0,
            target_seq: None,
            caught_up_seq: None,
            schema_version: 0,
            is_open: false,
            reports_opening: true,
            interruption: None,
            outage_start_ns: None,
        }
    }

    pub fn next_seq(&self) -> u64 {
        self.position.next_seq
    }

    pub fn status(&self, channel: String, is_served: bool) -> StreamStatus {
        let caught_up_seq = self.caught_up_seq.filter(|_| is_served);
        let (journal, end_seq, schema_version) = (self.position.journal, self.end_seq, self.schema_version);
        StreamStatus { journal, end_seq, channel, schema_version, is_served, caught_up_seq }
    }

    pub fn has_batches(&self) -> bool {
        !self.batches.is_empty()
    }

    pub fn has_output(&self) -> bool {
        self.has_batches() || self.is_open && self.reports_opening || self.interruption.is_some()
    }

    pub fn take_output(&mut self) -> Option<Output> {
        if self.is_open && std::mem::take(&mut self.reports_opening) {
            return Some(Output::Opened);
        }
        self.batches.pop_front().map(Output::Batch).or_else(|| self.interruption.take().map(Output::Interrupted))
    }

    fn on_block(&mut self, bytes: &[u8]) -> Received {
        let Ok(block) = SealedBlock::read(bytes) else { return Received::Invalid("has a damaged block") };
        let next_seq = block.first_seq + u64::from(block.count);
        if block.first_seq > self.position.next_seq {
            return Received::Invalid("skips a seq");
        }
        if next_seq <= self.position.next_seq {
            return Received::Data;
        }
        let Some(Ok(last)) = block.frames().last() else { return Received::Invalid("has a damaged block") };
        let (epoch, time_ns) = (last.epoch, Some(last.time_ns));
        self.position = Position { next_seq, next_index: 0, epoch, time_ns, ..self.position };
        if self.batches.is_empty() {
            self.batches.push_back(Batch { first_seq: block.first_seq, ..Batch::default() });
        }
        let batch = self.batches.back_mut().expect("there is a batch");
        batch.blocks.extend_from_slice(bytes);
        batch.end = self.position;
        Received::Data
    }

    /// Reads a piece of a record. Returns `None` if it is damaged.
    fn on_record(&mut self, root: &[u8], payload: &[u8]) -> Option<Received> {
        let (fields, crc_offset) = (event_record_codec::EventRecordDecoder::default(), root.len() - size_of::<u32>());
        let record = fields.wrap(ReadBuf::new(root), MESSAGE_HEADER_BYTES, 0, 0);
        let (rows, terms) = payload.split_at_checked(record.rows() as usize * ROW_BYTES)?;
        let has_length =
            record.row_bytes() as usize == ROW_BYTES && terms.len() == record.terms() as usize * TERMS_BYTES;
        if !has_length || crc32c::crc32c_append(crc32c::crc32c(&root[..crc_offset]), payload) != record.crc() {
            return None;
        }
        if record.rows_left() != 0 {
            self.partial.rows.extend_from_slice(rows);
            return Some(Received::Data);
        }
        let (attribution, commands) = (unsealed(&self.partial.attribution)?, unsealed(&self.partial.commands)?);
        if let Content::Messages(Subscriber { from_time_ns, .. }) = &mut self.content
            && std::mem::take(from_time_ns) != 0
        {
            self.position.next_seq = record.first_seq();
        }
        let start = self.position;
        if record.first_seq() > start.next_seq {
            return Some(Received::Invalid("skips a seq"));
        }
        if record.next_seq() > start.next_seq {
            let (next_seq, epoch, time_ns) = (record.next_seq(), record.epoch(), Some(record.time()));
            self.position = Position { next_seq, next_index: 0, epoch, time_ns, ..start };
            if self.batches.back().is_none_or(|batch| batch.end.epoch != epoch) {
                self.batches.push_back(Batch::default());
            }
            let batch = self.batches.back_mut()?;
            batch.rows.extend_from_slice(rows_from(&self.partial.rows, &start));
            batch.rows.extend_from_slice(rows_from(rows, &start));
            batch.terms.extend_from_slice(terms);
            batch.attribution.extend_from_slice(attribution);
            batch.commands.extend_from_slice(commands);
            batch.end = self.position;
        }
        self.partial.attribution.clear();
        self.partial.commands.clear();
        self.partial.rows = Vec::new();
        Some(Received::Data)
    }
}

impl Exchange for Stream {
    fn request(&mut self, challenge: &Challenge) -> Option<Vec<u8>> {
        let (content, trailer) = match &self.content {
            Content::Commands => (FollowContent::Order, Vec::new()),
            Content::Events { is_attributed: false } => (FollowContent::Events, Vec::new()),
            Content::Events { is_attributed: true } => (FollowContent::Events, ATTRIBUTION_MARK.into()),
            Content::Messages(_) if challenge.schema_version < SUBSCRIBER_SCHEMA_VERSION => return None,
            Content::Messages(subscriber) => (FollowContent::Events, subscriber.trailer(challenge.schema_version)),
        };
        let Position { journal, next_seq, next_index, epoch, time_ns } = self.position;
        let request = Request::encode(|buffer, proof| {
            message!(follow_request_codec::FollowRequestEncoder, buffer, |request| {
                request.from_seq(next_seq).from_index(next_index).epoch(epoch).time_opt(time_ns).cluster(&journal);
                request.content(content).user(&challenge.config.user).proof(proof)
            })
        });
        (self.partial, self.target_seq, self.caught_up_seq) = Default::default();
        self.schema_version = self.schema_version.max(challenge.schema_version);
        Some([request.signed(challenge), trailer].concat())
    }

    fn on_heartbeat(&mut self, Heartbeat { next_seq, end_seq, journal }: Heartbeat) -> Received {
        (self.is_open, self.position.journal, self.end_seq) = (true, journal, end_seq);
        if next_seq > *self.target_seq.get_or_insert(end_seq) {
            self.caught_up_seq.get_or_insert(self.position.next_seq);
        }
        if end_seq < self.position.next_seq { Received::Data } else { Received::Progress }
    }

    fn on_message(&mut self, message: &[u8]) -> Received {
        let received = if let Some(piece) = message.strip_prefix(ATTRIBUTION_MARK) {
            self.partial.attribution.extend_from_slice(piece);
            Received::Data
        } else if let Some(piece) = message.strip_prefix(COMMANDS_MARK) {
            self.partial.commands.extend_from_slice(piece);
            Received::Data
        } else {
            let Some((header, root, payload)) = split_root(message) else { return Received::Invalid("is truncated") };
            match (header.template, header.block_length, self.content == Content::Commands) {
                (block_header_codec::SBE_TEMPLATE_ID, _, true) => self.on_block(message),
                (event_record_codec::SBE_TEMPLATE_ID, event_record_codec::SBE_BLOCK_LENGTH, false) => {
                    self.on_record(root, payload).unwrap_or(Received::Invalid("has a damaged record"))
                }
                _ => Received::Nothing,
            }
        };
        self.is_open |= self.has_batches();
        received
    }

    fn is_full(&self) -> bool {
        self.batches.len() >= BATCHES_MAX
            || self.batches.iter().map(Batch::size_bytes).sum::<usize>() >= READ_AHEAD_BYTES
    }

    fn stream_silence_ns(&self) -> Option<i64> {
        Some(if matches!(self.content, Content::Messages(_)) { SUBSCRIBER_SILENCE_NS } else { FOLLOWER_SILENCE_NS })
    }
}

/// Returns the bytes after a checksum, or `None` if it does not match. Nothing has no checksum.
fn unsealed(sealed: &[u8]) -> Option<&[u8]> {
    match sealed.split_first_chunk() {
        Some((crc, data)) => (u32::from_le_bytes(*crc) == crc32c::crc32c(data)).then_some(data),
        None => sealed.is_empty().then_some(sealed),
    }
}

/// Returns the rows at or after a position.
fn rows_from<'a>(rows: &'a [u8], start: &Position) -> &'a [u8] {
    let is_earlier = |row: &[u8; ROW_BYTES]| {
        let seq = row[offset_of!(EventRow, seq)..].first_chunk().copied().map(u64::from_le_bytes);
        let index = row[offset_of!(EventRow, index)..].first_chunk().copied().map(u32::from_le_bytes);
        seq.zip(index) < Some((start.next_seq, start.next_index))
    };
    &rows[rows.as_chunks().0.partition_point(is_earlier) * ROW_BYTES..]
}
