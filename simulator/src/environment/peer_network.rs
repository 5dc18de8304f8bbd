//! The simulated network between members. Each direction of each link has its own faults.

use crate::environment::random::Random;
use crate::report::{Count, RunReport};
use cluster::config::MemberId;
use cluster::ports::{Lane, Peers};
use std::collections::BTreeMap;

const LATENCY_NS: (i64, i64) = (5_000, 150_000);
/// Messages that a member reads per duty cycle, as in production.
const MESSAGES_PER_POLL: usize = 96;

/// The longest message that passes a small MTU: a status report or an empty block, but no block with a command.
const SMALL_MTU_BYTES: usize = cluster::wire::STATUS_BYTES;

/// Returns the index of a member's machine. A machine's first member has id `index + 1`; each replacement's id is
/// higher by a multiple of the number of machines.
pub fn machine_of(id: MemberId, machines: usize) -> usize {
    (id as usize - 1) % machines
}

/// One direction between two members. Each fault lasts until the time in its field.
#[derive(Clone, Copy, Default)]
pub struct Link {
    /// All messages are lost.
    pub blocked_until_ns: i64,
    /// True if the sender notices that the link is blocked, as with back pressure.
    pub has_back_pressure: bool,
    /// A third of the messages are lost.
    pub lossy_until_ns: i64,
    /// Large messages are lost.
    pub small_mtu_until_ns: i64,
    /// Messages are late, but keep their order within a lane.
    pub slow_until_ns: i64,
    /// A third of the messages arrive again later.
    pub duplicating_until_ns: i64,
    /// A third of the messages are delayed and may be overtaken.
    pub reordering_until_ns: i64,
    /// Arrival time of the last in-order message in each lane.
    last_due_ns: [i64; 2],
}

/// A message between members.
#[derive(Clone)]
pub struct PeerMessage {
    /// The sender's id.
    pub from: MemberId,
    /// The receiver's id.
    pub to: MemberId,
    /// Its lane.
    pub lane: Lane,
    /// Its header and block.
    pub bytes: Vec<u8>,
    /// True if the receiver must reject it.
    pub is_garbage: bool,
}

/// The links between members, and the messages in transit.
pub struct PeerNetwork {
    /// The links by sender and receiver.
    pub links: Vec<Vec<Link>>,
    /// The messages for each member, by arrival time and serial number.
    inboxes: Vec<BTreeMap<(i64, u64), PeerMessage>>,
    serial: u64,
    delay_max_ns: i64,
}

impl PeerNetwork {
    /// Creates a network without faults. A fault delays a message by up to `delay_max_ns`.
    pub fn new(members: usize, delay_max_ns: i64) -> Self {
        let links = vec![vec![Link::default(); members]; members];
        Self { links, inboxes: vec![BTreeMap::new(); members], serial: 0, delay_max_ns }
    }

    /// Ends all faults. Delayed messages stay late.
    pub fn heal(&mut self) {
        for link in self.links.iter_mut().flatten() {
            *link = Link { last_due_ns: link.last_due_ns, ..Link::default() };
        }
    }

    /// Returns true if messages pass between two members in both directions.
    pub fn connects(&self, first: usize, second: usize, now_ns: i64) -> bool {
        self.links[first][second].blocked_until_ns.max(self.links[second][first].blocked_until_ns) <= now_ns
    }

    fn machine(&self, id: MemberId) -> usize {
        machine_of(id, self.links.len())
    }

    /// Returns a member's port for a duty cycle at `now_ns`, with the messages that have arrived. As in production, it
    /// has connections only to `peers`.
    pub fn port(&mut self, id: MemberId, peers: &[MemberId], now_ns: i64) -> PeerPort {
        let member = self.machine(id);
        let is_connected =
            |message: &PeerMessage| message.to == id && (message.is_garbage || peers.contains(&message.from));
        let inbox = &mut self.inboxes[member];
        let arrived =
            std::iter::from_fn(|| Some(inbox.first_entry().filter(|first| first.key().0 <= now_ns)?.remove()));
        let is_refusing = |link: &Link| link.has_back_pressure && now_ns < link.blocked_until_ns;
        PeerPort {
            id,
            refusing: self.links[member].iter().map(is_refusing).collect(),
            received: arrived.filter(is_connected).take(MESSAGES_PER_POLL).collect(),
            sent: Vec::new(),
        }
    }

