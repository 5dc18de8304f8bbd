//! An engine that takes arrays of commands, and fills arrays of events.

use engine::Engine;
use engine::event::Event;
use engine::logic::VENUE_CONTROLS;
use engine::rows::{CommandRow, EventRow};
use sequencer_io::secret::secret;
use std::slice;
use std::time::Instant;

/// Commands are executed in runs of this many. A run's events are kept if the caller's buffer fills up within it.
const RUN: usize = 256;

pub struct Executor {
    pub engine: Engine,
    events: Vec<Event>,
    /// Events of executed commands that did not fit into the caller's buffer.
    rows: Vec<EventRow>,
    taken: usize,
}

impl Executor {
    pub fn new(mut engine: Engine) -> Self {
        engine.set_hash_secret(secret());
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

    /// Executes commands and drops their events. Returns the nanoseconds taken and the number of events. `each_ns`
    /// receives each command's time, at the cost of two clock readings per command.
    pub fn measure(&mut self, commands: &[CommandRow], each_ns: Option<&mut [u32]>) -> (u64, usize) {
        let (mut count, start) = (0, Instant::now());
        let mut apply = |rows| self.engine.apply_rows(rows, &mut self.events, |_, events| count += events.len());
        match each_ns {
            None => apply(commands),
            Some(each_ns) => commands.chunks(1).zip(each_ns).for_each(|(row, ns)| *ns = duration_ns(|| apply(row))),
        }
        (start.elapsed().as_nanos() as u64, count)
    }

    /// Returns the nanoseconds that `apply` takes for the commands in arrays of `array_length`.
    pub fn measure_arrays(&mut self, commands: &[CommandRow], array_length: usize, output: &mut [EventRow]) -> u64 {
        let start = Instant::now();
        for array in commands.chunks(array_length) {
            let mut done = 0;
            while done < array.len() {
                done += self.apply(&array[done..], done as u64, output).0;
            }
        }
        start.elapsed().as_nanos() as u64
    }
}

/// Returns the time that `call` takes, including two clock readings.
#[inline]
pub fn duration_ns(call: impl FnOnce()) -> u32 {
    let before = Instant::now();
    call();
    u32::try_from(before.elapsed().as_nanos()).unwrap_or(u32::MAX)
}
