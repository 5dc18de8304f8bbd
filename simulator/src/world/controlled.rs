//! Interface for clients that the caller controls, as the Python `SimulatedVenue` does.

use super::World;
use crate::actors::client::SimulatedClient;
use crate::environment::random::Random;
use crate::faults::Fault;
use crate::report::Count;
use sequencer::ingress::claim_fields::ClaimFields;
use sequencer::replica::LogPosition;
use sequencer::session::users::{OPERATOR, User};
use std::collections::BTreeMap;

impl World {
    /// Adds a controlled client that logs on with this claim. Returns its index.
    pub fn add_client(&mut self, fields: ClaimFields) -> usize {
        let (random, authenticated) = (Random::new(self.context.random.next_u64()), User::default());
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
        let number = self.clients[index].send(body, &mut self.context.checker)?;
        self.context.report.count(Count::Commands);
        Some(number)
    }

    /// Returns a client's session id and the traded value of each of its orders, from the committed log. Returns `None`
    /// until that log holds every event that the client has.
    pub fn traded_values(&mut self, index: usize) -> Option<(u32, BTreeMap<u64, i128>)> {
        let client = &self.clients[index];
        let (session, event_stream) = (client.session()?, client.event_stream()?);
        let committed = self.context.checker.follower().sessions().get(session)?.event_count;
        (committed >= event_stream.last_event_number())
            .then(|| (session, self.context.checker.session_log().traded_values(session)))
    }

    /// Closes a client. It discards its pending commands, whose numbers may then be reused.
    pub fn close_client(&mut self, index: usize) {
        if let Some(session) = self.clients[index].session() {
            self.context.checker.pending_discarded(session);
        }
        self.clients[index].close(self.context.now_ns, &mut self.context.network);
    }

    /// Crashes the node.
    pub fn crash(&mut self) {
        self.servers.inject((Fault::Crash, None), self.context.now_ns, &mut self.context);
    }

    /// Restarts the node gracefully: it first finishes everything that it has stamped.
    pub fn restart(&mut self) {
        self.servers.inject((Fault::Restart, None), self.context.now_ns, &mut self.context);
    }

    /// Returns the end of the committed log.
    pub fn log_position(&self) -> LogPosition {
        LogPosition { index: self.servers.log().len() as u64, hash: self.context.checker.last_header_hash() }
    }
}
