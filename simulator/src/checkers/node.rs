//! Checks what one node executes and sends during its epoch. In a cluster each leader has its own checker, because a
//! deposed one may still serve clients beside its successor.

use crate::actors::logon::{Handshake, frames};
use crate::checkers::checker::Checker;
use crate::checkers::delivery::{DeliveryChecker, subscriber_of};
use crate::checkers::in_flight::InFlightChecker;
use crate::checkers::refusals::RefusalChecker;
use crate::coverage;
use crate::environment::network::ChannelId;
use crate::report::{Count, RunReport};
use engine::event::Event;
use messages::durability::Durability;
use messages::{copy_to_codec, event_codec, refused_codec, resend_codec};
use sequencer::egress::envelope::{EVENT_BYTES_MAX, Envelope};
use sequencer::ingress::intake::{Attached, ConnectionId, Verdict};
use sequencer::log::frame::{MessageHeader, SequencedFrame};
use sequencer::node::NodeObserver;
use sequencer::node::held_refusals::is_final;
use sequencer::replica::{Applied, Replica};
use sequencer::sequencer::CheckedCommand;
use sequencer::session::users::OPERATOR;
use sequencer::short_frames;
use std::collections::BTreeSet;

/// The checkers and expected state for one node.
pub struct NodeChecker {
    delivery: DeliveryChecker,
    refusals: RefusalChecker,
    /// Connections that were sent a `Resend` but no logon response yet. Their applications check the resent events.
    resending: BTreeSet<ConnectionId>,
    /// Model of the bytes that wait for the disk.
    pub in_flight: InFlightChecker,
    /// The last executed seq, and its epoch. The node's first frame must open a later epoch.
    executed: u64,
    epoch: u32,
    epoch_must_rise: bool,
    /// Set once a later leader has committed a block: the last connection that was opened before then.
    pub superseded_after: Option<ChannelId>,
}

/// Writes the full form of a short event and returns its length. Returns `None` for any other frame.
fn expand_event(base: &[u8], frame: &[u8], durability: Durability, full: &mut [u8]) -> Option<usize> {
    let (short, block) = short_frames::split(frame)?;
    let (envelope, header) = short_frames::events::read(&Envelope::read(base)?.0, short);
    Some(envelope.write(durability, full, |body| {
        body[..header.len()].copy_from_slice(&header);
        body[header.len()..frame.len()].copy_from_slice(block);
        frame.len()
    }))
}

impl NodeChecker {
    /// Creates the checker of a node that starts from `replica`.
    pub fn new(replica: &Replica, checker: &Checker) -> Self {
        Self {
            delivery: DeliveryChecker::new(replica, checker.users()),
            refusals: RefusalChecker::default(),
            resending: BTreeSet::new(),
            in_flight: InFlightChecker::default(),
            executed: replica.position().seq,
            epoch: replica.position().epoch,
            epoch_must_rise: true,
            superseded_after: None,
        }
    }

    /// Checks a message that the node sends to a client.
    pub fn on_sent(&mut self, connection: ConnectionId, channel_id: ChannelId, message: &[u8], checker: &mut Checker) {
        let (mut subscriber, mut base, mut expanded) = (0, &[][..], [0; EVENT_BYTES_MAX]);
        for sent in frames(message) {
            let mut frame = sent;
            match expand_event(base, sent, checker.durability(), &mut expanded) {
                Some(length) => frame = &expanded[..length],
                None => base = sent,
            }
            match MessageHeader::read(frame).map(|header| header.template) {
                Some(copy_to_codec::SBE_TEMPLATE_ID) => subscriber = subscriber_of(frame),
                Some(resend_codec::SBE_TEMPLATE_ID) => _ = self.resending.insert(connection),
                Some(event_codec::SBE_TEMPLATE_ID) if self.resending.contains(&connection) => {
                    if let Some(Handshake::Opened(_)) = Handshake::read(frame) {
                        self.resending.remove(&connection);
                    }
                    checker.check_event(frame);
                }
                Some(event_codec::SBE_TEMPLATE_ID) => {
                    checker.record(self.delivery.on_sent(connection, frame, std::mem::take(&mut subscriber)));
                    checker.check_event(frame);
                }
                Some(refused_codec::SBE_TEMPLATE_ID) => self.refusals.on_sent(connection),
                _ => {}
            }
            if self.superseded_after.is_some_and(|last| channel_id > last) {
                checker.record(check_stale_response(frame));
            }
        }
    }

