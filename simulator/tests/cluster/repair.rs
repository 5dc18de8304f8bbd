//! Damaged segments are repaired by block, while a member stays down.

use crate::scenario::{FOR_EVER, Scenario};
use simulator::faults::Fault;
use simulator::report::Count;

/// Kills member 2 for good, and restarts the others with these blocks damaged.
fn restart_with_damage(blocks: [&[u64]; 2]) -> Scenario {
    let mut scenario = Scenario::new(3);
    scenario.until(100, |scenario| (0..3).all(|member| scenario.cluster().disk(member).image.checkpointed >= 8));
    scenario.inject(Fault::Crash, 2, FOR_EVER);
    for (member, blocks) in blocks.into_iter().enumerate() {
        scenario.inject(Fault::Crash, member, 1);
        scenario.cluster().disk(member).image.history.damaged.extend(blocks);
    }
    scenario
}

#[test]
fn two_members_that_cannot_start_repair_each_other() {
    let mut scenario = restart_with_damage([&[2, 4], &[3, 5]]);
    scenario.expect_progress();
    assert_eq!((scenario.count(Count::BlocksRepaired), scenario.count(Count::SnapshotsInstalled)), (4, 0));
    scenario.finish();
}

#[test]
fn a_snapshot_replaces_a_block_that_the_majority_has_lost() {
    let mut scenario = restart_with_damage([&[3], &[3]]);
    scenario.cluster().disk(0).image.history.snapshot = 6;
    scenario.expect_progress();
    assert_eq!(scenario.cluster().disk(1).image.history.snapshot, 6);
    scenario.finish();
}

#[test]
fn without_a_snapshot_the_majority_waits_for_the_only_copy() {
    let mut scenario = restart_with_damage([&[3], &[3]]);
    scenario.run(10);
    assert!(scenario.cluster().describe().starts_with("member 1 needs block 3, member 2 needs block 3"));
    scenario.finish();
}
