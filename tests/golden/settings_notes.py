"""Writes the golden settings notes from real venues: `python -m tests.golden.settings_notes`, with release 0.4.0 in
SERIATIM_PREVIOUS_PYTHON. It keeps those that exist.

Each file in `notes` has a venue's notes by path, and its journal's listing. The authority and the addresses are
left out, and the cluster's and the operator's keys are replaced. `incidents-0.5.0.json` is written by hand.
"""

import json
import re
import tomllib
from copy import deepcopy
from functools import reduce
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import tomli_w

from seriatim.auth.keys import read_key
from seriatim.cluster.config import load_cluster
from seriatim.cluster.settings.listing import read_listed
from tests.cluster.hosts import Host, Hosts
from tests.command_line import output_of
from tests.previous_release import previous_hosts

NOTES = Path(__file__).with_name("notes")
KEPT_NOTES = "current", "gateway", "user-files", "venue-file", "member-files", "venue-access", "venue-listing"
KEPT_ENTRIES = re.compile("(user|removed|revoked|api-key|fix-client|password|listing|revision|reach|option)/")
DROPPED = {"http.key.dropped": {"hash": "3" * 64}, "user.gone": {"key-file": "gone.key", "roles": ["trade"]}}
"""The tables that the file has at first."""
LATER = {"node.session-expiry": 3_600, "http.key.shared": {"hash": "4" * 64}, "instrument.OAK.tick-size": 0.05}
"""The edits under release 0.5.0."""
COMMANDS = "user change eve --role trade", "user remove leaver", "api-key remove cut"


def example_key(name: str) -> bytes:
    return name.ljust(16, "x").encode()


def write_venue(folder: Path, edits: dict[str, Any]) -> Path:
    """Write the venue file with edits by dotted key. None deletes."""
    document = tomllib.loads((NOTES / "venue.toml").read_text())
    for path, value in edits.items():
        *tables, key = path.split(".")
        (table := reduce(dict.__getitem__, tables, document))[key] = deepcopy(value)
        if value is None:
            del table[key]
    files = {f"{name}.key": example_key(name).decode() for name in document["user"]}
    for name, text in (files | {"venue.toml": tomli_w.dumps(document)}).items():
        (folder / name).touch(0o600)
        (folder / name).write_text(text)
    return folder / "venue.toml"


def capture(host: Host, journal: Path, name: str) -> None:
    host.stop()
    notes, key = dict[str, Any](), read_key(host.folder / "operator.key")
    for path in sorted(each for each in host.folder.rglob("*-settings/*.json") if each.stem in KEPT_NOTES):
        note = notes[f"{path.parent.name}/{path.name}"] = json.loads(path.read_text())
        if entries := note["value"].get("entries"):
            note["value"]["entries"] = {it: each for it, each in entries.items() if KEPT_ENTRIES.match(it)}
    parts = notes | {"listing": read_listed(journal, key, 0)._asdict()}
    text = ",\n".join(f"{json.dumps(it)}: {json.dumps(each)}" for it, each in parts.items())
    text = re.sub(r'(?<=key": ")\w{64}', "0" * 64, text).replace(key.hex(), example_key("operator").hex())
    if not (file := NOTES / f"{name}.json").exists():
        file.write_text(f"{{\n{text}\n}}\n")


def write_host(hosts: Hosts) -> None:
    with previous_hosts():
        write_venue((host := hosts.create(start=False)).folder, DROPPED)
        host.start()
        write_venue(host.folder, {})
        for line in "reload", *COMMANDS:
            host.run("admin", *line.split())
    capture(host, journal := load_cluster(host.file).members[0].journal, "host-0.4.0")
    host.start()
    write_venue(host.folder, LATER)
    host.run("admin", "reload")
    capture(host, journal, "host-0.5.0")


def write_node(host: Host) -> None:
    host.folder.mkdir()
    write_venue(host.folder, LATER)
    host.start()
    for line in COMMANDS:
        output_of("admin", *line.split(), "--aeron-dir", host.aeron_dir)
    capture(host, host.folder / "journal", "node-0.5.0")


if __name__ == "__main__":
    with TemporaryDirectory() as scratch, Hosts(Path(scratch)) as machines:
        write_host(machines)
        write_node(machines.add())
