//! Tests of the link during leader failover, against scripted cluster members.

use super::*;
use sequencer::ingress::claim_fields::ClaimFields;
use sequencer::node::leadership::Leadership;
use sequencer::node::presence::PRESENCE_ID;
use sequencer::session::drop_copies::CopyPosition;

pub fn announce(wire: &SharedWire, member: u64, term: u64, leader: u64) {
    let leadership = Leadership { member, term, leader, seq: 40, is_roll_call: false };
    wire.borrow_mut().responses.push_back(encoded(64, |buffer| leadership.write(buffer)));
}

fn resend(wire: &SharedWire, copies: Boolean) {
    let id = *requests(wire, logon_codec::SBE_TEMPLATE_ID).last().expect("a logon");
    let frame =
        encoded(64, |buffer| message!(resend_codec::ResendEncoder, buffer, |it| it.correlation_id(id).copies(copies)));
    wire.borrow_mut().responses.push_back(frame);
}

/// Returns a link to three members, of which the third leads in term 5.
fn cluster(is_shared: bool) -> (Script, [SharedWire; 3]) {
    let mut script = Script::new(Config { is_cluster: true, is_shared, recorders: 3, ..Config::default() });
    let wires =
        [(0, Some(3)), (1, Some(3)), (2, None)].map(|(index, follows)| script.accept(Endpoint::Member(index), follows));
    (1..).zip(&wires).for_each(|(member, wire)| announce(wire, member, 5, 3));
    script.run(20);
    for follower in &wires[..2] {
        assert_eq!(requests(follower, logon_codec::SBE_TEMPLATE_ID).len(), 1, "the key is proved to a follower");
        follower.borrow_mut().requests.pop();
    }
    (script, wires)
}

#[test]
fn a_link_changes_to_the_leader_of_a_higher_term_at_once_and_never_to_a_deposed_one() {
    let (mut script, [deposed, successor, leader]) = cluster(false);
    script.log_on(&leader, 1, 0, None);
    announce(&deposed, 1, 4, 1);
    script.run(500);
    announce(&successor, 2, 5, 3);
    script.run(500);
    assert_eq!(script.link.endpoint(), Some(Endpoint::Member(2)));
    assert_eq!(requests(&successor, logon_codec::SBE_TEMPLATE_ID), [PRESENCE_ID; 3], "the leader is silent");
    announce(&successor, 2, 6, 2);
    script.run(1);
    assert_ne!(requests(&successor, logon_codec::SBE_TEMPLATE_ID)[3], PRESENCE_ID);
}

#[test]
fn a_link_without_a_leader_ignores_a_leader_of_an_older_term() {
    let (mut script, [deposed, follower, leader]) = cluster(false);
    announce(&leader, 3, 6, 0);
    announce(&deposed, 1, 4, 1);
    script.run(10);
    assert!(!script.link.is_connected());
    announce(&follower, 2, 6, 2);
    script.run(1);
    assert!(script.link.is_connected());
}

#[test]
fn a_link_that_has_lost_its_leader_polls_at_short_intervals_for_a_limited_time() {
    let (mut script, [_, successor, leader]) = cluster(false);
    let slot = script.log_on(&leader, 1, 0, None);
    announce(&leader, 3, 6, 0);
    script.run(1);
    assert_eq!(script.link.do_work(script.now_ns), MS_NS);
    announce(&successor, 2, 6, 2);
    script.now_ns += MS_NS / 2;
    script.poll(slot).unwrap();
    assert_eq!(requests(&successor, logon_codec::SBE_TEMPLATE_ID).len(), 1, "the program's call has sent it");

    announce(&successor, 2, 7, 0);
    script.run(1_400);
    assert!((0..500).any(|_| {
        script.run(1);
        script.link.do_work(script.now_ns) > MS_NS
    }));
}

#[test]
fn a_link_connects_to_a_former_leader_again_only_after_the_change_of_leader() {
    let (mut script, [_, successor, leader]) = cluster(false);
    announce(&leader, 3, 6, 0);
    script.run(40);
    announce(&successor, 2, 6, 2);
    script.run(40);
    assert_eq!(script.wires(Endpoint::Member(2)).count(), 0);
    script.run(220);
    assert_eq!(script.wires(Endpoint::Member(2)).count(), 1);
}