    /// Records that a connection is gone and its id may be reused.
    pub fn gone(&mut self, connection: ConnectionId) {
        self.delivery.forget(connection);
        self.refusals.forget(connection);
    }

    /// Checks, at the end of a duty cycle, that all events and refusals have been sent.
    pub fn check_all_sent(&mut self, checker: &mut Checker) {
        checker.record(self.delivery.check_none_outstanding().and_then(|()| self.refusals.check_none_outstanding()));
    }

    fn check_order(&mut self, frame: &SequencedFrame, checker: &mut Checker) {
        let (seq, last_seq, epoch, last_epoch) = (frame.seq, self.executed, frame.epoch, self.epoch);
        checker.require(seq == last_seq + 1, || format!("seq {seq} was executed after {last_seq}"));
        let is_valid_epoch = if self.epoch_must_rise { epoch > last_epoch } else { epoch == last_epoch };
        checker.require(is_valid_epoch, || format!("epoch {epoch} of the log follows epoch {last_epoch}"));
        (self.executed, self.epoch, self.epoch_must_rise) = (seq, epoch, false);
    }
}

/// Checks a superseded leader's response on a new connection. The leader's state may be stale, so the response must
/// neither accept a logon nor make the client give up.
fn check_stale_response(frame: &[u8]) -> Result<(), String> {
    match Handshake::read(frame) {
        Some(Handshake::Opened(logon)) => Err(format!("a superseded leader logged session {} on", logon.session)),
        Some(Handshake::Refused { reason, .. }) if is_final(reason) => {
            Err(format!("a superseded leader sent the final refusal {reason:?}"))
        }
        _ => Ok(()),
    }
}

/// Passes a node's decisions to the checkers before any client sees them.
pub struct CheckingObserver<'a> {
    /// The node's own checker.
    pub node: &'a mut NodeChecker,
    /// The checker of the committed log.
    pub checker: &'a mut Checker,
    /// Statistics of the run.
    pub report: &'a mut RunReport,
    /// True if there is only one connection.
    pub is_only_connection: bool,
}

impl NodeObserver for CheckingObserver<'_> {
    fn on_command(&mut self, connection: ConnectionId, command: &CheckedCommand) {
        self.node.refusals.on_command(connection, command);
        match (command.verdict, self.checker.durability()) {
            (Verdict::Stamp, Durability::Fsync) => {
                let user = self.checker.users().get(&command.session).map_or(OPERATOR, |(_, user)| user.name);
                let in_flight = &mut self.node.in_flight;
                self.checker.record(in_flight.stamped(user, connection, command.length, self.is_only_connection));
            }
            (Verdict::Stamp, _) => {}
            (Verdict::Repeat(_), _) => self.report.count(Count::RepeatsAnswered),
            (Verdict::InFlight, _) => self.report.count(Count::RepeatsWaiting),
            (Verdict::Refuse { reason, .. }, Durability::Quorum) if is_final(reason) => {
                self.node.refusals.on_sent(connection); // the refusal is held until the next commit
                self.report.count(Count::Refused);
            }
            (Verdict::Refuse { .. } | Verdict::Drop, _) => self.report.count(Count::Refused),
        }
    }

    fn attached(&mut self, connection: ConnectionId, attached: &Attached) {
        self.node.delivery.expect_logon(attached.session, attached.epoch, connection);
        self.report.count(Count::Logons);
    }

    fn moved(&mut self, connection: ConnectionId, session: u32) {
        self.node.delivery.moved(connection, session);
        self.report.count(Count::LogonsMoved);
    }

    fn executed(&mut self, frame: &SequencedFrame, applied: Applied, events: &[Event]) {
        self.node.check_order(frame, self.checker);
        coverage::executed(frame, applied, events, self.report);
        if applied == Applied::Command && events.is_empty() {
            return self.checker.report_violation(|| format!("the command with seq {} caused no event", frame.seq));
        }
        match self.node.delivery.executed(frame, applied, events) {
            Ok(own_events) => self.checker.executed(frame, applied, events.len(), own_events),
            Err(description) => self.checker.report_violation(|| description),
        }
        self.report.add(Count::CopiesDelivered, std::mem::take(&mut self.node.delivery.copied));
    }
}
