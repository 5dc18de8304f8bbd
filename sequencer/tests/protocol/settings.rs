//! A cluster's settings in the log.

use crate::harness::TestSequencer;
use engine::logic::SETTINGS;
use messages::durability::Durability;
use sequencer::limits::SETTING_PARTS_PER_CYCLE;
use sequencer::replica::Replica;
use sequencer::replica::settings::{SettingChanges, Settings};

fn changes(values: &[(u8, usize)]) -> SettingChanges {
    values.iter().map(|&(name, length)| ([name; 64], (0..length).map(|byte| (byte % 251) as u8).collect())).collect()
}

fn entries(replica: &Replica) -> SettingChanges {
    replica.settings().entries.clone()
}

fn change(node: &mut TestSequencer, values: &[(u8, usize)]) {
    let revision = node.sequencer.replica().settings().revision;
    assert!(node.sequencer.change_settings(revision, &changes(values)));
    node.advance_and_settle();
}

#[test]
fn entries_of_any_length_are_set_replaced_and_deleted() {
    let mut node = TestSequencer::new(Durability::Fsync);
    change(&mut node, &[(1, 1), (2, 112), (3, 113), (4, 500)]);
    change(&mut node, &[(1, 0), (4, 7), (9, 0)]);
    let replayed = node.replayed();
    assert_eq!(entries(&replayed), changes(&[(2, 112), (3, 113), (4, 7)]));
    assert_eq!(replayed.settings().revision, replayed.position().seq);
    assert_eq!(replayed.state_hash(), node.sequencer.replica().state_hash());
}

#[test]
fn a_copy_follows_the_settings_and_returns_only_their_changes() {
    let (mut node, mut copy) = (TestSequencer::new(Durability::Fsync), Settings::default());
    let many = Vec::from_iter((2..20).map(|name| (name, 5)));
    for values in [&many[..], &[(2, 0), (5, 6), (7, 0), (19, 0)], &[(1, 1), (7, 1), (30, 1)]] {
        change(&mut node, values);
        assert_eq!(copy.follow(node.sequencer.replica().settings()), changes(values));
        assert_eq!(&copy, node.sequencer.replica().settings());
    }
}

#[test]
fn only_the_first_change_of_a_revision_is_taken() {
    let mut node = TestSequencer::new(Durability::Fsync);
    assert!(node.sequencer.change_settings(0, &changes(&[(1, 1)])));
    assert!(!node.sequencer.change_settings(0, &changes(&[(2, 1)])));
    node.advance_and_settle();
    assert!(!node.restarted(Durability::Fsync).sequencer.change_settings(0, &changes(&[(2, 1)])));
}

#[test]
fn an_older_logic_version_takes_no_change() {
    let mut node = TestSequencer::with_logic_version(SETTINGS - 1, Durability::Fsync, Replica::default(), Vec::new());
    assert!(!node.sequencer.change_settings(0, &changes(&[(1, 1)])));
}

#[test]
fn a_change_across_blocks_survives_a_snapshot_whole_and_a_crash_not_at_all() {
    let (mut node, large) = (TestSequencer::new(Durability::Fsync), [(1, 5), (2, 600_000)]);
    change(&mut node, &large);
    let last_block = node.log.pop().unwrap();
    let mut loaded = Replica::load(&node.replayed().save(&[0; 16]), &[0; 16]).unwrap();
    assert!(loaded.position().seq > 2 && entries(&loaded).is_empty());
    loaded.apply_block(&last_block, |_, _, _| {}).unwrap();
    assert_eq!(entries(&Replica::load(&loaded.save(&[0; 16]), &[0; 16]).unwrap()), changes(&large));

    let mut node = node.restarted(Durability::Fsync);
    change(&mut node, &[(2, 3)]);
    assert_eq!(entries(&node.replayed()), changes(&[(2, 3)]));
}

#[test]
fn a_large_change_is_stamped_over_several_duty_cycles() {
    let (mut node, large) = (TestSequencer::new(Durability::Fsync), [(1, 3 * SETTING_PARTS_PER_CYCLE * 112)]);
    assert!(node.sequencer.change_settings(0, &changes(&large)));
    node.settle(); // a draining node stamps no more
    assert!(entries(node.sequencer.replica()).is_empty());

    let mut node = node.restarted(Durability::Fsync);
    change(&mut node, &large);
    assert_eq!(entries(node.sequencer.replica()), changes(&large));
}
