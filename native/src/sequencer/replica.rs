//! C ABI of a replica, to which replays, followers and a starting node apply blocks.

use super::fault_injection;
use crate::engine::handle::{InstrumentRow, LevelRow, elements_mut};
use crate::error::guard;
use messages::side::Side;
use sequencer::log::block::split;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::{LogPosition, Replica};
use sequencer::session::table::Session;
use sequencer::session::users::{ALL_ROLES, OPERATOR, User, UserName};
use sequencer_io::error::{Code, Error};
use sequencer_io::secret::secret;
use std::ffi::c_int;

/// A replica's position and hashes: `seriatim_state_t`.
#[derive(Clone, Copy, Default)]
#[repr(C)]
pub struct State {
    seq: u64,
    time_ns: i64,
    index: u64,
    outcome_hash: u64,
    state_hash: u64,
    live_orders: u64,
    last_order_id: u64,
    epoch: u32,
    sessions: u32,
    logic_version: u32,
    header_hash: [u8; 32],
}

impl State {
    /// The state of this replica, `log` being the end of the log that it has executed.
    pub fn of(replica: &Replica, log: LogPosition) -> Self {
        let position = replica.position();
        Self {
            seq: position.seq,
            time_ns: position.time_ns,
            index: log.index,
            outcome_hash: replica.engine().outcome_hash(),
            state_hash: replica.state_hash(),
            live_orders: replica.engine().live_orders(),
            last_order_id: replica.engine().last_order_id(),
            epoch: position.epoch,
            sessions: replica.sessions().count(),
            logic_version: replica.logic_version(),
            header_hash: log.hash,
        }
    }
}

/// An empty replica, before the first block.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_replica_new() -> *mut Replica {
    let mut replica = Replica::default();
    replica.set_hash_secret(secret());
    if fault_injection::is_armed() {
        replica.probe_with(fault_injection::probe);
    }
    Box::into_raw(Box::new(replica))
}

/// # Safety
/// `replica` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_replica_skip(replica: *mut Replica, seq: u64, crc: u32) {
    unsafe { (*replica).skip(seq, crc) };
}

/// # Safety
/// `replica` comes from `seriatim_replica_new` and is not used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_replica_free(replica: *mut Replica) {
    if !replica.is_null() {
        drop(unsafe { Box::from_raw(replica) });
    }
}

/// # Safety
/// `replica` is live; `bytes` points to `length` readable bytes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_replica_apply(replica: *mut Replica, bytes: *const u8, length: usize) -> c_int {
    let (replica, bytes) = unsafe { (&mut *replica, std::slice::from_raw_parts(bytes, length)) };
    guard(|| split(bytes).try_fold(0, |count, block| Ok(count + apply_block(replica, block, |_, _| {})?)))
}

/// Executes the next block; `on_frame` sees each frame and the replica right after it. Returns how many frames there
/// were.
pub fn apply_block(
    replica: &mut Replica,
    bytes: &[u8],
    mut on_frame: impl FnMut(&SequencedFrame, &Replica),
) -> Result<c_int, Error> {
    let applied = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
        replica.apply_block(bytes, |frame, _, replica| on_frame(frame, replica))
    }));
    match applied {
        Ok(Ok(count)) => Ok(count as c_int),
        Ok(Err(error)) => Err(Error::bad_block(replica, error)),
        // The position moves when a frame is done.
        Err(panic) => Err(Error::poison(replica.position().seq + 1, &*panic)),
    }
}

/// # Safety
/// `replica` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_replica_has_users(replica: *const Replica) -> bool {
    unsafe { (*replica).sessions().iter().any(|(_, session)| session.owner != OPERATOR) }
}

/// # Safety
/// `replica` is live; `user` points to 16 readable bytes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_replica_may_log_on(
    replica: *const Replica,
    session: u32,
    user: *const UserName,
    is_gateway: bool,
) -> c_int {
    let (replica, name) = unsafe { (&*replica, *user) };
    let Some(Session { owner, .. }) = replica.sessions().get(session) else { return Code::NotFound as c_int };
    c_int::from(User { name, roles: ALL_ROLES }.may_access(*owner) || is_gateway && *owner != OPERATOR)
}

/// # Safety
/// `replica` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_replica_last_event(replica: *const Replica, session: u32) -> u64 {
    unsafe { (*replica).sessions().get(session).map_or(0, |session| session.event_count) }
}

/// # Safety
/// `replica` is live; `state` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_replica_state(replica: *const Replica, state: *mut State) {
    unsafe { *state = State::of(&*replica, (*replica).log_position()) };
}

/// # Safety
/// `replica` is live; `levels` has space for `depth`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_replica_levels(
    replica: *const Replica,
    instrument: u32,
    side: u8,
    levels: *mut LevelRow,
    depth: usize,
) -> usize {
    let (replica, levels) = unsafe { (&*replica, std::slice::from_raw_parts_mut(levels, depth)) };
    let found = replica.engine().levels(instrument, Side::from(side), depth);
    let mut count = 0;
    for (to, (price, quantity, orders)) in levels.iter_mut().zip(found) {
        *to = LevelRow { price, quantity, orders };
        count += 1;
    }
    count
}

/// # Safety
/// `replica` is live; `terms` has space for `capacity`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_replica_instruments(
    replica: *const Replica,
    terms: *mut InstrumentRow,
    capacity: usize,
) -> usize {
    let (replica, terms) = unsafe { (&*replica, elements_mut(terms, capacity)) };
    let engine = replica.engine();
    terms.iter_mut().zip(engine.instruments()).for_each(|(place, found)| {
        *place = InstrumentRow::in_phase(found, engine.phase(found.id).unwrap_or_default());
    });
    engine.instruments().count()
}
