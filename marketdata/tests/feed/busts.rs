//! A trade bust corrects the statistics and bars, although only the aggregates of older trades are kept.

use crate::channel::Channel;
use crate::venue::PublishingEngine;
use engine::RecentTrade;
use engine::command::{BustTrade, Command, SetPhase, TradingPhase};
use engine::event::Event;
use engine::limits::TRADES_KEPT;
use marketdata::limits::{ALL_BARS_KEPT, BARS_KEPT};
use marketdata::{Builder, PriceHistory, Statistics};

const SECOND_NS: i64 = 1_000_000_000;

fn bust(venue: &mut PublishingEngine, trade_id: u64) {
    venue.execute(1, &Command::BustTrade(BustTrade { trade_id }));
    assert!(matches!(venue.events(), [Event::TradeBusted(_), ..]), "{:?}", venue.events());
}

fn begin_day(venue: &mut PublishingEngine, instrument: u32) {
    for phase in [TradingPhase::Closed, TradingPhase::Continuous] {
        venue.execute(1, &Command::SetPhase(SetPhase { instrument: Some(instrument), phase }));
    }
}

fn statistics(venue: &PublishingEngine, instrument: u32) -> Statistics {
    venue.builder.book().listing(instrument).expect("it is listed").statistics
}

#[test]
fn prices_match_the_ledger_beyond_the_bustable_trades_and_across_skipped_ids() {
    let (mut venue, mut rng) = (PublishingEngine::listed(), Channel::new(7, 0).rng);
    let mut ids = vec![venue.trade(1_800_000_000 * SECOND_NS, 2, 77, 1)];
    while ids.len() < TRADES_KEPT + 3_000 {
        // The first trades share a second, so that bars of every length are partly settled.
        let after_ns = if ids.len() < 2_000 { 0 } else { rng.below(4) as i64 * SECOND_NS };
        ids.push(venue.trade(after_ns, rng.below(2) as u32, 1 + rng.below(1_000_000) as i64, 1 + rng.below(9) as i64));
        match ids.len() {
            500 => begin_day(&mut venue, 0),
            20_000 => assert!(venue.engine.skip_ids(1 << 50)),
            30_000 => begin_day(&mut venue, 1),
            count if count > TRADES_KEPT && count % 600 == 0 => {
                bust(&mut venue, ids[count - TRADES_KEPT]);
                bust(&mut venue, ids[count - 1]);
                venue.seq = venue.seq.next_multiple_of(5); // makes the publisher restart
                venue.end_block();
                venue.check_prices();
            }
            _ => {}
        }
    }
    let last = venue.trade(0, 2, 99, 1);
    bust(&mut venue, last);
    venue.check_prices();
    let recent: Vec<_> = venue.engine.recent_trades().iter().map(|trade| trade.id).collect();
    assert_eq!(recent, [&ids[3_001..], &[last]].concat());
}

#[test]
fn below_logic_version_7_a_bust_leaves_daily_prices_unchanged() {
    let mut venue = PublishingEngine::listed();
    venue.builder.set_logic_version(6);
    let id = venue.trade(0, 0, 100, 3);
    bust(&mut venue, id);
    let price = Some(100);
    assert_eq!(
        statistics(&venue, 0),
        Statistics { open: price, high: price, low: price, last: price, volume: 0, trades: 0 }
    );
}

#[test]
fn busting_a_trade_that_predates_the_builder_corrects_only_the_last_price() {
    let mut venue = PublishingEngine::listed();
    let [_, second, third] = [100, 101, 102].map(|price| venue.trade(0, 0, price, 3));
    bust(&mut venue, third);
    venue.builder = Builder::from_engine(&venue.engine, venue.seq, venue.now_ns).expect("the engine is consistent");
    assert_eq!(statistics(&venue, 0), Statistics { last: Some(101), ..Statistics::default() });
    bust(&mut venue, second);
    assert_eq!(statistics(&venue, 0), Statistics { last: Some(100), ..Statistics::default() });
}

#[test]
fn more_instruments_get_fewer_bars_each() {
    let (mut history, instruments) = (PriceHistory::default(), 2 * ALL_BARS_KEPT / BARS_KEPT);
    let trade = |id, instrument| RecentTrade { id, price: 1, quantity: 1, instrument, is_busted: false };
    for id in 1..1_000 {
        history.add(id, id as i64 * SECOND_NS, trade(id, 0));
    }
    assert_eq!(history.bars(0, 1, 0).count(), BARS_KEPT);
    for (id, instrument) in (1_000..).zip(1..instruments as u32) {
        history.add(id, 1_000 * SECOND_NS, trade(id, instrument));
    }
    assert_eq!(history.bars(0, 1, 0).count(), BARS_KEPT / 2);
}
