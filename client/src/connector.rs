//! Maintains a link's standby connections: one to each cluster member, and one over the gRPC fallback.
//!
//! A follower responds to a `Connect` with `NotLeader` and a challenge, and keeps the connection. Every member then
//! announces the leader and its term, and the link changes to the leader of the highest term at once.

use crate::config::{Config, MEMBER_SILENCE_NS, MS_NS, NODE_SILENCE_NS, SECOND_NS, UDP_SILENCE_NS};
use crate::directory::Directory;
use crate::error::{Error, Seconds};
use crate::fallback::Fallback;
use crate::handshake::{Handshake, Peer};
use crate::transport::{Connection, Endpoint, Status, Transport};
use messages::refusal_reason::RefusalReason;
use messages::{ReadBuf, refused_codec};
use sequencer::client::egress_frames::{EgressFrame, frames};
use sequencer::log::frame::MESSAGE_HEADER_BYTES;
use sequencer::node::leadership::Leadership;

/// Delay before a failed connection is opened again. Its log buffers linger in both media drivers for seconds.
const BACKOFF_MIN_NS: i64 = 50 * MS_NS;
const BACKOFF_MAX_NS: i64 = SECOND_NS;
/// Maximum random delay before a client reconnects to a former leader, so that not all do so at once.
const REOPEN_JITTER_NS: u64 = 200 * MS_NS as u64;
/// Time within which an election usually ends. Until then the lack of a leader does not count as a failure of UDP.
pub const ELECTION_NS: i64 = SECOND_NS;

/// An endpoint and its spare connection. `peer` is `None` while the link itself uses the endpoint.
struct Candidate<C> {
    endpoint: Endpoint,
    peer: Option<Peer<C>>,
    status: Status,
    /// The leader that this endpoint reported, or 0 for no leader. `None` if the endpoint leads or has not responded.
    follows: Option<u64>,
    /// The reason for which the transport ended its last connection before the challenge.
    failure: Option<String>,
    /// Set if the endpoint has refused the connection outright.
    refusal: Option<RefusalReason>,
    /// False until a learned address has proved to belong to the cluster.
    is_trusted: bool,
    reopen_ns: i64,
    backoff_ns: i64,
}

impl<C: Connection> Candidate<C> {
    fn new(endpoint: Endpoint) -> Self {
        let (peer, failure, follows, refusal, is_trusted, reopen_ns, backoff_ns) = Default::default();
        Self {
            endpoint,
            peer,
            status: Status::Unconnected,
            failure,
            follows,
            refusal,
            is_trusted,
            reopen_ns,
            backoff_ns,
        }
    }

    fn maintain(
        &mut self,
        transport: &mut impl Transport<Connection = C>,
        config: &Config,
        has_active: bool,
        now_ns: i64,
    ) {
        if self.peer.is_none() && now_ns < self.reopen_ns {
            return;
        }
        let peer = self.peer.get_or_insert_with(|| Peer::open(transport, self.endpoint, now_ns));
        let (Peer { connection, handshake }, mut is_valid) = (&mut *peer, true);
        let (follows, refusal) = (&mut self.follows, &mut self.refusal);
        let (backoff_ns, mut redirect) = (&mut self.backoff_ns, None);
        connection.poll(|message| {
            handshake.silent_ns = 0;
            if handshake.addresses.on_message(message) {
                return true;
            }
            for (frame, bytes) in frames(message) {
                match frame {
                    EgressFrame::Refused { number, reason, .. } if number == handshake.correlation_id => match reason {
                        RefusalReason::NotLeader => redirect = Some(leader_hint(bytes)),
                        _ => (*refusal, is_valid) = (Some(reason), false),
                    },
                    EgressFrame::Challenge => {
                        let had_nonce = handshake.nonce.is_some();
                        is_valid &= handshake.on_challenge(bytes);
                        if !had_nonce && handshake.nonce.is_some() {
                            (*follows, *refusal) = (redirect.take(), None); // both arrive in one message
                        }
                    }
                    _ => {
                        if let Some(leadership) = Leadership::read(bytes) {
                            (*follows, *backoff_ns) = (handshake.on_leadership(&leadership), 0);
                        }
                    }
                }
            }
            true
        });
        // Cluster members send announcements. Other servers are probed, in case a restart has dropped this connection.
        let is_probing = !has_active && !config.is_cluster;
        if !is_probing {
            peer.handshake.postpone_probe(now_ns);
        }
        let is_challenged = peer.handshake.nonce.is_some();
        self.status = peer.maintain(transport, is_probing, now_ns);
        if config.is_cluster {
            peer.repeat_connect(now_ns);
            is_valid &= !is_challenged || peer.handshake.silent_ns <= MEMBER_SILENCE_NS;
        }
        match &self.status {
            _ if is_challenged => self.failure = None,
            Status::Failed(reason) => self.failure = Some(reason.clone()),
            _ => {}
        }
        if !is_valid || matches!(self.status, Status::Failed(_)) {
            self.backoff_ns = (2 * self.backoff_ns).clamp(BACKOFF_MIN_NS, BACKOFF_MAX_NS);
            (self.peer, self.reopen_ns) = (None, now_ns + self.backoff_ns);
        }
    }

