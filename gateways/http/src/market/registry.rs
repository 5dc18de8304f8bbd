//! The registry of market data subscribers.

use crate::market::cache::MarketView;
use crate::market::conflation::ConflationGroup;
use crate::market::request::SubscribeRequest;
use crate::market::subscription::{ConflationSettings, Selection, Subscription};
use crate::market::topic::{MessageWriter, SharedFrame};
use std::collections::BTreeMap;

/// All subscribers, by conflation group.
pub struct SubscriberRegistry {
    groups: BTreeMap<ConflationSettings, ConflationGroup>,
    writer: MessageWriter,
}

impl SubscriberRegistry {
    /// Creates an empty registry. `encode_frame` wraps a message's text for the wire.
    pub fn new(encode_frame: fn(&[u8]) -> SharedFrame) -> Self {
        Self { groups: BTreeMap::new(), writer: MessageWriter::new(encode_frame) }
    }

    /// Adds a subscriber. If the request has an unknown symbol, returns that symbol as the error.
    pub fn join<'a>(&mut self, request: &'a SubscribeRequest, view: MarketView) -> Result<Subscription, &'a str> {
        let find = |symbol: &'a String| {
            view.book.find(symbol.as_bytes()).map(|listing| view.topic(listing)).ok_or(symbol.as_str())
        };
        let selection = match &request.subscribe {
            None => Selection::All,
            Some(symbols) => Selection::Only(symbols.iter().map(find).collect::<Result<_, _>>()?),
        };
        let after = request.after.iter().map(|(symbol, number)| Ok((find(symbol)?, *number)));
        let after = after.collect::<Result<_, &str>>()?;
        let settings = request.settings;
        self.groups.entry(settings).or_insert_with(|| ConflationGroup::new(settings)).join(&selection, view);
        // The group's last round may be older than the client's last trade, which the next delta would then repeat.
        let number = if request.after.is_empty() { 0 } else { view.cache.number() };
        Ok(Subscription { settings, selection, after, round: 0, number })
    }

    /// Removes a subscription, because its client has left or is replacing it.
    pub fn leave(&mut self, subscription: &Subscription) {
        if let Some(group) = self.groups.get_mut(&subscription.settings)
            && !group.leave(&subscription.selection)
        {
            self.groups.remove(&subscription.settings); // it was the group's last subscriber
        }
    }

    /// Encodes the changes for each group whose round is due. Returns true if a subscriber may have updates pending.
    pub fn poll(&mut self, view: MarketView, now_ns: i64) -> bool {
        let writer = &mut self.writer;
        self.groups.values_mut().fold(false, |has_updates, group| group.poll(view, now_ns, writer) | has_updates)
    }

    /// Returns when to poll again for the changes that a poll at `now_ns` may have held back.
    pub fn next_round_ns(&self, now_ns: i64) -> Option<i64> {
        self.groups.values().map(ConflationGroup::next_round_ns).filter(|next_ns| *next_ns > now_ns).min()
    }

    /// Returns true if the subscriber has updates pending.
    pub fn has_updates(&self, subscription: &Subscription) -> bool {
        self.groups.get(&subscription.settings).is_some_and(|group| group.has_updates(subscription))
    }

    /// Passes a subscriber's pending messages to `send`.
    pub fn deliver(&mut self, subscription: &mut Subscription, view: MarketView, send: &mut impl FnMut(SharedFrame)) {
        if let Some(group) = self.groups.get_mut(&subscription.settings) {
            group.deliver(subscription, view, &mut self.writer, send);
        }
    }
}
