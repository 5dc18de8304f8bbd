//! Prints the best prices and the trades of one instrument from the market data feed, until a number of trades.
//!
//! Run it beside `seriatim up`: cargo run --package seriatim-rust --example book -- SYMBOL TRADES

use seriatim_client::Side;
use seriatim_client::marketdata::{Receiver, ReceiverConfig, Update, UpdateKind};
use std::error::Error;
use std::time::Duration;

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [symbol, trades] = &arguments[..] else { return Err("usage: book SYMBOL TRADES".into()) };
    let mut trades_left: i64 = trades.parse()?;

    let mut receiver = Receiver::connect(&ReceiverConfig::default())?;
    receiver.wait_until_current(Duration::from_secs(10))?;
    let instrument = receiver.find(symbol).ok_or("the symbol is not listed")?.instrument;
    let (mut buffer, mut shown) = ([Update::default(); 256], None);
    while trades_left > 0 {
        for update in receiver.poll(&mut buffer)?.iter().filter(|update| update.instrument == instrument) {
            match update.kind() {
                UpdateKind::Traded => {
                    println!("trade: {} at {}", update.quantity, update.price);
                    trades_left -= 1;
                }
                UpdateKind::Snapshot => println!("some trades were missed"),
                _ => {}
            }
        }
        let best = |side| receiver.levels(instrument, side).next().map(|level| level.price);
        let quote = receiver.is_current().then(|| (best(Side::Buy), best(Side::Sell)));
        if shown.replace(quote) != Some(quote) {
            match quote {
                Some((bid, ask)) => println!("bid {bid:?}, ask {ask:?}"),
                None => println!("the book is stale"),
            }
        }
        if trades_left > 0 {
            receiver.wait(Duration::MAX)?;
        }
    }
    Ok(())
}
