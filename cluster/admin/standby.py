"""Creates a standby: its certificate, its empty journal and its table in the cluster file."""

import contextlib
import itertools
import os
from dataclasses import replace
from pathlib import Path

from seriatim.cluster.access import ClusterAccess
from seriatim.cluster.admin.file_edit import editing, replace_file, table_text
from seriatim.cluster.admin.init import create_journal, write_identity
from seriatim.cluster.admin.membership import Added, current_text, record
from seriatim.cluster.admin.operations import LeaderClient
from seriatim.cluster.authority.new_nodes import new_identity
from seriatim.cluster.config import FIRST_STANDBY_ID, StandbyConfig, load_cluster, split_address
from seriatim.cluster.resolution import check_distinct_sockets
from seriatim.cluster.settings.addresses.entries import default_paths, listed_nodes, nodes_of
from seriatim.cluster.settings.store import SettingsStore
from seriatim.errors import ConfigError
from seriatim.journal import SEGMENT_BYTES, Meta
from seriatim.journal.member import MEMBER_WAL_BYTES_MIN


def add_standby(
    file: Path, peer: str, ca_key: Path | None, *, certificate: Path | None = None, segment_bytes: int = SEGMENT_BYTES
) -> Added:
    """Create the directory `standby-ID` beside the cluster file, and add the standby to that file. `peer` is its
    address, as HOST:PORT. The members need not be running.

    Raises ConfigError. A failed call leaves no files behind.
    """
    with editing(file) as cluster:
        access = ClusterAccess(cluster)
        with contextlib.suppress(ConfigError):  # this machine may have no key
            access.learn()
        standby = _add(file, access, peer, (ca_key, certificate), segment_bytes)
        return record(LeaderClient(access), load_cluster(file), standby.id)


def _add(
    file: Path, access: ClusterAccess, peer: str, signing: tuple[Path | None, Path | None], segment_bytes: int
) -> StandbyConfig:
    cluster = access.cluster
    stored = (node_id for node in cluster.nodes for node_id in nodes_of(SettingsStore(node.journal).read_core()))
    last_id = max(FIRST_STANDBY_ID - 1, *listed_nodes(cluster), *access.held, *stored)
    folder = file.absolute().parent
    split_address(peer, "the standby's address")
    ids = itertools.count(last_id + 1)
    # A promoted standby is a member, but keeps its directory's name.
    taken = {*os.listdir(folder), *(member.journal.parent.name for member in cluster.members)}
    standby_id = next(number for number in ids if f"standby-{number}" not in taken)
    paths = default_paths("standby", standby_id)
    standby = StandbyConfig(id=standby_id, peer=peer, listen=(), **{key: folder / path for key, path in paths.items()})
    check_distinct_sockets(replace(cluster, standbys=(*cluster.standbys, standby)), [standby_id])
    with contextlib.ExitStack() as undo:
        write_identity(standby, new_identity(cluster, standby_id, *signing), undo)
        # The write-ahead log stays empty: a standby copies blocks to segments.
        create_journal(cluster, standby, segment_bytes=segment_bytes, wal_bytes=MEMBER_WAL_BYTES_MIN)
        with Meta(standby.journal) as meta:
            meta.mark_standby()
        table = table_text(f"standby.{standby_id}", {"peer": peer} | paths)
        replace_file(file, f"{current_text(file, access).rstrip()}\n\n{table}")
        undo.pop_all()
    return standby
