"""Creates a standby: its certificate, its empty journal and its table in the cluster file."""

import contextlib
import itertools
import os
from pathlib import Path

from seriatim._common.text_files import read_text
from seriatim.cluster.admin.file_edit import editing, replace_file, table_text
from seriatim.cluster.admin.init import create_journal, write_identity
from seriatim.cluster.certificates import issue
from seriatim.cluster.config import FIRST_STANDBY_ID, ClusterConfig, StandbyConfig, split_address
from seriatim.journal import SEGMENT_BYTES, Meta
from seriatim.journal.member import MEMBER_WAL_BYTES_MIN


def add_standby(file: Path, peer: str, ca_key: Path, *, segment_bytes: int = SEGMENT_BYTES) -> StandbyConfig:
    """Create the directory `standby-ID` beside the cluster file, and add the standby to that file. `peer` is its
    address, as HOST:PORT. The members need not be running.

    Raises ConfigError. A failed call leaves no files behind.
    """
    with editing(file) as cluster:
        return _add(file, cluster, peer, ca_key, segment_bytes)


def _add(file: Path, cluster: ClusterConfig, peer: str, ca_key: Path, segment_bytes: int) -> StandbyConfig:
    folder = file.absolute().parent
    split_address(peer, "the standby's address")
    ids = itertools.count(max(FIRST_STANDBY_ID, *(node.id + 1 for node in cluster.nodes)))
    # A promoted standby is a member, but keeps its directory's name.
    taken = {*os.listdir(folder), *(member.journal.parent.name for member in cluster.members)}
    standby_id = next(number for number in ids if f"standby-{number}" not in taken)
    name = f"standby-{standby_id}"
    paths = {"journal": f"{name}/journal", "certificate": f"{name}/certificate.pem", "key": f"{name}/key.pem"}
    standby = StandbyConfig(id=standby_id, peer=peer, listen=(), **{key: folder / path for key, path in paths.items()})
    with contextlib.ExitStack() as undo:
        write_identity(standby, issue(cluster.cluster_id, standby_id, cluster.ca, ca_key), undo)
        # The write-ahead log stays empty: a standby copies blocks to segments.
        create_journal(cluster, standby, segment_bytes=segment_bytes, wal_bytes=MEMBER_WAL_BYTES_MIN)
        with Meta(standby.journal) as meta:
            meta.mark_standby()
        table = table_text(f"standby.{standby_id}", {"peer": peer} | paths)
        replace_file(file, f"{read_text(file).rstrip()}\n\n{table}")
        undo.pop_all()
    return standby
