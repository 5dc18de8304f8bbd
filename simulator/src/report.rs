//! Statistics of a run, and its trace hash.

/// Coverage counters, which show that a passing run actually exercised something. `Elections` up to
/// `Fallbacks` apply only to a cluster; `Fallbacks` and later ones apply only to production clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(usize)]
pub enum Count {
    /// Commands that clients submitted.
    Commands,
    /// Commands that were executed.
    Executed,
    /// Trades.
    Fills,
    /// Commands that the engine rejected.
    Rejects,
    /// Blocks committed.
    Blocks,
    /// Node crashes.
    Crashes,
    /// Commits that were in progress at a crash and reached the disk.
    CommitsKept,
    /// Commits that were in progress at a crash and were lost.
    CommitsLost,
    /// Graceful restarts.
    Restarts,
    /// Logons.
    Logons,
    /// Logons that moved to another connection.
    LogonsMoved,
    /// Connections that broke.
    Cuts,
    /// Connections abandoned with messages in transit.
    ForcedReconnects,
    /// Bodies corrupted in transit.
    Corrupted,
    /// Messages that arrived twice.
    Duplicated,
    /// Slow consumer faults.
    SlowConsumers,
    /// Takeover attempts by a session's own user.
    Takeovers,
    /// Takeover attempts by another user.
    Intruders,
    /// Commands denied because the user lacked the required role.
    Denied,
    /// Duplicates that got their stored outcome.
    RepeatsAnswered,
    /// Duplicates of a command that was not yet executed.
    RepeatsWaiting,
    /// Commands that did not enter the log.
    Refused,
    /// Slow disk faults.
    SlowDisks,
    /// Full disk faults.
    FullDisks,
    /// Flipped bits on the disk that recovery detected.
    BitRotFound,
    /// Starts with a clock that was set back.
    ClocksBack,
    /// Sessions that found acknowledged commands lost (`relaxed`).
    LogLossesFound,
    /// Outcome queries.
    Queries,
    /// Numbers that a query closed before their command was executed.
    Closed,
    /// Sessions that expired.
    Expired,
    /// Logons refused because the session had expired.
    ExpiredRefused,
    /// Ticks that caused events.
    TicksWithEvents,
    /// Orders that expired.
    OrdersExpired,
    /// Accepted orders with extended attributes.
    Extended,
    /// Stop orders that were triggered.
    Triggered,
    /// Iceberg refreshes.
    Refreshed,
    /// Orders cancelled or reduced by self-trade prevention.
    SelfTrades,
    /// Mass cancels that continued in ticks.
    IncrementalMassCancels,
    /// Trading phases set by command.
    PhasesSet,
    /// Trading phases set by a schedule.
    PhasesScheduled,
    /// Halts set or lifted.
    HaltsSet,
    /// Auctions that traded.
    Uncrossed,
    /// Day orders cancelled at the end of the day.
    DaysEnded,
    /// Trades busted.
    Busted,
    /// Other administration and configuration commands.
    Administered,
    /// Orders rejected by a limit or a kill switch.
    RiskRejects,
    /// Orders that a kill switch cancelled.
    CancelledByKillSwitch,
    /// Orders cancelled on disconnect.
    CancelledOnDisconnect,
    /// Orders cancelled because their session logged off.
    CancelledOnLogoff,
    /// Sessions that logged off.
    Logoffs,
    /// Drop copy subscriptions started or ended.
    DropCopies,
    /// Drop copies delivered.
    CopiesDelivered,
    /// Missed events that clients recovered from the log.
    EventsCaughtUp,
    /// Clients that learned that a crash had lost events they had received.
    EventLossesFound,
    /// Crashes that clients' streams outlived.
    StreamsOutlived,
    /// Logons that found a session by its name.
    FoundByName,
    /// Logons by a gateway on behalf of a client.
    GatewayLogons,
    /// Duplicates under an idempotency key, which were not executed.
    KeysRepeated,
    /// Commands that reused another command's key.
    KeysReused,
    /// Logons that ended because their user was disabled.
    LoggedOffDisabled,
    /// Logons refused because their user was disabled.
    DisabledRefused,
    /// Comparisons of all wallets with the checker's ledger and with a recount of the holds.
    FundsAudits,
    /// Trades that moved funds.
    FundedFills,
    /// Those of them in an auction.
    FundedAuctionFills,
    /// Those of them whose maker had a negative rate.
    Rebates,
    /// Busts that moved funds.
    FundedBusts,
    /// Wallets that a bust left below their holds.
    Deficits,
    /// Orders and replaces rejected for insufficient funds.
    FundsRejects,
    /// Triggered stops cancelled for insufficient funds.
    FundsCancels,
    /// Changes of fee rates.
    FeesSet,
    /// Instruments amended.
    Amendments,
    /// Deposits, withdrawals and transfers between wallets that were accepted.
    FundsTransfers,
    /// Pending withdrawals that were paid or released.
    WithdrawalsSettled,
    /// Retries of accepted transfers.
    FundsTransfersRepeated,
    /// Transfers that were rejected.
    FundsTransfersRejected,
    /// Elections won.
    Elections,
    /// Votes granted to other members.
    Votes,
    /// Elected leaders that began to serve clients.
    Promotions,
    /// Leaders that became followers.
    StepDowns,
    /// Leaders that still served clients after a successor had committed a block.
    StaleLeaders,
    /// Leadership transfers begun.
    Transfers,
    /// Logons refused with `NotLeader`.
    Redirects,
    /// Committed blocks that are stored packed.
    PackedBlocks,
    /// Records that replaced uncommitted blocks.
    Truncations,
    /// Records that started a new lap of a write-ahead log.
    RingLaps,
    /// Records that moved the blocks of a full write-ahead log.
    RingRewrites,
    /// Checkpoints into segments.
    Checkpoints,
    /// Members that had to copy another's segments.
    CatchUps,
    /// Messages between members that were lost.
    PeerMessagesLost,
    /// Messages between members that were delayed.
    PeerMessagesDelayed,
    /// Messages between members that arrived twice.
    PeerMessagesDuplicated,
    /// Messages between members that later ones could overtake.
    PeerMessagesReordered,
    /// Invalid messages that members rejected.
    GarbageRejected,
    /// Partitions of any kind.
    Partitions,
    /// Suspended members.
    Pauses,
    /// Crashes of all members at once.
    PowerCuts,
    /// Writes that a crash left partly on disk.
    TornWrites,
    /// Stalled disk faults.
    StalledDisks,
    /// Flipped bits in parts of a write-ahead log that were not needed.
    BitRotHarmless,
    /// Flipped bits that cost a member blocks of its write-ahead log.
    BlocksCorrupted,
    /// Messages between members that were lost because of their size.
    LargeMessagesLost,
    /// Members that were cut off from clients only.
    ClientCuts,
    /// Restarts with a clock that is 30 days off.
    WrongClocks,
    /// Runs in which a new client traded while one machine stayed faulty.
    TrialsPassed,
    /// Runs that ended with a cluster that waits for a block which only a failed member may have.
    EndedWaiting,
    /// Rolled-back members that stopped.
    RollbacksFound,
    /// Steps of wall clocks.
    ClockSkews,
    /// Diverged members that stopped.
    DivergencesFound,
    /// Wiped members that stopped.
    WipesFound,
    /// Operator requests that a member refused.
    RequestsRefused,
    /// Machines that were given an empty disk and a new id.
    NewMembers,
    /// Learners that became voters.
    LearnersPromoted,
    /// Voters that were removed.
    VotersRemoved,
    /// Upgrades of the log's logic version.
    Upgrades,
    /// New clusters that continued from one survivor.
    Recoveries,
    /// Committed blocks that a recovery's survivor lacked.
    BlocksAbandoned,
    /// Blocks that were damaged in a member's segments.
    BlocksDamaged,
    /// Damaged blocks that were copied again.
    BlocksRepaired,
    /// Snapshots that replaced a block which no peer supplied.
    SnapshotsInstalled,
    /// Switches from UDP to the fallback.
    Fallbacks,
    /// Switches from the fallback to UDP.
    ReturnsToUdp,
    /// Switches from one member to another.
    LeadersFollowed,
    /// Recorders that were absent, stalled or lagging.
    RecorderOutages,
    /// Events that were reported as missed.
    EventsMissed,
    /// Applications that restarted from their last event.
    ClientRestarts,
    /// Batches that streams delivered.
    BatchesRead,
    /// Messages that subscribers with a selection received.
    MessagesRead,
    /// Streams that lost their recorder.
    StreamsInterrupted,
    /// Streams that were started after a command which a crash lost, and reported that.
    RewindsFound,
    /// Queries to a recorder or a node that got their responses.
    ResponsesRead,
    /// Such queries that timed out.
    ReadsTimedOut,
    /// Requests that were repeated under their keys.
    RequestsRepeated,
    /// Requests that got their replies.
    RepliesRead,
    /// Replies that a recorder found.
    RepliesLookedUp,
}

