//! Interface for clients that the caller controls, as the Python `SimulatedVenue` does.

use super::World;
use crate::actors::client::SimulatedClient;
use crate::environment::random::Random;
use crate::report::Count;
use sequencer::ingress::claim_fields::ClaimFields;
use sequencer::replica::LogPosition;
use sequencer::session::users::{OPERATOR, User};
use std::collections::BTreeMap;

impl World {
    /// Adds a controlled client that logs on with this claim. Returns its index.
    pub fn add_client(&mut self, fields: ClaimFields) -> usize {
        let (random, authenticated) = (Random::new(self.random.next_u64()), User::default());
        let user = if fields.on_behalf_of == OPERATOR {
            authenticated
        } else {
            User { name: fields.on_behalf_of, ..authenticated }
        };
        self.clients.push(SimulatedClient::new(random, user, None).with_claim(fields, authenticated));
        self.clients.len() - 1
    }

    /// Returns the client at this index.
    pub fn client(&mut self, index: usize) -> &mut SimulatedClient {
        &mut self.clients[index]
    }

    /// Sends a command from a client, if it is logged on and its window is not full. Returns the command number.
    pub fn send(&mut self, index: usize, body: &[u8]) -> Option<u64> {
        let number = self.clients[index].send(body, &mut self.checker)?;
        self.report.count(Count::Commands);
        Some(number)
    }

    /// Returns a client's session id and the traded value of each of its orders, from the committed log. Returns `None`
    /// until that log holds every event that the client has.
    pub fn traded_values(&mut self, index: usize) -> Option<(u32, BTreeMap<u64, i128>)> {
        let client = &self.clients[index];
        let (session, event_stream) = (client.session()?, client.event_stream()?);
        let committed = self.checker.follower().sessions().get(session)?.event_count;
        (committed >= event_stream.last_event_number())
            .then(|| (session, self.checker.session_log().traded_values(session)))
    }

    /// Closes a client. It discards its pending commands, whose numbers may then be reused.
    pub fn close_client(&mut self, index: usize) {
        if let Some(session) = self.clients[index].session() {
            self.checker.pending_discarded(session);
        }
        self.clients[index].close(self.now_ns, &mut self.network);
    }

    /// Returns the end of the committed log.
    pub fn log_position(&self) -> LogPosition {
        LogPosition { index: self.disk.log().len() as u64, hash: self.checker.last_header() }
    }
}
