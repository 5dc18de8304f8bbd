//! The egress side of each connection: the response publication that its client requested, its challenge and its
//! outbox.

use super::ingress::Ingress;
use super::response_channel::{channel_to_open, is_allowed_response_channel};
use super::response_stream::{Publication, StreamRequest, start_async_add};
use super::users::{Credentials, Revocations, Users};
use crate::error::{Code, Error};
use crate::outbox::{Outbox, SharedTunnel};
use aeron_io::conductor::wake_conductor;
use aeron_io::flow::is_on_same_flow;
use aeron_io::sender_parking::SenderWaker;
use aeron_io::sys::{
    aeron_async_add_exclusive_publication_cancel, aeron_async_add_exclusive_publication_poll,
    aeron_async_add_exclusive_publication_t, aeron_errcode, aeron_is_closed, aeron_t,
};
use aeron_tls::tunnel::BROKEN;
use messages::durability::Durability;
use messages::logon_codec::LogonDecoder;
use messages::refusal_reason::RefusalReason;
use sequencer::client::FrameOutput;
use sequencer::egress::Outboxes;
use sequencer::egress::envelope::Envelope;
use sequencer::egress::long_frame::{LongFrame, PendingEvent};
use sequencer::ingress::credentials::{Credential, CredentialRules, SealedCredentials};
use sequencer::ingress::intake::ConnectionId;
use sequencer::limits::reply_backlog_bytes_max;
use sequencer::node::responses::Connect;
use sequencer::node::responses::{FlushState, ResponseStreams, greet, redirect};
use sequencer::session::users::{User, UserName};
use sha2::{Digest, Sha256};
use std::ffi::CStr;
use std::ptr;
use std::rc::Rc;

/// Time after which a connection is dropped if it has named no response channel or has no subscriber there. The ingress
/// stream cannot show that its client is gone: if a client dies between claiming and committing a frame, the driver
/// never ends the stream.
const UNREACHABLE_NS: i64 = 10_000_000_000;

/// Size of the backlog pool shared by all connections, in multiples of the per-connection backlog. It lets a client
/// that falls behind on a million cancels catch up. One connection may use at most half of what the others leave.
const SHARED_BACKLOGS: usize = 16;

/// Unsent bytes that a client may have before it has proved a key.
const UNPROVEN_BACKLOG_BYTES: usize = 1 << 20;
/// Interval at which such a client gets further response streams, after three at once. A replaced one lingers.
const UNPROVEN_STREAM_INTERVAL_NS: i64 = 1_000_000_000;

/// Reasons sent to a client whose image is rejected.
const UNREACHABLE: &CStr = c"the node cannot respond on this connection";
const NO_SPACE: &CStr =
    c"the directory of the node's media driver has no space for another client's response stream. Close a client \
    that is not needed, or give the directory more memory (in a container: --shm-size)";

const CUT_OFF: &str = "Aeron has cut this node off: its media driver is gone, or the process was stopped for too long. \
    All stamped commands are in the journal. Restart the driver if it is a separate process, then restart the node";

/// Aeron's error code for a driver without space for a log buffer.
const STORAGE_SPACE: i32 = -12;

enum State {
    /// The client has not named a response channel.
    Unconnected,
    /// The client has named one. Its source address cannot be looked up while its image is being polled.
    Requested(StreamRequest),
    /// Aeron is adding the response publication.
    Adding {
        async_add: *mut aeron_async_add_exclusive_publication_t,
        request: StreamRequest,
        /// A newer request that arrived meanwhile.
        next: Option<StreamRequest>,
    },
    /// The response publication carries a TLS handshake, until the client's `Connect` arrives through the tunnel.
    Handshaking { outbox: Outbox, publication: Publication },
    /// The response publication is open.
    Open { outbox: Outbox, nonce: [u8; 32], publication: Publication },
}

struct Connection {
    /// Registration id of the ingress image.
    image: i64,
    state: State,
    /// Time at which the client was last reachable, or first checked.
    last_reachable_ns: Option<i64>,
    /// The reason for which its image is about to be rejected.
    rejection: Option<&'static CStr>,
    /// Set for an encrypted connection, which gets only one response publication: TLS needs an unbroken stream.
    tunnel: Option<SharedTunnel>,
    /// The credentials with which the client has authenticated.
    proven: Vec<Credentials>,
    /// Earliest time of the next response publication, while `proven` is empty.
    next_stream_ns: i64,
}

