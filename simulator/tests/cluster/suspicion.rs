//! Elections that begin on evidence of the leader's failure, before the election timeout.

use crate::scenario::{FOR_EVER, Scenario, id};
use simulator::faults::Fault;
use simulator::report::Count;
use simulator::world::World;

#[test]
fn followers_that_suspect_a_dead_leader_elect_another_in_one_early_round() {
    for (nodes, seed) in (0..8).map(|seed| (if seed < 6 { 3 } else { 5 }, seed)) {
        let mut scenario = Scenario::with(nodes, seed, |profile| profile.election_timeout_ns = 30_000_000);
        let [leader] = scenario.roles();
        let term = scenario.consensus(leader).term();
        scenario.inject(Fault::Crash, leader, FOR_EVER);
        scenario.cluster().suspect(leader, 0);
        let start_ns = scenario.world.now_ns();
        let successor = scenario.expect_successor(leader, 1);
        assert!(scenario.world.now_ns() - start_ns < scenario.timeout_ns / 2, "seed {seed}");
        assert_eq!(scenario.consensus(successor).term(), term + 1, "seed {seed}");
        scenario.finish();
    }
}

/// The follower with the full disk ignores the first vote request, and does not campaign itself.
#[test]
fn an_early_election_succeeds_if_a_follower_with_a_full_disk_gets_the_evidence_last() {
    let mut scenario = Scenario::with(3, 0, |profile| {
        (profile.election_timeout_ns, profile.tick_interval_ns) = (30_000_000, 1_000_000_000);
    });
    let [leader, healthy, full] = scenario.roles();
    scenario.inject(Fault::FullDisk, full, FOR_EVER);
    scenario.until(1, |scenario| !scenario.consensus(full).is_disk_healthy());
    scenario.try_until(1, World::step_without_faults, |_| false);
    scenario.inject(Fault::Crash, leader, FOR_EVER);
    let start_ns = scenario.world.now_ns();
    for member in [healthy, full] {
        scenario.cluster().member_mut(member).expect("it runs").consensus.suspect(id(leader), 0);
        let next_ns = scenario.world.now_ns() + scenario.timeout_ns / 20;
        scenario.until(1, |scenario| scenario.world.now_ns() >= next_ns);
    }
    assert_eq!(scenario.expect_successor(leader, 2), healthy);
    assert!(scenario.world.now_ns() - start_ns < scenario.timeout_ns / 2);
    scenario.finish();
}

#[test]
fn a_false_suspicion_does_not_depose_a_leader_that_reaches_a_majority() {
    let mut scenario = Scenario::new(3);
    let [leader, follower] = scenario.roles();
    scenario.block(leader, follower, 1);
    let silence_ns = scenario.timeout_ns * 3 / 10;
    scenario.cluster().suspect(leader, silence_ns);
    scenario.run(3);
    assert_eq!(scenario.count(Count::Elections), 1);
    scenario.finish();
}
