//! Test harness that runs the production egress over in-memory outboxes.

use crate::harness::TestSequencer;
use messages::durability::Durability::Fsync;
use messages::logon_codec::LogonDecoder;
use messages::{ReadBuf, SBE_SCHEMA_VERSION, copy_to_codec, event_codec, session_opened_codec};
use sequencer::client::Logon;
use sequencer::egress::long_frame::{LongFrame, PendingEvent};
use sequencer::egress::{Egress, Outboxes, PendingLogon};
use sequencer::ingress::intake::{Attached, Claim, ConnectionId};
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader, aligned};
use sequencer::node::responses::{Connect, FlushState, ResponseStreams};
use sequencer::session::gateway_numbers::GatewayNumbers;
use sequencer::session::users::{User, UserName};
use std::rc::Rc;

/// Correlation id of every logon.
pub const CORRELATION_ID: u64 = 77;

const EVENT_HEADER_BYTES: usize = MESSAGE_HEADER_BYTES + event_codec::SBE_BLOCK_LENGTH as usize;

/// Records the frames sent to each connection, oldest first.
#[derive(Default)]
pub struct RecordingOutboxes {
    sent: Vec<(ConnectionId, Vec<u8>)>,
    /// Long frames whose events were queued. `dropped` holds those whose readers were cut off.
    pub long_frames: Vec<Rc<LongFrame>>,
    pub dropped: Vec<Rc<LongFrame>>,
    /// Response streams that were requested.
    pub connects: usize,
}

impl ResponseStreams for RecordingOutboxes {
    fn add(&mut self, _: ConnectionId, _: i64) {}
    fn connect(&mut self, _: ConnectionId, _: &Connect) -> bool {
        self.connects += 1;
        true
    }
    fn authenticate(&mut self, _: ConnectionId, _: &LogonDecoder, _: &[u8]) -> Option<User> {
        None
    }
    fn user(&self, _: UserName) -> Option<User> {
        None
    }
    fn flush(&mut self, _: &mut Vec<ConnectionId>) -> FlushState {
        FlushState::Sent
    }
    fn cut(&mut self, _: ConnectionId) {}
    fn remove(&mut self, _: ConnectionId) {}
}

impl Outboxes for RecordingOutboxes {
    fn push(&mut self, connection: ConnectionId, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) -> bool {
        let mut frame = vec![0; bytes_max];
        let length = write(&mut frame);
        frame.truncate(length);
        self.sent.push((connection, frame));
        connection != 0
    }

    fn push_event(&mut self, connection: ConnectionId, frame: &Rc<LongFrame>, event: PendingEvent) -> bool {
        if self.long_frames.last().is_none_or(|last| !Rc::ptr_eq(last, frame)) {
            self.long_frames.push(Rc::clone(frame));
        }
        self.push(connection, 256, |bytes| frame.write(event, bytes))
    }

    fn drop_events(&mut self, frame: &Rc<LongFrame>) {
        self.dropped.push(Rc::clone(frame));
    }

    fn push_to_all(&mut self, _: usize, _: impl Fn(&mut [u8]) -> usize) {}

    fn end_message(&mut self, _: ConnectionId) {}
}

/// An event as sent to one connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SentEvent {
    pub template: u16,
    pub session: u32,
    pub number: u64,
    pub index: u32,
    pub last: bool,
}

/// Shorthand for a [`SentEvent`].
pub fn sent(template: u16, session: u32, number: u64, index: u32, last: bool) -> SentEvent {
    SentEvent { template, session, number, index, last }
}

/// A test sequencer with its egress.
pub struct EgressHarness {
    pub node: TestSequencer,
    pub egress: Egress<RecordingOutboxes>,
}

impl EgressHarness {
    pub fn new(node: TestSequencer) -> Self {
        Self { node, egress: Egress::new(RecordingOutboxes::default(), Fsync) }
    }

    /// Stamps a logon and routes its events to `connection`.
    pub fn log_on(&mut self, claim: Claim, connection: ConnectionId) -> Attached {
        let attached = self.node.sequencer.open_session(claim, connection).expect("a logon");
        let Attached { session, epoch, .. } = attached;
        let logon = PendingLogon { session, epoch, connection, correlation_id: CORRELATION_ID, resend_from: None };
        if attached.is_moved {
            self.egress.expect_move(logon, self.node.sequencer.positions().stamped);
        } else {
            self.egress.expect_logon(logon);
        }
        attached
    }

