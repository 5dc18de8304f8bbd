//! Multiplexes many sessions of one client over one connection. Each session has its own commands, responses and inbox.
//! A slow consumer is cut off when its inbox is full, and logs on again when it resumes reading; the other sessions are
//! not affected.

use super::egress_frames::{EgressFrame, Opened, frames};
use super::inbox::Inbox;
use super::missed::LastEvent;
use super::rows::RowSink;
use super::{ClientSession, FrameOutput, Logon, SessionError};
use crate::collections::by_session::BySession;
use messages::refusal_reason::RefusalReason;
use std::collections::{BTreeMap, VecDeque};

/// Default for [`Link::inbox_bytes_max`].
const INBOX_BYTES_MAX: usize = 64 * 1024 * 1024;
/// While all inboxes together exceed this, any session with more than [`INBOX_BYTES_GUARANTEED`] is cut off.
const INBOXES_BYTES_MAX: usize = 1024 * 1024 * 1024;
/// Unread bytes that every session may hold, however many the others hold.
const INBOX_BYTES_GUARANTEED: usize = 64 * 1024;

/// Interval at which all sessions are checked for due resends.
const TICK_INTERVAL_NS: i64 = 10_000_000;

/// Index of a session within its link.
pub type SessionSlot = usize;

/// The node's response to a logon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogonResponse {
    /// The session is logged on.
    Opened(Opened),
    /// The logon was refused.
    Refused(RefusalReason),
}

struct LinkSession {
    session: u32,
    /// The session's protocol state; `None` until the requester of the logon calls [`Link::adopt`].
    core: Option<ClientSession>,
    inbox: Inbox,
    /// Logged on over the current connection.
    is_logged_on: bool,
    /// Another logon on this link has taken the session over.
    is_replaced: bool,
    /// Queued in `Link::ready`.
    is_ready: bool,
}

/// The sessions that share a connection, each with its inbox.
pub struct Link {
    /// Unread bytes above which a session is cut off.
    pub inbox_bytes_max: usize,
    sessions: Vec<Option<LinkSession>>,
    /// Slot plus 1 of each logged-on session, by session id.
    slots: BySession,
    /// Logon requests by correlation id: the session's existing slot, if any, and the response once it has arrived.
    logons: BTreeMap<u64, (Option<SessionSlot>, Option<LogonResponse>)>,
    ready: VecDeque<SessionSlot>,
    /// Set if the node is of an earlier release that does not address drop copies: every event goes to this slot.
    single_session: Option<SessionSlot>,
    unread_bytes: usize,
    last_tick_ns: i64,
    is_lost: bool,
}

impl Default for Link {
    fn default() -> Self {
        Self {
            inbox_bytes_max: INBOX_BYTES_MAX,
            sessions: Vec::new(),
            slots: BySession::default(),
            logons: BTreeMap::new(),
            ready: VecDeque::new(),
            single_session: None,
            unread_bytes: 0,
            last_tick_ns: 0,
            is_lost: false,
        }
    }
}

impl Link {
    /// Switches to a new connection. Every session must log on again, and keeps its unread frames.
    pub fn reconnect(&mut self) {
        for slot in 0..self.sessions.len() {
            if let Some(entry) = &mut self.sessions[slot] {
                self.slots.replace(entry.session, 0);
                entry.is_logged_on = false;
            }
        }
        self.logons.clear();
        self.single_session = None;
        self.is_lost = false;
    }

    /// Returns true if the node has reported that it has no state for this connection.
    pub fn is_lost(&self) -> bool {
        self.is_lost
    }

    /// Returns true if the node is of an earlier release, which supports one session per connection.
    pub fn is_single_session(&self) -> bool {
        self.single_session.is_some()
    }

    /// Registers a logon request. `slot` is the session's slot if it already has one.
    pub fn expect(&mut self, correlation_id: u64, slot: Option<SessionSlot>) {
        self.logons.insert(correlation_id, (slot, None));
    }

    /// Takes the response to a logon, if it has arrived.
    pub fn take_response(&mut self, correlation_id: u64) -> Option<LogonResponse> {
        let response = self.logons.get(&correlation_id)?.1?;
        self.logons.remove(&correlation_id);
        Some(response)
    }

    /// Stops waiting for the response to a logon.
    pub fn abandon_logon(&mut self, correlation_id: u64) {
        self.logons.remove(&correlation_id);
    }

