//! Table of the clients' ingress streams. Each has a small connection id while it exists, and a count of its in-flight
//! bytes.

use super::responses::ResponseStreams;
use crate::ingress::in_flight::{InFlightBytes, InFlightTable};
use crate::ingress::intake::ConnectionId;
use crate::session::users::{OPERATOR, UserName};
use std::collections::BTreeSet;

/// The evidence that a connection's client reaches this member.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Presence {
    Unknown,
    /// It was shown at this steady time.
    At(i64),
    /// It was shown since the last count.
    New,
    /// The client has logged on, but is too old to respond to a roll call. It counts while it is connected.
    Assumed,
}

struct Stream {
    /// Unique id of the stream, never reused. Over Aeron it is the image's correlation id, not the Aeron stream id.
    name: i64,
    /// Seen in the current duty cycle.
    seen: bool,
    /// Index of the user that last logged on over it; `None` for the operator.
    user: Option<usize>,
    /// Correlation id of its last `Connect`.
    connect_id: u64,
    presence: Presence,
    /// Schema version of its last logon.
    schema_version: u16,
}

/// The clients' ingress streams, by connection id.
#[derive(Default)]
pub struct IngressStreams {
    /// Indexed by connection id minus 1.
    slots: Vec<Option<Stream>>,
    /// Users that have logged on, in the order of their entries in `in_flight`.
    users: Vec<UserName>,
    in_flight: InFlightTable,
    /// Index of the stream polled first. It rotates, so that the same streams do not always lose out when capacity runs
    /// out mid-cycle.
    first: usize,
    /// The encoded addresses of the cluster's members; empty on a single node.
    pub(super) addresses: Vec<u8>,
    pub(super) address_subscribers: BTreeSet<ConnectionId>,
}

impl IngressStreams {
    /// Begins a duty cycle over `count` streams. Returns the index of the one to poll first.
    #[inline]
    pub fn begin(&mut self, count: usize) -> usize {
        self.first = (self.first + 1) % count.max(1);
        self.first
    }

    /// Marks the stream with id `name` as seen and returns its connection. A new stream is added to `responses`.
    /// `slot_hint` is its likely slot.
    #[inline]
    pub fn connection(&mut self, name: i64, slot_hint: usize, responses: &mut impl ResponseStreams) -> ConnectionId {
        self.mark_seen(name, slot_hint).unwrap_or_else(|| {
            let connection = self.add(name);
            responses.add(connection, name);
            connection
        })
    }

    /// Iterates over all connections.
    pub fn connections(&self) -> impl Iterator<Item = ConnectionId> {
        (1..).zip(&self.slots).filter(|(_, slot)| slot.is_some()).map(|(connection, _)| connection)
    }

    /// Resets the in-flight byte counts after their blocks have been discarded.
    pub fn clear_in_flight(&mut self) {
        self.in_flight = InFlightTable::default();
    }

    #[inline]
    fn mark_seen(&mut self, name: i64, slot_hint: usize) -> Option<ConnectionId> {
        let matches = |slot: &Option<Stream>| slot.as_ref().is_some_and(|stream| stream.name == name);
        let slot_index = match self.slots.get(slot_hint) {
            Some(slot) if matches(slot) => slot_hint,
            _ => self.slots.iter().position(matches)?,
        };
        if let Some(stream) = &mut self.slots[slot_index] {
            stream.seen = true;
        }
        Some(slot_index as ConnectionId + 1)
    }

    #[cold]
    fn add(&mut self, name: i64) -> ConnectionId {
        let slot_index = self.slots.iter().position(Option::is_none).unwrap_or(self.slots.len());
        if slot_index == self.slots.len() {
            self.slots.push(None);
        }
        self.slots[slot_index] = Some(Stream {
            name,
            seen: true,
            user: None,
            connect_id: 0,
            presence: Presence::Unknown,
            schema_version: 0,
        });
        slot_index as ConnectionId + 1
    }

