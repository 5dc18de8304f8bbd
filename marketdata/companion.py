"""Runs a publisher in a recorder's process, on the recorder's replica."""

import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack
from threading import Event
from typing import Any, Self

from seriatim.errors import RecorderFailed, SeriatimError
from seriatim.journal import JournalFull
from seriatim.marketdata.publisher import Publisher
from seriatim.marketdata.settings import PublisherConfig
from seriatim.recorder.builder.committer import FULL_RETRY_S
from seriatim.recorder.builder.damage_watch import RebuildDue
from seriatim.recorder.builder.log_builder import LogBuilder

RESTART_DELAY_S = 2.0


class CompanionPublisher:
    """A publisher on a thread of its own, so that neither service waits for the other's recovery, requests or disk.
    Entering starts it. Leaving stops it, and raises its error. Once it has served, it is restarted after an error, so
    that the recorder continues.
    """

    def __init__(self, config: PublisherConfig) -> None:
        self._stopping, self._has_served = Event(), False
        self._host: LogBuilder[Any] | None = None
        self.publisher = Publisher(config, stopped=self._stopping.is_set)
        self._executor = ThreadPoolExecutor(1, "publisher")
        self._running: Future[None] | None = None

    def check(self) -> None:
        """Raise the publisher's error, if it has failed."""
        if self._running is not None and self._running.done():
            self._running.result()

    def enter_host(self, stack: ExitStack, host: LogBuilder[Any], stopped: Callable[[], bool]) -> None:
        """Enter the service whose replica the publisher is to share."""
        _enter_when_space(stack, host, stopped)
        self._host = host

    def _run(self) -> None:
        while not self._stopping.is_set():
            try:
                self._publish()
            except RebuildDue:
                self.publisher = Publisher(self.publisher.config, stopped=self._stopping.is_set)
            except (SeriatimError, OSError) as error:
                if not self._has_served or self._stopping.is_set():
                    raise
                self.publisher.log.error("the publisher has failed, and is restarted", error=str(error))
                self._stopping.wait(RESTART_DELAY_S)
                self.publisher = Publisher(self.publisher.config, stopped=self._stopping.is_set)

    def _publish(self) -> None:
        with ExitStack() as stack:
            try:
                _enter_when_space(stack, self.publisher, self._stopping.is_set)
            except RecorderFailed:
                if self._stopping.is_set():
                    return  # it was waiting for its member, or for another publisher's state
                raise
            stack.callback(self._poll)  # it may fail in the duty cycle in which it begins to serve
            self.publisher.catch_up(self._poll)
            self.publisher.run(self._poll)

    def _poll(self) -> bool:
        """Run between the publisher's duty cycles. Return True if it should stop."""
        self.publisher._host = self._host
        if self.publisher.is_serving and not self._has_served:
            self._has_served = True
            if self._host is not None:
                self._host._wake()  # its thread reports the readiness of both
        return self._stopping.is_set()

    def __enter__(self) -> Self:
        self._running = self._executor.submit(self._run)
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._stopping.set()
        self.publisher._wake()
        self._executor.shutdown()
        if kind is None:
            self.check()


def _enter_when_space(stack: ExitStack, builder: LogBuilder[Any], stopped: Callable[[], bool]) -> None:
    """Enter a service, waiting while its disk is full: an exit would also stop the other service in this process."""
    is_logged = False
    while True:
        try:
            stack.enter_context(builder)
        except JournalFull as error:
            if stopped():
                raise
            if not is_logged:
                builder.log.error(
                    f"{builder.log_name} full, {builder.service_name} waiting for space", error=str(error)
                )
            is_logged = True
            time.sleep(FULL_RETRY_S)
        else:
            return
