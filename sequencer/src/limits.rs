//! The sequencer's limits, each with its reason. Their consistency is checked at compile time.

use crate::quota::Quota;
use engine::limits::{FRAME_STEPS_MAX, ORDERS_MAX};

/// Maximum body of a command. Only a `Publish` comes near it.
pub const COMMAND_BODY_BYTES_MAX: usize = 16 * 1024;

/// Maximum topic of a message: as long as a session's name.
pub const TOPIC_BYTES_MAX: usize = 64;

/// Maximum payload of a message. It fits a command with any topic and an `Origin`, and leaves space for new fields.
pub const PAYLOAD_BYTES_MAX: usize = 16_000;

/// Maximum ingress message: the size of one Aeron claim over IPC at the largest MTU.
pub const INGRESS_MESSAGE_BYTES_MAX: usize = 64 * 1024;

/// Maximum frame bytes in a block. A block travels as one Aeron message, so it must fit an eighth of the smallest term
/// buffer (8 MiB).
pub const BLOCK_BODY_BYTES_MAX: usize = 1024 * 1024 - BLOCK_HEADER_BYTES;

/// SBE message header and root block of `BlockHeader`.
pub const BLOCK_HEADER_BYTES: usize = 88;

/// Blocks in memory: one is open, one is being written, and the rest absorb disk stalls.
pub const BLOCKS_IN_FLIGHT_MAX: u64 = 32;

/// Maximum unpersisted bytes of one sender (a user, or one connection of the operator) while there are several
/// connections. It applies with `fsync`, where the others' commands wait until these bytes are on disk. It is the size
/// of two messages, so that one fills the next block while the other is committed.
pub const SENDER_IN_FLIGHT_BYTES_MAX: usize = 2 * INGRESS_MESSAGE_BYTES_MAX;

/// Maximum unacknowledged commands per session. It bounds the outcomes stored for duplicates.
pub const SESSION_WINDOW: u64 = 65_536;

/// Quota of unexpired sessions. Ids are never reused. The last sessions are reserved for the operator.
pub const SESSION_QUOTA: Quota = Quota { max: 1 << 20, reserved: 1 << 10 };

/// Maximum ranges of accounts and self-trade groups assigned to users. They are stamped when an epoch opens, before its
/// first block is written.
pub const ASSIGNED_RANGES_MAX: usize = 1 << 16;

/// Maximum topics and prefixes in the lists of all users. Those to publish or reply on are stamped when an epoch opens.
pub const TOPIC_GRANTS_MAX: usize = 1 << 13;

/// Session ids that a `relaxed` epoch may assign before it is granted more. The next epoch skips all of them, because a
/// crash may have lost their `OpenSession` frames. 32-bit ids suffice for 262,144 such epochs.
pub const SESSIONS_PER_RELAXED_EPOCH: u32 = 1 << 14;

/// Session ids per grant: more than can log on while a grant is being persisted. A grant is stamped when only half of
/// [`SESSIONS_PER_RELAXED_EPOCH`] ids are left.
pub const SESSION_IDS_PER_GRANT: u32 = 1 << 16;

/// Maximum refusals that a leader holds until its next commit. Further ones are dropped, and their clients retry.
pub const HELD_REFUSALS_MAX: usize = 1 << 12;

/// Time after a change of leader within which a client can resume its logon. It covers a client that must first find a
/// restarted member.
pub const RESUME_TIMEOUT_NS: i64 = 5_000_000_000;

/// Events that a follower keeps for resending after a failover: twice a session's window, in 20 MiB.
pub const RECENT_EVENTS_MAX: usize = 2 * SESSION_WINDOW as usize;

/// Maximum parts of a change of the settings that are stamped in one duty cycle. They fill about one block. A leader
/// that stamped thousands of new keys at once could miss its heartbeats.
pub const SETTING_PARTS_PER_CYCLE: usize = 1 << 12;

