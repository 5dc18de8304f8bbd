//! Batches lookups of the instrument list. A client needs a lookup that begins after its request: an earlier one may
//! miss an instrument that was just defined.

use crate::conductor::ClientId;

/// The clients that the running lookup serves, and those that wait for the next one.
#[derive(Default)]
pub struct InstrumentLookups {
    running: Vec<ClientId>,
    next: Vec<ClientId>,
}

impl InstrumentLookups {
    /// Adds a client's request. Returns true if a lookup has to be started for it.
    pub fn add(&mut self, client: ClientId) -> bool {
        let is_idle = self.running.is_empty();
        if is_idle { &mut self.running } else { &mut self.next }.push(client);
        is_idle
    }

    /// Ends the running lookup. Returns its clients, and whether another lookup must be started.
    pub fn finish(&mut self) -> (Vec<ClientId>, bool) {
        let served = std::mem::replace(&mut self.running, std::mem::take(&mut self.next));
        (served, !self.running.is_empty())
    }
}
