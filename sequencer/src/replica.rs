//! The replicated state machine: sessions and engine, advanced one frame at a time. A live node, a replay and a
//! follower run this same code, so their hashes agree.

pub mod drop_copy;
mod epoch_settings;
mod gateway;
pub mod generation;
mod listing;
pub(crate) mod prefetcher;
mod publish;
pub mod recipients;
pub mod services;
pub mod settings;
pub mod snapshot;
mod table_usage;
mod topic_rights;

use crate::limits::BLOCK_HEADER_BYTES;
use crate::log::block::{BlockError, HeaderHash, SealedBlock};
use crate::log::frame::{CommandFrame, MESSAGE_HEADER_BYTES, ORDER_TEMPLATES, SequencedFrame};
pub use crate::replica::epoch_settings::EpochSettings;
use crate::replica::prefetcher::FramePrefetcher;
use crate::replica::recipients::for_each_recipient;
use crate::replica::services::Services;
use crate::replica::settings::{SettingPart, Settings, SettingsState};
use crate::session::drop_copies::DropCopies;
use crate::session::expired_owners::ExpiredOwners;
use crate::session::gateway_numbers::GatewayNumbers;
use crate::session::idempotency::{IdempotencyKeys, KeyLimits};
use crate::session::names;
use crate::session::outcome::Outcome;
use crate::session::position_digest;
use crate::session::table::{Session, Sessions};
use crate::session::tenants::{ClientTag, Tenant};
use crate::session::topic_grants::{TopicGrant, TopicRights};
use crate::session::users::{self, User};
use engine::Engine;
use engine::event::Event;
use engine::hash;
use engine::logic::{
    COMPACT_KEYS, EVENT_NUMBERS, GATEWAYS, MESSAGES, OWNERSHIP, PERSISTENT_SESSIONS, QUOTAS, RELEASED_SESSIONS,
    SETTINGS, TENANTS, VENUE_CONTROLS,
};
use messages::boolean::Boolean;
use messages::durability::Durability;
use messages::session_end::SessionEnd;
use messages::{
    ReadBuf, SBE_SCHEMA_VERSION, assign_to_user_codec, change_setting_codec, close_session_codec, drop_copy_codec,
    grant_sessions_codec, list_user_codec, logoff_codec, open_epoch_codec, open_session_codec, publish_codec,
    set_numbers_codec, tick_codec,
};
use std::collections::{BTreeMap, TryReserveError};

/// Stateless hook called before each command is executed. Fault injection uses it to panic.
pub type Probe = fn(&CommandFrame);

/// Effect of a frame besides its events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Applied {
    /// A session's command was executed; its events are [`Replica::events`].
    Command,
    /// A session resent a command under its idempotency key with a new number, and gets the original's outcome.
    /// A service's output that is out of order gets the outcome `NotExecuted` in the same way.
    Repeated {
        /// The new number.
        number: u64,
        /// Outcome of the original command.
        outcome: Outcome,
    },
    /// A session queried the outcome of one of its commands.
    Queried {
        /// The queried command number.
        number: u64,
        /// Its outcome.
        outcome: Outcome,
    },
    /// A session logged on.
    SessionOpened {
        /// Session id.
        session: u32,
        /// Session epoch of the logon.
        epoch: u32,
        /// Command number that the session must send next.
        next_number: u64,
        /// Number of the session's next event, counting those of this frame; 0 under logic versions that do not number
        /// events.
        next_event: u64,
        /// The gateway's sequence numbers for this session.
        numbers: GatewayNumbers,
        /// The logic version under which its commands are executed.
        logic_version: u32,
        /// The generation of the log.
        generation: u32,
    },
    /// A logon ended.
    SessionClosed {
        /// Session id.
        session: u32,
        /// Session epoch of the logon.
        epoch: u32,
        /// Reason for the end.
        end: SessionEnd,
    },
    /// No effect on a session, as for a tick or a new epoch.
    Nothing,
}

/// Stamp of the last frame that a replica has applied.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// The seq of the last frame.
    pub seq: u64,
    /// Timestamp of the last frame.
    pub time_ns: i64,
    /// The epoch of the log.
    pub epoch: u32,
}

/// The last complete block that a replica has applied.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogPosition {
    /// The index of the last block.
    pub index: u64,
    /// The hash of its header.
    pub hash: HeaderHash,
}