/// The response streams of all connections.
pub struct Connections {
    client: *mut aeron_t,
    /// Wakes the driver of `client`.
    pub sender: Option<SenderWaker>,
    /// Indexed by connection id minus 1.
    slots: Vec<Option<Connection>>,
    /// The images whose clients have first authenticated since the last `maintain`.
    newly_proven: Vec<i64>,
    users: Users,
    /// The API keys and FIX clients whose logons are refused.
    pub credential_rules: CredentialRules,
    nonce_seed: [u8; 32],
    nonce_count: u64,
    responds_beyond_loopback: bool,
    /// Unsent bytes that each connection may have.
    backlog_bytes: usize,
    /// Unsent bytes beyond `backlog_bytes`, summed over all connections.
    excess_bytes: usize,
    /// Number of response channels that Aeron refused.
    pub refused: u64,
    /// Number of connections that were ended for invalid or missing encryption.
    pub tls_failures: u64,
    /// True if only IPC may carry plain responses.
    requires_tls: bool,
}

impl Connections {
    /// Creates an empty table. `users` may log on, `nonce_seed` is secret and random, and each connection may queue
    /// `backlog_bytes`.
    pub fn new(
        client: *mut aeron_t,
        sender: Option<SenderWaker>,
        users: Users,
        nonce_seed: [u8; 32],
        responds_beyond_loopback: bool,
        requires_tls: bool,
        backlog_bytes: usize,
    ) -> Self {
        Self {
            client,
            sender,
            slots: Vec::new(),
            newly_proven: Vec::new(),
            users,
            credential_rules: CredentialRules::default(),
            nonce_seed,
            nonce_count: 0,
            responds_beyond_loopback,
            backlog_bytes,
            excess_bytes: 0,
            refused: 0,
            tls_failures: 0,
            requires_tls,
        }
    }

    /// Rejects the images of unreachable clients, and adds response publications. Returns the number
    /// completed. Fails if Aeron has closed the node's client.
    pub fn maintain(&mut self, ingress: &mut Ingress, now_ns: i64) -> Result<usize, Error> {
        // SAFETY: the owner keeps the client allocated while the node lives.
        if unsafe { aeron_is_closed(self.client) } {
            return Err(Error::new(Code::Aeron, CUT_OFF));
        }
        self.newly_proven.drain(..).for_each(|image| ingress.trust(image));
        let mut has_rejected = !ingress.tls.failed.is_empty();
        for (image, reason) in std::mem::take(&mut ingress.tls.failed) {
            self.tls_failures += 1;
            ingress.reject(image, reason);
        }
        ingress.tls.accepted.drain(..).for_each(|(image, tunnel)| self.on_hello(image, tunnel));
        for (image, reason) in self.unreachable(now_ns) {
            ingress.reject(image, reason);
            has_rejected = true;
        }
        if has_rejected {
            self.wake_conductor();
        }
        let completed = self.complete_publications(now_ns);
        self.start_publications(ingress);
        Ok(completed)
    }

    /// Wakes the Aeron client's conductor, which passes requests on to the driver.
    fn wake_conductor(&self) {
        // SAFETY: the owner keeps the client allocated while the node lives.
        unsafe { wake_conductor(self.client) };
    }

    /// Replaces the users that may log on, and returns the logons that must end.
    pub fn replace_users(&mut self, users: Users) -> Revocations {
        let old = std::mem::replace(&mut self.users, users);
        let proven = (1..).zip(&self.slots).filter_map(|(id, slot)| Some((id, slot.as_ref()?.proven.as_slice())));
        self.users.revocations(&old, proven)
    }

    /// Returns the number of connections.
    pub fn count(&self) -> usize {
        self.slots.iter().flatten().count()
    }

    /// Returns true while a stream is being opened or has unsent bytes: nothing wakes the node when it connects, or
    /// when back pressure ends.
    pub fn must_poll(&self) -> bool {
        self.slots.iter().flatten().any(|connection| match &connection.state {
            State::Unconnected => connection.rejection.is_some(),
            State::Requested(_) | State::Adding { .. } | State::Handshaking { .. } => true,
            State::Open { outbox, .. } => outbox.queued_bytes() > 0,
        })
    }

    /// Requests the response publication of a new tunnel.
    fn on_hello(&mut self, image: i64, tunnel: SharedTunnel) {
        let mut connections = (1..).zip(&mut self.slots).filter_map(|(id, slot)| Some((id, slot.as_mut()?)));
        let Some((id, connection)) = connections.find(|(_, connection)| connection.image == image) else { return };
        connection.tunnel = Some(Rc::clone(&tunnel));
        let tunnel = tunnel.borrow();
        let (channel, stream_id) = tunnel.response_stream();
        let request = Connect {
            channel,
            stream_id,
            correlation_id: 0,
            is_supported_version: true,
            schema_version: 0,
            reads_short_frames: false,
            redirect: None,
        };
        self.refused += u64::from(!self.request_if_allowed(id, &request));
    }

