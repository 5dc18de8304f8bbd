//! The scenario of test_scenario.py in Rust.

use seriatim_client::marketdata::{Receiver, ReceiverConfig, Update, UpdateKind};
use seriatim_client::{Client, Config, Event, EventKind, NewOrder, OrdType, Side, Start, Subscription, TimeInForce};
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(60);

type Result = std::result::Result<(), Box<dyn std::error::Error>>;

struct Program {
    instrument: u32,
    client: Client,
    news: Subscription,
    receiver: Receiver,
    fills: u64,
    messages: u64,
    trades: u64,
}

impl Program {
    fn print_fills(&mut self, events: &[Event]) {
        for fill in events.iter().filter(|event| event.kind() == EventKind::Filled) {
            println!("fill {} {}", fill.cl_ord_id, fill.price);
            self.fills += 1;
        }
    }

    fn receive(&mut self) -> Result {
        self.print_fills(self.client.poll(&mut [Event::default(); 64])?);
        while let Some(message) = self.news.receive(Duration::ZERO)? {
            println!("message {} {}", message.seq, str::from_utf8(&message.payload)?);
            self.messages += 1;
        }
        for update in self.receiver.poll(&mut [Update::default(); 256])? {
            if update.kind() == UpdateKind::Traded && update.instrument == self.instrument {
                println!("trade {}", update.price);
                self.trades += 1;
            }
        }
        Ok(())
    }

    fn round(&mut self, n: u64) -> Result {
        let (instrument, account, price) = (self.instrument, self.instrument, Some(1_000 - n as i64));
        for (cl_ord_id, side, quantity) in [(2 * n - 1, Side::Sell, 2), (2 * n, Side::Buy, 1)] {
            let (ord_type, time_in_force) = (OrdType::Limit, TimeInForce::GoodTillCancel);
            let order = NewOrder { cl_ord_id, instrument, account, side, quantity, price, ord_type, time_in_force };
            self.print_fills(self.client.call(&order, &mut [Event::default(); 64])?);
            self.receive()?;
        }
        let (client, payload) = (&self.client, format!("{instrument} {n}"));
        println!("published {}", client.publish("news", payload.as_bytes(), None)?);
        println!("reply {}", str::from_utf8(&client.request("echo", payload.as_bytes(), None, TIMEOUT)?.payload)?);
        let wallet = client.balances()?.into_iter().find(|it| it.account == account && it.asset == "LOT");
        let (orders, instruments) = (client.orders()?.orders.len(), client.instruments()?.len());
        println!("queried {orders} orders, {} held, {instruments} instruments", wallet.ok_or("no wallet")?.held);
        Ok(())
    }
}

fn main() -> Result {
    let arguments = Vec::from_iter(std::env::args());
    let [_, instrument, _, aeron_dir, key_file, member] = &arguments[..] else { return Err("wrong arguments".into()) };
    let (aeron_dir, key_file, members) = (Some(aeron_dir.into()), Some(key_file.into()), vec![member.clone()]);
    let config = Config { aeron_dir, key_file, members, timeout: TIMEOUT, ..Config::default() };
    let (client, news) = (Client::connect(&config)?, Subscription::open(&config, &["news"], Start::Beginning)?);
    let (instrument, mut receiver) = (instrument.parse()?, client.receiver(&ReceiverConfig::default())?);
    receiver.wait_until_current(TIMEOUT)?;
    let (mut program, mut n) = (Program { instrument, client, news, receiver, fills: 0, messages: 0, trades: 0 }, 0);
    for _ in std::io::stdin().lines() {
        n += 1;
        program.round(n)?;
    }
    while (program.fills, program.messages, program.trades) != (2 * n, 4 * n, n) {
        std::thread::sleep(Duration::from_millis(1));
        program.receive()?;
    }
    program.receiver.wait_until_current(TIMEOUT)?;
    program.receiver.levels(instrument, Side::Sell).for_each(|it| println!("ask {} {}", it.price, it.quantity));
    Ok(program.client.close()?)
}
