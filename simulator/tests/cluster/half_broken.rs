//! Machines that are faulty and still alive.

use crate::scenario::{FAILOVER, FOR_EVER, Scenario, id};
use client::config::SECOND_NS;
use cluster::problem::Problem;
use simulator::actors::workload::define_instrument;
use simulator::faults::Fault;
use simulator::report::Count;
use simulator::timing::CLOCK_RATE;

const DAY_NS: i64 = 24 * 3_600 * SECOND_NS;
/// Three seconds on a client's clock, in the election timeouts of [`with_clients`].
const THREE_SECONDS: i64 = 6;

/// Returns a cluster with the default election timeout, and idle production clients.
fn with_clients(nodes: usize, clients: usize) -> Scenario {
    let mut scenario = Scenario::with(nodes, 0, |profile| profile.election_timeout_ns = SECOND_NS / 2 / CLOCK_RATE);
    for _ in 0..clients {
        let (index, slot) = scenario.world.add_link();
        scenario.until(2, |scenario| scenario.world.link(index).link.session(slot).is_logged_on());
    }
    scenario
}

#[test]
fn a_leader_that_receives_nothing_from_clients_is_replaced_and_reports_that() {
    for nodes in [3, 5] {
        let mut scenario = with_clients(nodes, 2);
        let [leader] = scenario.roles();
        scenario.inject(Fault::ClientCut, leader, FOR_EVER);
        scenario.world.link(0).link.push_body(0, &define_instrument(1)).unwrap();
        scenario.until(THREE_SECONDS, |scenario| scenario.world.link(0).link.session(0).acked_through() == Ok(1));
        assert_eq!(scenario.consensus(leader).problem(), Some(Problem::NoClients));
        scenario.finish();
    }
}

#[test]
fn a_leader_stays_until_more_hosts_are_stranded_than_reach_it() {
    let mut scenario = with_clients(3, 3);
    let [leader] = scenario.roles();
    scenario.world.link(0).wire.blocked_node = Some(leader);
    scenario.run(5 * THREE_SECONDS);
    assert_eq!(scenario.count(Count::Elections), 1);
    scenario.world.link(1).wire.blocked_node = Some(leader);
    scenario.expect_successor(leader, THREE_SECONDS);
}

#[test]
fn the_only_client_causes_ever_fewer_elections_if_it_never_reaches_the_leader() {
    let mut scenario = with_clients(3, 1);
    let mut elections_in = |timeouts| {
        let before = scenario.count(Count::Elections);
        scenario.try_until(timeouts, simulator::world::World::step_without_faults, |scenario| {
            scenario.world.link(0).wire.blocked_node = scenario.cluster().leader();
            false
        });
        scenario.count(Count::Elections) - before
    };
    let (first, later) = (elections_in(120), elections_in(120));
    assert!(later < first && first <= 12, "{first} elections in the first minute, and {later} in the second");
}

#[test]
fn the_only_client_causes_no_election_if_all_its_paths_lose_large_packets() {
    let mut scenario = with_clients(3, 1);
    scenario.world.link(0).wire.message_bytes_max = 250;
    for instrument in 1..20 {
        scenario.world.link(0).link.push_body(0, &define_instrument(instrument)).unwrap();
    }
    scenario.run(5 * THREE_SECONDS);
    assert_eq!(scenario.world.link(0).link.session(0).acked_through(), Ok(0));
    assert_eq!(scenario.count(Count::Elections), 1);
}

#[test]
fn the_only_client_causes_no_election_if_its_nat_loses_all_mappings() {
    let mut scenario = with_clients(3, 1);
    scenario.run(2);
    scenario.world.link(0).wire.lose_mappings();
    scenario.try_until(5 * THREE_SECONDS, simulator::world::World::step_without_faults, |_| false);
    assert_eq!(scenario.count(Count::Elections), 1);
}

#[test]
fn a_leader_whose_blocks_are_lost_is_replaced_although_its_heartbeats_pass() {
    for nodes in [3, 5] {
        let mut scenario = with_clients(nodes, 0);
        let [leader] = scenario.roles();
        scenario.inject(Fault::SmallMtu, leader, FOR_EVER);
        scenario.expect_successor(leader, THREE_SECONDS);
        scenario.expect_progress();
        assert!(scenario.consensus(leader).problem().is_some());
        scenario.finish();
    }
}

#[test]
fn a_follower_that_receives_no_blocks_reports_that_and_deposes_nobody() {
    let mut scenario = with_clients(3, 0);
    let [leader, follower] = scenario.roles();
    scenario.cluster().network.links[leader][follower].small_mtu_until_ns = i64::MAX;
    scenario.run(THREE_SECONDS);
    assert_eq!(scenario.consensus(follower).problem(), Some(Problem::NoBlocks));
    assert_eq!(scenario.count(Count::Elections), 1);
    scenario.finish();
}

/// Returns how far the log's time is ahead of virtual time.
fn lead_ns(scenario: &Scenario) -> i64 {
    scenario.world.committed().position().time_ns - scenario.world.now_ns()
}

