//! Offers one message, a message in parts, or many messages in one call.

use std::ffi::c_void;
use std::sync::Arc;

use super::gate::{Gate, GateGuard};
use super::resource::Publication;
use aeron_io::sys::*;
use recorder_io::follower::outbox;
use sequencer_io::error::Code;

/// Maximum offer attempts. A term rotation returns `ADMIN_ACTION` once, and the next attempt succeeds.
const ADMIN_ACTION_TRIES: usize = 8;

/// The reserved value, which goes into the header of every frame of a message.
struct Reserved(i64);

impl Reserved {
    /// Returns Aeron's supplier and its argument. Zero needs no supplier.
    fn supplier(&self) -> (aeron_reserved_value_supplier_t, *mut c_void) {
        let value = (&raw const self.0).cast_mut().cast();
        if self.0 == 0 { (None, std::ptr::null_mut()) } else { (Some(supply), value) }
    }
}

unsafe extern "C" fn supply(value: *mut c_void, _frame: *mut u8, _length: usize) -> i64 {
    // SAFETY: Aeron passes back the pointer from `supplier`, which is valid during the offer.
    unsafe { *value.cast::<i64>() }
}

impl Publication {
    /// # Safety
    /// The publication is held open and `length` bytes at `message` are readable.
    unsafe fn offer(self, message: *const u8, length: usize, reserved: &Reserved) -> i64 {
        let (supplier, value) = reserved.supplier();
        // SAFETY: the publication is open, the message is readable, and `value` outlives the call.
        unsafe {
            match self {
                Publication::Shared(publication) => {
                    aeron_publication_offer(publication, message, length, supplier, value)
                }
                Publication::Exclusive(publication) => {
                    aeron_exclusive_publication_offer(publication, message, length, supplier, value)
                }
            }
        }
    }

    /// # Safety
    /// The publication is held open and `length` bytes at `message` are readable.
    unsafe fn offer_through_rotation(self, message: *const u8, length: usize, reserved: &Reserved) -> i64 {
        let mut result = AERON_PUBLICATION_ADMIN_ACTION;
        for _ in 0..ADMIN_ACTION_TRIES {
            // SAFETY: the publication is open and the message is readable.
            result = unsafe { self.offer(message, length, reserved) };
            if result != AERON_PUBLICATION_ADMIN_ACTION {
                break;
            }
        }
        result
    }
}

/// Enters a publication's gate.
///
/// # Safety
/// `gate` is live.
pub unsafe fn enter<'a>(gate: *const Gate) -> Result<(Publication, GateGuard<'a>), Code> {
    // SAFETY: `gate` is live.
    let gate: &'a Gate = unsafe { &*gate };
    let publication = gate.resource().publication().ok_or(Code::Closed)?;
    Ok((publication, gate.enter()?))
}

/// # Safety
/// `gate` is a live publication's gate, and `length` bytes at `message` are readable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_offer(
    gate: *const Gate,
    message: *const u8,
    length: usize,
    reserved_value: i64,
) -> i64 {
    // SAFETY: the entered gate keeps the publication open, and the message is readable.
    unsafe {
        match enter(gate) {
            Ok((publication, _guard)) => {
                (*gate).after_offer(publication.offer(message, length, &Reserved(reserved_value)))
            }
            Err(code) => code as i64,
        }
    }
}

/// # Safety
/// `gate` is a live publication's gate, and each of the `count` parts is readable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_offer_parts(
    gate: *const Gate,
    parts: *mut aeron_iovec_t,
    count: usize,
    reserved_value: i64,
) -> i64 {
    let reserved = Reserved(reserved_value);
    let (supplier, value) = reserved.supplier();
    // SAFETY: the entered gate keeps the publication open, the parts are readable, and `value` outlives the call.
    unsafe {
        match enter(gate) {
            Ok((Publication::Shared(publication), _guard)) => {
                (*gate).after_offer(aeron_publication_offerv(publication, parts, count, supplier, value))
            }
            Ok((Publication::Exclusive(publication), _guard)) => {
                (*gate).after_offer(aeron_exclusive_publication_offerv(publication, parts, count, supplier, value))
            }
            Err(code) => code as i64,
        }
    }
}

