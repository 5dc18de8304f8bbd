//! Injects the faults of clients and their connections, and passes the others to the servers.

use super::{FAULT_DURATION_NS, World, new_clients, new_readers};
use crate::actors::logon::{Handshake, connect, frames, log_on};
use crate::actors::recorder::state::Recorders;
use crate::actors::users::{find_user, intruder};
use crate::environment::network::{ChannelId, Network};
use crate::faults::Fault;
use crate::report::Count;
use crate::servers::{Injection, Servers};
use sequencer::ingress::intake::Claim;
use sequencer::log::frame::{COMMAND_HEADER_BYTES, CommandFrame};

/// A client that logs on to another client's session and disconnects immediately.
pub(super) struct TakeoverClient {
    channel_id: ChannelId,
    claim: Claim,
}

impl World {
    /// Returns the range of the duration of a lasting fault.
    pub(super) fn fault_duration_ns(&self) -> (i64, i64) {
        match &self.servers {
            Servers::Single(_) => FAULT_DURATION_NS,
            Servers::Cluster(cluster) => cluster.profile.fault_duration_ns,
        }
    }

    /// Injects a fault that lasts for a random time.
    pub(super) fn inject(&mut self, injection: Injection) {
        let (shortest_ns, longest_ns) = self.fault_duration_ns();
        let duration_ns = self.context.random.between(shortest_ns, longest_ns);
        self.inject_for(injection, duration_ns);
    }

    /// Injects a fault. A lasting fault ends after `duration_ns`.
    pub fn inject_for(&mut self, (fault, target): Injection, duration_ns: i64) {
        let end_ns = self.context.now_ns + duration_ns;
        self.context.report.mix_into_trace(fault as u64);
        match fault {
            Fault::Cut => self.cut(),
            Fault::Reconnect => self.force_reconnect(target),
            Fault::Corrupt => self.corrupt(&self.context.network.ids()),
            Fault::DuplicateCommand => self.duplicate_command(&self.context.network.ids()),
            Fault::SlowConsumer => {
                if let Some(index) = self.random_client() {
                    match self.clients.get_mut(index) {
                        Some(client) => client.stalled_until_ns = end_ns,
                        None => self.links[index - self.clients.len()].stall(end_ns),
                    }
                    self.context.report.count(Count::SlowConsumers);
                }
            }
            Fault::Takeover => self.start_takeover(target),
            Fault::Operator => {}
            Fault::Recover => self.recover(),
            _ => self.servers.inject((fault, target), end_ns, &mut self.context),
        }
    }

    /// Injects a fault into the connection that a link uses. After a cut, its network stays down for `duration_ns`.
    pub(super) fn inject_into_link(&mut self, fault: Fault, index: usize, duration_ns: i64) {
        let (client, context) = (&mut self.links[index], &mut self.context);
        let (channel, end_ns) =
            (client.link.endpoint().and_then(|it| client.wire.channel(it)), context.now_ns + duration_ns);
        context.report.mix_into_trace(fault as u64);
        match fault {
            Fault::Cut => {
                context.report.add(Count::Cuts, channel.is_some_and(|id| context.network.cut(id)).into());
                client.wire.abandon(context);
                client.wire.down_until_ns = end_ns;
            }
            Fault::Reconnect => {
                client.wire.abandon(context);
                context.report.count(Count::ForcedReconnects);
            }
            Fault::SlowConsumer => {
                client.stall(end_ns);
                context.report.count(Count::SlowConsumers);
            }
            Fault::Corrupt => self.corrupt(channel.as_slice()),
            Fault::DuplicateCommand => self.duplicate_command(channel.as_slice()),
            other => unreachable!("{other:?} is not a fault of a connection"),
        }
        self.links[index].wake();
    }

    /// Recovers a cluster from one of its disks. New clients take the place of the old ones.
    fn recover(&mut self) {
        let (Servers::Cluster(cluster), context) = (&mut self.servers, &mut self.context) else { return };
        let Some(blocks) = cluster.surviving_log(context) else { return };
        let kept = blocks.iter().zip(cluster.checker.log()).take_while(|(new, old)| new == old).count();
        context.report.count(Count::Recoveries);
        context.report.add(Count::BlocksAbandoned, (cluster.checker.log().len() - kept) as u64);
        context.checker.continue_from(&blocks);
        context.network = Network::default();
        cluster.continue_from(&blocks, context);
        (self.clients, self.links) = new_clients(&self.config, &self.servers, &mut context.random);
        self.readers = new_readers(&self.config, &mut context.random);
        context.recorders = Recorders::new(self.config.nodes, self.config.real_clients);
        self.takeover_clients.clear();
    }

    /// Returns a random index into the concatenation of `clients` and `links`.
    fn random_client(&mut self) -> Option<usize> {
        let count = (self.clients.len() + self.links.len()) as u64;
        (count > 0).then(|| self.context.random.below(count) as usize)
    }

