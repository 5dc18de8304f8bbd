//! Tests of queries, histories and streams.

use super::*;
use client::reader::{Content, Freshness, NodeState, Output, Position, Read, ReadError, ReadId, Request, Variant};
use messages::{events_request_codec, follow_request_codec, funds_request_codec};

const FUNDS: u16 = funds_request_codec::SBE_TEMPLATE_ID;
const FIRST: Endpoint = Endpoint::Recorder(0);
const SECOND: Endpoint = Endpoint::Recorder(1);

/// Returns a message without the padding of a frame, and with a payload.
pub(super) fn message_with(write: impl FnOnce(&mut [u8]) -> usize, payload: &[u8]) -> Vec<u8> {
    let mut bytes = vec![0; 256];
    let length = write(&mut bytes);
    [&bytes[..length], payload].concat()
}

pub(super) fn send(wire: &SharedWire, messages: impl IntoIterator<Item = Vec<u8>>) {
    wire.borrow_mut().responses.extend(messages);
}

pub(super) fn chunk(payload: &[u8], bytes_left: u64) -> Vec<u8> {
    let crc = crc32c::crc32c(payload);
    message_with(
        |it| message!(funds_chunk_codec::FundsChunkEncoder, it, |it| it.bytes_left(bytes_left).crc(crc)),
        payload,
    )
}

pub(super) fn ended(reason: FollowEnd, seq: u64) -> Vec<u8> {
    message_with(|it| message!(follow_ended_codec::FollowEndedEncoder, it, |it| it.reason(reason).seq(seq)), &[])
}

pub(super) fn position(next_seq: u64, end_seq: u64) -> Vec<u8> {
    let write = |buffer: &mut [u8]| {
        message!(follow_position_codec::FollowPositionEncoder, buffer, |it| it.next_seq(next_seq).end_seq(end_seq))
    };
    message_with(write, &[])
}

/// Returns a piece of the record of `seqs`, with a row for each of these seqs and indexes.
fn record(seqs: std::ops::Range<u64>, events: &[(u64, u32)], rows_left: u32) -> Vec<u8> {
    let rows = Vec::from_iter(events.iter().flat_map(|(seq, index)| {
        let mut row = [0; size_of::<EventRow>()];
        row[..8].copy_from_slice(&seq.to_le_bytes());
        row[std::mem::offset_of!(EventRow, index)..][..4].copy_from_slice(&index.to_le_bytes());
        row
    }));
    let write = |buffer: &mut [u8]| {
        message!(event_record_codec::EventRecordEncoder, buffer, |it| {
            it.first_seq(seqs.start).next_seq(seqs.end).epoch(1).time(seqs.end as i64).rows(events.len() as u32);
            it.rows_left(rows_left).row_bytes(size_of::<EventRow>() as u32)
        })
    };
    let mut header = message_with(write, &[]);
    header.truncate(header.len() - 4);
    let crc = crc32c::crc32c_append(crc32c::crc32c(&header), &rows);
    [&header, &crc.to_le_bytes()[..], &rows].concat()
}

/// Responds to the last state query.
pub(super) fn report(node: &SharedWire, seq: u64) {
    let id = *requests(node, logon_codec::SBE_TEMPLATE_ID).last().expect("a state query");
    let report = |it: &mut [u8]| {
        message!(state_report_codec::StateReportEncoder, it, |it| it.correlation_id(id).seq(seq).epoch(1).time(7))
    };
    send(node, [encoded(64, report)]);
}

pub(super) fn last_request(wire: &SharedWire) -> Vec<u8> {
    wire.borrow().requests.last().expect("a request").clone()
}

fn variant(schema_version_min: u16) -> Variant {
    let message = message_with(|it| message!(funds_request_codec::FundsRequestEncoder, it, |it| it.session(1)), &[]);
    Variant { schema_version_min, request: Request::new(message, 20).unwrap(), trailer: Vec::new() }
}

fn query(schema_version_min: u16, freshness: Freshness) -> Read {
    Read::query("the test".into(), vec![variant(schema_version_min)], freshness, 10 * SECOND_NS)
}

fn stream(next_seq: u64, next_index: u32) -> Read {
    let start = Position { next_seq, next_index, ..Position::default() };
    Read::stream(Content::Events { is_attributed: false }, start, 10 * SECOND_NS)
}

impl Script {
    fn reader(recorders: usize) -> Self {
        Self::new(Config { recorders, is_shared: true, connects_on_demand: true, ..Config::default() })
    }

    fn start(&mut self, read: Read) -> ReadId {
        let id = self.link.start_read(read, self.now_ns).unwrap();
        self.run(1);
        id
    }

    pub(super) fn output(&mut self, id: ReadId) -> Result<Option<Output>, ReadError> {
        self.link.poll_read(id, self.now_ns);
        self.link.take_read(id)
    }

