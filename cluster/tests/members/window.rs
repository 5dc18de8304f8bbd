//! A leader whose followers have not responded yet.

use super::*;
use engine::hash::chain;
use messages::assigned_kind::AssignedKind;
use sequencer::session::users::Assignment;

/// Stamps `frames` incompressible frames after each block. Returns each block's time and size, for 150 ms.
fn unacknowledged_blocks(frames: u32) -> Vec<(i64, usize)> {
    let mut cluster = Cluster::serving();
    cluster.members.retain(|(member, ..)| member.node().is_some());
    let (start_ns, mut blocks, mut noise) = (cluster.now_ns, Vec::new(), 0);
    let mut next_byte = || {
        noise = chain(noise, 1);
        noise as u8
    };
    loop {
        let (leader, _, due_ns) = &mut cluster.members[0];
        for _ in 0..frames {
            let user = std::array::from_fn(|_| next_byte());
            let assigned = Assignment { user, kind: AssignedKind::Account, first: 1, last: 1 };
            leader.node_mut().unwrap().sequencer.assign(&assigned);
        }
        *due_ns = cluster.now_ns;
        let index = leader.consensus.end().index + 1;
        cluster.run_until(|member| member.consensus.block(index).is_some() || member.node().is_none());
        match cluster.members[0].0.consensus.block(index).filter(|_| cluster.now_ns - start_ns <= 150 * MS) {
            Some(block) => blocks.push((cluster.now_ns - start_ns, block.len())),
            None => return blocks,
        }
    }
}

#[test]
fn small_blocks_follow_at_growing_intervals_and_leave_half_of_the_ring_free() {
    let times_ns = Vec::from_iter(unacknowledged_blocks(1).into_iter().map(|(time_ns, _)| time_ns));
    assert_eq!(times_ns, [0, 0, 1, 3, 6, 10, 15, 21, 28, 36, 45, 55, 66, 78, 91, 105].map(|ms| ms * MS));
}

#[test]
fn large_blocks_stop_once_they_fill_half_a_record() {
    let sizes = Vec::from_iter(unacknowledged_blocks(500).into_iter().map(|(_, bytes)| bytes));
    let half_bytes = Ring::create(WAL_BYTES, 7, HardState::default(), 0).0.body_bytes_max() / 2;
    let total_bytes: usize = sizes.iter().sum();
    assert!(sizes.len() > 2, "{sizes:?}");
    assert!((total_bytes - sizes[sizes.len() - 1]..total_bytes).contains(&half_bytes), "{sizes:?}");
}

#[test]
fn after_a_slow_commit_a_small_block_waits_for_its_predecessor_but_a_lone_one_does_not() {
    let mut cluster = Cluster::serving();
    cluster.members.sort_by_key(|(member, ..)| member.node().is_none());
    let next_block_ns = |cluster: &mut Cluster| {
        let (start_ns, (leader, _, due_ns)) = (cluster.now_ns, &mut cluster.members[0]);
        let assigned = Assignment { user: std::array::from_fn(|_| 1), kind: AssignedKind::Account, first: 1, last: 1 };
        leader.node_mut().unwrap().sequencer.assign(&assigned);
        *due_ns = start_ns;
        let index = leader.consensus.end().index + 1;
        cluster.run_until(|member| member.consensus.block(index).is_some());
        cluster.now_ns - start_ns
    };
    let followers = cluster.members.split_off(1);
    next_block_ns(&mut cluster);
    cluster.now_ns += 5 * MS;
    cluster.members.extend(followers);
    while cluster.run_woken() {}
    cluster.members.truncate(1);
    assert_eq!([next_block_ns(&mut cluster), next_block_ns(&mut cluster)], [0, ELECTION_TIMEOUT_NS / 10]);
}
