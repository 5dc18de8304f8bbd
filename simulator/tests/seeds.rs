//! Runs are deterministic, and no seed violates an invariant.

use messages::durability::Durability;
use simulator::run::run;
use simulator::world::WorldConfig;

const STEPS: u64 = 6_000;

fn config(seed: u64) -> WorldConfig {
    WorldConfig::standard(1, seed)
}

/// Runs a few seeds with debug assertions enabled; `tests/simulator` runs many more.
#[test]
fn no_seed_violates_an_invariant() {
    for seed in 0..10 {
        let (_, violation) = run(config(seed), STEPS);
        assert_eq!(violation, None, "seed {seed}");
    }
}

#[test]
fn the_first_seeds_cover_both_durabilities_of_a_single_node() {
    for durability in [Durability::Fsync, Durability::Relaxed] {
        assert!((0..10).any(|seed| config(seed).durability == durability), "{durability:?}");
    }
}

/// This is one of the few seeds that fail if a client does not query its closed numbers again.
#[test]
fn an_outcome_query_lost_in_a_crash_does_not_block_the_session() {
    let (_, violation) = run(config(143), 5_000);
    assert_eq!(violation, None);
}

/// A client that has not yet noticed a crash must not count as settled.
#[test]
fn a_run_does_not_end_before_clients_notice_a_crash() {
    let (_, violation) = run(config(479), 5_000);
    assert_eq!(violation, None);
}

/// The node ends the logon in the duty cycle after the one that executes the command.
#[test]
fn a_run_does_not_end_before_a_disabled_user_is_logged_off() {
    for seed in [1_900_453_673, 1_900_454_576] {
        assert_eq!(run(config(seed), 5_000).1, None, "seed {seed}");
    }
}

#[test]
fn the_same_seed_gives_the_same_run() {
    let (first, _) = run(config(7), STEPS);
    let (second, _) = run(config(7), STEPS);
    let (other, _) = run(config(8), STEPS);
    assert_eq!(first, second);
    assert_ne!(first.trace, other.trace);
}
