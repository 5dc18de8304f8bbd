//! Conflation of market data: subscribers with the same depth and rate share each encoded update.

use crate::limits::INITIAL_TRADES;
use crate::market::cache::MarketView;
use crate::market::subscription::{ConflationSettings, Selection, Subscription};
use crate::market::topic::{MessageWriter, SharedFrame, Topic};
use crate::market::trades::TradeWindow;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

const SECOND_NS: i64 = 1_000_000_000;

/// The subscribers with the same settings. Changes are published to them in numbered rounds, at a limited rate.
#[derive(Debug)]
pub struct ConflationGroup {
    settings: ConflationSettings,
    /// Earliest time of the next round.
    next_ns: i64,
    round: u64,
    /// Number of the last public message that the group has processed.
    number: u64,
    /// Last value of the cache's change counter that the group has processed.
    change: u64,
    /// True once subscribers have been notified that market data is unavailable.
    is_stale: bool,
    /// True if a subscriber has joined since the last round, and may be waiting for the next.
    has_new_subscriber: bool,
    topics: BTreeMap<u32, Topic>,
    /// The instruments, ordered by the round of their last update.
    by_round: BTreeSet<(u64, u32)>,
    /// Number of subscribers to all instruments, and per instrument.
    all_subscribers: usize,
    subscribers: BTreeMap<u32, usize>,
    /// Subscribed instruments that have not been published yet.
    unpublished: BTreeSet<u32>,
}

impl ConflationGroup {
    /// Creates a group without subscribers.
    pub fn new(settings: ConflationSettings) -> Self {
        Self {
            settings,
            next_ns: 0,
            round: 0,
            number: 0,
            change: 0,
            is_stale: false,
            has_new_subscriber: false,
            topics: BTreeMap::new(),
            by_round: BTreeSet::new(),
            all_subscribers: 0,
            subscribers: BTreeMap::new(),
            unpublished: BTreeSet::new(),
        }
    }

    /// Adds a subscriber to these instruments.
    pub fn join(&mut self, selection: &Selection, view: MarketView) {
        match selection {
            Selection::All => {
                self.all_subscribers += 1;
                self.unpublished.extend(view.book.listings().iter().map(|listing| view.topic(listing)));
            }
            Selection::Only(instruments) => {
                for instrument in instruments {
                    *self.subscribers.entry(*instrument).or_default() += 1;
                    self.unpublished.insert(*instrument);
                }
            }
        }
        self.unpublished.retain(|instrument| !self.topics.contains_key(instrument));
        self.has_new_subscriber = true;
    }

    /// Removes a subscriber to these instruments. Returns false if the group is now empty.
    pub fn leave(&mut self, selection: &Selection) -> bool {
        match selection {
            Selection::All => self.all_subscribers -= 1,
            Selection::Only(instruments) => {
                for instrument in instruments {
                    let count = self.subscribers.entry(*instrument).or_default();
                    *count = count.saturating_sub(1);
                    if *count == 0 {
                        self.subscribers.remove(instrument);
                    }
                }
            }
        }
        if self.all_subscribers == 0 {
            let subscribers = &self.subscribers;
            self.topics.retain(|instrument, _| subscribers.contains_key(instrument));
            self.by_round.retain(|(_, instrument)| subscribers.contains_key(instrument));
            self.unpublished.retain(|instrument| subscribers.contains_key(instrument));
        }
        self.all_subscribers > 0 || !self.subscribers.is_empty()
    }

