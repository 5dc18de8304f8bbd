//! Runs a client's byte stream against a gateway and a node, and records the result.

use crate::node::{Node, START_NS};
use fix::client::{Client, Profile, SessionState};
use fix::session::dictionary::Dictionary;
use fix::trading::execution::Version;
use fix::wire::write::{CompIds, Header, Writer};
use std::rc::Rc;

/// Limit on duty cycles: more than any stream of a few kilobytes needs.
const CYCLES_MAX: usize = 1_000_000;
/// Bytes that the client reads at a time.
const READ_BYTES: usize = 1_000;
const SECOND_NS: i64 = 1_000_000_000;
/// Pause between chunks. After twenty pauses, sending times are still within tolerance.
const PAUSE_NS: i64 = 5 * SECOND_NS;

thread_local! {
    static PROFILES: [Profile; 3] = [
        profile(Version::Fix44, "FIX.4.4", include_str!("../../dictionaries/fix44.txt")),
        profile(Version::Fix42, "FIX.4.2", include_str!("../../dictionaries/fix42.txt")),
        profile(Version::Fix50, "FIXT.1.1", include_str!("../../dictionaries/fix50sp2.txt")),
    ];
}

fn profile(version: Version, name: &str, dictionary: &str) -> Profile {
    let dictionary = Rc::new(Dictionary::read(dictionary).expect("a dictionary"));
    let [name, sender, target] = [name, "VENUE", "CLIENT"].map(|text| text.as_bytes().into());
    let comp_ids = CompIds { version: name, sender, target, ..CompIds::default() };
    Profile {
        comp_ids,
        version,
        dictionary,
        messages_per_s: 0,
        market_port: 0,
        cancel_after_ns: 0,
        day_began_ns: 0,
        options: Default::default(),
    }
}

/// Selects when the node responds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ResponseTiming {
    /// After each chunk of the stream, over a new node connection each time. The clock then advances.
    Immediate,
    /// After the whole stream.
    Late,
}

/// Everything that the gateway emitted.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Transcript {
    pub commands: Vec<Box<[u8]>>,
    /// Bytes sent to the client.
    pub sent: Vec<u8>,
    /// The close reason, if the connection ended.
    pub end: Option<String>,
}

/// A connected client, its gateway and a node.
pub struct Conversation {
    profile: Profile,
    pub node: Node,
    client: Client,
    pub transcript: Transcript,
    cycles: usize,
    /// Number of times that the client yielded with work remaining.
    pub yields: usize,
}

/// Returns the profile for the stream's `BeginString`, by default FIX 4.4.
pub fn profile_of(stream: &[u8]) -> Profile {
    let begin_string = stream.strip_prefix(b"8=").unwrap_or_default();
    PROFILES.with(|all| {
        let profile = all.iter().find(|profile| begin_string.starts_with(&profile.comp_ids.version));
        profile.unwrap_or(&all[0]).clone()
    })
}

/// Encodes a message from the client.
pub fn message(profile: &Profile, kind: &[u8], number: u64, fields: &[u8]) -> Vec<u8> {
    let CompIds { version, sender, target, sub_ids } = profile.comp_ids.clone();
    let (comp_ids, mut writer) = (CompIds { version, sender: target, target: sender, sub_ids }, Writer::default());
    let header = Header { kind, number, sending_ns: START_NS, original_ns: None, route: &[] };
    writer.message(&comp_ids, &header, |body| body.fields(fields));
    writer.bytes().to_vec()
}

/// Encodes a logon from the client.
pub fn logon(profile: &Profile, number: u64) -> Vec<u8> {
    let is_fixt = profile.version == Version::Fix50;
    message(profile, b"A", number, if is_fixt { b"98=0\x01108=30\x011137=9\x01" } else { b"98=0\x01108=30\x01" })
}

impl Conversation {
    pub fn new(profile: Profile) -> Self {
        Self::with_node(Node::new(), profile, SessionState::new(0))
    }

    fn with_node(mut node: Node, profile: Profile, state: SessionState) -> Self {
        let client = Client::new(&profile, node.open(), state, node.now_ns);
        Self { profile, node, client, transcript: Transcript::default(), cycles: 0, yields: 0 }
    }

    /// Reconnects the client, to the same gateway or to a restarted one.
    pub fn reconnect(self, is_same_gateway: bool) -> Self {
        let state = if is_same_gateway { self.client.into_state() } else { SessionState::new(1) };
        Self::with_node(self.node, self.profile, state)
    }

    /// Returns the client's next sequence number according to the log.
    pub fn next_in(&self) -> u64 {
        self.node.next_in()
    }

    /// Returns the number of bytes of `stream` that are consumed while the node does not respond.
    pub fn receive(&mut self, stream: &[u8]) -> usize {
        self.client.receive(stream, &self.node.instruments, self.node.now_ns)
    }

    /// Sends a stream in chunks that end at these offsets, and then the rest.
    pub fn send_stream(&mut self, stream: &[u8], ends: &[usize], timing: ResponseTiming) {
        let mut consumed = 0;
        for end in ends.iter().copied().chain([stream.len()]) {
            loop {
                let length = self.receive(&stream[consumed..end.max(consumed)]);
                consumed += length;
                if timing == ResponseTiming::Immediate && length > 0 {
                    self.node.lose_link(&mut self.client, &mut self.transcript.commands);
                }
                let is_served = (timing == ResponseTiming::Immediate || end == stream.len()) && self.serve();
                if length == 0 && !is_served {
                    break;
                }
            }
            if timing == ResponseTiming::Immediate && end < stream.len() {
                self.wait(PAUSE_NS);
            }
        }
    }

    /// Advances the clock past all heartbeats, test requests and timeouts.
    pub fn wait_past_timeouts(&mut self) {
        [1, 2, 35, 30, 20, 40].into_iter().for_each(|seconds| self.wait(seconds * SECOND_NS));
    }

    fn wait(&mut self, wait_ns: i64) {
        self.node.now_ns += wait_ns;
        self.client.tick(&self.node.instruments, self.node.now_ns);
        self.serve();
    }

    /// Runs the gateway and the node until they are idle. Returns false if they already were.
    fn serve(&mut self) -> bool {
        let before = self.cycles;
        loop {
            let has_more = self.client.poll(&self.node.instruments, self.node.now_ns);
            self.yields += usize::from(has_more);
            let out = self.client.output();
            let length = out.len().min(READ_BYTES);
            self.transcript.sent.extend(&out[..length]);
            self.client.on_written(length);
            if length == 0 && !self.node.serve(&mut self.client, &mut self.transcript.commands) && !has_more {
                break;
            }
            self.cycles += 1;
            assert!(self.cycles < CYCLES_MAX, "the gateway never becomes idle");
        }
        self.transcript.end = self.client.close_reason().map(str::to_owned);
        self.cycles > before
    }
}
