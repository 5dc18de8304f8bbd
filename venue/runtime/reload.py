"""Reloads a running command's settings on SIGHUP or `seriatim admin reload`, and reports expiring certificates."""

import json
import os
import re
import time
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import ExitStack, closing, suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Self

from seriatim._common.log import Log
from seriatim._transport.control import MESSAGE_BYTES_MAX, Commands, ControlServer
from seriatim.auth.certificates import EXPIRY_WARNING, RENEWED, Expiry, first_expiry
from seriatim.cluster.settings.differences import STATES, Difference
from seriatim.cluster.settings.planner import Value
from seriatim.errors import ConfigError, NoAnswer, OperationIncomplete, SeriatimError
from seriatim.metrics.counters import WRITE_INTERVAL_S, Counts
from seriatim.venue.runtime.signals import on_hangup
from seriatim.venue.runtime.wakeups import StopCondition, Wakeups

log = Log("seriatim.reload")

RETRY_INTERVAL_S = 5.0
"""Interval at which the control socket is polled without a wake-up, in case an `accept` has lacked a descriptor."""
WARNING_INTERVAL_S = 24 * 3_600


class Reloader:
    """Calls `reload` on request, in the thread that polls. Enter it inside `stop_signals`.

    `reload` reads and checks all files before it changes anything, and raises SeriatimError or OSError to refuse them.
    It raises OperationIncomplete if it has applied a part. `entries` returns the credentials that the process has read,
    and `differences` those that the log overrides.

    `files` are the settings files by purpose, `certificates` returns the certificate files in use, and `commands` are
    further requests that the process accepts.
    """

    def __init__(
        self,
        kind: str,
        aeron_dir: str,
        reload: Callable[[], object],
        *,
        files: Mapping[str, Path | None],
        certificates: Callable[[], Iterable[Path]] = tuple,
        commands: Commands | None = None,
        entries: Callable[[], Mapping[str, Value]] = dict,
        differences: Callable[[], Sequence[Difference]] | None = None,
    ) -> None:
        self._entries, self._differences = entries, differences
        self._kind, self._aeron_dir, self._apply, self._certificates = kind, aeron_dir, reload, certificates
        self._files = {purpose: file for purpose, file in files.items() if file is not None}
        self._commands = {**(commands or {}), "reload": self._reload, "entries": self._entries_page}
        self._counts = Counts("config", f"{kind} {os.getpid()}", aeron_dir)
        self._counts.update({"reloads": 0, "reloads refused": 0, "last reload refused": 0})
        self._expiries: dict[Path, Expiry] = {}
        self._server: ControlServer | None = None
        self._stack = ExitStack()
        self._is_requested = False
        self._retry_at = self._warn_at = self._count_at = 0.0

    def __enter__(self) -> Self:
        self._read_expiries()
        self._stack.enter_context(self._counts)
        self._stack.enter_context(on_hangup(self._request))
        self._wakeups = self._stack.enter_context(Wakeups())
        try:
            server = ControlServer(self._kind, self._aeron_dir, self._files, self._commands, self._wakeups.watch)
            self._server = self._stack.enter_context(closing(server))
        except (ConfigError, OSError) as error:
            log.warning("`seriatim admin` cannot reach this process; reload it with SIGHUP", error=str(error))
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def fileno(self) -> int:
        """A descriptor that a request, a signal or the parent's exit makes readable until the next `poll`."""
        return self._wakeups.fileno()

    def poll(self, timeout_s: float = 0.0) -> None:
        """Wait for that descriptor, and handle pending requests. Call it at least once a second; more frequent calls
        cost little.
        """
        is_woken, now = self._wakeups.take(timeout_s), time.monotonic()
        if self._is_requested:
            self._is_requested = False
            with suppress(ConfigError, NoAnswer):
                self._reload()
        if self._server is not None and (is_woken or now >= self._retry_at):
            self._retry_at = now + RETRY_INTERVAL_S
            self._server.poll()
        if RENEWED.is_set():
            RENEWED.clear()
            self._read_expiries()
        if now >= self._warn_at:
            self._warn_at = now + WARNING_INTERVAL_S
            self._warn_of_expiries()
        if self._differences is not None and now >= self._count_at:
            self._count_at, states = now + WRITE_INTERVAL_S, Counter(each.state for each in self._differences())
            for state in STATES:
                self._counts[f"differences{{state={state}}}"] = states[state]
        self._counts.write()

    def polling(self, should_stop: Callable[[], bool]) -> StopCondition:
        """Wrap the stop condition of a service's loop, so that the loop also polls."""

        def poll_and_check() -> bool:
            self.poll()
            return should_stop()

        return StopCondition(poll_and_check, self.fileno)

    def _request(self) -> None:
        self._is_requested = True

    def _entries_page(self, after: str) -> dict[str, Value]:
        entries, page, size = self._entries(), dict[str, Value](), 0
        for name in sorted(name for name in entries if name > after):
            if (size := size + len(json.dumps([name, entries[name]]))) > MESSAGE_BYTES_MAX // 2 and page:
                break
            page[name] = entries[name]
        return page

    def _reload(self) -> str:
        """Return the edits that were not applied."""
        try:
            self._apply()
            left = ""
        except OperationIncomplete as error:
            left = str(error)
        except Exception as error:  # a bad file must never stop a running venue
            reason = str(error) if isinstance(error, SeriatimError | OSError) else repr(error)
            self._counts["reloads refused"] += 1
            self._counts["last reload refused"] = 1
            if isinstance(error, NoAnswer):
                log.error("reload not confirmed; repeat it", error=reason)
                raise
            log.error("reload refused; the previous settings stay", error=reason)
            raise ConfigError(reason) from error
        self._counts["reloads"] += 1
        self._counts["last reload refused"] = 0
        self._read_expiries()
        log.info("settings reloaded")
        if left:
            log.error("the reload has left edits; see `seriatim admin settings diff`", error=left)
        return left

    def _read_expiries(self) -> None:
        """Read the certificates' expiry times. Called at startup and on reload, when renewed files take effect."""
        for file in self._expiries:
            del self._counts[_expiry_counter(file)]
        self._expiries, self._warn_at = {}, 0.0
        for file in self._certificates():
            with suppress(ConfigError):  # the service reports an unreadable file
                if (expiry := first_expiry(file)) is not None:
                    self._expiries[file] = expiry
                    self._counts[_expiry_counter(file)] = int(expiry.not_after.timestamp()) * 1_000_000_000

    def _warn_of_expiries(self) -> None:
        now = datetime.now(UTC)
        for file, (not_after, subject) in self._expiries.items():
            details = {"file": str(file), "subject": subject, "not_after": not_after.isoformat()}
            if not_after < now:
                log.error("a certificate has expired; replace it and reload", **details)
            elif not_after < now + EXPIRY_WARNING:
                log.warning("a certificate expires soon; replace it and reload", **details)


def _expiry_counter(file: Path) -> str:
    label = re.sub(r"[,\n]", "_", os.path.abspath(file))  # a comma separates labels
    return f"certificate expiry ns{{file={label}}}"
