//! Public bug reports about elections, transfers, membership changes and forced recovery. Each test recreates the
//! reported sequence, as far as it applies to this design. Durations are in election timeouts.

use crate::scenario::{FAILOVER, FOR_EVER, Scenario, id};
use cluster::request::Request;
use messages::member_role::MemberRole;
use simulator::faults::Fault;
use simulator::report::Count;
use simulator::world::World;

/// <https://github.com/etcd-io/etcd/pull/10998>, <https://github.com/tikv/raft-rs/issues/57>: a learner that had not
/// heard of its promotion refused to vote, so no leader was elected.
#[test]
fn etcd_10998_a_learner_that_has_missed_its_promotion_completes_the_majority() {
    let mut scenario = Scenario::unstarted(3, 0, |profile| profile.begins_with_one_voter = true);
    let voters = |scenario: &mut Scenario, member| {
        scenario.cluster().member(member).map_or(0, |member| member.consensus.membership().voters.count())
    };
    scenario.until(4 * FAILOVER, |scenario| voters(scenario, 0) == 2);
    let learner = if scenario.consensus(0).membership().voters.contains(id(1)) { 2 } else { 1 };
    scenario.until(FAILOVER, |scenario| voters(scenario, 0) == 3);
    scenario.inject(Fault::Partition, learner, 3);
    scenario.run(2);
    scenario.inject(Fault::Crash, 0, FOR_EVER);
    assert!(scenario.consensus(learner).membership().learners.contains(id(learner)));
    assert_eq!(scenario.expect_successor(0, FAILOVER), 3 - learner);
    scenario.expect_progress();
    scenario.finish();
}

/// <https://github.com/etcd-io/etcd/issues/12285>: a forced new cluster panicked if the old one had learners.
#[test]
fn etcd_12285_a_cluster_with_learners_is_recovered() {
    let mut scenario = Scenario::unstarted(3, 0, |profile| profile.begins_with_one_voter = true);
    scenario.inject(Fault::Partition, 0, FOR_EVER);
    scenario.expect_progress();
    assert_eq!(scenario.consensus(0).membership().learners.count(), 2);
    scenario.until(1, |scenario| {
        scenario.inject(Fault::Recover, 0, 0); // it does nothing if it picks an empty disk
        scenario.count(Count::Recoveries) == 1
    });
    scenario.expect_progress();
    scenario.until(4 * FAILOVER, |scenario| scenario.count(Count::LearnersPromoted) == 2);
    scenario.finish();
}

/// <https://github.com/hashicorp/raft/issues/696>: a leader that was deposed during a transfer refused all commands
/// when it was elected again.
#[test]
fn hashicorp_696_a_leader_that_was_deposed_during_a_transfer_serves_when_it_leads_again() {
    let mut scenario = Scenario::new(3);
    let [old, successor] = scenario.roles();
    scenario.block(old, successor, FAILOVER);
    scenario.request(old, Request::Transfer(id(successor)));
    scenario.until(1, |scenario| scenario.count(Count::Transfers) == 1);
    scenario.inject(Fault::Partition, old, FAILOVER);
    let new = scenario.expect_successor(old, FAILOVER);
    scenario.run(FAILOVER);
    scenario.request(new, Request::Transfer(id(old)));
    assert_eq!(scenario.expect_successor(new, 1), old);
    scenario.expect_progress();
    scenario.finish();
}

/// <https://github.com/hashicorp/raft/pull/487>: under load the successor lacked the newest entries, and lost the
/// election.
#[test]
fn hashicorp_487_a_transfer_under_load_takes_one_term() {
    let mut scenario = Scenario::with(3, 0, |profile| profile.commands_one_in = 2);
    for _ in 0..6 {
        let [leader, successor] = scenario.roles();
        scenario.request(leader, Request::Transfer(id(successor)));
        let term = scenario.consensus(leader).term();
        assert_eq!(scenario.expect_successor(leader, 2), successor);
        assert_eq!(scenario.consensus(successor).term(), term + 1);
        scenario.expect_progress();
    }
    scenario.finish();
}

