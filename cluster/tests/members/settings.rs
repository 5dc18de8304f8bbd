//! Members whose supervisors have not installed the log's newest users.

use super::*;
use cluster::problem::Problem;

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