    /// Challenges an encrypted client over its existing response publication. Returns false if there is none.
    fn connect_in_tunnel(&mut self, id: ConnectionId, request: &StreamRequest) -> bool {
        let Some(connection) = self.get_mut(id) else { return false };
        match std::mem::replace(&mut connection.state, State::Unconnected) {
            State::Handshaking { mut outbox, publication } | State::Open { mut outbox, publication, .. } => {
                outbox.end_message();
                self.challenge(id, outbox, publication, request);
                true
            }
            state => {
                (connection.state, connection.rejection) = (state, Some(BROKEN));
                false
            }
        }
    }

    fn request_if_allowed(&mut self, connection: ConnectionId, request: &Connect) -> bool {
        // The address that replaces such a channel's endpoint is checked in `start_publications`.
        let is_replaced = std::str::from_utf8(request.channel).is_ok_and(is_on_same_flow);
        is_allowed_response_channel(request.channel, self.responds_beyond_loopback || is_replaced)
            && StreamRequest::new(request).is_some_and(|request| self.request_stream(connection, request))
    }

    /// Requests a response publication; false for an unknown connection. Only the latest of several pending requests is
    /// served, so a flood of them costs the driver nothing.
    fn request_stream(&mut self, connection: ConnectionId, request: StreamRequest) -> bool {
        let Some(connection) = self.get_mut(connection) else { return false };
        match &mut connection.state {
            State::Adding { next, .. } => *next = Some(request),
            state => *state = State::Requested(request),
        }
        true
    }

    /// Asks Aeron to add the requested publications.
    fn start_publications(&mut self, ingress: &mut Ingress) {
        for index in 0..self.slots.len() {
            let Some(Connection { image, state: state @ State::Requested(_), .. }) = &mut self.slots[index] else {
                continue;
            };
            let State::Requested(request) = std::mem::replace(state, State::Unconnected) else { continue };
            let Some((source, subscription_id)) = ingress.origin(*image) else { continue };
            let channel = channel_to_open(&request.channel, &source, subscription_id, self.responds_beyond_loopback);
            match channel.map(|channel| start_async_add(self.client, &channel, request.stream_id)) {
                Some(async_add) if !async_add.is_null() => *state = State::Adding { async_add, request, next: None },
                _ => self.refused += 1,
            }
            self.wake_conductor();
        }
    }

    /// Completes the publications that Aeron has added, and challenges their clients. Returns how many.
    fn complete_publications(&mut self, now_ns: i64) -> usize {
        let mut completed = 0;
        for index in 0..self.slots.len() {
            let Some(connection) = &mut self.slots[index] else { continue };
            let State::Adding { async_add, .. } = connection.state else { continue };
            if connection.proven.is_empty() && now_ns < connection.next_stream_ns {
                continue;
            }
            let mut publication = ptr::null_mut();
            // SAFETY: `async_add` is valid until a poll returns nonzero, after which `on_publication_added` discards
            // it.
            let result = unsafe { aeron_async_add_exclusive_publication_poll(&raw mut publication, async_add) };
            if result == 0 {
                continue;
            }
            completed += 1;
            self.refused += u64::from(result < 0);
            // SAFETY: `aeron_errcode` only reads this thread's last error, that of the poll above.
            let is_out_of_space = result < 0 && unsafe { aeron_errcode() } == STORAGE_SPACE;
            connection.rejection = is_out_of_space.then_some(NO_SPACE);
            if result > 0 {
                let earliest_ns = now_ns - 2 * UNPROVEN_STREAM_INTERVAL_NS;
                connection.next_stream_ns = connection.next_stream_ns.max(earliest_ns) + UNPROVEN_STREAM_INTERVAL_NS;
            }
            self.on_publication_added(index, (result > 0).then(|| Publication(publication)));
        }
        completed
    }

    /// Handles the result of adding a publication; `None` if Aeron refused.
    fn on_publication_added(&mut self, index: usize, publication: Option<Publication>) {
        let Some(connection) = &mut self.slots[index] else { return };
        let State::Adding { request, next, .. } = std::mem::replace(&mut connection.state, State::Unconnected) else {
            return;
        };
        let id = index as ConnectionId + 1;
        match (publication, next) {
            (Some(publication), Some(next)) if request.is_same_stream(&next) => self.open(id, publication, &next),
            (_, Some(next)) => self.refused += u64::from(!self.request_stream(id, next)),
            (Some(publication), None) => self.open(id, publication, &request),
            (None, None) => {}
        }
    }

