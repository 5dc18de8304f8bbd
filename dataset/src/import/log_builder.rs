//! Builds a log without a node: stamps commands with given times, executes them, and seals them into blocks.

use super::reported_trades::Volume;
use crate::encoding::encode;
use crate::log_writer::{FIRST, FRAME_BYTES_MAX, LogWriter};
use engine::command::{Command, Instrument, TradingPhase};
use engine::event::Event;
use engine::index::Secret;
use engine::limits::COMMAND_BODY_BYTES_MAX;
use engine::{Engine, LOGIC_VERSION, OPERATOR, encode_order_command, message};
use messages::{durability::Durability, session_end::SessionEnd};
use sequencer::log::block::{Block, Stamp};
use sequencer::log::frame::{COMMAND_HEADER_BYTES, CommandFields, write_command_header};
use sequencer::replica::Replica;
use sequencer::replica::snapshot::ClusterId;
use sequencer::session::users::ALL_ROLES;

/// The session of the orders in the imported file.
pub const BOOK_SESSION: u32 = 1;
/// The session of the aggressors, which market data does not identify.
pub const TAKER_SESSION: u32 = 2;
/// The ids and the names of those sessions.
pub const SESSIONS: [(u32, &[u8]); 2] = [(BOOK_SESSION, b"book"), (TAKER_SESSION, b"takers")];

/// The number of frames after which a journal is known to be an import: its epoch and its sessions.
pub const OPENING_FRAMES: u64 = 1 + SESSIONS.len() as u64;
/// The client tag of [`TAKER_SESSION`] if the files state their trading hours.
const STATED_HOURS: [u8; 16] = *b"stated hours\0\0\0\0";

/// Returns true if a journal has the sessions of an import.
pub fn is_import(replica: &Replica) -> bool {
    SESSIONS.iter().all(|(id, name)| {
        let own = replica.sessions().get(*id).and_then(|session| session.name.as_deref());
        own.and_then(|own| own.strip_prefix(*name)).is_some_and(|padding| padding.iter().all(|byte| *byte == 0))
    })
}

/// Returns true if an import's phases are all of its trading hours.
pub fn states_hours(replica: &Replica) -> bool {
    replica.sessions().get(TAKER_SESSION).is_some_and(|session| session.tag == STATED_HOURS)
}

/// Returns the client tag of [`BOOK_SESSION`], or zeros.
pub fn book_tag(replica: &Replica) -> [u8; 16] {
    replica.sessions().get(BOOK_SESSION).map_or([0; 16], |session| session.tag)
}

/// A log under construction, and the state after its last frame.
pub struct LogBuilder {
    replica: Replica,
    writer: LogWriter,
    time_ns: i64,
    /// By instrument id.
    pub(super) volumes: Vec<Volume>,
    /// The client tag of [`BOOK_SESSION`], which states the part of the book that the file covers.
    pub(super) book_tag: [u8; 16],
    pub(super) states_hours: bool,
}

impl LogBuilder {
    /// Creates an empty log. `replica` must be new.
    pub fn new(replica: Replica, secret: Secret) -> Self {
        Self {
            replica,
            writer: LogWriter::new(secret),
            time_ns: 0,
            volumes: Vec::new(),
            book_tag: [0; 16],
            states_hours: false,
        }
    }

    /// Removes and returns the sealed blocks.
    pub fn take_blocks(&mut self) -> Vec<Vec<u8>> {
        std::mem::take(&mut self.writer.blocks)
    }

    /// Returns the state after the last frame.
    pub fn replica(&self) -> &Replica {
        &self.replica
    }

    /// Seals the open block, and returns a snapshot of the state after it.
    pub fn snapshot(&mut self, cluster_id: &ClusterId) -> Vec<u8> {
        self.seal();
        self.writer.snapshot(&self.replica, cluster_id)
    }

    /// Returns the engine of that state.
    pub fn engine(&self) -> &Engine {
        self.replica.engine()
    }

    /// Returns the events of the last command.
    pub fn events(&self) -> &[Event] {
        self.replica.events()
    }

    /// Sets the time of the following commands. A `time_ns` before the log's current time is clamped to that time.
    /// Returns the adjustment in nanoseconds.
    pub fn advance(&mut self, time_ns: i64) -> i64 {
        self.time_ns = self.time_ns.max(time_ns);
        if self.replica.position().seq == 0 {
            self.open();
        }
        self.time_ns.saturating_sub(time_ns)
    }