#[test]
fn one_clock_that_is_ahead_neither_steps_nor_slews_the_time_even_beside_only_one_other() {
    for (wrong, third_is_down) in [(0, false), (0, true), (1, true)] {
        let mut scenario = Scenario::new(3);
        scenario.inject(Fault::Crash, 2, if third_is_down { FOR_EVER } else { 1 });
        scenario.inject(Fault::PowerCut, 0, 1);
        scenario.cluster().set_skew(wrong, 30 * DAY_NS);
        scenario.expect_progress();
        scenario.run(40);
        assert!((-2 * scenario.timeout_ns..=0).contains(&lead_ns(&scenario)), "{}", lead_ns(&scenario));
    }
}

#[test]
fn a_time_that_began_beside_a_slow_clock_steps_forward_once_a_majority_is_ahead() {
    let mut scenario = Scenario::new(3);
    scenario.inject(Fault::Crash, 2, FOR_EVER);
    scenario.inject(Fault::PowerCut, 0, 1);
    (1..3).for_each(|member| scenario.cluster().set_skew(member, DAY_NS)); // the outage has lasted a day
    scenario.expect_progress();
    assert!(lead_ns(&scenario) <= 0);
    let [leader] = scenario.roles();
    assert_eq!(scenario.consensus(leader).problem(), Some(Problem::Clocks));
    scenario.world.clear_faults();
    scenario.until(FAILOVER, |scenario| lead_ns(scenario) > DAY_NS - SECOND_NS);
}

#[test]
fn a_reset_clock_does_not_hide_an_outage_while_a_member_is_absent() {
    for reset in 0..2 {
        let mut scenario = Scenario::new(3);
        scenario.inject(Fault::Crash, 2, FOR_EVER);
        scenario.inject(Fault::PowerCut, 0, 1);
        scenario.cluster().set_skew(reset, -365 * DAY_NS);
        scenario.cluster().set_skew(1 - reset, DAY_NS);
        scenario.expect_progress();
        assert!((lead_ns(&scenario) - DAY_NS).abs() < SECOND_NS);
    }
}

#[test]
fn a_jump_of_one_steady_clock_does_not_move_the_time() {
    for (role, jump_ns) in [(0, DAY_NS), (0, 30 * SECOND_NS), (1, DAY_NS)] {
        let mut scenario = Scenario::new(3);
        let wrong = scenario.roles::<2>()[role];
        scenario.cluster().jump_clocks(wrong, jump_ns);
        scenario.run(FAILOVER);
        let [leader] = scenario.roles();
        if leader != wrong {
            scenario.request(leader, cluster::request::Request::Transfer(id(wrong)));
            scenario.expect_successor(leader, FAILOVER);
        }
        scenario.expect_progress();
        assert!(lead_ns(&scenario).abs() < SECOND_NS);
    }
}

fn corrupt_last_block(scenario: &mut Scenario, member: usize) {
    let last = scenario.cluster().disk(member).image.recover().unwrap().blocks.pop().expect("a block");
    corrupt_block(scenario, member, last.index);
}

/// Flips a bit in a block of a stopped member's write-ahead log.
fn corrupt_block(scenario: &mut Scenario, member: usize, index: u64) {
    let image = &mut scenario.cluster().disk(member).image;
    let block = image.recover().unwrap().blocks[(index - image.checkpointed - 1) as usize];
    image.file[(block.offset + block.length - 1) as usize] ^= 1;
    image.rebuild(0).unwrap();
    scenario.cluster().checker.on_corrupted(member);
}

fn until_commit(scenario: &mut Scenario) {
    let committed = scenario.committed();
    scenario.until(FAILOVER, |scenario| scenario.committed() > committed);
}

#[test]
fn a_member_with_a_corrupt_block_waits_for_its_other_copy_also_after_another_crash() {
    let mut scenario = Scenario::new(3);
    let [leader, corrupt, behind] = scenario.roles();
    scenario.inject(Fault::Crash, behind, 3);
    (0..3).for_each(|_| until_commit(&mut scenario));
    scenario.inject(Fault::Crash, leader, FOR_EVER);
    scenario.inject(Fault::Crash, corrupt, 1);
    corrupt_last_block(&mut scenario, corrupt);
    for _ in 0..2 {
        scenario.run(3 * FAILOVER);
        assert_eq!(scenario.count(Count::Elections), 1);
        let problem = scenario.consensus(corrupt).problem();
        assert!(matches!(problem, Some(Problem::LostBlocks { awaited, .. }) if awaited.iter().eq([id(leader)])));
        scenario.inject(Fault::Crash, corrupt, 1);
    }
    scenario.finish();
}

#[test]
fn a_running_leader_resends_a_block_that_a_follower_has_acknowledged_and_lost() {
    let mut scenario = Scenario::new(3);
    let [leader, corrupt, other] = scenario.roles();
    scenario.inject(Fault::StalledDisk, other, 1);
    (0..2).for_each(|_| until_commit(&mut scenario));
    scenario.inject(Fault::Crash, corrupt, 1);
    corrupt_last_block(&mut scenario, corrupt);
    scenario.settle();
    assert_eq!((scenario.roles(), scenario.count(Count::Elections)), ([leader], 1));
}

