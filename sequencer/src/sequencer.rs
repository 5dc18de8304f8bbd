//! The sequencer: admits commands, stamps them into blocks, releases and executes them. Its inputs are bytes, times and
//! the journal's progress; its outputs are blocks, verdicts and events.

mod access;
pub mod block_ring;
mod config;
mod execute;
mod last_tick;
mod node_commands;
mod restore;
mod stamp;
mod timers;

use crate::client::reply::Reply;
use crate::ingress::in_flight::InFlightBytes;
use crate::ingress::intake::{Attached, Claim, ConnectionId, INHERITED, Intake, Verdict};
use crate::limits::{SENDER_IN_FLIGHT_BYTES_MAX, SESSION_IDS_PER_GRANT, SESSION_QUOTA, SESSIONS_PER_RELAXED_EPOCH};
use crate::log::block::Stamp;
use crate::log::frame::{CommandFrame, SequencedFrame};
use crate::replica::{Applied, LogPosition, Replica};
use crate::sequencer::block_ring::BlockRing;
use crate::sequencer::last_tick::LastTick;
use crate::sequencer::node_commands::{NODE_BODY_BYTES_MAX, NODE_COMMAND_BYTES_MAX};
use crate::session::drop_copies::DropCopies;
use crate::session::tenants::ClientTag;
use crate::throttle::logon::SessionLogon;
use access::Access;
use engine::event::Event;
use engine::logic::{GATEWAYS, GENERATIONS, QUOTAS, TENANTS};
use messages::durability::Durability;
use messages::refusal_reason::RefusalReason;
use messages::session_end::SessionEnd;

pub use crate::sequencer::config::SequencerConfig;
pub use crate::session::idempotency::KeyLimits;

/// Progress of the log through the node's stages, as sequence numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogProgress {
    /// Last frame that has a sequence number.
    pub stamped: u64,
    /// Last frame that may be executed and delivered; never ahead of `stamped`.
    pub released: u64,
    /// Last frame committed to the journal. It lags `released` only with `relaxed` durability.
    pub persisted: u64,
    /// Last executed frame; never ahead of `released`.
    pub executed: u64,
}

/// Error for a clock that jumped further ahead than is possible while the node runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimeJump {
    /// The last time seen.
    pub from_ns: i64,
    /// The time now.
    pub to_ns: i64,
}

/// A received command with the intake's verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CheckedCommand {
    /// Command number.
    pub number: u64,
    /// Session id.
    pub session: u32,
    /// Length of the frame without padding.
    pub length: usize,
    /// The intake's decision.
    pub verdict: Verdict,
}

impl CheckedCommand {
    /// Pairs a frame with its verdict.
    #[inline(always)]
    pub fn of(frame: &CommandFrame, verdict: Verdict) -> Self {
        Self { number: frame.number, session: frame.session, length: frame.bytes.len(), verdict }
    }
}

/// Receiver of executed frames, called once per frame in log order.
pub trait FrameSink {
    /// Handles an executed frame. It may take `events`; `copies` holds the drop copy subscriptions.
    fn applied(&mut self, frame: &SequencedFrame, applied: Applied, events: &mut Vec<Event>, copies: &DropCopies);
    /// Handles a reply that `connection` awaits, after its frame. Returns false to end the forwarding to its recipient.
    fn reply(&mut self, _connection: ConnectionId, _reply: &Reply) -> bool {
        false
    }
    /// Handles the end of a block; `replica` has executed its last frame.
    #[inline]
    fn block_executed(&mut self, _replica: &Replica) {}
}

