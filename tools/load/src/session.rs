//! A load generator for one session. It repeats a list of commands, with a full window or at a fixed rate, and times
//! each acknowledgement.

use aeron_io::idle::{BACKLOG_WORK, IdleStrategy};
use aeron_io::invoker::SocketParker;
use aeron_io::parking::{Parker, announce_park, wait_for_sender};
use client::error::Error;
use client::link::Slot;
use client_io::shared::{AeronLink, Guard, SharedLink};
use engine::rows::{CommandRow, EventRow};
use messages::filled_codec;
use std::num::NonZeroU32;
use std::ptr;
use std::time::{Duration, Instant};

/// Parameters of a load on the bus.
pub struct Load<'a> {
    /// Sent in order, then again from the start, with client order ids shifted by `id_stride` each time.
    pub rows: &'a [CommandRow],
    /// Greater than any client order id in `rows`.
    pub id_stride: u64,
    /// Maximum number of unacknowledged commands.
    pub window: u64,
    /// Time for which commands are sent.
    pub duration: Duration,
}

/// A source of commands.
pub trait Commands {
    /// Prepares the next batch, before its latency starts to count. Returns its length.
    fn prepare(&mut self, count_max: usize) -> usize;
    /// Sends that batch of `count` commands, and returns how many were accepted.
    fn send(&mut self, link: &mut AeronLink, slot: Slot, count: usize) -> Result<usize, Error>;
}

/// The limits of a run.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Maximum number of unacknowledged commands.
    pub window: u64,
    /// Time for which commands are sent.
    pub duration: Duration,
    /// Number of commands after which the run ends early.
    pub count_max: u64,
}

/// The send rate and idle strategy of a load.
#[derive(Clone, Copy, Debug)]
pub struct Pacing {
    /// Commands per second of an open loop. Latency then counts from the time at which a command was due, so a stall
    /// shows in every command that it delays. Without a rate the window is kept full.
    pub rate: Option<NonZeroU32>,
    /// Spin and yield while idle. Parking instead frees a core for the journal and driver threads.
    pub is_hot: bool,
}

/// The result of a load.
#[derive(Clone, Copy, Debug, Default)]
pub struct LoadResult {
    /// Commands acknowledged.
    pub commands: u64,
    /// Events read.
    pub events: u64,
    /// Fill events read.
    pub fills: u64,
    /// Time from the first command to the last acknowledgement.
    pub elapsed_ns: u64,
    /// Number of latencies measured.
    pub latencies: u64,
}

/// Commands written between two polls, so that neither side waits for the other.
const BATCH: usize = 512;
/// Maximum events per poll: one or two long messages' worth, so that they are still in the CPU cache when counted.
const EVENTS_MAX: usize = 3072;
const PARK_MAX: Duration = Duration::from_micros(50);
/// The longest park of a closed loop whose window is too small for a backlog. Its responses wake it.
const WOKEN_PARK_MAX: Duration = Duration::from_millis(100);

/// Runs `load` on the session. The latency of command n is written to `latencies_ns[n % len]`. An open loop that has
/// fallen behind may take up to twice its duration.
pub fn run(
    link: &SharedLink,
    slot: Slot,
    load: &Load,
    pacing: Pacing,
    latencies_ns: &mut [u32],
) -> Result<LoadResult, Error> {
    let rows = CyclicRows { load, index: 0, shift: 0, batch: Vec::with_capacity(BATCH) };
    let limits = Limits { window: load.window, duration: load.duration, count_max: u64::MAX };
    run_commands(link, slot, rows, limits, pacing, latencies_ns)
}

/// Like [`run`], for any commands.
pub fn run_commands(
    link: &SharedLink,
    slot: Slot,
    commands: impl Commands,
    limits: Limits,
    pacing: Pacing,
    latencies_ns: &mut [u32],
) -> Result<LoadResult, Error> {
    let Limits { window, duration, count_max } = limits;
    let mut generator = Generator::new(link, slot, commands, window)?;
    let interval_ns = pacing.rate.map(|rate| 1e9 / f64::from(rate.get()));
    let scheduled =
        interval_ns.map_or(u64::MAX, |interval_ns| (duration.as_nanos() as f64 / interval_ns).round() as u64);
    let total = scheduled.min(count_max);
    let deadline = generator.start + duration * if pacing.rate.is_some() { 2 } else { 1 };
    let mut idle = IdleStrategy::new(pacing.is_hot, PARK_MAX, Parker::new(ptr::null()));
    let mut now = generator.start;
    while now < deadline && generator.acked < total {
        let elapsed_ns = now.duration_since(generator.start).as_nanos() as f64;
        let due = interval_ns.map_or(total, |interval_ns| total.min((elapsed_ns / interval_ns) as u64 + 1));
        let work = generator.send(due, interval_ns)? + generator.receive(now, latencies_ns)?;
        match interval_ns.filter(|_| !pacing.is_hot) {
            None if pacing.is_hot || window >= BACKLOG_WORK as u64 => idle.after(work),
            None if work == 0 => generator.park(WOKEN_PARK_MAX),
            Some(interval_ns) if work == 0 => {
                let until_due = Duration::from_nanos((due as f64 * interval_ns - elapsed_ns) as u64);
                generator.park(if generator.sent == due && due < total { until_due } else { PARK_MAX });
            }
            _ => {}
        }
        now = Instant::now();
    }
    let drain_deadline = now + Duration::from_secs(10);
    while generator.acked < generator.sent && now < drain_deadline {
        generator.link.flush();
        idle.after(generator.receive(now, latencies_ns)?);
        now = Instant::now();
    }
    Ok(generator.result())
}

