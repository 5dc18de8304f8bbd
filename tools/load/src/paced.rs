//! An open-loop load generator for many sessions on one link. It sends one flow in order, each command from the session
//! that its row names, on a schedule that does not depend on the responses.

use crate::session::{is_fill, shifted};
use client::config::MS_NS;
use client::error::Error;
use client::link::Slot;
use client::wait::{Goal, Wait};
use client_io::shared::{AeronLink, SharedLink};
use engine::rows::CommandRow;
use std::collections::VecDeque;
use std::num::NonZeroU32;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

const SECOND_NS: u128 = 1_000_000_000;
/// Above this rate commands are sent in bursts, so that the generator does not take a core from the venue.
const BURSTS_PER_SECOND: u32 = 10_000;
/// Commands written between two polls, so that neither side waits for the other.
const BATCH: u64 = 1_024;
/// Maximum number of unacknowledged commands. It bounds the backlog of an overloaded node.
const WINDOW: u64 = 65_536;
/// Longest wait, after which a stop or new send capacity is noticed.
const WAIT_MAX_NS: i64 = MS_NS;
/// Time without an acknowledgement after which the load ends with commands in flight.
const TIMEOUT_NS: i64 = 20_000 * MS_NS;

/// The commands of a load, and the times at which they are due.
pub struct Schedule<'a> {
    /// The cycle of the flow. A row's `session` is an index into the load's sessions.
    pub rows: &'a [CommandRow],
    /// Added to the client order ids in each further cycle.
    pub id_stride: u64,
    /// Position of the first command in the endless flow.
    pub first: u64,
    /// Number of commands.
    pub count: u64,
    /// Commands per second.
    pub rate: NonZeroU32,
    /// Time at which the first command is due.
    pub start_ns: i64,
}

impl Schedule<'_> {
    fn burst(&self) -> u64 {
        self.rate.get().div_ceil(BURSTS_PER_SECOND).into()
    }

    fn due_ns(&self, command: u64) -> i64 {
        self.start_ns + (u128::from(command) * SECOND_NS).div_ceil(self.rate.get().into()) as i64
    }

    /// Returns the number of commands in the bursts that are wholly due.
    fn released(&self, now_ns: i64) -> u64 {
        let Ok(elapsed_ns) = u128::try_from(now_ns - self.start_ns) else { return 0 };
        let due = (elapsed_ns * u128::from(self.rate.get()) / SECOND_NS) as u64 + 1;
        (due - due % self.burst()).min(self.count)
    }

    #[inline]
    fn row(&self, command: u64) -> CommandRow {
        let (position, length) = (self.first + command, self.rows.len() as u64);
        shifted(&self.rows[(position % length) as usize], position / length * self.id_stride)
    }
}

/// The state that a running load shares with other threads.
#[derive(Default)]
pub struct Progress {
    /// Commands acknowledged.
    pub acked: AtomicU64,
    /// Ends the sending. The load still waits for the commands in flight.
    pub is_stopped: AtomicBool,
}

/// The seq and the time of the acknowledgement of each of the first commands, as far as the slices reach.
pub struct Samples<'a> {
    /// Seqs, by command.
    pub seqs: &'a mut [u64],
    /// Times, by command.
    pub acked_ns: &'a mut [u64],
}

/// The result of a load.
pub struct Totals {
    /// Commands sent.
    pub sent: u64,
    /// The highest seq of any event but a reject, which has no market data.
    pub last_seq: u64,
    /// Events received, by kind.
    pub events: Vec<u64>,
}

/// A session's commands in flight.
#[derive(Clone, Default)]
struct InFlight {
    /// The session's number for the oldest command.
    first_number: u64,
    /// Their indices in the schedule.
    commands: VecDeque<u64>,
}

struct Generator<'a> {
    by_slot: Vec<InFlight>,
    samples: Samples<'a>,
    acked: u64,
    totals: Totals,
}