/// Orders commands into a log, and executes its released frames.
pub struct Sequencer {
    config: SequencerConfig,
    replica: Replica,
    intake: Intake,
    access: Access,
    blocks: BlockRing,
    positions: LogProgress,
    epoch: u32,
    /// The generation, once the epoch's `OpenEpoch` is executed.
    generation: u32,
    /// Seq of the epoch's `OpenEpoch`.
    epoch_seq: u64,
    last_tick: LastTick,
    /// A pending `GrantSessions`: its seq, and the end of the ids that become available once it is persisted.
    grant: Option<(u64, u32)>,
    now_ns: i64,
    stamped_ns: i64,
    /// Last clock reading. `now_ns` stands still while the clock is behind the log.
    clock_ns: i64,
    /// Index of the last non-empty open block, and the clock reading at which it got its first frame.
    filling: (u64, i64),
    /// Time of the next expiry scan; it resumes after `expiry_cursor`.
    next_expiry_scan_ns: i64,
    expiry_cursor: (i64, u32),
    draining: bool,
    /// Unpersisted bytes that one of several connections may have, unless durability is `relaxed`.
    pub in_flight_bytes_max: usize,
}

impl Sequencer {
    /// Continues the log from `replica` at wall clock time `now_ns`, and stamps the opening of a new epoch.
    pub fn new(config: SequencerConfig, replica: Replica, now_ns: i64) -> Self {
        Self::in_term(config, replica, now_ns, 1)
    }

    /// Like [`Sequencer::new`], with blocks of this Raft term.
    pub fn in_term(config: SequencerConfig, mut replica: Replica, now_ns: i64, term: u64) -> Self {
        let position = replica.position();
        let seq = position.seq;
        let generation = replica.planned_generation.take();
        let first_session = generation.unwrap_or(replica.next_epoch_first_session());
        let ids = match config.durability {
            Durability::Relaxed => SESSIONS_PER_RELAXED_EPOCH,
            _ => u32::MAX,
        };
        // Older logic versions count expired sessions against the limit too.
        let unopened = SESSION_QUOTA.max.saturating_sub(replica.sessions().total_count());
        let ids = if config.logic_version >= QUOTAS { ids } else { ids.min(unopened) };
        let end = first_session.saturating_add(ids);
        let mut sequencer = Self {
            config,
            intake: Intake::from_executed(replica.sessions(), (first_session, end)),
            access: Access::default(),
            blocks: BlockRing::after(replica.log_position(), term),
            positions: LogProgress { stamped: seq, released: seq, persisted: seq, executed: seq },
            epoch: generation.unwrap_or(position.epoch + 1),
            generation: generation.filter(|_| config.logic_version >= GENERATIONS).unwrap_or(replica.generation()),
            epoch_seq: seq + 1,
            last_tick: LastTick::default(),
            grant: None,
            now_ns: now_ns.max(position.time_ns),
            stamped_ns: position.time_ns,
            clock_ns: now_ns,
            filling: (0, now_ns),
            next_expiry_scan_ns: 0,
            expiry_cursor: (i64::MIN, 0),
            draining: false,
            in_flight_bytes_max: SENDER_IN_FLIGHT_BYTES_MAX,
            replica,
        };
        let epoch = sequencer.epoch;
        if sequencer.replica.keeps_logons(epoch, config.durability) {
            sequencer.intake.inherit(sequencer.replica.sessions());
        }
        sequencer.stamp_node_command(|body| node_commands::open_epoch(epoch, first_session, &config, body));
        sequencer
    }

    /// Returns the progress of the log.
    pub fn positions(&self) -> LogProgress {
        self.positions
    }

    /// Returns the executed state.
    pub fn replica(&self) -> &Replica {
        &self.replica
    }

    /// Discards the frames that are not executed, and returns the executed state. `log` is the block that ends with
    /// the last executed frame.
    pub fn into_replica(mut self, log: LogPosition) -> Replica {
        self.replica.log = log;
        self.replica
    }

    /// Returns the last sealed block.
    pub fn log_position(&self) -> LogPosition {
        self.blocks.sealed()
    }

    /// Returns the epoch of the log.
    pub fn epoch(&self) -> u32 {
        self.epoch
    }

    /// Returns the durability, which decides when frames are released.
    pub fn durability(&self) -> Durability {
        self.config.durability
    }

