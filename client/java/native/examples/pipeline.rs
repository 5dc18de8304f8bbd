//! The Rust half of `python -m tests.java.pipelined_rate`. `tests/java/Pipeline.java` does the same work.

use seriatim_client::messages::{cancel_order_codec, new_order_codec};
use seriatim_client::{Client, CommandRow, Config, Error, Event, EventKind, OrdType, Side, TimeInForce};
use std::time::{Duration, Instant};

struct Pipeline {
    client: Client,
    window: u64,
    batch: usize,
    next_id: u64,
}

impl Pipeline {
    /// Enters and cancels orders for this long. Returns the commands per second, once all have their responses.
    fn run(&mut self, duration: Duration) -> Result<f64, Error> {
        let (mut rows, mut buffer) = (Vec::with_capacity(self.batch), vec![Event::default(); 4_096]);
        let (start, mut unsent, mut entered, mut answered) = (Instant::now(), 0, 0, 0);
        loop {
            let is_over = start.elapsed() >= duration;
            if is_over && answered == entered {
                return Ok(answered as f64 / start.elapsed().as_secs_f64());
            }
            if !is_over && unsent == 0 && entered - answered + self.batch as u64 <= self.window {
                self.fill(&mut rows);
                (unsent, entered) = (rows.len(), entered + rows.len() as u64);
            }
            let sent = if unsent > 0 { self.client.send(&rows[rows.len() - unsent..])?.count() } else { 0 };
            unsent -= sent;
            let events = self.client.poll(&mut buffer)?;
            for event in events {
                assert_eq!(event.kind(), if answered % 2 == 0 { EventKind::Accepted } else { EventKind::Cancelled });
                assert_eq!(event.cl_ord_id, event.number.div_ceil(2));
                answered += 1;
            }
            if sent == 0 && events.is_empty() {
                self.client.wait(Duration::from_secs(1))?;
            }
        }
    }

    fn fill(&mut self, rows: &mut Vec<CommandRow>) {
        rows.clear();
        while rows.len() < self.batch {
            self.next_id += 1;
            rows.push(CommandRow {
                kind: new_order_codec::SBE_TEMPLATE_ID as u8,
                side: Side::Buy as u8,
                ord_type: OrdType::Limit as u8,
                time_in_force: TimeInForce::Day as u8,
                instrument: 1,
                cl_ord_id: self.next_id,
                price: 100 + (self.next_id % 16) as i64,
                quantity: 1,
                ..CommandRow::default()
            });
            let kind = cancel_order_codec::SBE_TEMPLATE_ID as u8;
            rows.push(CommandRow { kind, orig_cl_ord_id: self.next_id, ..CommandRow::default() });
        }
    }
}

/// The arguments are the driver's directory, the window, the batch size, and the milliseconds to warm up and measure.
fn main() -> Result<(), Error> {
    let arguments: Vec<String> = std::env::args().collect();
    let number = |index: usize| arguments[index].parse::<u64>().expect("a number");
    let client = Client::connect(&Config { aeron_dir: Some(arguments[1].clone().into()), ..Config::default() })?;
    let mut pipeline = Pipeline { client, window: number(2), batch: number(3) as usize, next_id: 0 };
    pipeline.run(Duration::from_millis(number(4)))?;
    println!("{:.0}", pipeline.run(Duration::from_millis(number(5)))?);
    pipeline.client.close()
}