/// Names, in the order of [`Count`].
pub const COUNT_NAMES: [&str; 134] = [
    "commands",
    "executed",
    "fills",
    "rejects",
    "blocks",
    "crashes",
    "commits_kept",
    "commits_lost",
    "restarts",
    "logons",
    "logons_moved",
    "cuts",
    "ghosts",
    "corrupted",
    "doubled",
    "deaf",
    "rivals",
    "strangers",
    "denied",
    "repeats_answered",
    "repeats_waiting",
    "refused",
    "slow_disks",
    "full_disks",
    "bit_rot_found",
    "clocks_back",
    "orders_lost",
    "queries",
    "closed",
    "expired",
    "expired_refused",
    "ticks_with_events",
    "orders_expired",
    "extended",
    "triggered",
    "refreshed",
    "self_trades",
    "mass_cancels_in_pieces",
    "phases_set",
    "phases_scheduled",
    "halts_set",
    "uncrossed",
    "days_ended",
    "busted",
    "administered",
    "risk_rejects",
    "cancelled_by_kill_switch",
    "cancelled_on_disconnect",
    "cancelled_on_logoff",
    "logoffs",
    "drop_copies",
    "copies_told",
    "events_caught_up",
    "events_taken_back",
    "streams_outlived",
    "found_by_name",
    "gateway_logons",
    "keys_repeated",
    "keys_reused",
    "logged_off_disabled",
    "disabled_refused",
    "funds_audits",
    "funded_fills",
    "funded_auction_fills",
    "rebates",
    "funded_busts",
    "deficits",
    "funds_rejects",
    "funds_cancels",
    "fees_set",
    "amendments",
    "funds_transfers",
    "withdrawals_settled",
    "funds_transfers_repeated",
    "funds_transfers_rejected",
    "elections",
    "votes",
    "promotions",
    "step_downs",
    "stale_leaders",
    "transfers",
    "redirects",
    "packed_blocks",
    "truncations",
    "ring_laps",
    "ring_rewrites",
    "checkpoints",
    "catch_ups",
    "peer_messages_lost",
    "peer_messages_delayed",
    "peer_messages_duplicated",
    "peer_messages_reordered",
    "garbage_rejected",
    "partitions",
    "pauses",
    "power_cuts",
    "torn_writes",
    "stalled_disks",
    "bit_rot_harmless",
    "blocks_corrupted",
    "large_messages_lost",
    "client_cuts",
    "wrong_clocks",
    "trials_passed",
    "ended_waiting",
    "rollbacks_found",
    "clock_skews",
    "divergences_found",
    "wipes_found",
    "requests_refused",
    "new_members",
    "learners_promoted",
    "voters_removed",
    "upgrades",
    "recoveries",
    "blocks_abandoned",
    "blocks_damaged",
    "blocks_repaired",
    "snapshots_installed",
    "fallbacks",
    "returns_to_udp",
    "leaders_followed",
    "recorder_outages",
    "events_missed",
    "client_restarts",
    "batches_read",
    "messages_read",
    "streams_interrupted",
    "rewinds_found",
    "responses_read",
    "reads_timed_out",
    "requests_repeated",
    "replies_read",
    "replies_looked_up",
];

