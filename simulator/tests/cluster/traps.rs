//! The situations that Raft alone does not handle well.

use crate::scenario::{FAILOVER, FOR_EVER, Scenario, id};
use cluster::request::{Refusal, Request};
use simulator::checkers::consensus::decode;
use simulator::environment::peer_network::PeerMessage;
use simulator::faults::{Fault, Faults};
use simulator::report::Count;
use simulator::run::run;
use simulator::world::{World, WorldConfig};

/// Runs a few seeds with debug assertions enabled; `tests/simulator` runs many more.
#[test]
fn random_runs_pass_and_are_deterministic() {
    for (nodes, seed) in [(3, 0), (3, 1), (5, 2)] {
        let outcome = run(WorldConfig::standard(nodes, seed), 5_000);
        assert_eq!(outcome.1, None, "seed {seed}");
        assert_eq!(run(WorldConfig::standard(nodes, seed), 5_000), outcome);
    }
}

/// This is one of the few seeds in which another name then gets the number that the repeat's name would have got.
#[test]
fn a_transfer_that_is_repeated_after_an_upgrade_claims_no_account_name() {
    let faults = Faults(1 << Fault::Upgrade as u8);
    assert_eq!(run(WorldConfig { faults, is_funded: true, ..WorldConfig::standard(3, 284) }, 8_000).1, None);
}

/// In this seed that change leaves two voters, which could not tell which of them has diverged.
#[test]
fn no_member_is_damaged_while_a_stopped_leaders_change_of_the_voters_may_prevail() {
    assert_eq!(run(WorldConfig::standard(3, 105_992), 10_000).1, None);
}

/// In this seed the leader then slews forward and stamps a block, in the same duty cycle.
#[test]
fn a_heartbeat_that_has_waited_for_the_term_is_no_sign_of_frozen_timestamps() {
    assert_eq!(run(WorldConfig::standard(3, 110_995), 4_000).1, None);
}

/// The stalls end before, during and after the transfer that the leader begins at the stall timeout.
#[test]
fn a_stall_of_all_disks_does_not_depose_the_leader() {
    for stall in [1, 3, 6] {
        let mut scenario = Scenario::new(3);
        (0..3).for_each(|member| scenario.inject(Fault::StalledDisk, member, stall));
        scenario.run(stall);
        scenario.expect_progress();
        scenario.run(2);
        assert_eq!(scenario.count(Count::Elections), 1, "a stall of {stall} election timeouts");
        scenario.finish();
    }
}

#[test]
fn a_leader_with_a_hung_disk_commits_through_its_followers_and_then_hands_over() {
    let mut scenario = Scenario::new(3);
    let [leader] = scenario.roles();
    let last_index = scenario.consensus(leader).end().index;
    scenario.inject(Fault::StalledDisk, leader, FOR_EVER);
    scenario.until(2, |scenario| scenario.committed() > last_index);
    assert_eq!(scenario.count(Count::Elections), 1);
    scenario.expect_successor(leader, 3);
    scenario.expect_progress();
    scenario.finish();
}

#[test]
fn a_stopping_leader_hands_over_within_an_election_timeout() {
    let mut scenario = Scenario::new(5);
    let [leader] = scenario.roles();
    scenario.inject(Fault::Restart, leader, FOR_EVER);
    scenario.expect_successor(leader, 1);
    scenario.until(1, |scenario| scenario.count(Count::Restarts) == 1);
    scenario.finish();
}

#[test]
fn a_stopping_leader_does_not_choose_a_follower_that_has_just_died() {
    for dead in 1..3 {
        let mut scenario = Scenario::with(3, 0, |profile| profile.tick_interval_ns = 1_000_000_000);
        let members: [usize; 3] = scenario.roles();
        scenario.settle();
        scenario.inject(Fault::Crash, members[dead], FOR_EVER);
        scenario.try_until(1, World::step_without_faults, |_| false);
        scenario.inject(Fault::Restart, members[0], FOR_EVER);
        scenario.until(1, |scenario| scenario.count(Count::Elections) == 2);
        scenario.finish();
    }
}

