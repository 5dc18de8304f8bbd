//! Members whose committed blocks differ.

use super::*;
use cluster::problem::Problem;

/// Returns a cluster in which member 1 has committed `own` blocks, and the others `theirs`, after a common start.
fn forked(own: u64, theirs: u64) -> Cluster {
    let (mut first, mut second) = (Cluster::serving(), Cluster::serving());
    let common = first.members[0].0.consensus.commit();
    first.run_until(|member| member.consensus.commit() == common + own);
    second.members.remove(0);
    second.run_until(|member| member.consensus.commit() == common + theirs);
    second.network.inboxes[1].clear();
    second.members.push(first.members.remove(0));
    let now_ns = first.now_ns.max(second.now_ns);
    second.members.iter_mut().for_each(|(.., due_ns)| *due_ns = now_ns);
    second
}

#[test]
fn a_member_that_has_forked_from_the_majority_stops_whether_its_log_is_shorter_or_longer() {
    for (own, theirs) in [(1, 6), (4, 4), (12, 3)] {
        let mut cluster = forked(own, theirs);
        let index = cluster.members[0].0.consensus.commit() + 3;
        cluster.run_until(|member| member.consensus.config().id != 1 && member.consensus.commit() >= index);
        assert_eq!(cluster.forked, [1], "{own} against {theirs} blocks");
    }
}

#[test]
fn two_members_that_differ_wait_for_the_third() {
    let mut cluster = forked(4, 4);
    cluster.members.retain(|(member, ..)| member.node().is_none() || member.consensus.config().id == 1);
    cluster.run_until(|member| member.status().wall_ns > at(10 * ELECTION_TIMEOUT_NS).wall_ns);
    assert_eq!(cluster.members.len(), 2);
    for (member, ..) in &cluster.members {
        assert!(matches!(member.consensus.problem(), Some(Problem::Forked(_))) && member.node().is_none());
    }
}
