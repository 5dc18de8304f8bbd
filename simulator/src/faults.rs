//! The kinds of fault that the simulator injects.

/// A kind of fault. `Loss` and all later variants need a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Fault {
    /// The node crashes; a block being committed may or may not reach the disk.
    Crash,
    /// The node stops gracefully and restarts.
    Restart,
    /// A connection breaks, and its messages in transit are lost.
    Cut,
    /// A client reconnects while messages on its old connection are still in transit.
    Reconnect,
    /// A bit of a command's body flips in transit.
    Corrupt,
    /// A message arrives twice.
    DuplicateCommand,
    /// A client becomes a slow consumer: it reads nothing for a while.
    SlowConsumer,
    /// A session takeover: a second client logs on to a session that is in use.
    Takeover,
    /// Commits are slow for a while.
    SlowDisk,
    /// The disk is full for a while.
    FullDisk,
    /// A bit on the disk flips while the node is down.
    BitRot,
    /// The clock is set back before a restart.
    ClockBack,
    /// A client administers the venue: phases, halts, rules, limits, kill switches and busts.
    Operator,
    /// Clients' streams outlive a crash. The next node continues them, or reads them from their first message.
    OldStreams,
    /// A member loses some of the messages to and from its peers for a while.
    Loss,
    /// A member's messages to and from its peers are delayed for a while.
    Delay,
    /// Some of a member's messages arrive again later.
    Duplicate,
    /// A member's messages overtake each other for a while.
    Reorder,
    /// A member receives a message that is malformed, or from outside the cluster.
    Garbage,
    /// The cluster splits into two sides for a while.
    Partition,
    /// A member can only send, or only receive, for a while.
    OneWay,
    /// Some links between members fail for a while, so that they reach each other only through a third.
    PartialPartition,
    /// A member's process is suspended for a while.
    Pause,
    /// All members crash at once.
    PowerCut,
    /// A member crashes during a write, of which only some sectors reach the disk.
    TornWrite,
    /// A member's disk, or every disk, completes nothing for a while.
    StalledDisk,
    /// A follower restarts from an old copy of its disk; it must stop.
    Rollback,
    /// A member's wall clock is stepped.
    ClockSkew,
    /// A member's state starts to differ from the others'; it must stop.
    Diverge,
    /// A member restarts from a new member's disk; it must stop without having taken part.
    Wipe,
    /// An operator moves the leadership.
    Transfer,
    /// An operator removes a member, or adds one on a machine with an empty disk.
    Reconfigure,
    /// The members may start with the previous logic version. An operator restarts a member with the newest version,
    /// and requests an upgrade.
    Upgrade,
    /// All members and clients are lost. A new cluster continues from one member's disk, under a new generation.
    Recover,
    /// A member's large messages are lost for a while, but its heartbeats pass.
    SmallMtu,
    /// A member receives nothing from clients for a while, but still from its peers.
    ClientCut,
    /// All members crash, and one restarts with a clock that is 30 days off.
    WrongClock,
    /// All members crash, and a bit flips in the newest record of one write-ahead log.
    LastRecord,
    /// Blocks in the segments of every member are damaged.
    SegmentRot,
}

/// All kinds, in the order of their numbers.
pub const FAULTS: [Fault; 39] = [
    Fault::Crash,
    Fault::Restart,
    Fault::Cut,
    Fault::Reconnect,
    Fault::Corrupt,
    Fault::DuplicateCommand,
    Fault::SlowConsumer,
    Fault::Takeover,
    Fault::SlowDisk,
    Fault::FullDisk,
    Fault::BitRot,
    Fault::ClockBack,
    Fault::Operator,
    Fault::OldStreams,
    Fault::Loss,
    Fault::Delay,
    Fault::Duplicate,
    Fault::Reorder,
    Fault::Garbage,
    Fault::Partition,
    Fault::OneWay,
    Fault::PartialPartition,
    Fault::Pause,
    Fault::PowerCut,
    Fault::TornWrite,
    Fault::StalledDisk,
    Fault::Rollback,
    Fault::ClockSkew,
    Fault::Diverge,
    Fault::Wipe,
    Fault::Transfer,
    Fault::Reconfigure,
    Fault::Upgrade,
    Fault::Recover,
    Fault::SmallMtu,
    Fault::ClientCut,
    Fault::WrongClock,
    Fault::LastRecord,
    Fault::SegmentRot,
];

impl Fault {
    /// Returns the name used on the command line and in Python.
    pub fn name(self) -> &'static str {
        match self {
            Self::Crash => "crash",
            Self::Restart => "restart",
            Self::Cut => "cut",
            Self::Reconnect => "ghost",
            Self::Corrupt => "corrupt",
            Self::DuplicateCommand => "twice",
            Self::SlowConsumer => "deaf",
            Self::Takeover => "rival",
            Self::SlowDisk => "slow-disk",
            Self::FullDisk => "full-disk",
            Self::BitRot => "bit-rot",
            Self::ClockBack => "clock-back",
            Self::Operator => "operator",
            Self::OldStreams => "old-streams",
            Self::Loss => "loss",
            Self::Delay => "delay",
            Self::Duplicate => "duplicate",
            Self::Reorder => "reorder",
            Self::Garbage => "garbage",
            Self::Partition => "partition",
            Self::OneWay => "one-way",
            Self::PartialPartition => "partial",
            Self::Pause => "pause",
            Self::PowerCut => "power-cut",
            Self::TornWrite => "torn-write",
            Self::StalledDisk => "stalled-disk",
            Self::Rollback => "rollback",
            Self::ClockSkew => "clock-skew",
            Self::Diverge => "diverge",
            Self::Wipe => "wipe",
            Self::Transfer => "transfer",
            Self::Reconfigure => "reconfigure",
            Self::Upgrade => "upgrade",
            Self::Recover => "recover",
            Self::SmallMtu => "small-mtu",
            Self::ClientCut => "client-cut",
            Self::WrongClock => "wrong-clock",
            Self::LastRecord => "last-record",
            Self::SegmentRot => "segment-rot",
        }
    }
}

/// A set of faults; bit n stands for the fault with number n.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Faults(pub u64);

impl Faults {
    /// Returns all faults of a world with this number of nodes.
    pub fn all(nodes: usize) -> Self {
        let applies = |fault: &Fault| match fault {
            Fault::ClockBack | Fault::OldStreams => nodes == 1,
            _ => nodes > 1 || (*fault as u8) < Fault::Loss as u8,
        };
        Self(FAULTS.into_iter().filter(applies).map(|fault| 1 << fault as u8).sum())
    }

    /// Returns true if the set contains `fault`.
    pub fn has(self, fault: Fault) -> bool {
        self.0 & (1 << fault as u8) != 0
    }

    /// Returns the faults that are injected at a point in time: all but `Operator`, which is part of the workload.
    pub fn injectable(self) -> Vec<Fault> {
        FAULTS.into_iter().filter(|fault| self.has(*fault) && *fault != Fault::Operator).collect()
    }
}

const _: () = {
    let mut number = 0;
    while number < FAULTS.len() {
        assert!(FAULTS[number] as usize == number);
        number += 1;
    }
};