    /// Returns the images to reject, with the reason: connections that cannot get a response stream, and those
    /// unreachable for too long. An unreachable one is returned again after each further timeout.
    fn unreachable(&mut self, now_ns: i64) -> impl Iterator<Item = (i64, &'static CStr)> {
        self.slots.iter_mut().flatten().filter_map(move |connection| {
            let is_connected =
                matches!(&connection.state, State::Open { publication, .. } if publication.is_connected());
            let last_reachable_ns = *connection.last_reachable_ns.get_or_insert(now_ns);
            let has_timed_out = !is_connected && now_ns - last_reachable_ns >= UNREACHABLE_NS;
            if is_connected || has_timed_out {
                connection.last_reachable_ns = Some(now_ns);
            }
            let reason = connection.rejection.take().or(has_timed_out.then_some(UNREACHABLE))?;
            Some((connection.image, reason))
        })
    }

    /// Returns a connection's outbox, if its response publication is open.
    #[inline(always)]
    fn outbox(&mut self, connection: ConnectionId) -> Option<&mut Outbox> {
        match &mut self.get_mut(connection)?.state {
            State::Open { outbox, .. } => Some(outbox),
            _ => None,
        }
    }

    fn get(&self, connection: ConnectionId) -> Option<&Connection> {
        self.slots.get((connection as usize).wrapping_sub(1))?.as_ref()
    }

    fn get_mut(&mut self, connection: ConnectionId) -> Option<&mut Connection> {
        self.slots.get_mut((connection as usize).wrapping_sub(1))?.as_mut()
    }

    /// Begins to respond on a new publication.
    fn open(&mut self, id: ConnectionId, publication: Publication, request: &StreamRequest) {
        let (client, sender) = (self.client, self.sender.clone());
        let Some(connection) = self.get_mut(id) else { return };
        // SAFETY: the client outlives the node, and the publication is stored with the outbox.
        let outbox = unsafe { Outbox::new(client, publication.0, connection.tunnel.clone(), sender) };
        match connection.tunnel {
            Some(_) => connection.state = State::Handshaking { outbox, publication },
            None => self.challenge(id, outbox, publication, request),
        }
    }

    /// Challenges the client, or reports that its protocol version is not supported.
    fn challenge(
        &mut self,
        connection: ConnectionId,
        mut outbox: Outbox,
        publication: Publication,
        request: &StreamRequest,
    ) {
        outbox.set_schema_version(request.schema_version);
        outbox.allow_short_frames(request.reads_short_frames);
        self.nonce_count += 1;
        let seed = Sha256::new_with_prefix(self.nonce_seed);
        let nonce: [u8; 32] = seed.chain_update(self.nonce_count.to_le_bytes()).finalize().into();
        if let Some(leader) = request.redirect {
            redirect(&mut outbox, request.correlation_id, leader);
        }
        greet(&mut outbox, request.correlation_id, request.is_supported_version, &nonce);
        if let Some(connection) = self.get_mut(connection) {
            connection.state = State::Open { outbox, nonce, publication };
        }
    }
}

impl ResponseStreams for Connections {
    #[cold]
    fn add(&mut self, connection: ConnectionId, stream: i64) {
        let index = connection as usize - 1;
        if index >= self.slots.len() {
            self.slots.resize_with(index + 1, || None);
        }
        self.slots[index] = Some(Connection {
            image: stream,
            state: State::Unconnected,
            last_reachable_ns: None,
            rejection: None,
            tunnel: None,
            proven: Vec::new(),
            next_stream_ns: i64::MIN,
        });
    }

    fn connect(&mut self, connection: ConnectionId, request: &Connect) -> bool {
        if self.get(connection).is_some_and(|connection| connection.tunnel.is_some()) {
            return StreamRequest::new(request).is_some_and(|request| self.connect_in_tunnel(connection, &request));
        }
        (!self.requires_tls || request.channel.starts_with(b"aeron:ipc"))
            && self.request_if_allowed(connection, request)
    }

