//! The session table: logons, next command numbers, and the outcomes stored for duplicates. Replicated state.

use crate::collections::by_id::ById;
use crate::limits::{OBSERVER_COPY_QUOTA, SESSION_QUOTA, TRADER_COPY_QUOTA};
use crate::log::frame::CommandFrame;
use crate::quota::QuotaStatus;
use crate::session::drop_copies::DropCopies;
use crate::session::gateway_numbers::GatewayNumbers;
use crate::session::names::{NameIndex, SessionName};
use crate::session::outcome::Outcome;
use crate::session::position_digest::PositionDigest;
use crate::session::tenants::{ClientTag, QuotaHolder, Tenant};
use crate::session::users::{User, UserName};
use messages::roles::Roles;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// State of one session as of the last executed frame.
#[derive(Clone, Debug, Default)]
pub struct Session {
    /// The user that opened the session.
    pub owner: UserName,
    /// Name under which the owner can find the session.
    pub name: Option<Box<SessionName>>,
    /// The tenant that the session belongs to: one client of the gateway that logs on as `owner`.
    pub tenant: Option<Box<Tenant>>,
    /// The last client tag that a logon set.
    pub tag: ClientTag,
    /// Digest of the session's trades since logic version `PERSISTENT_SESSIONS`.
    pub position: PositionDigest,
    /// The roles of the user who logged on last.
    pub roles: Roles,
    /// Session epoch, which grows by one at each logon.
    pub epoch: u32,
    /// Random instance id of the client that logged on last.
    pub instance: u64,
    /// True while a client is logged on.
    pub open: bool,
    /// True if the session has expired. It is removed next, and its id is not reused.
    pub expired: bool,
    /// Command number that the session must send next.
    pub next_number: u64,
    /// Number of session events so far, which is also the event number of the last one.
    pub event_count: u64,
    /// The gateway's sequence numbers.
    pub numbers: GatewayNumbers,
    /// Number of the session's last event in the restored backup; cleared at the next logon. A client that has a later
    /// event got it from the lost tail of the log.
    pub restored_after: Option<u64>,
    /// Time at which the last logon ended.
    pub(crate) detached_ns: i64,
    pub(crate) outcomes: VecDeque<Outcome>,
    /// Command numbers above `next_number` that an outcome query has closed: they will never be executed.
    pub(crate) closed: BTreeMap<u64, Outcome>,
}

impl Session {
    /// Returns the user and tenant whose quota the session counts against.
    pub fn holder(&self) -> QuotaHolder {
        QuotaHolder { user: self.owner, tenant: self.tenant.as_ref().map(|tenant| tenant.name) }
    }

    /// Returns the owner of the wallets that its new orders use.
    pub fn wallet_owner(&self) -> UserName {
        self.tenant.as_ref().map_or(self.owner, |tenant| tenant.name)
    }

    /// Returns true if this is the session's next command under its current logon.
    #[inline]
    pub(crate) fn is_next(&self, command: &CommandFrame) -> bool {
        self.open && command.number == self.next_number && command.session_epoch == self.epoch
    }

    /// Returns the outcome of command `number`, unless the client has acknowledged it or it has none yet.
    #[inline]
    pub fn outcome(&self, number: u64) -> Option<&Outcome> {
        if number >= self.next_number {
            return self.closed.get(&number);
        }
        let first = self.next_number - self.outcomes.len() as u64;
        number.checked_sub(first).and_then(|index| self.outcomes.get(usize::try_from(index).ok()?))
    }

    /// Returns true if the session is neither logged on nor expired.
    pub(crate) fn is_detached(&self) -> bool {
        !self.open && !self.expired
    }

    /// Ends the logon. A burst may have grown the queue of outcomes to 3 MB, which a named session would keep for ever.
    fn detach(&mut self, time_ns: i64) {
        (self.open, self.detached_ns) = (false, time_ns);
        self.outcomes.shrink_to_fit();
    }

    /// Returns the number of stored outcomes.
    #[inline]
    pub fn outcome_count(&self) -> u64 {
        self.outcomes.len() as u64 + self.closed.len() as u64
    }

