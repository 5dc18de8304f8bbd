//! Fuzzes the engine with corrupt commands and arbitrary bytes between valid commands, ticks and logon ends, and with
//! corrupt snapshots.
//!
//! Runs `SERIATIM_FUZZ_SESSIONS` random sessions (default 24), starting at the seed `SERIATIM_FUZZ_SEED` (default 0).

mod balances;
mod bodies;
#[path = "../common/mod.rs"]
mod common;
mod corruption;
mod funded_steps;
mod ledger;
mod prefetch_hints;
mod responses;

use balances::BalanceChecker;
use bodies::body;
use common::{Random, Step, run_step, seal, section, sections, steps};
use engine::command::*;
use engine::event::{Event, RejectReason};
use engine::limits::{EVENT_BODY_BYTES_MAX, ORDERS_MAX};
use engine::rows::EventRow;
use engine::{Engine, LOGIC_VERSION, Recipient, decode, encode, hash};
use ledger::Ledger;

const STEPS: usize = 300;
/// The bytes of the outcome hash within the first section.
const OUTCOME_HASH_RANGE: std::ops::Range<usize> = 16..24;

fn env_number(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().expect("a whole number"))
}

/// Prints the seed of a failing session.
struct SeedGuard(u64);

impl Drop for SeedGuard {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("reproduce with: SERIATIM_FUZZ_SEED={} SERIATIM_FUZZ_SESSIONS=1", self.0);
        }
    }
}

/// An engine whose events are checked against a ledger.
struct CheckedEngine {
    engine: Engine,
    /// Gets the same input, but is never reloaded and records no postings.
    twin: Engine,
    ledger: Ledger,
    balances: BalanceChecker,
}

impl CheckedEngine {
    fn new(orders_max: u32, logic_version: u32) -> Self {
        let [mut engine, mut twin] = [orders_max; 2].map(Engine::with_orders_max);
        assert!(engine.set_logic_version(logic_version) && twin.set_logic_version(logic_version));
        Self { engine, twin, ledger: Ledger::default(), balances: BalanceChecker::default() }
    }

    /// Runs `action` and checks the invariants that hold for all events.
    fn run_checked(&mut self, action: impl Fn(&mut Engine, &mut Vec<Event>)) -> Vec<Event> {
        let (mut events, mut outcome) = (Vec::new(), self.engine.outcome_hash());
        self.engine.record_postings();
        self.engine.clear_postings();
        action(&mut self.engine, &mut events);
        let mut twin_events = Vec::new();
        action(&mut self.twin, &mut twin_events);
        assert_eq!((&events, self.engine.funds_digest()), (&twin_events, self.twin.funds_digest()));
        if self.engine.has_funds() {
            self.balances.check(&self.engine, &events);
        }
        for event in &events {
            outcome = hash::extend(outcome, event);
            self.ledger.apply(event);
            let mut bytes = [0; EVENT_BODY_BYTES_MAX];
            let length = encode(event, Recipient::Owner, &mut bytes);
            assert!(EventRow::from_body(&bytes[..length]).is_some(), "{event:?} must be decodable");
        }
        assert_eq!(self.engine.outcome_hash(), outcome);
        assert_eq!(self.engine.live_orders(), self.ledger.live_orders());
        events
    }

    /// Executes arbitrary bytes and checks the response.
    fn execute(&mut self, session: u32, bytes: &[u8]) {
        let before = self.engine.snapshot();
        let events = self.run_checked(|engine, events| engine.execute(session, bytes, events));
        match decode(bytes, self.engine.logic_version()) {
            Ok(command) => assert!(responses::are_valid(session, &command, &events), "{command:?}: {events:?}"),
            Err(rejection) => assert_eq!(events, [Event::Rejected(rejection.rejected(session))]),
        }
        if let [Event::Rejected(rejected)] = events[..]
            && self.engine.decided_transfer().is_none()
        {
            assert_unchanged(&before, &self.engine.snapshot(), rejected.reason);
        }
    }

    /// Checks that skipping and denying arbitrary bytes only rejects them.
    fn check_skip_and_deny(&mut self, session: u32, bytes: &[u8]) {
        let before = self.engine.snapshot();
        let skipped = self.run_checked(|engine, events| engine.skip(session, bytes, events));
        assert!(matches!(skipped[..], [Event::Rejected(rejected)] if rejected.reason == RejectReason::Skipped));
        let denied = self.run_checked(|engine, events| engine.deny(session, bytes, events));
        assert!(matches!(denied[..], [Event::Rejected(_)]));
        assert_unchanged(&before, &self.engine.snapshot(), RejectReason::Skipped);
    }

    /// Replaces the engine with one loaded from its snapshot.
    fn reload(&mut self) {
        let saved = self.engine.snapshot();
        self.engine = Engine::load(&saved).expect("a saved snapshot loads");
        assert!(self.engine.snapshot() == saved && self.twin.snapshot() == saved);
    }

    /// Cancels all orders and finishes all tasks.
    fn drain(&mut self) {
        for session in 1..=4 {
            let all = MassCancel { instrument: None, side: OptionalSide::Both, account: None };
            self.execute(session, &body(&Command::MassCancel(all)));
        }
        let mut ticks = 0;
        while self.engine.next_due() == Some(i64::MIN) {
            self.run_checked(|engine, events| engine.tick(events));
            ticks += 1;
            assert!(ticks < 1_000, "tasks must finish");
        }
        assert_eq!(self.engine.live_orders(), 0);
        self.reload();
    }
}