    /// Keeps the next connection from being opened during a change of leader. A media driver that allocates log buffers
    /// sends nothing for milliseconds, which would delay the logon at the new leader.
    fn postpone_reopening(&mut self, from_ns: i64) {
        self.reopen_ns = self.reopen_ns.max(from_ns + BACKOFF_MIN_NS);
    }

    /// Returns the last term in which the member has announced a leader, or 0.
    fn term(&self) -> u64 {
        self.peer.as_ref().filter(|_| self.is_trusted).map_or(0, |peer| peer.handshake.term)
    }

    /// Returns how often in a row the member has denied the client's key.
    fn denials(&self) -> u32 {
        self.peer.as_ref().map_or(0, |peer| peer.handshake.addresses.denials)
    }

    fn leads(&self, liveness_timeout_ns: i64) -> bool {
        let is_alive =
            |peer: &Peer<C>| peer.handshake.nonce.is_some() && peer.handshake.silent_ns < liveness_timeout_ns;
        self.follows.is_none() && self.peer.as_ref().is_some_and(is_alive)
    }

    /// Returns the reason why the endpoint does not serve this client.
    fn describe(&self, config: &Config) -> String {
        let channel = match self.endpoint {
            Endpoint::Member(index) => &config.members[index],
            _ => "the gRPC fallback",
        };
        if let Some(reason) = &self.failure {
            return format!("cannot reach the node on {channel}: {reason}");
        }
        match (&self.status, self.follows) {
            (Status::Unavailable(reason), _) => reason.clone(),
            (Status::Failed(reason), _) => format!("lost the connection to the node on {channel}: {reason}"),
            (Status::Unconnected, _) => format!("no node listens on {channel}; is it running?"),
            _ if self.denials() > 0 => format!("the member on {channel} denies this user or key"),
            (Status::Connected, _) if !self.is_trusted => format!("the node on {channel} is not known as a member"),
            (_, Some(0)) => format!("the member on {channel} knows no leader"),
            (_, Some(leader)) => format!("the member on {channel} follows member {leader}"),
            (_, None) => format!("the node on {channel} sent no Challenge"),
        }
    }
}

/// Finds the connection that a link should use.
pub struct Connector<C> {
    candidates: Vec<Candidate<C>>,
    pub fallback: Option<Fallback>,
    /// The endpoint that was chosen last.
    pub chosen: Option<Endpoint>,
}

impl<C: Connection> Connector<C> {
    pub fn new(config: &Config, now_ns: i64) -> Self {
        let endpoints =
            (0..config.members.len()).filter(|index| !config.members[*index].is_empty()).map(Endpoint::Member);
        let endpoints = endpoints.chain(config.has_fallback.then_some(Endpoint::FallbackNode));
        let fallback = config.has_fallback.then(|| Fallback::new(now_ns));
        Self { candidates: endpoints.map(Candidate::new).collect(), fallback, chosen: None }
    }

    /// Replaces the candidates whose channels differ between two versions of [`Config::members`].
    pub fn replace_members(&mut self, old: &[String], new: &[String]) {
        for (index, channel) in new.iter().enumerate().filter(|(index, channel)| old.get(*index) != Some(channel)) {
            self.candidates.retain(|candidate| candidate.endpoint != Endpoint::Member(index));
            self.candidates.extend((!channel.is_empty()).then(|| Candidate::new(Endpoint::Member(index))));
        }
    }