    /// Returns the session's input to the state hash: its logon, its next number, and the number of stored outcomes.
    #[inline(always)]
    pub(crate) fn hash_input(&self) -> [u64; 3] {
        let state = u64::from(self.open) | u64::from(self.expired) << 1;
        [u64::from(self.epoch) << 32 | state, self.next_number, self.outcome_count()]
    }

    /// Iterates over the numbers above `next_number` that queries have closed.
    pub fn closed(&self) -> impl Iterator<Item = u64> {
        self.closed.keys().copied()
    }

    /// Records the outcome of the next command, and drops the outcomes up to `acked_through`.
    #[inline(always)]
    pub fn record(&mut self, outcome: Outcome, acked_through: u64) {
        self.outcomes.push_back(outcome);
        self.next_number += 1;
        if !self.closed.is_empty() {
            self.skip_closed();
        }
        self.acknowledge(acked_through);
    }

    /// Executes the query stamped `seq`. A command that has not been executed by now never will be.
    pub fn query(&mut self, number: u64, seq: u64, time_ns: i64, acked_through: u64) -> Outcome {
        if number >= self.next_number {
            self.closed.entry(number).or_insert_with(|| Outcome::not_executed(seq, time_ns));
        }
        self.skip_closed();
        let outcome = self.outcome(number).copied().unwrap_or_else(|| Outcome::forgotten(seq, time_ns));
        self.acknowledge(acked_through);
        outcome
    }

    #[cold]
    fn skip_closed(&mut self) {
        while let Some(outcome) = self.closed.remove(&self.next_number) {
            self.outcomes.push_back(outcome);
            self.next_number += 1;
        }
    }

    #[inline]
    fn acknowledge(&mut self, through: u64) {
        let unacknowledged = self.next_number.saturating_sub(1).saturating_sub(through);
        let kept = self.outcomes.len() as u64;
        if kept > unacknowledged {
            self.outcomes.drain(..(kept - unacknowledged) as usize);
        }
    }
}

/// All sessions of the log. Only the id of an expired session is kept.
#[derive(Default)]
pub struct Sessions {
    by_id: ById<Session>,
    by_name: NameIndex,
    /// Detach time and id of each detached session.
    detached: BTreeSet<(i64, u32)>,
    copies: DropCopies,
    /// Lowest id for a new session.
    new_id_min: u32,
}

impl Sessions {
    /// Returns the session with this id.
    #[inline]
    pub fn get(&self, id: u32) -> Option<&Session> {
        self.by_id.get(id)
    }

    /// Returns the session with this id, mutably.
    #[inline]
    pub fn get_mut(&mut self, id: u32) -> Option<&mut Session> {
        self.by_id.get_mut(id)
    }

    /// Prefetches a session.
    #[inline]
    pub(crate) fn prefetch(&self, id: u32) {
        self.by_id.prefetch(id);
    }

    /// Prefetches the end of a session's outcomes. It reads the session, so call it some time after [`Self::prefetch`].
    #[inline]
    pub(crate) fn prefetch_outcomes(&self, id: u32) {
        if let Some(last) = self.get(id).and_then(|session| session.outcomes.back()) {
            prefetch::prefetch_address_to_write(std::ptr::from_ref(last).wrapping_add(1).cast());
            prefetch::prefetch_address_to_write(std::ptr::from_ref(last).wrapping_add(2).cast());
        }
    }

    /// Assigns the session's next event number. Returns `None` for an expired session.
    #[inline]
    pub(crate) fn assign_event_number(&mut self, id: u32) -> Option<u64> {
        let session = self.by_id.get_mut(id)?;
        session.event_count += 1;
        Some(session.event_count)
    }

    /// Returns the number of unexpired sessions.
    pub fn count(&self) -> u32 {
        self.by_id.count()
    }

    /// Returns the number of sessions ever opened.
    pub fn total_count(&self) -> u32 {
        self.by_id.total_count()
    }

    /// Returns true if a session with this id exists or has expired.
    pub fn is_known(&self, id: u32) -> bool {
        self.get(id).is_some() || self.has_expired(id)
    }

