//! Tests holdings against a recomputation from all fills.

use super::{BUY, SELL};
use engine::command::{Decimal, Instrument};
use engine::limits::{PRICE_MAX_TICKS, QUANTITY_MAX_LOTS, TRADES_KEPT};
use engine::position::{COST_SCALE, CostBasis};
use engine::rows::EventRow;
use messages::{filled_codec, trade_busted_codec};
use recorder::checkpoint::SessionCheckpoint;
use recorder::holdings::Holdings;
use recorder::lineages::Lineages;

const KEPT: u64 = TRADES_KEPT as u64;
/// Tick and lot size of the ids 0 to 3, which are one instrument.
const SIZES: [[(i64, i8); 2]; 4] = [[(1, 0), (1, 0)], [(25, -2), (1, 1)], [(1, -1), (15, -1)], [(1, -9), (1, -9)]];

fn sizes(id: u32) -> [Decimal; 2] {
    SIZES[id as usize].map(|(mantissa, exponent)| Decimal { mantissa, exponent })
}

fn real(size: Decimal) -> f64 {
    size.mantissa as f64 * 10_f64.powi(size.exponent.into())
}

fn lineages() -> Lineages {
    let mut lineages = Lineages::default();
    for id in 0..4 {
        lineages.add(&Instrument { id, symbol: [0; 16], tick_size: sizes(id)[0], lot_size: sizes(id)[1] });
        lineages.link(id, id + 1);
    }
    lineages
}

fn fill(trade_id: u64, instrument: u32, side: u8, quantity: i64, price: i64) -> EventRow {
    let kind = filled_codec::SBE_TEMPLATE_ID as u8;
    EventRow { kind, orig_cl_ord_id: trade_id, instrument, side, quantity, price, ..EventRow::default() }
}

fn bust(fill: EventRow) -> EventRow {
    EventRow { kind: trade_busted_codec::SBE_TEMPLATE_ID as u8, ..fill }
}

fn resumed(gateway: Vec<u8>) -> Holdings {
    Holdings::resume(&SessionCheckpoint { gateway, ..SessionCheckpoint::default() })
}

/// Asserts the quantity, cost and realized profit.
#[track_caller]
fn assert_holds(holdings: &mut Holdings, expected: [f64; 3]) {
    let holding = holdings.totals(&lineages()).unwrap()[&0].unwrap();
    let ([tick, lot], CostBasis { lots, cost, paid }) = (holding.sizes.map(real), holding.basis);
    let cost = cost as f64 / COST_SCALE as f64;
    let found = [lots as f64 * lot, cost * tick * lot, (cost - paid as f64) * tick * lot];
    assert!((0..3).all(|at| (found[at] - expected[at]).abs() < 1e-3), "{found:?} is not {expected:?}");
}

fn recomputed(fills: impl Iterator<Item = EventRow>) -> [f64; 3] {
    let (mut held, mut average, mut profit) = (0.0_f64, 0.0, 0.0);
    for fill in fills {
        let ([tick, lot], sign) = (sizes(fill.instrument).map(real), if fill.side == BUY { 1.0 } else { -1.0 });
        let (quantity, price) = (fill.quantity as f64 * lot, fill.price as f64 * tick);
        let closed = quantity.min((-sign * held).max(0.0));
        profit += closed * sign * (average - price);
        held += sign * quantity;
        if closed < quantity {
            average += (price - average) * (quantity - closed) / held.abs();
        }
    }
    [held, held * average, profit]
}

#[test]
fn holdings_equal_a_recomputation_through_amendments_busts_restores_and_checkpoints() {
    let mut state = 1_u64;
    let mut below = |bound: u64| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) % bound
    };
    for _ in 0..20 {
        let (mut holdings, mut fills, mut trades, mut skipped) = (Holdings::default(), Vec::new(), 0, 0);
        for step in 0..300 {
            trades += 1 + below(KEPT / 8);
            skipped += if below(30) == 0 { 1 << 40 } else { 0 };
            let (quantity, price) = (1 + below(9) as i64, 1 + below(500) as i64);
            for side in [&[BUY][..], &[SELL], &[SELL, BUY]][below(3) as usize] {
                let fill = fill(trades + skipped, step / 100, *side, quantity, price);
                holdings.apply(&fill);
                fills.push((trades, fill));
            }
            holdings.settle(&lineages());
            let busted = fills[fills.len().saturating_sub(1 + below(60) as usize)].0;
            if trades - busted < KEPT {
                fills.extract_if(.., |(at, _)| *at == busted).for_each(|(_, fill)| holdings.apply(&bust(fill)));
            }
            match below(8) {
                0 => holdings = resumed(holdings.encode()),
                1..4 => assert_holds(&mut holdings, recomputed(fills.iter().map(|(_, fill)| *fill))),
                _ => {}
            }
        }
        holdings.busts.clear();
        assert!(holdings.encode().len() < 400, "old fills are settled");
    }
}

#[test]
fn the_encoding_is_stable_and_keeps_the_oldest_trade_that_can_be_busted() {
    let fills = [fill(1, 0, BUY, 2, 10), fill(2, 0, BUY, 2, 50), fill(KEPT + 1, 0, SELL, 1, 12)];
    let mut holdings = Holdings::default();
    fills.iter().for_each(|fill| holdings.apply(fill));
    holdings.settle(&lineages());
    let golden = include_bytes!("../../../tests/golden/holdings-1");
    assert_eq!(holdings.encode(), golden);
    let mut holdings = resumed(golden.to_vec());
    holdings.apply(&EventRow { order_id: 5, seq: 9, ..bust(fills[1]) });
    assert_eq!(holdings.encode()[golden.len()..], [5, 9, 100, 4]);
    assert_holds(&mut holdings, [1.0, 10.0, 2.0]);
}

#[test]
fn the_costs_of_an_earlier_release_are_continued_once_their_instruments_are_known() {
    let costs = [(0, CostBasis { lots: 20, cost: 200 * COST_SCALE, paid: 150 })].into();
    let mut holdings = Holdings::resume(&SessionCheckpoint { costs, last_evicted: 1, ..SessionCheckpoint::default() });
    holdings.apply(&fill(9, 1, SELL, 1, 48));
    holdings.settle(&Lineages::default());
    assert!(holdings.totals(&Lineages::default()).is_none());
    assert_holds(&mut holdings, [10.0, 100.0, 70.0]);
    holdings.settle(&lineages());
    holdings.apply(&bust(fill(3, 0, BUY, 4, 10)));
    assert_holds(&mut resumed(holdings.encode()), [6.0, 60.0, 70.0]);
}

#[test]
fn a_cost_that_overflows_is_unknown() {
    let mut holdings = Holdings::default();
    holdings.apply(&fill(1, 0, BUY, QUANTITY_MAX_LOTS, PRICE_MAX_TICKS));
    holdings.apply(&fill(2, 3, BUY, 1, 1));
    assert_eq!(holdings.totals(&lineages()).unwrap()[&0], None);
}