/// Sessions and engine of the log, advanced one frame at a time.
#[derive(Default)]
pub struct Replica {
    pub(crate) engine: Engine,
    pub(crate) sessions: Sessions,
    pub(crate) keys: IdempotencyKeys,
    expired_owners: ExpiredOwners,
    pub(crate) position: Position,
    pub(crate) log: LogPosition,
    pub(crate) logic_version: u32,
    pub(crate) epoch_settings: EpochSettings,
    settings: SettingsState,
    services: Services,
    /// See [`Replica::services_seq`]. Not replicated.
    services_seq: u64,
    topic_rights: TopicRights,
    /// 0 until the first restore.
    generation: u32,
    /// The generation that the next epoch is to open. Not replicated.
    pub(crate) planned_generation: Option<u32>,
    pub(crate) state_hash: u64,
    pub(crate) events: Vec<Event>,
    /// CRC of each command frame that an operator wants skipped, by seq.
    skips: BTreeMap<u64, u32>,
    probe: Option<Probe>,
    /// No frame after this seq is skipped or probed.
    watched_through: u64,
    /// See [`Replica::listing_seq`]. Not replicated.
    listing_seq: u64,
    /// Seq of the frame that is being executed; 0 between frames. Not replicated.
    executing_seq: u64,
}

impl Replica {
    /// Reserves engine memory for `orders` more live orders.
    pub fn reserve_orders(&mut self, orders: u32) -> Result<(), TryReserveError> {
        self.engine.preallocate(orders)
    }

    /// Calls [`Engine::record_postings`]. The engine then has the postings of the last frame.
    pub fn record_postings(&mut self) {
        self.engine.record_postings();
    }

    /// Calls [`Engine::set_hash_secret`].
    pub fn set_hash_secret(&mut self, secret: u64) {
        self.engine.set_hash_secret(secret);
    }

    /// Marks the command with this seq to be rejected instead of executed. Applying it fails unless its frame has this
    /// CRC-32C.
    pub fn skip(&mut self, seq: u64, crc: u32) {
        self.skips.insert(seq, crc);
        self.watched_through = self.watched_through.max(seq);
    }

    /// Installs a probe that sees every command before it is executed.
    pub fn set_probe(&mut self, probe: Probe) {
        self.probe = Some(probe);
        self.watched_through = u64::MAX;
    }

    /// Returns the log's current logic version; 0 before its first epoch.
    pub fn logic_version(&self) -> u32 {
        self.logic_version
    }

    /// Returns the matching engine.
    pub fn engine(&self) -> &Engine {
        &self.engine
    }

    /// Returns the session table.
    #[inline]
    pub fn sessions(&self) -> &Sessions {
        &self.sessions
    }

    /// Returns the session's current logon as an [`Applied::SessionOpened`], or `None` if it is not logged on.
    pub fn logon(&self, session: u32) -> Option<Applied> {
        let logon = self.sessions.get(session).filter(|session| session.open)?;
        let (epoch, next_number, numbers) = (logon.epoch, logon.next_number, logon.numbers);
        let next_event = if self.logic_version >= EVENT_NUMBERS { logon.event_count + 1 } else { 0 };
        Some(Applied::SessionOpened {
            session,
            epoch,
            next_number,
            next_event,
            numbers,
            logic_version: self.logic_version,
            generation: self.generation(),
        })
    }

    /// Returns the cluster's settings.
    #[inline]
    pub fn settings(&self) -> &Settings {
        &self.settings.current
    }

    /// Returns the table of services.
    #[inline]
    pub fn services(&self) -> &Services {
        &self.services
    }

    /// Returns a seq after which that table has not changed: that of the last record, or else of the loaded snapshot.
    pub fn services_seq(&self) -> u64 {
        self.services_seq
    }

    /// Returns the idempotency keys.
    pub fn keys(&self) -> &IdempotencyKeys {
        &self.keys
    }

    /// Returns the stamp of the last frame.
    #[inline]
    pub fn position(&self) -> Position {
        self.position
    }

    /// After a panic, returns the seq of the frame that was being executed, if any was.
    pub fn unfinished_seq(&self) -> Option<u64> {
        (self.executing_seq != 0).then_some(self.executing_seq)
    }

