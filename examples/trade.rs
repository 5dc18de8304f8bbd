//! Two sessions trade in instrument 1. Run `trade [KEY_FILE]` beside `seriatim up`; see docs/guides/rust-and-c.md.

use seriatim_client::{CancelOrder, Client, Config, Error, Event, EventKind, NewOrder, OrdType, Side, TimeInForce};
use std::process::ExitCode;
use std::time::Duration;

fn limit_order(cl_ord_id: u64, side: Side, quantity: i64, price: i64) -> NewOrder {
    let (ord_type, time_in_force) = (OrdType::Limit, TimeInForce::GoodTillCancel);
    NewOrder { cl_ord_id, instrument: 1, account: 0, side, quantity, price: Some(price), ord_type, time_in_force }
}

fn print(party: &str, events: &[Event]) {
    for event in events {
        if let Some(trade_id) = event.trade_id() {
            println!("{party}: trade {trade_id}, {} at {}", event.quantity, event.price);
        } else if let Some(reason) = event.reject_reason() {
            println!("{party}: rejected, {reason:?}");
        } else if event.kind() == EventKind::Cancelled {
            println!("{party}: cancelled {}", event.quantity);
        }
    }
}

fn trade(config: &Config) -> Result<(), Error> {
    let (seller, buyer) = (Client::connect(config)?, Client::connect(config)?);
    let mut buffer = [Event::default(); 64];
    print("seller", seller.call(&limit_order(1, Side::Sell, 10, 100), &mut buffer)?);
    print("buyer", buyer.call(&limit_order(1, Side::Buy, 4, 101), &mut buffer)?);
    if seller.wait(Duration::from_secs(10))? {
        print("seller", seller.poll(&mut buffer)?); // the fill that the buyer has caused
    }
    print("seller", seller.call(&CancelOrder { orig_cl_ord_id: 1 }, &mut buffer)?);
    buyer.close()?;
    seller.close()
}

fn main() -> ExitCode {
    let config = Config { key_file: std::env::args_os().nth(1).map(Into::into), ..Config::default() };
    if let Err(error) = trade(&config) {
        eprintln!("{error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}
