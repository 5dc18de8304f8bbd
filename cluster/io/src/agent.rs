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
use std::panic::{AssertUnwindSafe, catch_unwind};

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
    warnings: WarningThrottle,
    idle: AgentIdle,
    /// Wakes the driver for the messages to peers.
    sender: Option<SenderWaker>,
    /// The ring of committed blocks.
    broadcast: Option<Transmitter>,
    codec: BlockCodec,
}

/// Reads both clocks.
#[inline]
pub fn now() -> Now {
    Now { steady_ns: steady_ns(), wall_ns: wall_ns() }
}

/// Pins the calling thread. Threads that it has started earlier keep their cores.
fn pin_to(core: usize) -> Result<(), Error> {
    // SAFETY: all-zero bytes are an empty set, `CPU_SET` checks its index, and the size passed is that of the set.
    let result = unsafe {
        let mut cores: libc::cpu_set_t = std::mem::zeroed();
        libc::CPU_SET(core, &mut cores);
        libc::sched_setaffinity(0, size_of_val(&cores), &raw const cores)
    };
    let failed =
        || Error::new(Code::InvalidArgument, format!("cannot run on core {core}: {}", std::io::Error::last_os_error()));
    if result == 0 { Ok(()) } else { Err(failed()) }
}

impl Agent {
    /// Creates an agent, ready to run.
    pub fn new(
        member: Member,
        ingress: Ingress,
        peers: AeronPeers,
        counters: Counters,
        idle: AgentIdle,
        sender: Option<SenderWaker>,
        broadcast: Option<Transmitter>,
    ) -> Self {
        let reporter = Reporter::new(counters);
        let (warnings, codec) = Default::default();
        Self { member, ingress, peers, reporter, warnings, idle, sender, broadcast, codec }
    }

    /// Runs the member in this thread, and its disk I/O in another, until the member has stopped, fallen behind or
    /// failed. Only this thread is pinned to `core`.
    pub fn run(&mut self, files: &WalFiles, control: &Control, core: Option<usize>) -> Result<ExitReason, Error> {
        let (mut disk, disk_thread) = disk::connect(&control.disk);
        let agent = &control.agent;
        std::thread::scope(|scope| {
            let builder = std::thread::Builder::new().name("seriatim-wal".into());
            let thread = builder.spawn_scoped(scope, move || disk_thread.run(files, agent)).map_err(wal_error)?;
            let pinned = core.map_or(Ok(()), pin_to);
            let ended = catch_unwind(AssertUnwindSafe(|| {
                pinned.and_then(|()| self.run_cycles(&mut disk, control, || thread.is_finished()))
            }));
            drop(disk);
            let written = thread.join().map_err(|panic| Error::new(Code::Panic, panic_text(&*panic)))?;
            let ended = ended.map_err(|panic| self.panic_error(&*panic))??;
            written.map(|()| ended).map_err(wal_error)
        })
    }

    /// Attributes a panic to the command that was being executed, unless it occurred in Raft.
    fn panic_error(&self, panic: &(dyn std::any::Any + Send)) -> Error {
        match self.member.replica().filter(|_| !self.member.is_polling_raft()) {
            Some(replica) => Error::poison(replica.position().seq + 1, panic),
            None => {
                let cause = panic_text(panic);
                Error::new(Code::Panic, format!("replication failed: {cause}. Report it, and restart this member"))
            }
        }
    }

    fn run_cycles(
        &mut self,
        disk: &mut Disk,
        control: &Control,
        has_disk_failed: impl Fn() -> bool,
    ) -> Result<ExitReason, Error> {
        let (mut housekeeping_ns, mut end_ns) = (0, i64::MAX);
        loop {
            let now = now();
            self.reporter.statistics.end_cycle(self.member.consensus.time_ns(now));
            let stamped = self.stamped();
            let mut io = Io { ingress: &mut self.ingress, peers: &mut self.peers, storage: &mut *disk };
            let mut work = match self.member.duty_cycle(now, &mut io, &mut self.reporter) {
                Ok(work) => work,
                Err(MemberError::Behind { index, .. }) => return Ok(ExitReason::Behind(index)),
                Err(error) => return Err(member_error(error, self.member.replica())),
            };
            // The end of a lost connection is stamped after the cycle's write, so another cycle must follow.
            work = work.max(usize::from(self.stamped() != stamped));
            if let Some(node) = self.member.node_mut().filter(|node| node.denied.is_some()) {
                self.warnings
                    .denied(node, &mut self.ingress, now.steady_ns)
                    .inspect(|notice| control.notices.push(*notice));
            }
            let mut is_back_pressured = self.send_offers();
            self.transmit_published();
            disk.write_index();
            let may_park = work == 0 && self.idle.strategy.is_parking();
            if may_park || now.steady_ns >= housekeeping_ns {
                housekeeping_ns = now.steady_ns + HOUSEKEEPING_INTERVAL_NS;
                work += self.housekeeping(now, control)?;
                is_back_pressured |= self.send_offers();
                if self.member.has_stopped(now) {
                    end_ns = end_ns.min(now.steady_ns + LINGER_NS);
                }
                if now.steady_ns >= end_ns || has_disk_failed() {
                    return Ok(ExitReason::Stopped);
                }
            }
            if may_park && work == 0 {
                self.park(now, is_back_pressured || control.is_stopping());
                housekeeping_ns = steady_ns() + HOUSEKEEPING_INTERVAL_NS;
            } else {
                self.idle.strategy.after(work);
            }
        }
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

    fn park(&mut self, now: Now, must_poll: bool) {
        let must_poll = must_poll || self.member.connections().is_some_and(|connections| connections.must_poll());
        self.idle.park(self.member.until_due_ns(now).min(PARK_MAX_NS), must_poll);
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
        if let Some(notice) = self.member.node().and_then(|node| self.warnings.sessions_low(node)) {
            control.notices.push(notice);
        }
        self.reporter.report(&mut self.member, &mut self.peers, control, now.steady_ns);
        Ok(work)
    }

    fn read_inbox(&mut self, control: &Control) -> Result<usize, Error> {
        control.credentials.poll(|credentials| self.peers.set_credentials(credentials));
        let mut work = 0;
        control.users.poll(|NewUsers { list, rules, digest, revision }| {
            if let Some(node) = self.member.node_mut() {
                node.sequencer.end_revoked_logons(&rules);
            }
            if let Some(connections) = self.member.connections() {
                connections.credential_rules = rules;
            }
            let names = list.users.names();
            if let Some(revoked) = self.member.connections().map(|connections| connections.replace_users(list.users)) {
                self.member.replace_users(names, list.assigned, revoked.predicate());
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
