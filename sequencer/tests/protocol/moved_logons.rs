//! A logged-on client that switches connections moves its logon, without an entry in the log.

use crate::client::logon;
use crate::egress_harness::{EgressHarness, decode_logon};
use crate::harness::{SECOND_NS, TestSequencer, command, instrument, new_order, sell_order};
use crate::timed_work::cancel_on;
use messages::cancel_on::CancelOn;
use messages::durability::Durability::Fsync;
use messages::refusal_reason::RefusalReason;
use messages::roles::Roles;
use messages::{accepted_codec, cancelled_codec, filled_codec};
use sequencer::client::egress_frames::{EgressFrame, frames};
use sequencer::client::rows::RowCallback;
use sequencer::client::{ClientSession, SessionError};
use sequencer::ingress::intake::{Attached, Claim, Verdict};
use sequencer::session::users::User;

const UDP: u32 = 1;
const GRPC: u32 = 2;
const OTHER: u32 = 3;
const CLIENT: u64 = 77;

/// Returns a harness, a logon with cancel on disconnect and one order, and the claim that moves that logon.
fn harness() -> (EgressHarness, Attached, Claim) {
    let mut harness = EgressHarness::new(TestSequencer::new(Fsync));
    let logon = harness.log_on(Claim { instance: CLIENT, ..Claim::default() }, UDP);
    for (number, body) in (1..).zip([instrument(), cancel_on(CancelOn(1)), new_order(1)]) {
        harness.send(UDP, &command(logon, number, &body));
    }
    harness.run_for(1);
    harness.frames(UDP);
    (harness, logon, Claim { session: logon.session, instance: CLIENT, resumes: true, ..Claim::default() })
}

fn templates(harness: &mut EgressHarness, connection: u32) -> Vec<u16> {
    harness.events_sent(connection).iter().map(|event| event.template).collect()
}

#[test]
fn a_moved_logon_keeps_its_orders_and_in_flight_events_use_the_old_connection() {
    let (mut harness, logon, resume) = harness();
    harness.send(UDP, &command(logon, 4, &new_order(2)));
    let stamped = harness.node.sequencer.positions().stamped;
    let moved = harness.log_on(resume, GRPC);
    assert_eq!((moved.epoch, moved.replaced, moved.is_moved), (logon.epoch, UDP, true));
    assert_eq!(harness.node.sequencer.positions().stamped, stamped, "nothing is new in the log");
    assert!(harness.frames(GRPC).is_empty(), "command 4 is not on disk");
    harness.run_for(1);
    assert_eq!(templates(&mut harness, UDP), [accepted_codec::SBE_TEMPLATE_ID]);
    let frames = harness.frames(GRPC);
    let [response] = &frames[..] else { panic!("{frames:?}") };
    assert_eq!(
        (decode_logon(response).next_number, decode_logon(response).next_event, decode_logon(response).epoch),
        (5, 5, logon.epoch)
    );
    let refused = Verdict::Refuse { reason: RefusalReason::NotLoggedOn, expected: 5 };
    assert_eq!(
        harness.node.sequencer.on_command(UDP, &command(logon, 5, &new_order(3))).expect("a frame").verdict,
        refused
    );
    harness.disconnect(UDP);
    let other = harness.log_on(Claim::default(), OTHER);
    harness.send(OTHER, &command(other, 1, &sell_order(1)));
    harness.run_for(SECOND_NS);
    assert_eq!(templates(&mut harness, GRPC), [filled_codec::SBE_TEMPLATE_ID]);
    harness.disconnect(GRPC);
    harness.run_for(SECOND_NS);
    assert!(!harness.node.sequencer.replica().engine().has_orders(logon.session), "the last connection is gone");
    assert_eq!(harness.node.replayed().state_hash(), harness.node.sequencer.replica().state_hash());
}

#[test]
fn a_different_claim_starts_a_new_logon_and_cancels_the_orders() {
    let others: [fn(Claim) -> Claim; 3] = [
        |resume| Claim { resumes: false, ..resume },
        |resume| Claim { resumes: false, instance: CLIENT + 1, ..resume },
        |resume| Claim { user: User { roles: *Roles::default().set_trade(true), ..resume.user }, ..resume },
    ];
    for other in others {
        let (mut harness, logon, resume) = harness();
        let new = harness.log_on(other(resume), GRPC);
        assert_eq!((new.epoch, new.is_moved), (logon.epoch + 1, false));
        harness.run_for(1);
        assert!(templates(&mut harness, GRPC).contains(&cancelled_codec::SBE_TEMPLATE_ID));
    }
}

#[test]
fn a_client_must_log_on_again_if_the_new_connection_is_lost_during_a_move() {
    let (mut harness, attached, resume) = harness();
    let mut client = ClientSession::new(logon(attached, 4));
    harness.send(UDP, &command(attached, 4, &new_order(2)));
    harness.log_on(resume, GRPC);
    harness.disconnect(GRPC);
    harness.run_for(1);
    for frame in harness.frames(UDP) {
        client.read(&frame, 0, &mut RowCallback::new(|_| {}));
    }
    assert_eq!((client.is_ended(), client.take_error()), (false, Some(SessionError::LoggedOff)));
}

#[test]
fn a_logon_that_ends_before_it_has_moved_stays_ended() {
    let (mut harness, logon, resume) = harness();
    harness.send(UDP, &command(logon, 4, &new_order(2)));
    assert!(harness.log_on(resume, GRPC).is_moved);
    let takeover = harness.log_on(Claim { instance: CLIENT + 1, resumes: false, ..resume }, OTHER);
    harness.run_for(1);
    assert_eq!(only_refusal(&mut harness, GRPC), RefusalReason::StaleEpoch);
    assert_eq!(decode_logon(&harness.frames(OTHER)[0]).epoch, takeover.epoch);
}

#[test]
fn a_move_is_refused_if_its_logon_is_closed_first() {
    let (mut harness, logon, resume) = harness();
    harness.send(UDP, &command(logon, 4, &new_order(2)));
    assert!(harness.log_on(resume, GRPC).is_moved);
    harness.node.sequencer.leave(GRPC, logon.session, logon.epoch);
    harness.run_for(1);
    assert_eq!(only_refusal(&mut harness, GRPC), RefusalReason::NotLoggedOn);
}

fn only_refusal(harness: &mut EgressHarness, connection: u32) -> RefusalReason {
    match Vec::from_iter(frames(&harness.frames(connection).concat()))[..] {
        [(EgressFrame::Refused { reason, .. }, _)] => reason,
        ref others => panic!("{others:?}"),
    }
}
