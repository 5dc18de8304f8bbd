//! Market data through busts, amendments, renames and new listings.

use crate::harness::{Client, MarketFixture, SECOND_NS};
use engine::command::{AmendInstrument, BustTrade, Command, Decimal, Instrument, Side};
use fix::trading::execution::Version;

/// Returns a venue on which 2 OAK have traded at 50.01 and 3 at 90, and a client.
fn traded() -> (MarketFixture, Client) {
    let mut fixture = MarketFixture::new();
    for (quantity, price) in [(2, 5_001), (3, 9_000)] {
        fixture.order(Side::Buy, quantity, price);
        fixture.order(Side::Sell, quantity, price);
    }
    fixture.publish();
    let client = Client::new(Version::Fix44, &mut fixture);
    (fixture, client)
}

fn amend(fixture: &mut MarketFixture, instrument: u32, name: &[u8]) {
    let (mut symbol, size) = ([0; 16], Decimal { mantissa: 10, exponent: 0 });
    symbol[..name.len()].copy_from_slice(name);
    let successor = Instrument { id: instrument + 1, symbol, tick_size: size, lot_size: size };
    fixture.execute(&Command::AmendInstrument(AmendInstrument { instrument, successor }));
}

#[test]
fn a_bust_corrects_the_last_price_of_a_snapshot() {
    for update_type in [0, 1] {
        let (mut fixture, mut client) = traded();
        client.send(&mut fixture, &format!("35=V 262=a 263=1 264=0 265={update_type} 267=1 269=2 146=1 55=OAK"));
        assert_eq!(client.settle(&mut fixture), ["35=W|55=OAK|262=a|268=1|269=2|270=90"]);
        fixture.execute(&Command::BustTrade(BustTrade { trade_id: 2 }));
        assert_eq!(client.settle(&mut fixture).pop().as_deref(), Some("35=W|55=OAK|262=a|268=1|269=2|270=50.01"));
    }
}

#[test]
fn statistics_stay_with_an_instrument_and_not_with_its_symbol() {
    let (mut fixture, mut client) = traded();
    let request = |symbol| format!("35=V 262={symbol} 263=1 264=0 265=0 267=2 269=7 269=B 146=1 55={symbol}");
    let day = |symbol, high, volume| format!("35=W|55={symbol}|262={symbol}|268=2|269=7|270={high}|269=B|271={volume}");
    client.send(&mut fixture, &request("OAK"));
    client.settle(&mut fixture);
    amend(&mut fixture, 1, b"OAK");
    assert_eq!(client.settle(&mut fixture), [day("OAK", "90", 5)]);
    amend(&mut fixture, 2, b"OAKS");
    fixture.define(9, b"OAK");
    client.send(&mut fixture, &request("OAKS"));
    assert_eq!(client.settle(&mut fixture), [day("OAKS", "90", 5)]);
    fixture.execute(&Command::BustTrade(BustTrade { trade_id: 2 }));
    assert_eq!(client.settle(&mut fixture), [day("OAK", "50.01", 2), day("OAKS", "50.01", 2)]);
}

#[test]
fn unknown_symbols_do_not_stall_a_session() {
    let (mut fixture, mut client) = traded();
    for id in 0..20 {
        client.send(&mut fixture, &format!("35=V 262={id} 263=0 264=0 267=1 269=0 146=1 55=FIR{id}"));
    }
    fixture.wait(SECOND_NS / 10);
    assert_eq!(client.cycle(&mut fixture, usize::MAX).len(), 20);
    client.send(&mut fixture, "35=e 324=a 263=0 55=YEW");
    assert_eq!(client.cycle(&mut fixture, usize::MAX).len(), 1);
}