/// Otherwise the old leader would go on leading with the successor's time, which may lie before its own last timestamp.
#[test]
fn a_stopping_leader_is_deposed_by_a_block_that_it_does_not_accept() {
    let mut scenario = Scenario::new(3);
    let [old] = scenario.roles();
    scenario.inject(Fault::Partition, old, FOR_EVER);
    scenario.inject(Fault::Pause, old, FOR_EVER);
    let successor = scenario.expect_successor(old, FAILOVER);
    let (follower, mut append) = (3 - old - successor, None);
    scenario.until(FAILOVER, |scenario| {
        let has_block = |sent: &&PeerMessage| decode(sent).is_some_and(|(message, _)| !message.entries.is_empty());
        append = scenario.cluster().network.last_message_to(follower).filter(has_block).cloned();
        append.is_some()
    });
    let append = PeerMessage { to: old as u64 + 1, ..append.expect("a block in transit") };
    scenario.cluster().network.deliver(append, 0);
    scenario.inject(Fault::Pause, old, 0);
    scenario.inject(Fault::Restart, old, FOR_EVER);
    let term = scenario.consensus(successor).term();
    scenario.until(1, |scenario| scenario.consensus(old).term() == term);
}

#[test]
fn a_follower_stops_promptly_under_load() {
    let mut scenario = Scenario::with(3, 0, |profile| profile.commands_one_in = 2);
    let [_, follower] = scenario.roles();
    scenario.inject(Fault::SlowDisk, follower, FOR_EVER);
    scenario.inject(Fault::Restart, follower, FOR_EVER);
    scenario.until(3, |scenario| scenario.count(Count::Restarts) == 1);
}

/// Heartbeats are rare here, so appends reach the rolled-back member first.
#[test]
fn a_rolled_back_follower_stops_and_is_not_refilled() {
    let mut scenario = Scenario::with(3, 0, |profile| profile.election_timeout_ns = 60_000_000);
    let [_, follower] = scenario.roles();
    let commit = scenario.cluster().checker.heartbeats[follower].commit;
    scenario.until(1, |scenario| scenario.cluster().checker.heartbeats[follower].commit > commit);
    scenario.inject(Fault::Rollback, follower, 0);
    scenario.until(1, |scenario| scenario.cluster().has_failed(follower));
    scenario.finish();
}

/// With the wiped member's vote, the lagging member would be elected without the blocks that it has missed.
#[test]
fn a_wiped_member_is_refused_by_a_restarted_peer_that_has_never_led() {
    let mut scenario = Scenario::new(3);
    let [leader, wiped, lagging] = scenario.roles();
    scenario.inject(Fault::Crash, lagging, 4 * FAILOVER);
    scenario.expect_progress();
    scenario.inject(Fault::Crash, leader, FOR_EVER);
    scenario.inject(Fault::Wipe, wiped, 0);
    scenario.until(5 * FAILOVER, |scenario| scenario.cluster().has_failed(wiped));
    scenario.finish();
}

#[test]
fn a_member_that_first_starts_after_the_leader_dies_completes_the_majority() {
    let mut scenario = Scenario::unstarted(3, 0, |_| {});
    scenario.inject(Fault::Pause, 2, 4 * FAILOVER);
    scenario.expect_progress();
    let [leader] = scenario.roles();
    scenario.inject(Fault::Crash, leader, FOR_EVER);
    scenario.expect_successor(leader, 5 * FAILOVER);
    scenario.finish();
}

