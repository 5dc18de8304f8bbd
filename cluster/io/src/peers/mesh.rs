//! All connections of one member. It dials each peer once per lane to send, and accepts their connections to receive.
//!
//! Frames go only to the addresses in the configuration, never to one that a frame names or comes from.

use super::PeersConfig;
use super::acceptor::{Acceptor, Refusal};
use super::certificates::hex;
use super::connection::{Failure, Frame, Transport};
use super::credentials::Credentials;
use super::dialer::Dialer;
use super::envelope::{ConnectionId, Envelope};
use super::notices::{Notices, Topic};
use cluster::config::{ClusterId, MemberId};
use cluster::ports::Lane;
use sequencer_io::error::{Code, Error};
use std::fmt::Display;

/// Both lanes, indexed by `lane as usize`.
pub(super) const LANES: [Lane; 2] = [Lane::Control, Lane::Blocks];
/// Limit on the time that one call of `maintain` adds to the clock, so that a pause of this process does not time out
/// its connections.
const STEP_NS_MAX: i64 = 50_000_000;
/// Time without a connection after which a peer is reported, and its streams are reopened.
const UNREACHABLE_NS: i64 = 3_000_000_000;

/// The origin of a frame.
pub struct Source<'a> {
    /// Aeron session id of the stream on which it arrived.
    pub session: i32,
    /// The sender's address, for notices.
    pub address: &'a dyn Display,
}

struct Peer {
    id: MemberId,
    endpoint: String,
    dialers: [Dialer; 2],
    acceptors: [Acceptor; 2],
    /// Time at which it was last connected; `None` once its absence has been reported.
    connected_ns: Option<i64>,
}

impl Peer {
    fn is_connected(&self, now_ns: i64) -> bool {
        self.dialers.iter().all(Dialer::is_open) && self.acceptors.iter().all(|acceptor| acceptor.is_open(now_ns))
    }
}

/// The connections of one member, over any [`Transport`].
pub struct Mesh {
    cluster: ClusterId,
    id: MemberId,
    credentials: Credentials,
    incarnation: u64,
    peers: Vec<Peer>,
    notices: Notices,
    /// The connections' clock: the time for which this member has been running, without its pauses.
    now_ns: i64,
    /// The steady time of the last call of `maintain`.
    steady_ns: Option<i64>,
}

impl Mesh {
    /// Creates the mesh after checking the configuration. `incarnation` is a random number that identifies this
    /// process.
    pub fn new(config: &PeersConfig, incarnation: u64) -> Result<Self, Error> {
        let mut ids = config.endpoints.iter().map(|(id, _)| *id);
        if !ids.clone().any(|id| id == config.id) || ids.any(|id| id > u16::MAX.into()) {
            let text = format!("the members must include member {}, and have ids up to {}", config.id, u16::MAX);
            return Err(Error::new(Code::InvalidArgument, text));
        }
        let (cluster, id, credentials) = (config.cluster, config.id, Credentials::new(config)?);
        let (peers, notices) = Default::default();
        let mut mesh = Self { cluster, id, credentials, incarnation, peers, notices, now_ns: 0, steady_ns: None };
        mesh.set_endpoints(&config.endpoints);
        Ok(mesh)
    }

    /// Replaces the members' addresses. Connections to unchanged addresses are kept.
    pub fn set_endpoints(&mut self, endpoints: &[(MemberId, String)]) {
        self.peers.retain(|peer| endpoints.iter().any(|(id, endpoint)| (*id, endpoint) == (peer.id, &peer.endpoint)));
        let (cluster, from) = (self.cluster, self.id);
        let connection = ConnectionId { incarnation: self.incarnation, attempt: 0 };
        for (to, endpoint) in endpoints {
            if *to == from || self.peers.iter().any(|peer| peer.id == *to) {
                continue;
            }
            let envelope = |lane| Envelope { cluster, from, to: *to, lane, is_reply: false, connection, sequence: 0 };
            self.peers.push(Peer {
                id: *to,
                endpoint: endpoint.clone(),
                dialers: LANES.map(|lane| Dialer::new(self.credentials.client.clone(), envelope(lane))),
                acceptors: LANES.map(|_| Acceptor::new(self.credentials.server.clone())),
                connected_ns: Some(self.now_ns),
            });
        }
    }

    /// Replaces this member's certificate and the authority.
    pub fn set_credentials(&mut self, credentials: Credentials) {
        for peer in &mut self.peers {
            peer.dialers.iter_mut().for_each(|dialer| dialer.redial(credentials.client.clone()));
            peer.acceptors.iter_mut().for_each(|acceptor| acceptor.set_credentials(&credentials));
        }
        self.credentials = credentials;
    }

    /// Returns true if both lanes to and from this member are authenticated and alive.
    pub fn is_connected(&self, member: MemberId) -> bool {
        self.peers.iter().any(|peer| peer.id == member && peer.is_connected(self.now_ns))
    }

