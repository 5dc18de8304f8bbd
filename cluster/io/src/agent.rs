//! A member's agent thread: runs the core's duty cycle over Aeron and the disk thread, and does the housekeeping.

use crate::Member;
use crate::control::{Control, NewUsers};
use crate::disk::{self, Disk};
use crate::error::{member_error, wal_error};
use crate::peers::AeronPeers;
use crate::reporter::Reporter;
use aeron_io::sender_parking::SenderWaker;
use cluster::error::MemberError;
use cluster::member::Io;
use cluster::ports::Now;
use journal_io::WalFiles;
use journal_io::broadcast::{JOURNAL_CAPACITY_BYTES, Transmitter};
use sequencer::log::stored::BlockCodec;
use sequencer_io::clock::{steady_ns, wall_ns};
use sequencer_io::error::{Code, Error, panic_text};
use sequencer_io::node::counters::Counters;
use sequencer_io::node::idle::AgentIdle;
use sequencer_io::node::ingress::Ingress;
use sequencer_io::node::notices::WarningThrottle;
use sequencer_io::node::readers::Readers;
use sequencer_io::node::relief::{Duty, OnDuty, with_relief};
use std::convert::Infallible;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

/// Interval of a busy agent's housekeeping: counters, log events and new connections. It also precedes each park.
const HOUSEKEEPING_INTERVAL_NS: i64 = 1_000_000;
/// The longest park, whatever the election timeout. The connections to the peers would take a longer one for a pause.
const PARK_MAX_NS: i64 = 50_000_000;
/// Time that a stopped member keeps running, so that its driver sends its last responses and its vote for its
/// successor.
const LINGER_NS: i64 = 50_000_000;

/// The reason for which a member's agent has ended without an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExitReason {
    /// The member was asked to stop.
    Stopped,
    /// The member must copy the blocks through this index from another member's segments.
    Behind(u64),
}

/// The state of a member's agent thread.
pub struct Agent {
    /// The member core.
    pub member: Member,
    ingress: Ingress,
    peers: AeronPeers,
    reporter: Reporter,
    readers: Readers,
    warnings: WarningThrottle,
    idle: AgentIdle,
    /// Wakes the driver for the messages to peers.
    sender: Option<SenderWaker>,
    /// The ring of committed blocks.
    broadcast: Option<Transmitter>,
    codec: BlockCodec,
}

// SAFETY: the agent's pointers are to Aeron objects and counters, which any one thread at a time may use. It holds
// every clone of its reference-counted frames, so they change threads together.
unsafe impl Send for Agent {}

/// The result of a member's agent.
type Exit = Result<ExitReason, Error>;

/// An agent with its disk and its supervisor.
struct MemberDuty<'a> {
    agent: &'a mut Agent,
    disk: Disk<'a>,
    control: &'a Control,
    has_disk_failed: &'a (dyn Fn() -> bool + Sync),
    housekeeping_ns: i64,
    end_ns: i64,
    is_back_pressured: bool,
}

impl Duty for MemberDuty<'_> {
    type End = Exit;

    fn relieve(&mut self) -> Result<Duration, Exit> {
        let now = now();
        let (work, until_due_ns, must_poll) = (self.cycle(now, false)?, self.until_due_ns(now), self.must_poll());
        Ok(self.agent.idle.next_cycle(work, until_due_ns, must_poll))
    }
}

impl MemberDuty<'_> {
    /// Runs a duty cycle, and the housekeeping if that is due or the agent is about to park.
    fn cycle(&mut self, now: Now, is_parking: bool) -> Result<usize, Exit> {
        let Self { agent, disk, control, .. } = self;
        let mut work = agent.duty_cycle(now, disk, control)?;
        self.is_back_pressured = agent.send_offers();
        agent.transmit_published();
        if let Some(latency_ns) = disk.latency_ns.take() {
            agent.reporter.commits.commit.add(latency_ns, 1);
        }
        disk.end_cycle(now.steady_ns, work, agent.member.node().is_some());
        if work == 0 && is_parking || now.steady_ns >= self.housekeeping_ns {
            self.housekeeping_ns = now.steady_ns + HOUSEKEEPING_INTERVAL_NS;
            work += agent.housekeeping(now, control).map_err(Err)?;
            self.is_back_pressured |= agent.send_offers();
            if agent.member.has_stopped(now) {
                self.end_ns = self.end_ns.min(now.steady_ns + LINGER_NS);
            }
            if now.steady_ns >= self.end_ns || (self.has_disk_failed)() {
                return Err(Ok(ExitReason::Stopped));
            }
        }
        Ok(work)
    }

    fn until_due_ns(&self, now: Now) -> i64 {
        self.agent.member.until_due_ns(now).min(PARK_MAX_NS)
    }

    fn must_poll(&mut self) -> bool {
        self.is_back_pressured
            || self.control.is_stopping()
            || self.agent.member.connections().is_some_and(|connections| connections.must_poll())
    }
}