    /// Encodes the changes since the last round, if the next round is due. Returns true if a subscriber may have
    /// updates pending.
    pub fn poll(&mut self, view: MarketView, now_ns: i64, writer: &mut MessageWriter) -> bool {
        let cache = view.cache;
        if now_ns < self.next_ns || !(cache.is_current() || cache.is_lost()) {
            return false;
        }
        let staleness_changed = std::mem::replace(&mut self.is_stale, cache.is_lost()) != cache.is_lost();
        let mut dirty = std::mem::take(&mut self.unpublished);
        if staleness_changed {
            dirty.extend(self.topics.keys());
        }
        if cache.is_current() {
            let changed = cache.changed_since(self.change).filter_map(|id| view.book.listing(id));
            // In an old journal, a retirement may leave the symbol to a duplicate.
            let with_owners =
                changed.flat_map(|listing| view.book.find(&listing.terms.symbol).into_iter().chain([listing]));
            let changed = with_owners.map(|listing| view.topic(listing));
            dirty.extend(
                changed.filter(|instrument| self.all_subscribers > 0 || self.subscribers.contains_key(instrument)),
            );
            self.change = cache.change_counter();
        }
        let (round, mut has_updates) = (self.round + 1, false);
        for instrument in dirty {
            let Some(listing) = view.book.latest_with_symbol(instrument) else { continue };
            if listing.is_retired
                && !self.topics.contains_key(&instrument)
                && !self.subscribers.contains_key(&instrument)
            {
                continue;
            }
            let topic = self.topics.entry(instrument).or_insert_with(|| Topic::new(listing));
            if topic.update(listing, self.settings.depth, view, staleness_changed, writer) {
                self.by_round.remove(&(topic.rounds[0], instrument));
                self.by_round.insert((round, instrument));
                topic.rounds = [round, topic.rounds[0]];
                topic.retired_round = topic.is_retired().then(|| topic.retired_round.unwrap_or(round));
                has_updates = true;
            }
        }
        self.number = cache.number();
        if has_updates {
            let interval_ns = SECOND_NS / i64::from(self.settings.per_second);
            let is_on_schedule = now_ns - self.next_ns < interval_ns;
            self.next_ns = if is_on_schedule { self.next_ns } else { now_ns } + interval_ns;
            self.round = round;
        }
        std::mem::take(&mut self.has_new_subscriber) || has_updates
    }

    /// Returns the earliest time of the next round.
    pub fn next_round_ns(&self) -> i64 {
        self.next_ns
    }

    /// Returns true if the subscriber has updates pending.
    pub fn has_updates(&self, subscription: &Subscription) -> bool {
        let can_start = self.unpublished.is_empty() && self.number >= subscription.number;
        subscription.round < self.round && (subscription.round > 0 || can_start)
    }

    /// Passes a subscriber's pending messages to `send`: for each instrument the latest delta if the subscriber has all
    /// earlier ones, otherwise a snapshot.
    pub fn deliver(
        &mut self,
        subscription: &mut Subscription,
        view: MarketView,
        writer: &mut MessageWriter,
        send: &mut impl FnMut(SharedFrame),
    ) {
        let (seen_round, number) = (subscription.round, subscription.number);
        let mut send_topic = |instrument: u32, topic: &mut Topic| {
            if seen_round > 0 && topic.rounds[1] <= seen_round {
                send(Rc::clone(&topic.latest));
                return;
            }
            let trades = view.cache.trades(topic.instrument);
            let window = match subscription.after.get(&instrument) {
                _ if seen_round > 0 => TradeWindow::capped(trades.count_new(number, topic.number)),
                Some(after) => TradeWindow::all(trades.count_between(*after, topic.number)),
                None => TradeWindow::all(INITIAL_TRADES),
            };
            send(topic.snapshot(window, view, writer));
        };
        match &subscription.selection {
            Selection::All => {
                // An instrument's last message under a symbol precedes the first of another that has taken the symbol.
                for is_retired in [true, false] {
                    for (_, instrument) in self.by_round.range((seen_round + 1, 0)..) {
                        if let Some(topic) = self.topics.get_mut(instrument)
                            && topic.retired_round.is_some() == is_retired
                            && topic.is_broadcast(seen_round, view)
                        {
                            send_topic(*instrument, topic);
                        }
                    }
                }
            }
            Selection::Only(instruments) => {
                for instrument in instruments {
                    if let Some(topic) = self.topics.get_mut(instrument).filter(|topic| topic.rounds[0] > seen_round) {
                        send_topic(*instrument, topic);
                    }
                }
            }
        }
        (subscription.round, subscription.number) = (self.round, self.number);
        subscription.after.clear();
    }
}
