//! Saves and loads a replica: log position, sessions, drop copies, keys and engine. Loading a snapshot and applying the
//! rest of the log gives the same hashes as applying the whole log. `docs/internals/snapshot-format.md` has the byte
//! format.

use crate::replica::generation::FIRST_GENERATION;
use crate::replica::services::Services;
use crate::replica::settings::SettingsState;
use crate::replica::{EpochSettings, LogPosition, Position, Replica};
use crate::session::expired_owners::ExpiredOwners;
use crate::session::gateway_numbers::GatewayNumbers;
use crate::session::idempotency::{IdempotencyKeys, KeyLimits};
use crate::session::names::{self, SessionName};
use crate::session::outcome::Outcome;
use crate::session::position_digest::PositionDigest;
use crate::session::table::{Session, Sessions};
use crate::session::tenants::Tenant;
use crate::session::topic_grants::TopicRights;
use engine::Engine;
use engine::logic::{COMPACT_KEYS, EVENT_NUMBERS, GATEWAYS, GENERATIONS, OWNERSHIP, RELEASED_SESSIONS, TENANTS};
use engine::snapshot::{Reader, Sections, SnapshotError, Writer, format_version};
use messages::durability::Durability;
use messages::roles::Roles;

/// First bytes of a replica snapshot.
pub const MAGIC: [u8; 8] = *b"SRTMREPL";

/// Id of the cluster that owns the log, as stored in the journal.
pub type ClusterId = [u8; 16];

const POSITION: [u8; 4] = *b"PLAC";
const SESSIONS: [u8; 4] = *b"SESS";
const EXPIRED: [u8; 4] = *b"EXPI";
const COPIES: [u8; 4] = *b"COPY";
const GENERATION: [u8; 4] = *b"GENR";
const KEYS: [u8; 4] = *b"KEYS";
const KEY_PAGES: [u8; 4] = *b"KEYP";
const SETTINGS: [u8; 4] = *b"SETT";
const SERVICES: [u8; 4] = *b"SERV";
const TOPICS: [u8; 4] = *b"TOPC";
const ENGINE: [u8; 4] = *b"ENGN";
const LEDGER: [u8; 4] = *b"LEDG";

impl Replica {
    /// Encodes the state after the last complete block. The operator's skips are not part of it.
    pub fn save(&self, cluster: &ClusterId) -> Vec<u8> {
        self.save_with_ledger(cluster, None)
    }

    /// Like [`Replica::save`], with a recorder's encoded ledger. The ledger is left out before logic version
    /// `GENERATIONS`, because older nodes could not load it.
    pub fn save_with_ledger(&self, cluster: &ClusterId, ledger: Option<&[u8]>) -> Vec<u8> {
        self.save_around(cluster, &self.engine.snapshot(), ledger)
    }

    /// Like [`Replica::save_with_ledger`], given the snapshot of its engine.
    pub fn save_around(&self, cluster: &ClusterId, engine: &[u8], ledger: Option<&[u8]>) -> Vec<u8> {
        self.save_at(self.log, cluster, engine, ledger)
    }

    /// Like [`Replica::save_around`], for a log with the same frames in other blocks, the last of which is `log`.
    pub fn save_at(&self, log: LogPosition, cluster: &ClusterId, engine: &[u8], ledger: Option<&[u8]>) -> Vec<u8> {
        let mut writer = Writer::new(MAGIC, format_version(self.engine.logic_version()));
        writer.section(POSITION, |out| {
            out.bytes(cluster);
            out.u64(log.index);
            out.bytes(&log.hash);
            out.u64(self.position.seq);
            out.i64(self.position.time_ns);
            out.u32(self.position.epoch);
            out.u32(self.logic_version);
            out.u8(self.epoch_settings.durability as u8);
            out.u32(self.epoch_settings.first_session);
            out.i64(self.epoch_settings.session_expiry_ns);
            out.u64(self.state_hash);
            if self.generation != 0 {
                out.u32(self.generation);
            }
        });
        writer.section(SESSIONS, |out| save_sessions(&self.sessions, self.logic_version, out));
        if self.logic_version >= RELEASED_SESSIONS && self.sessions.expired_ids().next().is_some() {
            writer.section(EXPIRED, |out| self.expired_owners.save(&self.sessions, out));
        }
        if self.generation != 0 {
            writer.section(GENERATION, |out| save_restore_marks(&self.sessions, out));
        }
        writer.section(COPIES, |out| {
            for (subscriber, source) in self.sessions.copies().iter() {
                out.u32(subscriber);
                out.u32(source);
            }
        });
        if self.logic_version >= GATEWAYS {
            writer.section(KEYS, |out| self.keys.save_tree(self.logic_version, out));
        }
        if self.keys.has_pages_or_settings() {
            writer.section(KEY_PAGES, |out| self.keys.save_pages(out));
        }
        if self.logic_version >= engine::logic::SETTINGS {
            writer.section(SETTINGS, |out| self.settings.save(out));
        }
        if !self.services.is_empty() {
            writer.section(SERVICES, |out| self.services.save(out));
        }
        if !self.topic_rights.is_empty() {
            writer.section(TOPICS, |out| self.topic_rights.save(out));
        }
        writer.section(ENGINE, |out| out.bytes(engine));
        if let Some(ledger) = ledger.filter(|_| self.logic_version >= GENERATIONS) {
            writer.section(LEDGER, |out| out.bytes(ledger));
        }
        writer.finish()
    }