    /// Starts serving a logged-on session and returns its slot. `last` is the last event that the client has, or `None`
    /// if it wants only new events.
    pub fn adopt(&mut self, logon: Logon, last: Option<LastEvent>) -> SessionSlot {
        let slot = match self.slot(logon.session) {
            Some(slot) if self.entry(slot).core.is_none() => slot,
            _ => self.add(logon.session),
        };
        let core = last.map_or_else(|| ClientSession::new(logon), |last| ClientSession::returning(logon, last));
        self.entry_mut(slot).core = Some(core);
        if self.has_unread(slot) {
            self.mark_ready(slot);
        }
        slot
    }

    /// Removes a session.
    pub fn remove(&mut self, slot: SessionSlot) {
        let Some(entry) = self.sessions[slot].take() else { return };
        for (existing, _) in self.logons.values_mut() {
            // Another session may get this slot before the response arrives.
            *existing = existing.filter(|existing| *existing != slot);
        }
        self.unread_bytes -= entry.inbox.len_bytes();
        if self.slot(entry.session) == Some(slot) {
            self.slots.replace(entry.session, 0);
        }
        if entry.is_ready {
            self.ready.retain(|ready| *ready != slot);
        }
    }

    /// Returns the session's protocol state.
    pub fn core(&self, slot: SessionSlot) -> &ClientSession {
        self.entry(slot).core.as_ref().expect("the session has been adopted")
    }

    /// Returns the session's protocol state, mutably.
    pub fn core_mut(&mut self, slot: SessionSlot) -> &mut ClientSession {
        self.entry_mut(slot).core.as_mut().expect("the session has been adopted")
    }

    /// Returns true if the session is logged on over the current connection.
    pub fn is_logged_on(&self, slot: SessionSlot) -> bool {
        self.entry(slot).is_logged_on
    }

    /// Returns true if the session has unread frames or has been cut off.
    pub fn has_unread(&self, slot: SessionSlot) -> bool {
        let inbox = &self.entry(slot).inbox;
        !inbox.is_empty() || inbox.has_overflowed
    }

    /// Returns the number of sessions.
    pub fn count(&self) -> usize {
        self.sessions.iter().flatten().count()
    }

    /// Takes the session's pending error, if any.
    pub fn take_error(&mut self, slot: SessionSlot) -> Option<SessionError> {
        let entry = self.entry_mut(slot);
        if entry.is_replaced {
            return Some(SessionError::TakenOver);
        }
        if entry.inbox.has_overflowed && entry.inbox.is_empty() {
            return Some(SessionError::LoggedOff);
        }
        self.core_mut(slot).take_error()
    }

    /// Takes the session that has been ready for reading the longest.
    pub fn take_ready(&mut self) -> Option<SessionSlot> {
        loop {
            let slot = self.ready.pop_front()?;
            let Some(entry) = &mut self.sessions[slot] else { continue };
            entry.is_ready = false;
            let Some(core) = &entry.core else { continue }; // it is read as soon as it is adopted
            if core.has_error() || entry.is_replaced || self.has_unread(slot) {
                return Some(slot);
            }
        }
    }

    /// Decodes a session's buffered frames into `rows`, until `rows` is full.
    pub fn read_inbox(&mut self, slot: SessionSlot, now_ns: i64, rows: &mut impl RowSink) {
        let Some(LinkSession { core: Some(core), inbox, .. }) = &mut self.sessions[slot] else { return };
        while let Some(frame) = inbox.first().filter(|_| rows.remaining() > 0) {
            let length = frame.len();
            core.read(frame, now_ns, rows);
            let bytes_before = inbox.len_bytes();
            inbox.pop(length);
            self.unread_bytes -= bytes_before - inbox.len_bytes();
        }
        if self.has_unread(slot) {
            self.mark_ready(slot);
        }
    }

    /// Dispatches a message from the node. Frames for the session at `reader` go straight to `rows` if its inbox is
    /// empty and `rows` has space; all other frames go to their sessions' inboxes.
    pub fn read(&mut self, message: &[u8], now_ns: i64, reader: Option<SessionSlot>, rows: &mut impl RowSink) {
        let mut subscriber = None;
        for (frame, bytes) in frames(message) {
            match frame {
                EgressFrame::CopyTo(session) => subscriber = Some(session),
                EgressFrame::Session(session) => {
                    let slot = self.single_session.or_else(|| self.slot(subscriber.unwrap_or(session)));
                    subscriber = None;
                    self.deliver(slot, bytes, now_ns, reader, rows);
                }
                EgressFrame::Opened(opened) => self.opened(&opened),
                EgressFrame::Refused { number, session, reason } => match self.logons.get_mut(&number) {
                    Some((_, response)) => *response = Some(LogonResponse::Refused(reason)),
                    None => self.deliver(self.slot(session), bytes, now_ns, reader, rows),
                },
                EgressFrame::Challenge => self.is_lost = true,
                EgressFrame::Other => {}
            }
        }
    }

