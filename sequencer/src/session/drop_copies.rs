//! Drop copy subscriptions: which session receives copies of which other session's events. Replicated state.

use crate::limits::{COPY_SOURCES_MAX, COPY_SUBSCRIBERS_MAX};
use engine::hash;
use std::collections::{BTreeMap, BTreeSet};

/// A subscriber's position in its drop copies, which have no numbers. It has received all copies of the frames before
/// `seq`, and the first `count` copies of frame `seq`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct CopyPosition {
    /// The seq of a frame.
    pub seq: u64,
    /// The number of that frame's copies received.
    pub count: u32,
}

impl CopyPosition {
    /// Returns the position after all copies of the frame with this seq.
    pub fn after(seq: u64) -> Self {
        Self { seq: seq.saturating_add(1), count: 0 }
    }
}

/// All drop copy subscriptions, indexed in both directions.
#[derive(Default)]
pub struct DropCopies {
    /// Subscribers by source session.
    subscribers: BTreeMap<u32, BTreeSet<u32>>,
    /// Source sessions by subscriber.
    sources: BTreeMap<u32, Sources>,
}

#[derive(Default)]
struct Sources {
    sessions: BTreeSet<u32>,
    digest: u64,
}

impl DropCopies {
    /// Returns true if there is no subscription.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.sources.is_empty()
    }

    /// Iterates over the subscribers of `source`.
    pub fn subscribers(&self, source: u32) -> impl Iterator<Item = u32> {
        self.subscribers.get(&source).into_iter().flatten().copied()
    }

    /// Iterates over the sessions that `subscriber` subscribes to.
    pub fn sources(&self, subscriber: u32) -> impl Iterator<Item = u32> {
        self.sources.get(&subscriber).into_iter().flat_map(|sources| &sources.sessions).copied()
    }

    /// Iterates over all pairs of subscriber and source, ascending.
    pub fn iter(&self) -> impl Iterator<Item = (u32, u32)> {
        self.sources
            .iter()
            .flat_map(|(&subscriber, sources)| sources.sessions.iter().map(move |&source| (subscriber, source)))
    }

    /// Returns an order-independent digest of the sources of `subscriber`; 0 if it has none.
    #[inline(always)]
    pub fn digest(&self, subscriber: u32) -> u64 {
        self.sources.get(&subscriber).map_or(0, |sources| sources.digest)
    }

    /// Subscribes `subscriber` to `source`. Returns false if a limit is reached.
    pub fn add(&mut self, subscriber: u32, source: u32) -> bool {
        let (subscribers, sources) =
            (self.subscribers.entry(source).or_default(), self.sources.entry(subscriber).or_default());
        let is_subscribed = subscribers.contains(&subscriber);
        let has_capacity = subscribers.len() < COPY_SUBSCRIBERS_MAX && sources.sessions.len() < COPY_SOURCES_MAX;
        if has_capacity && !is_subscribed {
            subscribers.insert(subscriber);
            sources.sessions.insert(source);
            sources.digest ^= digest(source);
        }
        self.remove_empty(subscriber, source);
        is_subscribed || has_capacity
    }

    /// Unsubscribes `subscriber` from `source`.
    pub fn remove(&mut self, subscriber: u32, source: u32) {
        if let Some(sources) = self.sources.get_mut(&subscriber)
            && sources.sessions.remove(&source)
        {
            sources.digest ^= digest(source);
        }
        if let Some(subscribers) = self.subscribers.get_mut(&source) {
            subscribers.remove(&subscriber);
        }
        self.remove_empty(subscriber, source);
    }

    /// Removes all subscriptions of and to an expired session.
    pub fn forget(&mut self, session: u32) {
        for source in self.sources(session).collect::<Vec<_>>() {
            self.remove(session, source);
        }
        for subscriber in self.subscribers(session).collect::<Vec<_>>() {
            self.remove(subscriber, session);
        }
    }

    /// Removes empty entries, so that the maps hold only real subscriptions.
    fn remove_empty(&mut self, subscriber: u32, source: u32) {
        if self.subscribers.get(&source).is_some_and(BTreeSet::is_empty) {
            self.subscribers.remove(&source);
        }
        if self.sources.get(&subscriber).is_some_and(|sources| sources.sessions.is_empty()) {
            self.sources.remove(&subscriber);
        }
    }
}

/// Hashes a session id. Ids are never 0, so neither is the result.
#[inline(always)]
fn digest(session: u32) -> u64 {
    hash::chain(u64::from(session), hash::SEED)
}