/// <https://github.com/tikv/raft-rs/pull/369>: the request to campaign reached the successor after the leader had
/// abandoned the transfer. Here that also causes an election, but all logons survive.
#[test]
fn raft_rs_369_a_successor_may_wake_after_its_transfer_was_abandoned() {
    let mut scenario = Scenario::with(3, 1, |_| {});
    scenario.await_logons();
    let ([leader, successor], logons) = (scenario.roles(), scenario.net_logons());
    scenario.request(leader, Request::Transfer(id(successor)));
    scenario.until(1, |scenario| scenario.count(Count::Transfers) == 1);
    scenario.inject(Fault::Pause, successor, FAILOVER);
    scenario.until(2, |scenario| scenario.count(Count::Promotions) == 2);
    assert_eq!(scenario.roles(), [leader]);
    scenario.expect_progress();
    scenario.run(2 * FAILOVER);
    scenario.expect_progress();
    scenario.settle();
    assert_eq!(scenario.net_logons(), logons);
    scenario.finish();
}

/// <https://github.com/hashicorp/raft/issues/524>, <https://github.com/hashicorp/raft/pull/476>: a member that was
/// removed while it was cut off came back, and disturbed the leader or took part in the next election.
#[test]
fn hashicorp_524_a_member_that_has_missed_its_removal_does_not_disturb_the_others() {
    let mut scenario = Scenario::new(5);
    let [leader, removed] = scenario.roles();
    let term = scenario.consensus(leader).term();
    scenario.inject(Fault::Partition, removed, FAILOVER);
    scenario.request(leader, Request::Remove(id(removed)));
    scenario.run(2 * FAILOVER);
    assert_eq!((scenario.consensus(leader).term(), scenario.count(Count::StepDowns)), (term, 0));
    scenario.inject(Fault::Crash, leader, FOR_EVER);
    assert_ne!(scenario.expect_successor(leader, FAILOVER), removed);
    assert_eq!(scenario.consensus(removed).term(), term);
    scenario.finish();
}

/// <https://github.com/databendlabs/openraft/issues/2080>: a leader that reached only one follower kept that follower
/// from voting, although the connected majority needed its vote.
#[test]
fn openraft_2080_a_leader_without_a_majority_releases_its_last_follower() {
    let mut scenario = Scenario::new(5);
    let [leader, _bridge, first, second, isolated] = scenario.roles();
    scenario.inject(Fault::Partition, isolated, FOR_EVER);
    [first, second].into_iter().for_each(|member| scenario.cut(leader, member));
    scenario.expect_successor(leader, 2 * FAILOVER);
    scenario.expect_progress();
    scenario.finish();
}

/// <https://github.com/tikv/tikv/issues/14368>: the followers of a restarted leader still considered it their leader,
/// and ignored its requests for votes.
#[test]
fn tikv_14368_a_leader_that_restarts_at_once_does_not_renew_its_lease() {
    let mut scenario = Scenario::new(3);
    let [leader] = scenario.roles();
    scenario.inject(Fault::Crash, leader, 0);
    scenario.until(3, |scenario| scenario.count(Count::Promotions) == 2);
    scenario.finish();
}

/// <https://github.com/tikv/tikv/issues/16429>: an idle follower rejected a candidate with a shorter log, but did not
/// campaign itself.
#[test]
fn tikv_16429_the_follower_that_is_cut_off_last_campaigns_in_an_idle_cluster() {
    let mut scenario = Scenario::new(3);
    let [leader, lagging, current] = scenario.roles();
    scenario.cut(leader, lagging);
    scenario.expect_progress();
    scenario.try_until(FAILOVER, World::step_without_faults, |_| false);
    scenario.cut(leader, current);
    let leads = |scenario: &mut Scenario| scenario.consensus(current).role() == MemberRole::Leader;
    assert!(scenario.try_until(3, World::step_without_faults, leads));
    scenario.finish();
}

/// <https://github.com/aeron-io/aeron/issues/590>: clients lost their sessions for good if the leader died and no
/// majority was left for a while.
#[test]
fn aeron_590_logons_outlast_a_long_time_without_a_majority() {
    for seed in 0..8 {
        let mut scenario = Scenario::with(3, seed, |_| {});
        scenario.await_logons();
        let ([leader, follower], logons) = (scenario.roles(), scenario.net_logons());
        let outage = scenario.resume_logon_timeouts() + FAILOVER;
        scenario.inject(Fault::Crash, leader, FOR_EVER);
        scenario.inject(Fault::Crash, follower, outage);
        scenario.run(outage);
        scenario.expect_progress();
        scenario.world.clear_faults();
        scenario.settle();
        assert_eq!(scenario.net_logons(), logons, "seed {seed}");
        scenario.finish();
    }
}