    fn open(&mut self) {
        self.node_command(|body| {
            message!(open_epoch_codec::OpenEpochEncoder, body, |open| {
                open.epoch(FIRST).logic_version(LOGIC_VERSION).durability(Durability::Fsync);
                open.first_session(BOOK_SESSION).session_expiry(0).keys_max_opt(None).default_key_life_opt(None)
            })
        });
        for (session, name) in SESSIONS {
            let tag = match session {
                BOOK_SESSION => self.book_tag,
                _ if self.states_hours => STATED_HOURS,
                _ => [0; 16],
            };
            self.node_command(|body| {
                message!(open_session_codec::OpenSessionEncoder, body, |open| {
                    open.session(session).session_epoch(FIRST).instance(0).user(&OPERATOR).roles(ALL_ROLES);
                    open.name_zero_padded(name).tenant_zero_padded(b"").client_tag(&tag)
                })
            });
        }
    }

    /// Logs the sessions off, leaving their orders in the book, and seals the last block.
    pub fn close(&mut self) {
        for (session, _) in SESSIONS.into_iter().filter(|(id, _)| self.replica.logon(*id).is_some()).collect::<Vec<_>>()
        {
            self.node_command(|body| {
                message!(close_session_codec::CloseSessionEncoder, body, |close| {
                    close.session(session).session_epoch(FIRST).end(SessionEnd::Disconnected)
                })
            });
        }
        self.seal();
    }

    /// Appends and executes an order command. Returns false if the engine rejects it.
    pub fn order_command(&mut self, session: u32, command: &Command) -> bool {
        self.session_command(session, |body| encode_order_command(command, body))
    }

    /// Appends and executes a `DefineInstrument`. Returns false if the engine rejects it.
    pub fn define(&mut self, terms: &Instrument) -> bool {
        self.session_command(BOOK_SESSION, |body| encode(&Command::DefineInstrument(*terms), body))
    }

    /// Appends and executes a `SetPhase`.
    pub fn set_phase(&mut self, instrument: u32, phase: TradingPhase) {
        self.session_command(BOOK_SESSION, |body| {
            message!(set_phase_codec::SetPhaseEncoder, body, |set| set.instrument(instrument).phase(phase))
        });
    }

    /// Appends and executes a `BustTrade`. Returns false if the trade is too old.
    pub(super) fn bust(&mut self, trade_id: u64) -> bool {
        self.engine().trade_origin(trade_id).is_some()
            && self.session_command(TAKER_SESSION, |body| {
                message!(bust_trade_codec::BustTradeEncoder, body, |bust| bust.trade_id(trade_id))
            })
    }

    pub(super) fn volume(&mut self, instrument: u32) -> &mut Volume {
        let index = instrument as usize;
        if index >= self.volumes.len() {
            self.volumes.resize(index + 1, Volume::default());
        }
        &mut self.volumes[index]
    }

    /// Adds the last command's trades and busts to the volumes.
    fn count_trades(&mut self) {
        for index in 0..self.events().len() {
            let (instrument, price, lots, is_reported) = match &self.events()[index] {
                Event::Filled(fill) => (fill.instrument, Some(fill.price), fill.quantity, fill.is_reported()),
                Event::TradeBusted(bust) => (bust.instrument, None, -bust.quantity, bust.is_reported()),
                _ => continue,
            };
            let volume = self.volume(instrument);
            volume.last_price = price;
            *(if is_reported { &mut volume.reported } else { &mut volume.matched }) += i128::from(lots);
        }
    }

    fn session_command(&mut self, session: u32, write: impl FnOnce(&mut [u8]) -> usize) -> bool {
        let number = self.replica.sessions().get(session).expect("the log has been opened").next_number;
        let fields = CommandFields { number, acked_through: number - 1, session, session_epoch: FIRST };
        let mut command = [0; COMMAND_HEADER_BYTES + COMMAND_BODY_BYTES_MAX];
        let body_length = write(&mut command[COMMAND_HEADER_BYTES..]);
        let length = write_command_header(&mut command, &fields, body_length);
        self.append(|block, stamp| block.append(stamp, &command[..length]));
        self.count_trades();
        !matches!(self.events(), [Event::Rejected(_)])
    }

    fn node_command(&mut self, write: impl FnOnce(&mut [u8]) -> usize) {
        self.append(|block, stamp| block.append_node_command(stamp, write));
    }

    fn append(&mut self, append: impl FnOnce(&mut Block, Stamp)) {
        let Self { replica, writer, time_ns, .. } = self;
        writer.reserve(FRAME_BYTES_MAX, replica);
        replica.end_block(writer.position());
        let stamp = Stamp { seq: replica.position().seq + 1, time_ns: *time_ns, epoch: FIRST };
        writer.append(
            |block| append(block, stamp),
            |frame| {
                replica.apply(frame).expect("the frame continues the log");
                replica.events()
            },
        );
    }

    fn seal(&mut self) {
        self.writer.seal(&self.replica);
        self.replica.end_block(self.writer.position());
    }
}
