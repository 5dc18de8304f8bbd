//! The machines of a cluster, and the network between them. Machine n initially runs member n + 1.

mod copying;
mod damage;
mod half_broken;
pub mod hold;
mod inject;
mod journals;
mod lifecycle;
mod operator;
mod production;
mod recovery;

use crate::actors::member::SimulatedMember;
use crate::actors::outbound::Outbound;
use crate::checkers::consensus::{ConsensusChecker, Heartbeat, decode};
use crate::context::{Context, START_NS};
use crate::environment::member_disk::{DiskImage, MemberDisk};
use crate::environment::peer_network::PeerNetwork;
use crate::environment::random::Random;
use crate::faults::Fault;
use crate::report::{Count, RunReport};
use crate::servers::profile::Profile;
use cluster::config::MemberId;
use cluster::member::Member;
use cluster::ports::Now;
use journal::membership::{MemberSet, Membership};
use journal::record::PAGE_BYTES;
use sequencer::node::Node;
use sequencer::sequencer::SequencerConfig;

/// Counters of state transitions. A member whose step increments any of them is at a *critical moment*.
const TRANSITIONS: [Count; 10] = [
    Count::Votes,
    Count::Elections,
    Count::Promotions,
    Count::StepDowns,
    Count::Transfers,
    Count::Truncations,
    Count::RingRewrites,
    Count::CatchUps,
    Count::LearnersPromoted,
    Count::VotersRemoved,
];
/// The faults that may target a member at a critical moment. Repeated entries are more likely.
const CRITICAL_MOMENT_FAULTS: [Fault; 11] = [
    Fault::Crash,
    Fault::Crash,
    Fault::TornWrite,
    Fault::PowerCut,
    Fault::Restart,
    Fault::Pause,
    Fault::Partition,
    Fault::OneWay,
    Fault::StalledDisk,
    Fault::Reconfigure,
    Fault::Reconfigure,
];
/// The faults that lead clients, or an operator, to a superseded leader.
const AIMED_AT_STALE_LEADER: [Fault; 3] = [Fault::Reconnect, Fault::Takeover, Fault::Reconfigure];
/// A running member reads a changed cluster file once in this many duty cycles, on average.
const READS_FILE_ONE_IN: u64 = 32;

enum Process {
    Down {
        until_ns: i64,
    },
    Running(Box<SimulatedMember>),
    /// The member is outside Raft until its copy job ends.
    Copying,
}

/// A member's damage state. A majority stays intact.
enum Condition {
    Intact,
    /// Its state hash is wrong from this seq on.
    Diverged(u64),
    /// The member runs from an old disk image that lacks acknowledged blocks. It receives messages only from the leader
    /// that sent `heartbeat`, which proves the loss. If the loss is still undetected at `until_ns`, the `intact` image
    /// is restored, because Raft is not safe with such a member.
    RolledBack {
        intact: DiskImage,
        heartbeat: Heartbeat,
        until_ns: i64,
    },
    /// The member runs from a new member's disk.
    Wiped,
    /// The member has stopped, and waits to be replaced.
    Failed,
}

/// One member's machine.
struct Host {
    id: MemberId,
    /// The membership with which its journal was created.
    first_membership: Membership,
    /// The highest logic version that its member supports from the next start on.
    release: u32,
    process: Process,
    condition: Condition,
    disk: MemberDisk,
    copy_job: Option<Box<copying::CopyJob>>,
    /// An earlier state of the disk, for a rollback.
    backup: Option<DiskImage>,
    paused_until_ns: i64,
    /// Earliest start after a graceful stop.
    restart_ns: i64,
    /// Offset of the wall clock from virtual time.
    skew_ns: i64,
    /// Virtual time at which the steady clock showed 0.
    booted_ns: i64,
}

impl Host {
    fn now(&self, now_ns: i64) -> Now {
        Now { steady_ns: now_ns - self.booted_ns, wall_ns: now_ns + self.skew_ns }
    }

    fn member(&self) -> Option<&Member<Outbound>> {
        if let Process::Running(member) = &self.process { Some(&member.core) } else { None }
    }

    fn has_own_disk(&self) -> bool {
        !matches!(self.condition, Condition::RolledBack { .. } | Condition::Wiped)
    }
}

