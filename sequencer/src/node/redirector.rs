//! The client connections of a cluster member that is not the leader. They move into a [`Node`] when the member is
//! promoted, and back when it steps down.

use super::ingress::{Ingress, PollAction, read_connect, read_logon};
use super::leadership::Leadership;
use super::responses::{CHALLENGE_BYTES, Connect, ResponseStreams, write_challenge};
use super::streams::IngressStreams;
use super::{Node, NodeError, NodeObserver};
use crate::egress::Egress;
use crate::egress::recent::RecentEvents;
use crate::egress::refusal::{REFUSED_BYTES, Refusal};
use crate::ingress::intake::ConnectionId;
use crate::limits::RECENT_EVENTS_MAX;
use crate::log::frame::MessageHeader;
use crate::replica::{LogPosition, Replica};
use crate::sequencer::Sequencer;
use messages::refusal_reason::RefusalReason;
use messages::{connect_codec, logon_codec};

/// Responds to every connect and every logon with `NotLeader`. The connection stays open.
pub struct Redirector<A> {
    /// The client connections.
    pub connections: A,
    /// The events to resend after a promotion. The caller must record every frame that it executes.
    pub recent: RecentEvents,
    /// The clients' ingress streams.
    pub streams: IngressStreams,
    closed: Vec<ConnectionId>,
}

impl<A: ResponseStreams> Redirector<A> {
    /// Creates a redirector without connections, for a member that has executed the log up to `seq`.
    pub fn new(connections: A, seq: u64) -> Self {
        let recent = RecentEvents::after(seq, RECENT_EVENTS_MAX);
        Self { connections, recent, streams: IngressStreams::default(), closed: Vec::new() }
    }

    /// Polls every stream once. `leader` is the id of the leader, or 0. Returns the amount of work done.
    pub fn duty_cycle(&mut self, ingress: &mut impl Ingress, leader: u64) -> Result<usize, NodeError> {
        let mut work = 0;
        for index in 0..ingress.refresh() {
            let connection = self.streams.connection(ingress.stream_id(index), index, &mut self.connections);
            let mut on_message = |message: &[u8]| self.respond(connection, message, leader);
            work += ingress.receive(index, &mut on_message).map_err(NodeError::Ingress)?;
        }
        self.flush();
        self.streams.collect_unseen(&mut self.closed);
        for connection in self.closed.drain(..) {
            self.connections.remove(connection);
            self.streams.remove(connection);
        }
        Ok(work)
    }

    fn flush(&mut self) {
        self.connections.flush(&mut self.closed);
        self.closed.drain(..).for_each(|connection| self.streams.cut(connection, &mut self.connections));
    }

    /// Sends the member's view of the leadership to all clients.
    pub fn announce(&mut self, leadership: &Leadership) {
        leadership.push_to_all(&self.streams, &mut self.connections);
        self.flush();
    }

    /// Redirects a connect or a logon. Commands are dropped: their client has no logon here, and resends them after its
    /// next logon.
    fn respond(&mut self, connection: ConnectionId, message: &[u8], leader: u64) -> PollAction {
        let template = MessageHeader::read(message).map(|header| header.template);
        if template == Some(connect_codec::SBE_TEMPLATE_ID) {
            // Over IPC the sender can still modify the message, so the channel is validated and used from a copy.
            let copy = std::hint::black_box(message.to_vec());
            read_connect(&copy)
                .filter(|request| self.streams.is_new_connect(connection, request.correlation_id))
                .map(|request| self.connections.connect(connection, &Connect { redirect: Some(leader), ..request }));
        } else if template == Some(logon_codec::SBE_TEMPLATE_ID)
            && let Some(logon) = read_logon(message)
            && !self.streams.take_presence(connection, &logon, &mut self.connections)
            && !self.streams.take_subscription(connection, &logon, &mut self.connections)
        {
            self.connections.authenticate(connection, &logon, &[]); // lifts the limits on senders without a key
            let (number, session) = (logon.correlation_id(), logon.session());
            let refusal = Refusal { number, expected: leader, session, reason: RefusalReason::NotLeader };
            self.connections.push(connection, REFUSED_BYTES, |buffer| refusal.write(buffer));
        }
        PollAction::Continue
    }

    /// Returns the node that serves these connections with `sequencer`.
    pub fn promote(self, sequencer: Sequencer) -> Node<A> {
        let mut egress = Egress::new(self.connections, sequencer.durability());
        egress.recent = Some(self.recent);
        Node { streams: self.streams, ..Node::new(sequencer, egress) }
    }
}

impl<A: ResponseStreams> Node<A> {
    /// Sends the member's view of the leadership to all clients.
    pub fn announce(&mut self, leadership: &Leadership) {
        leadership.push_to_all(&self.streams, &mut self.egress.connections);
        self.flush();
    }

    /// Executes and delivers the released frames, which end with block `log`. Discards the other frames and the held
    /// refusals, and cuts off all clients, so that they look for the new leader.
    pub fn step_down(
        mut self,
        log: LogPosition,
        observer: &mut impl NodeObserver,
    ) -> Result<(Replica, Redirector<A>), NodeError> {
        self.sequencer.persisted(log.index);
        while self.sequencer.positions().executed < self.sequencer.positions().released {
            self.execute(0, observer).map_err(NodeError::Frame)?;
        }
        // A second challenge shows a client that its logon is gone, long before it would notice the closed stream.
        self.egress.connections.push_to_all(CHALLENGE_BYTES, |buffer| write_challenge(buffer, 0, &[0; 32]));
        self.flush();
        let Self { sequencer, egress: Egress { mut connections, recent, .. }, mut streams, .. } = self;
        for connection in Vec::from_iter(streams.connections()) {
            streams.cut(connection, &mut connections);
        }
        streams.clear_in_flight();
        let recent = recent.unwrap_or_else(|| RecentEvents::after(sequencer.positions().executed, RECENT_EVENTS_MAX));
        Ok((sequencer.into_replica(log), Redirector { connections, recent, streams, closed: Vec::new() }))
    }
}