    /// Returns the next log line.
    pub fn take_notice(&mut self) -> Option<String> {
        self.notices.take()
    }

    pub(super) fn report(&mut self, topic: Topic, text: impl FnOnce() -> String) {
        self.notices.report(topic, self.now_ns, text);
    }

    /// Sends `header` and `block` as one message. Returns false if it is dropped, which happens before encryption.
    pub fn send(&mut self, to: MemberId, lane: Lane, header: &[u8], block: &[u8], out: &mut dyn Transport) -> bool {
        let peer = self.peers.iter_mut().find(|peer| peer.id == to);
        peer.is_some_and(|peer| peer.dialers[lane as usize].send(header, block, self.now_ns, out))
    }

    /// Continues to send the messages that the transport did not take whole. Returns the number of frames.
    #[inline]
    pub fn flush(&mut self, out: &mut dyn Transport) -> usize {
        self.peers.iter_mut().flat_map(|peer| &mut peer.dialers).map(|dialer| dialer.flush(out)).sum()
    }

    /// Dials, sends keepalives and handles timeouts. Returns the number of frames sent.
    pub fn maintain(&mut self, steady_ns: i64, out: &mut dyn Transport) -> usize {
        let elapsed_ns = self.steady_ns.replace(steady_ns).map_or(0, |before_ns| steady_ns - before_ns);
        self.now_ns += elapsed_ns.clamp(0, STEP_NS_MAX);
        let (now_ns, mut frames) = (self.now_ns, 0);
        for peer in &mut self.peers {
            for lane in 0..LANES.len() {
                frames += peer.acceptors[lane].maintain(now_ns, out);
                if let Err(failure) = peer.dialers[lane].maintain(now_ns) {
                    self.notices.report(Topic::DialFailed(peer.id), now_ns, || dial_failed(peer, &failure));
                }
            }
            if peer.is_connected(now_ns) {
                peer.connected_ns = Some(now_ns);
            } else if peer.connected_ns.take_if(|connected_ns| now_ns - *connected_ns > UNREACHABLE_NS).is_some() {
                out.reopen(peer.id);
                self.notices.report(Topic::Unreachable(peer.id), now_ns, || {
                    let advice = "check that it is running and that UDP passes both ways, and see its log";
                    format!("no connection to member {} at {}: {advice}", peer.id, peer.endpoint)
                });
            }
        }
        frames + self.flush(out)
    }

    /// Handles a received frame, and passes each message that it completes to `on_message`, with its proven sender.
    pub fn receive(
        &mut self,
        frame: &[u8],
        source: &Source,
        out: &mut dyn Transport,
        on_message: &mut dyn FnMut(MemberId, &[u8]),
    ) {
        let (address, now_ns, own_id) = (source.address, self.now_ns, self.id);
        let Some((envelope, tls)) = Envelope::decode(frame) else {
            return self.report(Topic::Garbage, || format!("refused frames from {address}: not the peer protocol"));
        };
        let Envelope { cluster, from, to, lane, .. } = envelope;
        if cluster != self.cluster {
            return self.report(Topic::WrongCluster, || {
                let advice = "Correct the peer addresses in its cluster file";
                format!("refused frames from {address}: they are from another cluster, {}. {advice}", hex(&cluster))
            });
        }
        let Some(peer) = self.peers.iter_mut().find(|peer| peer.id == from && to == own_id) else {
            return self.report(Topic::WrongAddress, || {
                format!(
                    "refused frames from {address}: they are from member {from} to member {to}, and this is member \
                     {own_id}. Stop that member if it was removed, or else use the same cluster file on all members"
                )
            });
        };
        let frame = Frame { envelope, tls, session: source.session };
        if envelope.is_reply {
            match peer.dialers[lane as usize].receive(&frame, now_ns, out) {
                Ok(()) | Err(Failure::Gap) => {}
                Err(failure) => self.notices.report(Topic::DialFailed(from), now_ns, || dial_failed(peer, &failure)),
            }
            return;
        }
        match peer.acceptors[lane as usize].receive(&frame, now_ns, out, &mut |message| on_message(from, message)) {
            Ok(()) | Err(Refusal::Failed(Failure::Gap)) => {}
            Err(Refusal::Failed(failure)) => self.report(Topic::Refused(from), || {
                format!("refused a connection from {address}, which claims to be member {from}: {failure}")
            }),
            Err(Refusal::Duplicate) => self.report(Topic::Duplicate(from), || {
                format!(
                    "refused a second process, at {address}, that claims to be member {from}, which is connected. \
                     Stop it: a copy of a member must never run"
                )
            }),
        }
    }
}

fn dial_failed(peer: &Peer, failure: &Failure) -> String {
    format!("cannot connect to member {} at {}: {failure}", peer.id, peer.endpoint)
}