    /// Refuses new commands while `stopped`, which means that the journal cannot be written.
    #[inline]
    pub fn set_intake_stopped(&mut self, stopped: bool) {
        self.intake.set_stopped(stopped);
    }

    /// Begins shutdown: the open block goes to the journal without waiting for more frames.
    pub fn drain(&mut self) {
        self.draining = true;
    }

    /// Returns true after [`Sequencer::drain`].
    #[inline]
    pub fn is_draining(&self) -> bool {
        self.draining
    }

    /// Returns true if a message of this length can be stamped. Twice its length is reserved, because even the shortest
    /// frame is longer than its stamp.
    #[inline]
    pub fn has_capacity(&self, message_bytes: usize) -> bool {
        self.blocks.has_capacity(2 * message_bytes)
    }

    /// Returns true if a sender is below its limit of in-flight bytes. There is no limit with `relaxed` durability,
    /// where later commands do not wait for those bytes.
    #[inline]
    pub fn is_below_in_flight_limit(&self, in_flight: &mut InFlightBytes) -> bool {
        let in_flight_bytes = in_flight.after(self.blocks.persisted());
        self.config.durability == Durability::Relaxed || in_flight_bytes < self.in_flight_bytes_max
    }

    /// Returns the index of the open block.
    #[inline]
    pub fn open_block(&self) -> u64 {
        self.blocks.sealed().index + 1
    }

    /// Returns the number of sealed blocks that are not yet persisted.
    pub fn blocks_waiting(&self) -> u64 {
        self.blocks.sealed().index - self.blocks.persisted()
    }

    /// Records that the refusal of one of this session's commands could not be sent.
    #[cold]
    pub fn mark_refusal_unsent(&mut self, session: u32) {
        self.intake.mark_refusal_unsent(session);
    }

    /// Attaches the session of an authenticated client to its connection, and stamps the logon. Nothing is stamped if
    /// an active logon only moves to the same client's new connection. The caller must have checked capacity.
    pub fn open_session(&mut self, claim: Claim, connection: ConnectionId) -> Result<Attached, RefusalReason> {
        if claim.name.is_some() && self.config.logic_version < GATEWAYS {
            return Err(RefusalReason::UnsupportedVersion);
        }
        // Older logic versions have no tenants; gateways work without them there.
        let has_tenants = self.config.logic_version >= TENANTS;
        let claim = if has_tenants { claim } else { Claim { tenant: None, tag: ClientTag::default(), ..claim } };
        self.check_access(&claim)?;
        if let Some(moved) = self.intake.move_logon(&claim, connection, self.replica.sessions()) {
            return Ok(moved);
        }
        let attached = self.intake.attach(claim, connection)?;
        if attached.replaced == INHERITED {
            self.stamp_close(attached.session, attached.epoch - 1, SessionEnd::Disconnected);
        }
        self.stamp_node_command(|body| node_commands::open_session(&attached, &claim, body));
        self.grant_sessions();
        Ok(attached)
    }

    /// Grants a `relaxed` epoch more session ids when it runs low. Every assigned id must lie below the next epoch's
    /// first id, even after a crash, so none is used before the grant is persisted.
    fn grant_sessions(&mut self) {
        let has_grants = self.config.durability == Durability::Relaxed && self.config.logic_version >= QUOTAS;
        let is_low = self.intake.ids_left() <= SESSIONS_PER_RELAXED_EPOCH / 2;
        let Some(end) = self.intake.ids_end().checked_add(SESSION_IDS_PER_GRANT) else { return };
        if !has_grants || !is_low || self.grant.is_some() {
            return;
        }
        self.stamp_node_command(|body| node_commands::grant_sessions(end, body));
        self.grant = Some((self.positions.stamped, end));
    }

    /// Stamps the end of each logon of a closed connection. Returns false if capacity ran out first; the caller must
    /// then retry.
    pub fn disconnect(&mut self, connection: ConnectionId) -> bool {
        while self.has_capacity(NODE_COMMAND_BYTES_MAX) {
            let Some((session, epoch)) = self.intake.detach(connection) else { return true };
            self.stamp_close(session, epoch, SessionEnd::Disconnected);
        }
        false
    }

