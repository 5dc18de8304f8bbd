//! The snapshot section of instruments, by ascending id: definition, phase, last price, rules and schedule.
//! The retired ids follow, each with its successor.

use super::{Reader, SnapshotError, Writer};
use crate::engine::Engine;
use crate::limits::SCHEDULE_INTERVAL_MIN_NS;
use crate::logic::{HALTS, LIFE_CYCLES, ORDER_MINIMUMS};
use crate::protocol::command::{Decimal, Instrument, OrderMinimums, SchedulePhase, SetInstrumentRules, TradingPhase};
use crate::rules::check;
use crate::venue::instrument_rules::NO_RULES;
use crate::venue::life_cycles::ListingStatus;
use crate::venue::phases::PhaseState;

impl Engine {
    pub(super) fn save_instruments(&self, out: &mut Writer) {
        out.count(self.books.count());
        for book in self.books.in_order() {
            let terms = self.books.terms(book);
            save_terms(terms, out);
            self.save_phase(book, out);
            out.i64(self.trades.last_price(book).unwrap_or(0));
            let rules = self.instrument_rules.of(book).unwrap_or(&NO_RULES);
            for value in [
                rules.band_low,
                rules.band_high,
                rules.collar,
                rules.reference_price,
                rules.order_quantity_max,
                rules.order_value_max,
            ] {
                out.i64(value.raw());
            }
            if self.logic_version >= ORDER_MINIMUMS {
                let minimums = self.instrument_rules.minimums(book);
                out.i64(minimums.quantity.raw());
                out.i64(minimums.value.raw());
            }
            let entries = self.schedule.of(terms.id);
            out.u8(entries.len() as u8);
            for entry in entries {
                out.i64(entry.time_ns);
                out.i64(entry.interval_ns);
                out.u8(entry.phase as u8);
            }
        }
        for book in self.books.in_order() {
            let successor = match self.life_cycles.status(book) {
                ListingStatus::Listed => continue,
                ListingStatus::Delisted => None,
                ListingStatus::Amended { successor } => Some(successor),
            };
            out.u32(self.books.terms(book).id);
            out.optional_u32(successor);
        }
    }

    pub(super) fn load_instruments(&mut self, reader: &mut Reader) -> Result<(), SnapshotError> {
        let mut id_min = 0;
        for _ in 0..reader.u32()? {
            let id = reader.u32()?;
            reader.check(id >= id_min, "instruments out of order")?;
            id_min = id + u32::from(id < u32::MAX);
            let terms = load_terms(reader, id)?;
            reader.check(check::instrument(&terms).is_ok(), "invalid instrument definition")?;
            self.books.open(terms);
            let book = self.books.find(id).expect("the book was just opened");
            self.load_phase(book, reader)?;
            let last = reader.i64()?;
            reader.check(last == 0 || check::price(last).is_ok(), "invalid last price")?;
            if last != 0 {
                self.trades.set_last_price(book, last);
            }
            self.load_rules(book, reader)?;
            self.load_schedule(id, reader)?;
        }
        self.load_retired(reader)
    }

    fn load_retired(&mut self, reader: &mut Reader) -> Result<(), SnapshotError> {
        let mut id_min = 0;
        while self.logic_version >= LIFE_CYCLES && !reader.is_empty() {
            let (id, successor) = (reader.u32()?, reader.optional_u32()?);
            let book =
                self.books.find(id).filter(|_| id >= id_min).ok_or_else(|| reader.invalid("invalid retired id"))?;
            id_min = id + 1;
            let is_closed = self.phases.state(book) == PhaseState::RETIRED && self.schedule.of(id).is_empty();
            reader.check(is_closed, "retired instrument is not closed")?;
            if let Some(successor) = successor {
                let next = self.books.find(successor).filter(|next| self.life_cycles.revisions(*next).is_empty());
                let revisions = next.and_then(|next| self.revisions_with(book, next, self.books.terms(next)));
                let (next, revisions) = next.zip(revisions).ok_or_else(|| reader.invalid("invalid successor"))?;
                self.life_cycles.set_revisions(next, revisions);
            }
            self.mark_retired(book, successor);
        }
        Ok(())
    }

    fn save_phase(&self, book: u32, out: &mut Writer) {
        let state = self.phases.state(book);
        out.u8(state.phase as u8);
        if self.logic_version >= HALTS {
            out.u8(u8::from(state.halted));
        }
    }

    fn load_phase(&mut self, book: u32, reader: &mut Reader) -> Result<(), SnapshotError> {
        let phase = load_trading_phase(reader)?;
        let halted = self.logic_version >= HALTS && reader.flag()?;
        if halted || phase != TradingPhase::Continuous {
            self.phases.set(book, PhaseState { phase, halted });
        }
        Ok(())
    }

    fn load_rules(&mut self, book: u32, reader: &mut Reader) -> Result<(), SnapshotError> {
        let rules = SetInstrumentRules {
            instrument: self.books.terms(book).id,
            band_low: reader.optional()?,
            band_high: reader.optional()?,
            collar: reader.optional()?,
            reference_price: reader.optional()?,
            order_quantity_max: reader.optional()?,
            order_value_max: reader.optional()?,
        };
        let minimums = if self.logic_version >= ORDER_MINIMUMS {
            OrderMinimums { quantity: reader.optional()?, value: reader.optional()? }
        } else {
            OrderMinimums::NONE
        };
        reader.check(check::are_rules_valid(&rules, minimums), "invalid instrument rules")?;
        if rules != (SetInstrumentRules { instrument: rules.instrument, ..NO_RULES }) || minimums != OrderMinimums::NONE
        {
            self.instrument_rules.set(book, &rules, minimums);
        }
        Ok(())
    }

    fn load_schedule(&mut self, instrument: u32, reader: &mut Reader) -> Result<(), SnapshotError> {
        for _ in 0..reader.u8()? {
            let time_ns = reader.i64()?;
            reader.check(time_ns > 0, "invalid schedule time")?;
            let interval_ns = reader.i64()?;
            reader.check(interval_ns == 0 || interval_ns >= SCHEDULE_INTERVAL_MIN_NS, "schedule interval too short")?;
            let phase = load_trading_phase(reader)?;
            let added = self.schedule.add(&SchedulePhase { instrument, time_ns, interval_ns, phase });
            reader.check(added, "too many schedule entries")?;
        }
        Ok(())
    }
}

pub(super) fn save_terms(terms: &Instrument, out: &mut Writer) {
    out.u32(terms.id);
    out.bytes(&terms.symbol);
    for size in [terms.tick_size, terms.lot_size] {
        out.i64(size.mantissa);
        out.u8(size.exponent as u8);
    }
}

/// Reads the terms that follow an instrument's id.
pub(super) fn load_terms(reader: &mut Reader, id: u32) -> Result<Instrument, SnapshotError> {
    Ok(Instrument { id, symbol: reader.name()?, tick_size: load_size(reader)?, lot_size: load_size(reader)? })
}

fn load_size(reader: &mut Reader) -> Result<Decimal, SnapshotError> {
    Ok(Decimal { mantissa: reader.i64()?, exponent: reader.u8()? as i8 })
}

pub(super) fn load_trading_phase(reader: &mut Reader) -> Result<TradingPhase, SnapshotError> {
    let phase = TradingPhase::from(reader.u8()?);
    reader.check(phase != TradingPhase::NullVal, "invalid trading phase")?;
    Ok(phase)
}
