//! A node with an in-memory log and one client session.

use engine::command::{Command, NewOrder, OrdType, Side, TimeInForce};
use engine::event::Event;
use engine::message;
use engine::rows::EventRow;
use fix::client::{Client, NodeLogon, Query, RecordedEvents, SessionState};
use fix::session::resend::SentMessage;
use fix::trading::execution::Version;
use fix::trading::report::ReportGenerator;
use gateways::instruments::Instruments;
use messages::durability::Durability;
use messages::outcome_codec;
use recorder::gateway_state::GatewayState;
use sequencer::ingress::intake::{Attached, Claim, Verdict};
use sequencer::limits::COMMAND_BODY_BYTES_MAX;
use sequencer::log::frame::{COMMAND_HEADER_BYTES, CommandFields, CommandFrame, SequencedFrame, write_command_header};
use sequencer::replica::Replica;
use sequencer::replica::recipients::for_each_recipient;
use sequencer::sequencer::{KeyLimits, Sequencer, SequencerConfig};
use sequencer::session::gateway_numbers::GatewayNumbers;
use sequencer::session::table::Session;
use std::collections::VecDeque;

pub const START_NS: i64 = 1_800_000_000_000_000_000;

const CONNECTION: u32 = 1;
/// Time between two commands.
const STEP_NS: i64 = 1_000;
/// Bits of `EventFlags`.
const LAST: u8 = 1;
const REPEATED: u8 = 2;

/// The log from which each conversation starts: two sessions, the operator's and the client's, and three instruments.
struct InitialLog {
    blocks: Vec<Vec<u8>>,
    operator: Attached,
    client: Attached,
}

thread_local! {
    static INITIAL_LOG: InitialLog = InitialLog::new();
}

impl InitialLog {
    fn new() -> Self {
        let (durability, logic_version) = (Durability::Fsync, engine::LOGIC_VERSION);
        let config = SequencerConfig {
            durability,
            tick_interval_ns: 1_000_000_000,
            session_expiry_ns: 0,
            key_limits: KeyLimits::DEFAULT,
            logic_version,
        };
        let mut sequencer = Sequencer::new(config, Replica::default(), START_NS);
        let mut log_on = || sequencer.open_session(Claim::default(), CONNECTION).expect("a new session");
        let (operator, client) = (log_on(), log_on());
        for (id, symbol) in [(1, b"OAK"), (2, b"ELM"), (3, b"ASH")] {
            let frame = frame(operator, id.into(), &instrument(id, symbol));
            assert_eq!(sequencer.on_command(CONNECTION, &frame).expect("a frame").verdict, Verdict::Stamp);
        }
        let mut blocks = Vec::new();
        while let Some((index, block)) = sequencer.next_block() {
            blocks.push(block.to_vec());
            sequencer.persisted(index);
        }
        Self { blocks, operator, client }
    }
}

/// Encodes a command frame.
fn frame(logon: Attached, number: u64, body: &[u8]) -> Vec<u8> {
    let mut frame = [&[0; COMMAND_HEADER_BYTES], body].concat();
    let (session, session_epoch) = (logon.session, logon.epoch);
    let fields = CommandFields { number, acked_through: number - 1, session, session_epoch };
    write_command_header(&mut frame, &fields, body.len());
    frame
}

pub struct Node {
    replica: Replica,
    operator: Attached,
    client: Attached,
    /// The events of the client's session, and its commands in the recorder's format.
    events: Vec<EventRow>,
    commands: Vec<u8>,
    /// Events in flight to the gateway.
    in_flight: VecDeque<EventRow>,
    /// All instruments. `instruments` is the gateway's view, which lacks some until the gateway queries them.
    defined: Instruments,
    pub instruments: Instruments,
    pub now_ns: i64,
    /// Number of the session's oldest events that the recorder has deleted.
    deleted: usize,
    /// Distance between the recorder's checkpoints.
    pub checkpoint_events: u64,
    /// Number of events that the gateway has read from the recorder.
    pub events_read: usize,
}

impl Node {
    /// Creates a node from the initial log. The gateway knows all instruments but the last.
    pub fn new() -> Self {
        let (mut replica, mut defined, mut instruments) =
            (Replica::default(), Instruments::default(), Instruments::default());
        let (operator, client) = INITIAL_LOG.with(|initial| {
            for block in &initial.blocks {
                let on_frame = |_: &SequencedFrame, _, replica: &Replica| {
                    if let [Event::InstrumentDefined(event)] = replica.events() {
                        defined.all().for_each(|earlier| instruments.define(*earlier));
                        defined.define(event.instrument);
                    }
                };
                replica.apply_block(block, on_frame).expect("the next block");
            }
            (initial.operator, initial.client)
        });
        let (events, commands) = (Vec::new(), Vec::new());
        Self {
            replica,
            operator,
            client,
            events,
            commands,
            in_flight: VecDeque::new(),
            defined,
            instruments,
            now_ns: START_NS,
            deleted: 0,
            checkpoint_events: 1_000,
            events_read: 0,
        }
    }