    /// Returns a session's logon once that is executed, so that its client has the response before anything else.
    pub(crate) fn logon_of(&self, session: u32) -> Option<SessionLogon> {
        let executed = self.replica.sessions().get(session)?;
        self.intake.logon_of(session).filter(|logon| logon.epoch == executed.epoch)
    }

    /// Returns true if a logon of the previous leader still waits for its client.
    pub fn has_inherited_logons(&self) -> bool {
        self.intake.has_inherited()
    }

    /// Stamps the end of one logon, unless it has already ended. The caller must have checked capacity.
    pub fn leave(&mut self, connection: ConnectionId, session: u32, epoch: u32) {
        if self.intake.leave(connection, session, epoch) {
            self.stamp_close(session, epoch, SessionEnd::Disconnected);
        }
    }

    /// Passes a session's replies to [`FrameSink::reply`] from the next frame that is executed, until this logon ends
    /// or moves. Does nothing unless the logon is attached to `connection`.
    pub fn await_replies(&mut self, connection: ConnectionId, session: u32, epoch: u32) {
        self.intake.await_replies(connection, session, epoch);
    }

    /// Returns the index and bytes of the block to commit now. With `fsync` that is whatever has accumulated; with
    /// `relaxed`, where no client waits for the commit, it is a block that is full or old enough.
    pub fn next_block(&mut self) -> Option<(u64, &[u8])> {
        if !self.blocks.has_sealed() && self.is_seal_due() && self.blocks.can_seal() {
            self.blocks.seal(self.positions.stamped);
        }
        self.blocks.next_sealed()
    }

    /// Returns the block that [`Sequencer::next_block`] will return. It may still grow, and its header may not be
    /// written yet.
    #[inline]
    pub fn upcoming_block(&self) -> (u64, &[u8]) {
        self.blocks.upcoming()
    }

    /// Records that the journal has committed every block up to `index`. Until its first commit it may report 0.
    pub fn persisted(&mut self, index: u64) {
        if index == 0 && !self.is_epoch_persisted() {
            return;
        }
        if let Some(seq) = self.blocks.persist(index) {
            self.positions.persisted = seq;
            self.stamp_access_changes();
            self.release();
            if let Some((_, end)) = self.grant.take_if(|(granted_seq, _)| *granted_seq <= seq) {
                self.intake.grant(end);
            }
        }
    }

    fn stamp_close(&mut self, session: u32, epoch: u32, end: SessionEnd) {
        self.stamp_node_command(|body| node_commands::close_session(session, epoch, end, body));
    }

    /// Returns true once the `OpenEpoch` is persisted. The epoch and its session ids distinguish one run from another,
    /// so nothing is released before that, even with `relaxed` durability.
    #[inline]
    fn is_epoch_persisted(&self) -> bool {
        self.positions.persisted >= self.epoch_seq
    }

    fn release(&mut self) {
        self.positions.released = match self.config.durability {
            Durability::Relaxed if self.is_epoch_persisted() => self.positions.stamped,
            _ => self.positions.persisted,
        };
    }

    fn stamp_node_command(&mut self, write: impl FnOnce(&mut [u8]) -> usize) {
        let stamp = self.next_stamp();
        self.blocks.append_node_command(stamp, NODE_BODY_BYTES_MAX, write);
    }

    #[inline]
    fn next_stamp(&mut self) -> Stamp {
        let stamp = Stamp { seq: self.positions.stamped + 1, time_ns: self.stamp_time_ns(), epoch: self.epoch };
        self.stamped_through(stamp);
        stamp
    }

    /// Returns the time for the next stamp.
    #[inline]
    fn stamp_time_ns(&self) -> i64 {
        self.stamped_ns.max(self.now_ns)
    }

    #[inline]
    fn stamped_through(&mut self, last: Stamp) {
        (self.positions.stamped, self.stamped_ns) = (last.seq, last.time_ns);
        self.release();
    }
}
