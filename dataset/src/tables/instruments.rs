//! The table `instruments`.

use crate::tables::Table;
use crate::writer::{Priced, Writer};
use engine::ListingStatus;
use engine::command::TradingPhase;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::Replica;
use std::collections::BTreeMap;

pub struct Row {
    id: u32,
    phase: TradingPhase,
    last_price: Option<i64>,
    status: Option<ListingStatus>,
    /// The id after all amendments.
    current_id: u32,
}

impl Priced for Row {
    fn instrument(&self) -> Option<u32> {
        Some(self.id)
    }
}

pub struct Instruments;

impl Table for Instruments {
    type Row = Row;

    fn apply(&mut self, _: &SequencedFrame, _: &Replica, _: &mut Vec<Row>) {}

    fn finish(&mut self, replica: &Replica, rows: &mut Vec<Row>) {
        let engine = replica.engine();
        let row = |id| Row {
            id,
            phase: engine.phase(id).unwrap_or_default(),
            last_price: engine.last_price(id),
            status: engine.listing_status(id),
            current_id: id,
        };
        rows.extend(engine.instruments().map(|instrument| row(instrument.id)));
        // A successor has a higher id, so it is resolved first.
        let mut current_ids = BTreeMap::new();
        for row in rows.iter_mut().rev() {
            if let Some(ListingStatus::Amended { successor }) = row.status {
                row.current_id = current_ids.get(&successor).copied().unwrap_or(successor);
                current_ids.insert(row.id, row.current_id);
            }
        }
    }

    fn write(out: &mut Writer<Row>) {
        out.instrument(|_| None);
        out.price("tick_size", |_| Some(1));
        out.quantity("lot_size", |_| Some(1));
        out.name("phase", |row| row.phase);
        out.price("last_price", |row| row.last_price);
        out.text("status", |row| {
            Some(match row.status? {
                ListingStatus::Listed => "listed",
                ListingStatus::Delisted => "delisted",
                ListingStatus::Amended { .. } => "amended",
            })
        });
        out.u32("successor", |row| match row.status {
            Some(ListingStatus::Amended { successor }) => Some(successor),
            _ => None,
        });
        out.u32("current_id", |row| row.current_id);
        out.symbol("current_symbol", |row| row.current_id);
    }
}
