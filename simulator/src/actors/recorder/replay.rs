//! A simulated recorder's handshake, and its response to a request for missed events.

use crate::actors::controls::body;
use crate::actors::session_log::{MissedEventsResult, SessionLog};
use crate::environment::transport::Socket;
use client::transport::Status;
use engine::message;
use engine::rows::EventRow;
use messages::follow_end::FollowEnd;
use messages::{ReadBuf, connect_codec, events_request_codec};
use sequencer::client::missed::Missed;
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};

/// Small, so that faults strike in the middle of a response.
const ROWS_PER_STEP: u64 = 16;

/// The handshake and the replay on one connection.
#[derive(Default)]
pub struct Replay {
    /// That of the first `Connect`. Like a real recorder, it ignores later ones.
    correlation_id: u64,
    /// The session, and the events that remain to be sent.
    request: Option<(u32, Missed)>,
}

impl Replay {
    /// Reads the client's requests, and sends the next messages. A lagging recorder has no `log`. Returns a request of
    /// any other kind.
    pub fn serve(&mut self, socket: &mut Socket, log: Option<&SessionLog>) -> Option<Vec<u8>> {
        while let Some(request) = socket.outbound.pop_front() {
            if !self.on_request(&request, socket) {
                return Some(request);
            }
        }
        let (session, missed) = self.request?;
        let response = match log.map_or(MissedEventsResult::Pending, |log| log.read(session, missed)) {
            MissedEventsResult::Pending => position(),
            MissedEventsResult::Lost(first) => self.end(FollowEnd::Rewound, first),
            MissedEventsResult::Events(rows) if rows.is_empty() => self.end(FollowEnd::Complete, 0),
            MissedEventsResult::Events(rows) => {
                let count = ROWS_PER_STEP.min(rows.len() as u64);
                self.request = Some((session, Missed { first: missed.first + count, epoch: 0, ..missed }));
                events(session, missed.first, &rows[..count as usize])
            }
        };
        socket.inbound.push_back(response);
        None
    }

    /// Returns false for a request of another kind.
    fn on_request(&mut self, request: &[u8], socket: &mut Socket) -> bool {
        let buffer = ReadBuf::new(request);
        match MessageHeader::read(request).map(|header| header.template) {
            Some(connect_codec::SBE_TEMPLATE_ID) if self.correlation_id != 0 => {}
            Some(connect_codec::SBE_TEMPLATE_ID) => {
                let fields = connect_codec::ConnectDecoder::default().wrap(buffer, MESSAGE_HEADER_BYTES, 0, 0);
                *self = Self { correlation_id: fields.correlation_id(), request: None };
                socket.status = Status::Connected;
                socket.inbound.push_back(body(|bytes| {
                    message!(challenge_codec::ChallengeEncoder, bytes, |it| it.correlation_id(self.correlation_id))
                }));
            }
            Some(events_request_codec::SBE_TEMPLATE_ID) => {
                let fields = events_request_codec::EventsRequestDecoder::default();
                let fields = fields.wrap(buffer, MESSAGE_HEADER_BYTES, 0, 0);
                let missed = Missed { first: fields.from_event(), last: fields.to_event(), epoch: fields.epoch() };
                self.request = Some((fields.session(), missed));
            }
            _ => return false,
        }
        true
    }

    /// Returns the end of a response.
    pub fn end(&mut self, reason: FollowEnd, event: u64) -> Vec<u8> {
        self.request = None;
        body(|bytes| {
            message!(follow_ended_codec::FollowEndedEncoder, bytes, |end| {
                end.correlation_id(self.correlation_id).seq(event).reason(reason)
            })
        })
    }
}

/// Returns a heartbeat that shows no progress.
fn position() -> Vec<u8> {
    body(|bytes| message!(follow_position_codec::FollowPositionEncoder, bytes, |it| it.next_seq(0).end_seq(0)))
}

fn events(session: u32, first_event: u64, rows: &[EventRow]) -> Vec<u8> {
    let payload = event_bytes(rows);
    let header = body(|bytes| {
        message!(session_events_codec::SessionEventsEncoder, bytes, |header| {
            header.first_event(first_event).session(session).rows(rows.len() as u32);
            header.row_bytes(size_of::<EventRow>() as u32).crc(crc32c::crc32c(&payload)).command_bytes(0)
        })
    });
    [header, payload].concat()
}

/// Returns rows as a recorder sends them: the inverse of [`EventRow::from_le_bytes`].
pub fn event_bytes(rows: &[EventRow]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(size_of_val(rows));
    macro_rules! write {
        ($($field:ident)+) => {
            for row in rows {
                $(bytes.extend(row.$field.to_le_bytes());)+
                bytes.extend(row.reserved);
            }
        };
    }
    write! {
        seq time_ns number order_id cl_ord_id orig_cl_ord_id price quantity leaves contra_order_id contra_cl_ord_id
        contra_leaves contra_session session index instrument account template kind side ord_type time_in_force reason
        liquidity priority_kept flags outcome
    }
    bytes
}
