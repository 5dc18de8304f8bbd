"""The client: one connection of this process to a media driver."""

import logging
import os
import sys
import threading
import time
import warnings
import weakref
from collections import deque
from collections.abc import Sequence
from types import TracebackType
from typing import Any, Self

from seriatim.aeron._gate import Gate, ResourceKind, close_at_exit
from seriatim.aeron._library import ffi, lib, text_of
from seriatim.aeron.channel import Channel
from seriatim.aeron.counters import KEY_BYTES_MAX, LABEL_BYTES_MAX, Counter, CountersReader
from seriatim.aeron.driver import MediaDriver
from seriatim.aeron.errors import FATAL, AeronError, ConfigurationError, check, error_of, last_error
from seriatim.aeron.idle import idle_arguments
from seriatim.aeron.image import ImageHandler
from seriatim.aeron.liveness import check_access, default_dir
from seriatim.aeron.publication import ExclusivePublication, Publication
from seriatim.aeron.registration import Registrar
from seriatim.aeron.subscription import Subscription

_log = logging.getLogger("seriatim.aeron")
_ERRORS_MAX = 1024
_NAME_BYTES_MAX = 100
_REPORT_TIMEOUT_S = 2.0
"""Longest wait for the conductor to report why it has ended."""


class Aeron:
    """A client of the driver in `dir` (a path, a :class:`MediaDriver`, or None for Aeron's default directory).

    Aeron's conductor runs in a native thread, which parks until it has work unless `idle` names an idle strategy, or in
    :meth:`do_work` with ``invoker=True``. Its errors are collected. A fatal one (driver or client timeout) is raised by
    every later call on the client and on its publications, subscriptions and counters. The others are kept for
    :meth:`take_errors`, and are logged at close if they were not taken.

    An idle client without any publication, subscription or counter uses about 4% of a core, because Aeron searches for
    its heartbeat counter in every duty cycle.

    Raises :class:`DriverTimeoutError` if no driver responds within `driver_timeout_ms`, and :class:`DriverDeniedError`
    if this user may not use the driver.
    """

    def __init__(
        self,
        dir: "str | os.PathLike[str] | MediaDriver | None" = None,  # noqa: A002
        *,
        name: str = "",
        driver_timeout_ms: int = 10_000,
        keepalive_interval_ms: int | None = None,
        idle: str | None = None,
        resource_linger_ns: int | None = None,
        pre_touch_mapped_memory: bool = False,
        invoker: bool = False,
    ) -> None:
        path = dir.dir if isinstance(dir, MediaDriver) else os.fspath(dir) if dir is not None else default_dir()
        sys.audit("seriatim.aeron.connect", path)
        check_access(path)
        if len(name.encode()) > _NAME_BYTES_MAX:
            raise ConfigurationError(
                f"the client's name may have at most {_NAME_BYTES_MAX} bytes, got {len(name.encode())}"
            )
        self._dir = path
        self._invoker = invoker
        self._errors: deque[AeronError] = deque(maxlen=_ERRORS_MAX)
        self._fatal: AeronError | None = None
        self._fatal_was_raised = False
        self._children: weakref.WeakSet[Any] = weakref.WeakSet()
        self._futex_word: Counter | None = None
        self._lock = threading.Lock()
        # The queue in which the conductor's native callbacks leave errors for Python.
        self._inbox = ffi.gc(lib.seriatim_inbox_new(), lib.seriatim_inbox_free)
        strategy, arguments = (None, None) if idle is None else idle_arguments(idle)
        settings: dict[str, int | bool | bytes | None] = {
            "dir": path.encode(),
            "client_name": name.encode() or None,
            "driver_timeout_ms": driver_timeout_ms,
            "keepalive_interval_ns": None if keepalive_interval_ms is None else keepalive_interval_ms * 1_000_000,
            # The arguments go first: Aeron reads them when the strategy is set.
            "idle_strategy_init_args": arguments.encode() if arguments is not None else None,
            "idle_strategy": strategy.encode() if strategy is not None else None,
            "resource_linger_duration_ns": resource_linger_ns,
            "pre_touch_mapped_memory": pre_touch_mapped_memory,
            "use_conductor_agent_invoker": invoker,
        }
        self._gate = self._connect(settings)
        # The driver's own timeout, plus a second for its response to arrive.
        timeout_s = driver_timeout_ms / 1e3 + 1
        self._registrar = Registrar(self._gate, timeout_s=timeout_s, invoker=invoker, close_error=self._close_error)
        close_at_exit(self)

    def _connect(self, settings: dict[str, int | bool | bytes | None]) -> Gate:
        context = ffi.new("aeron_context_t **")
        check(lib.aeron_context_init(context), "client context")
        client = ffi.new("aeron_t **")
        # Aeron's own handler ends the process, so ours is always set; the client holds a reference to its inbox.
        inbox = lib.seriatim_inbox_share(self._inbox)
        try:
            lib.aeron_context_set_error_handler(context[0], ffi.addressof(lib, "seriatim_on_error"), inbox)
            on_publication_error = ffi.addressof(lib, "seriatim_on_publication_error")
            lib.aeron_context_set_publication_error_frame_handler(context[0], on_publication_error, inbox)
            for setting, value in settings.items():
                if value is not None:
                    check(getattr(lib, f"aeron_context_set_{setting}")(context[0], value), setting)
            check(lib.aeron_init(client, context[0]), f"connecting to the media driver in {self._dir}")
            try:
                # Survive steps of the wall clock; see io/c/clock_steps.c.
                check(lib.seriatim_client_survive_clock_steps(client[0]), "starting the client")
                check(lib.seriatim_client_wake_driver(client[0]), "starting the client")
                if settings["idle_strategy"] is None and not self._invoker:
                    lib.seriatim_client_install_parking(client[0])
                check(lib.aeron_start(client[0]), "starting the client")
            except BaseException:
                lib.aeron_close(client[0])
                raise
        except BaseException:
            lib.aeron_context_close(context[0])
            lib.seriatim_inbox_free(inbox)
            raise
        name = f"Aeron client of {self._dir}"
        return Gate(ResourceKind.CLIENT, client[0], name, context=context[0], inbox=inbox, client=self)

    def _collect_errors(self) -> None:
        deadline = time.monotonic() + _REPORT_TIMEOUT_S
        self._drain_inbox()
        # The conductor closes all publications and subscriptions first, and only then reports the error.
        while self._fatal is None and self._has_conductor_ended() and time.monotonic() < deadline:
            time.sleep(0.001)
            self._drain_inbox()

    def _close_error(self) -> AeronError | None:
        """A new instance of the error that ended the client, if any."""
        self._collect_errors()
        fatal = self._fatal
        self._fatal_was_raised = fatal is not None
        return type(fatal)(str(fatal), fatal.code) if fatal is not None else None

    def _has_conductor_ended(self) -> bool:
        """True if the client has failed, but was not closed. A refusal of `with self._gate` would recurse."""
        if lib.seriatim_gate_enter(self._gate.pointer) < 0:
            return False
        try:
            return lib.aeron_is_closed(self._gate.resource)
        finally:
            lib.seriatim_gate_leave(self._gate.pointer)

    def _drain_inbox(self) -> None:
        if lib.seriatim_inbox_pending(self._inbox) == 0:
            return
        event = ffi.new("seriatim_report_t *")
        with self._lock:
            while lib.seriatim_inbox_take(self._inbox, event):
                error = error_of(event.code, text_of(event.text))
                self._errors.append(error)
                if self._fatal is None and isinstance(error, FATAL):
                    self._fatal = error

    def take_errors(self) -> list[AeronError]:
        """The errors that the conductor has reported since the last call, oldest first (at most 1,024 are kept)."""
        self._collect_errors()
        with self._lock:
            errors = list(self._errors)
            self._errors.clear()
        return errors

    @property
    def dir(self) -> str:
        """The driver's directory."""
        return self._dir

    @property
    def client_id(self) -> int:
        """The id that the driver has assigned to this client."""
        with self._gate as client:
            return lib.aeron_client_id(client)

    @property
    def closed(self) -> bool:
        """True if the client was closed, or has ended with an error."""
        return self._has_conductor_ended() or self._gate.closed

    @property
    def pointer(self) -> Any:
        """The ``aeron_t *``, for native code; valid until :meth:`close`."""
        with self._gate as client:
            return client

    @property
    def gate(self) -> Any:
        """The ``seriatim_gate_t *``, with which native code can keep the client open."""
        return self._gate.pointer

    def do_work(self) -> int:
        """Run one duty cycle of the conductor, with ``invoker=True``. Returns the work count."""
        with self._gate as client:
            if not self._invoker:
                raise ConfigurationError("do_work is for clients created with invoker=True")
            work_count = lib.aeron_main_do_work(client)
            if work_count < 0:
                raise self._close_error() or last_error("conductor")
            return work_count

    @property
    def counters(self) -> CountersReader:
        """The driver's counters."""
        return CountersReader(lambda: lib.aeron_counters_reader(self._gate.resource), lambda: self._gate)

    def add_publication(self, channel: str | Channel, stream_id: int) -> Publication:
        """Add a publication that threads may share. A client's publications on one channel and stream share a
        session.
        """
        with self._gate:
            resource = self._registrar.add("publication", channel, stream_id)
            return Publication(self._child_gate(ResourceKind.PUBLICATION, resource, channel, stream_id), self)

    def add_exclusive_publication(self, channel: str | Channel, stream_id: int) -> ExclusivePublication:
        """Add a publication with its own session, for one thread. It is faster than a shared one."""
        with self._gate:
            resource = self._registrar.add("exclusive_publication", channel, stream_id)
            return ExclusivePublication(
                self._child_gate(ResourceKind.EXCLUSIVE_PUBLICATION, resource, channel, stream_id), self
            )

    def add_subscription(
        self,
        channel: str | Channel,
        stream_id: int,
        *,
        on_available_image: ImageHandler | None = None,
        on_unavailable_image: ImageHandler | None = None,
    ) -> Subscription:
        """Add a subscription. The handlers run in the polling thread, before the next fragment is delivered."""
        inbox = ffi.gc(lib.seriatim_inbox_new(), lib.seriatim_inbox_free)
        available = ffi.addressof(lib, "seriatim_on_available_image")
        unavailable = ffi.addressof(lib, "seriatim_on_unavailable_image")
        with self._gate:
            # The conductor's own reference, which it drops once it has released the subscription.
            conductor_inbox = lib.seriatim_inbox_share(inbox)
            resource = self._registrar.add(
                "subscription", channel, stream_id, available, conductor_inbox, unavailable, conductor_inbox
            )
            gate = self._child_gate(ResourceKind.SUBSCRIPTION, resource, channel, stream_id, conductor_inbox)
            return Subscription(gate, self, inbox, on_available_image, on_unavailable_image)

    def add_counter(self, type_id: int, label: str, key: bytes = b"") -> Counter:
        """Add a counter. Type ids from 1,000 up are free for applications. Labels are truncated to 380 bytes."""
        return self.add_counters(type_id, [label], key)[0]

    def add_counters(self, type_id: int, labels: Sequence[str], key: bytes = b"") -> list[Counter]:
        """Add several counters in one round trip to the driver; otherwise like :meth:`add_counter`."""
        texts = [label.encode()[:LABEL_BYTES_MAX] for label in labels]
        if len(key) > KEY_BYTES_MAX:
            raise ConfigurationError(f"a counter's key may have at most {KEY_BYTES_MAX} bytes, got {len(key)}")
        with self._gate:
            counters = self._registrar.add_counters(type_id, texts, key)
            gates = [
                Gate(ResourceKind.COUNTER, counter, f"counter {label!r}", parent=self._gate, client=self)
                for label, counter in zip(labels, counters, strict=True)
            ]
        return [Counter(gate, self._children) for gate in gates]

    def _child_gate(
        self, kind: ResourceKind, resource: Any, channel: str | Channel, stream_id: int, inbox: Any = None
    ) -> Gate:
        name = f"{kind.name.lower().replace('_', ' ')} {channel} stream {stream_id}"
        return Gate(kind, resource, name, parent=self._gate, inbox=inbox, client=self)

    def close(self) -> None:
        """Close the client and everything that it created. Idempotent, and safe in any order and thread.

        A call in progress in another thread (or further up the stack) finishes first and then releases the client.
        """
        if self._gate.closed:
            return
        for child in list(self._children):
            child.close()
        check(self._gate.close(), f"closing the {self._gate.name}")
        for error in self.take_errors():
            if error is self._fatal and self._fatal_was_raised:
                continue
            _log.warning("%s: %s", self._gate.name, error)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, exc_type: type[BaseException] | None, exc: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.close()

    def __del__(self, _warn: Any = warnings.warn) -> None:
        gate = getattr(self, "_gate", None)
        if gate is not None and not gate.closed:
            _warn(f"unclosed {gate.name}", ResourceWarning, source=self)
            self.close()

    def __repr__(self) -> str:
        return f"Aeron(dir={self._dir!r}{', closed' if self.closed else ''})"
