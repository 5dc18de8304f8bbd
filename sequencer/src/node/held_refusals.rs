//! In a cluster, delays three responses until leadership is confirmed: a refusal that makes a client give up, a state
//! report, and the move of a logon to another connection. A leader may have been deposed without knowing it, and would
//! then respond from stale state: a session that it does not know may exist, and one that it knows may have advanced. A
//! frame that is stamped after the request and then committed proves that this node was still the leader.

use super::Node;
use super::responses::ResponseStreams;
use super::state_query::{REPORT_BYTES, StateReport};
use crate::egress::PendingLogon;
use crate::egress::refusal::Refusal;
use crate::ingress::intake::ConnectionId;
use crate::limits::HELD_REFUSALS_MAX;
use messages::durability::Durability;
use messages::refusal_reason::RefusalReason;
use std::collections::VecDeque;

enum Response {
    Refusal(Refusal),
    Report(StateReport),
}

struct Held {
    /// Seq of the frame that must be executed before the response is sent.
    seq: u64,
    connection: ConnectionId,
    response: Response,
}

/// The refusals and reports that wait for a commit, oldest first.
#[derive(Default)]
pub(super) struct HeldRefusals(VecDeque<Held>);

impl HeldRefusals {
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Drops the refusals for a closed connection, whose id may be reused.
    pub fn forget(&mut self, connection: ConnectionId) {
        self.0.retain(|held| held.connection != connection);
    }
}

/// Returns true if the reason depends on the log, and makes a client give up.
pub fn is_final(reason: RefusalReason) -> bool {
    use RefusalReason::*;
    match reason {
        NumberReused | OutcomeForgotten | StaleEpoch | UnknownSession | TooManySessions | SessionExpired => true,
        AnotherUsers | ShareUsed | SessionInUse | UserDisabled | Restored | CredentialRevoked => true,
        Gap | NotLoggedOn | WindowFull | IntakeStopped | NotLeader => false,
        BadCrc | BadFrame | TooLong | LogonDenied | UnsupportedVersion | NotForOthers | UserNotListed | NullVal => {
            false
        }
    }
}

impl<A: ResponseStreams> Node<A> {
    /// Sends a refusal, now or after the next commit. Returns false if it cannot be sent.
    #[cold]
    pub(super) fn send_or_hold(&mut self, connection: ConnectionId, refusal: Refusal) -> bool {
        if self.sequencer.durability() != Durability::Quorum || !is_final(refusal.reason) {
            return self.egress.refuse(connection, refusal);
        }
        self.hold(connection, Response::Refusal(refusal))
    }

    /// Sends a report, now or after the next commit. If it cannot be sent, its query times out.
    #[cold]
    pub(super) fn report_or_hold(&mut self, connection: ConnectionId, report: StateReport) {
        if self.sequencer.durability() == Durability::Quorum {
            self.hold(connection, Response::Report(report));
        } else {
            self.egress.connections.push(connection, REPORT_BYTES, |buffer| report.write(buffer));
        }
    }

    fn hold(&mut self, connection: ConnectionId, response: Response) -> bool {
        let has_space = self.held_refusals.0.len() < HELD_REFUSALS_MAX;
        if has_space {
            let seq = self.sequencer.positions().stamped + 1;
            self.held_refusals.0.push_back(Held { seq, connection, response });
        }
        has_space
    }

    /// Moves a logon to its new connection once the stamped frames are executed. The caller must have checked capacity.
    #[cold]
    pub(super) fn move_or_hold(&mut self, logon: PendingLogon) {
        if self.sequencer.durability() == Durability::Quorum {
            self.sequencer.stamp_tick();
        }
        self.egress.expect_move(logon, self.sequencer.positions().stamped);
    }

    /// Sends the refusals whose frame has been executed. If the next refusal's frame has not been stamped yet, stamps a
    /// tick as that frame. Returns the number of refusals released.
    #[cold]
    pub(super) fn release_refusals(&mut self) -> usize {
        let positions = self.sequencer.positions();
        let due = self.held_refusals.0.partition_point(|held| held.seq <= positions.executed);
        for Held { connection, response, .. } in self.held_refusals.0.drain(..due) {
            match response {
                Response::Refusal(refusal) => {
                    if !self.egress.refuse(connection, refusal) {
                        self.sequencer.mark_refusal_unsent(refusal.session);
                    }
                }
                Response::Report(report) => {
                    self.egress.connections.push(connection, REPORT_BYTES, |buffer| report.write(buffer));
                }
            }
        }
        if self.held_refusals.0.front().is_some_and(|held| held.seq > positions.stamped) {
            self.sequencer.stamp_tick();
        }
        due
    }
}
