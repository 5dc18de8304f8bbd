//! A test acceptor in virtual time. It stores its outbound messages in memory, and echoes each application message.

use fix::session::dictionary::Dictionary;
use fix::session::resend::{Resender, SentMessage};
use fix::session::{NextSeqNums, OutboundMessage, Session, SessionHandler};
use fix::wire::frames::{ScanResult, find};
use fix::wire::message::Message;
use fix::wire::tags::Tag;
use fix::wire::write::{CompIds, Header, Writer};
use std::collections::VecDeque;
use std::rc::Rc;

const START_NS: i64 = 1_800_000_000_000_000_000;
/// Clock advance per tick.
const STEP_NS: i64 = 50_000_000;
/// Longer than any wait in a test.
const TIMEOUT_NS: i64 = 30_000_000_000;

/// The session's message store.
#[derive(Default)]
pub struct Log {
    next_in: u64,
    sent: Vec<StoredMessage>,
    /// Pending resends: first and last sequence number, and the number of messages stored when each was requested.
    resends: Vec<(usize, usize, usize)>,
    pub is_closed: bool,
    pub now_ns: i64,
    /// Number of messages already transmitted.
    transmitted: usize,
    /// Transmission is suspended.
    pub is_suspended: bool,
}

struct StoredMessage {
    kind: Vec<u8>,
    route: Vec<(Tag, Vec<u8>)>,
    fields: Vec<u8>,
    time_ns: i64,
}

impl Log {
    fn store(&mut self, kind: &[u8], route: &[(Tag, &[u8])], fields: &[u8]) {
        let route = route.iter().map(|(tag, value)| (*tag, value.to_vec())).collect();
        self.sent.push(StoredMessage { kind: kind.into(), route, fields: fields.into(), time_ns: self.now_ns });
    }

    /// Writes the untransmitted messages up to number `last`.
    fn send(&mut self, last: usize, comp_ids: &CompIds, writer: &mut Writer) {
        for (stored, number) in self.sent[..last].iter().zip(1..).skip(self.transmitted) {
            let StoredMessage { kind, fields, time_ns, .. } = stored;
            let header = Header { kind, number, sending_ns: *time_ns, original_ns: None, route: &stored.route() };
            writer.message(comp_ids, &header, |body| body.fields(fields));
        }
        self.transmitted = last;
    }
}

impl StoredMessage {
    fn route(&self) -> Vec<(Tag, &[u8])> {
        self.route.iter().map(|(tag, value)| (*tag, &value[..])).collect()
    }
}

impl SessionHandler for Log {
    fn send(&mut self, outbound: &OutboundMessage, next_in: u64) {
        self.next_in = next_in;
        if outbound.resets_sequence {
            self.sent.clear();
            self.resends.clear();
            self.transmitted = 0;
        }
        self.store(outbound.kind, outbound.route, outbound.fields);
    }

    fn command(&mut self, message: &Message, next_in: u64) {
        self.next_in = next_in;
        let header = [8, 9, 35, 34, 49, 52, 56, 43, 122, 10];
        let mut fields: Vec<_> = message.fields().filter(|(tag, _)| !header.contains(tag)).collect();
        fields.sort_by_key(|(tag, _)| *tag);
        let write = |(tag, value): &(Tag, &[u8])| [format!("{tag}=").as_bytes(), value, b"\x01"].concat();
        self.store(message.kind(), &[], &fields.iter().flat_map(write).collect::<Vec<_>>());
    }

    fn resend(&mut self, first: u64, last: u64) {
        let sent_count = self.sent.len();
        let last = if last == 0 { sent_count } else { sent_count.min(last as usize) };
        self.resends.push((first as usize, last, sent_count));
    }

    fn close(&mut self, _: &str) {
        self.is_closed = true;
    }
}

pub struct Connection {
    pub session: Session,
    /// The bytes of an incomplete message.
    partial: Vec<u8>,
    pub out: VecDeque<Vec<u8>>,
}

