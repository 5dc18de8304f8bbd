//! Members that run only when they have input or their deadline has come, as an agent runs them. Network and disks take
//! no time, so any delay is a member's own.

mod deadlines;
mod forks;
mod settings;
mod window;

use cluster::config::{ClusterConfig, EpochConfig, MemberId};
use cluster::consensus::StoredLog;
use cluster::error::MemberError;
use cluster::member::{Io, Member};
use cluster::ports::{Lane, Now, Peers, Storage};
use cluster::wire::{self, Received};
use engine::logic::LOGIC_VERSION;
use journal::membership::Membership;
use journal::record::HardState;
use journal::recovery::recover;
use journal::ring::{Location, Record, Ring};
use messages::durability::Durability;
use messages::logon_codec::LogonDecoder;
use raft::eraftpb::MessageType;
use sequencer::egress::Outboxes;
use sequencer::egress::long_frame::{LongFrame, PendingEvent};
use sequencer::ingress::intake::ConnectionId;
use sequencer::log::end::LogEnd;
use sequencer::node::ingress::{Ingress, PollAction};
use sequencer::node::responses::{Connect, FlushState, ResponseStreams};
use sequencer::replica::Replica;
use sequencer::sequencer::{KeyLimits, SequencerConfig};
use sequencer::session::users::{User, UserName};
use std::rc::Rc;

const MS: i64 = 1_000_000;
const ELECTION_TIMEOUT_NS: i64 = 500 * MS;
/// No multiple of Raft's tick, so a block is on time only if it has a deadline of its own.
const BLOCK_INTERVAL_NS: i64 = 333 * MS;
const WAL_BYTES: usize = 1 << 20;
const CLUSTER: [u8; 16] = [7; 16];

struct Cluster {
    /// Each member with its disk and its deadline.
    members: Vec<(Member<NoClients>, Disk, i64)>,
    network: Network,
    now_ns: i64,
    /// The members that have stopped. Only a fork may stop one.
    forked: Vec<MemberId>,
}

impl Cluster {
    fn serving() -> Self {
        let members = (1..=3).map(|id| (new_member(id), Disk(None), 0)).collect();
        let mut cluster = Self { members, network: Network::default(), now_ns: 0, forked: Vec::new() };
        cluster.run_until(|member| member.node().is_some());
        cluster
    }

    /// Runs until the end of the first instant at which a member meets the condition.
    fn run_until(&mut self, condition: impl Fn(&Member<NoClients>) -> bool) {
        while !self.members.iter().any(|(member, ..)| condition(member)) {
            self.now_ns = self.members.iter().map(|(.., due_ns)| *due_ns).min().unwrap();
            assert!(self.now_ns < 20 * ELECTION_TIMEOUT_NS);
            assert!((0..1_000).any(|_| !self.run_woken()), "a member never parks");
        }
    }

    /// Runs one duty cycle of each member that is due or has input. Returns false if none has.
    fn run_woken(&mut self) -> bool {
        let (now, mut has_run) = (at(self.now_ns), false);
        for (member, disk, due_ns) in &mut self.members {
            self.network.own = member.consensus.config().id;
            let has_input = disk.0.is_some() || !self.network.inboxes[self.network.own as usize].is_empty();
            if has_input || *due_ns <= self.now_ns {
                let mut io = Io { ingress: &mut NoClients, peers: &mut self.network, storage: disk };
                let work = member.duty_cycle(now, &mut io, &mut ()).unwrap_or_else(|error| {
                    assert!(matches!(error, MemberError::Forked { .. }), "{error:?}");
                    self.forked.push(member.consensus.config().id);
                    0
                });
                *due_ns = self.now_ns + if work > 0 { 0 } else { member.until_due_ns(now) };
                has_run = true;
            }
        }
        self.members.retain(|(member, ..)| !self.forked.contains(&member.consensus.config().id));
        has_run
    }
}

fn at(steady_ns: i64) -> Now {
    Now { steady_ns, wall_ns: steady_ns + 1_700_000_000_000 * MS }
}