    /// Decodes a snapshot. A snapshot of another cluster's log is refused.
    pub fn load(bytes: &[u8], cluster: &ClusterId) -> Result<Self, SnapshotError> {
        Self::load_with_ledger(bytes, cluster).map(|(replica, _)| replica)
    }

    /// Like [`Replica::load`], and also returns the encoded ledger if the snapshot has one.
    pub fn load_with_ledger<'a>(
        bytes: &'a [u8],
        cluster: &ClusterId,
    ) -> Result<(Self, Option<&'a [u8]>), SnapshotError> {
        let mut sections = Sections::open(bytes, MAGIC)?;
        let mut replica = sections.read(POSITION, |reader| load_position(reader, cluster))?;
        replica.sessions = sections.read(SESSIONS, |reader| load_sessions(reader, replica.logic_version))?;
        if replica.logic_version >= RELEASED_SESSIONS && sections.is_next(EXPIRED) {
            let (sessions, now_ns) = (&mut replica.sessions, replica.position.time_ns);
            replica.expired_owners = sections.read(EXPIRED, |reader| ExpiredOwners::load(sessions, now_ns, reader))?;
        }
        if replica.generation != 0 {
            sections.read(GENERATION, |reader| load_restore_marks(&mut replica.sessions, reader))?;
        }
        sections.read(COPIES, |reader| load_copies(&mut replica.sessions, reader))?;
        if replica.logic_version >= GATEWAYS {
            replica.keys = sections
                .read(KEYS, |reader| IdempotencyKeys::load_tree(&replica.sessions, replica.logic_version, reader))?;
        }
        if replica.logic_version >= COMPACT_KEYS {
            replica.keys.set_limits(KeyLimits::DEFAULT);
            if sections.is_next(KEY_PAGES) {
                sections.read(KEY_PAGES, |reader| replica.keys.load_pages(&replica.sessions, reader))?;
            }
        }
        if replica.logic_version >= engine::logic::SETTINGS {
            replica.settings = sections.read(SETTINGS, |reader| SettingsState::load(reader, replica.position.seq))?;
        }
        if replica.logic_version >= engine::logic::SERVICES && sections.is_next(SERVICES) {
            replica.services = sections.read(SERVICES, Services::load)?;
        }
        if replica.logic_version >= engine::logic::SERVICES && sections.is_next(TOPICS) {
            replica.topic_rights = sections.read(TOPICS, TopicRights::load)?;
        }
        replica.engine = sections.read(ENGINE, |reader| {
            let first = reader.offset();
            let with_outer_offset = |error: SnapshotError| SnapshotError { offset: first + error.offset, ..error };
            let engine = Engine::load(reader.rest()?).map_err(with_outer_offset)?;
            reader.check(
                engine.time_ns() == replica.position.time_ns.max(0),
                "the engine's time differs from the log's",
            )?;
            let versions_match = replica.logic_version == 0 || engine.logic_version() == replica.logic_version;
            reader.check(versions_match, "the engine's logic version differs from the log's")?;
            reader.check(
                owners_agree(&engine, &replica.sessions),
                "the engine's session owners differ from the session table",
            )?;
            Ok(engine)
        })?;
        sections.check_format(replica.engine.logic_version())?;
        let has_ledger = replica.logic_version >= GENERATIONS && sections.is_next(LEDGER);
        let ledger = has_ledger.then(|| sections.read(LEDGER, Reader::rest)).transpose()?;
        sections.finish()?;
        Ok((replica, ledger))
    }
}

/// Returns the id of the cluster to which a snapshot belongs.
pub fn cluster_of(bytes: &[u8]) -> Result<ClusterId, SnapshotError> {
    Sections::open(bytes, MAGIC)?.read(POSITION, |reader| {
        let cluster = reader.name()?;
        reader.rest().map(|_| cluster)
    })
}

