//! The logged-on sessions, and the API keys whose orders reach them without the application.

use super::SessionOrders;
use crate::client::{OrderEntry, Route};
use client::error::Error;
use client::link::{Link, Slot};
use client::transport::Transport;
use client_io::shared::SharedLink;
use client_io::transport::AeronTransport;
use engine::rows::EventRow;
use sequencer_io::clock::steady_ns;
use std::collections::{BTreeMap, BTreeSet};
use std::mem::{replace, take};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use web::auth::{ApiKeys, KeyHash};
use web::trading::batch::Batch;
use web::trading::batches::{BatchId, ClientId, Completed};
use web::trading::codec::Codec;
use web::trading::http_request::OrderHead;
use web::trading::orders::{CommandResult, OrderTracker};
use web::trading::problem::Problem;

/// Events that are decoded at once, few enough to stay in the CPU cache.
const EVENTS_PER_POLL: usize = 512;
/// Commands after which a cycle flushes the link, so that the node commits them while the rest are parsed.
const FLUSH_COMMANDS: u64 = 64;

/// A transport that may need a sign of life during a long cycle.
pub trait KeepAlive: Transport {
    /// Gives that sign.
    fn keep_alive(&self) {}
}

impl KeepAlive for AeronTransport {
    fn keep_alive(&self) {
        AeronTransport::keep_alive(self);
    }
}

/// A logged-on session whose history is loaded.
struct Session {
    orders: Arc<SessionOrders>,
    /// True if the application waits for the next events.
    is_watched: bool,
    /// The logon of the last events. The application must confirm cancel-on-disconnect for a new one.
    epoch: u32,
    /// True while its slot is in [`Sessions::used`].
    is_used: bool,
    /// The keys that have had a grant for it.
    keys: BTreeSet<KeyHash>,
}

/// The sessions of the link that the dispatcher reads.
#[derive(Default)]
pub struct Sessions {
    /// The valid API keys.
    pub keys: ApiKeys,
    /// The sessions whose events concern the application, each with the results that belong to no batch; `None` if
    /// events were missed.
    pub results: Vec<(Slot, Option<Vec<CommandResult>>)>,
    /// The ready sessions that the application must poll itself.
    pub unread: Vec<Slot>,
    /// The batches that their clients have yet to take.
    pub(super) completed: Vec<Completed>,
    by_slot: BTreeMap<Slot, Session>,
    /// The session of each key whose orders may bypass the application.
    grants: BTreeMap<KeyHash, Slot>,
    /// The sessions that have sent commands since the application last asked.
    used: Vec<Slot>,
    events: Vec<EventRow>,
}

impl Sessions {
    /// Begins to read a session's events.
    pub fn add(&mut self, slot: Slot, orders: Arc<SessionOrders>) {
        self.by_slot
            .insert(slot, Session { orders, is_watched: false, epoch: 0, is_used: false, keys: BTreeSet::new() });
    }

    /// Removes a session and its grants.
    pub fn remove(&mut self, slot: Slot) {
        for key in self.by_slot.remove(&slot).into_iter().flat_map(|session| session.keys) {
            if self.grants.get(&key) == Some(&slot) {
                self.grants.remove(&key);
            }
        }
    }

    /// Lists a session in [`Self::results`] after its next events.
    pub fn watch(&mut self, slot: Slot) {
        self.by_slot.entry(slot).and_modify(|session| session.is_watched = true);
    }

    /// Lets a key's orders bypass the application, as far as [`Self::keys`] admits them.
    pub fn grant(&mut self, (api_key, slot): Route) {
        if let Some(session) = self.by_slot.get_mut(&slot) {
            session.keys.insert(api_key);
            self.grants.insert(api_key, slot);
        }
    }

    /// Sends the next order of every key through the application.
    pub fn revoke_grants(&mut self) {
        self.grants.clear();
    }

    /// Revokes a key and its grant.
    pub fn remove_key(&mut self, api_key: &KeyHash) {
        self.keys.remove(api_key);
        self.grants.remove(api_key);
    }

    /// Returns the sessions whose grants have sent commands since the last call.
    pub fn take_used(&mut self) -> Vec<Slot> {
        let is_used = |slot: &Slot| self.by_slot.get_mut(slot).is_some_and(|session| take(&mut session.is_used));
        self.used.drain(..).filter(is_used).collect()
    }

