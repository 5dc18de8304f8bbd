//! Connects one client's sockets to the nodes and recorders, and injects faults into those paths.

use crate::actors::recorder::state::Journal;
use crate::actors::recorder::{Outage, RecorderConnection};
use crate::context::Context;
use crate::environment::network::ChannelId;
use crate::environment::random::Random;
use crate::environment::transport::{SimulatedTransport, Socket};
use crate::report::Count;
use crate::timing::Timing;
use client::transport::{Endpoint, Status};
use messages::refusal_reason::RefusalReason;
use sequencer::client::egress_frames::{EgressFrame, frames};
use sequencer::log::frame::{CommandFrame, aligned};
use sequencer::short_frames::commands::expand;
use std::cell::RefCell;
use std::rc::Rc;

/// Delay until the node notices a closed connection. A client that reconnects sooner moves its logon.
pub const CLOSE_DETECTION_DELAY_NS: i64 = 5_000_000;
const DELAY_NS: (i64, i64) = (1_000, 300_000);
/// A lossy path loses one in this many messages. Retransmission delays each lost message by `RETRANSMISSION_NS`.
const LOST_ONE_IN: u64 = 3;
const RETRANSMISSION_NS: i64 = 400_000;

/// The other end of a socket.
enum Remote {
    Unconnected,
    Node(ChannelId),
    Recorder(Box<RecorderConnection>),
    Gone,
}

/// One client's paths. Each fault lasts until the time in its field.
pub struct Wire {
    random: Random,
    sockets: Vec<(Rc<RefCell<Socket>>, Remote)>,
    /// UDP carries nothing; the fallback is not affected.
    pub blocked_until_ns: i64,
    /// No path carries anything.
    pub down_until_ns: i64,
    /// While this is set, no path carries anything.
    pub is_held: bool,
    /// The last time at which UDP was not blocked.
    unblocked_ns: i64,
    /// The path to this node alone carries nothing.
    pub blocked_node: Option<usize>,
    /// A longer message to a node never arrives, and holds up those after it.
    pub message_bytes_max: usize,
    /// UDP needs many retransmissions.
    pub lossy_until_ns: i64,
    /// Nothing arrives from the nodes.
    pub stalled_until_ns: i64,
    /// The last outage of each recorder, and its end.
    pub recorders: Vec<(Outage, i64)>,
    /// True if a corrupted message breaks its connection, as with TLS.
    pub detects_corruption: bool,
    /// Buffer for a message with its short commands expanded.
    expanded: Vec<u8>,
}

impl Wire {
    /// Creates intact paths to the nodes, and to this number of recorders.
    pub fn new(random: Random, recorders: usize) -> Self {
        Self {
            random,
            sockets: Vec::new(),
            blocked_until_ns: 0,
            down_until_ns: 0,
            is_held: false,
            unblocked_ns: 0,
            blocked_node: None,
            message_bytes_max: usize::MAX,
            lossy_until_ns: 0,
            stalled_until_ns: 0,
            recorders: vec![(Outage::Absent, 0); recorders],
            detects_corruption: false,
            expanded: Vec::new(),
        }
    }

    /// Blocks UDP, makes it lossy, or disturbs a recorder.
    pub fn disturb(&mut self, end_ns: i64, context: &mut Context) {
        let outage = match self.random.below(5) {
            0 => return self.blocked_until_ns = end_ns,
            1 => return self.lossy_until_ns = end_ns,
            2 => Outage::Absent,
            3 => Outage::Stalled,
            _ => Outage::Lagging(context.checker.committed_log().block_count()),
        };
        let index = self.random.below(self.recorders.len().max(1) as u64) as usize;
        if let Some(recorder) = self.recorders.get_mut(index) {
            *recorder = (outage, end_ns);
            context.report.count(Count::RecorderOutages);
        }
    }

    /// Ends all faults.
    pub fn clear_faults(&mut self) {
        (self.blocked_until_ns, self.lossy_until_ns, self.stalled_until_ns, self.down_until_ns) = (0, 0, 0, 0);
        (self.blocked_node, self.message_bytes_max) = (None, usize::MAX);
        self.recorders.fill((Outage::Absent, 0));
    }

    /// Silences the open connections for good, as a NAT does that restarts.
    pub fn lose_mappings(&mut self) {
        self.sockets.iter().for_each(|(socket, _)| socket.borrow_mut().is_unmapped = true);
    }

