//! Test harness: an engine and the order entry state of each client, without a network or a session layer.

use engine::Engine;
use engine::command::{Command, Decimal, Instrument};
use engine::event::Event;
use engine::rows::EventRow;
use fix::session::OutboundMessage;
use fix::trading::commands::{encode_message, template};
use fix::trading::entry::CommandEncoder;
use fix::trading::execution::Version;
use fix::trading::orders::Orders;
use fix::trading::report::{Report, ReportGenerator};
use fix::wire::message::Parser;
use fix::wire::write::Body;
use gateways::instruments::Instruments;
use messages::set_numbers_codec;
use sequencer::replica::recipients::for_each_recipient;

/// The operator's session, which gets no reports.
pub const OPERATOR: u32 = 99;
pub const START_NS: i64 = 1_800_000_000_000_000_000;

/// A session event and the command that caused it.
pub type SessionEvent = (EventRow, Vec<u8>);

pub struct Client {
    pub version: Version,
    encoder: CommandEncoder,
    reporter: ReportGenerator,
    pub orders: Orders,
    pub events: Vec<SessionEvent>,
    /// The reports received so far, with `|` for SOH.
    pub reports: Vec<String>,
    next_in: u64,
}

pub struct OrderFixture {
    pub engine: Engine,
    pub instruments: Instruments,
    /// The client at index 0 has session 1.
    pub clients: Vec<Client>,
    seq: u64,
    events: Vec<Event>,
}

impl Client {
    fn new(version: Version, logic_version: u32) -> Self {
        let (mut encoder, reporter, orders) =
            (CommandEncoder::new(version), ReportGenerator::new(version), Orders::new(0));
        encoder.logic_version = logic_version;
        Self { version, encoder, reporter, orders, events: Vec::new(), reports: Vec::new(), next_in: 2 }
    }
}

impl OrderFixture {
    /// Creates a fixture with one client per version, and the instruments OAK (tick 0.01, lot 1) and ELM (tick 0.25,
    /// lot 10).
    pub fn new(versions: &[Version]) -> Self {
        Self::with_logic_version(versions, engine::LOGIC_VERSION)
    }

    /// Like [`Self::new`], with the engine at this logic version.
    pub fn with_logic_version(versions: &[Version], logic_version: u32) -> Self {
        let mut fixture = Self {
            engine: Engine::new(),
            instruments: Instruments::default(),
            clients: versions.iter().map(|version| Client::new(*version, logic_version)).collect(),
            seq: 0,
            events: Vec::new(),
        };
        fixture.engine.set_logic_version(logic_version);
        let size = |mantissa, exponent| Decimal { mantissa, exponent };
        for (id, name, tick_size, lot_size) in
            [(1, b"OAK", size(1, -2), size(1, 0)), (2, b"ELM", size(25, -2), size(1, 1))]
        {
            let mut symbol = [0; 16];
            symbol[..name.len()].copy_from_slice(name);
            let instrument = Instrument { id, symbol, tick_size, lot_size };
            fixture.instruments.define(instrument);
            fixture.run_operator_command(Command::DefineInstrument(instrument));
        }
        fixture
    }

    /// Moves the engine and the clients to the latest logic version.
    pub fn upgrade(&mut self) {
        assert!(self.engine.set_logic_version(engine::LOGIC_VERSION));
        self.clients.iter_mut().for_each(|client| client.encoder.logic_version = engine::LOGIC_VERSION);
    }

    /// Carries out a command of the operator.
    pub fn run_operator_command(&mut self, command: Command) {
        self.apply(OPERATOR, command);
    }

    /// Carries out a command that did not come over FIX.
    pub fn apply(&mut self, session: u32, command: Command) {
        self.next_seq();
        self.engine.apply(session, &command, &mut self.events);
        self.deliver(session, &[]);
    }

    /// Advances the clock.
    pub fn wait(&mut self, wait_ns: i64) {
        self.next_seq();
        self.engine.set_time(self.engine.time_ns() + wait_ns);
        self.engine.tick(&mut self.events);
        self.deliver(0, &[]);
    }

    /// Moves the clock of later commands forward.
    pub fn skip_to(&mut self, time_ns: i64) {
        self.seq = ((time_ns - START_NS) / 1_000_000) as u64;
    }

    /// Sends a client's messages without waiting for reports. Fields are separated by spaces, and `~` is a space in a
    /// value. Commands stay in flight until the end, or until a message must wait for them.
    pub fn send(&mut self, session: u32, messages: &[&str]) {
        for command in self.encode(session, messages) {
            self.execute(session, &command);
        }
    }