    /// Verifies a logon against the connection's challenge, which all sessions on that connection share.
    fn authenticate(&mut self, connection: ConnectionId, logon: &LogonDecoder, claim: &[u8]) -> Option<User> {
        let State::Open { nonce, .. } = &self.get(connection)?.state else { return None };
        let credentials = self.users.authenticate(nonce, logon, claim)?.clone();
        let (user, &mut Connection { image, ref mut proven, .. }) = (credentials.user, self.get_mut(connection)?);
        if !proven.contains(&credentials) {
            proven.push(credentials);
            self.newly_proven.push(image);
        }
        Some(user)
    }

    fn admit(&self, connection: ConnectionId, sealed: &SealedCredentials) -> Result<Vec<Credential>, RefusalReason> {
        let Some(Connection { state: State::Open { nonce, .. }, proven, .. }) = self.get(connection) else {
            return Err(RefusalReason::LogonDenied);
        };
        match proven.iter().rev().find_map(|entry| sealed.open(&entry.key, nonce)) {
            Some(credentials) if self.credential_rules.refuses(&credentials) => Err(RefusalReason::CredentialRevoked),
            opened => opened.ok_or(RefusalReason::LogonDenied),
        }
    }

    fn user(&self, name: UserName) -> Option<User> {
        self.users.named(name)
    }

    #[inline]
    fn flush(&mut self, lost: &mut Vec<ConnectionId>) -> FlushState {
        // `excess_bytes` includes a connection's own excess, so it can use only half of the pool that the others leave.
        let shared_bytes =
            (SHARED_BACKLOGS * self.backlog_bytes).saturating_sub(std::mem::take(&mut self.excess_bytes));
        let mut flush_state = FlushState::Sent;
        for (id, slot) in (1..).zip(&mut self.slots) {
            if let Some(Connection { state, proven, .. }) = slot
                && let State::Open { outbox, .. } | State::Handshaking { outbox, .. } = state
            {
                let bytes_max =
                    if proven.is_empty() { UNPROVEN_BACKLOG_BYTES } else { self.backlog_bytes + shared_bytes };
                match outbox.flush(bytes_max) {
                    FlushState::Lost => lost.push(id),
                    state => flush_state = flush_state.max(state),
                }
                self.excess_bytes += outbox.queued_bytes().saturating_sub(self.backlog_bytes);
            }
        }
        flush_state
    }

    fn cut(&mut self, connection: ConnectionId) {
        if let Some(connection) = self.get_mut(connection) {
            connection.state = State::Unconnected;
        }
        self.wake_conductor();
    }

    fn remove(&mut self, connection: ConnectionId) {
        let removed = self.slots[connection as usize - 1].take();
        if let Some(Connection { state: State::Adding { async_add, .. }, .. }) = removed {
            // SAFETY: the client is open, and `async_add` is never polled again.
            unsafe { aeron_async_add_exclusive_publication_cancel(self.client, async_add) };
        }
        drop(removed);
        self.wake_conductor();
    }
}

impl Outboxes for Connections {
    #[inline(always)]
    fn push(&mut self, connection: ConnectionId, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) -> bool {
        let Some(outbox) = self.outbox(connection) else { return false };
        outbox.push(bytes_max, write);
        true
    }

    #[inline(always)]
    fn push_engine_event(
        &mut self,
        connection: ConnectionId,
        envelope: &Envelope,
        durability: Durability,
        write: impl FnOnce(&mut [u8]) -> usize,
    ) -> bool {
        let Some(outbox) = self.outbox(connection) else { return false };
        outbox.push_engine_event(envelope, durability, write);
        true
    }

    fn push_event(&mut self, connection: ConnectionId, frame: &Rc<LongFrame>, event: PendingEvent) -> bool {
        let Some(outbox) = self.outbox(connection) else { return false };
        outbox.push_event(frame, event);
        true
    }

    fn drop_events(&mut self, frame: &Rc<LongFrame>) {
        for connection in self.slots.iter_mut().flatten() {
            if let State::Open { outbox, .. } = &mut connection.state {
                outbox.drop_events(frame);
            }
        }
    }

    fn push_to_all(&mut self, bytes_max: usize, write: impl Fn(&mut [u8]) -> usize) {
        for connection in self.slots.iter_mut().flatten() {
            if let State::Open { outbox, .. } = &mut connection.state {
                outbox.push(bytes_max, &write);
            }
        }
    }

    fn end_message(&mut self, connection: ConnectionId) {
        if let Some(outbox) = self.outbox(connection) {
            outbox.end_message();
        }
    }

    fn is_full_for_replies(&self, connection: ConnectionId) -> bool {
        let Some(Connection { state: State::Open { outbox, .. }, .. }) = self.get(connection) else { return false };
        outbox.queued_bytes() >= reply_backlog_bytes_max(self.backlog_bytes)
    }
}
