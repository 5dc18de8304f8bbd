//! A page of closed orders or of executions, collected from replays of a session's past events.

use crate::trading::account::{QueryError, write_executions, write_orders};
use crate::trading::orders::{Execution, OrderTracker, TrackedOrder};
use engine::order_state::State;
use engine::rows::EventRow;
use gateways::instruments::Instruments;
use recorder::holdings::Bust;
use std::collections::BTreeMap;
use std::ops::Range;

/// The conditions that an entry must meet. `None` accepts any value.
pub struct Filter {
    /// True for executions, false for closed orders.
    pub wants_executions: bool,
    /// The time range within which the execution occurred, or the order ended.
    pub times_ns: Range<i64>,
    /// Instrument ids.
    pub instruments: Option<Vec<u32>>,
    /// The order's side.
    pub side: Option<u8>,
    /// The order's id.
    pub order_id: Option<u64>,
    /// The client's own name for the order.
    pub client_order_id: Option<String>,
    /// True for filled orders, false for cancelled ones.
    pub is_filled: Option<bool>,
}

impl Filter {
    fn accepts(&self, instrument: u32, side: u8, client_order_id: Option<&str>) -> bool {
        self.instruments.as_ref().is_none_or(|ids| ids.contains(&instrument))
            && self.side.is_none_or(|wanted| wanted == side)
            && self.client_order_id.as_deref().is_none_or(|wanted| Some(wanted) == client_order_id)
    }
}

/// A page of the newest or the oldest matching entries. It may be filled by several replays, in any order.
pub struct HistoryPage {
    /// The state of the current replay. Replace it to start another.
    pub tracker: OrderTracker,
    /// The busts to apply to closed orders. They may lie beyond the events that are searched.
    busts: BTreeMap<u64, Vec<Bust>>,
    /// The client order ids of those orders. A replay that starts after an order's end lacks them.
    busted_ids: BTreeMap<u64, String>,
    filter: Filter,
    /// The session event numbers to search.
    events: Range<u64>,
    limit: usize,
    is_newest_first: bool,
    /// The entries, by event number. The filter decides which of the two maps is used.
    orders: BTreeMap<u64, TrackedOrder>,
    executions: BTreeMap<u64, Execution>,
    overflow: Option<u64>,
}

impl HistoryPage {
    /// Creates a page for up to `limit` entries among these event numbers.
    pub fn new(filter: Filter, events: Range<u64>, limit: usize, is_newest_first: bool) -> Self {
        let (tracker, busts, busted_ids, orders, executions) = Default::default();
        Self { tracker, busts, busted_ids, filter, events, limit, is_newest_first, orders, executions, overflow: None }
    }

    /// Takes the busts from the session's current state.
    pub fn use_busts_of(&mut self, current: &OrderTracker) {
        self.busts.clone_from(&current.holdings.busts);
        let named = |id: &u64| Some((*id, current.find(*id)?.client_order_id.as_deref()?.to_owned()));
        self.busted_ids = self.busts.keys().filter_map(named).collect();
    }

    /// Continues the replay, like [`OrderTracker::replay`].
    pub fn replay<'a>(&mut self, events: &[EventRow], commands: impl Iterator<Item = (u64, &'a [u8])>) {
        self.tracker.record_commands(events, commands);
        let mut results = Vec::new();
        for event in events {
            let was_live = self.tracker.find(event.order_id).is_some_and(|order| order.now.state == State::Live);
            let previous = self.tracker.timeline.last().number;
            self.tracker.on_events(std::slice::from_ref(event), &mut results);
            let (filter, number) = (&self.filter, self.tracker.timeline.last_event());
            let is_in_range = self.events.contains(&number) && filter.times_ns.contains(&event.time_ns);
            if !is_in_range || filter.order_id.is_some_and(|id| id != event.order_id) {
                continue;
            }
            if filter.wants_executions {
                let Some(mut execution) = self.tracker.executions(previous, u64::MAX).next().cloned() else { continue };
                if let Some(id) = self.busted_ids.get(&event.order_id) {
                    execution.client_order_id = Some(id.as_str().into());
                }
                if filter.accepts(execution.instrument, execution.side, execution.client_order_id.as_deref()) {
                    self.executions.insert(number, execution);
                }
            } else if let Some(order) = self.tracker.find(event.order_id)
                && was_live
                && order.now.state != State::Live
                && filter.accepts(order.now.instrument, order.now.side, order.client_order_id.as_deref())
            {
                let mut order = order.clone();
                let busts = self.busts.get(&event.order_id).into_iter().flatten();
                busts.filter(|bust| bust.seq > event.seq).for_each(|bust| order.apply_event(&bust.event()));
                if filter.is_filled.is_none_or(|wanted| wanted == (order.now.state == State::Filled)) {
                    self.orders.insert(number, order);
                }
            }
            self.trim();
        }
    }

    fn trim(&mut self) {
        fn pop<T>(entries: &mut BTreeMap<u64, T>, oldest: bool) -> Option<u64> {
            if oldest { entries.pop_first() } else { entries.pop_last() }.map(|(number, _)| number)
        }
        if self.orders.len() + self.executions.len() > self.limit {
            let oldest = self.is_newest_first;
            let dropped = pop(&mut self.orders, oldest).or_else(|| pop(&mut self.executions, oldest));
            let candidates = self.overflow.into_iter().chain(dropped);
            self.overflow = if self.is_newest_first { candidates.max() } else { candidates.min() };
        }
    }

    /// Returns the event number of the first matching entry that did not fit.
    pub fn overflow(&self) -> Option<u64> {
        self.overflow
    }

    /// Returns the entries as a JSON array.
    pub fn entries(&self, instruments: &Instruments) -> Result<Vec<u8>, QueryError> {
        let mut text = Vec::new();
        match (self.filter.wants_executions, self.is_newest_first) {
            (true, true) => write_executions(&mut text, self.executions.values().rev(), instruments),
            (true, false) => write_executions(&mut text, self.executions.values(), instruments),
            (false, true) => write_orders(&mut text, self.orders.values().rev(), instruments),
            (false, false) => write_orders(&mut text, self.orders.values(), instruments),
        }?;
        Ok(text)
    }
}
