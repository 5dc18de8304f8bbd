//! Order entry through the sequencer: the log keeps the client's sequence numbers and every message sent to it.

use crate::harness::text;
use engine::event::Event;
use engine::message;
use engine::rows::EventRow;
use fix::session::OutboundMessage;
use fix::trading::commands::encode_message;
use fix::trading::entry::CommandEncoder;
use fix::trading::execution::Version::Fix44;
use fix::trading::orders::Orders;
use fix::trading::report::ReportGenerator;
use fix::wire::message::Parser;
use gateways::instruments::Instruments;
use messages::durability::Durability;
use sequencer::ingress::intake::{Attached, Claim, Verdict};
use sequencer::log::frame::{COMMAND_HEADER_BYTES, CommandFields, SequencedFrame, write_command_header};
use sequencer::replica::recipients::for_each_recipient;
use sequencer::replica::{Applied, Replica};
use sequencer::sequencer::{FrameSink, KeyLimits, Sequencer, SequencerConfig};
use sequencer::session::drop_copies::DropCopies;

const CONNECTION: u32 = 1;
const START_NS: i64 = 1_800_000_000_000_000_000;

/// Generates the reports of one session from the log.
struct ReportLog {
    session: u32,
    instruments: Instruments,
    orders: Orders,
    reporter: ReportGenerator,
    reports: Vec<String>,
}

impl ReportLog {
    fn new(session: u32) -> Self {
        let (orders, reporter) = (Orders::new(0), ReportGenerator::new(Fix44));
        Self { session, instruments: Instruments::default(), orders, reporter, reports: Vec::new() }
    }

    fn on_frame(&mut self, frame: &SequencedFrame, events: &[Event]) {
        events.iter().for_each(|event| {
            if let Event::InstrumentDefined(defined) = event {
                self.instruments.define(defined.instrument);
            }
        });
        let sender = frame.command.sender();
        for_each_recipient(events, sender, |session, index, recipient| {
            if session == self.session {
                let row =
                    EventRow::from_event(&events[index], frame.command.number, index as u32).for_recipient(recipient);
                let row = EventRow { seq: frame.seq, time_ns: frame.time_ns, ..row };
                let command = if session == sender { frame.command.body } else { &[] };
                let report = self.reporter.report(&row, command, &mut self.orders, &self.instruments);
                self.reports.push(text(&report.expect("no data is missing")));
            }
        });
    }
}

impl FrameSink for ReportLog {
    fn applied(&mut self, frame: &SequencedFrame, _: Applied, events: &mut Vec<Event>, _: &DropCopies) {
        self.on_frame(frame, events);
    }
}

/// A node with a journal in memory.
struct Node {
    sequencer: Sequencer,
    log: Vec<Vec<u8>>,
    now_ns: i64,
    report_log: ReportLog,
}

impl Node {
    fn new() -> Self {
        let (durability, logic_version) = (Durability::Fsync, engine::LOGIC_VERSION);
        let config = SequencerConfig {
            durability,
            tick_interval_ns: 1_000_000_000,
            session_expiry_ns: 0,
            key_limits: KeyLimits::DEFAULT,
            logic_version,
        };
        let sequencer = Sequencer::new(config, Replica::default(), START_NS);
        Self { sequencer, log: Vec::new(), now_ns: START_NS, report_log: ReportLog::new(2) }
    }

    fn log_on(&mut self) -> Attached {
        let logon = self.sequencer.open_session(Claim::default(), CONNECTION).expect("a new session");
        self.settle();
        logon
    }

    fn send(&mut self, logon: Attached, number: u64, body: &[u8]) {
        let mut frame = [vec![0; COMMAND_HEADER_BYTES], body.to_vec()].concat();
        let (session, session_epoch) = (logon.session, logon.epoch);
        let fields = CommandFields { number, acked_through: 0, session, session_epoch };
        write_command_header(&mut frame, &fields, body.len());
        assert_eq!(self.sequencer.on_command(CONNECTION, &frame).expect("a frame").verdict, Verdict::Stamp);
        self.settle();
    }