    /// Returns the id of a connection's stream.
    pub fn stream_id(&self, connection: ConnectionId) -> Option<i64> {
        self.slots.get(slot_index(connection)).and_then(Option::as_ref).map(|stream| stream.name)
    }

    /// Records a `Connect`. Returns false for a duplicate, which a client sends if the member has not responded.
    pub fn is_new_connect(&mut self, connection: ConnectionId, correlation_id: u64) -> bool {
        let stream = self.slots.get_mut(slot_index(connection)).and_then(Option::as_mut);
        let last = stream.map(|stream| std::mem::replace(&mut stream.connect_id, correlation_id));
        correlation_id == 0 || last != Some(correlation_id)
    }

    /// Closes a connection's response stream. Its client may never have received the challenge, so a repeat of its
    /// `Connect` counts as new.
    #[cold]
    pub fn cut(&mut self, connection: ConnectionId, responses: &mut impl ResponseStreams) {
        responses.cut(connection);
        self.address_subscribers.remove(&connection);
        if let Some(stream) = self.slots.get_mut(slot_index(connection)).and_then(Option::as_mut) {
            (stream.connect_id, stream.presence) = (0, Presence::Unknown);
        }
    }

    pub(super) fn set_presence(&mut self, connection: ConnectionId, presence: Presence) {
        if let Some(stream) = self.slots.get_mut(slot_index(connection)).and_then(Option::as_mut) {
            stream.presence = presence;
        }
    }

    pub(super) fn set_schema_version(&mut self, connection: ConnectionId, version: u16) {
        if let Some(stream) = self.slots.get_mut(slot_index(connection)).and_then(Option::as_mut) {
            stream.schema_version = version;
        }
    }

    /// Returns the schema version of a connection's client; 0 before its first logon.
    pub(super) fn schema_version(&self, connection: ConnectionId) -> u16 {
        self.slots.get(slot_index(connection)).and_then(Option::as_ref).map_or(0, |stream| stream.schema_version)
    }

    /// Iterates over the id and the presence of each stream.
    pub(super) fn presences(&mut self) -> impl Iterator<Item = (i64, &mut Presence)> {
        self.slots.iter_mut().flatten().map(|stream| (stream.name, &mut stream.presence))
    }

    /// Records the user that has logged on over a connection.
    #[cold]
    pub fn set_user(&mut self, connection: ConnectionId, user: UserName) {
        let known = self.users.iter().position(|known| *known == user);
        let known = known.or_else(|| {
            self.users.push(user);
            Some(self.users.len() - 1)
        });
        if let Some(stream) = self.slots.get_mut(slot_index(connection)).and_then(Option::as_mut) {
            stream.user = known.filter(|_| user != OPERATOR);
        }
    }

    /// Returns the in-flight bytes that a connection counts against: its user's, or its own.
    #[inline]
    pub fn in_flight(&mut self, connection: ConnectionId) -> &mut InFlightBytes {
        let user = self.slots.get(slot_index(connection)).and_then(Option::as_ref).and_then(|stream| stream.user);
        self.in_flight.of(connection as usize, user)
    }

    /// Ends a duty cycle, and adds the connections whose streams were not seen to `gone`.
    #[inline]
    pub fn collect_unseen(&mut self, gone: &mut Vec<ConnectionId>) {
        for (connection, slot) in (1..).zip(&mut self.slots) {
            if let Some(stream) = slot
                && !std::mem::take(&mut stream.seen)
            {
                gone.push(connection);
            }
        }
    }

    /// Frees a connection id for reuse.
    #[cold]
    pub fn remove(&mut self, connection: ConnectionId) {
        self.slots[slot_index(connection)] = None;
        self.address_subscribers.remove(&connection);
    }
}

/// Returns the slot of a connection id, which is never 0.
#[inline]
fn slot_index(connection: ConnectionId) -> usize {
    connection as usize - 1
}
