//! The snapshot section of unfinished tasks, in queue order. Books are identified by instrument, and cursors by the
//! next order that the task covers. A cursor past the task's last order is unobservable, so it is saved as the end of
//! the list.

use super::instruments::load_trading_phase;
use super::{Reader, SnapshotError, Writer};
use crate::collections::NONE;
use crate::engine::Engine;
use crate::logic::{HALTS, KEEP_GOOD_TILL};
use crate::protocol::command::{Side, TimeInForce};
use crate::protocol::event::CancelReason;
use crate::venue::phases::PhaseChange;
use crate::venue::tasks::{AccountSweep, IntradaySweep, MassCancelTask, PhaseChangeTask, Task};
use std::collections::BTreeSet;

/// Task kinds, as stored in the first byte of each task.
const MASS_CANCEL: u8 = 1;
const CANCEL_SESSION: u8 = 2;
const CANCEL_ACCOUNT: u8 = 3;
const END_DAY: u8 = 4;
const STOP_CASCADE: u8 = 5;
const SET_PHASES: u8 = 6;
const SET_HALTS: u8 = 7;
const CLEAR_BOOK: u8 = 8;
const CANCEL_INTRADAY: u8 = 16;
const END_OPENING: u8 = 12;
const END_CLOSING: u8 = 13;

/// Cursor states: at an order, or at the end of the list.
const AT_ORDER: u8 = 1;
const AT_END: u8 = 2;

/// The session of an account sweep that has no orders left to scan.
const NO_SESSION: u32 = u32::MAX;

impl Engine {
    pub(super) fn save_tasks(&self, out: &mut Writer) {
        for task in self.tasks.iter() {
            match task {
                Task::MassCancel(mass_cancel) => {
                    out.u8(MASS_CANCEL);
                    out.u32(mass_cancel.session);
                    out.optional_u32(mass_cancel.instrument);
                    out.u8(mass_cancel.side.map_or(0, |side| side as u8));
                    out.optional_u32(mass_cancel.account);
                    out.u64(mass_cancel.last_order_id);
                    out.u32(mass_cancel.affected);
                    self.save_cursor(
                        self.slot_at_cursor(mass_cancel.cursor, mass_cancel.session, mass_cancel.last_order_id),
                        out,
                    );
                }
                &Task::CancelSession { session, last_order_id, reason } => {
                    out.u8(CANCEL_SESSION);
                    out.u32(session);
                    out.u64(last_order_id);
                    out.u8(reason as u8);
                }
                &Task::CancelIntraday(IntradaySweep { session, last_order_id, reason, cursor }) => {
                    out.u8(CANCEL_INTRADAY);
                    out.u32(session);
                    out.u64(last_order_id);
                    out.u8(reason as u8);
                    self.save_cursor(self.slot_at_cursor(cursor, session, last_order_id), out);
                }
                Task::CancelAccount(sweep) => {
                    out.u8(CANCEL_ACCOUNT);
                    out.u32(sweep.account);
                    out.u64(sweep.last_order_id);
                    let (session, slot) = self.next_of_sweep(sweep);
                    out.u32(session);
                    self.save_cursor(slot, out);
                }
                &Task::EndPeriod { book, time_in_force, last_order_id } => {
                    out.u8(match time_in_force {
                        TimeInForce::AtTheOpening => END_OPENING,
                        TimeInForce::AtTheClose => END_CLOSING,
                        _ => END_DAY,
                    });
                    out.u32(self.books.terms(book).id);
                    out.u64(last_order_id);
                }
                &Task::ClearBook { book } => {
                    out.u8(CLEAR_BOOK);
                    out.u32(self.books.terms(book).id);
                }
                &Task::StopCascade { book } => {
                    out.u8(STOP_CASCADE);
                    out.u32(self.books.terms(book).id);
                }
                Task::ChangePhases(phase_task) => {
                    out.u8(if let PhaseChange::Phase(_) = phase_task.change { SET_PHASES } else { SET_HALTS });
                    self.save_phase_task(phase_task, out);
                }
            }
        }
    }

