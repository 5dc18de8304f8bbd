//! C ABI of a running member's progress and log events.

use super::member::Member;
use cluster::wire::Status;
use sequencer_io::node::notices::Notice;

/// The progress of a member or a peer: `seriatim_member_status_t`.
#[derive(Default)]
#[repr(C)]
pub struct StatusRow {
    id: u64,
    term: u64,
    leader: u64,
    last_index: u64,
    commit: u64,
    checkpointed: u64,
    seq: u64,
    state_hash: u64,
    role: u8,
    is_healthy: bool,
    is_connected: bool,
}

/// The progress of a member and its peers: `seriatim_member_progress_t`.
#[repr(C)]
pub struct ProgressRow {
    own: StatusRow,
    peers: [StatusRow; 4],
    peer_count: usize,
    wal_used_percent: u64,
    rejected: u64,
    unsent: u64,
    transfers: u64,
    is_serving: bool,
}

/// A line for the member's log: `seriatim_member_event_t`.
#[repr(C)]
pub struct EventRow {
    term: u64,
    leader: u64,
    text: [u8; 64],
    detail: [u8; 448],
    is_warning: bool,
}

impl StatusRow {
    fn of(id: u64, status: Status, is_connected: bool) -> Self {
        let Status { term, leader, last_index, commit, checkpointed, seq, state_hash, role, is_healthy, .. } = status;
        Self {
            id,
            term,
            leader,
            last_index,
            commit,
            checkpointed,
            seq,
            state_hash,
            role: role.into(),
            is_healthy,
            is_connected,
        }
    }
}

/// # Safety
/// `member` is live, and `row` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_member_progress(member: *const Member, row: *mut ProgressRow) {
    let (progress, row) = unsafe { ((*member).control.progress(), &mut *row) };
    let peer =
        |slot: usize| progress.peers.get(slot).map(|peer| StatusRow::of(peer.id, peer.status, peer.is_connected));
    *row = ProgressRow {
        own: StatusRow::of(0, progress.status, true),
        peers: std::array::from_fn(|slot| peer(slot).unwrap_or_default()),
        peer_count: progress.peers.len().min(row.peers.len()),
        wal_used_percent: progress.wal_used_percent,
        rejected: progress.counts.rejected,
        unsent: progress.counts.unsent,
        transfers: progress.counts.transfers,
        is_serving: progress.is_serving,
    };
}

/// # Safety
/// `member` is live, and `row` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_member_event(member: *const Member, row: *mut EventRow) -> bool {
    let Some(event) = unsafe { &(*member).control }.take_event() else { return false };
    let (text, detail) = (c_text(event.text), c_text(&event.detail));
    unsafe { *row = EventRow { term: event.term, leader: event.leader, text, detail, is_warning: event.is_warning } };
    true
}

/// # Safety
/// `member` is live, and `notice` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_member_notice(member: *const Member, notice: *mut Notice) -> bool {
    let next = unsafe { (*member).control.notices.take() };
    next.inspect(|next| unsafe { *notice = *next }).is_some()
}

/// Returns `text` with a terminating NUL, truncated if it is too long.
fn c_text<const BYTES: usize>(text: &str) -> [u8; BYTES] {
    let (mut bytes, length) = ([0; BYTES], text.len().min(BYTES - 1));
    bytes[..length].copy_from_slice(&text.as_bytes()[..length]);
    bytes
}