#[test]
fn a_member_with_a_full_disk_and_the_longest_log_is_elected_and_hands_over() {
    let mut scenario = Scenario::new(3);
    let [leader, full, lagging] = scenario.roles();
    scenario.inject(Fault::FullDisk, full, FOR_EVER);
    scenario.block(leader, lagging, FOR_EVER);
    scenario.run(1);
    scenario.inject(Fault::Crash, leader, FOR_EVER);
    assert!(scenario.consensus(full).end().index > scenario.consensus(lagging).end().index);
    scenario.until(2 * FAILOVER, |scenario| scenario.cluster().leader() == Some(lagging));
    scenario.finish();
}

/// The leader is in contact with a majority, because the member with the hung disk responds to heartbeats. Only `hub`
/// reaches three disks that work.
#[test]
fn a_leader_that_cannot_commit_hands_over_to_the_voter_that_can() {
    for (seed, is_one_way) in (0..6).map(|seed| (seed, seed % 2 == 1)) {
        let mut scenario = Scenario::with(5, seed, |_| {});
        let mut members: [usize; 5] = scenario.roles();
        members[1..].rotate_left(seed as usize % 4);
        let [leader, paused, hung, cut_off, hub] = members;
        scenario.inject(Fault::Pause, paused, FOR_EVER);
        scenario.inject(Fault::StalledDisk, hung, FOR_EVER);
        if is_one_way {
            scenario.block(leader, cut_off, FOR_EVER);
        } else {
            scenario.cut(leader, cut_off);
        }
        assert_eq!(scenario.expect_successor(leader, 2 * FAILOVER), hub, "seed {seed}");
        scenario.expect_progress();
        scenario.run(FAILOVER);
        assert_eq!(scenario.count(Count::Elections), 2, "seed {seed}");
        scenario.finish();
    }
}

#[test]
fn a_leader_that_cannot_commit_stays_if_no_other_voter_could() {
    let mut scenario = Scenario::new(5);
    let [_, paused, first, second] = scenario.roles();
    scenario.inject(Fault::Pause, paused, FOR_EVER);
    [first, second].into_iter().for_each(|member| scenario.inject(Fault::StalledDisk, member, FOR_EVER));
    scenario.run(2 * FAILOVER);
    assert_eq!((scenario.count(Count::Transfers), scenario.count(Count::StepDowns)), (0, 0));
    scenario.finish();
}

/// In an idle cluster the dead voter has every block, and its last report stays valid for three election timeouts.
#[test]
fn a_voter_is_not_removed_just_after_another_has_crashed() {
    let mut scenario = Scenario::with(3, 0, |profile| profile.tick_interval_ns = 1_000_000_000);
    let [leader, dead, needed] = scenario.roles();
    scenario.settle();
    scenario.try_until(1, World::step_without_faults, |_| false);
    scenario.inject(Fault::Crash, dead, FOR_EVER);
    scenario.try_until(1, World::step_without_faults, |_| false);
    assert_eq!(scenario.consensus(leader).end().index, scenario.cluster().disk(dead).image.checkpointed);
    assert_eq!(scenario.try_request(leader, Request::Remove(id(needed))), Err(Refusal::NeededForQuorum(id(needed))));
    assert_eq!(scenario.try_request(leader, Request::Transfer(id(dead))), Err(Refusal::Unresponsive(id(dead))));
    assert_eq!(scenario.try_request(leader, Request::Remove(id(dead))), Ok(()));
    scenario.expect_progress();
    scenario.finish();
}

/// A leader with a full disk refuses every logon, so no client could resume its logon in time.
#[test]
fn inherited_logons_wait_while_the_new_leaders_disk_is_full() {
    let mut scenario = Scenario::with(3, 1, |profile| profile.tick_interval_ns = 1_000_000_000);
    scenario.await_logons();
    let ([leader], logons) = (scenario.roles(), scenario.net_logons());
    let outage = scenario.resume_logon_timeouts() + FAILOVER;
    (0..3).for_each(|member| scenario.inject(Fault::FullDisk, member, FOR_EVER));
    scenario.until(2, |scenario| (0..3).all(|member| !scenario.consensus(member).is_disk_healthy()));
    scenario.inject(Fault::Crash, leader, FOR_EVER);
    scenario.expect_successor(leader, 2 * FAILOVER);
    scenario.run(outage);
    scenario.world.clear_faults();
    scenario.expect_progress();
    scenario.settle();
    assert_eq!(scenario.net_logons(), logons);
    scenario.finish();
}