    fn payload(&mut self, id: ReadId) -> Option<Vec<u8>> {
        self.output(id).unwrap().map(|it| if let Output::Response(it) = it { it.payload } else { panic!("{it:?}") })
    }

    /// Returns the seq and the index of each event that a stream has now.
    fn events(&mut self, id: ReadId) -> Vec<(u64, u32)> {
        let mut events = Vec::new();
        while let Some(output) = self.output(id).unwrap() {
            let Output::Batch(batch) = output else { continue };
            events.extend(batch.rows.as_chunks().0.iter().map(EventRow::from_le_bytes).map(|row| (row.seq, row.index)));
        }
        events
    }

    /// Like `accept`, for a server of an earlier schema version.
    pub(super) fn accept_as(&mut self, endpoint: Endpoint, schema_version: u16) -> SharedWire {
        let wire = Rc::clone(self.wires(endpoint).next_back().expect("a connection"));
        challenge(&wire, *requests(&wire, connect_codec::SBE_TEMPLATE_ID).last().expect("a connect"), None);
        wire.borrow_mut().responses.back_mut().unwrap()[6..8].copy_from_slice(&schema_version.to_le_bytes());
        self.run(1);
        wire
    }

    /// Runs a query to its end over a new connection, which becomes idle.
    fn serve_query(&mut self, endpoint: Endpoint) -> SharedWire {
        let id = self.start(query(0, Freshness::Recorded));
        let wire = self.accept(endpoint, None);
        send(&wire, [chunk(b"a", 0), ended(FollowEnd::Complete, 0)]);
        assert_eq!(self.payload(id).unwrap(), b"a");
        wire
    }
}

#[test]
fn a_query_begins_again_at_the_next_recorder_and_later_ones_go_there_at_once() {
    let mut script = Script::reader(2);
    let id = script.start(query(0, Freshness::Recorded));
    let first = script.accept(FIRST, None);
    let mut damaged = chunk(b"rest", 0);
    *damaged.last_mut().unwrap() ^= 1;
    send(&first, [chunk(b"stale", 4), damaged]);
    script.run(60);
    let second = script.accept(SECOND, None);
    send(&second, [chunk(b"wh", 3), chunk(b"ole", 0), ended(FollowEnd::Complete, 0)]);
    assert_eq!(script.payload(id).unwrap(), b"whole");
    script.start(query(0, Freshness::Recorded));
    assert_eq!((requests(&second, FUNDS).len(), script.link.transport.opened.len()), (2, 2));
}

#[test]
fn a_reused_connection_to_a_restarted_recorder_is_replaced_before_the_usual_silence() {
    let mut script = Script::reader(1);
    let old = script.serve_query(FIRST);
    let id = script.start(query(0, Freshness::Recorded));
    script.run(1_400);
    assert!(old.borrow().is_closed);
    send(&script.accept(FIRST, None), [chunk(b"b", 0), ended(FollowEnd::Complete, 0)]);
    assert_eq!(script.payload(id).unwrap(), b"b");
}

#[test]
fn a_query_that_cannot_connect_in_time_takes_a_connection_that_has_become_idle() {
    let mut script = Script::reader(2);
    let open = script.serve_query(FIRST);
    let [busy, late] = [0; 2].map(|_| script.start(query(0, Freshness::Recorded)));
    script.wires(FIRST).next_back().unwrap().borrow_mut().is_abandoned = true;
    script.run(600);
    assert_eq!(script.wires(SECOND).count(), 1);
    send(&open, [chunk(b"b", 0), ended(FollowEnd::Complete, 0)]);
    assert_eq!(script.payload(busy).unwrap(), b"b");
    script.run(1);
    send(&open, [chunk(b"c", 0), ended(FollowEnd::Complete, 0)]);
    assert_eq!((script.payload(late).unwrap(), script.wires(SECOND).count()), (b"c".to_vec(), 0));
}

#[test]
fn a_link_limits_its_concurrent_queries_and_serves_the_others_in_turn() {
    let mut script = Script::reader(1);
    let ids = [0; 40].map(|_| script.start(query(0, Freshness::Recorded)));
    assert_eq!(script.wires(FIRST).count(), 16);
    let wire = script.accept(FIRST, None);
    for id in &ids[15..] {
        send(&wire, [chunk(b"a", 0), ended(FollowEnd::Complete, 0)]);
        assert_eq!(script.payload(*id).unwrap(), b"a");
        script.run(1);
    }
    assert_eq!(script.link.transport.opened.len(), 16);
}