#[test]
fn a_silent_member_is_sent_the_same_connect_again_and_later_gets_a_new_connection() {
    let (mut script, [silent, alive, leader]) = cluster(false);
    let mut run = |milliseconds: i64| {
        for _ in 0..milliseconds / 100 {
            [(2, &alive), (3, &leader)].into_iter().for_each(|(member, wire)| announce(wire, member, 5, 3));
            script.run(100);
        }
    };
    run(1_000);
    let connects = requests(&silent, connect_codec::SBE_TEMPLATE_ID);
    assert!(connects.len() > 5 && connects.iter().all(|id| *id == connects[0]), "{connects:?}");
    assert_eq!(requests(&alive, connect_codec::SBE_TEMPLATE_ID).len(), 1);
    run(1_000);
    assert!(silent.borrow().is_closed && !alive.borrow().is_closed);
    assert_eq!(script.wires(Endpoint::Member(0)).count(), 1);
}

#[test]
fn a_silent_leader_times_out_early_only_if_another_member_reports_no_leader() {
    for (named_leader, limit_ms) in [(None, 5_000), (Some(3), 5_000), (Some(0), 1_500)] {
        let (mut script, [follower, _, leader]) = cluster(false);
        script.log_on(&leader, 1, 0, None);
        let mut silent_ms = 0;
        while !leader.borrow().is_closed && silent_ms < 10_000 {
            named_leader.inspect(|named| announce(&follower, 1, 5, *named));
            script.run(100);
            silent_ms += 100;
        }
        assert!((limit_ms..=limit_ms + 100).contains(&silent_ms), "{named_leader:?}: {silent_ms} ms");
    }
}

#[test]
fn the_redirect_of_a_restarted_leader_ends_the_logon_and_refuses_no_command() {
    for is_program_reading in [true, false] {
        let (mut script, [_, successor, leader]) = cluster(false);
        let slot = script.log_on(&leader, 1, 0, None);
        script.run(500);
        challenge(&leader, *requests(&leader, connect_codec::SBE_TEMPLATE_ID).last().unwrap(), Some(0));
        if !is_program_reading {
            script.run(10);
        }
        assert_eq!(script.poll(slot), Ok(Vec::new()));
        announce(&successor, 2, 6, 2);
        script.run(1);
        open(&successor, 1, 1, None);
        script.run(1);
        assert_eq!((script.poll(slot), script.link.session(slot).is_logged_on()), (Ok(Vec::new()), true));
    }
}

#[test]
fn resent_events_continue_the_stream_and_only_incomplete_drop_copies_are_reported() {
    for (copies, rows) in [(Boolean::True, 2), (Boolean::False, 3)] {
        let (mut script, [_, successor, leader]) = cluster(false);
        let slot = script.log_on(&leader, 1, 0, None);
        leader.borrow_mut().responses.push_back(cancelled(1, 0));
        announce(&successor, 2, 6, 2);
        script.run(1);
        let logon = successor.borrow().requests.last().expect("a logon").clone();
        let claim = ClaimFields::read(&logon[MESSAGE_HEADER_BYTES + usize::from(logon_codec::SBE_BLOCK_LENGTH)..]);
        assert_eq!(claim.map(|it| (it.last_event, it.copies)), Some((Some(1), Some(CopyPosition::after(40)))));
        resend(&successor, copies);
        successor.borrow_mut().responses.push_back(cancelled(1, 0));
        open_with_copies(&successor, 1, 3, None, Boolean::True);
        script.run(1);
        assert_eq!((script.poll(slot).unwrap().len(), script.link.session(slot).is_catching_up()), (rows, false));
        assert_eq!(script.link.session(slot).events().last_taken().number, 2);
    }
}

#[test]
fn the_owner_of_a_session_without_catch_up_takes_the_resent_events_before_the_logon() {
    let (mut script, [_, successor, leader]) = cluster(true);
    let slot = script.link.add_session_without_catch_up(Claim::new(1));
    script.link.log_on(slot, script.now_ns).unwrap();
    open(&leader, 1, 1, None);
    script.run(1);
    script.link.take_logon(slot).expect("a logon");
    leader.borrow_mut().responses.push_back(cancelled(1, 0)); // unread, so the link requests it again
    announce(&successor, 2, 6, 2);
    script.run(1);
    resend(&successor, Boolean::True);
    successor.borrow_mut().responses.extend([cancelled(1, 0), cancelled(1, 0)]);
    open(&successor, 1, 3, None);
    successor.borrow_mut().responses.push_back(cancelled(1, 0));
    script.run(2);
    assert_eq!((script.link.take_logon(slot), script.poll(slot).unwrap().len()), (None, 2));
    assert_eq!(script.link.take_logon(slot).map(|(_, missed)| missed), Some(None));
    assert_eq!((script.poll(slot).unwrap().len(), script.link.session(slot).events().last_taken().number), (1, 3));
}