    pub fn send(&mut self, connection: ConnectionId, frame: &[u8]) {
        self.node.sequencer.on_command(connection, frame).expect("a frame");
    }

    /// Closes a connection.
    pub fn disconnect(&mut self, connection: ConnectionId) {
        assert!(self.node.sequencer.disconnect(connection), "capacity to stamp it");
        self.egress.forget(connection);
    }

    /// Advances time, then commits, executes and delivers everything stamped. Returns the number of frames.
    pub fn run_for(&mut self, duration_ns: i64) -> usize {
        self.node.now_ns += duration_ns;
        self.node.sequencer.advance_time(self.node.now_ns).expect("a small step");
        let mut frames = 0;
        loop {
            let committed = self.node.commit();
            let count = self.node.sequencer.execute(usize::MAX, &mut self.egress).expect("frames that can be executed");
            while self.egress.complete_next_move(self.node.sequencer.replica()).is_some() {}
            frames += count;
            if !committed && count == 0 {
                return frames;
            }
        }
    }

    /// Takes the frames sent to a connection.
    pub fn frames(&mut self, connection: ConnectionId) -> Vec<Vec<u8>> {
        let (matching, others) =
            std::mem::take(&mut self.egress.connections.sent).into_iter().partition(|sent| sent.0 == connection);
        self.egress.connections.sent = others;
        let matching: Vec<(ConnectionId, Vec<u8>)> = matching;
        matching.into_iter().map(|sent| sent.1).collect()
    }

    /// Takes and decodes the events sent to a connection.
    pub fn events_sent(&mut self, connection: ConnectionId) -> Vec<SentEvent> {
        self.frames(connection).iter().filter_map(|frame| decode_event(frame)).collect()
    }
}

/// Decodes a logon response.
pub fn decode_logon(frame: &[u8]) -> Logon {
    let body = &frame[EVENT_HEADER_BYTES..];
    assert_eq!(MessageHeader::read(body).expect("a body").template, session_opened_codec::SBE_TEMPLATE_ID);
    let opened = session_opened_codec::SessionOpenedDecoder::default();
    let length = session_opened_codec::SBE_BLOCK_LENGTH;
    let opened = opened.wrap(ReadBuf::new(body), MESSAGE_HEADER_BYTES, length, SBE_SCHEMA_VERSION);
    Logon {
        session: opened.session(),
        epoch: opened.session_epoch(),
        next_number: opened.next_number(),
        window: u64::from(opened.window()),
        next_event: opened.next_event(),
        numbers: GatewayNumbers {
            next_in: opened.next_in(),
            counts_from: opened.counts_from(),
            is_stale: opened.numbers_stale() == messages::boolean::Boolean::True,
        },
        generation: opened.generation(),
        logic_version: opened.logic_version(),
        ..Logon::default()
    }
}

/// Splits a frame into its drop copy subscriber, if any, and the event.
pub fn split_copy(frame: &[u8]) -> (Option<u32>, &[u8]) {
    if MessageHeader::read(frame).is_none_or(|header| header.template != copy_to_codec::SBE_TEMPLATE_ID) {
        return (None, frame);
    }
    let fields = copy_to_codec::CopyToDecoder::default().wrap(ReadBuf::new(frame), MESSAGE_HEADER_BYTES, 0, 0);
    let length = aligned(MESSAGE_HEADER_BYTES + copy_to_codec::SBE_BLOCK_LENGTH as usize);
    (Some(fields.session()), &frame[length..])
}

fn decode_event(frame: &[u8]) -> Option<SentEvent> {
    let (_, frame) = split_copy(frame);
    if MessageHeader::read(frame)?.template != event_codec::SBE_TEMPLATE_ID {
        return None;
    }
    let event = event_codec::EventDecoder::default().wrap(ReadBuf::new(frame), MESSAGE_HEADER_BYTES, 0, 0);
    let template = MessageHeader::read(&frame[EVENT_HEADER_BYTES..])?.template;
    let (session, number, index, last) = (event.session(), event.number(), event.index(), event.flags().get_last());
    Some(SentEvent { template, session, number, index, last })
}
