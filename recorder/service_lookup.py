"""Reads the table of services from an event log's directory, from a recorder, or from a journal."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

from seriatim._common.log import Log
from seriatim._common.virtual import require_real_time
from seriatim._transport.recorder_query import UNSIGNED, Form, RecorderQuery
from seriatim.config import ClientConfig
from seriatim.journal import JournalReader
from seriatim.recorder.event_log.layout import SERVICES_NAME
from seriatim.recorder.service_table import ServiceTable
from seriatim.schemas import ServicesRequest
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.recovery.snapshot_store import restore_replica

log = Log("seriatim.recorder")

SCHEMA_VERSION_MIN = 8


def local_table(event_log: Path) -> ServiceTable:
    """The table that the recorder keeps in this directory; empty if there is no valid one.

    Its `settled_seq`, `outputs` and `holder` may be old, and it may be one commit ahead of the log.
    """
    try:
        return ServiceTable.decode((event_log / SERVICES_NAME).read_bytes())
    except (OSError, ValueError):
        return ServiceTable()


def query_table(config: ClientConfig, *, check: Callable[[], None] = lambda: None, **options: Any) -> ServiceTable:
    """Query a recorder for the user's own services, or for all if it has the role `administer` or `observe`.

    Raises like a `RecorderQuery`, and takes its options. `check` may raise to end the wait.
    """
    require_real_time("query a real recorder", "run the service in the simulated venue")
    form = Form(ServicesRequest(user=config.user, **UNSIGNED), SCHEMA_VERSION_MIN)
    return ServiceTable.decode(bytes(RecorderQuery(config, "the services", [form], **options).result(check).payload))


def journal_table(journal: Path, key: bytes, last_index: int | None = None) -> ServiceTable:
    """The table at the end of a journal, or after the block `last_index`. Raises as `restore_replica`."""
    with JournalReader(journal) as reader, restore_replica(reader, key, log, last_index=last_index) as replica:
        replay(remaining_blocks(reader, last_index), replica)
        return ServiceTable.of(*replica.release().services())