    /// Returns the slot at a cursor, or `NONE` if that order is newer than `last_order_id`.
    fn slot_at_cursor(&self, cursor: Option<usize>, session: u32, last_order_id: u64) -> u32 {
        let slot = cursor.map_or_else(|| self.books.oldest_of(session), |cursor| self.books.owners.cursor_slot(cursor));
        if slot == NONE || self.books.orders[slot].order_id > last_order_id { NONE } else { slot }
    }

    /// Returns the session and slot of the next order that a sweep scans.
    fn next_of_sweep(&self, sweep: &AccountSweep) -> (u32, u32) {
        let (mut session, mut slot) =
            (sweep.session, self.slot_at_cursor(sweep.cursor, sweep.session, sweep.last_order_id));
        while slot == NONE {
            let next = session.checked_add(1).and_then(|next| self.books.owners.first_from(next));
            let Some((other, _)) = next else { return (NO_SESSION, NONE) };
            (session, slot) = (other, self.slot_at_cursor(None, other, sweep.last_order_id));
        }
        (session, slot)
    }

    fn save_cursor(&self, slot: u32, out: &mut Writer) {
        out.u8(if slot == NONE { AT_END } else { AT_ORDER });
        out.u64(if slot == NONE { 0 } else { self.books.orders[slot].order_id });
    }

    pub(super) fn load_tasks(&mut self, reader: &mut Reader) -> Result<(), SnapshotError> {
        while !reader.is_empty() {
            let kind = reader.u8()?;
            let task = match kind {
                MASS_CANCEL => self.load_mass_cancel(reader)?,
                CANCEL_SESSION => {
                    let (session, last_order_id, reason) = self.load_session_cancel(reader)?;
                    Task::CancelSession { session, last_order_id, reason }
                }
                CANCEL_INTRADAY if self.logic_version >= KEEP_GOOD_TILL => {
                    let (session, last_order_id, reason) = self.load_session_cancel(reader)?;
                    let cursor = Some(self.load_cursor(reader, session, last_order_id)?);
                    Task::CancelIntraday(IntradaySweep { session, last_order_id, reason, cursor })
                }
                CANCEL_ACCOUNT => {
                    let (account, last_order_id) = (reader.u32()?, self.load_last_order_id(reader)?);
                    let session = reader.u32()?;
                    let cursor = self.load_cursor(reader, session, last_order_id)?;
                    let is_finished = self.books.owners.cursor_slot(cursor) == NONE;
                    reader.check(!is_finished || session == NO_SESSION, "finished account sweep has a session")?;
                    let cursor = Some(cursor);
                    Task::CancelAccount(AccountSweep { account, last_order_id, session, cursor })
                }
                END_DAY => self.load_period_end(TimeInForce::Day, reader)?,
                END_OPENING => self.load_period_end(TimeInForce::AtTheOpening, reader)?,
                END_CLOSING => self.load_period_end(TimeInForce::AtTheClose, reader)?,
                CLEAR_BOOK => Task::ClearBook { book: self.load_book(reader)? },
                STOP_CASCADE => Task::StopCascade { book: self.load_book(reader)? },
                SET_PHASES => {
                    let (session, phase) = (reader.u32()?, load_trading_phase(reader)?);
                    self.load_phase_task(session, PhaseChange::Phase(phase), reader)?
                }
                SET_HALTS if self.logic_version >= HALTS => {
                    let (session, on) = (reader.u32()?, reader.flag()?);
                    self.load_phase_task(session, PhaseChange::Halt(on), reader)?
                }
                _ => return Err(reader.invalid("unknown task kind")),
            };
            self.tasks.restore(task);
        }
        self.expire_ended_periods();
        Ok(())
    }

    /// Writes a phase change of all instruments. Logic versions before 4 have no exempt instruments.
    fn save_phase_task(&self, phase_task: &PhaseChangeTask, out: &mut Writer) {
        out.u32(phase_task.session);
        out.u8(match phase_task.change {
            PhaseChange::Phase(phase) => phase as u8,
            PhaseChange::Halt(on) => u8::from(on),
        });
        out.u32(phase_task.next);
        if self.logic_version >= HALTS {
            out.count(phase_task.exempt.len());
            phase_task.exempt.iter().for_each(|&instrument| out.u32(instrument));
        }
    }

