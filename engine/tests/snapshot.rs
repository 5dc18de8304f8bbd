//! Black-box tests of snapshots: a loaded engine behaves like the original, the bytes are canonical, and defects are
//! located.

mod common;

use common::{HEADER_BYTES, Step, run_step, seal, section, sections, steps};
use engine::Engine;
use engine::command::*;
use engine::event::Event;
use engine::snapshot::{FORMAT_VERSION, SnapshotError, SnapshotFault};
use proptest::prelude::*;

/// Runs `steps` and returns the events, the outcome hash and the next due time.
fn run_steps(engine: &mut Engine, steps: &[Step]) -> (Vec<Event>, u64, Option<i64>) {
    let mut events = Vec::new();
    steps.iter().for_each(|step| run_step(engine, step, &mut events));
    (events, engine.outcome_hash(), engine.next_due())
}

fn load(bytes: &[u8]) -> Engine {
    Engine::load(bytes).unwrap_or_else(|error| panic!("a saved snapshot must load: {error}"))
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    #[test]
    fn a_loaded_engine_behaves_like_the_original(seed: u64, count in 0usize..900, split: prop::sample::Index) {
        let steps = steps(seed, count);
        let (before, after) = steps.split_at(split.index(steps.len() + 1));
        let mut original = Engine::new();
        run_steps(&mut original, before);
        let bytes = original.snapshot();
        let mut loaded = load(&bytes);
        prop_assert!(loaded.snapshot() == bytes, "a loaded engine saves the same bytes");
        prop_assert_eq!(run_steps(&mut loaded, after), run_steps(&mut original, after));
        // By now the two engines use different order slots and book numbers.
        prop_assert!(loaded.snapshot() == original.snapshot());
    }

    #[test]
    fn repeated_reloads_preserve_the_state(seed: u64, count in 0usize..500, interval in 1usize..60) {
        let steps = steps(seed, count);
        let (mut original, mut loaded) = (Engine::new(), Engine::new());
        for chunk in steps.chunks(interval) {
            prop_assert_eq!(run_steps(&mut loaded, chunk), run_steps(&mut original, chunk));
            loaded = load(&loaded.snapshot());
        }
        prop_assert!(loaded.snapshot() == original.snapshot());
    }

    #[test]
    fn bit_flips_and_truncation_are_detected(seed: u64, position: prop::sample::Index, bit in 0u8..8) {
        let mut engine = Engine::new();
        run_steps(&mut engine, &steps(seed, 120));
        let mut bytes = engine.snapshot();
        let position = position.index(bytes.len());
        bytes[position] ^= 1 << bit;
        prop_assert!(Engine::load(&bytes).is_err());
        prop_assert!(Engine::load(&bytes[..position]).is_err());
    }

    /// Even with forged checksums, a load fails or gives a valid engine that saves the same bytes and keeps running.
    #[test]
    fn only_canonical_snapshots_load(
        seed: u64,
        count in 0usize..400,
        changes in prop::collection::vec((any::<prop::sample::Index>(), prop::sample::select(vec![0u8, 1, 2, 255])), 1..4),
    ) {
        let mut engine = Engine::new();
        let steps = steps(seed, count);
        run_steps(&mut engine, &steps);
        let mut bytes = engine.snapshot();
        let offsets: Vec<usize> = sections(&bytes).into_iter().flatten().collect();
        for (position, value) in changes {
            bytes[offsets[position.index(offsets.len())]] = value;
        }
        seal(&mut bytes);
        if let Ok(mut loaded) = Engine::load(&bytes) {
            prop_assert!(loaded.snapshot() == bytes);
            run_steps(&mut loaded, &steps[steps.len().saturating_sub(40)..]);
        }
    }

    #[test]
    fn an_arbitrary_section_is_rejected_or_round_trips(
        index in any::<prop::sample::Index>(),
        payload in prop::collection::vec(any::<u8>(), 0..200),
    ) {
        let mut bytes = Engine::new().snapshot();
        let section = index.get(&sections(&bytes)).clone();
        bytes[section.start - 8..section.start].copy_from_slice(&(payload.len() as u64).to_le_bytes());
        bytes.splice(section, payload);
        let length = bytes.len() as u64;
        bytes[16..24].copy_from_slice(&length.to_le_bytes());
        seal(&mut bytes);
        if let Ok(loaded) = Engine::load(&bytes) {
            prop_assert!(loaded.snapshot() == bytes);
        }
    }
}

