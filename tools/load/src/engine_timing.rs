//! Times the matching engine without a bus.

use engine::executor::Executor;
use engine::rows::{CommandRow, EventRow};
use std::time::Instant;

/// Executes commands and drops their events. Returns the nanoseconds taken and the number of events. `each_ns` receives
/// each command's time, at the cost of two clock readings per command.
pub fn measure(executor: &mut Executor, commands: &[CommandRow], each_ns: Option<&mut [u32]>) -> (u64, usize) {
    let (mut count, start) = (0, Instant::now());
    let mut apply = |rows| count += executor.count_events(rows);
    match each_ns {
        None => apply(commands),
        Some(each_ns) => commands.chunks(1).zip(each_ns).for_each(|(row, ns)| *ns = duration_ns(|| apply(row))),
    }
    (start.elapsed().as_nanos() as u64, count)
}

/// Returns the nanoseconds that [`Executor::apply`] takes for the commands in arrays of `array_length`.
pub fn measure_arrays(
    executor: &mut Executor,
    commands: &[CommandRow],
    array_length: usize,
    output: &mut [EventRow],
) -> u64 {
    let start = Instant::now();
    for array in commands.chunks(array_length) {
        let mut done = 0;
        while done < array.len() {
            done += executor.apply(&array[done..], done as u64, output).0;
        }
    }
    start.elapsed().as_nanos() as u64
}

/// Returns the time that `call` takes, including two clock readings.
#[inline]
pub fn duration_ns(call: impl FnOnce()) -> u32 {
    let before = Instant::now();
    call();
    u32::try_from(before.elapsed().as_nanos()).unwrap_or(u32::MAX)
}