    /// Closes the spare connections until the next poll.
    pub fn disconnect(&mut self) {
        self.candidates.iter_mut().for_each(|candidate| *candidate = Candidate::new(candidate.endpoint));
    }

    /// Iterates over the spare connections.
    pub fn peers(&mut self) -> impl Iterator<Item = &mut Peer<C>> {
        self.candidates.iter_mut().filter_map(|candidate| candidate.peer.as_mut())
    }

    /// Maintains the connections other than `active`. Returns a connection if the link should switch to it.
    pub fn poll(
        &mut self,
        transport: &mut impl Transport<Connection = C>,
        active: Option<&Peer<C>>,
        directory: &Directory,
        config: &Config,
        now_ns: i64,
    ) -> Option<Peer<C>> {
        let in_use = active.map(|peer| peer.handshake.endpoint);
        if let Some(fallback) = &mut self.fallback {
            match active {
                Some(udp) if in_use != Some(Endpoint::FallbackNode) => fallback.watch(&udp.connection, now_ns),
                None if config.is_cluster && matches!(self.chosen, Some(Endpoint::Member(_))) => {
                    fallback.try_other_path_ns = fallback.try_other_path_ns.min(now_ns + ELECTION_NS);
                }
                None if self.chosen.is_some() => fallback.try_other_path_ns = now_ns,
                _ => {}
            }
        }
        self.candidates.iter_mut().for_each(|candidate| candidate.is_trusted = directory.trusts(candidate.endpoint));
        let (mut found, newest_term) = (None, self.candidates.iter().map(Candidate::term).max().unwrap_or(0));
        let mut is_trying_udp = false;
        for candidate in &mut self.candidates {
            let stays_on_primary_path = ![in_use, Some(candidate.endpoint)].contains(&Some(Endpoint::FallbackNode));
            let is_due = self.fallback.as_ref().is_none_or(|fallback| now_ns >= fallback.try_other_path_ns);
            if in_use == Some(candidate.endpoint) && config.members.len() > 1 {
                candidate.postpone_reopening(now_ns);
            }
            let is_wanted = (stays_on_primary_path || is_due) && directory.wants(candidate.endpoint, in_use, now_ns);
            if in_use == Some(candidate.endpoint) || !is_wanted {
                candidate.peer = None;
                continue;
            }
            candidate.maintain(transport, config, active.is_some(), now_ns);
            let term = candidate.term();
            let leads =
                candidate.leads(liveness_timeout_ns(config, candidate.endpoint)) && !(1..newest_term).contains(&term);
            let is_better = match (active, &mut self.fallback, &mut candidate.peer) {
                _ if !candidate.is_trusted => false,
                (None, ..) => leads,
                (Some(active), ..) if stays_on_primary_path => leads && term > active.handshake.term,
                _ if candidate.endpoint == Endpoint::FallbackNode => leads,
                (_, Some(fallback), Some(udp)) if udp.handshake.nonce.is_some() && candidate.follows.is_none() => {
                    is_trying_udp = true;
                    fallback.try_udp(udp, now_ns)
                }
                _ => false,
            };
            if is_better && found.is_none() {
                (found, candidate.backoff_ns) = (candidate.peer.take(), 0);
                (candidate.status, candidate.reopen_ns) = (Status::Unconnected, now_ns + BACKOFF_MIN_NS);
            }
        }
        if let Some(fallback) = self.fallback.as_mut().filter(|_| !is_trying_udp) {
            fallback.end_trial();
        }
        if found.is_some() && self.chosen.is_some() && config.members.len() > 1 {
            let from_ns = now_ns + (transport.random() % REOPEN_JITTER_NS) as i64;
            self.candidates.iter_mut().for_each(|candidate| candidate.postpone_reopening(from_ns));
        }
        found.inspect(|peer| self.on_chosen(peer.handshake.endpoint, now_ns))
    }

    fn on_chosen(&mut self, endpoint: Endpoint, now_ns: i64) {
        let was_fallback = self.chosen.replace(endpoint) == Some(Endpoint::FallbackNode);
        match &mut self.fallback {
            Some(fallback) if endpoint == Endpoint::FallbackNode => fallback.on_fallback(!was_fallback, now_ns),
            Some(fallback) => fallback.on_udp(was_fallback, now_ns),
            None => {}
        }
    }

