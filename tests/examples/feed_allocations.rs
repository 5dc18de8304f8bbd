//! Reads this many updates of the local feed, and prints the number of allocations that the reading thread has made.
//! The first half does not count, because buffers grow then.

#[path = "../../engine/tests/common/allocator.rs"]
mod allocator;

use seriatim_client::Side;
use seriatim_client::marketdata::{Receiver, ReceiverConfig, ReceiverError, Update};
use std::time::Duration;

fn read(receiver: &mut Receiver, mut left: usize) -> Result<(), ReceiverError> {
    let mut buffer = [Update::default(); 2];
    while left > 0 {
        assert!(receiver.wait(Duration::from_secs(60))?);
        left = left.saturating_sub(receiver.poll(&mut buffer)?.len());
        assert!(receiver.lag().is_some() && receiver.levels(1, Side::Buy).count() == 1);
    }
    Ok(())
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let updates: usize = std::env::args().nth(1).ok_or("name the number of updates")?.parse()?;
    let mut receiver = Receiver::connect(&ReceiverConfig::default())?;
    receiver.wait_until_current(Duration::from_secs(60))?;
    println!("current");
    read(&mut receiver, updates / 2)?;
    let (result, allocations) = allocator::count_allocations(|| read(&mut receiver, updates / 2));
    println!("{allocations}");
    Ok(result?)
}