/// Asserts that a rejected command changed only the hash and, if it reached the risk checks, the rate counters.
fn assert_unchanged(before: &[u8], after: &[u8], reason: RejectReason) {
    use RejectReason::*;
    let counts_towards_rate = matches!(
        reason,
        RateExceeded
            | QuantityAboveMaximum
            | ValueAboveMaximum
            | TooManyOpenOrders
            | PositionAboveMaximum
            | BookFull
            | ShareUsed
            | WouldTrade
            | Killed
            | InsufficientFunds
    );
    let (risk, old, new) = (section(before, b"RISK"), sections(before), sections(after));
    for (index, (old, new)) in old.into_iter().zip(new).enumerate() {
        let is_risk = old == risk;
        let (mut old, mut new) = (before[old].to_vec(), after[new].to_vec());
        if index == 0 {
            old[OUTCOME_HASH_RANGE].fill(0);
            new[OUTCOME_HASH_RANGE].fill(0);
        }
        assert!(old == new || is_risk && counts_towards_rate, "section {index} has changed after {reason:?}");
    }
}

/// Corrupts a snapshot but fixes its checksums. Loading must fail, or give an engine that saves the same bytes and
/// keeps running.
fn check_forged_snapshots(random: &mut Random, saved: &[u8], next: &[Step]) {
    for _ in 0..6 {
        let mut bytes = saved.to_vec();
        let non_empty: Vec<_> = sections(saved).into_iter().filter(|section| !section.is_empty()).collect();
        for _ in 0..=random.below(2) {
            let section = non_empty[random.below(non_empty.len() as u64) as usize].clone();
            let value = {
                let width = random.choose(&[1, 4, 8]);
                corruption::boundary_value(random, width)
            };
            let offset = section.start + random.below(section.len() as u64) as usize;
            let end = (offset + value.len()).min(section.end);
            bytes[offset..end].copy_from_slice(&value[..end - offset]);
        }
        seal(&mut bytes);
        if let Ok(mut loaded) = Engine::load(&bytes) {
            assert!(loaded.snapshot() == bytes);
            next.iter().for_each(|step| run_step(&mut loaded, step, &mut Vec::new()));
        }
        let truncated_len = random.below(saved.len() as u64) as usize;
        assert!(Engine::load(&saved[..truncated_len]).is_err());
    }
}

/// Returns the first command of each kind, so that rare kinds are fuzzed as often as common ones.
fn one_of_each(steps: &[Step]) -> Vec<(u32, Command)> {
    let mut kinds: Vec<(u32, Command)> = Vec::new();
    for step in steps {
        if let Step::Command(session, command) = step
            && kinds.iter().all(|(_, seen)| seen.template() != command.template())
        {
            kinds.push((*session, *command));
        }
    }
    kinds
}

/// Runs one session, and returns its number of funded trades.
fn fuzz(seed: u64, is_funded: bool) -> usize {
    let _guard = SeedGuard(seed);
    let mut random = Random::new(!seed);
    let logic_version = random.choose(&[LOGIC_VERSION, LOGIC_VERSION, LOGIC_VERSION, 4, 3, 2, 1]);
    let logic_version = if is_funded { LOGIC_VERSION } else { logic_version };
    let mut checked = CheckedEngine::new(random.choose(&[ORDERS_MAX, ORDERS_MAX, 30]), logic_version);
    let steps = if is_funded { funded_steps::with_funds(seed, steps(seed, 5 * STEPS)) } else { steps(seed, STEPS) };
    let kinds = one_of_each(&steps);
    for (index, step) in steps.iter().enumerate() {
        // A corrupt definition must not take the place of the first assets and instruments.
        let may_corrupt = !is_funded || index >= 4;
        if may_corrupt && random.below(2) == 0 {
            let (session, command) = random.choose(&kinds);
            let mut bytes = body(&command);
            corruption::corrupt(&mut random, &mut bytes);
            checked.execute(session, &bytes);
        }
        match step {
            Step::Command(session, command) => {
                let mut bytes = body(command);
                assert_eq!(decode(&bytes, LOGIC_VERSION), Ok(*command));
                if may_corrupt && random.below(3) == 0 {
                    corruption::corrupt(&mut random, &mut bytes);
                }
                checked.execute(*session, &bytes);
                if let Command::Funds(_) = command {
                    // Without this retry, all transfers after a corrupt one would be refused for the gap.
                    checked.execute(*session, &body(command));
                }
                if random.below(50) == 0 {
                    checked.check_skip_and_deny(*session, &bytes);
                }
            }
            other => drop(checked.run_checked(|engine, events| run_step(engine, other, events))),
        }
        if random.below(40) == 0 {
            checked.reload();
            let next = &steps[index + 1..steps.len().min(index + 20)];
            check_forged_snapshots(&mut random, &checked.engine.snapshot(), next);
        }
    }
    checked.drain();
    checked.balances.fills.len()
}

fn seeds() -> std::ops::Range<u64> {
    let first = env_number("SERIATIM_FUZZ_SEED", 0);
    first..first + env_number("SERIATIM_FUZZ_SESSIONS", 24)
}

#[test]
fn any_input_gets_a_valid_response() {
    for seed in seeds() {
        fuzz(seed, false);
    }
}

#[test]
fn no_input_creates_or_overdraws_funds() {
    let trades: usize = seeds().map(|seed| fuzz(seed, true)).sum();
    println!("{trades} funded trades");
    assert!(trades >= 5 * (seeds().count() - 1), "the workload must trade");
}