/// Returns the machines of a cluster's first members, which start at `now_ns` on empty disks.
fn new_hosts(profile: &Profile, first_membership: Membership, now_ns: i64, random: &mut Random) -> Vec<Host> {
    let host = |id| {
        let image = DiskImage::empty(profile.wal_bytes, random.next_u64(), MemberSet::default());
        Host {
            id,
            first_membership,
            release: profile.initial_logic_version,
            process: Process::Down { until_ns: now_ns },
            condition: Condition::Intact,
            disk: MemberDisk::new(image, profile.checkpoint_lag_ns, Random::new(random.next_u64())),
            copy_job: None,
            backup: None,
            paused_until_ns: 0,
            restart_ns: 0,
            skew_ns: 0,
            booted_ns: now_ns,
        }
    };
    first_membership.members().map(host).collect()
}

/// The members of a cluster.
pub struct Cluster {
    /// The settings of the run.
    pub profile: Profile,
    /// The network between the members.
    pub network: PeerNetwork,
    /// The checker of their consensus.
    pub checker: ConsensusChecker,
    hosts: Vec<Host>,
    /// The machine whose clock is reset by [`Fault::WrongClock`].
    wrong_clock: Option<usize>,
    sequencer: SequencerConfig,
}

impl Cluster {
    /// Creates members that are about to start on empty disks.
    pub fn new(members: usize, profile: Profile, sequencer: SequencerConfig, random: &mut Random) -> Self {
        let (ids, voters) = (1..=members as u64, if profile.begins_with_one_voter { 1 } else { members });
        let first_membership = Membership::first(ids.clone().take(voters).collect(), ids.skip(voters).collect());
        Self {
            hosts: new_hosts(&profile, first_membership, START_NS, random),
            wrong_clock: None,
            network: PeerNetwork::new(members, profile.fault_duration_ns.1 / 2),
            checker: ConsensusChecker::new(members, first_membership),
            sequencer: SequencerConfig { tick_interval_ns: profile.tick_interval_ns, ..sequencer },
            profile,
        }
    }

    /// Returns a member, while it is running.
    pub fn member(&self, index: usize) -> Option<&Member<Outbound>> {
        self.hosts[index].member()
    }

    /// Like [`Cluster::member`], mutably.
    pub fn member_mut(&mut self, index: usize) -> Option<&mut Member<Outbound>> {
        if let Process::Running(member) = &mut self.hosts[index].process { Some(&mut member.core) } else { None }
    }

    /// Returns a member's disk.
    pub fn disk(&mut self, index: usize) -> &mut MemberDisk {
        &mut self.hosts[index].disk
    }

    /// Sets the offset of a member's wall clock from virtual time.
    pub fn set_skew(&mut self, index: usize, skew_ns: i64) {
        self.hosts[index].skew_ns = skew_ns;
        self.checker.time.skewed(index, skew_ns);
    }

    /// Returns true while a member is suspended.
    pub fn is_paused(&self, index: usize, now_ns: i64) -> bool {
        now_ns < self.hosts[index].paused_until_ns
    }

    /// Returns true if a member has stopped permanently.
    pub fn has_failed(&self, index: usize) -> bool {
        matches!(self.hosts[index].condition, Condition::Failed)
    }

    /// Returns the index of the member that serves clients in the highest term.
    pub fn leader(&self) -> Option<usize> {
        let term = |index| Some(self.member(index).filter(|member| member.node().is_some())?.consensus.term());
        (0..self.hosts.len()).filter_map(|index| Some((term(index)?, index))).max().map(|(_, index)| index)
    }

    /// Returns the leader's node, once every member that has not stopped permanently is a voter and has executed and
    /// published the whole log.
    pub fn converged_node(&self) -> Option<&Node<Outbound>> {
        let Process::Running(running) = &self.hosts[self.leader()?].process else { return None };
        let (leader, end) = (&running.core, self.checker.end());
        let membership = leader.consensus.membership();
        let has_converged = |host: &Host| match (&host.condition, host.member()) {
            _ if !membership.contains(host.id) => true,
            (Condition::Intact, Some(member)) if member.consensus.membership().voters.contains(host.id) => {
                let published = host.disk.image.checkpointed + host.disk.published.len() as u64;
                let is_current = member.consensus.term() == leader.consensus.term() && member.status().is_healthy;
                is_current && member.consensus.end() == end && [member.executed().index, published] == [end.index; 2]
            }
            (condition, _) => matches!(condition, Condition::Failed),
        };
        leader
            .node()
            .filter(|_| running.is_idle && !leader.is_draining_for_request() && self.hosts.iter().all(has_converged))
            .filter(|_| self.is_repaired())
    }

