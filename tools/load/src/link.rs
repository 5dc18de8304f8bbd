//! A load generator for many sessions on one link. Each keeps a window of commands in flight, and every ack is timed.

use crate::session::{Load, LoadResult, is_fill, shifted};
use client::config::MS_NS;
use client::error::Error;
use client::link::Slot;
use client::wait::{Goal, Wait};
use client_io::shared::{AeronLink, SharedLink};
use std::time::{Duration, Instant};

const EVENTS_MAX: usize = 8_192;
const READY_MAX: usize = 4_096;
const TIMEOUT: Duration = Duration::from_secs(10);

/// The load's state for one session.
struct SessionLoad<'a> {
    slot: Slot,
    first_number: u64,
    /// Index of the next row of the load.
    row: usize,
    /// Offset added to the rows' client order ids.
    shift: u64,
    sent: u64,
    acked: u64,
    sent_at: Vec<Instant>,
    /// The latency of command n is at `n % len`.
    latencies_ns: &'a mut [u32],
}

impl SessionLoad<'_> {
    fn send(&mut self, link: &mut AeronLink, load: &Load, now: Instant) {
        while self.sent - self.acked < load.window {
            let row = shifted(&load.rows[self.row], self.shift);
            if link.push_rows(self.slot, &[row]) == 0 {
                return; // the session has used its quota
            }
            self.sent_at[(self.sent % load.window) as usize] = now;
            self.sent += 1;
            self.row += 1;
            if self.row == load.rows.len() {
                self.row = 0;
                self.shift += load.id_stride;
            }
        }
    }

    /// Records the latencies of new acknowledgements, and returns how many.
    fn time_acks(&mut self, acked_through: u64, load: &Load, now: Instant) -> u64 {
        let (acked, latencies_ns) = (acked_through + 1 - self.first_number, &mut *self.latencies_ns);
        for number in self.acked..acked {
            let latency = now.duration_since(self.sent_at[(number % load.window) as usize]);
            latencies_ns[number as usize % latencies_ns.len()] = latency.as_nanos().min(u128::from(u32::MAX)) as u32;
        }
        acked - std::mem::replace(&mut self.acked, acked)
    }
}

/// Runs `load` on each session, with a window for each. `latencies_ns` is split equally among the sessions, in order;
/// unused entries stay 0.
pub fn run(shared: &SharedLink, slots: &[Slot], load: &Load, latencies_ns: &mut [u32]) -> Result<LoadResult, Error> {
    let (start, mut result) = (Instant::now(), LoadResult::default());
    let mut by_slot: Vec<_> = (0..=slots.iter().copied().max().unwrap_or(0)).map(|_| None).collect();
    let samples = latencies_ns.chunks_exact_mut(latencies_ns.len() / slots.len());
    for ((index, &slot), latencies_ns) in slots.iter().enumerate().zip(samples) {
        let (mut link, sent_at) = (shared.lock()?, vec![start; load.window as usize]);
        let (row, first_number) = (index % load.rows.len(), link.session(slot).next_number()?);
        let state = SessionLoad { slot, first_number, row, shift: 0, sent: 0, acked: 0, sent_at, latencies_ns };
        by_slot[slot].insert(state).send(&mut link, load, Instant::now());
        link.flush();
    }
    let deadline = start + load.duration;
    loop {
        let now = Instant::now();
        if now >= deadline + TIMEOUT
            || now >= deadline && by_slot.iter().flatten().all(|state| state.sent == state.acked)
        {
            return Ok(result);
        }
        shared.wait(&mut Wait::new(Goal::Ready, MS_NS, shared.now_ns()), i64::MAX)?;
        let (mut link, now_ns) = (shared.lock()?, shared.now_ns());
        for _ in 0..READY_MAX {
            let Some(slot) = link.take_ready() else { break };
            let Some(Some(state)) = by_slot.get_mut(slot) else { continue };
            let count = link.poll(slot, EVENTS_MAX, now_ns)?;
            link.take(slot, count, |event, _| result.fills += u64::from(is_fill(event)));
            let now = Instant::now();
            result.commands += state.time_acks(link.session(slot).acked_through()?, load, now);
            result.elapsed_ns = now.duration_since(start).as_nanos() as u64;
            if now < deadline {
                state.send(&mut link, load, now);
            }
        }
        link.flush();
    }
}