/// The rows of a [`Load`], repeated.
struct CyclicRows<'a> {
    load: &'a Load<'a>,
    index: usize,
    shift: u64,
    batch: Vec<CommandRow>,
}

impl Commands for CyclicRows<'_> {
    #[inline]
    fn prepare(&mut self, count: usize) -> usize {
        self.batch.clear();
        while self.batch.len() < count {
            let rows = self.load.rows[self.index..].iter().take(count - self.batch.len());
            self.index += rows.len();
            self.batch.extend(rows.map(|row| shifted(row, self.shift)));
            if self.index == self.load.rows.len() {
                self.index = 0;
                self.shift += self.load.id_stride;
            }
        }
        count
    }

    #[inline]
    fn send(&mut self, link: &mut AeronLink, slot: Slot, count: usize) -> Result<usize, Error> {
        let accepted = link.send_rows(slot, &self.batch);
        debug_assert_eq!(accepted, count);
        Ok(accepted)
    }
}

struct Generator<'a, C> {
    link: Guard<'a>,
    slot: Slot,
    /// The link's time at `start`.
    start_ns: i64,
    commands: C,
    window: u64,
    start: Instant,
    sent: u64,
    acked: u64,
    sent_ns: Vec<u64>,
    result: LoadResult,
}

impl<'a, C: Commands> Generator<'a, C> {
    fn new(link: &'a SharedLink, slot: Slot, commands: C, window: u64) -> Result<Self, Error> {
        let (start_ns, start, link) = (link.now_ns(), Instant::now(), link.lock()?);
        let (sent_ns, result) = (vec![0; window.next_power_of_two() as usize], LoadResult::default());
        Ok(Self { link, slot, start_ns, commands, window, start, sent: 0, acked: 0, sent_ns, result })
    }

    /// Sends the next batch, up to `due` commands in total. With `interval_ns`, latency counts from the due times.
    #[inline]
    fn send(&mut self, due: u64, interval_ns: Option<f64>) -> Result<usize, Error> {
        let capacity = (self.window - (self.sent - self.acked)).min(due - self.sent);
        let count = (capacity as usize).min(BATCH).min(self.link.send_capacity(self.slot));
        if count == 0 || !self.link.flush() {
            return Ok(0);
        }
        let count = self.commands.prepare(count);
        let now_ns = self.start.elapsed().as_nanos() as u64;
        let accepted = self.commands.send(&mut self.link, self.slot, count)?;
        let mask = self.sent_ns.len() as u64 - 1;
        for number in self.sent..self.sent + accepted as u64 {
            self.sent_ns[(number & mask) as usize] = interval_ns.map_or(now_ns, |each| (number as f64 * each) as u64);
        }
        self.sent += accepted as u64;
        Ok(accepted)
    }

    #[inline]
    fn receive(&mut self, now: Instant, latencies_ns: &mut [u32]) -> Result<usize, Error> {
        let previously_acked_through = self.link.session(self.slot).acked_through()?;
        let now_ns = self.start_ns + now.duration_since(self.start).as_nanos() as i64;
        let count = self.link.poll(self.slot, EVENTS_MAX, now_ns)?;
        if count == 0 {
            return Ok(0);
        }
        let acked = self.acked + (self.link.session(self.slot).acked_through()? - previously_acked_through);
        let now_ns = self.start.elapsed().as_nanos() as u64;
        let mask = self.sent_ns.len() as u64 - 1;
        let mut index = self.acked as usize % latencies_ns.len();
        for number in self.acked..acked {
            latencies_ns[index] = u32::try_from(now_ns - self.sent_ns[(number & mask) as usize]).unwrap_or(u32::MAX);
            index = if index + 1 == latencies_ns.len() { 0 } else { index + 1 };
        }
        self.acked = acked;
        self.link.take(self.slot, count, |event, _| self.result.fills += u64::from(is_fill(event)));
        self.result.elapsed_ns = now_ns;
        Ok(count)
    }

    /// Parks until a response arrives or `timeout` passes. Yielding first would add milliseconds on a busy machine.
    fn park(&mut self, timeout: Duration) {
        let timeout = if self.link.flush() { timeout } else { timeout.min(PARK_MAX) };
        let (timeout, sockets) = (timeout.min(self.link.transport.park_limit()), self.link.transport.sockets());
        self.link.transport.with_futex_word(|word| match sockets {
            _ if timeout.is_zero() => {}
            Some(sockets) if !SocketParker::announce(word) => sockets.park(timeout),
            None if !announce_park(word) => wait_for_sender(word, timeout),
            _ => {}
        });
    }

    fn result(self) -> LoadResult {
        LoadResult { commands: self.acked, ..self.result }
    }
}

/// Returns the command with its client order ids shifted. An id of 0 means none, and stays 0.
pub fn shifted(row: &CommandRow, offset: u64) -> CommandRow {
    let shift = |id: u64| if id == 0 { 0 } else { id + offset };
    CommandRow { cl_ord_id: shift(row.cl_ord_id), orig_cl_ord_id: shift(row.orig_cl_ord_id), ..*row }
}

/// Returns true if the event is a fill.
#[inline]
pub fn is_fill(event: &EventRow) -> bool {
    u16::from(event.kind) == filled_codec::SBE_TEMPLATE_ID
}
