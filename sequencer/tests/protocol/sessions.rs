//! Session takeover, expiry and the uniqueness of session ids.

use crate::harness::{
    CONNECTION, EXPIRY_NS, SECOND_NS, TestSequencer, acknowledging, cancel, command, instrument, new_order, takeover,
};
use engine::logic::QUOTAS;
use messages::durability::Durability::{Fsync, Relaxed};
use messages::refusal_reason::RefusalReason;
use messages::session_end::SessionEnd;
use sequencer::ingress::intake::{Claim, Intake, Verdict};
use sequencer::limits::{BLOCK_HEADER_BYTES, SESSION_IDS_PER_GRANT, SESSION_QUOTA, SESSIONS_PER_RELAXED_EPOCH};
use sequencer::log::block::BlockError;
use sequencer::log::frame::{SequencedFrame, aligned};
use sequencer::replica::{Applied, Replica};
use sequencer::sequencer::{KeyLimits, Sequencer, SequencerConfig};
use sequencer::session::table::Sessions;
use sequencer::session::users::User;

/// Advances time second by second, and executes everything stamped meanwhile.
pub fn run_for(node: &mut TestSequencer, duration_ns: i64) {
    let end_ns = node.now_ns + duration_ns;
    while node.now_ns < end_ns {
        node.now_ns += SECOND_NS;
        node.sequencer.advance_time(node.now_ns).expect("a small step");
        while node.commit() || node.execute() > 0 {}
    }
}

pub fn session_ends(node: &TestSequencer) -> Vec<(u32, SessionEnd)> {
    let executed = node.executed.0.iter();
    executed
        .filter_map(|(_, applied, _)| match applied {
            Applied::SessionClosed { session, end, .. } => Some((*session, *end)),
            _ => None,
        })
        .collect()
}

#[test]
fn a_long_detached_session_expires_and_its_id_is_not_reused() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    node.send(&command(logon, 1, &new_order(1)));
    run_for(&mut node, 2 * EXPIRY_NS);
    assert!(session_ends(&node).is_empty(), "a client is logged on");
    node.sequencer.disconnect(CONNECTION);
    run_for(&mut node, EXPIRY_NS - 2 * SECOND_NS);
    assert_eq!(session_ends(&node), [(logon.session, SessionEnd::Disconnected)]);
    run_for(&mut node, 4 * SECOND_NS);
    assert_eq!(session_ends(&node)[1..], [(logon.session, SessionEnd::Expired)]);
    let sessions = node.sequencer.replica().sessions();
    assert_eq!((sessions.count(), sessions.is_known(logon.session)), (0, true), "only its id is kept");
    let refused = node.sequencer.open_session(takeover(logon.session), CONNECTION);
    assert_eq!(refused, Err(RefusalReason::SessionExpired));
    assert_eq!(node.log_on().session, logon.session + 1);
    node.settle();
    let mut node = node.restarted(Fsync);
    let refused = node.sequencer.open_session(takeover(logon.session), CONNECTION);
    assert_eq!(refused, Err(RefusalReason::SessionExpired), "after a restart as well");
    node.settle();
    assert_eq!(node.replayed().state_hash(), node.sequencer.replica().state_hash());
}

#[test]
fn a_stamped_but_unexecuted_logon_prevents_expiry() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    node.sequencer.disconnect(CONNECTION);
    run_for(&mut node, EXPIRY_NS - 2 * SECOND_NS);
    let new_logon = node.sequencer.open_session(takeover(logon.session), CONNECTION).expect("not yet expired");
    node.now_ns += 10 * SECOND_NS;
    node.sequencer.advance_time(node.now_ns).expect("a small step"); // the logon is stamped and not yet executed
    run_for(&mut node, 2 * EXPIRY_NS);
    assert_eq!(session_ends(&node), [(logon.session, SessionEnd::Disconnected)]);
    assert_eq!(node.send(&command(new_logon, 1, &new_order(1))), Verdict::Stamp);
}

#[test]
fn sessions_expire_under_load() {
    let mut node = TestSequencer::new(Fsync);
    let idle = node.log_on();
    node.sequencer.disconnect(CONNECTION);
    let busy = node.log_on();
    let mut number = 0;
    while session_ends(&node).len() < 2 {
        number += 1;
        assert!(number < 1_000, "nothing expired");
        node.send(&acknowledging(busy, number, number - 1, &new_order(number))); // never quiet enough for a tick
        run_for(&mut node, SECOND_NS);
    }
    assert_eq!(session_ends(&node)[1], (idle.session, SessionEnd::Expired));
}