#[test]
fn a_power_cut_that_tears_every_last_record_needs_no_operator() {
    let mut all_torn = 0;
    for seed in 0..150 {
        let mut scenario = Scenario::with(3, seed, |profile| profile.commands_one_in = 4);
        scenario.until(FAILOVER, |scenario| (0..3).all(|member| scenario.cluster().disk(member).is_writing()));
        (0..3).for_each(|member| scenario.inject(Fault::TornWrite, member, 1));
        if (0..3).all(|member| scenario.cluster().disk(member).image.lost.index > 0) {
            all_torn += 1;
            scenario.finish();
        }
    }
    assert!(all_torn > 0);
}

#[test]
fn members_with_different_corrupt_records_join_their_intact_blocks() {
    for seed in 0..8 {
        let mut scenario = Scenario::with(3, seed, |profile| profile.checkpoint_lag_ns = 50_000_000);
        let checkpointed = |scenario: &mut Scenario, member| scenario.cluster().disk(member).image.checkpointed;
        scenario.until(40, |it| (0..3).all(|member| checkpointed(it, member) + 6 < it.committed()));
        (0..3).for_each(|member| scenario.inject(Fault::Crash, member, 1));
        let last = scenario.committed();
        (0..3).for_each(|member| corrupt_block(&mut scenario, member, last - 3 - member as u64));
        scenario.expect_progress();
    }
}

#[test]
fn a_last_record_is_not_given_up_while_a_peer_knows_that_it_was_durable() {
    let mut scenario = Scenario::new(3);
    let [leader, follower, behind] = scenario.roles();
    scenario.inject(Fault::Crash, behind, FOR_EVER);
    (0..3).for_each(|_| until_commit(&mut scenario));
    scenario.inject(Fault::Crash, follower, FOR_EVER);
    scenario.inject(Fault::FullDisk, leader, FOR_EVER);
    scenario.run(1); // the leader writes further records
    scenario.inject(Fault::Crash, leader, FOR_EVER);
    let last = scenario.cluster().checker.durable_end(follower).1;
    [leader, follower].into_iter().for_each(|member| corrupt_block(&mut scenario, member, last));
    assert_eq!(scenario.cluster().disk(follower).image.lost.durable_index, 0);
    scenario.world.clear_faults();
    scenario.run(4 * FAILOVER);
    assert_eq!(scenario.count(Count::Elections), 1);
}

#[test]
fn salvaged_blocks_replace_the_uncommitted_end_of_a_former_leader() {
    for seed in 0..8 {
        let mut scenario = Scenario::with(3, seed, |_| {});
        let [former, corrupt, other] = scenario.roles();
        scenario.inject(Fault::FullDisk, corrupt, FOR_EVER); // keeps the blocks in its write-ahead log
        (0..3).for_each(|_| until_commit(&mut scenario));
        let shared = scenario.committed() - 1;
        [corrupt, other].into_iter().for_each(|member| scenario.block(former, member, 2));
        scenario.run(1);
        scenario.inject(Fault::Crash, former, FOR_EVER);
        scenario.expect_successor(former, 2 * FAILOVER);
        (0..3).for_each(|_| until_commit(&mut scenario));
        let (term, index) = scenario.cluster().checker.durable_end(former);
        scenario.until(FAILOVER, |scenario| scenario.committed() >= index);
        assert!(scenario.cluster().checker.end_at(index).term > term, "seed {seed}");
        [corrupt, other].into_iter().for_each(|member| scenario.inject(Fault::Crash, member, FOR_EVER));
        corrupt_block(&mut scenario, corrupt, shared);
        scenario.world.clear_faults();
        [former, corrupt].into_iter().for_each(|member| scenario.cut(other, member));
        scenario.expect_progress();
        scenario.finish();
    }
}

#[test]
fn a_longer_log_of_an_earlier_term_does_not_stand_in_for_a_corrupt_block() {
    let mut scenario = Scenario::with(3, 0, |profile| profile.commands_one_in = 4);
    let [former, second, third] = scenario.roles();
    scenario.until(FAILOVER, |it| it.cluster().checker.durable_end(former).1 == it.consensus(second).end().index);
    [second, third].into_iter().for_each(|member| scenario.block(former, member, 2));
    scenario.run(1);
    scenario.inject(Fault::Crash, former, FOR_EVER);
    scenario.expect_successor(former, 2 * FAILOVER);
    [second, third].into_iter().for_each(|member| scenario.inject(Fault::Crash, member, FOR_EVER));
    let index = scenario.committed();
    assert!(scenario.cluster().checker.durable_end(former).1 >= index);
    for member in [second, third] {
        corrupt_block(&mut scenario, member, index);
        scenario.cluster().disk(member).image.lost.durable_index = index; // as `wal-index` would show
    }
    scenario.world.clear_faults();
    scenario.run(4 * FAILOVER);
    assert_eq!(scenario.count(Count::Elections), 2);
}