    /// Describes each member's state.
    pub fn describe(&self) -> String {
        let describe = |host @ Host { id, .. }: &Host| match (&host.condition, &host.process) {
            (Condition::Failed, _) => format!("member {id} has failed"),
            (Condition::Diverged(_) | Condition::RolledBack { .. } | Condition::Wiped, _) => {
                format!("damaged member {id} has not stopped")
            }
            (_, Process::Down { .. }) => format!("member {id} is down"),
            (_, Process::Copying) => {
                format!("member {id} needs block {}", host.copy_job.as_ref().map_or(0, |job| job.missing(host).0))
            }
            (_, Process::Running(member)) => {
                let status = member.core.status();
                let (role, term, commit, last) = (status.role, status.term, status.commit, status.last_index);
                let voters = status.membership.voters;
                let problem = member.core.consensus.problem().map(|it| format!(" ({it})")).unwrap_or_default();
                let log = format!("{commit} of {last} blocks committed");
                format!("member {id} is {role:?} of {voters:?} in term {term} with {log}{problem}")
            }
        };
        self.hosts.iter().map(describe).collect::<Vec<_>>().join(", ")
    }

    /// Runs one step of a machine. Returns a fault to inject if its member is at a critical moment.
    pub fn step(&mut self, index: usize, context: &mut Context) -> Option<Fault> {
        let transitions = |report: &RunReport| TRANSITIONS.map(|counter| report.get(counter));
        let (transitions_before, elections_before) =
            (transitions(&context.report), context.report.get(Count::Elections));
        self.advance_disk(index, context);
        self.end_rollback_if_due(index, context);
        let host = &mut self.hosts[index];
        let mut is_superseded = false;
        if let Process::Running(member) = &mut host.process {
            member.mark_if_superseded(&self.checker, context);
            is_superseded = member.is_superseded();
        }
        match host.process {
            _ if context.now_ns < host.paused_until_ns => {}
            Process::Running(_) => self.run(index, context),
            _ => self.recover(index, context),
        }
        if context.report.get(Count::Elections) > elections_before && self.extend_leader_pause(context) {
            return Some(Fault::Restart);
        }
        if transitions(&context.report) != transitions_before {
            return self.profile.aim(&CRITICAL_MOMENT_FAULTS, &mut context.random);
        }
        is_superseded.then(|| self.profile.aim(&AIMED_AT_STALE_LEADER, &mut context.random))?
    }

    fn advance_disk(&mut self, index: usize, context: &mut Context) {
        let disk = &mut self.hosts[index].disk;
        let written_offset = disk.advance(context.now_ns);
        let checkpointed = disk.poll_checkpoint();
        context.report.add(Count::Checkpoints, u64::from(!checkpointed.is_empty()));
        for location in checkpointed {
            context.checker.record(self.checker.check_published(index, &disk.image, location));
        }
        if let Some(offset) = written_offset {
            context.report.add(Count::RingLaps, u64::from(offset == PAGE_BYTES));
            self.check_disk(index, context);
        }
    }

    fn check_disk(&mut self, index: usize, context: &mut Context) {
        if self.hosts[index].has_own_disk() {
            self.checker.on_disk(index, &self.hosts[index].disk.image, context);
        }
    }

    /// Runs a member's duty cycle, and sends its messages.
    fn run(&mut self, index: usize, context: &mut Context) {
        if self.is_rollback_taken_for_corruption(index) {
            return self.end_rollback(index, context);
        }
        self.probe_leader(index, context);
        let peers = context.random.one_in(READS_FILE_ONE_IN).then(|| self.peers_of(index));
        let host = &mut self.hosts[index];
        let (now, has_own_disk) = (host.now(context.now_ns), host.has_own_disk());
        let Process::Running(member) = &mut host.process else { return };
        if let Some(peers) = peers {
            member.core.consensus.set_peers(&peers);
            member.peers = peers;
        }
        let mut port = self.network.port(host.id, &member.peers, context.now_ns);
        damage::isolate_rolled_back(&host.condition, &member.core, &mut port, context);
        let last_stamp_ns = member.core.node().map(|_| member.core.consensus.end().time_ns);
        let result = member.step(now, &mut port, &mut host.disk, &mut self.checker, context);
        let last_stamp_ns = last_stamp_ns.filter(|_| member.core.node().is_some());
        for message in port.sent {
            if has_own_disk {
                self.checker.on_sent(&message, last_stamp_ns, context);
            } else if matches!(host.condition, Condition::Wiped) {
                context.checker.require(decode(&message).is_none(), || "a wiped member has rejoined".into());
            }
            self.network.transmit(message, context.now_ns, &mut context.random, &mut context.report);
        }
        match result {
            Err(error) => self.fail(index, error, context),
            Ok(()) if member.core.has_stopped(now) => self.finish_stop(index, context),
            Ok(()) => self.scrub(index, context),
        }
    }
}