    /// Applies the events of the ready sessions, and queues the commands that they call for. Errors stay in the link,
    /// for the application's poll. `link_ns` is the time on the link's clock.
    pub fn receive<T: KeepAlive>(&mut self, link: &mut Link<T>, codec: &Codec, link_ns: i64, now_ns: i64) {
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
            let (mut batches, mut tracker) = (session.orders.batches(), session.orders.tracker());
            let apply = || {
                let results = batches.on_events(&self.events, &mut tracker, codec)?;
                batches.send_follow_ups(&self.keys, now_ns, &mut tracker, codec, |command| push(link, slot, command));
                Some(results)
            };
            let results = catch_unwind(AssertUnwindSafe(apply)).ok().flatten(); // a panic loses events too
            self.completed.append(&mut batches.completed);
            let is_routine =
                results.as_ref().is_some_and(Vec::is_empty) && batches.completed_for_application.is_empty();
            drop((batches, tracker));
            let epoch = link.session(slot).logon().map_or(0, |logon| logon.epoch);
            if !is_routine || session.is_watched || session.epoch != epoch {
                (session.is_watched, session.epoch) = (false, epoch);
                if results.is_none() {
                    self.remove(slot);
                }
                self.results.push((slot, results));
            }
        }
    }

    /// Sends as many of a batch's commands as the link takes, outside a cycle. Returns how many it took and how many
    /// are left, or `None` if the session is not logged on.
    pub fn send_batch(
        shared: &SharedLink,
        slot: Slot,
        orders: &SessionOrders,
        batch: BatchId,
    ) -> Result<Option<(usize, usize)>, Error> {
        with_writable(shared, slot, |push| orders.batches().send(batch, steady_ns(), &mut orders.tracker(), push))
    }

    /// Sends the follow-up commands of events that the application has applied itself. Returns `None` if the session
    /// is not logged on.
    pub fn send_follow_ups(
        &self,
        shared: &SharedLink,
        slot: Slot,
        orders: &SessionOrders,
        codec: &Codec,
    ) -> Result<Option<()>, Error> {
        with_writable(shared, slot, |push| {
            orders.batches().send_follow_ups(&self.keys, steady_ns(), &mut orders.tracker(), codec, push);
        })
    }
}

fn is_usable<T: Transport>(link: &Link<T>, slot: Slot) -> bool {
    link.session(slot).is_logged_on() && !link.session(slot).has_failed()
}

/// Lets `send` queue a session's commands, and flushes them.
fn with_writable<R>(
    shared: &SharedLink,
    slot: Slot,
    send: impl FnOnce(&mut dyn FnMut(&[u8]) -> Option<u64>) -> R,
) -> Result<Option<R>, Error> {
    let mut link = shared.lock()?;
    if !link.is_writable(slot, shared.now_ns())? {
        return Ok(None);
    }
    let result = send(&mut |command| push(&mut link, slot, command));
    link.flush();
    Ok(Some(result))
}

/// Queues a command, and returns its number; `None` if the link does not take it.
fn push<T: KeepAlive>(link: &mut Link<T>, slot: Slot, command: &[u8]) -> Option<u64> {
    if link.send_capacity(slot) == 0 {
        link.flush();
    }
    let number = link.push_body(slot, command).ok()??;
    if number % FLUSH_COMMANDS == 0 {
        link.flush();
        link.transport.keep_alive();
    }
    Some(number)
}

/// One client's access to the sessions during a duty cycle.
pub(super) struct Entry<'a, T: Transport> {
    pub client: ClientId,
    pub sessions: &'a mut Sessions,
    pub codec: &'a Codec,
    /// `None` while commands must pass through the application.
    pub link: Option<&'a mut Link<T>>,
    pub now_ns: i64,
}

impl<T: KeepAlive> Entry<'_, T> {
    /// Sends the batch that `parse` makes for a logic version, if the key's rate limits admit it. Unless it `may_wait`,
    /// the commands that the link does not take are refused.
    fn submit(
        &mut self,
        (api_key, slot): Route,
        may_wait: bool,
        parse: impl FnOnce(&mut OrderTracker, u32) -> Option<Batch>,
    ) -> Option<(BatchId, bool)> {
        let Sessions { keys, by_slot, used, completed, .. } = &mut *self.sessions;
        let (link, session) = (self.link.as_mut()?, by_slot.get_mut(&slot)?);
        let (mut batches, mut tracker) = (session.orders.batches(), session.orders.tracker());
        let batch = parse(&mut tracker, link.session(slot).logon().ok()?.logic_version)?;
        if !keys.authenticate(Some(&api_key)).ok()?.limits.take_both(batch.order_count, self.now_ns) {
            return None;
        }
        if !replace(&mut session.is_used, true) {
            used.push(slot);
        }
        let id = batches.add(batch, Some(self.client));
        let (_, unsent) = batches.send(id, self.now_ns, &mut tracker, |command| push(link, slot, command));
        if unsent > 0 && !may_wait {
            batches.refuse(id, &Problem::venue_busy(), false, &tracker, self.codec);
        }
        completed.append(&mut batches.completed);
        Some((id, unsent > 0))
    }
}

impl<T: KeepAlive> OrderEntry for Entry<'_, T> {
    fn route(&self, api_key: &KeyHash) -> Option<Route> {
        let slot = *self.sessions.grants.get(api_key)?;
        (self.sessions.keys.may_trade(api_key) && is_usable(self.link.as_ref()?, slot)).then_some((*api_key, slot))
    }

    fn submit_request(&mut self, head: &OrderHead, body: &[u8]) -> Option<()> {
        let instruments = &self.codec.instruments;
        let parse = |orders: &mut OrderTracker, version| head.prepare_routine(body, orders, instruments, version);
        self.submit(self.route(&head.api_key)?, false, parse).map(drop)
    }

    fn submit_message(&mut self, route: &Route, text: &str) -> Option<(BatchId, bool)> {
        let codec = self.codec;
        self.submit(self.route(&route.0).filter(|current| current == route)?, true, |orders, logic_version| {
            Some(Batch::of_message(text, orders, codec, logic_version)).filter(|batch| !batch.lacks_instrument)
        })
    }
}