/// Sends the schedule from the sessions in `slots`. All times are those of `CLOCK_MONOTONIC`.
pub fn run(
    shared: &SharedLink,
    slots: &[Slot],
    schedule: &Schedule,
    samples: Samples,
    progress: &Progress,
) -> Result<Totals, Error> {
    // With the default slack every command would be sent 50 µs late.
    // SAFETY: the call takes no pointer, and affects only this thread's timers.
    unsafe { libc::prctl(libc::PR_SET_TIMERSLACK, 1_usize) };
    let mut by_slot = vec![InFlight::default(); slots.iter().max().map_or(0, |slot| slot + 1)];
    for &slot in slots {
        by_slot[slot].first_number = shared.lock()?.session(slot).next_number()?;
    }
    let totals = Totals { sent: 0, last_seq: 0, events: vec![0; 1 << u8::BITS] };
    let (mut generator, mut active_ns) = (Generator { by_slot, samples, acked: 0, totals }, monotonic_ns());
    loop {
        let mut link = shared.lock()?;
        generator.receive(&mut link, shared.now_ns())?;
        let (now_ns, sent) = (monotonic_ns(), generator.totals.sent);
        if progress.acked.swap(generator.acked, Relaxed) != generator.acked {
            active_ns = now_ns;
        }
        let end = if progress.is_stopped.load(Relaxed) { sent } else { schedule.count };
        if generator.acked == end || now_ns - active_ns > TIMEOUT_NS {
            return Ok(generator.totals);
        }
        let released = schedule.released(now_ns).min(end);
        generator.send(&mut link, slots, schedule, released);
        drop(link);
        let is_blocked = generator.totals.sent == sent && (sent < released || sent == end);
        let next_ns = schedule.due_ns((generator.totals.sent + 1).next_multiple_of(schedule.burst()) - 1);
        let wait_ns = if is_blocked { WAIT_MAX_NS } else { (next_ns - monotonic_ns()).clamp(0, WAIT_MAX_NS) };
        shared.wait(&mut Wait::new(Goal::Ready, wait_ns, shared.now_ns()), i64::MAX)?;
    }
}

/// Reads the clock of Python's `time.monotonic_ns`, which all processes share.
fn monotonic_ns() -> i64 {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `time` is valid for writes.
    unsafe { libc::clock_gettime(libc::CLOCK_MONOTONIC, &raw mut time) };
    time.tv_sec * 1_000_000_000 + time.tv_nsec
}

impl Generator<'_> {
    fn send(&mut self, link: &mut AeronLink, slots: &[Slot], schedule: &Schedule, released: u64) {
        for command in self.totals.sent..released.min(self.totals.sent + BATCH).min(self.acked + WINDOW) {
            let row = schedule.row(command);
            let slot = slots[row.session as usize];
            if link.push_rows(slot, &[row]) == 0 {
                break;
            }
            self.by_slot[slot].commands.push_back(command);
            self.totals.sent += 1;
        }
        link.flush();
    }

    fn receive(&mut self, link: &mut AeronLink, link_ns: i64) -> Result<(), Error> {
        while let Some(slot) = link.take_ready() {
            let Some(session) = self.by_slot.get_mut(slot) else { continue };
            let count = link.poll(slot, usize::MAX, link_ns)?;
            link.take(slot, count, |event, _| {
                self.totals.events[usize::from(event.kind)] += 1;
                if u16::from(event.kind) != messages::rejected_codec::SBE_TEMPLATE_ID {
                    self.totals.last_seq = self.totals.last_seq.max(event.seq);
                }
                if !is_fill(event)
                    && let Some(offset) = event.number.checked_sub(session.first_number)
                    && let Some(&command) = session.commands.get(offset as usize)
                    && let Some(seq) = self.samples.seqs.get_mut(command as usize)
                {
                    *seq = event.seq;
                }
            });
            let acked_through = link.session(slot).acked_through()?;
            while session.first_number <= acked_through
                && let Some(command) = session.commands.pop_front()
            {
                if let Some(acked_ns) = self.samples.acked_ns.get_mut(command as usize) {
                    *acked_ns = monotonic_ns() as u64;
                }
                session.first_number += 1;
                self.acked += 1;
            }
        }
        Ok(())
    }
}