    /// Returns the last block applied with [`Replica::apply_block`].
    pub fn log_position(&self) -> LogPosition {
        self.log
    }

    /// Returns the settings of the current epoch.
    pub fn epoch_settings(&self) -> EpochSettings {
        self.epoch_settings
    }

    /// Returns true if `epoch` only marks a change of leader, so that logons stay open.
    pub fn keeps_logons(&self, epoch: u32, durability: Durability) -> bool {
        let is_cluster = [self.epoch_settings.durability, durability] == [Durability::Quorum; 2];
        is_cluster && Some(epoch) == self.position.epoch.checked_add(1)
    }

    /// Returns the first session id that the next epoch may assign.
    pub fn next_epoch_first_session(&self) -> u32 {
        self.epoch_settings.sessions_end().max(self.sessions.next_id())
    }

    /// Returns the state hash. For every frame so far it covers seq, time, epoch, logic version, the outcome hash, the
    /// state of the frame's session and its drop copy subscriptions, the event numbers assigned, gateway state if
    /// the frame changed any, and the balances once an asset exists.
    pub fn state_hash(&self) -> u64 {
        self.state_hash
    }

    /// Returns the events of the last frame.
    #[inline]
    pub fn events(&self) -> &[Event] {
        &self.events
    }

    /// Returns the last frame's events and the drop copy subscriptions. The egress may take a large event buffer.
    #[inline]
    pub(crate) fn events_and_copies(&mut self) -> (&mut Vec<Event>, &DropCopies) {
        (&mut self.events, self.sessions.copies())
    }

    /// Executes the next block of the log, and returns its number of frames. `on_frame` is called after each frame.
    pub fn apply_block(
        &mut self,
        bytes: &[u8],
        mut on_frame: impl FnMut(&SequencedFrame, Applied, &Self),
    ) -> Result<u32, BlockError> {
        let block = SealedBlock::read(bytes)?;
        if block.index != self.log.index + 1 {
            return Err(BlockError::Index);
        }
        if block.previous != self.log.hash {
            return Err(BlockError::Chain);
        }
        let mut prefetcher = FramePrefetcher::new(&bytes[BLOCK_HEADER_BYTES..], &mut self.engine, &self.sessions);
        for frame in block.frames() {
            if let Some(prefetcher) = &mut prefetcher {
                prefetcher.step(&mut self.engine, &self.sessions);
            }
            let frame = frame?;
            let applied = self.apply(&frame)?;
            on_frame(&frame, applied, self);
        }
        self.log = LogPosition { index: block.index, hash: block.hash };
        Ok(block.count)
    }

    /// Notes the end of a block whose frames were passed to [`Replica::apply`] while it was being built.
    pub fn end_block(&mut self, position: LogPosition) {
        self.log = position;
    }

    /// Executes the next frame of the log.
    #[inline(always)]
    pub fn apply(&mut self, frame: &SequencedFrame) -> Result<Applied, BlockError> {
        if self.is_plain(frame) { self.apply_plain(frame).map(|()| Applied::Command) } else { self.apply_any(frame) }
    }

    /// Checks that the frame is the next one, and advances time to it.
    #[inline(always)]
    fn begin(&mut self, frame: &SequencedFrame) -> Result<(), BlockError> {
        if frame.seq != self.position.seq + 1 || frame.time_ns < self.position.time_ns {
            return Err(BlockError::Frame);
        }
        self.executing_seq = frame.seq;
        self.events.clear();
        self.engine.clear_postings();
        self.engine.set_time(frame.time_ns);
        if self.keys.is_eviction_due(frame.time_ns) {
            self.keys.evict_due(frame.time_ns);
        }
        if self.expired_owners.due_ns <= frame.time_ns {
            self.expired_owners.release_due(&mut self.engine, frame.time_ns);
        }
        Ok(())
    }

    /// Returns true for an order command without trailing data that is neither skipped nor probed, as nearly all are.
    #[inline(always)]
    pub(crate) fn is_plain(&self, frame: &SequencedFrame) -> bool {
        let command = &frame.command;
        ORDER_TEMPLATES.contains(&command.template())
            && !command.has_trailer()
            && command.sender() != 0
            && frame.seq > self.watched_through
    }