/// A venue with one session, to which a client connects.
pub struct Acceptor {
    comp_ids: CompIds,
    dictionary: Rc<Dictionary>,
    pub log: Log,
    pub connection: Option<Connection>,
    writer: Writer,
}

impl Acceptor {
    /// Creates an acceptor with the CompID `ISLD`.
    pub fn new(version: &str, client: &str, dictionary: Rc<Dictionary>) -> Self {
        let comp_ids = CompIds {
            version: version.as_bytes().into(),
            sender: b"ISLD".as_slice().into(),
            target: client.as_bytes().into(),
            ..CompIds::default()
        };
        let log = Log { now_ns: START_NS, next_in: 1, ..Log::default() };
        Self { comp_ids, dictionary, log, connection: None, writer: Writer::default() }
    }

    pub fn connect(&mut self) {
        self.log.is_closed = false;
        let next = NextSeqNums { from_client: self.log.next_in, from_venue: self.log.sent.len() as u64 + 1 };
        let session = Session::new(self.comp_ids.clone(), Rc::clone(&self.dictionary), next, self.log.now_ns);
        self.connection = Some(Connection { session, partial: Vec::new(), out: VecDeque::new() });
    }

    pub fn receive(&mut self, bytes: &[u8]) {
        let Some(Connection { session, partial, .. }) = &mut self.connection else { return };
        partial.extend(bytes);
        let mut consumed = 0;
        loop {
            consumed += match find(&partial[consumed..]) {
                ScanResult::Message(message) => {
                    session.receive(message, self.log.now_ns, &mut self.log);
                    message.len()
                }
                ScanResult::Garbled(length) => {
                    session.garbled(&partial[consumed..][..length], self.log.now_ns, &mut self.log);
                    length
                }
                ScanResult::Incomplete => break,
            };
        }
        partial.drain(..consumed);
        self.flush();
    }

    pub fn tick(&mut self) {
        self.log.now_ns += STEP_NS;
        if let Some(connection) = &mut self.connection {
            connection.session.tick(self.log.now_ns, &mut self.log);
            self.flush();
        }
    }

    fn flush(&mut self) {
        if self.log.is_suspended {
            return;
        }
        let Some(connection) = &mut self.connection else { return };
        self.writer.clear();
        for (first, last, before) in std::mem::take(&mut self.log.resends) {
            self.log.send(before, &self.comp_ids, &mut self.writer);
            let mut resender = Resender::default();
            for number in first..=last {
                let stored = &self.log.sent[number - 1];
                let StoredMessage { kind, fields, time_ns, .. } = stored;
                let sent =
                    SentMessage { number: number as u64, time_ns: *time_ns, kind, route: &stored.route(), fields };
                resender.write(&sent, &self.comp_ids, self.log.now_ns, &mut self.writer);
            }
            resender.end(&self.comp_ids, self.log.now_ns, &mut self.writer);
        }
        self.log.send(self.log.sent.len(), &self.comp_ids, &mut self.writer);
        let mut rest = self.writer.bytes();
        while let ScanResult::Message(message) = find(rest) {
            connection.session.on_sent(self.log.now_ns);
            connection.out.push_back(message.to_vec());
            rest = &rest[message.len()..];
        }
        assert!(rest.is_empty(), "all output is well framed");
        if self.log.is_closed && connection.out.is_empty() {
            self.connection = None;
        }
    }

    /// Returns the next message sent to the client, or None on a disconnect or a timeout.
    pub fn next(&mut self) -> Option<Vec<u8>> {
        let until_ns = self.log.now_ns + TIMEOUT_NS;
        while self.log.now_ns < until_ns {
            if let Some(message) = self.connection.as_mut()?.out.pop_front() {
                return Some(message);
            }
            if self.log.is_closed {
                self.connection = None;
                return None;
            }
            self.tick();
        }
        None
    }
}