/// Offers `count` messages of `length` bytes that start `stride` bytes apart.
///
/// # Safety
/// `gate` is a live publication's gate, the rows are readable, and `position` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_offer_rows(
    gate: *const Gate,
    rows: *const u8,
    length: usize,
    stride: usize,
    count: usize,
    reserved_value: i64,
    position: *mut i64,
) -> i64 {
    // SAFETY: `gate` and `position` are valid, and each of the `count` rows is readable.
    unsafe { offer_each(gate, count, Reserved(reserved_value), position, |index| (rows.add(index * stride), length)) }
}

/// Offers `count` messages with these lengths and offsets, in bytes. If `offsets` is null, the messages are contiguous.
///
/// # Safety
/// `gate` is a live publication's gate, `lengths` and a non-null `offsets` have `count` entries, every message is
/// readable, and `position` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_offer_lengths(
    gate: *const Gate,
    messages: *const u8,
    lengths: *const i64,
    offsets: *const i64,
    count: usize,
    reserved_value: i64,
    position: *mut i64,
) -> i64 {
    let mut next = 0;
    // SAFETY: `gate` and `position` are valid, and each index below `count` describes a readable message.
    unsafe {
        offer_each(gate, count, Reserved(reserved_value), position, |index| {
            let length = *lengths.add(index) as usize;
            let offset = if offsets.is_null() { next } else { *offsets.add(index) as usize };
            next = offset + length;
            (messages.add(offset), length)
        })
    }
}

/// Offers messages until one fails, and returns how many were sent. `position` receives the last position, or the code
/// of the failure.
///
/// # Safety
/// `gate` is live, `position` is writable, and `message` returns readable bytes for each index below `count`.
unsafe fn offer_each(
    gate: *const Gate,
    count: usize,
    reserved: Reserved,
    position: *mut i64,
    mut message: impl FnMut(usize) -> (*const u8, usize),
) -> i64 {
    // SAFETY: the entered gate keeps the publication open, `position` is writable, and each message is readable.
    unsafe {
        let (publication, _guard) = match enter(gate) {
            Ok(entered) => entered,
            Err(code) => {
                *position = code as i64;
                return 0;
            }
        };
        let refused = (0..count).find(|index| {
            let (start, length) = message(*index);
            *position = publication.offer_through_rotation(start, length, &reserved);
            *position < 0
        });
        if refused.is_some_and(|index| index > 0) {
            (*gate).after_offer(0);
        }
        (*gate).after_offer(*position);
        refused.unwrap_or(count) as i64
    }
}

/// An exclusive publication that Python has opened, for a native thread. Python may close it at any time, but must
/// not offer concurrently.
pub struct NativePublication(Arc<Gate>);

impl NativePublication {
    /// Returns `None` unless the gate is that of an exclusive publication.
    ///
    /// # Safety
    /// `gate_address` is that of a live gate.
    pub unsafe fn new(gate_address: usize) -> Option<Self> {
        // SAFETY: the gate is live.
        let gate = unsafe { Gate::share(gate_address) };
        matches!(gate.resource().publication(), Some(Publication::Exclusive(_))).then_some(Self(gate))
    }
}

impl outbox::Publication for NativePublication {
    fn offer(&mut self, message: &[u8]) -> i64 {
        // SAFETY: the entered gate keeps the publication open.
        unsafe {
            match enter(Arc::as_ptr(&self.0)) {
                Ok((publication, _guard)) => {
                    let result = publication.offer_through_rotation(message.as_ptr(), message.len(), &Reserved(0));
                    if result < 0 { self.0.after_offer(result) } else { result }
                }
                Err(code) => code as i64,
            }
        }
    }

    fn wake(&mut self) {
        if let Ok(_guard) = self.0.enter() {
            self.0.after_offer(0);
        }
    }
}
