//! The production node, which commits and executes each command at the instant of its arrival.

use crate::log::Log;
use crate::network::{Arrivals, Transit};
use dataset::encoding::encode;
use engine::command::Command;
use engine::event::Event;
use engine::limits::COMMAND_BODY_BYTES_MAX;
use engine::{Engine, LOGIC_VERSION, UserName};
use messages::durability::Durability;
use sequencer::egress::Egress;
use sequencer::ingress::intake::{Claim, ConnectionId, INHERITED, Verdict};
use sequencer::limits::TIME_JUMP_NS_MAX;
use sequencer::log::frame::{COMMAND_HEADER_BYTES, CommandFields, write_command_header};
use sequencer::log::publish::Publish;
use sequencer::node::{Journal, Node};
use sequencer::replica::Replica;
use sequencer::sequencer::{KeyLimits, Sequencer, SequencerConfig};
use sequencer::session::users::{ALL_ROLES, User};
use simulator::actors::outbound::Outbound;
use simulator::environment::random::Random;
use std::cell::RefCell;

/// The owner of the recorded orders. Self-trade prevention and accounts never span two users.
const RECORDING_USER: UserName = *b"recording\0\0\0\0\0\0\0";
/// The connection of that user's sessions. It has no response stream.
const RECORDING_CONNECTION: ConnectionId = INHERITED - 1;
/// Without idle ticks, a night costs nothing.
const CONFIG: SequencerConfig = SequencerConfig {
    durability: Durability::Fsync,
    tick_interval_ns: i64::MAX / 4,
    session_expiry_ns: 0,
    key_limits: KeyLimits::DEFAULT,
    logic_version: LOGIC_VERSION,
};

/// Returns true if the program has opened this session.
pub fn is_program_session(replica: &Replica, session: u32) -> bool {
    replica.sessions().get(session).is_some_and(|session| session.owner != RECORDING_USER)
}

pub struct InstantNode {
    pub core: Node<Outbound>,
    /// In a cell, because reading it fills a cache.
    pub log: RefCell<Log>,
    pub now_ns: i64,
    arrivals: Arrivals,
}

impl InstantNode {
    pub fn new(replica: Replica, log: Log, now_ns: i64) -> Self {
        let egress = Egress::new(Outbound::new(Random::new(0)), CONFIG.durability);
        let mut core = Node::new(Sequencer::new(CONFIG, replica, now_ns), egress);
        core.egress.long_frames.events_min = usize::MAX; // so that the replica keeps the events of every frame
        Self { core, log: RefCell::new(log), now_ns, arrivals: Arrivals::default() }
    }

    pub fn replica(&self) -> &Replica {
        self.core.sequencer.replica()
    }

    pub fn engine(&self) -> &Engine {
        self.replica().engine()
    }

    /// Advances time, in jumps that a node tolerates, and runs the engine's due timers and tasks to their end.
    pub fn advance(&mut self, now_ns: i64) {
        while self.now_ns < now_ns || self.core.sequencer.is_work_due() {
            self.now_ns = now_ns.min(self.now_ns + TIME_JUMP_NS_MAX);
            self.core.sequencer.advance_time(self.now_ns).expect("the jump is within the limit");
            self.commit();
        }
    }

    /// Handles a client's message, if there is one, and sends a heartbeat if that is due.
    pub fn duty_cycle(&mut self, arrived: Option<Transit>) {
        arrived.into_iter().for_each(|transit| self.arrivals.put(transit));
        self.core.egress.connections.advance(0);
        let result = self.core.duty_cycle(self.now_ns, &mut self.arrivals, self.log.get_mut(), &mut ());
        result.expect("a node without faults does not fail");
        self.core.egress.connections.advance(i64::MAX); // a new response stream is ready at once
        self.core.egress.connections.removed.clear();
        self.commit();
        self.advance(self.now_ns);
    }

    /// Opens a session of the recording with a client tag. Returns its id, unless the node refuses.
    pub fn log_on(&mut self, tag: [u8; 16]) -> Option<u32> {
        let user = User { name: RECORDING_USER, roles: ALL_ROLES };
        let claim = Claim { user, authenticated: user.name, tag, ..Claim::default() };
        let attached = self.core.sequencer.open_session(claim, RECORDING_CONNECTION).ok()?;
        self.commit();
        Some(attached.session)
    }

    /// Logs the recording's sessions off, which leaves their orders in the books.
    pub fn log_off(&mut self) {
        while !self.core.sequencer.disconnect(RECORDING_CONNECTION) {
            self.commit();
        }
        self.commit();
    }

    /// Executes a command of the recording, and returns its events; `None` if the session is not logged on.
    pub fn execute(&mut self, session: u32, command: &Command) -> Option<&[Event]> {
        let mut frame = [0; COMMAND_HEADER_BYTES + COMMAND_BODY_BYTES_MAX];
        let body_bytes = encode(command, &mut frame[COMMAND_HEADER_BYTES..]);
        self.execute_frame(session, &mut frame, body_bytes)
    }

    /// Like [`Self::execute`], for a message.
    pub fn publish(&mut self, session: u32, message: &Publish) -> Option<&[Event]> {
        let mut frame = vec![0; COMMAND_HEADER_BYTES + message.encoded_bytes()];
        let body_bytes = message.write(&mut frame[COMMAND_HEADER_BYTES..]);
        self.execute_frame(session, &mut frame, body_bytes)
    }

    fn execute_frame(&mut self, session: u32, frame: &mut [u8], body_bytes: usize) -> Option<&[Event]> {
        let state = self.replica().sessions().get(session)?;
        let (number, session_epoch) = (state.next_number, state.epoch);
        let fields = CommandFields { number, acked_through: number - 1, session, session_epoch };
        let length = write_command_header(frame, &fields, body_bytes);
        let checked = self.core.sequencer.on_command(RECORDING_CONNECTION, &frame[..length]).ok()?;
        self.commit();
        (checked.verdict == Verdict::Stamp).then(|| self.replica().events())
    }

    /// Writes and executes all stamped frames.
    fn commit(&mut self) {
        let (Node { sequencer, egress, .. }, log) = (&mut self.core, self.log.get_mut());
        while let Some((index, block)) = sequencer.next_block() {
            log.write(index, block);
        }
        sequencer.persisted(log.persisted());
        log.execute(sequencer, egress);
    }
}
