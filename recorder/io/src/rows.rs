//! Event rows as the bytes of a record.

use engine::rows::EventRow;

/// Returns the bytes of rows, without a copy.
pub fn event_bytes(rows: &[EventRow]) -> &[u8] {
    // SAFETY: a row is a `repr(C)` struct of integers without padding, so all these bytes are initialised.
    unsafe { std::slice::from_raw_parts(rows.as_ptr().cast(), size_of_val(rows)) }
}
