//! The compact table of idempotency keys, and the operator's settings for it.

use crate::gateways::{GatewaySession, origin, rejected, repeated};
use crate::harness::{SECOND_NS, cancel, new_order};
use crate::snapshots::assert_snapshots_match_replay;
use engine::event::RejectReason::{Malformed, RateExceeded, TooManyKeys};
use engine::logic::{COMPACT_KEYS, KEY_LIFE_NS};
use messages::outcome_kind::OutcomeKind;
use proptest::prelude::*;
use sequencer::limits::KEY_EVICTIONS_MAX;
use sequencer::replica::Applied;
use sequencer::session::idempotency::{IdempotencyKeys, KeyLimits, KeyedOutcome};
use sequencer::session::outcome::Outcome;
use sequencer::session::tenants::QuotaHolder;
use std::collections::BTreeMap;

const VENUES_LIFE: i64 = 0;

fn order(key: u64, life_ns: i64) -> Vec<u8> {
    [new_order(key), origin(None, u128::from(key).to_le_bytes(), life_ns)].concat()
}

fn limits(keys_max: u32, life_s: i64) -> KeyLimits {
    KeyLimits { keys_max, default_life_ns: life_s * SECOND_NS }
}

fn table(limits: KeyLimits) -> IdempotencyKeys {
    let mut keys = IdempotencyKeys::default();
    keys.set_limits(limits);
    keys
}

/// An outcome whose numbers span their whole range.
fn outcome(seq: u64, time_ns: i64, bits: u64) -> Outcome {
    let (order_id, cl_ord_id, crc, events) = (bits >> (bits % 64), bits, bits as u32, (bits >> 32) as u32);
    let reason = bits.is_multiple_of(3).then_some(RateExceeded);
    let kind = if reason.is_some() { OutcomeKind::Rejected } else { OutcomeKind::Accepted };
    Outcome { seq, time_ns, order_id, cl_ord_id, crc, events, kind, reason }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]
    #[test]
    fn a_key_has_its_whole_outcome_for_exactly_its_life(
        steps in prop::collection::vec(
            (1..3u32, 0..400u128, prop_oneof![8 => Just(700), 1 => 1..900i64, 1 => Just(i64::MAX)], any::<u64>()),
            1..1_500,
        ),
    ) {
        let (mut keys, mut model, mut now_ns) = (table(KeyLimits::DEFAULT), BTreeMap::new(), 0);
        for (seq, (session, key, life_ns, bits)) in (1..).zip(steps) {
            now_ns += if bits % 500 == 0 { 800 } else { (bits % 3) as i64 };
            keys.evict_due(now_ns);
            model.retain(|_, entry: &mut KeyedOutcome| entry.ends_ns > now_ns);
            prop_assert!(keys.is_eviction_due(now_ns) || keys.count() as usize == model.len());
            let key = (session, key.to_le_bytes());
            prop_assert_eq!(keys.find(&key, now_ns), model.get(&key).map(|entry| entry.outcome));
            model.entry(key).or_insert_with(|| {
                let (holder, ends_ns) = (QuotaHolder::default(), now_ns.saturating_add(life_ns));
                let entry = KeyedOutcome { holder, ends_ns, outcome: outcome(seq, now_ns, bits) };
                keys.insert(key, entry);
                entry
            });
        }
        keys.forget(1);
        while keys.is_eviction_due(now_ns) {
            keys.evict_due(now_ns);
        }
        model.retain(|(session, _), _| *session != 1);
        prop_assert_eq!(keys.count() as usize, model.len());
        prop_assert!(model.iter().all(|(key, entry)| keys.find(key, now_ns) == Some(entry.outcome)));
    }
}

#[test]
fn a_tenant_of_a_user_gets_a_third_of_the_keys_and_its_share_is_reported() {
    let (mut keys, mut seq) = (table(limits(6_400, 1)), 0);
    let holder = QuotaHolder { user: [b'u'; 16], tenant: Some([b't'; 16]) };
    while keys.has_capacity(holder, 0) {
        seq += 1;
        keys.insert(
            (1, u128::from(seq).to_le_bytes()),
            KeyedOutcome { holder, ends_ns: 5, outcome: outcome(seq, 0, 1) },
        );
    }
    assert_eq!(keys.table_usage().map(|usage| (usage.entries, usage.capacity)), [(2_100, 6_400), (4_200, 4_200)]);
    keys.evict_due(5);
    assert_eq!(keys.count(), 2_100 - KEY_EVICTIONS_MAX as u32);
    while keys.is_eviction_due(5) {
        keys.evict_due(5);
    }
    assert_eq!(keys.table_usage().map(|usage| usage.entries), [0, 0]);
}