    /// Returns the time at which a member's next message arrives.
    pub fn due_ns(&self, member: usize) -> i64 {
        self.inboxes[member].first_key_value().map_or(i64::MAX, |((due_ns, _), _)| *due_ns)
    }

    /// Drops the messages that reach a member until `until_ns`.
    pub fn discard(&mut self, member: usize, until_ns: i64) {
        self.inboxes[member].retain(|(due_ns, _), _| *due_ns > until_ns);
    }

    /// Sends a message through the faults of its link.
    pub fn transmit(&mut self, message: PeerMessage, now_ns: i64, random: &mut Random, report: &mut RunReport) {
        let (from, to) = (self.machine(message.from), self.machine(message.to));
        let link = &mut self.links[from][to];
        let mut strikes = |until_ns| now_ns < until_ns && random.one_in(3);
        if now_ns < link.blocked_until_ns || strikes(link.lossy_until_ns) {
            return report.count(Count::PeerMessagesLost);
        }
        if now_ns < link.small_mtu_until_ns && message.bytes.len() > SMALL_MTU_BYTES {
            return report.count(Count::LargeMessagesLost);
        }
        let (is_duplicated, is_overtaken) = (strikes(link.duplicating_until_ns), strikes(link.reordering_until_ns));
        let mut due_ns = now_ns + random.between(LATENCY_NS.0, LATENCY_NS.1);
        if is_overtaken || now_ns < link.slow_until_ns {
            due_ns += random.between(0, self.delay_max_ns);
            report.count(if is_overtaken { Count::PeerMessagesReordered } else { Count::PeerMessagesDelayed });
        }
        if !is_overtaken {
            let last_due_ns = &mut link.last_due_ns[message.lane as usize];
            due_ns = due_ns.max(*last_due_ns);
            *last_due_ns = due_ns;
        }
        if is_duplicated {
            self.deliver(message.clone(), due_ns + random.between(0, 2 * self.delay_max_ns));
            report.count(Count::PeerMessagesDuplicated);
        }
        self.deliver(message, due_ns);
    }

    /// Lets a message arrive at `due_ns`, whatever the faults.
    pub fn deliver(&mut self, message: PeerMessage, due_ns: i64) {
        self.serial += 1;
        let machine = self.machine(message.to);
        self.inboxes[machine].insert((due_ns, self.serial), message);
    }

    /// Returns the last message in transit to a member.
    pub fn last_message_to(&self, member: usize) -> Option<&PeerMessage> {
        self.inboxes[member].values().rfind(|message| !message.is_garbage)
    }
}

/// The network as a member's [`Peers`] for one duty cycle.
pub struct PeerPort {
    id: MemberId,
    /// For each member, true if sending to it fails.
    refusing: Vec<bool>,
    /// The messages that the member reads.
    pub received: Vec<PeerMessage>,
    /// The messages that it has sent.
    pub sent: Vec<PeerMessage>,
}

impl Peers for PeerPort {
    fn send(&mut self, to: MemberId, lane: Lane, header: &[u8], block: &[u8]) -> bool {
        self.sent.push(PeerMessage { from: self.id, to, lane, bytes: [header, block].concat(), is_garbage: false });
        !self.refusing[machine_of(to, self.refusing.len())]
    }

    fn receive(&mut self, on_message: &mut dyn FnMut(MemberId, &[u8])) -> usize {
        self.received.iter().for_each(|message| on_message(message.from, &message.bytes));
        self.received.len()
    }
}
