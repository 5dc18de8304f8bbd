//! A firm and the gateway that serves it. Messages are written with `|` for SOH.

use crate::node::Node;
use fix::client::{Client, Profile, SessionState};
use fix::session::dictionary::Dictionary;
use fix::trading::execution::Version;
use fix::wire::frames::{ScanResult, find};
use fix::wire::message::Parser;
use fix::wire::tags::Tag;
use fix::wire::write::{CompIds, Header, Writer};
use recorder::gateway_state::GatewayState;
use std::collections::BTreeMap;
use std::rc::Rc;

pub const SECOND_NS: i64 = 1_000_000_000;
/// Logon fields, with and without `ResetSeqNumFlag` (141).
pub const RESET: &str = "98=0|108=30|141=Y";
pub const RESUME: &str = "98=0|108=30";
const TICK_NS: i64 = 50_000_000;
const CYCLES_MAX: usize = 1_000_000;

/// A message from the gateway, by tag.
pub type Received = BTreeMap<Tag, String>;

/// The gateway to which the firm connects next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Gateway {
    Same,
    /// A gateway that has only the log.
    Restarted,
    /// A gateway that starts from the newest possible checkpoint.
    FromCheckpoint,
}

pub const GATEWAYS: [Gateway; 3] = [Gateway::Same, Gateway::Restarted, Gateway::FromCheckpoint];

pub struct Firm {
    pub profile: Profile,
    pub node: Node,
    pub client: Client,
    pub next_out: u64,
    /// Number of commands that the node still executes before it stalls.
    pub commands_left: usize,
    /// How far the firm's clock is ahead of the venue's.
    pub clock_ahead_ns: i64,
    /// The logic version that each connection is given.
    pub logic_version: u32,
    input: Vec<u8>,
    received: Vec<u8>,
}

fn comp_ids(sender: &str, target: &str) -> CompIds {
    let [version, sender, target] = ["FIX.4.4", sender, target].map(|text| text.as_bytes().into());
    CompIds { version, sender, target, ..CompIds::default() }
}

impl Firm {
    /// Creates a connected firm that is not logged on. `messages_per_s` is its throttle, or 0.
    pub fn new(messages_per_s: u32) -> Self {
        let dictionary = Rc::new(Dictionary::read(include_str!("../../dictionaries/fix44.txt")).expect("a dictionary"));
        let profile = Profile {
            comp_ids: comp_ids("VENUE", "FIRM"),
            version: Version::Fix44,
            dictionary,
            messages_per_s,
            market_port: 0,
            cancel_after_ns: 0,
            day_began_ns: 0,
            options: Default::default(),
        };
        let mut node = Node::new();
        let client = Client::new(&profile, node.open(), SessionState::new(0), node.now_ns);
        Self {
            profile,
            node,
            client,
            next_out: 1,
            commands_left: usize::MAX,
            clock_ahead_ns: 0,
            logic_version: engine::LOGIC_VERSION,
            input: Vec::new(),
            received: Vec::new(),
        }
    }

    pub fn logged_on() -> Self {
        Self::logged_on_under(engine::LOGIC_VERSION)
    }

    pub fn logged_on_under(logic_version: u32) -> Self {
        let mut firm = Self { logic_version, ..Self::new(0) };
        firm.client.set_logic_version(logic_version);
        assert_eq!(kinds(&firm.request("A", RESUME)), "A");
        firm
    }

    /// Disconnects and connects again.
    pub fn reconnect(&mut self, gateway: Gateway) {
        self.close();
        self.replace_connection(gateway);
    }

    pub fn close(&mut self) {
        self.client.disconnect();
        self.serve();
    }