#[test]
fn a_key_without_a_life_has_the_venues_and_any_other_has_its_own() {
    let mut gateway = GatewaySession::new(COMPACT_KEYS).restarted(COMPACT_KEYS, limits(64, 5));
    let orders = [order(1, 2 * SECOND_NS), order(2, VENUES_LIFE), order(3, KEY_LIFE_NS)];
    orders.iter().for_each(|order| _ = gateway.send(order));
    let mut counts = Vec::new();
    for _ in 0..6 {
        gateway.run_for(SECOND_NS);
        counts.push(gateway.node.sequencer.replica().keys().count());
    }
    assert_eq!(counts, [3, 2, 2, 2, 1, 1]);
    assert_eq!(orders.map(|order| repeated(&gateway.send(&order)).is_some()), [false, false, true]);
    assert_eq!(rejected(&gateway.send(&order(4, -1))), Some((4, Malformed)));
    assert_snapshots_match_replay(&gateway.node.log);
}

#[test]
fn neither_a_full_table_nor_lower_settings_nor_an_upgrade_forget_a_key() {
    let mut gateway = GatewaySession::new(COMPACT_KEYS - 1).restarted(COMPACT_KEYS - 1, limits(64, 1));
    assert_eq!(rejected(&gateway.send(&order(1, VENUES_LIFE))), Some((1, Malformed)));
    (1..=65).for_each(|key| assert_eq!(rejected(&gateway.send(&order(key, 20 * SECOND_NS))), None));
    let mut gateway = gateway.restarted(COMPACT_KEYS, limits(70, 20));
    (66..=70).for_each(|key| assert_eq!(rejected(&gateway.send(&order(key, VENUES_LIFE))), None));
    assert_eq!(rejected(&gateway.send(&order(71, VENUES_LIFE))), Some((71, TooManyKeys)));
    let mut gateway = gateway.restarted(COMPACT_KEYS, limits(64, 1));
    gateway.run_for(10 * SECOND_NS);
    for key in [1, 65, 66, 70] {
        let (_, outcome) = repeated(&gateway.send(&order(key, VENUES_LIFE))).expect("a repeat");
        assert_eq!((outcome.order_id, outcome.cl_ord_id), (key, key));
    }
    gateway.run_for(11 * SECOND_NS);
    assert_eq!(gateway.send(&order(71, VENUES_LIFE)).0, Applied::Command);
    assert_eq!(gateway.node.sequencer.replica().keys().count(), 1);
    assert_snapshots_match_replay(&gateway.node.log);
}

#[test]
fn a_key_takes_under_forty_bytes_of_a_snapshot_and_none_after_its_life() {
    const KEYS: u64 = 1_000;
    let mut gateway = GatewaySession::new(COMPACT_KEYS);
    // The session acknowledges nothing, so each command leaves an outcome with or without a key.
    let mut growth = |life_ns: Option<i64>, wait_ns| {
        let before = gateway.node.sequencer.replica().save(&[1; 16]).len();
        for key in 1..=KEYS {
            let origin = life_ns.map(|life_ns| origin(None, u128::from(key).to_le_bytes(), life_ns));
            gateway.send(&[cancel(key.wrapping_mul(0x9e37_79b9_7f4a_7c15)), origin.unwrap_or_default()].concat());
        }
        gateway.run_for(wait_ns);
        gateway.node.sequencer.replica().save(&[1; 16]).len() - before
    };
    let without_keys = growth(None, 0);
    assert_eq!(growth(Some(SECOND_NS), 5 * SECOND_NS), without_keys);
    let per_key = (growth(Some(VENUES_LIFE), 0) - without_keys) / KEYS as usize;
    assert!((20..40).contains(&per_key), "{per_key}");
}