fn load_error(bytes: &[u8]) -> SnapshotError {
    Engine::load(bytes).expect_err("the load must fail")
}

#[test]
fn an_error_names_the_section_and_the_byte() {
    let mut engine = Engine::new();
    run_steps(&mut engine, &steps(1, 200));
    let valid = engine.snapshot();
    let venue = sections(&valid)[0].start;
    let with_byte = |position: usize, value: u8| {
        let mut bytes = valid.clone();
        bytes[position] = value;
        bytes
    };
    assert_eq!(load_error(b"").fault, SnapshotFault::Magic([0; 8]));
    assert_eq!(load_error(&with_byte(0, b'x')).fault, SnapshotFault::Magic(*b"xRTMENGN"));
    assert_eq!(load_error(&with_byte(8, 9)).fault, SnapshotFault::Version(9));
    assert_ne!(FORMAT_VERSION, 9);
    assert_eq!(
        load_error(&valid[..valid.len() - 1]),
        SnapshotError { section: [0; 4], offset: 16, fault: SnapshotFault::Length }
    );
    assert_eq!(
        load_error(&with_byte(venue, 99)),
        SnapshotError { section: *b"VENU", offset: 28, fault: SnapshotFault::Checksum }
    );
    assert_eq!(load_error(&with_byte(HEADER_BYTES, b'X')).fault, SnapshotFault::Section);
    let mut unknown_version = with_byte(venue, 99);
    seal(&mut unknown_version);
    let actual = load_error(&unknown_version);
    assert_eq!((actual.section, actual.offset), (*b"VENU", venue));
    assert_eq!(actual.to_string(), "at byte 40 of the snapshot, section \"VENU\": unsupported logic version");
}

/// Returns an engine in which session 1 has an open rate window and an unfinished mass cancel.
fn busy_engine() -> Engine {
    let mut engine = Engine::new();
    let mut events = Vec::new();
    run_step(&mut engine, &steps(0, 0)[1], &mut events); // defines instrument 1
    let limits = SetLimits {
        scope: RiskScope::Session,
        id: 1,
        order_quantity_max: Optional::NONE,
        order_value_max: Optional::NONE,
        position_max: Optional::NONE,
        rate_interval_ns: 1_000_000_000,
        messages_max: Some(1_000),
        open_orders_max: None,
        cancel_on: CancelOn(0),
    };
    engine.set_time(5);
    engine.apply(9, &Command::SetLimits(limits), &mut events);
    for cl_ord_id in 1..=300 {
        engine.apply(1, &order(cl_ord_id, Side::Buy), &mut events);
    }
    let entry = SchedulePhase { instrument: 1, time_ns: 9, interval_ns: 0, phase: TradingPhase::Halt };
    engine.apply(9, &Command::SchedulePhase(entry), &mut events);
    let all = MassCancel { instrument: None, side: OptionalSide::Both, account: None };
    engine.apply(1, &Command::MassCancel(all), &mut events);
    engine
}

/// Returns the fault from loading a snapshot with `value` written at offset `position` of the named section.
fn forged_fault(engine: &Engine, name: &[u8; 4], position: usize, value: &[u8]) -> SnapshotFault {
    let mut bytes = engine.snapshot();
    let index = section(&bytes, name).start + position;
    bytes[index..index + value.len()].copy_from_slice(value);
    seal(&mut bytes);
    load_error(&bytes).fault
}

#[test]
fn impossible_values_are_rejected() {
    let engine = busy_engine();
    // The sums are byte offsets of fields within their sections.
    let grace = 5 + 3 * 8 + 8 + 4 + 5 + 3;
    let window = grace + 2 * 8;
    let invalid = |message| SnapshotFault::Value(message);
    let fault = forged_fault(&engine, b"RISK", grace, &9i64.to_le_bytes());
    assert_eq!(fault, invalid("invalid grace period"));
    let fault = forged_fault(&engine, b"RISK", grace + 8, &9i64.to_le_bytes());
    assert_eq!(fault, invalid("invalid end of grace period"));
    for start_ns in [i64::MIN, -1, 6] {
        let fault = forged_fault(&engine, b"RISK", window, &start_ns.to_le_bytes());
        assert_eq!(fault, invalid("invalid rate window"));
    }
    let affected = 1 + 4 + 5 + 1 + 5 + 8;
    let fault = forged_fault(&engine, b"TASK", affected, &u32::MAX.to_le_bytes());
    assert_eq!(fault, invalid("mass cancel count out of range"));
    let phase = 4 + 4 + 16 + 2 * 9;
    assert_eq!(forged_fault(&engine, b"INST", phase + 1, &[2]), invalid("invalid boolean"));
    let scheduled = phase + 2 + 8 + 8 * 8 + 1;
    assert_eq!(forged_fault(&engine, b"INST", scheduled, &0i64.to_le_bytes()), invalid("invalid schedule time"));
}

