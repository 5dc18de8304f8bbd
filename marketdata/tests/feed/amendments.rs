//! Every receiver knows the ids of an amended instrument, whose statistics and bars cover all of them.

use crate::channel::Channel;
use crate::venue::{FEED, PublishingEngine, check_listings, definition};
use engine::command::{AmendInstrument, BustTrade, Command, Decimal, Instrument, SetPhase, TradingPhase};
use marketdata::packet::Packet;
use marketdata::summary::{self, Amount, DaySummary, Ohlcv};
use marketdata::{Builder, HistorySnapshot, Packetizer, Receiver, decode};

const SECOND_NS: i64 = 1_000_000_000;
const SIZES: [(i64, i8); 4] = [(1, -2), (5, -3), (25, -2), (3, 0)];

/// A trade that was not busted. Price and quantity are in thousandths.
struct Trade {
    id: u64,
    day: u32,
    minute_s: i64,
    price: i64,
    quantity: i64,
}

fn thousandths(count: i64, size: Decimal) -> i64 {
    count * size.mantissa * 10_i64.pow((size.exponent + 3) as u32)
}

fn actual(values: &Ohlcv) -> [Option<i64>; 5] {
    [values.open, values.high, values.low, values.close, Some(values.volume)]
        .map(|amount| amount.map(|Amount { count, size }| thousandths(count, size)))
}

fn expected(trades: &[Trade]) -> [Option<i64>; 5] {
    let prices = || trades.iter().map(|trade| trade.price);
    let volume = trades.iter().map(|trade| trade.quantity).sum();
    [prices().next(), prices().max(), prices().min(), prices().next_back(), Some(volume)]
}

/// Gives a receiver the snapshots, with each successor before its predecessor.
fn with_snapshots(venue: &PublishingEngine, mut receiver: Receiver) -> Receiver {
    receiver.receive(0, &venue.heartbeat());
    for listing in venue.builder.book().listings().iter().rev() {
        venue.snapshot(listing.instrument).iter().for_each(|piece| receiver.receive(0, piece));
    }
    assert!(receiver.is_all_current());
    receiver
}

fn check(venue: &PublishingEngine, receiver: &Receiver, trades: &[Trade], day: u32) {
    check_listings(venue, receiver);
    let (book, today) = (receiver.book(), &trades[trades.partition_point(|trade| trade.day < day)..]);
    let listing = book.with_successors(0).last().expect("it is listed");
    let (statistics, [open, high, low, _, volume]) = (DaySummary::of(listing, book), expected(today));
    assert_eq!(actual(&statistics.values), [open, high, low, trades.last().map(|trade| trade.price), volume]);
    assert_eq!(statistics.trades, today.len() as u64);
    let saved = HistorySnapshot::save(venue.builder.history(), &venue.packets);
    let history = HistorySnapshot::load(&saved).expect("a saved history loads").history;
    let mut bars = summary::bars(&history, book, listing.instrument, 60, 0);
    bars.retain(|(_, values)| values.open.is_some());
    let minutes = trades.chunk_by(|left, right| left.minute_s == right.minute_s);
    assert_eq!(
        Vec::from_iter(bars.iter().map(|(time_s, values)| (*time_s, actual(values)))),
        Vec::from_iter(minutes.map(|trades| (trades[0].minute_s, expected(trades))))
    );
}

#[test]
fn statistics_and_bars_match_the_valid_trades_through_amendments_days_and_restarts() {
    for seed in 1..6 {
        let (mut venue, mut live, mut rng) =
            (PublishingEngine::listed(), Receiver::default(), Channel::new(seed, 0).rng);
        let (mut terms, mut trades, mut day, mut is_open) = (definition(0), Vec::<Trade>::new(), 0, true);
        for id in 10..90 {
            match rng.below(12) {
                0 | 1 => {
                    let sizes = [(); 2].map(|()| SIZES[rng.below(4) as usize]);
                    let [tick_size, lot_size] = sizes.map(|(mantissa, exponent)| Decimal { mantissa, exponent });
                    let successor = Instrument { tick_size, lot_size, ..definition(id) };
                    venue.execute(1, &Command::AmendInstrument(AmendInstrument { instrument: terms.id, successor }));
                    terms = successor;
                }
                2 | 3 if !trades.is_empty() => {
                    let index = trades.len().saturating_sub(1 + rng.below(6) as usize);
                    venue.execute(1, &Command::BustTrade(BustTrade { trade_id: trades.remove(index).id }));
                }
                choice if choice == 4 || !is_open => {
                    is_open = !is_open;
                    day += u32::from(is_open);
                    let phase = if is_open { TradingPhase::Continuous } else { TradingPhase::Closed };
                    venue.execute(1, &Command::SetPhase(SetPhase { instrument: Some(terms.id), phase }));
                }
                _ => {
                    let (ticks, lots) = (1 + rng.below(500) as i64, 1 + rng.below(9) as i64);
                    let id = venue.trade(rng.below(30) as i64 * SECOND_NS, terms.id, ticks, lots);
                    let (price, quantity) = (thousandths(ticks, terms.tick_size), thousandths(lots, terms.lot_size));
                    trades.push(Trade { id, day, minute_s: venue.now_ns / SECOND_NS / 60 * 60, price, quantity });
                }
            }
            venue.end_block().iter().for_each(|packet| live.receive(0, packet));
            check(&venue, &live, &trades, day);
            check(&venue, &with_snapshots(&venue, Receiver::default()), &trades, day);
        }
        let builder = Builder::from_engine(&venue.engine, venue.seq, venue.now_ns).expect("the engine is consistent");
        assert_eq!(builder.book().with_successors(0).last().map(|listing| listing.instrument), Some(terms.id));
    }
}

#[test]
fn a_receiver_that_joins_in_the_middle_of_an_amendment_learns_the_predecessor() {
    let mut venue = PublishingEngine::listed();
    venue.end_block();
    venue.execute(1, &Command::AmendInstrument(AmendInstrument { instrument: 0, successor: definition(9) }));
    let bytes = venue.end_block().remove(0);
    let packet = Packet::read(&bytes).expect("a packet");
    let mut packets = Packetizer::resumed(FEED, packet.first_number + 1, packet.instruments);
    let mut rest = &packet.body[decode(packet.body).expect("the retirement").2..];
    while let Some((position, message, length)) = decode(rest) {
        packets.push(&position, &message);
        rest = &rest[length..];
    }
    let mut receiver = Receiver::default();
    receiver.receive(0, packets.close().bytes());
    assert_eq!(with_snapshots(&venue, receiver).book().with_successors(0).count(), 2);
}
