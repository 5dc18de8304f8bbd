//! A client's subscriptions, and the queue of those with updates pending.

use crate::market::book_copy::CopyRequest;
use crate::market::feed::{Feed, Trade};
use crate::market::view::BookView;
use marketdata::message::TradingPhase;
use std::collections::{BTreeMap, VecDeque};

/// Maximum number of subscriptions per client.
pub const SUBSCRIPTIONS_MAX: usize = 10_000;

/// Maximum number of books copied for one client per cycle.
const COPY_REQUESTS_MAX: usize = 1_024;

/// Identifies the subscription to one instrument of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SubscriptionKey {
    /// Instrument id.
    pub instrument: u32,
    /// The request's number within this connection.
    pub number: u32,
}

/// The data that a subscription delivers.
#[derive(Debug)]
pub enum Subject {
    /// Book, trades and statistics.
    Book(Box<BookView>),
    /// Trading status.
    Status {
        /// `SecurityStatusReqID` (324).
        id: Box<[u8]>,
        /// Encoded routing fields of the responses.
        route: Box<[u8]>,
        /// The phase in the last message.
        last_sent: Option<TradingPhase>,
        /// No response was sent yet.
        is_new: bool,
        /// The request is for one response, without updates.
        is_snapshot_only: bool,
    },
}

#[derive(Debug)]
struct Subscription {
    subject: Subject,
    is_due: bool,
}

/// The subscriptions of one client.
#[derive(Debug, Default)]
pub struct Subscriptions {
    all: BTreeMap<SubscriptionKey, Subscription>,
    /// Request numbers, by message type and request id.
    requests: BTreeMap<Box<[u8]>, u32>,
    number: u32,
    due: VecDeque<SubscriptionKey>,
}

impl Subscriptions {
    /// Returns true if a request with this type and id is active.
    pub fn has(&self, kind: &[u8], id: &[u8]) -> bool {
        self.requests.contains_key(&request_key(kind, id))
    }

    /// Returns true if `count` more subscriptions are allowed.
    pub fn has_capacity_for(&self, count: usize) -> bool {
        self.all.len() + count <= SUBSCRIPTIONS_MAX
    }

    /// Allocates a request number.
    pub fn allocate_number(&mut self) -> u32 {
        self.number = self.number.wrapping_add(1);
        self.number
    }

    /// Allocates a number for a request that stays active until [`Subscriptions::end`].
    pub fn begin(&mut self, kind: &[u8], id: &[u8]) -> u32 {
        let number = self.allocate_number();
        self.requests.insert(request_key(kind, id), number);
        number
    }

    /// Adds a subscription, which is due at once.
    pub fn add(&mut self, key: SubscriptionKey, subject: Subject) {
        self.all.insert(key, Subscription { subject, is_due: true });
        self.due.push_back(key);
    }

    /// Removes all subscriptions of a request. Returns false if there is no such request.
    pub fn end(&mut self, kind: &[u8], id: &[u8]) -> bool {
        let Some(number) = self.requests.remove(&request_key(kind, id)) else { return false };
        self.all.retain(|key, _| key.number != number);
        true
    }

    /// Removes one subscription.
    pub fn remove(&mut self, key: SubscriptionKey) {
        self.all.remove(&key);
    }

    /// Returns the subject of a subscription.
    pub fn get(&mut self, key: SubscriptionKey) -> Option<&mut Subject> {
        self.all.get_mut(&key).map(|subscription| &mut subscription.subject)
    }

    /// Marks the subscriptions whose instruments changed in this cycle.
    pub fn mark_changed(&mut self, feed: &Feed) {
        if feed.has_availability_changed() {
            self.require_snapshots();
        }
        for instrument in &feed.changed {
            let current = feed.current_id(*instrument);
            let has_moved = current != *instrument && self.move_all(*instrument, current);
            let is_rebuilt = has_moved || feed.rebuilt.contains(instrument);
            for (key, subscription) in self.all.range_mut(keys_of(current)) {
                if let Subject::Book(view) = &mut subscription.subject {
                    view.mark_changed(is_rebuilt);
                }
                mark_due(&mut self.due, *key, subscription);
            }
        }
    }