#[test]
fn the_maximum_expire_time_survives_a_reload() {
    let mut engine = Engine::new();
    let mut events = Vec::new();
    run_step(&mut engine, &steps(0, 0)[1], &mut events);
    let Command::New(plain) = order(1, Side::Buy) else { unreachable!() };
    let dated = NewOrder { time_in_force: TimeInForce::GoodTillDate, ..plain };
    let attributes = Attributes { expire_time_ns: Some(i64::MAX).into(), ..Attributes::NONE };
    engine.apply(1, &Command::NewExtended(ExtendedOrder { order: dated, attributes }), &mut events);
    let mut loaded = load(&engine.snapshot());
    assert_eq!(loaded.next_due(), Some(i64::MAX));
    assert_eq!(run_steps(&mut loaded, &[Step::Tick(i64::MAX)]), run_steps(&mut engine, &[Step::Tick(i64::MAX)]));
    assert_eq!(loaded.live_orders(), 0);
}

#[test]
fn a_crossed_book_in_continuous_trading_is_rejected() {
    let mut engine = Engine::new();
    let mut events = Vec::new();
    run_step(&mut engine, &steps(0, 0)[1], &mut events);
    let auction = SetPhase { instrument: Some(1), phase: TradingPhase::OpeningAuction };
    engine.apply(9, &Command::SetPhase(auction), &mut events);
    for side in [Side::Buy, Side::Sell] {
        engine.apply(1, &order(u64::from(side as u8), side), &mut events);
    }
    assert!(load(&engine.snapshot()).indicative(1).is_some());
    let phase = 4 + 4 + 16 + 2 * 9;
    let fault = forged_fault(&engine, b"INST", phase, &[TradingPhase::Continuous as u8]);
    assert_eq!(fault, SnapshotFault::Value("a crossed book in continuous trading"));
}

fn order(cl_ord_id: u64, side: Side) -> Command {
    let (price, ord_type, time_in_force) = (Some(100), OrdType::Limit, TimeInForce::GoodTillCancel);
    Command::New(NewOrder { cl_ord_id, price, quantity: 1, instrument: 1, account: 0, side, ord_type, time_in_force })
}

#[test]
fn the_same_trades_can_be_busted_after_a_reload() {
    let mut engine = Engine::new();
    let mut events = Vec::new();
    run_step(&mut engine, &steps(0, 0)[1], &mut events);
    let trades = engine::limits::TRADES_KEPT as u64 + 777;
    for id in 1..=trades {
        engine.apply(1, &order(id, Side::Buy), &mut events);
        engine.apply(2, &order(id, Side::Sell), &mut events);
        events.clear();
    }
    let mut loaded = load(&engine.snapshot());
    for trade_id in [777, 778, 779, trades, trades + 1] {
        let bust = Command::BustTrade(BustTrade { trade_id });
        let (mut expected, mut actual) = (Vec::new(), Vec::new());
        engine.apply(9, &bust, &mut expected);
        loaded.apply(9, &bust, &mut actual);
        assert_eq!(actual, expected);
    }
    assert!(loaded.snapshot() == engine.snapshot());
}

#[test]
fn the_snapshot_of_an_empty_engine_round_trips() {
    let bytes = Engine::new().snapshot();
    assert!(load(&bytes).snapshot() == bytes);
    assert!(Engine::with_orders_max(7).snapshot() != bytes, "the order capacity is part of the state");
}

#[test]
fn the_random_steps_fill_every_section() {
    let mut filled = [0; 10];
    for seed in 0..60 {
        let steps = steps(seed, 400);
        let mut engine = Engine::new();
        for chunk in steps.chunks(20) {
            run_steps(&mut engine, chunk);
            for (count, section) in filled.iter_mut().zip(sections(&engine.snapshot())) {
                *count += usize::from(!section.is_empty());
            }
        }
    }
    assert!(filled.iter().all(|&count| count > 20), "{filled:?}");
}