fn new_member(id: MemberId) -> Member<NoClients> {
    let config = ClusterConfig {
        cluster: CLUSTER,
        id,
        peers: (1..=3).filter(|peer| *peer != id).collect(),
        first_membership: Membership::first((1..=3).collect(), Default::default()),
        election_timeout_ns: ELECTION_TIMEOUT_NS,
        stall_timeout_ns: 2 * ELECTION_TIMEOUT_NS,
        presence_timeout_ns: ELECTION_TIMEOUT_NS,
        retained_bytes: WAL_BYTES,
        settings_digest: 0,
    };
    let (durability, tick_interval_ns, logic_version) = (Durability::Quorum, BLOCK_INTERVAL_NS, LOGIC_VERSION);
    let sequencer = SequencerConfig {
        durability,
        tick_interval_ns,
        session_expiry_ns: 0,
        key_limits: KeyLimits::DEFAULT,
        logic_version,
    };
    let epoch = EpochConfig {
        sequencer,
        assigned: Vec::new(),
        granted: Vec::new(),
        users: Default::default(),
        listed_users_only: false,
    };
    let (_, mut file) = Ring::create(WAL_BYTES, 7, HardState::default(), 0);
    file.resize(WAL_BYTES, 0);
    let stored = StoredLog {
        checkpointed: LogEnd::START,
        file: &file,
        wal: recover(&file, 0).unwrap(),
        lost: Default::default(),
        salvaged: &[],
    };
    Member::new(config, epoch, stored, Replica::default(), NoClients, at(0))
}

#[derive(Default)]
struct Network {
    /// The member that is running.
    own: MemberId,
    inboxes: [Vec<(MemberId, Vec<u8>)>; 4],
    /// The index of each acknowledgement so far.
    acknowledged: Vec<u64>,
}

impl Peers for Network {
    fn send(&mut self, to: MemberId, _: Lane, header: &[u8], block: &[u8]) -> bool {
        let bytes = [header, block].concat();
        if let Ok(Received::Raft { message, .. }) = wire::decode(&CLUSTER, &bytes)
            && message.msg_type == MessageType::MsgAppendResponse
        {
            self.acknowledged.push(message.index);
        }
        self.inboxes[to as usize].push((self.own, bytes));
        true
    }

    fn receive(&mut self, on_message: &mut dyn FnMut(MemberId, &[u8])) -> usize {
        let messages = std::mem::take(&mut self.inboxes[self.own as usize]);
        messages.iter().for_each(|(from, bytes)| on_message(*from, bytes));
        messages.len()
    }
}

struct Disk(Option<Record>);

#[rustfmt::skip]
impl Storage for Disk {
    fn write(&mut self, record: Record) { self.0 = Some(record); }
    fn poll_written(&mut self) -> Option<Record> { self.0.take() }
    fn publish(&mut self, _: Location, _: &std::sync::Arc<[u8]>) {}
    fn checkpointed(&mut self) -> u64 { 0 }
    fn is_full(&self) -> bool { false }
}

struct NoClients;

#[rustfmt::skip]
impl Ingress for NoClients {
    fn refresh(&mut self) -> usize { 0 }
    fn stream_id(&self, _: usize) -> i64 { 0 }
    fn receive(&mut self, _: usize, _: &mut dyn FnMut(&[u8]) -> PollAction) -> Result<usize, String> { Ok(0) }
}

#[rustfmt::skip]
impl Outboxes for NoClients {
    fn push(&mut self, _: ConnectionId, _: usize, _: impl FnOnce(&mut [u8]) -> usize) -> bool { false }
    fn push_event(&mut self, _: ConnectionId, _: &Rc<LongFrame>, _: PendingEvent) -> bool { false }
    fn drop_events(&mut self, _: &Rc<LongFrame>) {}
    fn push_to_all(&mut self, _: usize, _: impl Fn(&mut [u8]) -> usize) {}
    fn end_message(&mut self, _: ConnectionId) {}
}

#[rustfmt::skip]
impl ResponseStreams for NoClients {
    fn add(&mut self, _: ConnectionId, _: i64) {}
    fn connect(&mut self, _: ConnectionId, _: &Connect) -> bool { false }
    fn authenticate(&mut self, _: ConnectionId, _: &LogonDecoder, _: &[u8]) -> Option<User> { None }
    fn user(&self, _: UserName) -> Option<User> { None }
    fn flush(&mut self, _: &mut Vec<ConnectionId>) -> FlushState { FlushState::Sent }
    fn cut(&mut self, _: ConnectionId) {}
    fn remove(&mut self, _: ConnectionId) {}
}