#[test]
fn a_session_with_an_order_in_a_book_does_not_expire() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    node.send(&command(logon, 1, &instrument()));
    node.send(&command(logon, 2, &new_order(1)));
    node.advance_and_settle();
    node.sequencer.disconnect(CONNECTION);
    run_for(&mut node, 3 * EXPIRY_NS);
    assert_eq!(session_ends(&node), [(logon.session, SessionEnd::Disconnected)]);
    let new_logon = node.sequencer.open_session(takeover(logon.session), CONNECTION).expect("not expired");
    node.send(&command(new_logon, 3, &cancel(1)));
    node.advance_and_settle();
    node.sequencer.disconnect(CONNECTION);
    run_for(&mut node, 2 * EXPIRY_NS);
    assert_eq!(session_ends(&node).last(), Some(&(logon.session, SessionEnd::Expired)));
}

#[test]
fn session_ids_lost_in_a_relaxed_crash_are_not_reused() {
    let mut node = TestSequencer::new(Relaxed);
    assert!(node.commit(), "the epoch");
    let kept = node.log_on();
    node.advance_and_settle();
    let lost: Vec<u32> = (0..3).map(|_| node.log_on().session).collect();
    assert_eq!(node.execute(), 3, "executed and not persisted");
    for durability in [Relaxed, Fsync, Fsync] {
        node = node.restarted(durability);
        while node.commit() || node.execute() > 0 {}
        let fresh = node.log_on().session;
        assert!(!lost.contains(&fresh) && fresh != kept.session, "{fresh}");
        node.advance_and_settle();
    }
    assert_eq!(node.log_on().session, kept.session + 2 * SESSIONS_PER_RELAXED_EPOCH + 2, "`fsync` leaves no gap");
    assert!(node.sequencer.open_session(takeover(kept.session), CONNECTION).is_ok());
    assert_eq!(node.sequencer.open_session(takeover(lost[0]), CONNECTION), Err(RefusalReason::UnknownSession));
}

#[test]
fn a_relaxed_epoch_is_granted_more_ids_and_uses_none_before_the_grant_is_persisted() {
    let mut node = TestSequencer::new(Relaxed);
    assert!(node.commit(), "the epoch");
    for _ in 0..SESSIONS_PER_RELAXED_EPOCH {
        node.log_on();
        node.execute();
    }
    let one_more = node.sequencer.open_session(Claim::default(), CONNECTION);
    assert_eq!(one_more, Err(RefusalReason::TooManySessions), "nothing is on disk yet");
    node.advance_and_settle();
    let last = (0..SESSIONS_PER_RELAXED_EPOCH).map(|_| node.log_on().session).last();
    node.execute();
    let mut node = node.restarted(Relaxed);
    assert!(node.commit() && node.execute() > 0, "the epoch");
    let next = node.log_on().session;
    assert!(Some(next) > last, "{next} {last:?}");
    assert_eq!(next, 1 + SESSIONS_PER_RELAXED_EPOCH + SESSION_IDS_PER_GRANT, "after all granted ids");
    node.settle();
    assert_eq!(node.replayed().state_hash(), node.sequencer.replica().state_hash());
}

#[test]
fn older_logic_versions_grant_no_more_ids() {
    let mut node = TestSequencer::new(Relaxed);
    let (durability, tick_interval_ns, session_expiry_ns) = (Relaxed, SECOND_NS, 0);
    let config = SequencerConfig {
        durability,
        tick_interval_ns,
        session_expiry_ns,
        key_limits: KeyLimits::DEFAULT,
        logic_version: QUOTAS - 1,
    };
    node.sequencer = Sequencer::new(config, Replica::default(), node.now_ns);
    for _ in 0..SESSIONS_PER_RELAXED_EPOCH {
        node.log_on();
        while node.commit() || node.execute() > 0 {}
    }
    let one_more = node.sequencer.open_session(Claim::default(), CONNECTION);
    assert_eq!(one_more, Err(RefusalReason::TooManySessions));
}

#[test]
fn the_last_ids_of_a_relaxed_epoch_are_reserved_for_the_operator() {
    let mut node = TestSequencer::new(Relaxed);
    let user_claim = Claim { user: User { name: [b'a'; 16], ..User::default() }, ..Claim::default() };
    let mut open = |claim| node.sequencer.open_session(claim, CONNECTION).map(|attached| attached.session);
    let last = SESSIONS_PER_RELAXED_EPOCH - SESSION_QUOTA.reserved;
    assert_eq!((0..last).filter_map(|_| open(user_claim).ok()).last(), Some(last));
    assert_eq!(open(user_claim), Err(RefusalReason::TooManySessions));
    assert_eq!(open(Claim::default()), Ok(last + 1));
}