#[test]
fn only_the_member_whose_state_differs_stops_even_if_it_leads() {
    for seed in 0..8 {
        let mut scenario = Scenario::with(3, seed, |_| {});
        let [leader, follower, other] = scenario.roles();
        scenario.inject(Fault::Crash, other, FOR_EVER);
        scenario.run(1); // a hash that is still in transit would complete the majority against the leader
        scenario.inject(Fault::Diverge, leader, 0);
        // The follower wins an election if it has a block that the leader has lost.
        let is_elected = (0..20).any(|_| {
            let promotions = scenario.count(Count::Promotions);
            scenario.inject(Fault::Restart, follower, 1);
            scenario.until(2 * FAILOVER, |scenario| scenario.count(Count::Promotions) > promotions);
            scenario.run(1);
            scenario.cluster().leader() == Some(leader)
        });
        assert!(is_elected, "seed {seed}");
        scenario.expect_progress();
        assert_eq!(scenario.roles(), [leader], "one member cannot outvote another");
        scenario.world.clear_faults();
        scenario.until(FAILOVER, |scenario| scenario.cluster().has_failed(leader));
        scenario.expect_progress();
        scenario.finish();
    }
}

#[test]
fn the_log_time_continues_under_a_leader_whose_clock_is_wrong() {
    for skew_ns in [-30_000_000_000, 30_000_000_000] {
        let mut scenario = Scenario::new(3);
        let [leader, followers @ ..] = scenario.roles::<3>();
        followers.into_iter().for_each(|follower| scenario.cluster().set_skew(follower, skew_ns));
        scenario.inject(Fault::Crash, leader, FOR_EVER);
        let start_ns = scenario.world.now_ns();
        scenario.run(2 * FAILOVER);
        scenario.expect_progress();
        let now_ns = scenario.world.now_ns();
        let lead_ns = scenario.world.committed().position().time_ns - now_ns;
        assert_eq!(lead_ns.signum(), skew_ns.signum(), "it slews towards the wall clock");
        assert!(lead_ns.abs() < (now_ns - start_ns) / 8, "the log's time is off by {lead_ns} ns");
        scenario.finish();
    }
}

/// An idle leader has no uncommitted frame that would hold the response back.
#[test]
fn a_superseded_leader_does_not_move_a_logon() {
    let mut scenario = Scenario::with(3, 0, |profile| {
        (profile.election_timeout_ns, profile.tick_interval_ns) = (20_000_000, 1_000_000_000);
    });
    let [leader] = scenario.roles();
    scenario.settle();
    scenario.inject(Fault::Partition, leader, FOR_EVER);
    scenario.inject(Fault::Pause, leader, 2);
    scenario.try_until(2, World::step_without_faults, |_| false);
    assert_eq!(scenario.count(Count::StaleLeaders), 1);
    (0..8).for_each(|_| scenario.inject(Fault::Reconnect, leader, 0));
    scenario.try_until(2, World::step_without_faults, |_| false);
    scenario.finish();
}

/// Each start writes a record, and no checkpoint can free the records that follow an uncommitted block.
#[test]
fn a_ring_that_fills_behind_an_uncommitted_block_is_rewritten() {
    let mut scenario = Scenario::with(3, 0, |profile| (profile.wal_bytes, profile.block_bytes) = (17 * 4096, 1_500));
    let [leader, followers @ ..] = scenario.roles::<3>();
    scenario.inject(Fault::Crash, followers[0], FOR_EVER);
    scenario.inject(Fault::Crash, followers[1], FOR_EVER);
    scenario.run(2);
    for _ in 0..16 {
        scenario.inject(Fault::Crash, leader, 0);
        scenario.run(1);
    }
    assert!(scenario.count(Count::RingRewrites) > 0);
    assert!(scenario.consensus(leader).is_disk_healthy());
    scenario.finish();
}