    /// Sends the due resends of every session whose inbox is empty. Call it periodically. Returns true if it sent
    /// anything.
    pub fn tick(&mut self, now_ns: i64, out: &mut impl FrameOutput) -> bool {
        if (self.last_tick_ns..self.last_tick_ns + TICK_INTERVAL_NS).contains(&now_ns) {
            return false;
        }
        self.last_tick_ns = now_ns;
        let mut has_sent = false;
        for slot in 0..self.sessions.len() {
            let Some(LinkSession { core: Some(core), inbox, is_logged_on: true, .. }) = &mut self.sessions[slot] else {
                continue;
            };
            if inbox.is_empty() && !inbox.has_overflowed {
                has_sent |= core.tick(now_ns, out);
            }
            if core.has_error() {
                self.mark_ready(slot);
            }
        }
        has_sent
    }

    #[inline]
    fn deliver(
        &mut self,
        slot: Option<SessionSlot>,
        frame: &[u8],
        now_ns: i64,
        reader: Option<SessionSlot>,
        rows: &mut impl RowSink,
    ) {
        let Some(slot) = slot else { return };
        let Some(entry) = &mut self.sessions[slot] else { return };
        let inbox = &mut entry.inbox;
        if reader == Some(slot)
            && inbox.is_empty()
            && !inbox.has_overflowed
            && rows.remaining() > 0
            && let Some(core) = &mut entry.core
        {
            return core.read(frame, now_ns, rows);
        }
        let buffered_bytes = inbox.len_bytes();
        let exceeds_total = self.unread_bytes > INBOXES_BYTES_MAX && buffered_bytes > INBOX_BYTES_GUARANTEED;
        if inbox.has_overflowed || buffered_bytes > self.inbox_bytes_max || exceeds_total {
            inbox.has_overflowed = true;
            return;
        }
        inbox.push(frame);
        self.unread_bytes += inbox.len_bytes() - buffered_bytes;
        self.mark_ready(slot);
    }

    #[inline]
    fn mark_ready(&mut self, slot: SessionSlot) {
        let entry = self.entry_mut(slot);
        if !entry.is_ready {
            entry.is_ready = true;
            self.ready.push_back(slot);
        }
    }

    /// Handles a successful logon: the session's events arrive over this connection from here on.
    #[cold]
    fn opened(&mut self, opened: &Opened) {
        let session = opened.logon.session;
        let logon = match opened.correlation_id {
            Some(correlation_id) => self.logons.get_mut(&correlation_id),
            None => self.logons.values_mut().find(|(_, response)| response.is_none()),
        };
        let Some((existing, response)) = logon else { return };
        *response = Some(LogonResponse::Opened(*opened));
        let existing = *existing;
        if let Some(slot) = self.slot(session).filter(|slot| Some(*slot) != existing) {
            self.entry_mut(slot).is_replaced = true;
            self.slots.replace(session, 0);
            self.mark_ready(slot);
        }
        let slot = existing.unwrap_or_else(|| self.add(session));
        let Some(entry) = &mut self.sessions[slot] else { return };
        self.unread_bytes -= entry.inbox.len_bytes();
        entry.inbox.clear();
        entry.is_logged_on = true;
        self.single_session = if opened.correlation_id.is_none() { Some(slot) } else { None };
        self.slots.replace(session, slot as u32 + 1);
    }

    fn add(&mut self, session: u32) -> SessionSlot {
        let slot = self.sessions.iter().position(Option::is_none).unwrap_or(self.sessions.len());
        if slot == self.sessions.len() {
            self.sessions.push(None);
        }
        let (core, inbox) = Default::default();
        self.sessions[slot] =
            Some(LinkSession { session, core, inbox, is_logged_on: true, is_replaced: false, is_ready: false });
        self.slots.replace(session, slot as u32 + 1);
        slot
    }

    #[inline]
    fn slot(&self, session: u32) -> Option<SessionSlot> {
        (self.slots.get(session) as usize).checked_sub(1)
    }

    fn entry(&self, slot: SessionSlot) -> &LinkSession {
        self.sessions[slot].as_ref().expect("the slot is occupied")
    }

    fn entry_mut(&mut self, slot: SessionSlot) -> &mut LinkSession {
        self.sessions[slot].as_mut().expect("the slot is occupied")
    }
}
