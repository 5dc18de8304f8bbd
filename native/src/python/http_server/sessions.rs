//! The sessions and API keys that Python has admitted to the native order path.

use super::Throttle;
use crate::python::http_orders::{OrderCodec, OrderTracker, ResultFields};
use client::link::Slot;
use client_io::shared::AeronLink;
use engine::rows::EventRow;
use http_io::client::{OrderEntry, Route};
use pyo3::prelude::*;
use std::collections::{BTreeMap, BTreeSet};
use std::mem::{replace, take};
use web::trading::batches::{Batch, BatchId, ClientId, Completed};
use web::trading::http_request::{KeyHash, OrderHead};
use web::trading::problem::Problem;

/// Events that are decoded at once, few enough to stay in the CPU cache.
const EVENTS_PER_POLL: usize = 512;
/// Commands after which a cycle flushes the link, so that the node commits them while the rest are parsed.
const FLUSH_COMMANDS: u64 = 64;

/// A logged-on session whose history is loaded.
pub struct Session {
    pub tracker: Py<OrderTracker>,
    /// True if Python waits for the next events.
    pub is_watched: bool,
    /// The logon of the last events. Python must confirm cancel-on-disconnect for a new one.
    pub epoch: u32,
    /// True while its slot is in [`Sessions::used`].
    pub is_used: bool,
    /// The keys that have had a grant for it.
    pub keys: BTreeSet<KeyHash>,
}

/// A key's permission to trade in a session, and its limits of requests and of orders.
pub struct Grant {
    pub slot: Slot,
    pub throttles: [Py<Throttle>; 2],
}

#[derive(Default)]
pub struct Sessions {
    pub by_slot: BTreeMap<Slot, Session>,
    pub grants: BTreeMap<KeyHash, Grant>,
    /// The batches that their clients have yet to take.
    pub completed: Vec<Completed>,
    /// The sessions whose events concern Python, with the results of its commands; `None` if events were missed.
    pub results: Vec<(Slot, Option<Vec<ResultFields>>)>,
    /// The ready sessions that Python must poll itself.
    pub unread: Vec<Slot>,
    /// The sessions that have sent commands since Python last asked.
    used: Vec<Slot>,
    events: Vec<EventRow>,
}

impl Sessions {
    /// Applies the events of the ready sessions. Errors stay in the link, for Python's poll to raise.
    pub fn receive(&mut self, link: &mut AeronLink, codec: &OrderCodec, link_ns: i64) {
        while let Some(slot) = link.take_ready() {
            let Some(session) = self.by_slot.get_mut(&slot) else {
                self.unread.push(slot);
                continue;
            };
            link.receive(slot, EVENTS_PER_POLL, link_ns);
            let count = link.session(slot).events().available(EVENTS_PER_POLL);
            if count == 0 || !is_usable(link, slot) || !link.notices.is_empty() {
                self.unread.push(slot);
                continue;
            }
            if count == EVENTS_PER_POLL {
                link.transport.keep_alive();
            }
            self.events.clear();
            link.take(slot, count, |event, _| self.events.push(*event));
            let (tracker, epoch) = (session.tracker.get(), link.session(slot).logon().map_or(0, |logon| logon.epoch));
            let results = tracker.apply(&self.events, codec).ok().flatten(); // a panic loses events too
            self.completed.append(&mut tracker.batches().completed);
            let is_routine = results.as_ref().is_some_and(Vec::is_empty) && tracker.batches().reused.is_empty();
            if !is_routine || session.is_watched || session.epoch != epoch {
                (session.is_watched, session.epoch) = (false, epoch);
                if results.is_none() {
                    self.remove(slot);
                }
                self.results.push((slot, results));
            }
        }
    }

    pub fn remove(&mut self, slot: Slot) {
        for key in self.by_slot.remove(&slot).into_iter().flat_map(|session| session.keys) {
            if self.grants.get(&key).is_some_and(|grant| grant.slot == slot) {
                self.grants.remove(&key);
            }
        }
    }

    pub fn take_used(&mut self) -> Vec<Slot> {
        let is_used = |slot: &Slot| self.by_slot.get_mut(slot).is_some_and(|session| take(&mut session.is_used));
        self.used.drain(..).filter(is_used).collect()
    }
}