    fn load_phase_task(&self, session: u32, change: PhaseChange, reader: &mut Reader) -> Result<Task, SnapshotError> {
        let next = reader.u32()?;
        let (mut exempt, mut id_min) = (BTreeSet::new(), next);
        for _ in 0..if self.logic_version >= HALTS { reader.u32()? } else { 0 } {
            let instrument = reader.u32()?;
            let is_pending = instrument >= id_min && self.listed_book(instrument).is_ok();
            reader.check(is_pending, "invalid exempt instrument in a phase change")?;
            id_min = instrument + 1;
            exempt.insert(instrument);
        }
        Ok(Task::ChangePhases(PhaseChangeTask { session, change, next, exempt }))
    }

    fn load_period_end(&self, time_in_force: TimeInForce, reader: &mut Reader) -> Result<Task, SnapshotError> {
        let (book, last_order_id) = (self.load_book(reader)?, self.load_last_order_id(reader)?);
        Ok(Task::EndPeriod { book, time_in_force, last_order_id })
    }

    fn load_mass_cancel(&mut self, reader: &mut Reader) -> Result<Task, SnapshotError> {
        let session = reader.u32()?;
        let instrument = reader.optional_u32()?;
        let is_defined = instrument.is_none_or(|instrument| self.books.find(instrument).is_some());
        reader.check(is_defined, "undefined instrument")?;
        let side = match reader.u8()? {
            0 => None,
            side => Some(Side::from(side)),
        };
        reader.check(side != Some(Side::NullVal), "invalid side filter")?;
        let account = reader.optional_u32()?;
        let last_order_id = self.load_last_order_id(reader)?;
        let affected = reader.u32()?;
        reader.check(affected <= self.orders_max, "mass cancel count out of range")?;
        let cursor = Some(self.load_cursor(reader, session, last_order_id)?);
        Ok(Task::MassCancel(MassCancelTask { session, instrument, side, account, last_order_id, affected, cursor }))
    }

    fn load_session_cancel(&self, reader: &mut Reader) -> Result<(u32, u64, CancelReason), SnapshotError> {
        let (session, last_order_id) = (reader.u32()?, self.load_last_order_id(reader)?);
        let reason = CancelReason::from(reader.u8()?);
        reader.check(reason != CancelReason::NullVal, "invalid cancel reason")?;
        Ok((session, last_order_id, reason))
    }

    fn load_book(&self, reader: &mut Reader) -> Result<u32, SnapshotError> {
        let instrument = reader.u32()?;
        self.books.find(instrument).ok_or_else(|| reader.invalid("undefined instrument"))
    }

    fn load_last_order_id(&self, reader: &mut Reader) -> Result<u64, SnapshotError> {
        let order_id = reader.u64()?;
        reader.check(order_id <= self.last_order_id, "unassigned order id")?;
        Ok(order_id)
    }

    fn load_cursor(&mut self, reader: &mut Reader, session: u32, last_order_id: u64) -> Result<usize, SnapshotError> {
        let (state, order_id) = (reader.u8()?, reader.u64()?);
        let slot = match (state, order_id) {
            (AT_END, 0) => NONE,
            (AT_ORDER, _) => {
                let orders = &self.books.orders;
                let mut slot = self.books.oldest_of(session);
                while slot != NONE && orders[slot].order_id < order_id {
                    slot = orders[slot].owner_next;
                }
                reader.check(
                    slot != NONE && orders[slot].order_id == order_id,
                    "cursor at an order that its session does not have",
                )?;
                reader.check(order_id <= last_order_id, "cursor past the task's last order")?;
                slot
            }
            _ => return Err(reader.invalid("invalid cursor")),
        };
        Ok(self.books.owners.open_cursor(slot))
    }
}