    fn session(&self) -> &Session {
        self.replica.sessions().get(self.client.session).expect("the session exists")
    }

    /// Returns the client's next sequence number according to the log.
    pub fn next_in(&self) -> u64 {
        self.session().numbers.next_in
    }

    /// Returns the node's response to a logon of the session.
    pub fn open(&mut self) -> NodeLogon {
        self.in_flight.clear();
        let Session { next_number, event_count, numbers, .. } = self.session();
        let GatewayNumbers { next_in, counts_from, is_stale } = *numbers;
        let (session, next_command, next_event) = (self.client.session, *next_number, event_count + 1);
        NodeLogon { session, next_command, next_event, next_in, sequence_start: counts_from, is_stale, epoch: 1 }
    }

    /// Performs the next step that the client waits for. Returns false if there is none.
    pub fn serve(&mut self, client: &mut Client, commands: &mut Vec<Box<[u8]>>) -> bool {
        if let Some(query) = client.take_query() {
            self.run_query(client, query);
        } else if let Some(event) = client.is_caught_up().then(|| self.in_flight.pop_front()).flatten() {
            client.on_event(&event);
        } else {
            return self.execute_next(client, commands);
        }
        true
    }

    /// Executes the client's next command, if there is one.
    fn execute_next(&mut self, client: &mut Client, commands: &mut Vec<Box<[u8]>>) -> bool {
        let Some(command) = client.command() else { return false };
        assert!(command.len() <= COMMAND_BODY_BYTES_MAX, "a command of {} bytes is too long", command.len());
        self.execute(command);
        commands.push(command.into());
        client.command_sent();
        true
    }

    /// Executes all pending commands and then drops the node connection. Events in flight are lost, and the resent
    /// commands are acknowledged by their outcomes.
    pub fn lose_link(&mut self, client: &mut Client, commands: &mut Vec<Box<[u8]>>) {
        while self.execute_next(client, commands) {}
        self.in_flight.retain(|event| event.flags & LAST != 0);
        self.in_flight.iter_mut().for_each(|event| {
            let (kind, flags) = (outcome_codec::SBE_TEMPLATE_ID as u8, LAST | REPEATED);
            *event = EventRow { kind, flags, number: event.number, session: event.session, ..EventRow::default() };
        });
        client.on_missed_events(self.events.len() as u64);
    }

    fn run_query(&mut self, client: &mut Client, query: Query) {
        match query {
            Query::Events { first, .. } if first <= self.deleted as u64 => {
                client.on_events_gone(first).expect("a checkpoint is requested");
            }
            Query::Events { first, last } => {
                self.events_read += (last + 1 - first) as usize;
                client.on_recorded_events(self.recorded(first, last));
            }
            Query::Checkpoint { event } => {
                let last = (event - event % self.checkpoint_events).max(self.deleted as u64);
                let state = SessionState::read(&self.checkpoint(last), 2).expect("a checkpoint");
                client.on_checkpoint(event, state, self.now_ns).expect("the connection continues");
            }
            Query::Instruments => {
                self.defined.all().for_each(|instrument| self.instruments.define(*instrument));
                client.on_instruments();
            }
        }
    }

    /// Returns a range of the session's events.
    pub fn recorded(&self, first: u64, last: u64) -> RecordedEvents {
        RecordedEvents::new(first, 1, self.events[first as usize - 1..last as usize].to_vec(), self.commands.clone())
    }

    /// Returns the number of the session's last event.
    pub fn last_event(&self) -> u64 {
        self.events.len() as u64
    }

    /// Returns the session's checkpoint after this event.
    pub fn checkpoint(&self, last: u64) -> Vec<u8> {
        let (mut state, mut events, mut checkpoint) = (SessionState::new(3), self.recorded(1, last), Vec::new());
        while let Some(recorded) = events.peek() {
            state.skip(recorded.event, recorded.command);
            events.advance();
        }
        state.write(&mut checkpoint);
        checkpoint
    }

