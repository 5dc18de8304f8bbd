//! Public bug reports of other replicated systems. Each test recreates the reported sequence of faults, as far as it
//! applies to this design. Durations are in election timeouts.

use crate::scenario::{FAILOVER, FOR_EVER, Scenario};
use messages::member_role::MemberRole;
use simulator::faults::Fault;
use simulator::report::Count;
use simulator::servers::cluster::Cluster;

/// <https://github.com/aeron-io/aeron/pull/1898>: a restarted follower that was ahead of the majority replayed its log
/// beyond the commit position.
#[test]
fn aeron_1898_a_restarted_follower_does_not_execute_beyond_the_commit() {
    let mut scenario = Scenario::new(5);
    let [leader, fast, slow @ ..] = scenario.roles::<5>();
    slow.into_iter().for_each(|member| scenario.block(leader, member, 2));
    scenario.run(1);
    scenario.inject(Fault::Crash, fast, 0);
    scenario.until(1, |scenario| scenario.cluster().member(fast).is_some());
    assert!(scenario.consensus(fast).end().index > scenario.committed());
    scenario.expect_progress();
    scenario.finish();
}

/// <https://github.com/aeron-io/aeron/pull/2147>: a former leader's uncommitted entry counted towards the quorum for
/// its successor's different entry at the same position.
#[test]
fn aeron_2147_a_former_leaders_uncommitted_block_does_not_count_towards_a_quorum() {
    let mut scenario = Scenario::new(3);
    let [old] = scenario.roles();
    scenario.inject(Fault::Partition, old, 1);
    scenario.run(1);
    scenario.inject(Fault::Crash, old, FAILOVER);
    let new = scenario.expect_successor(old, FAILOVER);
    scenario.inject(Fault::StalledDisk, 3 - old - new, FAILOVER + 1); // the third member
    scenario.until(2 * FAILOVER, |scenario| scenario.count(Count::Truncations) > 0);
    scenario.inject(Fault::Crash, new, FOR_EVER);
    scenario.expect_progress();
    scenario.finish();
}

/// <https://github.com/aeron-io/aeron/pull/701>: after both followers had stopped and one had restarted, the cluster
/// never had a leader again.
#[test]
fn aeron_701_the_cluster_recovers_when_one_of_two_stopped_followers_returns() {
    let mut scenario = Scenario::new(3);
    let [_, first, second] = scenario.roles();
    scenario.inject(Fault::Restart, first, FOR_EVER);
    scenario.run(1);
    scenario.inject(Fault::Restart, second, FAILOVER);
    scenario.until(FAILOVER, |scenario| scenario.cluster().leader().is_none());
    scenario.expect_progress();
    scenario.finish();
}

/// <https://github.com/aeron-io/aeron/issues/1601>: one stuck follower stalled the whole cluster. Here it also falls so
/// far behind that the leader no longer has its missing blocks in memory.
#[test]
fn aeron_1601_a_stuck_follower_does_not_stall_the_others() {
    let mut scenario = Scenario::with(3, 0, |profile| profile.retained_bytes = 4_000);
    let [_, follower] = scenario.roles();
    scenario.inject(Fault::Pause, follower, FOR_EVER);
    scenario.inject(Fault::Partition, follower, FOR_EVER);
    (0..10).for_each(|_| scenario.expect_progress());
    scenario.world.clear_faults();
    scenario.settle();
    assert_eq!((scenario.count(Count::Elections), scenario.count(Count::CatchUps) > 0), (1, true));
    scenario.finish();
}

/// <https://github.com/etcd-io/etcd/issues/13527>: a partitioned leader whose disk hung never stepped down, because its
/// ticks waited for the disk.
#[test]
fn etcd_13527_a_partitioned_leader_with_a_hung_disk_steps_down() {
    let mut scenario = Scenario::new(3);
    let [leader] = scenario.roles();
    scenario.inject(Fault::StalledDisk, leader, FOR_EVER);
    scenario.inject(Fault::Partition, leader, FOR_EVER);
    scenario.until(3, |scenario| scenario.consensus(leader).role() != MemberRole::Leader);
    scenario.expect_progress();
    scenario.finish();
}

/// <https://github.com/etcd-io/etcd/issues/14893>: a follower that returned from a partition deposed the leader.
#[test]
fn etcd_14893_a_returning_follower_does_not_depose_the_leader() {
    let mut scenario = Scenario::new(3);
    let [leader, follower] = scenario.roles();
    let term = scenario.consensus(leader).term();
    scenario.inject(Fault::Partition, follower, 6);
    scenario.run(6 + FAILOVER);
    assert_eq!((scenario.consensus(follower).term(), scenario.count(Count::StepDowns)), (term, 0));
    scenario.finish();
}

/// <https://github.com/etcd-io/etcd/issues/3068>: a leader with a full disk made the cluster unavailable.
#[test]
fn etcd_3068_a_leader_with_a_full_disk_hands_over() {
    let mut scenario = Scenario::new(3);
    let [leader] = scenario.roles();
    scenario.inject(Fault::FullDisk, leader, FOR_EVER);
    scenario.until(2, |scenario| !scenario.consensus(leader).is_disk_healthy());
    scenario.expect_successor(leader, 1);
    scenario.expect_progress();
    scenario.finish();
}