#[test]
fn a_default_recorder_that_has_subscribed_is_waited_for_until_it_is_gone() {
    let mut script = Script::new(Config { recorders: 1, uses_default_recorder: true, ..Config::default() });
    let id = script.start(query(0, Freshness::Recorded));
    script.run(4_000);
    assert_eq!(script.output(id), Ok(None));
    script.wires(FIRST).next().unwrap().borrow_mut().is_abandoned = true;
    assert!(matches!(script.output(id), Err(ReadError::NoRecorder(_))));
}

#[test]
fn a_recorder_that_is_too_old_is_refused_once_the_others_have_been_asked() {
    let mut script = Script::reader(2);
    let id = script.start(query(8, Freshness::Recorded));
    for endpoint in [FIRST, SECOND, FIRST] {
        assert_eq!(script.output(id), Ok(None));
        assert_eq!(requests(&script.accept_as(endpoint, 7), FUNDS), []);
        script.run(260);
    }
    assert!(matches!(script.output(id), Err(ReadError::Refused { reason: FollowEnd::UnsupportedVersion, .. })));
}

#[test]
fn a_fresh_query_names_the_nodes_seq_and_the_link_leaves_the_node_afterwards() {
    let mut script = Script::reader(1);
    script.run(100);
    assert_eq!(script.link.transport.opened.len(), 0);
    script.start(query(0, Freshness::Node));
    let node = script.accept(NODE, None);
    assert_eq!(script.wires(FIRST).count(), 0);
    report(&node, 77);
    script.run(2);
    let trailer = [&b"reflects"[..], &77_u64.to_le_bytes()].concat();
    assert!(last_request(&script.accept(FIRST, None)).windows(16).any(|bytes| bytes == trailer));
    script.run(3_100);
    assert!(node.borrow().is_closed);
}

#[test]
fn an_older_venue_confirms_its_seq_by_a_refusal_and_its_stale_recorder_is_left() {
    let mut script = Script::reader(2);
    let id = script.start(query(0, Freshness::Node));
    let node = script.accept_as(NODE, 6);
    let beat = |seq| encoded(64, |it| message!(heartbeat_codec::HeartbeatEncoder, it, |it| it.seq(seq)));
    let number = requests(&node, logon_codec::SBE_TEMPLATE_ID)[0];
    let refusal = encoded(64, |buffer| {
        message!(refused_codec::RefusedEncoder, buffer, |it| it.number(number).reason(RefusalReason::UnknownSession))
    });
    send(&node, [beat(3), refusal, beat(9)]);
    script.run(2);
    for (endpoint, end_seq) in [(FIRST, 8), (SECOND, 9)] {
        let response = [position(0, end_seq), chunk(&[end_seq as u8], 0), ended(FollowEnd::Complete, 0)];
        send(&script.accept_as(endpoint, 6), response);
        script.run(60);
    }
    assert_eq!(script.payload(id).unwrap(), [9]);
}

#[test]
fn the_nodes_state_arrives_behind_any_number_of_unread_events() {
    let mut script = Script::new(Config::default());
    let node = script.accept(NODE, None);
    let slot = script.log_on(&node, 1, 0, None);
    send(&node, vec![cancelled(1, 0).repeat(1_000); 20]);
    let id = script.start(Read::state("the test".into(), [0; 16], SECOND_NS));
    report(&node, 5);
    let state = NodeState { seq: 5, instrument: 0, matches: Some(0), stamp: Some((1, 7)) };
    assert_eq!(script.output(id), Ok(Some(Output::State(state))));
    assert_eq!(script.poll(slot).unwrap().len(), 20_000);
}

#[test]
fn a_history_continues_at_the_next_recorder_and_refuses_other_rows() {
    let events = |first, row_bytes: usize| {
        let (row, crc) = (vec![0; row_bytes], crc32c::crc32c(&vec![0; row_bytes]));
        let write = |buffer: &mut [u8]| {
            message!(session_events_codec::SessionEventsEncoder, buffer, |it| {
                it.first_event(first).session(7).rows(1).row_bytes(row_bytes as u32).crc(crc).epoch(3)
            })
        };
        message_with(write, &row)
    };
    let mut script = Script::reader(2);
    let id = script.start(Read::history(7, 4, 6, SECOND_NS));
    send(&script.accept(FIRST, None), [events(4, size_of::<EventRow>()), events(6, size_of::<EventRow>())]);
    script.run(60);
    let second = script.accept(SECOND, None);
    assert_eq!(requests(&second, events_request_codec::SBE_TEMPLATE_ID).len(), 1);
    assert_eq!(last_request(&second)[16..24], 5_u64.to_le_bytes());
    send(&second, [events(5, 8)]);
    assert!(matches!(script.output(id), Ok(Some(Output::SessionEvents(batch))) if batch.epoch == 3));
    assert!(matches!(script.output(id), Err(ReadError::Refused { reason: FollowEnd::UnsupportedVersion, .. })));
}