/// Maximum detached sessions examined in one expiry scan.
pub const EXPIRY_SEARCH_MAX: usize = 256;

/// Maximum drop copy subscribers of one session. Each of its events is sent once more per subscriber.
pub const COPY_SUBSCRIBERS_MAX: usize = 16;

/// Quota of one session's drop copies for users that trade. The last four are reserved for observers and the operator.
pub const TRADER_COPY_QUOTA: Quota = Quota { max: COPY_SUBSCRIBERS_MAX as u32, reserved: 4 };
/// Quota of one session's drop copies for users that observe. The last one is reserved for the operator.
pub const OBSERVER_COPY_QUOTA: Quota = Quota { max: COPY_SUBSCRIBERS_MAX as u32, reserved: 1 };

/// Maximum source sessions of one drop copy subscriber: more than a trading desk has. All their events share one
/// connection.
pub const COPY_SOURCES_MAX: usize = 1 << 12;

/// Default capacity for idempotency keys. A tenant's share can be as small as a third, and must still last for 50 keys
/// a second all day.
pub const IDEMPOTENCY_KEYS_DEFAULT: u32 = 1 << 24;

/// Smallest capacity that an operator can set: it leaves one key for the operator's reserve.
pub const IDEMPOTENCY_KEYS_MIN: u32 = 64;

/// Largest capacity that an operator can set. It takes 17 GB.
pub const IDEMPOTENCY_KEYS_MAX: u32 = 1 << 28;

/// The capacity before logic version 9, under 200 MB.
pub const FORMER_IDEMPOTENCY_KEYS_MAX: u32 = 1 << 20;

/// One idempotency key in this many is reserved for the operator.
pub const KEY_RESERVE_DIVISOR: u32 = 64;

/// Size at which a page of idempotency keys is full. A page's overhead is then about two bytes per key.
pub const KEY_PAGE_BYTES: usize = 4096;

/// Maximum expired sessions whose owners one frame releases: more than expire in a second, in about a millisecond.
pub const OWNER_RELEASES_MAX: usize = 1 << 12;

/// Maximum keys evicted per frame. Evicting this many takes tens of microseconds.
pub const KEY_EVICTIONS_MAX: usize = 64;

/// A frame with at least this many events is *long*, and its events are encoded lazily. The threshold is four times the
/// engine's limit on background steps per frame. Fewer events take under 0.1 ms to encode.
pub const LONG_FRAME_EVENTS: usize = 4 * FRAME_STEPS_MAX as usize;

/// Maximum retained events of long frames, at 104 bytes each: enough for two orders that each trade with every resting
/// order.
pub const RETAINED_EVENTS_MAX: usize = 2 * ORDERS_MAX as usize;

/// Maximum gap between two clock readings. A larger one means that the process or machine was suspended, so the node
/// stops for an operator to decide.
pub const TIME_JUMP_NS_MAX: i64 = 60_000_000_000;

/// After a wall clock step, the node's time slews by one part in this many until both agree. This is chrony's rate
/// (`maxslewrate` in chrony.conf(5)). At RFC 5905's 500 ppm, a 15 s step would skew schedules for eight hours.
pub const SLEW_DIVISOR: i64 = 12;

/// Time for which the journal may lag behind released frames with `relaxed` durability.
pub const RELAXED_COMMIT_DELAY_NS: i64 = 3_000_000;

/// Interval at which readers are sampled and throttled sessions get more credit.
pub const THROTTLE_INTERVAL_NS: i64 = 10_000_000;

/// Commands that any sender may send at once without being throttled, such as a basket of orders.
pub const BURST_COMMANDS: i64 = 4_096;

/// Commands per second that any sender may sustain, however far the readers are behind.
pub const LIGHT_COMMANDS_PER_S: i64 = 200;

/// Command numbers beyond a throttle's limit that a sender's sessions may use for cancels and administration.
pub const RESERVED_COMMANDS: u64 = 1_024;

