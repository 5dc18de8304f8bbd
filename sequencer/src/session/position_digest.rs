//! Tracks whether a session has a position, using one word per session.

use engine::event::Event;
use engine::position::signed_lots;

/// The sum over all instruments of the net lots times a per-instrument multiplier, modulo 2^64. It is 0 for a flat
/// session. The multipliers are odd, so a position in one instrument never gives 0; positions in several do with a
/// probability of about 2^-63.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PositionDigest(pub u64);

impl PositionDigest {
    /// Returns true if the session has sold as much as it has bought in every instrument.
    pub fn is_flat(self) -> bool {
        self.0 == 0
    }

    #[inline(always)]
    pub(crate) fn add(&mut self, change: u64) {
        self.0 = self.0.wrapping_add(change);
    }
}

/// Returns the two sessions of a trade or a bust, each with the change of its digest; `None` for other events.
#[inline(always)]
pub(crate) fn changes(event: &Event) -> Option<[(u32, u64); 2]> {
    let (taker, maker, side, lots, instrument) = match event {
        Event::Filled(fill) => {
            (fill.taker.session, fill.maker.session, fill.taker_side, fill.quantity, fill.instrument)
        }
        Event::TradeBusted(bust) => {
            (bust.first.session, bust.second.session, bust.first_side, -bust.quantity, bust.instrument)
        }
        _ => return None,
    };
    let change = (signed_lots(side, lots) as u64).wrapping_mul(multiplier(instrument));
    Some([(taker, change), (maker, change.wrapping_neg())])
}

/// Returns an instrument's odd multiplier. It is not linear in the id: positions in neighbouring instruments must not
/// cancel out.
#[inline(always)]
fn multiplier(instrument: u32) -> u64 {
    const ODD: u64 = 0x9E37_79B9_7F4A_7C15;
    let mixed = (u64::from(instrument) + 1).wrapping_mul(ODD);
    let mixed = (mixed ^ mixed >> 32).wrapping_mul(ODD);
    (mixed ^ mixed >> 32) | 1
}
