//! Short events. Their *base* is the last full `Event` before them. Both ends handle them in place, without expansion.

use super::{Header, MARKER};
use crate::egress::envelope::Envelope;
use messages::SBE_SCHEMA_ID;

/// Flag of the event that ends a response.
const LAST: u8 = 1;
/// Flag of an event that has a command number.
const SOLICITED: u8 = 2;

/// Returns the distance of the envelope's seq from that of `base`, if a short event can carry the envelope.
#[inline(always)]
pub(crate) fn step(base: &Envelope, envelope: &Envelope) -> Option<u8> {
    let step = envelope.seq.wrapping_sub(base.seq);
    let fits = (envelope.session, envelope.time_ns, envelope.epoch) == (base.session, base.time_ns, base.epoch)
        && step | u64::from(envelope.index) <= u64::from(u8::MAX)
        && (envelope.number == base.number.wrapping_add(step) || envelope.number == 0)
        && !envelope.repeated;
    fits.then_some(step as u8)
}

/// Writes a short event and returns its length. `write_body` writes the body of an engine event.
#[inline(always)]
pub(crate) fn write(
    frame: &mut [u8],
    step: u8,
    envelope: &Envelope,
    write_body: impl FnOnce(&mut [u8]) -> usize,
) -> usize {
    let length = write_body(frame);
    debug_assert!(frame[3] == 0, "the template id of an engine event is one byte");
    frame[3] = MARKER | if envelope.last { LAST } else { 0 } | if envelope.number != 0 { SOLICITED } else { 0 };
    (frame[4], frame[5]) = (step, envelope.index as u8);
    length
}

/// Returns the envelope of a short event, and the SBE header of its body.
#[inline(always)]
pub fn read(base: &Envelope, short: &Header) -> (Envelope, Header) {
    const REWRITTEN_BITS: u64 = 0xff_ffff << 24;
    let (flags, step) = (short[3], u64::from(short[4]));
    let envelope = Envelope {
        seq: base.seq.wrapping_add(step),
        number: if flags & SOLICITED != 0 { base.number.wrapping_add(step) } else { 0 },
        index: short[5].into(),
        last: flags & LAST != 0,
        repeated: false,
        ..*base
    };
    (envelope, (u64::from_le_bytes(*short) & !REWRITTEN_BITS | u64::from(SBE_SCHEMA_ID) << 32).to_le_bytes())
}
