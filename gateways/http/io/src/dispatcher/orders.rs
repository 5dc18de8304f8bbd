//! The state of a session that the dispatcher shares with the application.

use engine::rows::EventRow;
use sequencer_io::lock::lock;
use std::sync::{Mutex, MutexGuard};
use web::trading::batches::Batches;
use web::trading::codec::Codec;
use web::trading::orders::{CommandResult, OrderTracker};

/// An owner's orders, and the requests in progress. Only one thread at a time uses each, so the locks are not
/// contended: a worker thread replays the history into the tracker, before the event loop takes it over.
#[derive(Default)]
pub struct SessionOrders {
    tracker: Mutex<OrderTracker>,
    batches: Mutex<Batches>,
}

// SAFETY: the tracker holds every clone of its reference-counted ids, so they change threads together.
unsafe impl Send for SessionOrders {}
// SAFETY: the mutexes admit one thread, so sharing only moves the values between threads.
unsafe impl Sync for SessionOrders {}

impl SessionOrders {
    /// Locks the orders, even after a panic: that has failed its own request.
    pub fn tracker(&self) -> MutexGuard<'_, OrderTracker> {
        lock(&self.tracker)
    }

    /// Locks the requests in progress.
    pub fn batches(&self) -> MutexGuard<'_, Batches> {
        lock(&self.batches)
    }

    /// Applies events. Returns the results that belong to no batch, or `None` if events were missed.
    pub fn apply(&self, events: &[EventRow], codec: &Codec) -> Option<Vec<CommandResult>> {
        self.batches().on_events(events, &mut self.tracker(), codec)
    }
}