const _: () = assert!(Count::RepliesLookedUp as usize + 1 == COUNT_NAMES.len());

/// Returns the indexes of the counters that a world reports.
pub fn reported_counts(nodes: usize, real_clients: bool) -> impl Iterator<Item = usize> {
    let servers_end = if nodes == 1 { Count::Elections } else { Count::Fallbacks } as usize;
    (0..servers_end).chain((Count::Fallbacks as usize..COUNT_NAMES.len()).filter(move |_| real_clients))
}

/// Statistics of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunReport {
    counts: [u64; COUNT_NAMES.len()],
    /// Steps taken.
    pub steps: u64,
    /// Hash of every step; the same seed gives the same value.
    pub trace: u64,
}

impl Default for RunReport {
    fn default() -> Self {
        Self { counts: [0; COUNT_NAMES.len()], steps: 0, trace: 0 }
    }
}

impl RunReport {
    /// Increments a counter.
    pub fn count(&mut self, counter: Count) {
        self.counts[counter as usize] += 1;
    }

    /// Adds `number` to a counter.
    pub fn add(&mut self, counter: Count, number: u64) {
        self.counts[counter as usize] += number;
    }

    /// Returns a counter.
    pub fn get(&self, counter: Count) -> u64 {
        self.counts[counter as usize]
    }

    /// Returns all counters, in the order of [`Count`].
    pub fn counts(&self) -> &[u64] {
        &self.counts
    }

    /// Mixes a value into the trace hash.
    pub fn mix_into_trace(&mut self, value: u64) {
        self.trace = (self.trace ^ value).wrapping_mul(0x0000_0100_0000_01b3).rotate_left(23);
    }
}