    /// Fast path of [`Replica::apply_any`] for a plain command.
    #[inline(always)]
    pub(crate) fn apply_plain(&mut self, frame: &SequencedFrame) -> Result<(), BlockError> {
        let template = frame.command.template();
        self.begin(frame)?;
        let CommandFrame { session: id, body, crc, acked_through, .. } = frame.command;
        let session = self.sessions.get_mut(id).filter(|session| session.is_next(&frame.command));
        let session = session.ok_or(BlockError::Frame)?;
        match users::is_allowed(session.roles, template, self.logic_version) {
            true => self.engine.execute(id, body, &mut self.events),
            false => self.engine.deny(id, body, &mut self.events),
        }
        session.record(Outcome::of(frame.seq, frame.time_ns, crc, &self.events), acked_through);
        let hash_input = session.hash_input();
        self.finish_frame(frame, id, hash_input, id);
        self.executing_seq = 0;
        Ok(())
    }

    #[inline(never)]
    fn apply_any(&mut self, frame: &SequencedFrame) -> Result<Applied, BlockError> {
        self.begin(frame)?;
        let skipped = !self.skips.is_empty() && self.is_skipped(frame)?;
        let applied = match (frame.command.session, frame.command.number) {
            (0, _) => self.apply_node_command(frame)?,
            (_, 0) => self.apply_query(frame)?,
            _ if self.logic_version >= GATEWAYS && frame.command.has_trailer() => {
                self.apply_with_trailer(frame, skipped)?
            }
            _ => self.apply_command(frame, skipped)?,
        };
        let session = match applied {
            Applied::SessionOpened { session, .. } | Applied::SessionClosed { session, .. } => session,
            _ => frame.command.session,
        };
        self.finish_frame(
            frame,
            session,
            self.sessions.get(session).map_or([0; 3], Session::hash_input),
            frame.command.sender(),
        );
        if let Applied::SessionClosed { end: SessionEnd::Expired, .. } = applied {
            self.sessions.forget(session);
            self.keys.forget(session);
            if self.logic_version >= RELEASED_SESSIONS {
                self.expired_owners.add(&mut self.engine, session, frame.time_ns);
            }
        }
        self.executing_seq = 0;
        Ok(applied)
    }

    #[inline]
    pub(crate) fn apply_command(&mut self, frame: &SequencedFrame, skipped: bool) -> Result<Applied, BlockError> {
        let command = &frame.command;
        let session = self.sessions.get_mut(command.session).filter(|session| session.is_next(command));
        let session = session.ok_or(BlockError::Frame)?;
        let template = command.template();
        let logs_off = template == logoff_codec::SBE_TEMPLATE_ID;
        if skipped {
            self.engine.skip(command.session, command.body, &mut self.events);
        } else if template == publish_codec::SBE_TEMPLATE_ID && self.logic_version >= MESSAGES {
            return self.apply_publish(frame);
        } else if template == drop_copy_codec::SBE_TEMPLATE_ID && self.logic_version >= VENUE_CONTROLS {
            return self.apply_drop_copy(frame);
        } else if template == set_numbers_codec::SBE_TEMPLATE_ID && self.logic_version >= GATEWAYS {
            return self.apply_set_numbers(frame);
        } else if !users::is_allowed(session.roles, template, self.logic_version) {
            self.engine.deny(command.session, command.body, &mut self.events);
        } else if logs_off {
            self.engine.session_closed(command.session, SessionEnd::Logoff, &mut self.events);
        } else {
            if let Some(probe) = self.probe {
                probe(command);
            }
            if listing::is_listing_command(template) {
                self.listing_seq = frame.seq;
            }
            self.engine.execute(command.session, command.body, &mut self.events);
        }
        session.record(Outcome::of(frame.seq, frame.time_ns, command.crc, &self.events), command.acked_through);
        if !logs_off {
            return Ok(Applied::Command);
        }
        let (session, epoch) = (command.session, command.session_epoch);
        self.sessions.close(session, epoch, frame.time_ns);
        Ok(Applied::SessionClosed { session, epoch, end: SessionEnd::Logoff })
    }

    #[cold]
    fn apply_drop_copy(&mut self, frame: &SequencedFrame) -> Result<Applied, BlockError> {
        let command = &frame.command;
        let event = drop_copy::execute(&mut self.sessions, command.session, command.body, self.logic_version);
        self.emit(frame, event)
    }

