//! Where the events of one command go.

use crate::protocol::event::Event;
use crate::protocol::hash;

/// The events of one command: each goes to the caller, and into the hash.
pub(crate) struct EventSink<'a> {
    pub(crate) events: &'a mut Vec<Event>,
    pub(crate) hash: &'a mut u64,
}

impl EventSink<'_> {
    #[inline(always)]
    pub(crate) fn emit(&mut self, event: Event) {
        *self.hash = hash::extend(*self.hash, &event);
        // Not `push`: this way the compiler writes the fields straight into their place.
        self.events.extend([event]);
    }
}
