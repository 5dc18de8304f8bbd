//! A gateway that joins the feed at any point continues the publisher's bars.

use engine::RecentTrade;
use marketdata::bars::{Bar, INTERVALS_S};
use marketdata::{HistorySnapshot, Packetizer, PriceHistory};
use proptest::prelude::*;
use web::market::bars::BarCache;
use web::market::trades::Trade;

const SECOND_NS: i64 = 1_000_000_000;

/// Generates trades and busts with the message numbers from 1.
fn trades() -> impl Strategy<Value = Vec<Trade>> {
    let pause_ns = prop::sample::select(vec![0, SECOND_NS / 3, 90 * SECOND_NS, 20_000 * SECOND_NS]);
    let sample = (pause_ns, 1i64..20, 1i64..9, prop::option::weighted(0.2, 1u64..8));
    prop::collection::vec(sample, 60).prop_map(|samples| {
        let mut time_ns = 0;
        let trade = |(number, (pause_ns, price, quantity, busted_ago)): (u64, (i64, i64, i64, Option<u64>))| {
            time_ns += pause_ns;
            let id = number.saturating_sub(busted_ago.unwrap_or(0));
            Trade { number, id, price, quantity, time_ns, side: 1, is_busted: busted_ago.is_some() }
        };
        (1..).zip(samples).map(trade).collect()
    })
}

/// Returns the publisher's history after these trades.
fn published(trades: &[Trade]) -> HistorySnapshot {
    let mut history = PriceHistory::default();
    for &Trade { id, price, quantity, time_ns, is_busted, .. } in trades {
        if is_busted {
            history.bust(0, id);
        } else {
            history.add(0, time_ns, RecentTrade { id, price, quantity, instrument: 1, is_busted });
        }
    }
    let saved = HistorySnapshot::save(&history, &Packetizer::resumed(7, trades.len() as u64 + 1, 1));
    HistorySnapshot::load(&saved).expect("a saved history loads")
}

fn bars(history: &PriceHistory, interval_s: i64, after: u64) -> Vec<Bar> {
    history.bars(1, interval_s, after).map(|bar| Bar { number: 0, ..*bar }).collect()
}

proptest! {
    #[test]
    fn a_history_is_continued_unless_it_is_older_than_the_books(
        trades in trades(), joined in 0usize..30, taken in 1usize..60, delay in 0usize..30, after in 1usize..60
    ) {
        // The gateway joins after `joined` trades. After `delay` more, it gets a history of the first `taken` trades.
        let mut cache = BarCache::default();
        cache.load(published(&[]));
        cache.invalidate(joined as u64 + 1);
        trades[joined..joined + delay].iter().for_each(|trade| cache.add(1, *trade));
        cache.load(published(&trades[..taken]));
        prop_assert_eq!(cache.needs_history(), taken < joined);
        prop_assert_eq!(cache.history((joined + delay) as u64 + 1).is_some(), (joined..=joined + delay).contains(&taken));
        trades[joined + delay..].iter().for_each(|trade| cache.add(1, *trade));
        let Some(history) = cache.history(61) else { return Ok(()) };
        for interval_s in INTERVALS_S {
            let expected = bars(&published(&trades).history, interval_s, 0);
            prop_assert_eq!(&bars(history, interval_s, 0), &expected);
            // A client replaces its bars from the first one that it is sent.
            let mut polled = bars(&published(&trades[..after]).history, interval_s, 0);
            let changed = bars(history, interval_s, after as u64);
            polled.retain(|bar| changed.first().is_none_or(|first| bar.time_s < first.time_s));
            prop_assert_eq!([polled, changed].concat(), expected);
        }
    }
}
