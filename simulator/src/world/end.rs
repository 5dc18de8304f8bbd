//! The end of a run: faults are cleared, all actors finish, and the final states are compared.

use super::World;
use crate::actors::client::SimulatedClient;
use crate::checkers::snapshots;
use messages::durability::Durability;
use sequencer::replica::Replica;

impl World {
    /// Clears the lasting faults.
    pub fn clear_faults(&mut self) {
        self.servers.clear_faults();
        self.context.network.unreachable_until_ns.clear();
        self.clients.iter_mut().for_each(|client| client.stalled_until_ns = 0);
        for client in self.links.iter_mut().chain(self.readers.iter_mut().map(|reader| &mut reader.client)) {
            client.stall(0);
            client.wire.clear_faults();
        }
    }

    /// Returns true if no actor has anything left to do.
    pub fn is_settled(&self) -> bool {
        let Some(node) = self.servers.settled_node() else { return false };
        let has_all_events = |client: &SimulatedClient| {
            client.event_stream().is_none_or(|event_stream| {
                event_stream.is_complete(self.context.checker.session_log(), node.sequencer.epoch())
            })
        };
        self.clients.iter().all(|client| client.is_settled() && has_all_events(client))
            && self.unsettled_links().next().is_none()
    }

    fn unsettled_links(&self) -> impl Iterator<Item = String> {
        let epoch = self.servers.node().map_or(0, |node| node.sequencer.epoch());
        let readers = self.readers.iter().filter_map(|reader| reader.unsettled(&self.context.checker));
        self.links.iter().filter_map(move |client| client.unsettled(&self.context.checker, epoch)).chain(readers)
    }

    /// Describes the actors that have not settled.
    pub fn unsettled(&self) -> String {
        let clients = self.clients.iter().enumerate().filter(|(_, client)| !client.is_settled());
        let descriptions: Vec<_> = clients
            .map(|(index, client)| {
                let (next, acked) = client.numbers();
                format!("client {index} (session {:?}) has responses up to {acked} of {}", client.session(), next - 1)
            })
            .chain(self.unsettled_links())
            .collect();
        let node = self.servers.describe();
        format!(
            "{node}; {}",
            if descriptions.is_empty() { "every client is done".into() } else { descriptions.join(", ") }
        )
    }

    /// Runs the final checks on a settled world: a replay of the disk gives the live node's hashes, and holds every
    /// acknowledged command.
    pub fn check_end(&mut self) {
        self.context.checker.settled();
        let mut replica = Replica::default();
        for block in self.servers.log() {
            if let Err(error) = replica.apply_block(block, |_, _, _| {}) {
                return self.context.checker.report_violation(|| format!("a block cannot be replayed: {error:?}"));
            }
        }
        if let Some(node) = self.servers.node() {
            self.context.checker.audit_funds(node.sequencer.replica(), "the live node");
            let hashes = |replica: &Replica| (replica.state_hash(), replica.engine().outcome_hash());
            let (live, replayed) = (hashes(node.sequencer.replica()), hashes(&replica));
            if live != replayed {
                self.context
                    .checker
                    .report_violation(|| format!("the live node's hashes are {live:x?}, a replay's {replayed:x?}"));
            }
        }
        let (checker, name) = (&mut self.context.checker, "a replica loaded from a snapshot");
        match snapshots::check(self.servers.log()) {
            Ok(loaded) => checker.audit_funds(&loaded, name),
            Err(violation) => checker.report_violation(|| format!("{name}: {violation}")),
        }
        self.links.iter().for_each(|client| client.check_end(&mut self.context.checker));
        self.readers.iter().for_each(|reader| reader.check_end(&mut self.context.checker));
        for client in &self.clients {
            if let Some(Err(description)) =
                client.event_stream().map(|event_stream| event_stream.check(self.context.checker.session_log()))
            {
                self.context.checker.report_violation(|| description);
            }
            let Some(session) = client.session() else { continue };
            let (_, acked) = client.numbers();
            // A client learns at its next logon that a `relaxed` crash has lost commands, and a locked-out client gets
            // no logon.
            let may_be_unaware_of_loss = client.is_locked_out() && self.config.durability == Durability::Relaxed;
            if acked > 0 && !may_be_unaware_of_loss && !self.context.checker.is_committed((session, acked)) {
                self.context.checker.report_violation(|| {
                    format!("command {acked} of session {session} was acknowledged but is not in the log")
                });
            }
        }
    }
}
