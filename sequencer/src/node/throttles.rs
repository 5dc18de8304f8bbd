//! Connects the throttler to the node's sessions and connections.

use super::Node;
use super::responses::ResponseStreams;
use super::streams::IngressStreams;
use crate::egress::Outboxes;
use crate::ingress::intake::ConnectionId;
use crate::sequencer::Sequencer;
use crate::throttle::logon::SessionLogon;
use crate::throttle::message::{THROTTLE_BYTES, THROTTLE_SCHEMA_VERSION, Throttle};
use crate::throttle::throttler::Logons;

struct NodeLogons<'a, O> {
    sequencer: &'a Sequencer,
    streams: &'a IngressStreams,
    connections: &'a mut O,
}

impl<O: Outboxes> Logons for NodeLogons<'_, O> {
    fn get(&self, session: u32) -> Option<SessionLogon> {
        self.sequencer.logon_of(session)
    }

    fn send(&mut self, connection: ConnectionId, throttle: Throttle) {
        if self.streams.schema_version(connection) >= THROTTLE_SCHEMA_VERSION {
            self.connections.push(connection, THROTTLE_BYTES, |buffer| throttle.write(buffer));
        }
    }
}

impl<A: ResponseStreams> Node<A> {
    /// Sends the throttles that are due. Returns the work count.
    #[inline]
    pub(super) fn poll_throttler(&mut self, now_ns: i64) -> usize {
        let Self { throttler, sequencer, streams, egress, .. } = self;
        throttler.poll(now_ns, &mut NodeLogons { sequencer, streams, connections: &mut egress.connections })
    }
}