    /// Replaces the connection without letting the gateway handle the disconnect.
    pub fn replace_connection(&mut self, gateway: Gateway) {
        let (opened, now_ns) = (self.node.open(), self.node.now_ns);
        let fresh = Client::new(&self.profile, opened, SessionState::new(1), now_ns);
        let previous = std::mem::replace(&mut self.client, fresh);
        if gateway == Gateway::Same {
            self.client = Client::new(&self.profile, opened, previous.into_state(), now_ns);
        } else if gateway == Gateway::FromCheckpoint {
            let state = SessionState::read(&self.node.checkpoint(opened.next_event - 1), 1).expect("a checkpoint");
            self.client = Client::new(&self.profile, opened, state, now_ns);
        }
        self.client.set_logic_version(self.logic_version);
        self.commands_left = usize::MAX;
        self.input.clear();
        self.received.clear();
    }

    /// Queues a message.
    pub fn send(&mut self, kind: &str, fields: &str) {
        if fields.contains("141=Y") {
            self.next_out = 1;
        }
        let (kind, number, sending_ns) = (kind.as_bytes(), self.next_out, self.node.now_ns + self.clock_ahead_ns);
        let fields: String = fields.split_terminator('|').map(|field| format!("{field}\x01")).collect();
        let (header, mut writer) =
            (Header { kind, number, sending_ns, original_ns: None, route: &[] }, Writer::default());
        writer.message(&comp_ids("FIRM", "VENUE"), &header, |body| body.fields(fields.as_bytes()));
        self.input.extend(writer.bytes());
        self.next_out += 1;
    }

    /// Sends a message, and returns the responses.
    pub fn request(&mut self, kind: &str, fields: &str) -> Vec<Received> {
        self.send(kind, fields);
        self.read()
    }

    /// Queues a resting order.
    pub fn send_order(&mut self, id: &str, side: u8) {
        self.send("D", &format!("11={id}|38=1|40=2|44=1|54={side}|55=OAK|59=1|60=20270115-08:00:00"));
    }

    /// Places a resting order, and returns its report.
    pub fn buy(&mut self, id: &str) -> Received {
        self.send_order(id, 1);
        self.read().pop().expect("a report")
    }

    /// Advances the clock, and returns what arrives meanwhile.
    pub fn wait(&mut self, seconds: i64) -> Vec<Received> {
        for _ in 0..seconds * SECOND_NS / TICK_NS {
            self.node.now_ns += TICK_NS;
            self.serve();
            self.client.tick(&self.node.instruments, self.node.now_ns);
        }
        self.read()
    }

    /// Runs the gateway until it is idle, and returns the messages that the firm has received.
    pub fn read(&mut self) -> Vec<Received> {
        self.serve();
        let (stream, mut parser, mut messages) = (std::mem::take(&mut self.received), Parser::default(), Vec::new());
        let mut rest = &stream[..];
        while let ScanResult::Message(bytes) = find(rest) {
            let message = parser.read(bytes).expect("fields");
            messages.push(message.fields().map(|(tag, value)| (tag, value.escape_ascii().to_string())).collect());
            rest = &rest[bytes.len()..];
        }
        messages
    }

    /// Passes the queued input to the gateway, without running anything else.
    pub fn deliver(&mut self) -> usize {
        let consumed = self.client.receive(&self.input, &self.node.instruments, self.node.now_ns);
        self.input.drain(..consumed);
        consumed
    }

    fn serve(&mut self) {
        for _ in 0..CYCLES_MAX {
            let consumed = self.deliver();
            let has_more = self.client.poll(&self.node.instruments, self.node.now_ns);
            let length = self.client.output().len();
            self.received.extend(self.client.output());
            self.client.on_written(length);
            let mut executed = Vec::new();
            let is_served = self.commands_left > 0 && self.node.serve(&mut self.client, &mut executed);
            self.commands_left -= executed.len();
            if consumed == 0
                && length == 0
                && !has_more
                && !is_served
                && !self.client.can_resume_input(self.node.now_ns)
            {
                return;
            }
        }
        panic!("the gateway never becomes idle");
    }
}

/// Returns the values of a field in the messages that have it, separated by spaces.
pub fn values(messages: &[Received], tag: Tag) -> String {
    messages.iter().filter_map(|message| message.get(&tag).map(String::as_str)).collect::<Vec<_>>().join(" ")
}

pub fn kinds(messages: &[Received]) -> String {
    values(messages, 35)
}