/// Corruption of the newest record looks like a torn write, and recovery drops that record. So an idle member appends
/// an extra record whose loss is harmless.
#[test]
fn bit_rot_in_the_newest_record_of_an_idle_member_loses_nothing() {
    let mut scenario = Scenario::with(3, 0, |profile| profile.tick_interval_ns = 1_000_000_000);
    scenario.settle();
    scenario.try_until(1, World::step_without_faults, |_| false);
    for member in 0..3 {
        let mut image = scenario.cluster().disk(member).image.clone();
        image.checkpointed -= 1;
        let before = image.recover().expect("an intact log");
        image.file[before.ring.newest_record().start] ^= 1;
        assert_eq!(image.recover().expect("a log with a torn end").blocks, before.blocks);
        assert_eq!(before.blocks.len(), 1);
    }
}

/// After a snapshot Raft probes with the oldest block in memory. Under load that block is gone by the next heartbeat,
/// so the leader sends one snapshot after another, and learns of a follower's copied blocks only from its response.
#[test]
fn a_member_that_has_copied_segments_rejoins_while_the_load_continues() {
    let mut scenario = Scenario::with(3, 3, |profile| (profile.retained_bytes, profile.commands_one_in) = (200_000, 1));
    let [leader, follower] = scenario.roles();
    scenario.inject(Fault::Partition, follower, FOR_EVER);
    let next = scenario.consensus(follower).end().index + 20;
    scenario.until(1_000, |scenario| scenario.committed() > next && scenario.consensus(leader).block(next).is_none());
    scenario.world.clear_faults();
    scenario.until(100, |scenario| {
        let committed = scenario.committed();
        let member = scenario.cluster().member(follower);
        member.is_some_and(|member| member.consensus.leader() != 0 && member.consensus.commit() + 2 >= committed)
    });
    assert_eq!(scenario.count(Count::CatchUps), 1);
    scenario.finish();
}

/// By the time that the member leads again, one on an older release may have joined.
#[test]
fn an_upgrade_ends_with_the_leadership_in_which_it_was_requested() {
    let older = engine::LOGIC_VERSION - 1;
    let mut scenario = Scenario::with(3, 0, |profile| profile.initial_logic_version = older);
    let upgrading = (0..50).find_map(|_| {
        scenario.inject(Fault::Upgrade, 0, 1);
        scenario.run(2 * FAILOVER);
        let [leader] = scenario.roles();
        scenario.try_request(leader, Request::Upgrade).ok()?;
        scenario.cluster().member(leader)?.is_draining_for_request().then_some(leader)
    });
    let leader = upgrading.expect("all members run the new release");
    scenario.inject(Fault::Partition, leader, FOR_EVER);
    let successor = scenario.expect_successor(leader, FAILOVER);
    scenario.world.clear_faults();
    scenario.settle();
    scenario.request(successor, Request::Transfer(id(leader)));
    assert_eq!(scenario.expect_successor(successor, FAILOVER), leader);
    scenario.expect_progress();
    assert_eq!(scenario.world.committed().logic_version(), older);
    scenario.finish();
}

/// Otherwise a wiped member would join on this report.
#[test]
fn a_member_is_reported_as_a_participant_while_its_removal_is_not_yet_durable() {
    let mut scenario = Scenario::new(3);
    let [leader, removed] = scenario.roles();
    scenario.inject(Fault::StalledDisk, leader, FOR_EVER);
    scenario.request(leader, Request::Remove(id(removed)));
    scenario.until(1, |scenario| !scenario.consensus(leader).membership().contains(id(removed)));
    let status = scenario.cluster().member(leader).unwrap().status();
    assert!(status.membership.contains(id(removed)) && status.participants.contains(id(removed)));
}