    /// Makes the client see all its connections fail. Messages already sent stay in transit.
    pub fn abandon(&mut self, context: &mut Context) {
        for (socket, remote) in &mut self.sockets {
            disconnect(&mut socket.borrow_mut(), remote, context);
        }
    }

    /// Returns true if it has no socket.
    pub fn is_unused(&self) -> bool {
        self.sockets.is_empty()
    }

    /// Returns the newest connection to a node's endpoint.
    pub fn channel(&self, endpoint: Endpoint) -> Option<ChannelId> {
        let (_, remote) = self.sockets.iter().rfind(|(socket, _)| socket.borrow().endpoint == endpoint)?;
        if let Remote::Node(id) = remote { Some(*id) } else { None }
    }

    /// Returns the time at which a connection needs [`Wire::carry`].
    pub fn due_ns(&self, context: &Context) -> i64 {
        let due_ns = |(shared, remote): &(Rc<RefCell<Socket>>, Remote)| {
            let socket = shared.borrow();
            match remote {
                _ if Rc::strong_count(shared) == 1 => context.now_ns,
                _ if self.is_blocked(socket.endpoint, context.now_ns) => i64::MAX,
                Remote::Node(_) if !socket.outbound.is_empty() || !socket.inbound.is_empty() => context.now_ns,
                Remote::Node(id) => context.network.client_due_ns(*id, self.stalled_until_ns),
                Remote::Recorder(connection) => match self.recorder(recorder_index(socket.endpoint), context) {
                    Ok(journal) => connection.due_ns(&socket, journal, context),
                    Err(_) => i64::MAX,
                },
                _ => i64::MAX,
            }
        };
        self.sockets.iter().map(due_ns).fold(i64::MAX, i64::min)
    }

    fn is_blocked(&self, endpoint: Endpoint, now_ns: i64) -> bool {
        let is_udp = matches!(endpoint, Endpoint::Member(_) | Endpoint::Recorder(_));
        self.is_held
            || now_ns < self.down_until_ns
            || is_udp && now_ns < self.blocked_until_ns
            || self.blocked_node.map(Endpoint::Member) == Some(endpoint)
    }

    /// Moves the messages that are due. Passes each command that the client has sent to `on_command`.
    pub fn carry(
        &mut self,
        transport: &mut SimulatedTransport,
        context: &mut Context,
        mut on_command: impl FnMut(&CommandFrame, &mut Context),
    ) {
        if context.now_ns >= self.blocked_until_ns {
            self.unblocked_ns = context.now_ns;
        }
        let mut sockets = std::mem::take(&mut self.sockets);
        sockets.extend(transport.opened.drain(..).map(|socket| (socket, Remote::Unconnected)));
        sockets.retain_mut(|(shared, remote)| {
            let (socket, is_open) = (&mut *shared.borrow_mut(), Rc::strong_count(shared) > 1);
            let is_blocked = self.is_blocked(socket.endpoint, context.now_ns);
            if !is_blocked {
                for message in &socket.outbound {
                    commands(expand(message, &mut self.expanded)).for_each(|it| on_command(&it, context));
                }
                match socket.endpoint {
                    Endpoint::Member(node) => self.carry_to_node(node, socket, remote, context),
                    Endpoint::FallbackNode => self.carry_to_node(0, socket, remote, context),
                    Endpoint::Recorder(_) | Endpoint::FallbackRecorder => {
                        self.carry_to_recorder(socket, remote, context)
                    }
                }
            }
            if !is_open {
                let noticed_ns = match context.timing {
                    Timing::Production(timeouts) if is_blocked => self.unblocked_ns + timeouts.liveness_ns,
                    _ => context.now_ns + CLOSE_DETECTION_DELAY_NS,
                };
                disconnect_at(noticed_ns, socket, remote, context);
            }
            is_open
        });
        self.sockets = sockets;
    }