#[test]
fn a_stream_resumes_after_its_last_whole_record_without_a_duplicate() {
    let mut script = Script::reader(2);
    let id = script.start(stream(2, 1));
    let first = script.accept(FIRST, None);
    send(&first, [position(2, 9), record(1..3, &[(1, 0), (2, 0), (2, 1)], 0), record(3..5, &[(3, 0)], 1)]);
    assert_eq!(script.events(id), [(2, 1)]);
    script.run(2_200);
    let second = script.accept(SECOND, None);
    assert_eq!(requests(&second, follow_request_codec::SBE_TEMPLATE_ID).len(), 1);
    assert_eq!(last_request(&second)[16..28], [&3_u64.to_le_bytes()[..], &[0; 4]].concat());
    send(&second, [record(2..4, &[(2, 1), (3, 0)], 1), record(2..4, &[(3, 1)], 0), record(5..6, &[(5, 0)], 0)]);
    assert_eq!(script.events(id), [(3, 0), (3, 1)]);
    assert!(second.borrow().is_closed, "it has skipped seq 4");
}

#[test]
fn a_stream_leaves_a_recorder_that_withholds_data_but_not_one_that_has_none() {
    let mut script = Script::reader(2);
    script.start(stream(5, 0));
    let wire = script.accept(FIRST, None);
    for (end_seq, is_left) in [(4, false), (5, true)] {
        for _ in 0..5 {
            send(&wire, [position(5, end_seq)]);
            script.run(1_000);
        }
        assert_eq!(wire.borrow().is_closed, is_left);
    }
}

/// Each timeout ends a read before it would leave the first recorder, or just after it has.
#[test]
fn a_read_with_a_short_timeout_reaches_the_next_recorder_when_it_is_repeated() {
    for (is_stream, timeout_ms) in [(true, 1_000), (true, 2_020), (false, 1_000), (false, 2_020)] {
        let mut script = Script::reader(2);
        let read = || match is_stream {
            true => Read::stream(Content::Commands, Position::default(), timeout_ms * MS_NS),
            false => Read::query("the test".into(), vec![variant(0)], Freshness::Recorded, timeout_ms * MS_NS),
        };
        let id = script.start(read());
        script.accept(FIRST, None);
        assert_eq!(script.output(id), Ok(None));
        script.run(timeout_ms + 1);
        assert!(script.output(id).is_err());
        script.start(read());
        assert_eq!((script.wires(FIRST).count(), script.wires(SECOND).count()), (0, 1), "{is_stream} {timeout_ms}");
    }
}

#[test]
fn a_streams_outage_is_timed_from_the_programs_first_call_and_it_can_continue_afterwards() {
    let mut script = Script::reader(1);
    let id = script.start(stream(1, 0));
    send(&script.accept(FIRST, None), [record(1..2, &[(1, 0)], 0), ended(FollowEnd::Stopping, 2)]);
    script.run(100_000);
    assert_eq!(script.events(id), [(1, 0)]);
    script.run(29_000);
    assert_eq!(script.output(id), Ok(None));
    script.run(2_000);
    assert!(matches!(script.output(id), Err(ReadError::Client(Error::Disconnected(_)))));
    assert_eq!(script.output(id), Ok(None));
    send(&script.accept(FIRST, None), [record(2..3, &[(2, 0)], 0)]);
    assert_eq!(script.events(id), [(2, 0)]);
}

#[test]
fn a_stream_that_is_not_read_stops_receiving_and_keeps_its_recorder() {
    let mut script = Script::reader(2);
    let id = script.start(stream(1, 0));
    let wire = script.accept(FIRST, None);
    send(&wire, (1..=100).map(|seq| record(seq..seq + 1, &Vec::from_iter((0..1_000).map(|index| (seq, index))), 0)));
    script.run(60_000);
    assert!(wire.borrow().responses.len() > 80 && !wire.borrow().is_closed);
    assert_eq!(script.events(id).len(), 100_000);
}

#[test]
fn a_stream_asks_the_members_for_their_recorders_at_intervals() {
    let (members, key) = (vec!["aeron:udp?endpoint=m1".into()], vec![1]);
    let config =
        Config { members, key, recorders: 1, learns_recorders: true, connects_on_demand: true, ..Config::default() };
    let config = Config { recorder_channels: vec!["aeron:udp?endpoint=r1".into()], ..config };
    let mut script = Script { link: Link::new(config, Wires::default()), now_ns: 0 };
    script.link.open(0);
    script.start(stream(1, 0));
    let (wire, mut asked_at) = (script.accept(FIRST, None), Vec::new());
    for second in 1..=305 {
        send(&wire, [position(1, 0)]);
        script.run(1_000);
        asked_at.extend(script.wires(NODE).next().map(|_| second));
    }
    assert_eq!(asked_at, [1, 2, 300, 301, 302]);
}
