//! A client's subscription and its position in the stream of updates.

use std::collections::{BTreeMap, BTreeSet};

/// Depth and update rate. Subscribers with equal settings form a conflation group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ConflationSettings {
    /// Price levels per side.
    pub depth: usize,
    /// Maximum messages per second for each instrument.
    pub per_second: u32,
}

/// The instruments of a subscription.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Selection {
    /// All instruments, including those listed later.
    All,
    /// The instruments with these ids.
    Only(BTreeSet<u32>),
}

/// The state of one subscriber.
#[derive(Debug)]
pub struct Subscription {
    /// The settings, which identify its conflation group.
    pub settings: ConflationSettings,
    /// The subscribed instruments.
    pub selection: Selection,
    /// By instrument: the number of the last trade that the client had when it subscribed.
    pub after: BTreeMap<u32, u64>,
    /// The group's last round that was delivered; 0 before the first.
    pub round: u64,
    /// Number of the last public message that `round` covered. Before the first round: the number that the group
    /// must reach before delivery begins.
    pub number: u64,
}