#[test]
fn a_first_logon_waits_while_intake_is_stopped() {
    let (mut script, [_, _, leader]) = cluster(false);
    let slot = script.link.add_session(Claim::new(1), None);
    script.link.log_on(slot, script.now_ns).unwrap();
    refuse(&leader, 0, requests(&leader, logon_codec::SBE_TEMPLATE_ID)[0], RefusalReason::IntakeStopped);
    script.run(300);
    assert_eq!((script.poll(slot), requests(&leader, logon_codec::SBE_TEMPLATE_ID).len()), (Ok(Vec::new()), 2));
}

#[test]
fn a_link_with_a_fallback_keeps_udp_through_an_election_and_returns_only_to_the_leader() {
    let mut script = Script::new(Config { is_cluster: true, has_fallback: true, ..Config::default() });
    let [follower, successor, leader] =
        [(0, Some(3)), (1, Some(3)), (2, None)].map(|(index, follows)| script.accept(Endpoint::Member(index), follows));
    script.log_on(&leader, 1, 0, None);
    announce(&leader, 3, 6, 0);
    script.run(500);
    assert_eq!((script.link.is_connected(), script.wires(Endpoint::FallbackNode).count()), (false, 0));
    [(1, &follower), (2, &successor)].into_iter().for_each(|(member, wire)| announce(wire, member, 6, 2));
    script.run(1);
    assert!(leader.borrow().is_closed, "no events are awaited from the old leader");
    open(&successor, 1, 1, None);
    script.run(2_600); // UDP is blocked from here on
    let grpc = script.accept(Endpoint::FallbackNode, None);
    open(&grpc, 1, 1, None);
    let run = |script: &mut Script, wires: &[(u64, &SharedWire)], milliseconds: i64| {
        for _ in 0..milliseconds / 100 {
            wires.iter().for_each(|(member, wire)| announce(wire, *member, 6, 2));
            script.run(100);
        }
    };
    run(&mut script, &[(2, &grpc)], 5_100);
    let [follower, leader] =
        [(0, Some(2)), (1, None)].map(|(index, follows)| script.accept(Endpoint::Member(index), follows));
    run(&mut script, &[(2, &grpc), (1, &follower), (2, &leader)], 4_500);
    assert_eq!(script.link.endpoint(), Some(Endpoint::FallbackNode));
    run(&mut script, &[(2, &grpc), (1, &follower), (2, &leader)], 1_000);
    assert_eq!(script.link.endpoint(), Some(Endpoint::Member(1)));
}

#[test]
fn a_link_reaches_a_member_that_is_added_while_it_runs() {
    let (mut script, _) = cluster(true);
    let with = |members: &[&str]| Config {
        members: members.iter().map(|&it| it.into()).collect(),
        recorders: 3,
        ..Config::default()
    };
    script.link.reconfigure(with(&["node", "node", "node", "new"]));
    script.run(1);
    let added = script.accept(Endpoint::Member(3), Some(3));
    announce(&added, 4, 6, 4);
    script.run(1);
    assert_eq!(script.link.endpoint(), Some(Endpoint::Member(3)));
}

#[test]
fn a_logon_that_has_ended_during_its_move_is_repeated_at_once() {
    let (mut script, [_, _, leader]) = cluster(false);
    let slot = script.link.add_session(Claim { session: 1, resumes: true, ..Claim::new(1) }, None);
    script.link.log_on(slot, script.now_ns).unwrap();
    refuse(&leader, 1, requests(&leader, logon_codec::SBE_TEMPLATE_ID)[0], RefusalReason::NotLoggedOn);
    script.run(20);
    assert_eq!((script.poll(slot), requests(&leader, logon_codec::SBE_TEMPLATE_ID).len()), (Ok(Vec::new()), 2));
}