    fn cut(&mut self) {
        if let Some(id) = self.context.random.pick(&self.context.network.ids())
            && self.context.network.cut(id)
        {
            self.context.report.count(Count::Cuts);
        }
    }

    /// Makes a client abandon its connection while messages are in transit. With a `target`, the client connects to
    /// that node next.
    fn force_reconnect(&mut self, target: Option<usize>) {
        let Some(index) = self.random_client() else { return };
        if let Some(index) = index.checked_sub(self.clients.len()) {
            self.links[index].wire.abandon(&mut self.context);
            self.context.report.count(Count::ForcedReconnects);
        } else if self.clients[index].connection().is_some() {
            self.clients[index].disconnect(self.context.now_ns, &mut self.context.network);
            self.clients[index].members.hint = target;
            self.context.report.count(Count::ForcedReconnects);
        }
    }

    /// Flips a bit in the body of a command in transit. Only the frame's CRC can reveal the damage.
    fn corrupt(&mut self, channels: &[ChannelId]) {
        let Some(id) = self.context.random.pick(channels) else { return };
        let channel = self.context.network.get_mut(id);
        let body = channel.and_then(|channel| channel.up.in_transit().find_map(|message| first_body(message)));
        if let Some(body) = body {
            let bit = self.context.random.below(8 * body.len().min(8) as u64) as usize;
            body[bit / 8] ^= 1 << (bit % 8);
            self.context.report.count(Count::Corrupted);
        }
    }

    fn duplicate_command(&mut self, channels: &[ChannelId]) {
        let Some(id) = self.context.random.pick(channels) else { return };
        let delay_ns = self.context.random.between(1_000, 1_000_000);
        let Some(channel) = self.context.network.get_mut(id) else { return };
        let last = channel.up.in_transit().last().cloned();
        if let Some(message) = last.filter(|message| CommandFrame::read(message).is_ok()) {
            channel.up.send(self.context.now_ns + delay_ns, message);
            self.context.report.count(Count::Duplicated);
        }
    }

    fn start_takeover(&mut self, target: Option<usize>) {
        let Some(index) = self.random_client() else { return };
        let victim = match index.checked_sub(self.clients.len()).map(|index| &self.links[index]) {
            Some(client) => client.session().zip(find_user(client.link.config().user)),
            None => self.clients[index].session().zip(Some(self.clients[index].user())),
        };
        let Some((session, owner)) = victim else { return };
        let (is_intruder, instance) = (self.context.random.one_in(2), self.context.random.next_u64());
        let user = if is_intruder { intruder() } else { owner };
        let claim = Claim { session, instance, user, ..Claim::default() };
        let node = target.or_else(|| self.cluster()?.leader()).unwrap_or(0);
        let channel_id = self.context.network.connect(node);
        let Some(channel) = self.context.network.get_mut(channel_id) else { return };
        channel.up.send(self.context.now_ns, connect(channel_id));
        self.takeover_clients.push(TakeoverClient { channel_id, claim });
        self.context.report.count(if is_intruder { Count::Intruders } else { Count::Takeovers });
    }

    /// Lets each takeover client that has received its challenge log on.
    pub(super) fn step_takeover_clients(&mut self) {
        let (network, now_ns) = (&mut self.context.network, self.context.now_ns);
        self.takeover_clients.retain(|client| {
            let Some(channel) = network.get_mut(client.channel_id) else { return false };
            let Some(message) = channel.down.receive(now_ns) else { return true };
            if let Some(Handshake::Challenge(nonce)) = frames(&message).find_map(Handshake::read) {
                channel.up.send(now_ns, log_on(&client.claim, client.claim.user, 1, &nonce));
            }
            channel.closed_ns = Some(now_ns);
            false
        });
    }
}

/// Returns the body of the first command in a message, unless it is empty.
fn first_body(message: &mut [u8]) -> Option<&mut [u8]> {
    let end = CommandFrame::read(message).ok()?.bytes.len();
    message.get_mut(COMMAND_HEADER_BYTES..end).filter(|body| !body.is_empty())
}

#[cfg(test)]
mod tests {
    use super::first_body;
    use sequencer::log::frame::{COMMAND_HEADER_BYTES, CommandFields, write_command_header};

    #[test]
    fn only_non_empty_command_bodies_are_corrupted() {
        let message = |body: &[u8]| {
            let mut bytes = [vec![0; COMMAND_HEADER_BYTES], body.to_vec()].concat();
            write_command_header(&mut bytes, &CommandFields::default(), body.len());
            bytes
        };
        assert_eq!(first_body(&mut message(b"order")).as_deref(), Some(&b"order"[..]));
        assert_eq!(first_body(&mut message(b"")), None);
        assert_eq!(first_body(&mut [0; 80]), None);
    }
}
