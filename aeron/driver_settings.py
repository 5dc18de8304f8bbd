"""The driver's settings beyond directory and threads, with Aeron's names for them."""

from typing import TypedDict


class DriverSettings(TypedDict, total=False):
    """Keyword arguments of :class:`MediaDriver`. An omitted setting comes from Aeron's environment variable, or else
    has the default shown in parentheses.
    """

    term_length_bytes: int
    """Term buffer of a UDP stream (16 MiB)."""
    ipc_term_length_bytes: int
    """Term buffer of an IPC stream (64 MiB)."""
    sparse_terms: bool
    """Allocate log buffer memory only when it is written (True)."""
    touch_large_terms: bool
    """If False, terms above 1 MiB that are not sparse are reserved but not pre-touched (True). A Seriatim extension."""
    mtu_bytes: int
    """Longest UDP frame (1,408)."""
    ipc_mtu_bytes: int
    """Longest IPC frame (1,408)."""
    socket_rcvbuf_bytes: int
    """Receive buffer of a socket (128 KiB)."""
    socket_sndbuf_bytes: int
    """Send buffer of a socket (the system default)."""
    receiver_window_bytes: int
    """Distance by which a sender may be ahead of a receiver (128 KiB)."""
    sender_io_vector_capacity: int
    """Upper limit for `max_messages_per_send` (4, at most 64)."""
    max_messages_per_send: int
    """Datagrams that a publication sends per duty cycle (4)."""
    poller_iteration_threshold: int
    """With at most this many sockets, an agent polls each directly instead of using epoll (5)."""
    udp_offload: bool
    """Let the kernel segment and join runs of unicast datagrams, where it can (False). A Seriatim extension."""
    counters_buffer_bytes: int
    """Size of the buffer for counter values."""
    error_buffer_bytes: int
    """Size of the error log."""
    client_liveness_timeout_ns: int
    """Silence after which a client's resources are closed (10 s)."""
    image_liveness_timeout_ns: int
    """Silence after which an image goes away (10 s)."""
    publication_linger_timeout_ns: int
    """Time for which a closed publication lingers for late receivers (5 s)."""
    publication_unblock_timeout_ns: int
    """Time for which a dead client's claim blocks a shared publication (15 s)."""
    publication_connection_timeout_ns: int
    """Silence after which a publication has lost its receivers (5 s)."""
    counters_free_to_reuse_timeout_ns: int
    """Time before a freed counter's slot is reused (1 s)."""
    untethered_window_limit_timeout_ns: int
    """Time for which an untethered subscriber may hold its publisher back (5 s)."""
    untethered_resting_timeout_ns: int
    """Time for which that subscriber then rests (10 s)."""
    timer_interval_ns: int
    """Interval of the timeout checks (1 s)."""
    spies_simulate_connection: bool
    """Count a spy as a receiver (False)."""


AERON_NAMES = {
    "dir_delete_on_start": "dir_delete_on_start",
    "dir_delete_on_shutdown": "dir_delete_on_shutdown",
    "dir_warn_if_exists": "dir_warn_if_exists",
    "driver_timeout_ms": "driver_timeout_ms",
    "term_length_bytes": "term_buffer_length",
    "ipc_term_length_bytes": "ipc_term_buffer_length",
    "sparse_terms": "term_buffer_sparse_file",
    "mtu_bytes": "mtu_length",
    "ipc_mtu_bytes": "ipc_mtu_length",
    "socket_rcvbuf_bytes": "socket_so_rcvbuf",
    "socket_sndbuf_bytes": "socket_so_sndbuf",
    "receiver_window_bytes": "rcv_initial_window_length",
    "sender_io_vector_capacity": "sender_io_vector_capacity",
    "max_messages_per_send": "network_publication_max_messages_per_send",
    "poller_iteration_threshold": "udp_channel_transport_poller_iteration_threshold",
    "counters_buffer_bytes": "counters_buffer_length",
    "error_buffer_bytes": "error_buffer_length",
    "client_liveness_timeout_ns": "client_liveness_timeout_ns",
    "image_liveness_timeout_ns": "image_liveness_timeout_ns",
    "publication_linger_timeout_ns": "publication_linger_timeout_ns",
    "publication_unblock_timeout_ns": "publication_unblock_timeout_ns",
    "publication_connection_timeout_ns": "publication_connection_timeout_ns",
    "counters_free_to_reuse_timeout_ns": "counters_free_to_reuse_timeout_ns",
    "untethered_window_limit_timeout_ns": "untethered_window_limit_timeout_ns",
    "untethered_resting_timeout_ns": "untethered_resting_timeout_ns",
    "timer_interval_ns": "timer_interval_ns",
    "spies_simulate_connection": "spies_simulate_connection",
}
"""Maps our names to the suffixes of Aeron's ``aeron_driver_context_set_`` functions."""