/// Returns true if the engine has the right owner for every session, and knows no session that never existed.
fn owners_agree(engine: &Engine, sessions: &Sessions) -> bool {
    let mut owned = engine.owned_sessions();
    let all_owners_match =
        || sessions.iter().all(|(id, session)| engine.is_owner(id, &session.holder().tenant.unwrap_or(session.owner)));
    engine.logic_version() < OWNERSHIP || owned.all(|id| sessions.is_known(id)) && all_owners_match()
}

fn load_position(reader: &mut Reader, cluster: &ClusterId) -> Result<Replica, SnapshotError> {
    let stored_cluster = reader.bytes(16)?;
    reader.check(stored_cluster == cluster, "the snapshot belongs to another journal")?;
    let (index, hash) = (reader.u64()?, reader.bytes(32)?.try_into().expect("32 bytes"));
    let (seq, time_ns, epoch) = (reader.u64()?, reader.i64()?, reader.u32()?);
    let logic_version = reader.u32()?;
    let durability = Durability::from(reader.u8()?);
    reader.check(durability != Durability::NullVal, "unknown durability")?;
    let (first_session, session_expiry_ns, state_hash) = (reader.u32()?, reader.i64()?, reader.u64()?);
    let is_restored = logic_version >= GENERATIONS && !reader.is_empty();
    let generation = if is_restored { reader.u32()? } else { 0 };
    reader.check(!is_restored || (FIRST_GENERATION + 1..=epoch).contains(&generation), "invalid generation")?;
    Ok(Replica {
        log: LogPosition { index, hash },
        position: Position { seq, time_ns, epoch },
        logic_version,
        epoch_settings: EpochSettings { durability, first_session, session_expiry_ns },
        generation,
        state_hash,
        listing_seq: seq,
        services_seq: seq,
        ..Replica::default()
    })
}

fn save_sessions(sessions: &Sessions, logic_version: u32, out: &mut Writer) {
    out.u32(sessions.new_id_min());
    let placeholder = Session { expired: true, next_number: 1, ..Session::default() };
    let listed_ranges = sessions.expired_ids().filter(|_| logic_version < RELEASED_SESSIONS);
    let mut all_expired = listed_ranges.flat_map(|(first, last)| first..=last).peekable();
    for (id, session) in sessions.iter() {
        while let Some(earlier) = all_expired.next_if(|earlier| *earlier < id) {
            save_session(earlier, &placeholder, logic_version, out);
        }
        save_session(id, session, logic_version, out);
    }
    all_expired.for_each(|id| save_session(id, &placeholder, logic_version, out));
}

fn save_session(id: u32, session: &Session, logic_version: u32, out: &mut Writer) {
    out.u32(id);
    out.bytes(&session.owner);
    out.u8(session.roles.0);
    out.u32(session.epoch);
    out.u64(session.instance);
    out.flag(session.open);
    out.flag(session.expired);
    out.u64(session.next_number);
    if logic_version >= EVENT_NUMBERS {
        out.u64(session.event_count);
    }
    if logic_version >= GATEWAYS {
        out.u64(session.numbers.next_in);
        out.u64(session.numbers.counts_from);
        save_name(session.name.as_deref(), out);
    }
    if logic_version >= TENANTS {
        save_name(session.tenant.as_ref().map(|tenant| &tenant.label), out);
        out.bytes(&session.tag);
        out.u64(session.position.0);
    }
    // The detach time is meaningless for a logged-on or expired session, so it is stored as 0.
    out.i64(if session.is_detached() { session.detached_ns } else { 0 });
    out.count(session.outcomes.len());
    session.outcomes.iter().for_each(|outcome| outcome.save(out));
    out.count(session.closed.len());
    for (number, outcome) in &session.closed {
        out.u64(*number);
        outcome.save(out);
    }
}

fn load_sessions(reader: &mut Reader, logic_version: u32) -> Result<Sessions, SnapshotError> {
    let mut sessions = Sessions::default();
    sessions.set_new_id_min(reader.u32()?);
    let mut lower_bound = 1;
    while !reader.is_empty() {
        let id = reader.u32()?;
        reader.check(id >= lower_bound && id < u32::MAX, "sessions out of order")?;
        lower_bound = id + 1;
        let session = load_session(reader, logic_version)?;
        reader.check(!session.expired || logic_version < RELEASED_SESSIONS, "an expired session is listed")?;
        reader.check(sessions.restore(id, session), "too many sessions")?;
    }
    Ok(sessions)
}