    /// Checks that a session which starts from its checkpoint after `last` sends the same messages as one that starts
    /// from its first event, and ends in the same state.
    pub fn check_checkpoint(&self, last: u64, version: Version) {
        let play = |mut state: SessionState| {
            let (mut reporter, mut messages, mut end) = (ReportGenerator::new(version), Vec::new(), Vec::new());
            let mut events = self.recorded(state.next_event(), self.last_event());
            while let Some(recorded) = events.peek() {
                let keep = |sent: &SentMessage| messages.extend((recorded.number > last).then(|| format!("{sent:?}")));
                state.apply(recorded.event, recorded.command, &mut reporter, &self.defined, keep).expect("a message");
                events.advance();
            }
            state.write(&mut end);
            (messages, end)
        };
        let resumed = SessionState::read(&self.checkpoint(last), 4).expect("a checkpoint");
        assert_eq!(play(resumed), play(SessionState::new(5)), "from the checkpoint after event {last}");
    }

    /// Makes the recorder delete all events so far.
    #[allow(dead_code)] // unused in the fuzz test
    pub fn truncate(&mut self) {
        self.deleted = self.events.len();
    }

    /// Busts a trade as the operator.
    #[allow(dead_code)]
    pub fn bust(&mut self, trade_id: u64) {
        let mut buffer = [0; 64];
        let length = message!(bust_trade_codec::BustTradeEncoder, buffer, |bust| bust.trade_id(trade_id));
        self.apply(self.operator, &buffer[..length]);
    }

    /// Sells one lot of OAK at any price, as the operator.
    #[allow(dead_code)] // the fuzz test has one trader
    pub fn sell_as_operator(&mut self) {
        let (side, ord_type, time_in_force) = (Side::Sell, OrdType::Limit, TimeInForce::ImmediateOrCancel);
        let (cl_ord_id, price) = (1, Some(1));
        let order =
            NewOrder { cl_ord_id, price, quantity: 1, instrument: 1, account: 0, side, ord_type, time_in_force };
        let mut buffer = [0; engine::limits::COMMAND_BODY_BYTES_MAX];
        let length = engine::encode_order_command(&Command::New(order), &mut buffer);
        self.apply(self.operator, &buffer[..length]);
    }

    /// Puts a command of the client into the log.
    pub fn execute(&mut self, body: &[u8]) {
        let seq = self.apply(self.client, body);
        self.commands.extend([seq.to_le_bytes(), (body.len() as u64).to_le_bytes()].concat());
        self.commands.extend(body);
        self.commands.resize(self.commands.len().next_multiple_of(8), 0);
    }

    /// Executes a command, keeps the events for the client's session, and returns its seq.
    fn apply(&mut self, sender: Attached, body: &[u8]) -> u64 {
        self.now_ns += STEP_NS;
        let (client_session, position) = (self.client.session, self.replica.position());
        let next_number = self.replica.sessions().get(sender.session).expect("the session exists").next_number;
        let bytes = frame(sender, next_number, body);
        let command = CommandFrame::read(&bytes).expect("a frame");
        let (seq, time_ns, number) = (position.seq + 1, self.now_ns, command.number);
        let frame = SequencedFrame { seq, time_ns, epoch: position.epoch, command, length: bytes.len() };
        self.replica.apply(&frame).expect("the next frame");
        let (first, is_from_client) = (self.events.len(), sender.session == client_session);
        let number = if is_from_client { number } else { 0 };
        let (events, rows) = (self.replica.events(), &mut self.events);
        for_each_recipient(events, sender.session, |session, index, recipient| {
            if session == client_session {
                let row = EventRow::from_event(&events[index], number, index as u32).for_recipient(recipient);
                rows.push(EventRow { seq, time_ns, ..row });
            }
        });
        if is_from_client {
            rows.last_mut().expect("each command has an event").flags |= LAST;
        }
        self.in_flight.extend(&rows[first..]);
        seq
    }
}

fn instrument(id: u32, name: &[u8; 3]) -> Vec<u8> {
    let (mut buffer, mut symbol) = ([0; 64], [0; 16]);
    symbol[..name.len()].copy_from_slice(name);
    let length = message!(define_instrument_codec::DefineInstrumentEncoder, buffer, |define| {
        define.instrument(id).symbol(&symbol);
        let mut tick = define.tick_size_encoder();
        tick.mantissa(1).exponent(-2);
        let mut lot = tick.parent().expect("the message").lot_size_encoder();
        lot.mantissa(1).exponent(0);
        lot.parent().expect("the message")
    });
    buffer[..length].to_vec()
}