/// Numbers that a session may use for the same, beyond those that were in transit when its throttle began. They are
/// few, because a sender may have thousands of sessions.
pub const FIRST_RESERVED_COMMANDS: u64 = 64;

/// Rejects by a rate limit or kill switch that a session may collect at once, and then per second, unthrottled.
pub const RATE_REJECTS_BURST: i64 = 10_000;
/// See [`RATE_REJECTS_BURST`].
pub const RATE_REJECTS_PER_S: i64 = 1_000;

/// Longest time for which a session gets no credit. After 600 ms without a response, a client suspects its leader.
pub const THROTTLE_PAUSE_NS_MAX: i64 = 400_000_000;

/// The intake is limited once a reader needs this long for its backlog. It covers a snapshot's pause.
pub const READER_LAG_NS_MAX: i64 = 200_000_000;

/// The lag at which a limited intake keeps a reader. Queries wait for the recorder this long.
pub const READER_LAG_NS_TARGET: i64 = 40_000_000;

/// Time without progress after which a reader counts as frozen, and limits nothing.
pub const READER_FROZEN_NS: i64 = 1_000_000_000;

/// Unsent bytes of a connection at which the node stops forwarding replies to it. Any publisher can name any recipient,
/// so this bounds the memory that others can make a connection use. It holds replies of 1 KiB for 8,000 callers.
pub const REPLY_BACKLOG_BYTES_MAX: usize = 8 << 20;

/// Returns that limit for a connection that may be cut off beyond `backlog_bytes`. Half stays free for its events.
pub fn reply_backlog_bytes_max(backlog_bytes: usize) -> usize {
    REPLY_BACKLOG_BYTES_MAX.min(backlog_bytes / 2)
}

/// Maximum services of one user, retired ones included. Every snapshot holds them.
pub const SERVICES_PER_USER_MAX: usize = 1_024;

/// Maximum topics that the log remembers of a service's messages. Beyond it, a reply on any topic reaches the service.
pub const USED_TOPICS_MAX: usize = 1_024;

/// Maximum topics whose replies one service reserves.
pub const RESERVED_TOPICS_MAX: usize = 256;

/// Maximum skipped inputs, and stops, that the table has for a service. A replay finds older ones in the log.
pub const SERVICE_HISTORY_MAX: usize = 1_024;

/// Characters that are kept of the error at which a service has stopped.
pub const FAILURE_CHARS_MAX: usize = 512;

/// Frames start at multiples of this.
pub const FRAME_ALIGNMENT: usize = 8;

const _: () = assert!(PAYLOAD_BYTES_MAX + TOPIC_BYTES_MAX + 256 < COMMAND_BODY_BYTES_MAX);
const _: () = assert!(COMMAND_BODY_BYTES_MAX < INGRESS_MESSAGE_BYTES_MAX);
// Stamping adds 32 bytes to the shortest frames of 48, and a block must hold one complete message.
const _: () = assert!(2 * INGRESS_MESSAGE_BYTES_MAX < BLOCK_BODY_BYTES_MAX);
const _: () = assert!(BLOCK_HEADER_BYTES.is_multiple_of(FRAME_ALIGNMENT));
const _: () = assert!(BLOCK_HEADER_BYTES + BLOCK_BODY_BYTES_MAX <= 8 * 1024 * 1024 / 8);
const _: () = assert!((IDEMPOTENCY_KEYS_DEFAULT - IDEMPOTENCY_KEYS_DEFAULT / KEY_RESERVE_DIVISOR) / 3 >= 50 * 86_400);
const _: () = assert!(IDEMPOTENCY_KEYS_MIN >= KEY_RESERVE_DIVISOR);
const _: () = assert!(BLOCKS_IN_FLIGHT_MAX >= 4);
const _: () =
    assert!(SESSION_QUOTA.reserved < SESSIONS_PER_RELAXED_EPOCH / 2 && SESSIONS_PER_RELAXED_EPOCH <= SESSION_QUOTA.max);
