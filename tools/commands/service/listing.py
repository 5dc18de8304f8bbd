"""The output of `seriatim service list`."""

import time
from typing import Any

import numpy as np
from rich.text import Text

from seriatim._core.bus import probes
from seriatim.config import ClientConfig
from seriatim.errors import FollowRefused, NoAnswer, PositionGone
from seriatim.recorder.follow.bus import VenueBus
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.recorder.service_table import ServiceEntry, ServiceTable
from seriatim.tools.output.labels import printable
from seriatim.tools.output.tables import plain_table, print_line, print_unfolded

POLL_S = 0.02
COLUMNS = "name", "user", "version", "since seq", "state", "holder", "lag", "state seq", "reserves"


def describe_services(table: ServiceTable, config: ClientConfig) -> list[dict[str, Any]]:
    """The JSON object of each service, by name."""
    lags_ns = _lags_ns(table, config)
    services = [_describe(entry, lags_ns.get(entry)) for entry in table.entries]
    return sorted(services, key=lambda service: (service["name"], service["user"]))


def _describe(entry: ServiceEntry, lag_ns: int | None) -> dict[str, Any]:
    return {
        "name": entry.new_name or entry.name,
        "first_name": entry.name,
        "user": entry.user,
        "version": entry.version or None,
        "version_seq": entry.version_seq if entry.version else None,
        "state": _state(entry),
        "failure": entry.failure and {"seq": entry.failure[0][0], "error": entry.failure[1]},
        "holder": entry.holder or None,
        "lag_ns": lag_ns,
        "settled_seq": entry.settled_seq,
        "start_seq": entry.start_seq or None,
        "outputs": entry.outputs,
        "state_seq": entry.state_seq or None,
        "state_bytes": entry.state_bytes,
        "reserved": list(entry.reserved),
    }


def _state(entry: ServiceEntry) -> str:
    if entry.is_retired:
        return "retired"
    if entry.session and not entry.version:
        return "not recorded"
    if entry.failure:
        return "failed"
    return "active" if entry.holder else "no holder"


def _lags_ns(table: ServiceTable, config: ClientConfig) -> dict[ServiceEntry, int]:
    """The age of each running service's first unsettled event. Omits those for which the log cannot be read."""
    started = (entry for entry in table.entries if entry.needed_seq is not None)
    starts = {entry: max(entry.settled_seq + 1, entry.from_seq) for entry in started}
    lags_ns, found_seq, found_ns = {}, 0, None
    for entry in sorted(starts, key=starts.__getitem__):
        try:
            if starts[entry] > found_seq:
                found_seq, found_ns = _first_event(config, starts[entry], table.seq)
        except PositionGone:
            continue
        except (FollowRefused, NoAnswer):
            break
        lags_ns[entry] = 0 if found_ns is None else max(time.time_ns() - found_ns, 1)
    return lags_ns


def _first_event(config: ClientConfig, first_seq: int, last_seq: int) -> tuple[int, int | None]:
    """The seq and time of the first event in this range that is not a probe's ack, or else its end and None."""
    if first_seq > last_seq:
        return last_seq, None
    deadline = time.monotonic() + config.timeout_s
    with VenueBus(None, None, config).follow(first_seq, None, BusRequest()) as follower:
        while follower.next_seq <= last_seq:
            if time.monotonic() > deadline:
                raise NoAnswer(f"the log was not read within {config.timeout_s:g} s")
            if (batch := follower.wait(POLL_S)) is not None:
                rows = np.ascontiguousarray(batch.rows)
                acks = [seq for seq, *_ in probes(rows, batch.commands)]
                for row in rows[~np.isin(rows["seq"], acks) & (rows["seq"] <= last_seq)][:1]:
                    return int(row["seq"]), int(row["time_ns"])
    return last_seq, None


def print_services(services: list[dict[str, Any]]) -> None:
    """Print the result of `describe_services` as a table, followed by the failures."""
    if not services:
        print_line("there are no services")
        return
    table = plain_table(*COLUMNS)
    for service in services:
        table.add_row(*(Text(printable(cell)) for cell in _cells(service)))
    print_unfolded(table)
    for service in (each for each in services if each["state"] == "failed"):
        print_line(printable("{name} has failed at seq {seq}: {error}".format(**service, **service["failure"])))


def _cells(service: dict[str, Any]) -> list[str]:
    name, first_name, lag_ns = service["name"], service["first_name"], service["lag_ns"]
    has_lag = service["version"] and service["state"] != "retired"
    cells = (
        name if name == first_name else f"{name} (was {first_name})",
        service["user"] or "(operator)",
        service["version"],
        service["version_seq"],
        f"failed at {service['failure']['seq']}" if service["state"] == "failed" else service["state"],
        service["holder"],
        ("unknown" if lag_ns is None else f"{lag_ns / 1e9:.3f} s" if lag_ns else "0") if has_lag else None,
        service["state_seq"],
        ", ".join(service["reserved"]) or None,
    )
    return ["-" if cell is None else str(cell) for cell in cells]