    /// Emits the event and records the outcome of a command that the engine does not execute.
    pub(crate) fn emit(&mut self, frame: &SequencedFrame, event: Event) -> Result<Applied, BlockError> {
        let command = &frame.command;
        self.engine.emit(event, &mut self.events);
        let session = self.sessions.get_mut(command.session).ok_or(BlockError::Frame)?;
        session.record(Outcome::of(frame.seq, frame.time_ns, command.crc, &self.events), command.acked_through);
        Ok(Applied::Command)
    }

    #[cold]
    fn apply_query(&mut self, frame: &SequencedFrame) -> Result<Applied, BlockError> {
        let command = &frame.command;
        let number = command.queried().ok_or(BlockError::Frame)?;
        let session = self.sessions.get_mut(command.session).ok_or(BlockError::Frame)?;
        if command.session_epoch != session.epoch || !session.open {
            return Err(BlockError::Frame);
        }
        let outcome = session.query(number, frame.seq, frame.time_ns, command.acked_through);
        Ok(Applied::Queried { number, outcome })
    }

    /// Returns true if an operator wants this frame skipped. Fails if its CRC differs or it is not a command for the
    /// engine.
    #[cold]
    fn is_skipped(&self, frame: &SequencedFrame) -> Result<bool, BlockError> {
        let Some(crc) = self.skips.get(&frame.seq) else { return Ok(false) };
        let command = &frame.command;
        let is_engine_command =
            command.session != 0 && command.number != 0 && command.template() != logoff_codec::SBE_TEMPLATE_ID;
        if is_engine_command && crc32c::crc32c(command.bytes) == *crc { Ok(true) } else { Err(BlockError::Skip) }
    }

    fn apply_node_command(&mut self, frame: &SequencedFrame) -> Result<Applied, BlockError> {
        let body = frame.command.body;
        let (buffer, offset) = (ReadBuf::new(body), MESSAGE_HEADER_BYTES);
        // Each pattern pairs a template with the minimum length of its root block.
        match (frame.command.template(), body.len().saturating_sub(offset)) {
            (open_session_codec::SBE_TEMPLATE_ID, 16..) => {
                let fields = open_session_codec::OpenSessionDecoder::default().wrap(buffer, offset, 0, 0);
                let user = User::from_open_session(body).ok_or(BlockError::Frame)?;
                let (session, epoch, instance) = (fields.session(), fields.session_epoch(), fields.instance());
                let replaces = self.sessions.get(session).is_some_and(|session| session.open);
                let name = names::from_open_session(body).filter(|_| self.logic_version >= GATEWAYS);
                if !self.sessions.open(session, epoch, instance, user, name) {
                    return Err(BlockError::Frame);
                }
                self.session_opened(session, replaces, body)
            }
            (close_session_codec::SBE_TEMPLATE_ID, 9..) => {
                let fields = close_session_codec::CloseSessionDecoder::default().wrap(buffer, offset, 0, 0);
                let (session, epoch) = (fields.session(), fields.session_epoch());
                self.close_session(session, epoch, fields.end(), frame.time_ns)
            }
            (open_epoch_codec::SBE_TEMPLATE_ID, length @ 21..) => {
                let version = if length >= open_epoch_codec::SBE_BLOCK_LENGTH.into() { SBE_SCHEMA_VERSION } else { 0 };
                let fields = open_epoch_codec::OpenEpochDecoder::default().wrap(buffer, offset, 0, version);
                self.open_epoch(frame, &fields)
            }
            (assign_to_user_codec::SBE_TEMPLATE_ID, 25..) => {
                let fields = assign_to_user_codec::AssignToUserDecoder::default().wrap(buffer, offset, 0, 0);
                if fields.user() == users::OPERATOR && self.logic_version >= engine::logic::REASSIGNMENT {
                    self.engine.clear_assignments();
                    return Ok(Applied::Nothing);
                }
                let is_assigned = self.engine.assign(fields.kind(), fields.first(), fields.last(), fields.user());
                if is_assigned { Ok(Applied::Nothing) } else { Err(BlockError::Frame) }
            }
            (messages::grant_topic_codec::SBE_TEMPLATE_ID, _) if self.logic_version >= engine::logic::SERVICES => {
                self.topic_rights.apply(&TopicGrant::read(body).ok_or(BlockError::Frame)?);
                Ok(Applied::Nothing)
            }
            (grant_sessions_codec::SBE_TEMPLATE_ID, 4..) if self.logic_version >= QUOTAS => {
                let fields = grant_sessions_codec::GrantSessionsDecoder::default().wrap(buffer, offset, 0, 0);
                if self.epoch_settings.grant_sessions(fields.end()) {
                    Ok(Applied::Nothing)
                } else {
                    Err(BlockError::Frame)
                }
            }
            (list_user_codec::SBE_TEMPLATE_ID, length @ 17..) => {
                let fields = list_user_codec::ListUserDecoder::default().wrap(buffer, offset, 0, SBE_SCHEMA_VERSION);
                if length >= list_user_codec::SBE_BLOCK_LENGTH.into() {
                    self.engine.bind_user(fields.user(), fields.secret());
                }
                let is_valid = self.engine.set_listed(fields.user(), fields.listed() == Boolean::True);
                if is_valid { Ok(Applied::Nothing) } else { Err(BlockError::Frame) }
            }
            (change_setting_codec::SBE_TEMPLATE_ID, _) if self.logic_version >= SETTINGS => {
                self.settings.apply(frame.seq, SettingPart::read(body).ok_or(BlockError::Frame)?);
                Ok(Applied::Nothing)
            }
            (tick_codec::SBE_TEMPLATE_ID, _) => {
                self.engine.tick(&mut self.events);
                Ok(Applied::Nothing)
            }
            _ => Err(BlockError::Frame),
        }
    }