fn is_usable(link: &AeronLink, slot: Slot) -> bool {
    link.session(slot).is_logged_on() && !link.session(slot).has_failed()
}

/// Queues as many of a batch's commands as the link takes. Returns how many it took, and how many are left.
pub fn push(link: &mut AeronLink, slot: Slot, tracker: &OrderTracker, batch: BatchId, now_ns: i64) -> (usize, usize) {
    tracker.batches().send(batch, now_ns, &mut tracker.orders.lock(), |command| {
        if link.send_capacity(slot) == 0 {
            link.flush();
        }
        let number = link.push_body(slot, command).ok()??;
        if number % FLUSH_COMMANDS == 0 {
            link.flush();
            link.transport.keep_alive();
        }
        Some(number)
    })
}

/// One client's access to the sessions during a duty cycle.
pub struct Entry<'a> {
    pub py: Python<'a>,
    pub client: ClientId,
    pub sessions: &'a mut Sessions,
    pub codec: &'a OrderCodec,
    /// `None` while commands must pass through Python.
    pub link: Option<&'a mut AeronLink>,
    pub now_ns: i64,
}

impl Entry<'_> {
    /// Returns a key's batch, which `parse` makes for a logic version, if its rate limits admit it.
    fn admit(&self, api_key: &KeyHash, parse: impl FnOnce(&OrderTracker, u32) -> Option<Batch>) -> Option<Batch> {
        let Grant { slot, throttles } = self.sessions.grants.get(api_key)?;
        let logic_version = self.link.as_ref()?.session(*slot).logon().ok()?.logic_version;
        let batch = parse(self.sessions.by_slot.get(slot)?.tracker.get(), logic_version)?;
        let [mut requests, mut orders] = throttles.each_ref().map(|throttle| throttle.borrow_mut(self.py));
        if let count @ 1.. = batch.order_count() as u32 {
            if orders.0.wait_ns(count, self.now_ns) > 0 || requests.0.take(1, self.now_ns) > 0 {
                return None;
            }
            orders.0.take(count, self.now_ns);
        }
        Some(batch)
    }

    /// Sends a batch. Unless it `may_wait`, the commands that the link does not take are refused.
    fn send(&mut self, slot: Slot, batch: Batch, may_wait: bool) -> Option<(BatchId, bool)> {
        let (link, session) = (self.link.as_mut()?, self.sessions.by_slot.get_mut(&slot)?);
        if !replace(&mut session.is_used, true) {
            self.sessions.used.push(slot);
        }
        let tracker = session.tracker.get();
        let id = tracker.batches().add(batch, self.client);
        let (_, unsent) = push(link, slot, tracker, id, self.now_ns);
        if unsent > 0 && !may_wait {
            tracker.batches().refuse(id, &Problem::venue_busy(), false);
        }
        self.sessions.completed.append(&mut tracker.batches().completed);
        Some((id, unsent > 0))
    }
}

impl OrderEntry for Entry<'_> {
    fn route(&self, api_key: &KeyHash) -> Option<Route> {
        let slot = self.sessions.grants.get(api_key)?.slot;
        is_usable(self.link.as_ref()?, slot).then_some((*api_key, slot))
    }

    fn submit_request(&mut self, head: &OrderHead, body: &[u8]) -> Option<()> {
        let (_, slot) = self.route(&head.api_key)?;
        let batch = self.admit(&head.api_key, |tracker, logic_version| {
            head.prepare(body, &mut tracker.orders.lock(), &self.codec.instruments, logic_version)
        })?;
        self.send(slot, batch, false).map(drop)
    }

    fn submit_reserved(&mut self, head: &OrderHead, list: Batch) -> Option<()> {
        self.send(self.route(&head.api_key)?.1, list, false).map(drop)
    }

    fn submit_message(&mut self, route: &Route, text: &str) -> Option<(BatchId, bool)> {
        let (api_key, slot) = self.route(&route.0).filter(|current| current == route)?;
        let batch = self.admit(&api_key, |tracker, logic_version| {
            Some(tracker.parse_message(text, self.codec, logic_version)).filter(|batch| !batch.lacks_instrument)
        })?;
        self.send(slot, batch, true)
    }
}
