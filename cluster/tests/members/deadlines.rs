//! A member does its work as soon as that is due.

use super::*;

#[test]
fn a_starting_cluster_elects_its_leader_before_the_election_timeout() {
    assert!(Cluster::serving().now_ns < ELECTION_TIMEOUT_NS / 2);
}

#[test]
fn followers_publish_a_single_block_when_the_leader_does_and_acknowledge_it_once() {
    let mut cluster = Cluster::serving();
    let start_ns = cluster.now_ns;
    for blocks in 1..=3 {
        let index = cluster.members[0].0.consensus.end().index + 1;
        cluster.run_until(|member| member.consensus.published() == index);
        assert_eq!(cluster.now_ns - start_ns, blocks * BLOCK_INTERVAL_NS);
        assert!(cluster.members.iter().all(|(member, ..)| member.consensus.published() == index));
        assert_eq!(cluster.network.acknowledged.iter().filter(|each| **each == index).count(), 2);
    }
}

#[test]
fn a_suspicion_starts_the_election_as_soon_as_its_silence_has_passed() {
    let mut cluster = Cluster::serving();
    cluster.members.remove(0);
    for (member, _, due_ns) in &mut cluster.members {
        member.consensus.suspect(1, 2 * MS);
        *due_ns = cluster.now_ns;
    }
    let start_ns = cluster.now_ns;
    cluster.run_until(|member| member.node().is_some());
    assert_eq!(cluster.now_ns - start_ns, 2 * MS);
}

#[test]
fn a_leader_that_responds_to_a_probe_survives_a_suspicion_between_two_heartbeats() {
    let mut cluster = Cluster::serving();
    let index = cluster.members[0].0.consensus.commit();
    for (member, _, due_ns) in &mut cluster.members {
        member.consensus.suspect(1, 2 * MS);
        *due_ns = cluster.now_ns;
    }
    cluster.run_until(|member| member.consensus.commit() == index + 3);
    assert!(cluster.members.iter().all(|(member, ..)| member.consensus.term() == 1));
}
