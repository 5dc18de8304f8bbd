//! Claims: space in a log buffer that the caller writes itself.
//!
//! The driver unblocks a claim on a shared publication after it has stalled subscribers for
//! `publication_unblock_timeout_ns`: it turns the claim into padding, and the space is later reused. Aeron's own commit
//! would silently write there anyway.

use super::gate::{Gate, seriatim_gate_leave};
use super::offer::enter;
use super::resource::{Publication, to_code};
use aeron_io::frame::{Frame, HEADER_BYTES};
use aeron_io::sys::*;
use sequencer_io::error::Code;

/// `seriatim_claim_t`.
#[repr(C)]
pub struct Claim {
    buffer: aeron_buffer_claim_t,
    /// The term of the claim, to detect that the log buffer has been reused.
    term_id: i32,
}

impl Claim {
    /// Returns true if the claim has not been unblocked. A frame's length is negative until it is committed.
    ///
    /// # Safety
    /// The log buffer is mapped.
    unsafe fn is_held(&self) -> bool {
        // SAFETY: the log buffer is mapped, and claimed data follows a frame header.
        let frame = unsafe { Frame::around(self.buffer.data) };
        frame.length() == -((self.buffer.length + HEADER_BYTES) as i32) && frame.term_id() == self.term_id
    }
}

/// Claims space for a message. On success the gate stays entered until the commit or abort.
///
/// # Safety
/// `gate` is a live publication's gate, and `claim` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_claim(gate: *const Gate, length: usize, claim: *mut Claim) -> i64 {
    // SAFETY: the entered gate keeps the publication open, `claim` is writable, and a successful claim points into the
    // log buffer.
    unsafe {
        let (publication, guard) = match enter(gate) {
            Ok(entered) => entered,
            Err(code) => return code as i64,
        };
        let buffer = &raw mut (*claim).buffer;
        let position = match publication {
            Publication::Shared(publication) => aeron_publication_try_claim(publication, length, buffer),
            Publication::Exclusive(publication) => aeron_exclusive_publication_try_claim(publication, length, buffer),
        };
        if position < 0 {
            (*gate).after_offer(position);
        } else {
            (*claim).term_id = Frame::around((*buffer).data).term_id();
            std::mem::forget(guard);
        }
        position
    }
}

/// Commits (`commit` is 1) or aborts (0) a claim. Returns 0, or an error code.
///
/// # Safety
/// `claim` is a successful claim on `gate` that was not finished before.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_claim_finish(gate: *const Gate, claim: *mut Claim, commit: i32) -> i32 {
    // SAFETY: the unfinished claim keeps the gate entered, so the log buffer is still mapped.
    unsafe {
        let result = match (*gate).resource().publication() {
            Some(publication) if publication.is_closed() => Code::Closed as i32,
            _ if !(*claim).is_held() => Code::ClaimLost as i32,
            _ if commit != 0 => to_code(aeron_buffer_claim_commit(&raw mut (*claim).buffer)),
            _ => to_code(aeron_buffer_claim_abort(&raw mut (*claim).buffer)),
        };
        (*gate).after_offer(result.into()); // an aborted claim may have held back later messages
        seriatim_gate_leave(gate);
        result
    }
}
