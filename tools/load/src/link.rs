//! A load on the sessions of one link: each keeps a window of commands in flight, and every acknowledgement is timed.

use crate::session::{Load, LoadResult, shifted};
use engine::rows::EventRow;
use messages::filled_codec;
use sequencer_io::client::link::Link;
use sequencer_io::client::session::Session;
use sequencer_io::error::Error;
use std::cell::RefCell;
use std::time::{Duration, Instant};

const EVENTS_MAX: usize = 8_192;
const READY_MAX: usize = 4_096;
const WAIT: Duration = Duration::from_millis(1);
const TIMEOUT: Duration = Duration::from_secs(10);

/// The load's state for one session.
struct SessionLoad<'a> {
    session: &'a mut Session,
    /// Index of the next row of the load.
    row: usize,
    /// Offset added to the rows' client order ids.
    shift: u64,
    sent: u64,
    acked: u64,
    sent_at: Vec<Instant>,
}

impl SessionLoad<'_> {
    fn send(&mut self, load: &Load, now: Instant) -> Result<(), Error> {
        while self.sent - self.acked < load.window {
            let row = shifted(&load.rows[self.row], self.shift);
            if self.session.push(&[row])? == 0 {
                return Ok(()); // the session has used its quota
            }
            self.sent_at[(self.sent % load.window) as usize] = now;
            self.sent += 1;
            self.row += 1;
            if self.row == load.rows.len() {
                self.row = 0;
                self.shift += load.id_stride;
            }
        }
        Ok(())
    }

    /// Records the latencies of new acknowledgements. The latency of command n goes into `latencies_ns[n % len]`.
    fn time_acks(&mut self, first_number: u64, load: &Load, now: Instant, latencies_ns: &mut [u32]) {
        let acked = self.session.acked_through() + 1 - first_number;
        for number in self.acked..acked {
            let latency = now.duration_since(self.sent_at[(number % load.window) as usize]);
            latencies_ns[number as usize % latencies_ns.len()] = latency.as_nanos().min(u128::from(u32::MAX)) as u32;
        }
        self.acked = acked;
    }
}

/// Runs `load` on each session, with a window for each. `latencies_ns` is split equally among the sessions, in order;
/// unused entries stay 0.
pub fn run(
    link: &RefCell<Link>,
    sessions: Vec<&mut Session>,
    load: &Load,
    latencies_ns: &mut [u32],
) -> Result<LoadResult, Error> {
    let start = Instant::now();
    let samples_per_session = latencies_ns.len() / sessions.len();
    let slots = sessions.iter().map(|session| session.slot()).max().map_or(0, |last| last + 1);
    let mut by_slot = vec![None; slots];
    let mut loads = Vec::with_capacity(sessions.len());
    for (index, session) in sessions.into_iter().enumerate() {
        by_slot[session.slot()] = Some((index, session.next_number()));
        let sent_at = vec![start; load.window as usize];
        loads.push(SessionLoad { session, row: index % load.rows.len(), shift: 0, sent: 0, acked: 0, sent_at });
    }
    let (mut events, mut ready) = (vec![EventRow::default(); EVENTS_MAX], vec![0; READY_MAX]);
    let mut result = LoadResult::default();
    for state in &mut loads {
        state.send(load, Instant::now())?;
        link.borrow_mut().flush()?;
    }
    let deadline = start + load.duration;
    loop {
        let now = Instant::now();
        let is_past_deadline = now >= deadline;
        if is_past_deadline && (now >= deadline + TIMEOUT || loads.iter().all(|state| state.sent == state.acked)) {
            break;
        }
        let count = link.borrow_mut().ready(&mut ready, now.duration_since(start).as_nanos() as i64, WAIT)?;
        for slot in &ready[..count] {
            let Some(Some((index, first_number))) = by_slot.get(*slot as usize).copied() else { continue };
            let state = &mut loads[index];
            let count = state.session.poll(&mut events, now.duration_since(start).as_nanos() as i64)?;
            let now = Instant::now();
            let previously_acked = state.acked;
            state.time_acks(
                first_number,
                load,
                now,
                &mut latencies_ns[index * samples_per_session..(index + 1) * samples_per_session],
            );
            result.events += count as u64;
            let is_fill = |event: &&EventRow| u16::from(event.kind) == filled_codec::SBE_TEMPLATE_ID;
            result.fills += events[..count].iter().filter(is_fill).count() as u64;
            result.commands += state.acked - previously_acked;
            result.elapsed_ns = now.duration_since(start).as_nanos() as u64;
            if now < deadline {
                state.send(load, now)?;
            }
        }
        link.borrow_mut().flush()?;
    }
    Ok(LoadResult { latencies: result.commands, ..result })
}