    /// Returns true if the session with this id has expired and was removed.
    pub(crate) fn has_expired(&self, id: u32) -> bool {
        self.by_id.was_removed(id)
    }

    /// Iterates over the ids of expired sessions as inclusive ranges, ascending.
    pub fn expired_ids(&self) -> impl Iterator<Item = (u32, u32)> {
        self.by_id.removed()
    }

    /// Returns a table with the same ids and mapped sessions.
    pub(crate) fn map<T>(&self, convert: impl Fn(&Session) -> T) -> ById<T> {
        self.by_id.map(convert)
    }

    /// Iterates over ids and sessions, ascending.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (u32, &Session)> {
        self.by_id.iter()
    }

    /// Returns the ids of the named sessions whose key begins with one of the prefixes, ascending. A key is the name, a
    /// zero byte, the owner and a zero byte.
    pub fn find_named(&self, prefixes: &[&[u8]]) -> Vec<u32> {
        self.by_name.find(prefixes)
    }

    /// Iterates over the sessions by ascending id, mutably.
    pub(crate) fn values_mut(&mut self) -> impl Iterator<Item = &mut Session> {
        self.by_id.iter_mut().map(|(_, session)| session)
    }

    /// Returns the lowest id for a new session.
    pub fn new_id_min(&self) -> u32 {
        self.new_id_min
    }

    /// Restores a session from a snapshot; `id` must be above all earlier ids. Returns false if the table is full.
    pub(crate) fn restore(&mut self, id: u32, session: Session) -> bool {
        if session.expired {
            self.restore_expired(id, id);
            return true;
        }
        let has_capacity = self.count() < SESSION_QUOTA.max;
        if has_capacity {
            if session.is_detached() {
                self.detached.insert((session.detached_ns, id));
            }
            self.by_name.insert(id, session.name.as_deref(), &session.owner);
            self.by_id.push(id, session);
        }
        has_capacity
    }

    /// Restores an inclusive range of expired ids from a snapshot; it must be above all earlier ranges.
    pub(crate) fn restore_expired(&mut self, first: u32, last: u32) {
        self.by_id.push_removed(first, last);
    }

    /// Sets the lowest id for a new session.
    pub(crate) fn set_new_id_min(&mut self, id: u32) {
        self.new_id_min = id;
    }

    /// Returns the id of the next new session.
    pub fn next_id(&self) -> u32 {
        self.new_id_min.max(self.by_id.last_id().saturating_add(1))
    }

    /// Returns the drop copy subscriptions.
    #[inline]
    pub fn copies(&self) -> &DropCopies {
        &self.copies
    }

    /// Returns the drop copy subscriptions, mutably.
    pub fn copies_mut(&mut self) -> &mut DropCopies {
        &mut self.copies
    }

    /// Returns true if the roles of `subscriber` allow a drop copy of `source`: an observer may copy any session, a
    /// trader only those of the same user.
    pub fn may_subscribe(&self, subscriber: u32, source: u32) -> bool {
        let (Some(subscriber), Some(source)) = (self.get(subscriber), self.get(source)) else { return false };
        subscriber.roles.get_observe() || subscriber.roles.get_trade() && subscriber.owner == source.owner
    }

    /// Checks the user's quota for a subscription of `subscriber` to `source`. An existing subscription always passes.
    pub fn drop_copy_quota(&self, subscriber: u32, source: u32) -> QuotaStatus {
        let Some(Session { owner, roles, .. }) = self.get(subscriber) else { return QuotaStatus::Full };
        if self.copies.subscribers(source).any(|other| other == subscriber) {
            return QuotaStatus::Available;
        }
        let is_same_user = |other: &u32| self.get(*other).is_some_and(|session| session.owner == *owner);
        let (held, in_use) =
            (self.copies.subscribers(source).filter(is_same_user).count(), self.copies.subscribers(source).count());
        let quota = if roles.get_observe() { OBSERVER_COPY_QUOTA } else { TRADER_COPY_QUOTA };
        quota.check(*owner, held as u32, in_use as u32)
    }

    /// Applies a logon, and creates the session with this name if `id` is the next new one. Drop copies that the
    /// logon's roles do not allow are ended. Returns false if the logon is invalid.
    pub fn open(&mut self, id: u32, epoch: u32, instance: u64, user: User, name: Option<SessionName>) -> bool {
        if id == self.next_id() && self.count() < SESSION_QUOTA.max {
            self.by_name.insert(id, name.as_ref(), &user.name);
            let name = name.map(Box::new);
            self.by_id.push(id, Session { owner: user.name, name, next_number: 1, ..Session::default() });
        }
        let Some(session) = self.by_id.get_mut(id) else { return false };
        if epoch <= session.epoch || session.expired || !user.may_access(session.owner) {
            return false;
        }
        self.detached.remove(&(session.detached_ns, id));
        session.epoch = epoch;
        session.roles = user.roles;
        session.instance = instance;
        session.open = true;
        session.restored_after = None;
        if !self.copies.is_empty() {
            self.end_forbidden_copies(id);
        }
        true
    }

    #[cold]
    fn end_forbidden_copies(&mut self, subscriber: u32) {
        let sources = self.copies.sources(subscriber).filter(|source| !self.may_subscribe(subscriber, *source));
        for source in sources.collect::<Vec<_>>() {
            self.copies.remove(subscriber, source);
        }
    }

    /// Ends a logon at `time_ns`. Returns false if it is not the current one.
    pub fn close(&mut self, id: u32, epoch: u32, time_ns: i64) -> bool {
        match self.by_id.get_mut(id) {
            Some(session) if session.open && session.epoch == epoch => {
                session.detach(time_ns);
                self.detached.insert((time_ns, id));
                true
            }
            _ => false,
        }
    }

    /// Applies the epoch of a restart at `time_ns`: ends all logons, and raises the lowest new id to
    /// `new_id_min`. Returns the sessions that were logged on.
    pub fn open_epoch(&mut self, new_id_min: u32, time_ns: i64) -> Vec<u32> {
        self.new_id_min = self.new_id_min.max(new_id_min);
        let mut ended = Vec::new();
        for (id, session) in self.by_id.iter_mut().filter(|(_, session)| session.open) {
            session.detach(time_ns);
            self.detached.insert((time_ns, id));
            ended.push(id);
        }
        ended
    }

    /// Marks all sessions as restored from a backup: their clients may have seen events that the log has lost.
    pub(crate) fn mark_restored(&mut self) {
        for session in self.values_mut() {
            session.restored_after.get_or_insert(session.event_count);
            session.numbers.is_stale = true;
        }
    }

    /// Expires a session that has been detached since `detached_until_ns` or earlier, and frees its outcomes. Returns
    /// false if it does not qualify.
    pub fn expire(&mut self, id: u32, epoch: u32, detached_until_ns: i64) -> bool {
        let Some(session) = self.by_id.get_mut(id) else { return false };
        let has_expired = !session.open && session.epoch == epoch && session.detached_ns <= detached_until_ns;
        if !has_expired || session.expired {
            return false;
        }
        self.detached.remove(&(session.detached_ns, id));
        session.expired = true;
        self.by_name.remove(id, session.name.take().as_deref(), &session.owner);
        session.outcomes = VecDeque::new();
        session.closed = BTreeMap::new();
        self.copies.forget(id);
        true
    }

    /// Removes an expired session, keeping only its id.
    pub fn forget(&mut self, id: u32) {
        self.by_id.remove(id);
    }

    /// Iterates over (detach time, id) of the sessions detached at or before `until_ns`, ascending. `after` is the
    /// exclusive lower bound.
    pub fn detached(&self, after: (i64, u32), until_ns: i64) -> impl Iterator<Item = (i64, u32)> {
        let range = (std::ops::Bound::Excluded(after), std::ops::Bound::Included((until_ns.max(after.0), u32::MAX)));
        self.detached.range(range).copied().filter(move |(since_ns, _)| *since_ns <= until_ns)
    }
}