fn load_session(reader: &mut Reader, logic_version: u32) -> Result<Session, SnapshotError> {
    let owner = reader.name()?;
    let (roles, epoch, instance) = (Roles(reader.u8()?), reader.u32()?, reader.u64()?);
    let (open, expired) = (reader.flag()?, reader.flag()?);
    reader.check(!(open && expired), "an expired session is logged on")?;
    let next_number = reader.u64()?;
    reader.check(next_number > 0, "the next command number is 0")?;
    let event_count = if logic_version >= EVENT_NUMBERS { reader.u64()? } else { 0 };
    reader.check(event_count == 0 || !expired, "an expired session has events")?;
    let numbers =
        if logic_version >= GATEWAYS { load_numbers(reader, event_count)? } else { GatewayNumbers::default() };
    reader
        .check(!expired || numbers == GatewayNumbers::default(), "an expired session has gateway sequence numbers")?;
    let mut session = Session {
        owner,
        roles,
        epoch,
        instance,
        open,
        expired,
        next_number,
        event_count,
        numbers,
        ..Session::default()
    };
    session.name = if logic_version >= GATEWAYS { load_name(reader)? } else { None };
    reader.check(session.name.is_none() || !expired, "an expired session has a name")?;
    if logic_version >= TENANTS {
        session.tenant = load_name(reader)?.map(|label| Box::new(Tenant::new(&owner, *label)));
        session.tag = reader.name()?;
        session.position = PositionDigest(reader.u64()?);
        let is_blank = session.tenant.is_none() && session.tag == [0; 16] && session.position.is_flat();
        reader.check(is_blank || !expired, "an expired session has a tenant, tag or position")?;
    }
    session.detached_ns = reader.i64()?;
    reader
        .check(session.is_detached() || session.detached_ns == 0, "a logged-on or expired session has a detach time")?;
    for _ in 0..reader.u32()? {
        session.outcomes.push_back(Outcome::load(reader)?);
    }
    reader.check((session.outcomes.len() as u64) < next_number, "more outcomes than commands")?;
    let mut lower_bound = next_number;
    for _ in 0..reader.u32()? {
        let number = reader.u64()?;
        reader.check(number > lower_bound, "closed numbers out of order")?;
        lower_bound = number;
        session.closed.insert(number, Outcome::load(reader)?);
    }
    reader.check(!expired || session.outcome_count() == 0, "an expired session has outcomes")?;
    Ok(session)
}

fn load_numbers(reader: &mut Reader, event_count: u64) -> Result<GatewayNumbers, SnapshotError> {
    let numbers = GatewayNumbers { next_in: reader.u64()?, counts_from: reader.u64()?, is_stale: false };
    reader.check(numbers.next_in > 0, "the next inbound sequence number is 0")?;
    reader.check(
        (1..=event_count.max(1)).contains(&numbers.counts_from),
        "outbound numbering starts at a nonexistent event",
    )?;
    Ok(numbers)
}

/// Writes the name's length as a byte, followed by its text.
fn save_name(name: Option<&SessionName>, out: &mut Writer) {
    let text = name.map_or(&[][..], |name| name.split(|byte| *byte == 0).next().unwrap_or_default());
    out.u8(text.len() as u8);
    out.bytes(text);
}

fn load_name(reader: &mut Reader) -> Result<Option<Box<SessionName>>, SnapshotError> {
    let length = usize::from(reader.u8()?);
    let mut name = [0; size_of::<SessionName>()];
    reader.check(length <= name.len(), "a name is too long")?;
    name[..length].copy_from_slice(reader.bytes(length)?);
    reader.check(names::is_text(&name), "a name is not valid text")?;
    Ok(names::non_empty(name).map(Box::new))
}

fn save_restore_marks(sessions: &Sessions, out: &mut Writer) {
    for (_, session) in sessions.iter() {
        out.flag(session.numbers.is_stale);
        out.flag(session.restored_after.is_some());
        out.u64(session.restored_after.unwrap_or(0));
    }
}

fn load_restore_marks(sessions: &mut Sessions, reader: &mut Reader) -> Result<(), SnapshotError> {
    for session in sessions.values_mut() {
        session.numbers.is_stale = reader.flag()?;
        let (is_marked, event) = (reader.flag()?, reader.u64()?);
        reader.check(event <= if is_marked { session.event_count } else { 0 }, "a restore follows an unknown event")?;
        session.restored_after = is_marked.then_some(event);
    }
    Ok(())
}

fn load_copies(sessions: &mut Sessions, reader: &mut Reader) -> Result<(), SnapshotError> {
    let mut previous = (0, 0);
    while !reader.is_empty() {
        let (subscriber, source) = (reader.u32()?, reader.u32()?);
        reader.check((subscriber, source) > previous, "drop copies out of order")?;
        previous = (subscriber, source);
        let live = |id| sessions.get(id).is_some_and(|session| !session.expired);
        reader
            .check(subscriber != source && live(subscriber) && live(source), "a drop copy names an invalid session")?;
        reader.check(sessions.copies_mut().add(subscriber, source), "too many drop copies")?;
    }
    Ok(())
}
