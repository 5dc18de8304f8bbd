"""Limits on the Python side, each with its reason. They are checked against each other on import.

The limits of the native cores are in `sequencer/src/limits.rs` and `engine/src/limits.rs`.
"""

from typing import Any

ORDERS_MAX = 1 << 22
"""Maximum number of live orders in all books; mirrors the engine's limit."""

IDEMPOTENCY_KEYS_DEFAULT = 1 << 24
"""Default capacity for idempotency keys. This constant and the next two mirror `sequencer/src/limits.rs`."""

IDEMPOTENCY_KEYS_MIN = 64
IDEMPOTENCY_KEYS_MAX = 1 << 28

KEY_LIFE_S = 86_400
"""Default lifetime of an idempotency key; mirrors `KEY_LIFE_NS` of `engine/src/logic.rs`."""

FIRST_GENERATION = 1
"""The generation of a log that was never restored. This constant and the next two mirror
`sequencer/src/replica/generation.rs`.
"""

RESTORED_GENERATION_MIN = 1 << 20
"""The lowest generation, and so the lowest epoch, after a restore."""

IDS_PER_GENERATION = 1 << 21
"""A generation's order and trade ids start at its number times this."""

TIME_JUMP_NS = 60 * 10**9
"""A larger step of the log's time is a jump, which only a new epoch can make; mirrors `TIME_JUMP_NS_MAX`."""

TIME_JUMP_WARNING_NS = 3_600 * 10**9
"""A start warns of a larger jump: more than a restart takes, and no more than a wrong time zone adds."""

IPC_TERM_BYTES = 8 << 20
"""Default term length of an IPC stream. A sender can be half a term ahead of its receiver; beyond that it is
back-pressured. Smaller terms stay in the cache.
"""

CLIENT_TERM_BYTES = 1 << 20
"""Term length of a client's ingress and egress streams. Each has three terms, allocated on connect: 6 MiB in all."""

FOLLOWER_TERM_BYTES = 8 << 20
"""Term length of a recorder's response stream. A message is at most an eighth of a term."""

COUNTERS_BYTES = 2 << 20
"""Space for 16,384 Aeron counters; an IPC client uses 8. Their metadata takes four times as much."""

IPC_MTU_BYTES = 65_504
"""Aeron's largest MTU, so that hundreds of commands or events fit into one fragment."""

UDP_MTU_BYTES = 1_216
"""Longest UDP payload. With its headers it fits 1,280 bytes, which every IPv6 path and all common tunnels carry."""

CLIENT_LIVENESS_NS = 5_000_000_000
"""Silence after which the driver considers a client dead, and the client's sessions are closed."""

IMAGE_LIVENESS_NS = 5_000_000_000
"""Silence after which a network image is closed."""

PUBLICATION_LINGER_NS = 1_000_000_000
"""Time that a closed publication lingers, so that receivers can read to its end."""

PUBLICATION_UNBLOCK_NS = 10_000_000_000
"""Time after which the driver skips a claim that a dead client has not committed."""

DRIVER_TIMER_NS = 100_000_000
"""Interval at which the driver checks its timeouts. It needs two checks to evict an untethered subscriber, such as that
of a killed member. Meanwhile the restarted member receives nothing, so two must be well below the election timeout.
"""

DRIVER_TIMEOUT_MS = 5_000
"""Silence after which a client considers the driver dead."""

NODE_SILENCE_S = 5.0
"""Silence after which a client considers the node dead; a node sends a heartbeat every second. Aeron reports it sooner,
unless the node died in the middle of a message.
"""

RECORDER_HOLD_S = 0.5
"""Time for which a recorder holds a query that waits for a change. It is well below `RECORDER_LAG_S`."""
RECORDER_LAG_S = 2.0
"""Time without a response after which a client asks the next of several recorders. A connection costs both drivers
24 MiB of log buffers, so a shorter time would make a loaded machine slower still.
"""

CLIENT_TIMEOUT_S = 10.0
"""Default response timeout: long enough to notice that the node was killed, and to log on to its successor."""

KEY_BYTES_MAX = 4_096
"""Maximum size of a key file: more than any key needs, and little to read if the wrong file was named."""

NODE_SEGMENT_BYTES_MIN = 2 << 20
"""Smallest journal segment of a node: a block of up to 1 MiB must fit into an empty segment beside LMDB's own pages."""

DRIVER_BYTES = 5 * COUNTERS_BYTES + (7 << 20)
"""Size of a driver's own files: counters and their metadata, command and response buffers, error and loss logs."""

CLIENT_BYTES = 2 * 3 * CLIENT_TERM_BYTES
"""Size of the log buffers of one client connection."""

DRIVER_SETTINGS: dict[str, Any] = {
    "ipc_term_length_bytes": IPC_TERM_BYTES,
    "mtu_bytes": UDP_MTU_BYTES,
    "ipc_mtu_bytes": IPC_MTU_BYTES,
    "counters_buffer_bytes": COUNTERS_BYTES,
    "sparse_terms": False,
    "touch_large_terms": False,
    "udp_offload": True,
    "client_liveness_timeout_ns": CLIENT_LIVENESS_NS,
    "image_liveness_timeout_ns": IMAGE_LIVENESS_NS,
    "publication_linger_timeout_ns": PUBLICATION_LINGER_NS,
    "publication_unblock_timeout_ns": PUBLICATION_UNBLOCK_NS,
    "timer_interval_ns": DRIVER_TIMER_NS,
    "driver_timeout_ms": DRIVER_TIMEOUT_MS,
}
"""Settings of every driver that Seriatim starts. Sparse terms would allocate memory on write, and a write without free
memory kills the writer: the node, its driver or a client.
"""


class AdaptiveInterval(int):
    """A default number of commands between snapshots. Unlike a number that a user gives, it adapts to their size."""


SNAPSHOT_EVERY = AdaptiveInterval(250_000)
"""These commands replay in a quarter of a second."""

assert PUBLICATION_UNBLOCK_NS > CLIENT_LIVENESS_NS, "a live client must not be unblocked during a claim"
assert CLIENT_TIMEOUT_S > NODE_SILENCE_S + 3, "a call must outlast a restart of the node"
assert NODE_SILENCE_S >= 3, "one late heartbeat must not cause a reconnect"
assert IPC_MTU_BYTES % 32 == UDP_MTU_BYTES % 32 == 0, "Aeron's frames are aligned to 32 bytes"
assert IPC_MTU_BYTES < CLIENT_TERM_BYTES // 8, "a message is at most an eighth of a term"