    fn open_epoch(
        &mut self,
        frame: &SequencedFrame,
        fields: &open_epoch_codec::OpenEpochDecoder,
    ) -> Result<Applied, BlockError> {
        self.switch_logic_version(fields.logic_version(), frame.time_ns)?;
        if self.logic_version >= COMPACT_KEYS {
            let limits = KeyLimits {
                keys_max: fields.keys_max().unwrap_or(KeyLimits::DEFAULT.keys_max),
                default_life_ns: fields.default_key_life().unwrap_or(KeyLimits::DEFAULT.default_life_ns),
            };
            self.keys.set_limits(Some(limits).filter(|limits| limits.is_valid()).ok_or(BlockError::Frame)?);
        }
        self.open_generation_on_epoch_jump(frame.epoch)?;
        self.settings.incomplete.clear();
        self.topic_rights = TopicRights::default();
        let keeps_logons = self.keeps_logons(frame.epoch, fields.durability());
        self.epoch_settings = EpochSettings {
            durability: fields.durability(),
            first_session: fields.first_session(),
            session_expiry_ns: fields.session_expiry(),
        };
        if keeps_logons {
            self.sessions.set_new_id_min(self.sessions.new_id_min().max(fields.first_session()));
            return Ok(Applied::Nothing);
        }
        for session in self.sessions.open_epoch(self.epoch_settings.first_session, frame.time_ns) {
            self.engine.session_closed(session, SessionEnd::Disconnected, &mut self.events);
        }
        Ok(Applied::Nothing)
    }

    /// Switches to a new epoch's logic version. On the upgrade to `OWNERSHIP` the engine is given the owner of every
    /// session.
    fn switch_logic_version(&mut self, version: u32, now_ns: i64) -> Result<(), BlockError> {
        if version < self.logic_version || !self.engine.set_logic_version(version) {
            return Err(BlockError::Logic);
        }
        if self.logic_version < OWNERSHIP {
            self.sessions.iter().for_each(|(id, session)| self.engine.session_opened(id, session.owner));
        }
        if self.logic_version < RELEASED_SESSIONS && version >= RELEASED_SESSIONS {
            self.expired_owners.add_earlier(&mut self.engine, &self.sessions, now_ns);
        }
        self.logic_version = version;
        self.engine.cancel_uncovered_orders(&mut self.events);
        Ok(())
    }

    fn session_opened(&mut self, session: u32, replaces: bool, body: &[u8]) -> Result<Applied, BlockError> {
        if replaces {
            self.engine.session_closed(session, SessionEnd::Replaced, &mut self.events);
        }
        let opened = self.sessions.get_mut(session).ok_or(BlockError::Frame)?;
        // After a restore, the lost tail of the log may have had a session of the same name.
        opened.numbers.is_stale |= self.generation != 0 && opened.epoch == 1;
        self.engine.session_opened(session, opened.owner);
        if self.logic_version >= TENANTS {
            self.set_tenant(session, body)?;
        }
        self.logon(session).ok_or(BlockError::Frame)
    }