    fn carry_to_node(&mut self, node: usize, socket: &mut Socket, remote: &mut Remote, context: &mut Context) {
        if let Remote::Unconnected = remote {
            let id = context.network.connect(node);
            (socket.channel, socket.status, *remote) = (id.to_string(), Status::Sending, Remote::Node(id));
        }
        let now_ns = context.now_ns;
        let channel = if let Remote::Node(id) = remote { context.network.get_mut(*id) } else { None };
        let Some(channel) = channel.filter(|channel| !channel.has_ended()) else {
            return disconnect(socket, remote, context);
        };
        let is_lossy = socket.endpoint != Endpoint::FallbackNode && now_ns < self.lossy_until_ns;
        let passing = socket.outbound.iter().take_while(|message| message.len() <= self.message_bytes_max).count();
        for message in socket.outbound.drain(..passing) {
            let is_lost = is_lossy && self.random.one_in(LOST_ONE_IN);
            socket.traffic.retransmissions += u64::from(is_lost);
            socket.traffic.bytes += message.len() as u64;
            let delay_ns = self.random.between(DELAY_NS.0, DELAY_NS.1) + i64::from(is_lost) * RETRANSMISSION_NS;
            channel.up.send(now_ns + delay_ns, message);
        }
        while now_ns >= self.stalled_until_ns
            && !socket.is_unmapped
            && let Some(message) = channel.down.receive(now_ns)
        {
            if self.detects_corruption && frames(&message).any(|(frame, _)| reports_corruption(frame)) {
                return disconnect(socket, remote, context);
            }
            socket.traffic.retransmissions += u64::from(is_lossy && self.random.one_in(LOST_ONE_IN));
            socket.traffic.bytes += message.len() as u64;
            socket.status = Status::Connected;
            socket.inbound.push_back(message);
        }
    }

    /// Returns the journal of a recorder that responds, or else its outage.
    fn recorder(&self, index: usize, context: &Context) -> Result<Journal, Outage> {
        let (journal, (outage, end_ns)) = (context.recorders.journals[index], self.recorders[index]);
        match Some(outage).filter(|_| context.now_ns < end_ns) {
            Some(outage @ (Outage::Absent | Outage::Stalled)) => Err(outage),
            _ if journal.is_silent => Err(Outage::Stalled),
            Some(Outage::Lagging(blocks)) => Ok(Journal { executed: blocks.min(journal.blocks), ..journal }),
            None => Ok(journal),
        }
    }

    fn carry_to_recorder(&mut self, socket: &mut Socket, remote: &mut Remote, context: &mut Context) {
        let index = recorder_index(socket.endpoint);
        let journal = context.recorders.journals[index];
        match (self.recorder(index, context), &mut *remote) {
            (recorder, Remote::Unconnected) if recorder == Err(Outage::Absent) || journal.is_silent => {}
            (Err(Outage::Absent), _) | (_, Remote::Gone | Remote::Node(_)) => disconnect(socket, remote, context),
            (_, Remote::Unconnected) => {
                (socket.status, *remote) = (Status::Sending, Remote::Recorder(RecorderConnection::new(journal).into()))
            }
            (Err(_), _) => {}
            (_, Remote::Recorder(connection)) if connection.journal.stops != journal.stops => {
                disconnect(socket, remote, context)
            }
            (Ok(journal), Remote::Recorder(connection)) => connection.serve(socket, journal, context),
        }
    }
}

/// The fallback leads to the first recorder.
fn recorder_index(endpoint: Endpoint) -> usize {
    if let Endpoint::Recorder(index) = endpoint { index } else { 0 }
}

fn disconnect(socket: &mut Socket, remote: &mut Remote, context: &mut Context) {
    disconnect_at(context.now_ns + CLOSE_DETECTION_DELAY_NS, socket, remote, context);
}

/// Breaks a connection, which its node notices at `noticed_ns`.
fn disconnect_at(noticed_ns: i64, socket: &mut Socket, remote: &mut Remote, context: &mut Context) {
    if let Remote::Node(id) = std::mem::replace(remote, Remote::Gone)
        && let Some(channel) = context.network.get_mut(id)
    {
        channel.closed_ns = Some(noticed_ns);
    }
    socket.outbound.clear();
    socket.status = Status::Failed("the connection broke".into());
}

/// Returns true if the frame reports a message that did not arrive as it was sent.
fn reports_corruption(frame: EgressFrame) -> bool {
    matches!(frame, EgressFrame::Refused { reason: RefusalReason::BadCrc, .. })
}

/// Iterates over the numbered commands of a client's message.
fn commands(mut rest: &[u8]) -> impl Iterator<Item = CommandFrame<'_>> {
    let next = move || {
        let command = CommandFrame::read(rest).ok()?;
        rest = rest.get(aligned(command.bytes.len())..).unwrap_or_default();
        Some(command)
    };
    std::iter::from_fn(next).filter(|command| command.number != 0)
}
