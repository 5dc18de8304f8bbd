"""Keeps a service attached to the media driver across driver restarts."""

import math
import time
from collections.abc import Callable
from contextlib import ExitStack
from typing import Generic, Protocol, TypeVar

from seriatim._common.closeable import Closeable
from seriatim._common.limits import DRIVER_TIMEOUT_MS
from seriatim._common.throttled_log import ThrottledLog
from seriatim._core.waiter import Waiter
from seriatim._transport.drivers import cnc_inode_of, is_driver_running
from seriatim.aeron import Aeron, AeronError
from seriatim.aeron._waiter import attach_waiter

CHECK_INTERVAL_S = 0.5


class Service(Protocol):
    """A service that runs while a driver is available."""

    def do_work(self) -> bool:
        """Run one duty cycle. Return True if any work was done."""
        ...


S = TypeVar("S", bound=Service)
T = TypeVar("T")


class DriverLink(Closeable, Generic[S]):
    """Connects whenever a driver is available, and reconnects after it restarts. The process, named `who` in logs,
    keeps working without one.

    `open_service(aeron, stack)` opens the service; everything that it enters into the stack is closed when the driver
    is lost. Its errors propagate, except AeronError. A closed link never reconnects.
    """

    def __init__(self, aeron_dir: str, who: str, open_service: Callable[[Aeron, ExitStack], S]) -> None:
        self._aeron_dir = aeron_dir
        self._service_name = who
        self._open_service = open_service
        self._stack = ExitStack()
        self.check_at = 0.0
        """The time from which `check` probes the driver."""
        self._connected_inode: int | None = None
        self._throttled_log = ThrottledLog(f"seriatim.{who}")
        self.service: S | None = None
        """The open service; None without a driver."""
        self.waiter = Waiter()
        """Woken when a subscription of the service has data."""

    @property
    def until_check_s(self) -> float:
        """The time until `check` would probe the driver."""
        return self.check_at - time.monotonic()

    @property
    def is_check_due(self) -> bool:
        """True if `check` would probe the driver."""
        return self.until_check_s <= 0

    def check(self) -> None:
        """If a check is due, probe the driver and connect or disconnect as needed. May block."""
        if self.is_check_due:
            self.check_at = time.monotonic() + CHECK_INTERVAL_S
            self._check_driver()

    def do_work(self) -> bool:
        """Check the driver and run the service's duty cycle. Return True if any work was done."""
        self.check()
        return self.attempt(lambda service: service.do_work(), False)

    def wait(self, timeout_s: float) -> None:
        """After a duty cycle without work, block until `waiter` is woken or a check is due, for at most `timeout_s`."""
        self.waiter.wait(min(timeout_s, self.until_check_s))

    def attempt(self, work: Callable[[S], T], otherwise: T) -> T:
        """Call `work` with the service. Return `otherwise` if there is none, or its driver fails."""
        if self.service is None:
            return otherwise
        try:
            return work(self.service)
        except AeronError as error:
            self.disconnect(str(error))
            return otherwise

    def _check_driver(self) -> None:
        cnc_inode = cnc_inode_of(self._aeron_dir)
        if self._connected_inode is not None and cnc_inode != self._connected_inode:
            self.disconnect("the media driver is gone")
        if self._connected_inode is None and cnc_inode is not None:
            self._connect(cnc_inode)

    def _connect(self, cnc_inode: int) -> None:
        try:
            if not is_driver_running(self._aeron_dir):
                return
            name, timeout_ms = f"seriatim-{self._service_name}", DRIVER_TIMEOUT_MS
            aeron = self._stack.enter_context(Aeron(self._aeron_dir, name=name, driver_timeout_ms=timeout_ms))
            attach_waiter(aeron, self.waiter)
            self.service = self._open_service(aeron, self._stack)
        except AeronError as error:
            self.disconnect(str(error))
            return
        except BaseException:
            self._stack.close()
            raise
        self._connected_inode = cnc_inode

    def disconnect(self, reason: str) -> None:
        """Close the service, until a later check finds a driver."""
        self._throttled_log.warning(f"{self._service_name} lost the media driver; continuing without it", error=reason)
        self._connected_inode = self.service = None
        self._stack.close()

    def close(self) -> None:
        """Close the service permanently."""
        self.check_at = math.inf
        self.service = None
        self._stack.close()
