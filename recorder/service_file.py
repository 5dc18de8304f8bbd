"""Keeps `services.json` in an event log's directory, where a starting copy of a service looks for its state."""

import os
from contextlib import suppress
from pathlib import Path

from seriatim._common.throttled_log import ThrottledLog
from seriatim._core.bus import SERVICES_LOGIC_VERSION
from seriatim.journal.format.layout import unfinished_path
from seriatim.journal.system.permissions import file_mode, open_new
from seriatim.recorder.event_log.layout import SERVICES_NAME
from seriatim.recorder.service_table import ServiceEntry, ServiceTable
from seriatim.sequencer.replica import Replica


class ServiceFile:
    """The table of a replica's services in `folder`. There is no file before the logic version that records services,
    because earlier releases refuse a directory with an unknown file.
    """

    def __init__(self, replica: Replica, folder: Path) -> None:
        self._native, self._path = replica.release(), folder / SERVICES_NAME
        self._log = ThrottledLog("seriatim.recorder")
        self._table, self._is_recorded, self._is_stored = ServiceTable(), False, False
        self._read_at: tuple[int, bool] | None = None

    def read(self) -> ServiceTable:
        """The replica's table. It is the same object until something changes that a starting copy needs."""
        is_recorded = self._native.state().logic_version >= SERVICES_LOGIC_VERSION
        if (position := (self._native.services_seq(), is_recorded)) != self._read_at:
            table, self._read_at = ServiceTable.of(*self._native.services()), position
            if is_recorded != self._is_recorded or _lasting(table) != _lasting(self._table):
                self._table, self._is_recorded, self._is_stored = table, is_recorded, False
        return self._table

    def store(self) -> None:
        """Bring the file up to the last `read`. After a failure the next call does."""
        if self._is_stored:
            return
        try:
            if self._is_recorded:
                self._write()
            else:
                self._path.unlink(missing_ok=True)
            self._is_stored = True
        except OSError as error:
            self._log.warning("the table of services cannot be written", path=str(self._path), error=str(error))

    def _write(self) -> None:
        unfinished = unfinished_path(self._path)
        try:
            with open(unfinished, "wb", opener=open_new) as file:
                os.fchmod(file.fileno(), file_mode(self._path.parent))
                file.write(self._table.encode())
            unfinished.replace(self._path)
        except OSError:
            with suppress(OSError):
                unfinished.unlink()
            raise


def _lasting(table: ServiceTable) -> list[ServiceEntry]:
    return [entry._replace(settled_seq=0, outputs=0, holder="") for entry in table.entries]
