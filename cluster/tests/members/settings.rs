//! Members whose supervisors install the log's newest settings, or have not yet done so.

use super::*;
use cluster::problem::Problem;
use sequencer::sequencer::KeyLimits;

/// Returns the two followers of a leader that has changed the settings and failed, and the new revision.
fn survivors() -> (Cluster, u64) {
    let mut cluster = Cluster::serving();
    let leader = cluster.members.iter().position(|(member, ..)| member.node().is_some()).unwrap();
    assert!(cluster.members[leader].0.change_settings(0, &[([1; 64], vec![7])].into()));
    cluster.run_until(|member| member.replica().unwrap().settings().revision > 0);
    let revision = cluster.members.remove(leader).0.replica().unwrap().settings().revision;
    (cluster, revision)
}

#[test]
fn only_a_member_with_the_newest_users_serves_whichever_is_elected() {
    for current in 0..2 {
        let (mut cluster, revision) = survivors();
        cluster.members[current].0.set_enforced_revision(revision);
        cluster.run_until(|member| member.node().is_some());
        assert!(cluster.members[current].0.node().is_some());
    }
}

#[test]
fn members_that_lack_them_say_so_and_serve_once_they_have_them() {
    let (mut cluster, revision) = survivors();
    cluster.run_until(|member| member.node().is_some() || member.consensus.problem() == Some(Problem::NoSettings));
    for (member, ..) in &mut cluster.members {
        assert!(member.node().is_none());
        member.set_enforced_revision(revision);
    }
    cluster.run_until(|member| member.node().is_some() && member.consensus.problem().is_none());
}

/// Runs for three more blocks, and returns each member's epoch and its session expiry.
fn settled_epochs(cluster: &mut Cluster) -> Vec<(u32, i64)> {
    let end_ns = at(cluster.now_ns + 3 * BLOCK_INTERVAL_NS).wall_ns;
    cluster.run_until(|member| member.replica().unwrap().position().time_ns > end_ns);
    let replicas = cluster.members.iter().map(|(member, ..)| member.replica().unwrap());
    replicas.map(|replica| (replica.position().epoch, replica.epoch_settings().session_expiry_ns)).collect()
}

#[test]
fn only_a_change_of_the_leaders_session_expiry_opens_an_epoch_and_only_one() {
    let mut cluster = Cluster::serving();
    cluster.members.sort_by_key(|(member, ..)| member.node().is_none());
    let term = cluster.members[0].0.consensus.term();
    for (index, expiry_ns, expected) in [(1, 5, (1, 0)), (0, 0, (1, 0)), (0, 7, (2, 7)), (0, 7, (2, 7)), (0, 0, (3, 0))]
    {
        cluster.members[index].0.set_session_options(true, expiry_ns, KeyLimits::DEFAULT);
        assert_eq!(settled_epochs(&mut cluster), [expected; 3]);
    }
    assert_eq!(cluster.members[0].0.consensus.term(), term);
}

#[test]
fn a_new_leader_opens_its_epoch_with_the_session_expiry_that_it_got_as_a_follower() {
    let (mut cluster, revision) = survivors();
    for (member, ..) in &mut cluster.members {
        member.set_session_options(false, 7, KeyLimits::DEFAULT);
        member.set_enforced_revision(revision);
    }
    cluster.run_until(|member| member.node().is_some());
    assert_eq!(settled_epochs(&mut cluster), [(2, 7); 2]);
}

#[test]
fn new_limits_of_keys_reach_every_member_with_one_epoch() {
    let (mut cluster, limits) = (Cluster::serving(), KeyLimits { keys_max: 100, default_life_ns: 5 });
    cluster.members.sort_by_key(|(member, ..)| member.node().is_none());
    cluster.members[0].0.set_session_options(false, 0, limits);
    assert_eq!(settled_epochs(&mut cluster), [(2, 0); 3]);
    assert!(cluster.members.iter().all(|(member, ..)| member.replica().unwrap().keys().limits() == limits));
}
