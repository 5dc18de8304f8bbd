//! The tables that `docs/reference/tables.md` specifies. Each collects rows from a replay, frame by frame.

pub mod commands;
pub mod instruments;
pub mod messages;
pub mod order_events;
pub mod postings;
pub mod quotes;
pub mod sessions;
pub mod trades;
pub mod transfers;

use crate::writer::Writer;
use engine::Recipient;
use engine::fees::{Amount, FillFees};
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::Replica;

/// A table under construction.
pub trait Table: Send {
    /// A row, in ticks, lots and ids.
    type Row: Send;

    /// Adds the rows of the frame that the replica has just executed.
    fn apply(&mut self, frame: &SequencedFrame, replica: &Replica, rows: &mut Vec<Self::Row>);

    /// Adds the rows that depend on the final state.
    fn finish(&mut self, _replica: &Replica, _rows: &mut Vec<Self::Row>) {}

    /// Writes every column.
    fn write(out: &mut Writer<Self::Row>);
}

/// Returns a party's fee. A bust has a negative quantity, and reverses the fee.
#[inline]
fn signed_fee(fees: FillFees, party: Recipient, price: i64, quantity: i64) -> Option<Amount> {
    let fee = fees.fee(party, price, quantity.abs())?;
    Some(Amount { units: fee.units * i128::from(quantity.signum()), ..fee })
}

/// Returns the value of the `event` column for the event at `index` of its command.
#[inline]
pub fn event_number(index: usize, is_maker: bool) -> u32 {
    2 * index as u32 + u32::from(is_maker)
}