    /// Stores the tenant and client tag of an `OpenSession`. A session opened earlier has traded in its user's
    /// accounts, so its tenant inherits their positions.
    fn set_tenant(&mut self, id: u32, body: &[u8]) -> Result<(), BlockError> {
        let session = self.sessions.get_mut(id).ok_or(BlockError::Frame)?;
        let (label, tag) = names::tenant_from_open_session(body);
        if tag != ClientTag::default() {
            session.tag = tag;
        }
        if let Some(label) = label {
            let tenant = Tenant::new(&session.owner, label);
            if !names::is_text(&label) || !self.engine.set_tenant(id, tenant.name, session.epoch > 1) {
                return Err(BlockError::Frame);
            }
            session.tenant = Some(Box::new(tenant));
        }
        Ok(())
    }

    fn close_session(
        &mut self,
        session: u32,
        epoch: u32,
        end: SessionEnd,
        time_ns: i64,
    ) -> Result<Applied, BlockError> {
        let expiry_ns = self.epoch_settings.session_expiry_ns;
        let closed = match end {
            SessionEnd::Expired if expiry_ns > 0 && self.sessions.expire(session, epoch, time_ns - expiry_ns) => true,
            SessionEnd::Expired => return Err(BlockError::Frame),
            _ => self.sessions.close(session, epoch, time_ns),
        };
        if !closed {
            return Ok(Applied::Nothing);
        }
        self.engine.session_closed(session, end, &mut self.events);
        Ok(Applied::SessionClosed { session, epoch, end })
    }

    /// Completes an executed frame: advances the log position, hashes `hash_input` (the new state of `session`),
    /// numbers the events and updates the sessions' trading positions.
    #[inline(always)]
    fn finish_frame(&mut self, frame: &SequencedFrame, session: u32, hash_input: [u64; 3], sender: u32) {
        self.position = Position { seq: frame.seq, time_ns: frame.time_ns, epoch: frame.epoch };
        self.fold(session, hash_input, frame.command.crc);
        if self.logic_version >= EVENT_NUMBERS {
            self.number_events(sender);
        }
        if self.logic_version >= PERSISTENT_SESSIONS {
            self.update_positions();
        }
    }

    /// Adds the frame's trades and busts to the positions of their sessions.
    #[inline(always)]
    fn update_positions(&mut self) {
        for changes in self.events.iter().filter_map(position_digest::changes) {
            for (session, change) in changes {
                if let Some(session) = self.sessions.get_mut(session) {
                    session.position.add(change);
                }
            }
        }
    }

    /// Assigns event numbers to the frame's events. `sender` is the session that they respond to, or 0.
    #[inline(always)]
    fn number_events(&mut self, sender: u32) {
        let mut numbers = 0;
        for_each_recipient(&self.events, sender, |session, _, _| {
            if let Some(number) = self.sessions.assign_event_number(session) {
                numbers = hash::chain(numbers, u64::from(session) << 32 ^ number);
            }
        });
        if numbers != 0 {
            self.state_hash = hash::chain(self.state_hash, numbers);
        }
    }

    /// Folds the last frame and the state of its session into the state hash.
    #[inline(always)]
    fn fold(&mut self, session: u32, [logon, next_number, outcome_count]: [u64; 3], crc: u32) {
        let Position { seq, time_ns, epoch } = self.position;
        let versions = u64::from(epoch) << 32 | u64::from(self.logic_version);
        let body = u64::from(session) << 32 | u64::from(crc);
        let hash_input =
            [seq, time_ns as u64, versions, self.engine.outcome_hash(), body, logon, next_number, outcome_count];
        self.state_hash = hash::chain(self.state_hash, hash::fold_all(hash_input));
        let copies = self.sessions.copies().digest(session);
        if copies != 0 {
            self.state_hash = hash::chain(self.state_hash, copies);
        }
        if let Some(balances) = self.engine.funds_digest() {
            self.state_hash = hash::chain(self.state_hash, balances);
        }
    }
}
