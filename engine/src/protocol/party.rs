//! Selects one party of a two-sided event.

/// The party for which an event is encoded. It matters only for fills and busts, where each party gets its own side.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recipient {
    /// The event's session; for a trade, the taker.
    Owner,
    /// The resting side of a trade.
    Maker,
}
