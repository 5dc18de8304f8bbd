//! An engine that takes arrays of commands, and fills arrays of events.

use crate::engine::Engine;
use crate::logic::VENUE_CONTROLS;
use crate::protocol::event::Event;
use crate::protocol::rows::{CommandRow, EventRow};
use std::slice;

/// Commands are executed in runs of this many. A run's events are kept if the caller's buffer fills up within it.
const RUN: usize = 256;

/// An engine, and the events that its caller has not taken yet.
pub struct Executor {
    /// The engine, for queries and settings.
    pub engine: Engine,
    events: Vec<Event>,
    /// Events of executed commands that did not fit into the caller's buffer.
    rows: Vec<EventRow>,
    taken: usize,
}

impl Executor {
    /// Wraps an engine.
    pub fn new(engine: Engine) -> Self {
        Self { engine, events: Vec::new(), rows: Vec::new(), taken: 0 }
    }

    /// Moves pending rows to the caller's buffer. Returns how many.
    fn drain(&mut self, output: &mut [EventRow]) -> usize {
        let waiting = &self.rows[self.taken..];
        let count = waiting.len().min(output.len());
        output[..count].copy_from_slice(&waiting[..count]);
        self.taken += count;
        if self.taken == self.rows.len() {
            self.rows.clear();
            self.taken = 0;
        }
        count
    }

    /// Writes pending events, then executes commands, numbered from `first`, while `output` has space. Returns the
    /// numbers of commands executed and of events written.
    pub fn apply(&mut self, commands: &[CommandRow], first: u64, output: &mut [EventRow]) -> (usize, usize) {
        let mut written = self.drain(output);
        let mut executed = 0;
        for run in commands.chunks(RUN) {
            if !self.rows.is_empty() || written == output.len() {
                break;
            }
            let rows = &mut self.rows;
            let number = first + executed as u64;
            self.engine.apply_rows(run, &mut self.events, |offset, events| {
                for (index, event) in (0..).zip(events) {
                    let number = number + offset as u64;
                    match output.get_mut(written) {
                        Some(free) => {
                            free.set_from_event(event, number, index);
                            written += 1;
                        }
                        None => rows.push(EventRow::from_event(event, number, index)),
                    }
                }
            });
            executed += run.len();
        }
        (executed, written)
    }

    /// Executes commands and drops their events. Returns the number of events.
    #[inline]
    pub fn count_events(&mut self, commands: &[CommandRow]) -> usize {
        let mut count = 0;
        self.engine.apply_rows(commands, &mut self.events, |_, events| count += events.len());
        count
    }

    /// Runs `call`, and returns the pending events followed by those that `call` emitted.
    pub fn events_of(&mut self, call: impl FnOnce(&mut Engine, &mut Vec<Event>)) -> Vec<EventRow> {
        self.events.clear();
        call(&mut self.engine, &mut self.events);
        let pending = self.rows.drain(..).skip(std::mem::take(&mut self.taken));
        pending.chain((0..).zip(&self.events).map(|(index, event)| EventRow::from_event(event, 0, index))).collect()
    }

    /// Like `apply`, but runs each command at its time in `times_ns`. Timers due by then fire first.
    pub fn apply_timed(
        &mut self,
        commands: &[CommandRow],
        times_ns: &[i64],
        first: u64,
        output: &mut [EventRow],
    ) -> (usize, usize) {
        let mut written = self.drain(output);
        let mut executed = 0;
        for (row, &time_ns) in commands.iter().zip(times_ns) {
            if !self.rows.is_empty() || written == output.len() {
                break;
            }
            let (number, mut index) = (first + executed as u64, 0);
            while let Some(due_ns) = self.due_by(time_ns) {
                self.engine.set_time(due_ns);
                self.events.clear();
                self.engine.tick(&mut self.events);
                self.write_stamped(number, &mut index, output, &mut written);
            }
            self.engine.set_time(time_ns);
            self.engine.apply_rows(slice::from_ref(row), &mut self.events, |_, _| ());
            self.write_stamped(number, &mut index, output, &mut written);
            executed += 1;
        }
        (executed, written)
    }

    /// Returns the time of the next timer, if it is due by `time_ns`. Versions before `VENUE_CONTROLS` run no timers.
    fn due_by(&self, time_ns: i64) -> Option<i64> {
        self.engine.next_due().filter(|&due_ns| due_ns <= time_ns && self.engine.logic_version() >= VENUE_CONTROLS)
    }

    /// Writes the new events to the caller's buffer, and keeps those that do not fit.
    fn write_stamped(&mut self, number: u64, index: &mut u32, output: &mut [EventRow], written: &mut usize) {
        for event in &self.events {
            let row = EventRow { time_ns: self.engine.time_ns(), ..EventRow::from_event(event, number, *index) };
            *index += 1;
            match output.get_mut(*written) {
                Some(free) => {
                    *free = row;
                    *written += 1;
                }
                None => self.rows.push(row),
            }
        }
    }
}