    /// Returns the liveness timeout of the active connection. Dropping the connection to a leader that is only slow
    /// triggers cancel-on-disconnect. A leader therefore gets a single node's longer timeout, unless there is a
    /// fallback to try, or another member reports no leader or a newer term.
    pub fn active_timeout_ns(&self, active: &Handshake, config: &Config) -> i64 {
        let disputes_leader = |candidate: &Candidate<C>| {
            let has_responded = candidate.peer.as_ref().is_some_and(|peer| peer.handshake.nonce.is_some());
            candidate.is_trusted && has_responded && (candidate.follows == Some(0) || candidate.term() > active.term)
        };
        match config.has_fallback || self.candidates.iter().any(disputes_leader) {
            true => liveness_timeout_ns(config, active.endpoint),
            false => NODE_SILENCE_NS,
        }
    }

    /// Iterates over the connections to members that follow a leader, unless they have unsent frames.
    pub fn followers(&mut self) -> impl Iterator<Item = &mut Peer<C>> {
        let followers =
            self.candidates.iter_mut().filter(|candidate| candidate.follows.is_some_and(|leader| leader != 0));
        followers.filter_map(|candidate| candidate.peer.as_mut()).filter(|peer| peer.connection.queued_bytes() == 0)
    }

    /// Returns true if a handshake is likely to advance soon.
    pub fn expects_response(&self, now_ns: i64) -> bool {
        self.candidates
            .iter()
            .filter_map(|candidate| candidate.peer.as_ref())
            .any(|peer| peer.handshake.expects_response(now_ns))
    }

    /// Returns an error that fails the first connection attempt at once, without waiting for its timeout.
    pub fn fatal_error(&self, config: &Config) -> Option<Error> {
        if let Some(reason) = self.candidates.iter().find_map(|candidate| candidate.refusal) {
            return Some(Error::LogonRefused(reason));
        }
        match &self.candidates[..] {
            [only] if only.failure.is_some() => Some(Error::Disconnected(only.describe(config))),
            [only] if only.denials() > 1 => Some(Error::LogonRefused(RefusalReason::LogonDenied)),
            [udp, fallback] if config.has_fallback && fallback.failure.is_some() => {
                Some(Error::NoResponse(format!("{}; {}", udp.describe(config), fallback.describe(config))))
            }
            _ => None,
        }
    }

    /// Returns the error of a link that has had no connection for `waited_ns`.
    pub fn error(&self, config: &Config, waited_ns: i64) -> Error {
        let mut causes: Vec<_> = self.candidates.iter().map(|candidate| candidate.describe(config)).collect();
        causes.dedup();
        let (causes, waited) = (causes.join("; "), Seconds(waited_ns));
        let is_unavailable = |candidate: &Candidate<C>| matches!(candidate.status, Status::Unavailable(_));
        if self.candidates.first().is_none_or(is_unavailable) {
            return Error::Disconnected(format!("{causes} (waited {waited})"));
        }
        let advice = match &self.candidates[..] {
            _ if config.members.len() > 1 => "A majority of the members must be running; see `seriatim cluster status`",
            [only] if config.is_cluster || only.follows.is_some() => {
                "Name all members: --cluster FILE, or in Python ClientConfig(members=…)"
            }
            _ => return Error::NoResponse(format!("{causes} (waited {waited})")),
        };
        Error::NoResponse(format!("no leader was found in {waited}: {causes}. {advice}"))
    }
}

/// Returns the silence after which the node on `endpoint` counts as lost.
fn liveness_timeout_ns(config: &Config, endpoint: Endpoint) -> i64 {
    match endpoint {
        _ if config.is_cluster => MEMBER_SILENCE_NS,
        Endpoint::Member(_) if config.has_fallback => UDP_SILENCE_NS,
        _ => NODE_SILENCE_NS,
    }
}

fn leader_hint(refused: &[u8]) -> u64 {
    refused_codec::RefusedDecoder::default().wrap(ReadBuf::new(refused), MESSAGE_HEADER_BYTES, 0, 0).expected()
}