    /// Like [`Self::send`], but returns the commands that are still in flight.
    pub fn encode(&mut self, session: u32, messages: &[&str]) -> Vec<Vec<u8>> {
        let (mut parser, mut commands) = (Parser::default(), Vec::<Vec<u8>>::new());
        for message in messages {
            let bytes = format!("{}\x01", message.replace(' ', "\x01").replace('~', " ")).into_bytes();
            let message = parser.read(&bytes).expect("fields");
            let client = &self.clients[session as usize - 1];
            if client.encoder.must_wait(&message, &client.orders) {
                commands.drain(..).for_each(|command| self.execute(session, &command));
            }
            let client = &mut self.clients[session as usize - 1];
            client.next_in += 1;
            let mut send = |command: &[u8]| commands.push(command.to_vec());
            client.encoder.encode(&message, client.next_in, &client.orders, &self.instruments, &mut send);
        }
        commands
    }

    /// Pipelines messages from the first client. Returns the values of `tags` in each new report, joined by `|`.
    pub fn exchange(&mut self, messages: &[&str], tags: &[u32]) -> Vec<String> {
        let before = self.clients[0].reports.len();
        self.send(1, messages);
        let values = |report: &String| tags.iter().map(|tag| field(report, *tag)).collect::<Vec<_>>().join("|");
        self.clients[0].reports[before..].iter().map(values).collect()
    }

    /// Logs the first client on with a sequence reset.
    pub fn reset(&mut self) {
        let mut command = Vec::new();
        encode_message(
            &OutboundMessage { kind: b"A", route: &[], fields: b"141=Y\x01", resets_sequence: true },
            2,
            &mut command,
        );
        self.execute(1, &command);
    }

    /// Executes a command as the node does.
    pub fn execute(&mut self, session: u32, command: &[u8]) {
        self.next_seq();
        if template(command) == set_numbers_codec::SBE_TEMPLATE_ID {
            let template = set_numbers_codec::SBE_TEMPLATE_ID;
            self.events.push(Event::Administered(engine::event::Administered { template, id: session, session }));
        } else {
            self.engine.execute(session, command, &mut self.events);
        }
        self.deliver(session, command);
    }

    fn next_seq(&mut self) {
        self.seq += 1;
        self.engine.set_time(START_NS + self.seq as i64 * 1_000_000);
    }

    /// Delivers the pending events. Each party to a trade gets its own side.
    fn deliver(&mut self, sender: u32, command: &[u8]) {
        let events = std::mem::take(&mut self.events);
        for_each_recipient(&events, sender, |session, index, recipient| {
            let Some(client) = self.clients.get_mut(session as usize - 1) else { return };
            let row = EventRow::from_event(&events[index], 0, index as u32).for_recipient(recipient);
            let row = EventRow { seq: self.seq, time_ns: self.engine.time_ns(), ..row };
            client.events.push((row, if session == sender { command.to_vec() } else { Vec::new() }));
            let (event, command) = &client.events[client.events.len() - 1];
            let report = client.reporter.report(event, command, &mut client.orders, &self.instruments);
            client.reports.push(text(&report.expect("no data is missing")));
        });
    }

    /// Regenerates all reports of a session from its events, starting with empty state.
    pub fn replay_reports(&self, session: u32, secret: u64) -> Vec<String> {
        let client = &self.clients[session as usize - 1];
        let (mut orders, mut reporter) = (Orders::new(secret), ReportGenerator::new(client.version));
        let replay = |(event, command): &SessionEvent| {
            text(&reporter.report(event, command, &mut orders, &self.instruments).expect("no data is missing"))
        };
        client.events.iter().map(replay).collect()
    }
}

/// A report with `|` for SOH.
pub fn text(report: &Report) -> String {
    let mut bytes = [b"35=", report.kind, b"\x01"].concat();
    report.route().iter().for_each(|(tag, value)| Body::new(&mut bytes).field(*tag, value));
    String::from_utf8([&bytes, report.fields].concat()).expect("text").replace('\x01', "|")
}

/// Returns the value of a field of a report, or an empty string.
pub fn field(report: &str, tag: u32) -> &str {
    let start = format!("{tag}=");
    report.split('|').find_map(|field| field.strip_prefix(start.as_str())).unwrap_or_default()
}