fn run_cycles(duty: &mut OnDuty<MemberDuty>, files: &WalFiles) -> Result<Infallible, Exit> {
    loop {
        let (now, is_parking) = (now(), duty.agent.idle.strategy.is_parking());
        let work = duty.cycle(now, is_parking)?;
        if let Some(record) = duty.disk.inline.take() {
            let mut written = Ok(0);
            let relieved = duty.blocking(|| written = disk::timed_write(files, &record));
            duty.disk.written_inline(record, written).map_err(|error| Err(wal_error(error)))?;
            relieved?; // second, so that no other exit hides a failed flush
        } else if work == 0 && is_parking {
            let until_due_ns = duty.until_due_ns(now).min(duty.disk.due_ns() - now.steady_ns);
            let must_poll = duty.must_poll();
            duty.agent.idle.park(until_due_ns, must_poll);
            duty.housekeeping_ns = steady_ns() + HOUSEKEEPING_INTERVAL_NS;
        } else {
            duty.agent.idle.strategy.after(work);
        }
    }
}

/// Reads both clocks.
#[inline]
pub fn now() -> Now {
    Now { steady_ns: steady_ns(), wall_ns: wall_ns() }
}

impl Agent {
    /// Creates an agent, ready to run.
    pub fn new(
        member: Member,
        ingress: Ingress,
        peers: AeronPeers,
        (counters, readers): (Counters, Readers),
        idle: AgentIdle,
        sender: Option<SenderWaker>,
        broadcast: Option<Transmitter>,
    ) -> Self {
        let reporter = Reporter::new(counters);
        let (warnings, codec) = Default::default();
        Self { member, ingress, peers, reporter, readers, warnings, idle, sender, broadcast, codec }
    }

    /// Runs the member in this thread, beside its disk and relief threads, until the member has stopped, fallen behind
    /// or failed. Only this thread is pinned to `core`.
    pub fn run(&mut self, files: &WalFiles, control: &Control, core: Option<usize>) -> Result<ExitReason, Error> {
        let (disk, disk_thread) = disk::connect(&control.disk);
        let agent = &control.agent;
        std::thread::scope(|scope| {
            let builder = std::thread::Builder::new().name("seriatim-wal".into());
            let thread = builder.spawn_scoped(scope, move || disk_thread.run(files, agent)).map_err(wal_error)?;
            let duty = MemberDuty {
                agent: self,
                disk,
                control,
                has_disk_failed: &|| thread.is_finished(),
                housekeeping_ns: 0,
                end_ns: i64::MAX,
                is_back_pressured: false,
            };
            let ended = catch_unwind(AssertUnwindSafe(|| {
                with_relief(duty, agent, core, |duty| {
                    let Err(exit) = run_cycles(duty, files);
                    exit
                })
            }));
            let written = thread.join().map_err(|panic| Error::new(Code::Panic, panic_text(&*panic)))?;
            let ended = ended.map_err(|panic| Error::of_panic(self.member.replica(), &*panic))??;
            written.map(|()| ended).map_err(wal_error)
        })
    }

    fn duty_cycle(&mut self, now: Now, storage: &mut Disk, control: &Control) -> Result<usize, Exit> {
        self.reporter.statistics.end_cycle(self.member.consensus.time_ns(now));
        let stamped = self.stamped();
        let mut io = Io { ingress: &mut self.ingress, peers: &mut self.peers, storage };
        let work = self.member.duty_cycle(now, &mut io, &mut self.reporter).map_err(|error| match error {
            MemberError::Behind { index, .. } => Ok(ExitReason::Behind(index)),
            error => Err(member_error(error, self.member.replica())),
        })?;
        if let Some(node) = self.member.node_mut().filter(|node| node.denied.is_some()) {
            self.warnings
                .denied(node, &mut self.ingress, now.steady_ns)
                .inspect(|notice| control.notices.push(*notice));
        }
        // The end of a lost connection is stamped after the cycle's write, so another cycle must follow.
        Ok(work.max(usize::from(self.stamped() != stamped)))
    }