    /// Moves the subscriptions of a retired id to `instrument`. Returns false if there were none.
    fn move_all(&mut self, retired: u32, instrument: u32) -> bool {
        let keys: Vec<_> = self.all.range(keys_of(retired)).map(|(key, _)| *key).collect();
        for key in &keys {
            if let Some(subscription) = self.all.remove(key) {
                self.add(SubscriptionKey { instrument, ..*key }, subscription.subject);
            }
        }
        !keys.is_empty()
    }

    /// Requests copies of the books that have updates due.
    pub fn request_copies(&self, now_ns: i64, requests: &mut Vec<CopyRequest>) {
        let due_requests =
            self.due.iter().take(COPY_REQUESTS_MAX).filter_map(|key| match &self.all.get(key)?.subject {
                Subject::Book(view) => view.copy_request(key.instrument, now_ns),
                Subject::Status { .. } => Some(CopyRequest { instrument: key.instrument, depth: 0 }),
            });
        requests.extend(due_requests);
    }

    /// Passes the trade at `position` to the subscriptions of its instrument.
    pub fn add_trade(&mut self, position: u64, trade: &Trade, feed: &Feed) {
        for (key, subscription) in self.all.range_mut(keys_of(feed.current_id(trade.instrument))) {
            if let Subject::Book(view) = &mut subscription.subject {
                view.add_trade(position, trade);
                mark_due(&mut self.due, *key, subscription);
            }
        }
        for instrument in
            std::iter::successors(trade.is_bust.then_some(trade.instrument), |id| feed.instruments.successor(*id))
        {
            for (key, subscription) in self.all.range_mut(keys_of(instrument)) {
                if let Subject::Book(view) = &mut subscription.subject {
                    view.correct_last_price(position, trade.id);
                    mark_due(&mut self.due, *key, subscription);
                }
            }
        }
    }

    /// Returns true if any subscription includes trades.
    pub fn wants_trades(&self) -> bool {
        self.all
            .values()
            .any(|subscription| matches!(&subscription.subject, Subject::Book(view) if view.wants_trades()))
    }

    /// Makes every subscription due, with a snapshot for each book.
    pub fn require_snapshots(&mut self) {
        for (key, subscription) in &mut self.all {
            if let Subject::Book(view) = &mut subscription.subject {
                view.mark_changed(true);
            }
            mark_due(&mut self.due, *key, subscription);
        }
    }

    /// Returns the number of due subscriptions.
    pub fn due_count(&self) -> usize {
        self.due.len()
    }

    /// Dequeues the next due subscription.
    pub fn take_due(&mut self) -> Option<SubscriptionKey> {
        let key = self.due.pop_front()?;
        if let Some(subscription) = self.all.get_mut(&key) {
            subscription.is_due = false;
        }
        Some(key)
    }

    /// Queues a subscription that still has an update pending.
    pub fn requeue(&mut self, key: SubscriptionKey) {
        if let Some(subscription) = self.all.get_mut(&key) {
            mark_due(&mut self.due, key, subscription);
        }
    }
}

fn keys_of(instrument: u32) -> std::ops::RangeInclusive<SubscriptionKey> {
    SubscriptionKey { instrument, number: 0 }..=SubscriptionKey { instrument, number: u32::MAX }
}

fn request_key(kind: &[u8], id: &[u8]) -> Box<[u8]> {
    [kind, id].concat().into()
}

fn mark_due(due: &mut VecDeque<SubscriptionKey>, key: SubscriptionKey, subscription: &mut Subscription) {
    if !std::mem::replace(&mut subscription.is_due, true) {
        due.push_back(key);
    }
}