    fn settle(&mut self) {
        self.now_ns += 10_000_000;
        self.sequencer.advance_time(self.now_ns).expect("a small step");
        while let Some((index, bytes)) = self.sequencer.next_block() {
            self.log.push(bytes.to_vec());
            self.sequencer.persisted(index);
            self.sequencer.execute(usize::MAX, &mut self.report_log).expect("frames that can be executed");
        }
    }
}

fn define_oak() -> Vec<u8> {
    let mut buffer = [0; 64];
    let length = message!(define_instrument_codec::DefineInstrumentEncoder, buffer, |define| {
        define.instrument(1).symbol(b"OAK\0\0\0\0\0\0\0\0\0\0\0\0\0");
        let mut tick = define.tick_size_encoder();
        tick.mantissa(1).exponent(-2);
        let mut lot = tick.parent().expect("the message").lot_size_encoder();
        lot.mantissa(1).exponent(0);
        lot.parent().expect("the message")
    });
    buffer[..length].to_vec()
}

#[test]
fn the_log_has_every_outbound_message_and_the_next_inbound_sequence_number() {
    let mut node = Node::new();
    let operator = node.log_on();
    node.send(operator, 1, &define_oak());
    let client = node.log_on();
    assert_eq!(client.session, node.report_log.session);
    let (mut command, mut number) = (Vec::new(), 0);
    let route: &[(i32, &[u8])] = &[(128, b"DESK")];
    let logon = OutboundMessage { kind: b"A", route, fields: b"98=0\x01108=30\x01", resets_sequence: true };
    encode_message(&logon, 2, &mut command);
    let (mut encoder, mut parser) = (CommandEncoder::new(Fix44), Parser::default());
    let mut commands = vec![command];
    for (message, next_in) in [
        "35=D 11=BUY-1 55=OAK 54=1 38=10 40=2 44=50.25",
        "35=D 11=BUY-1 55=OAK 54=1 38=10 40=2 44=50.255",
        "35=D 11=7 55=OAK 54=2 38=4 40=2 44=50 59=3",
        "35=H 11=BUY-1 55=OAK 54=1",
        "35=G 11=BUY-2 41=BUY-1 55=OAK 54=1 38=20 40=2 44=50",
        "35=F 11=OFF 41=BUY-2 55=OAK 54=1",
        "35=q 11=ALL 530=7",
    ]
    .iter()
    .zip(3..)
    {
        let bytes = format!("{}\x01", message.replace(' ', "\x01"));
        let message = parser.read(bytes.as_bytes()).expect("fields");
        let (orders, instruments) = (&node.report_log.orders, &node.report_log.instruments);
        encoder.encode(&message, next_in, orders, instruments, &mut |command| commands.push(command.to_vec()));
        for command in commands.drain(..) {
            number += 1;
            node.send(client, number, &command);
        }
        let session = node.sequencer.replica().sessions().get(client.session).expect("a session");
        assert_eq!((session.numbers.next_in, session.event_count), (next_in, node.report_log.reports.len() as u64));
        assert_eq!(session.numbers.counts_from, 1, "the logon has number 1");
    }
    let kinds: Vec<_> = node.report_log.reports.iter().map(|report| &report[..5]).collect();
    assert_eq!(kinds, ["35=A|", "35=8|", "35=8|", "35=8|", "35=8|", "35=8|", "35=8|", "35=8|", "35=8|", "35=r|"]);
    assert_eq!(node.report_log.reports[0], "35=A|128=DESK|98=0|108=30|");

    let (mut replica, mut report_log) = (Replica::default(), ReportLog::new(client.session));
    for block in &node.log {
        replica
            .apply_block(block, |frame, _, replica| report_log.on_frame(frame, replica.events()))
            .expect("the next block");
    }
    assert_eq!(report_log.reports, node.report_log.reports, "a replay regenerates every report");
}