    /// Has the driver send the new messages to peers. Returns true if others wait for the end of back pressure.
    fn send_offers(&mut self) -> bool {
        let offers = self.peers.take_offers();
        if let Some(sender) = self.sender.as_ref().filter(|_| offers.has_sent) {
            sender.wake();
        }
        offers.is_back_pressured
    }

    fn stamped(&self) -> Option<u64> {
        self.member.node().map(|node| node.sequencer.positions().stamped)
    }

    /// Passes the newly published blocks to the journal's followers. They read a backlog from the files, because it
    /// would delay the duty cycle only to lap them.
    fn transmit_published(&mut self) {
        let (consensus, mut total_bytes) = (&self.member.consensus, 0);
        let Some(ring) = self.broadcast.as_mut().filter(|ring| ring.last_key() < consensus.published()) else { return };
        for index in ring.last_key() + 1..=consensus.published() {
            let stored = consensus.block(index).filter(|_| total_bytes < JOURNAL_CAPACITY_BYTES);
            let Some(block) = stored.and_then(|stored| self.codec.unpack(stored).ok()) else { break };
            ring.transmit(index, &[block]);
            total_bytes += block.len();
        }
        ring.skip(consensus.published());
        ring.wake();
    }

    fn housekeeping(&mut self, now: Now, control: &Control) -> Result<usize, Error> {
        if control.is_stopping() {
            self.member.stop(now);
        }
        let mut work = self.read_inbox(control)? + self.peers.maintain(now.steady_ns);
        if let Some(connections) = self.member.connections() {
            work += connections.maintain(&mut self.ingress, now.steady_ns)?;
        }
        if let Some(node) = self.member.node() {
            let notices = [self.warnings.sessions_low(node), self.warnings.throttled(node, now.steady_ns)];
            notices.into_iter().flatten().for_each(|notice| control.notices.push(notice));
        }
        let seq = self.member.replica().map_or(0, |replica| replica.position().seq);
        self.member.set_intake_limit(self.readers.intake_limit(seq, now.steady_ns), now);
        self.reporter.report(&mut self.member, &mut self.peers, control, now.steady_ns);
        Ok(work)
    }

    fn read_inbox(&mut self, control: &Control) -> Result<usize, Error> {
        control.credentials.poll(|credentials| self.peers.set_credentials(credentials));
        let mut work = 0;
        control.users.poll(|NewUsers { list, session_expiry_ns, key_limits, rules, digest, revision }| {
            if let Some(node) = self.member.node_mut() {
                node.sequencer.end_revoked_logons(&rules);
            }
            if let Some(connections) = self.member.connections() {
                connections.credential_rules = rules;
            }
            if let Some(revoked) = self.member.connections().map(|connections| connections.replace_users(list.users)) {
                self.member.replace_users(list.listed, list.assigned, revoked.predicate());
                self.member.grant_topics(list.granted);
                self.member.set_session_options(list.listed_users_only, session_expiry_ns, key_limits);
                self.member.consensus.set_settings_digest(digest);
                self.member.set_enforced_revision(revision);
                work += 1;
            }
        });
        let Ok(mut inbox) = control.inbox.try_lock() else { return Ok(work) };
        if let Some(endpoints) = inbox.endpoints.take() {
            self.peers.set_endpoints(&endpoints)?;
            let own = self.member.consensus.config().id;
            let peers: Vec<_> = endpoints.iter().map(|(id, _)| *id).filter(|id| *id != own).collect();
            self.member.consensus.set_peers(&peers);
        }
        if let Some(members) = inbox.advertised.take() {
            self.member.advertise(members);
            work += 1;
        }
        for (revision, changes) in inbox.proposals.drain(..) {
            work += usize::from(self.member.change_settings(revision, &changes));
        }
        inbox.suspects.drain(..).for_each(|(member, silence_ns)| self.member.consensus.suspect(member, silence_ns));
        let Some((request, result)) = inbox.request.take() else { return Ok(work) };
        result.try_send(self.member.request(request)).ok(); // the supervisor may have given up
        Ok(work + 1)
    }
}