#[test]
fn one_user_may_open_half_of_all_sessions_which_leaves_some_for_others_and_the_operator() {
    let mut intake = Intake::from_executed(&Sessions::default(), (1, u32::MAX));
    let mut open = |name: u8| {
        let user = User { name: [name; 16], ..User::default() };
        intake.attach(Claim { user, ..Claim::default() }, CONNECTION).map(|attached| attached.session)
    };
    let half = (SESSION_QUOTA.max - SESSION_QUOTA.reserved) / 2;
    assert!((0..half).all(|_| open(b'a').is_ok()));
    assert_eq!(open(b'a'), Err(RefusalReason::ShareUsed));
    assert_eq!((open(b'b'), open(0)), (Ok(half + 1), Ok(half + 2)));
    assert!(!intake.expire(1, 1) && intake.detach(CONNECTION) == Some((1, 1)) && intake.expire(1, 1));
}

#[test]
fn a_resuming_logon_does_not_take_a_session_back_from_a_later_instance() {
    let mut node = TestSequencer::new(Fsync);
    let (first, second) = (Claim { instance: 1, ..Claim::default() }, 2);
    let session = node.sequencer.open_session(first, CONNECTION).expect("a new session").session;
    let claim = Claim { session, instance: second, ..Claim::default() };
    node.sequencer.open_session(claim, CONNECTION + 1).expect("takes it");
    let stale_resume = Claim { session, instance: 1, resumes: true, ..Claim::default() };
    assert_eq!(node.sequencer.open_session(stale_resume, CONNECTION), Err(RefusalReason::StaleEpoch));
    node.advance_and_settle();
    let mut node = node.restarted(Fsync);
    assert_eq!(
        node.sequencer.open_session(stale_resume, CONNECTION),
        Err(RefusalReason::StaleEpoch),
        "the takeover is in the log"
    );
    let resumed =
        node.sequencer.open_session(Claim { resumes: true, ..claim }, CONNECTION).expect("the last instance resumes");
    assert_eq!(resumed.epoch, 3);
}

#[test]
fn resuming_without_a_session_is_refused_and_consumes_no_id() {
    let mut node = TestSequencer::new(Fsync);
    let no_session = Claim { instance: 1, resumes: true, ..Claim::default() };
    assert_eq!(node.sequencer.open_session(no_session, CONNECTION), Err(RefusalReason::UnknownSession));
    assert_eq!(node.log_on().session, 1);
    node.settle();
}

#[test]
fn a_premature_expiry_in_the_log_is_an_invalid_frame() {
    let mut node = TestSequencer::new(Fsync);
    node.log_on();
    node.sequencer.disconnect(CONNECTION);
    run_for(&mut node, 2 * EXPIRY_NS);
    let mut replica = Replica::default();
    let longer_expiry = (EXPIRY_NS * 1_000).to_le_bytes();
    let mut log = node.log.clone();
    let offset = log[0].windows(8).position(|bytes| bytes == EXPIRY_NS.to_le_bytes()).expect("in OpenEpoch");
    log[0][offset..offset + 8].copy_from_slice(&longer_expiry);
    let mut refused = None;
    for block in &log {
        let mut rest = &block[BLOCK_HEADER_BYTES..];
        while let (None, Ok(frame)) = (refused, SequencedFrame::read(rest)) {
            refused = replica.apply(&frame).err();
            rest = &rest[aligned(frame.length).min(rest.len())..];
        }
    }
    assert_eq!(refused, Some(BlockError::Frame));
}

#[test]
fn one_session_can_leave_a_shared_connection_and_the_rest_end_with_the_connection() {
    let mut node = TestSequencer::new(Fsync);
    let logons = [(); 4].map(|()| node.log_on());
    node.sequencer.leave(CONNECTION, logons[1].session, logons[1].epoch);
    node.sequencer.leave(CONNECTION, logons[2].session, logons[2].epoch + 1);
    node.sequencer.leave(CONNECTION + 1, logons[2].session, logons[2].epoch);
    run_for(&mut node, SECOND_NS);
    assert_eq!(session_ends(&node), [(logons[1].session, SessionEnd::Disconnected)]);
    assert_eq!(node.send(&command(logons[2], 1, &new_order(1))), Verdict::Stamp);
    node.sequencer.open_session(takeover(logons[3].session), CONNECTION + 1).expect("takes it over");
    node.sequencer.disconnect(CONNECTION);
    run_for(&mut node, SECOND_NS);
    let disconnected = |index: usize| (logons[index].session, SessionEnd::Disconnected);
    assert_eq!(session_ends(&node)[1..], [disconnected(0), disconnected(2)]);
}
