//! Orders the calls in progress, so that a wake-up costs the same however many of them wait.

use crate::call_steps::{Call, Lane, Step};
use crate::failure::Failure;
use crate::undelivered::Undelivered;
use crate::wire::Writer;
use client_io::shared::Guard;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::Wake;

/// Steps of one lane after which the locks are released and the results are delivered.
const STEPS_MAX: usize = 1_024;

/// The ids of the reads that the link has woken.
type Woken = Arc<Mutex<Vec<u64>>>;

struct ReadWaker(u64, Woken);

impl Wake for ReadWaker {
    fn wake(self: Arc<Self>) {
        self.1.lock().unwrap_or_else(PoisonError::into_inner).push(self.0);
    }
}

/// The calls of one client, by ids that rise.
#[derive(Default)]
pub struct Lanes {
    /// Each call, and for a read the time at which it is due.
    calls: BTreeMap<u64, (Box<dyn Call>, i64)>,
    /// The ids of the calls in each of [`Lane::ORDERED`].
    ordered: BTreeSet<(Lane, u64)>,
    /// The ids of the reads, by the time at which they are due.
    timers: BTreeSet<(i64, u64)>,
    woken: Woken,
    pub undelivered: Undelivered,
}

impl Lanes {
    pub fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    /// Returns the first call of an ordered lane.
    pub fn first(&self, lane: Lane) -> Option<u64> {
        self.ordered.range((lane, 0)..=(lane, u64::MAX)).next().map(|(_, id)| *id)
    }

    pub fn insert(&mut self, id: u64, call: Box<dyn Call>, link: &mut Guard, now_ns: i64) {
        let due_ns = now_ns.saturating_add(call.wait().recheck_ns(now_ns));
        if let Lane::Read(read) = call.lane() {
            self.timers.insert((due_ns, id));
            link.set_waker(read, Arc::new(ReadWaker(id, Arc::clone(&self.woken))).into());
        } else {
            self.ordered.insert((call.lane(), id));
        }
        self.calls.insert(id, (call, due_ns));
    }

    pub fn remove(&mut self, id: u64) -> Option<Box<dyn Call>> {
        let (call, due_ns) = self.calls.remove(&id)?;
        self.ordered.remove(&(call.lane(), id));
        self.timers.remove(&(due_ns, id));
        Some(call)
    }

    /// Returns the time after which a call must be checked, even if nothing arrives.
    pub fn recheck_ns(&self, now_ns: i64) -> i64 {
        let firsts = Lane::ORDERED.into_iter().filter_map(|lane| self.first(lane));
        let read = self.timers.first().map(|(due_ns, _)| (due_ns - now_ns).max(0));
        firsts.map(|id| self.calls[&id].0.wait().recheck_ns(now_ns)).chain(read).min().unwrap_or(i64::MAX)
    }

    /// Advances the calls that may be able to, and appends the results of those that end. Returns true if one has made
    /// progress, so that the caller must not park.
    pub fn advance(&mut self, link: &mut Guard, now_ns: i64, results: &mut Writer) -> bool {
        let mut has_progress = false;
        for lane in Lane::ORDERED {
            let step_first = |_: &usize| self.first(lane).is_some_and(|id| self.step(id, link, now_ns, results));
            has_progress |= (0..STEPS_MAX).take_while(step_first).count() > 0;
        }
        if !self.timers.is_empty() {
            link.poll_reads(now_ns);
        }
        let mut reads = std::mem::take(&mut *self.woken.lock().unwrap_or_else(PoisonError::into_inner));
        reads.extend(self.timers.range(..=(now_ns, u64::MAX)).take(STEPS_MAX).map(|(_, id)| *id));
        // Even a read that waits on has a new timer, and its step may have woken another.
        has_progress |= !reads.is_empty();
        reads.into_iter().for_each(|id| _ = self.step(id, link, now_ns, results));
        has_progress
    }

    /// Takes a step of a call, unless it has ended. Returns true if it has made progress.
    fn step(&mut self, id: u64, link: &mut Guard, now_ns: i64, results: &mut Writer) -> bool {
        let Some(mut call) = self.remove(id) else { return false };
        let (lane, step) = (call.lane(), call.step(link, now_ns));
        let has_progress = !matches!(step, Ok(Step::Waits)) || call.lane() != lane;
        if report(id, step, results) {
            self.undelivered.insert(id, call.event_before());
        } else {
            self.insert(id, call, link, now_ns);
        }
        has_progress
    }
}

/// Appends the id and the result of a call that has ended, and returns true if it has.
pub fn report(id: u64, step: Result<Step, Failure>, results: &mut Writer) -> bool {
    match step {
        Ok(Step::Waits | Step::Continues) => return false,
        Ok(Step::Done(result)) => _ = results.number(id).number(0).bytes(result.0),
        Err(failure) => failure.write(results.number(id).number(1)),
    }
    true
}