/// <https://github.com/etcd-io/etcd/issues/13509>: a member that was restored from an old copy of its data panicked at
/// the first heartbeat.
#[test]
fn etcd_13509_a_member_restored_from_an_old_copy_stops_with_an_error() {
    let mut scenario = Scenario::new(3);
    let [_, follower] = scenario.roles();
    scenario.cluster().back_up(follower);
    scenario.run(2);
    scenario.inject(Fault::Rollback, follower, 0);
    scenario.until(1, |scenario| scenario.count(Count::RollbacksFound) == 1);
    scenario.expect_progress();
    scenario.finish();
}

/// <https://github.com/etcd-io/etcd/issues/5230>: torn writes left more and more members unable to start.
#[test]
fn etcd_5230_torn_writes_never_keep_a_member_from_starting() {
    let mut scenario = Scenario::new(3);
    for member in (0..3).cycle().take(9) {
        scenario.until(FAILOVER, |scenario| scenario.cluster().disk(member).is_writing());
        scenario.inject(Fault::TornWrite, member, 0);
        scenario.expect_progress();
    }
    assert_eq!(scenario.count(Count::TornWrites), 9);
    scenario.finish();
}

/// <https://github.com/nats-io/nats-server/issues/7564>: a power failure of all nodes lost acknowledged writes.
#[test]
fn nats_7564_a_power_cut_of_all_members_loses_nothing_acknowledged() {
    let mut scenario = Scenario::new(3);
    for _ in 0..5 {
        scenario.until(FAILOVER, |scenario| (0..3).all(|member| scenario.cluster().disk(member).is_writing()));
        scenario.inject(Fault::PowerCut, 0, 1);
        scenario.expect_progress();
    }
    assert!(scenario.count(Count::CommitsLost) > 0);
    scenario.finish();
}

/// <https://github.com/nats-io/nats-server/issues/7567>: two of five nodes were paused, a third lost power, and then
/// the pause moved to the other two. The new majority lacked acknowledged writes.
#[test]
fn nats_7567_a_power_failure_between_two_pauses_does_not_split_the_log() {
    let mut scenario = Scenario::new(5);
    let [leader, fourth, third, first, second] = scenario.roles();
    for member in [first, second] {
        scenario.inject(Fault::Pause, member, 3);
        scenario.inject(Fault::Partition, member, 3);
    }
    scenario.run(3);
    scenario.inject(Fault::Crash, third, 0);
    [leader, fourth].into_iter().for_each(|member| scenario.inject(Fault::Pause, member, FOR_EVER));
    assert_eq!(scenario.expect_successor(leader, FAILOVER), third);
    scenario.expect_progress();
    scenario.finish();
}

/// <https://github.com/nats-io/nats-server/issues/7549>: single-bit errors on a minority lost acknowledged writes.
#[test]
fn nats_7549_bit_errors_on_a_minority_lose_nothing() {
    let mut scenario = Scenario::with(5, 0, |profile| profile.checkpoint_lag_ns = 10_000_000);
    for _ in 0..200 {
        if scenario.count(Count::BitRotFound) < 2 {
            let [leader] = scenario.roles();
            scenario.inject(Fault::BitRot, leader, 0);
            scenario.expect_progress();
        }
    }
    assert_eq!(scenario.count(Count::BitRotFound), 2);
    scenario.finish();
}

/// <https://github.com/tigerbeetle/tigerbeetle/pull/2678>: a primary that reached only some replicas kept its view, and
/// the others made no progress. Here a leader stays while it reaches a majority, and is replaced once it does not.
#[test]
fn tigerbeetle_2678_a_leader_lasts_exactly_as_long_as_it_reaches_a_majority() {
    let mut scenario = Scenario::new(5);
    let [leader, first, second, third] = scenario.roles();
    [first, second].into_iter().for_each(|member| scenario.cut(leader, member));
    scenario.run(FAILOVER);
    scenario.expect_progress();
    assert_eq!(scenario.count(Count::Elections), 1);
    scenario.cut(leader, third);
    scenario.expect_successor(leader, 2 * FAILOVER);
    scenario.expect_progress();
    scenario.finish();
}

/// <https://github.com/tigerbeetle/tigerbeetle/pull/861>: a new primary crashed in the middle of a view change, after
/// it had counted its own acknowledgement and before that was durable.
#[test]
fn tigerbeetle_861_a_leader_may_crash_before_its_first_block_is_durable() {
    let mut scenario = Scenario::new(3);
    let [mut leader] = scenario.roles();
    for elections in 2..6 {
        scenario.inject(Fault::TornWrite, leader, 1);
        scenario.until(2 * FAILOVER, |scenario| scenario.count(Count::Elections) == elections);
        let is_elected = |cluster: &Cluster, member| {
            cluster.member(member).is_some_and(|member| member.consensus.role() == MemberRole::Leader)
        };
        leader = (0..3).find(|member| is_elected(scenario.cluster(), *member)).expect("an elected leader");
        assert!(scenario.cluster().disk(leader).is_writing());
    }
    scenario.expect_progress();
    scenario.finish();
}
