"""Labels and units of result fields in tables. `--json` prints the keys instead."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

LEAF_LABELS = {"p999": "p99.9"}
"""Display names for the last part of a dotted key."""


def human(value: Any) -> str:
    """Format a value for a table."""
    if isinstance(value, bool) or value is None:
        return {True: "yes", False: "no", None: "-"}[value]
    if isinstance(value, int):
        return f"{value:,}"
    if isinstance(value, float):
        return f"{value:,.0f}" if abs(value) >= 999.5 else f"{value:,.3g}"  # `.3g` would print 1e+03
    if isinstance(value, Sequence) and not isinstance(value, str):
        return "\n".join(map(str, value)) or "none"
    return str(value)


def printable(text: str) -> str:
    """Escape the characters that a terminal would act on, such as a line break or ESC."""
    if text.isprintable():
        return text
    return "".join(letter if letter.isprintable() else ascii(letter)[1:-1] for letter in text)


def utc(time_ns: int) -> str:
    """Format a UTC timestamp with nanoseconds, which datetime cannot hold."""
    seconds, rest = divmod(time_ns, 1_000_000_000)
    return f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%d %H:%M:%S}.{rest:09d}"


def size(size_bytes: int) -> str:
    """Format a byte count with a binary unit."""
    value, unit = float(size_bytes), "B"
    for unit in ("B", "KiB", "MiB", "GiB", "TiB"):
        if value < 1024 or unit == "TiB":
            break
        value /= 1024
    return f"{value:,.0f} {unit}" if unit == "B" else f"{value:,.1f} {unit}"


@dataclass(frozen=True, slots=True)
class Label:
    """The label, unit and formatter of a result field.

    A `{}` in `text` stands for the last part of a dotted key such as `rtt_us.p99`. A field marked `below_table` is too
    long for a cell and is printed below the table.
    """

    text: str
    unit: str = ""
    show: Callable[[Any], str] = human
    below_table: bool = False


LABELS = {
    # final state
    "seq": Label("last seq"),
    "time_ns": Label("last time", "UTC", utc),
    "index": Label("last block"),
    "epoch": Label("journal epoch"),
    "generation": Label("generation"),
    "replaced": Label("previous journal moved to"),
    "trading_instruments": Label("instruments not halted"),
    "halted_instruments": Label("instruments halted"),
    "keep_separately": Label("not in the copy"),
    "replaced_seq": Label("last seq of the previous journal"),
    "logic_version": Label("logic version"),
    "outcome_hash": Label("outcome hash"),
    "state_hash": Label("state hash"),
    "header_hash": Label("header hash", below_table=True),
    "sessions": Label("sessions"),
    "live_orders": Label("live orders"),
    "last_order_id": Label("last order ID"),
    # replay and verification
    "messages_per_second": Label("speed", "messages/s"),
    "first_seq": Label("first seq replayed"),
    "messages": Label("messages"),
    "blocks": Label("blocks"),
    "bytes": Label("size of all blocks", show=size),
    "seconds": Label("time taken", "s"),
    "whole": Label("intact"),
    "segments": Label("segments"),
    "last_good_index": Label("last valid block"),
    "problems": Label("problems", below_table=True),
    "gap": Label("gap", below_table=True),
    "set_aside_blocks": Label("blocks set aside"),
    "set_aside": Label("set aside in"),
    "seal": Label("seal"),
    "seal_holds": Label("unchanged since it was sealed"),
    "seal_problems": Label("differences from the seal", below_table=True),
    "sealed_at": Label("sealed at"),
    "sealed_blocks": Label("sealed blocks"),
    "first_sealed_seq": Label("first sealed seq"),
    "last_sealed_seq": Label("last sealed seq"),
    "merkle_root": Label("Merkle root", below_table=True),
    "key_fingerprint": Label("key", below_table=True),
    "public_key_file": Label("public key file"),
    "damaged_journals": Label("journals damaged"),
    "injected_faults": Label("faults injected"),
    "found_by_verify": Label("journals that verify rejects"),
    "like_torn_writes": Label("journals whose damage looks like a torn write"),
    "harmless": Label("journals with only unused bytes changed"),
    "salvaged_blocks": Label("blocks salvaged"),
    "lost_blocks": Label("blocks lost"),
    "commands_run": Label("commands run"),
    "failed_checks": Label("failed checks"),
    "skipped": Label("skipped seq"),
    "journal": Label("journal"),
    # queries and plots
    "file": Label("file written"),
    "rows": Label("rows"),
    "symbol": Label("symbol"),
    "start": Label("start"),
    "end": Label("end"),
    "intervals": Label("intervals"),
    "trades_scan_commands_per_second": Label("scan of trades", "commands/s"),
    "trades_scan_over_replay": Label("scan of trades / replay alone"),
    "sql_bars_s": Label("one-minute bars in SQL", "s"),
    "slowest_recorded_moment_s": Label("slowest point-in-time query, with a recorder's snapshots", "s"),
    "first_moment_s": Label("first point-in-time query, without a snapshot", "s"),
    "slowest_moment_s": Label("slowest later point-in-time query", "s"),
    "dump_messages_per_second": Label("dump --json", "messages/s"),
    "dump_events_messages_per_second": Label("dump --json --events", "messages/s"),
    "peak_memory_mb": Label("peak memory: {}", "MB"),
    "peak_memory_of_a_tenth_mb": Label("peak memory, first tenth only: {}", "MB"),
    # backup and truncation
    "last_index": Label("last block in the copy"),
    "snapshots_copied": Label("snapshots in the copy"),
    "removed": Label("segments removed"),
    "removed_bytes": Label("size removed", show=size),
    "first_index": Label("first block now"),
    "kept_bytes": Label("size kept", show=size),
    "held_bytes": Label("held back by {}", show=size),
    "held_by": Label("further truncation blocked", below_table=True),
    # play
    "trades_with_others": Label("trades with other sessions"),
    "already_filled": Label("changes to orders already filled"),
    "displaced": Label("orders displaced and cancelled"),
    "off_grid": Label("orders off the tick or lot size"),
    "rejected": Label("rejected: {}"),
    "reached_ns": Label("recorded time reached", "UTC", lambda time_ns: utc(time_ns) if time_ns else "-"),
    "lag_max_s": Label("largest lag", "s"),
    # snapshots
    "snapshot": Label("snapshot"),
    "resting_orders": Label("resting orders"),
    "snapshot_s": Label("save", "s"),
    "load_s": Label("load", "s"),
    "snapshot_cpu_s": Label("save, CPU time", "s"),
    "load_cpu_s": Label("load, CPU time", "s"),
    "snapshot_bytes": Label("snapshot size", show=size),
    "same_bytes_again": Label("loaded engine saves identical bytes"),
    "copy_of_the_bytes_s": Label("baseline: copying the bytes", "s"),
    "checksum_of_the_bytes_s": Label("baseline: checksumming the bytes", "s"),
    # node recovery
    "start.whole_journal_s": Label("start with a full replay", "s"),
    "start.behind_commands": Label("messages after the snapshot, at least"),
    "start.behind_snapshot_s": Label("start from the snapshot", "s"),
    "start.after_kill_s": Label("start from the snapshot after a kill", "s"),
    # recorder
    "hashes_agreed": Label("state hashes that matched the node's"),
    "catching_up.commands": Label("catching up: commands"),
    "catching_up.events": Label("catching up: events"),
    "catching_up.elapsed_s": Label("catching up: time taken", "s"),
    "catching_up.commands_per_second": Label("catching up: speed", "commands/s"),
    # keys
    "ca_file": Label("authority, for clients"),
    "ca_key_file": Label("CA key"),
    "certificate_file": Label("new certificate"),
    "key_file": Label("new key file"),
    # flows and the demo
    "durability": Label("durability"),
    "channel": Label("channel"),
    "orders": Label("orders"),
    "executions": Label("executions by the exchange"),
    "same_order_as_exchange": Label("of these, matched the same order here"),
    "executions_left_out": Label("of these, for orders missing from the file"),
    "note": Label("note", below_table=True),
    "fills": Label("executions here"),
    "rejects": Label("rejected"),
    "orders_sent": Label("orders sent"),
    "acknowledged": Label("orders acknowledged"),
    "executed": Label("executions"),
    "latency_us": Label("order to last event, {}", "µs"),
    "journal_bytes": Label("journal size (without preallocation)", show=size),
    "replay.seq": Label("replay: last seq"),
    "replay.outcome_hash": Label("replay: outcome hash"),
    "replay.state_hash": Label("replay: state hash"),
    "replay.messages_per_second": Label("replay: speed", "messages/s"),
    "replay.same": Label("replay: same as the node"),
    # HTTP benchmark
    **{
        f"{name}.{field}": Label(f"{prefix}: {what}", unit)
        for name, prefix in (
            ("one_connection", "one connection"),
            ("ten_connections", "ten connections"),
            ("does_nothing", "ten, to GET /ready"),
            ("sustained", "ten, sustained"),
            ("hundred_connections", "a hundred connections"),
            ("websocket_singles", "WebSocket, single orders"),
            ("websocket_lists", "WebSocket, lists"),
        )
        for field, what, unit in (
            ("orders", "orders", ""),
            ("orders_per_second", "orders", "orders/s"),
            ("errors", "errors", ""),
            ("generator_cores", "load generator's CPU use", "cores"),
            ("latency_ms", "latency, {}", "ms"),
        )
    },
    "part_of_doing_nothing": Label("ten connections: orders / GET /ready"),
    "ten_connections.part_of_bus": Label("ten connections / bus, ten in flight"),
    "websocket_singles.part_of_bus": Label("WebSocket, single orders / bus, 200 in flight"),
    "bus_window.orders_per_second": Label("bus, 200 in flight: orders", "orders/s"),
    "memory_mib": Label("gateway memory {} the sustained load", "MiB"),
    "processor_us_per_order": Label("gateway CPU time per order", "µs"),
    "bus_ten.orders_per_second": Label("bus, ten in flight: orders", "orders/s"),
    "bus_ten.latency_us": Label("bus, ten in flight: latency, {}", "µs"),
    "bus_one.latency_us": Label("bus, one in flight: latency, {}", "µs"),
    # the order path and its baselines
    "idle_mode": Label("idle mode"),
    "window": Label("maximum orders in flight"),
    "orders_per_second": Label("orders under load", "orders/s"),
    "executions_per_second": Label("executions under load", "per s"),
    "rtt_us": Label("round trip, {}", "µs"),
    "loaded_latency_us": Label("latency under load, {}", "µs"),
    "quiet_rtt_us": Label("round trip with idle clients, {}", "µs"),
    "crowded_rtt_us": Label("round trip with busy clients, {}", "µs"),
    "bus_rtt_us": Label("baseline: round trip over Aeron, {}", "µs"),
    "spinning_bus_rtt_us": Label("the same with a spinning client, {}", "µs"),
    "tcp_echo_us": Label("baseline: bare TCP echo, {}", "µs"),
    "disk_stalls": Label("journal commits of over 100 ms"),
    "gateway_adds_us": Label("the gateway adds, p50", "µs"),
    "quickfix.orders_per_second": Label("QuickFIX: orders under load", "orders/s"),
    "quickfix.rtt_us": Label("QuickFIX: round trip, {}", "µs"),
    "quickfix.loaded_latency_us": Label("QuickFIX: latency under load, {}", "µs"),
    "quickfix.not_measured": Label("QuickFIX: not measured"),
    "times_quickfix": Label("orders under load / QuickFIX's"),
    "rtt_over_quickfix": Label("round trip / QuickFIX's, p50"),
    "core": Label("core of the node's agent"),
    "cluster.messages_per_second": Label("Aeron Cluster: echoes under load", "messages/s"),
    "cluster.rtt_us": Label("Aeron Cluster: round trip, {}", "µs"),
    **{
        f"{prefix}open_loop.{field}": Label(f"{system}at {{}}/s: {what}", unit)
        for prefix, system in (("", ""), ("cluster.", "Aeron Cluster "), ("one_node.", "one node "))
        for field, what, unit in (
            ("per_second", "achieved", "messages/s"),
            ("sustained", "sustained", ""),
            ("idle", "best idle strategy", ""),
            *(
                (f"{name}_us", f"latency, {LEAF_LABELS.get(name, name)}", "µs")
                for name in ("p50", "p99", "p999", "max")
            ),
        )
    },
    "cluster.not_measured": Label("Aeron Cluster: not measured"),
    "cluster.version": Label("Aeron Cluster: version"),
    "cluster.same_pinning": Label("Aeron Cluster: same pinning as our node"),
    "cluster.idle_under_load": Label("Aeron Cluster: best idle strategy under load"),
    "cluster.idle_for_rtt": Label("Aeron Cluster: best idle strategy for round trips"),
    "cluster.failover_ms": Label("Aeron Cluster: failover with the same timeout, {}", "ms"),
    "cluster.default_failover_ms": Label("Aeron Cluster: failover with its defaults", "ms"),
    "rtt_p99_over_cluster": Label("round trip / Aeron Cluster's, p99"),
    "failover_over_cluster": Label("failover / Aeron Cluster's with the same timeout"),
    "failover_over_cluster_default": Label("failover / Aeron Cluster's with its defaults"),
    "times_cluster": Label("orders under load / Aeron Cluster's echoes"),
    "rtt_over_cluster": Label("round trip / Aeron Cluster's, p50"),
    "write_us": Label("baseline: one write and flush, {}", "µs"),
    "lmdb_commit_us": Label("one LMDB commit, {}", "µs"),
    "journal_messages_per_second": Label("baseline: journal alone", "messages/s"),
    "aeron_ipc_rtt_us": Label("baseline: Aeron round trip, {}", "µs"),
    "aeron_ipc_messages_per_second": Label("baseline: Aeron alone", "messages/s"),
    "throughput_over_journal": Label("orders under load / journal alone"),
    "rtt_over_limit": Label("round trip / baseline, p50"),
    "pause_ms": Label("pause before each order", "ms"),
    "relaxed_call_us": Label("relaxed: a call from Python, {}", "µs"),
    "relaxed_post_only_us": Label("relaxed: a post-only order, {}", "µs"),
    "relaxed_keyed_us": Label("relaxed: an order with a key, {}", "µs"),
    "relaxed_async_us": Label("relaxed: a call from asyncio, {}", "µs"),
    "relaxed_write_us": Label("relaxed: one write and flush, {}", "µs"),
    "relaxed_call_over_write": Label("relaxed: a call / one write and flush, p50"),
    "relaxed_idle_percent": Label("relaxed: idle node", "% of a core"),
    "fsync_call_us": Label("fsync: a call from Python, {}", "µs"),
    "fsync_post_only_us": Label("fsync: a post-only order, {}", "µs"),
    "fsync_keyed_us": Label("fsync: an order with a key, {}", "µs"),
    "fsync_async_us": Label("fsync: a call from asyncio, {}", "µs"),
    "fsync_write_us": Label("fsync: one write and flush, {}", "µs"),
    "fsync_call_over_write": Label("fsync: a call / one write and flush, p50"),
    "fsync_idle_percent": Label("fsync: idle node", "% of a core"),
    "one_session_orders_per_second": Label("orders of one session alone", "orders/s"),
    "throughput_over_one_session": Label("orders under load / one session alone"),
    "subscribers": Label("market data subscribers"),
    "deaf": Label("of these, slow consumers"),
    "deaf_let_go": Label("slow consumers disconnected"),
    "others_lost": Label("other subscribers disconnected"),
    "told_per_second": Label("messages to all subscribers", "messages/s"),
    "bytes_per_subscriber": Label("gateway memory per subscriber", "B"),
    "alone_latency_us": Label("order latency without subscribers, {}", "µs"),
    "beside_latency_us": Label("order latency with subscribers, {}", "µs"),
    "p99_over_alone": Label("with / without subscribers, p99"),
    "one_session_latency_us": Label("latency of one session alone, {}", "µs"),
    "slowest_session_p99_us": Label("latency of the slowest session, p99", "µs"),
    "logons_per_second": Label("sessions logged on", "per s"),
    "client_bytes_per_session": Label("client memory per session", "", size),
    "node_bytes_per_session": Label("node memory per session", "", size),
    # a whole venue
    "instruments": Label("instruments"),
    "fixed_per_second": Label("fixed rate, for latencies", "orders/s"),
    "sustained_s": Label("a rate must be sustained for", "s"),
    **{
        f"{system}.{name}": Label(f"{system}: {text}", unit)
        for system in ("venue", "bare")
        for name, text, unit in (
            ("mix_percent", "mix, {}", "%"),
            ("rejects", "rejects", ""),
            ("behind_at_fixed_rate", "behind at the fixed rate", ""),
            ("round_trip_us", "round trip, {}", "µs"),
            ("market_data_after_ack_us", "ack to market data, {}", "µs"),
            ("follower_after_ack_us", "ack to follower, {}", "µs"),
            ("cpu_us_per_order", "CPU, {}", "µs/order"),
            ("sustained_per_second", "sustained rate", "orders/s"),
            ("limited_by", "limited by", ""),
            ("sustained_cpu_us_per_order", "sustained CPU, {}", "µs/order"),
            ("sustained_client_cpu_us_per_order", "clients' CPU, {}", "µs/order"),
        )
    },
    "round_trip_over_flush": Label("venue's round trip / a flush, p50"),
    "round_trip_over_bare": Label("venue / bare: round trip, p50"),
    "sustained_over_bare": Label("venue / bare: sustained rate"),
    # the engine alone
    "operations": Label("operations"),
    "operations_per_second": Label("speed", "operations/s"),
    "events": Label("events"),
    "events_per_second": Label("speed, in events", "events/s"),
    "trades": Label("trades"),
    "operation_ns": Label("one operation, {}", "ns"),
    "operation_least_ns": Label("one operation, best of three passes, {}", "ns"),
    "clock_ns": Label("timer overhead, {}", "ns"),
    "python.array_length": Label("from Python: commands per array"),
    "python.operations_per_second": Label("from Python: speed", "operations/s"),
    "python.times_native_call": Label("from Python: time / the same calls from native code"),
    "python.times_native": Label("from Python: time / native loop without rows"),
    "resting_orders_ns": Label("one operation, {} orders resting", "ns"),
    "resting_orders_ratio": Label("{} orders resting / fewest"),
    "instruments_ns": Label("one operation, {} instruments", "ns"),
    "instruments_ratio": Label("{} instruments / one"),
    "cancel_heavy_ns": Label("one operation, 90 % cancels, {} initial orders", "ns"),
    "cancel_heavy_ratio": Label("90 % cancels, {} orders / fewest"),
    # the journal alone
    "messages_per_block": Label("messages per block"),
    "spares": Label("preallocated segments"),
    "segment_mib": Label("segment size", "MiB"),
    "mb_per_second": Label("bandwidth", "MB/s"),
    "commit_us": Label("one commit, {}", "µs"),
    "unprepared": Label("segments not ready in time"),
    # clusters
    "nodes": Label("members"),
    "client_transport": Label("transport of the client"),
    "followers_caught_up_s": Label("followers caught up after the load in", "s"),
    "embedded_driver_rtt_us": Label("with a driver in the client: round trip, {}", "µs"),
    "client_idle_for_rtt": Label("best client idle mode for round trips"),
    "one_node.client_idle_for_rtt": Label("one node: best client idle mode"),
    "one_node.durability": Label("one node: durability"),
    "one_node.orders_per_second": Label("one node: orders under load", "orders/s"),
    "one_node.rtt_us": Label("one node: round trip, {}", "µs"),
    "one_node.loaded_latency_us": Label("one node: latency under load, {}", "µs"),
    "throughput_over_one_node": Label("orders under load / one node's"),
    "rtt_over_one_node": Label("round trip / one node's, p50"),
    "missed_commands": Label("commands that the member missed"),
    "catch_up_s": Label("catch-up time", "s"),
    "copied_segments": Label("catch-up copied segments"),
    "before_catch_up.orders_per_second": Label("before the catch-up: orders", "orders/s"),
    "before_catch_up.latency_us": Label("before the catch-up: latency, {}", "µs"),
    "during_catch_up.orders_per_second": Label("during the catch-up: orders", "orders/s"),
    "during_catch_up.latency_us": Label("during the catch-up: latency, {}", "µs"),
    "faults": Label("faults: {}"),
    "elections": Label("elections"),
    "partitioned": Label("partitioned in network namespaces"),
    "not_partitioned_because": Label("partitions unavailable because"),
    "commands_per_second": Label("load", "commands/s"),
    "delay_ms": Label("one-way delay between machines", "ms"),
    "loss_percent": Label("packet loss between machines", "%"),
    "network.forwarded": Label("network: packets forwarded"),
    "network.dropped": Label("network: packets dropped"),
    "network.mean_delay_ms": Label("network: mean delay", "ms"),
    **{
        f"readers.{name}.{field}": Label(f"{reader}: {what}", unit)
        for name, reader in (
            ("native", "native clients"),
            ("quickfix", "QuickFIX"),
            ("http", "HTTP client"),
            ("receiver", "receiver"),
            ("recorders", "recorders"),
            ("postgres", "PostgreSQL"),
        )
        for field, what, unit in (
            ("executions", "executions in the journal", ""),
            ("missing", "executions missing", ""),
            ("surplus", "executions repeated or unknown", ""),
            ("orders", "orders sent", ""),
            ("orders_not_once", "orders not accepted exactly once", ""),
            ("connections", "connections", ""),
            ("longest_wait_ms", "highest latency", "ms"),
        )
    },
    "porcupine.linearizable": Label("porcupine: the history is linearizable"),
    "porcupine.operations": Label("porcupine: commands in the history"),
    "porcupine.operations_passed": Label("porcupine: of these, in parts that passed"),
    "porcupine.planted_fault_found": Label("porcupine: found a planted fault"),
    "porcupine.passed": Label("porcupine: passed"),
    "election_timeout_ms": Label("election timeout", "ms"),
    "deposed_by_reset": Label("elections after a TCP reset"),
    "log_time_ahead_s": Label("log time ahead of the clock", "s"),
    "unexplained_elections": Label("elections that no fault explains"),
    "event_gaps": Label("gaps in the clients' events"),
    "failover_ms": Label("leader kill to next response, {}", "ms"),
    "machine_loss_ms": Label("machine loss to next response, {}", "ms"),
    "transfer_ms": Label("highest latency of a transfer, {}", "ms"),
    "steady_latency_ms": Label("latency between faults, {}", "ms"),
    "longest_wait_ms": Label("highest latency: {}", "ms"),
    "killed_member": Label("leader that was killed"),
    "compared_seq": Label("seq at which the members are compared"),
    "state_hashes": Label("state hash of member {}"),
    # drills
    "kills": Label("kills"),
    "lost": Label("acknowledged but lost"),
    "differing": Label("responses that differ from the journal"),
    "repeated": Label("executed more than once"),
    "hashes_agree": Label("replayed and live hashes agree"),
    "recovery_ms": Label("kill to next response, {}", "ms"),
    "recoveries": Label("recoveries measured"),
    "answered_again": Label("resent commands acknowledged again"),
    "truncated_seqs": Label("commands truncated from the journal"),
    "filled_segments": Label("segment rollovers"),
    "packed_blocks": Label("packed blocks"),
    "clients": Label("clients"),
    "udp_loss": Label("UDP packet loss rate"),
    "seed": Label("seed", show=str),
    "passed": Label("passed"),
    "images": Label("power cuts recovered from"),
    "unreadable": Label("unreadable images"),
    "kinds": Label("images: {}"),
    "records": Label("writes and syncs recorded"),
    "mutant": Label("mutant"),
    "examples": Label("examples"),
    "failed_flushes.flushes": Label("flushes in one run"),
    "failed_flushes.cases": Label("cases with a failed flush"),
    "failed_flushes.failed": Label("failed flushes: {}"),
    "failed_flushes.images": Label("power cuts after a failed flush"),
    "failed_flushes.lost": Label("after a failed flush: acknowledged and lost"),
    "failed_flushes.repeated": Label("after a failed flush: diverging images"),
    "failed_flushes.unreadable": Label("after a failed flush: unreadable images"),
    "failed_flushes.examples": Label("after a failed flush: examples"),
    "failed_flushes.passed": Label("after a failed flush: passed"),
    "logons": Label("logons"),
    "orders_and_changes": Label("orders, cancels and replaces sent"),
    "reports": Label("reports received"),
    "unanswered": Label("requests without an outcome"),
    "answered_twice": Label("requests with more than one outcome"),
    "missing": Label("sequence numbers without a message"),
    "reported_twice": Label("executions reported twice"),
    "changed": Label("reports that changed when resent"),
    "unlike_log": Label("reports that contradict the event log"),
    "days": Label("trading days"),
    "incidents": Label("incidents: {}"),
    "notices": Label("clients notified: {}"),
    "disk_mib": Label("disk, median of the {}", "MiB"),
    "venue_memory_mib": Label("memory, median of the {}", "MiB"),
    "logon_ms": Label("a logon of each protocol, median of the {}", "ms"),
    "growing": Label("metrics that keep growing"),
    "compared": Label("checked: {}"),
    "violations": Label("violations: {}"),
    # market data
    "messages_public": Label("public messages"),
    "packets": Label("packets"),
    "packet_bytes": Label("size of all packets", show=size),
    "replay_commands_per_second": Label("baseline: replay alone", "commands/s"),
    "publishing_commands_per_second": Label("replay that builds packets", "commands/s"),
    "builder_messages_per_second": Label("builder alone (the difference)", "messages/s"),
    "receiver_messages_per_second": Label("receiver", "messages/s"),
    "added_latency_us": Label("client's event to receiver's update, {}", "µs"),
    "loss": Label("packet loss rate"),
    "gaps": Label("gaps detected by the receiver"),
    "requests": Label("retransmission requests"),
    "given_up": Label("gaps abandoned"),
    "snapshots": Label("snapshots published"),
    "receiver_at_snapshots": Label("snapshots at which the receiver had a book"),
    "receiver_same_as_snapshot": Label("of these, its book equals the snapshot"),
    "books_compared": Label("books compared with the engine's"),
    "books_equal": Label("of these, equal"),
    "differing_seqs": Label("seqs where they differ", below_table=True),
    "engine_is_the_nodes": Label("engine's outcome hash matches the node's"),
    "volume_agrees": Label("volume matches the fills"),
    # backtests
    "backtest_median_s": Label("median run: {}", "s"),
    "backtest_min_s": Label("fastest run: {}", "s"),
    "backtest_max_s": Label("slowest run: {}", "s"),
    "own_time_over": Label("our time over that of the {}"),
    "quotes_by_cause": Label("quotes: {}"),
    "own_lots": Label("filled here: {}", "lots"),
    "peer_lots": Label("filled by the peer: {}", "lots"),
    # the simulator
    "seeds": Label("seeds"),
    "steps": Label("steps"),
    "failures": Label("failed seeds"),
    "seeds_per_minute": Label("speed", "seeds/min"),
    "trace": Label("hash of all steps"),
    "exercised": Label("exercised: {}"),
    # the machine
    "machine.cores": Label("machine: cores"),
    "machine.processor": Label("machine: processor"),
    "machine.memory_gib": Label("machine: memory", "GiB"),
    "machine.kernel": Label("machine: kernel"),
    "machine.python": Label("machine: Python"),
    "machine.profile": Label("machine: build profile"),
    "machine.load_1min": Label("machine: load over 1 minute"),
}


def field_rows(result: Mapping[str, Any]) -> Iterator[tuple[str, str, str]]:
    """Yield the label, value and unit of each field, including nested ones.

    A field without a label is shown under its key: the result of a long run must not be lost over a missing label.
    """
    for name, value in flatten(result):
        label, leaf = LABELS.get(name), ""
        if label is None:
            group, _, leaf = name.rpartition(".")
            label = LABELS.get(group) or Label(name)
        leaf = f"{int(leaf):,}" if leaf.isdecimal() else LEAF_LABELS.get(leaf, leaf.replace("_", " "))
        yield label.text.format(leaf), label.show(value), label.unit


def flatten(result: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, Any]]:
    """Yield the fields of a nested result under dotted keys."""
    for name, value in result.items():
        if isinstance(value, Mapping):
            yield from flatten(value, f"{prefix}{name}.")
        else:
            yield prefix + name, value
