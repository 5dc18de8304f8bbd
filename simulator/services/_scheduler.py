"""Gives the copies of a venue's services their turns, and injects the seed's faults into them."""

import math
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager
from random import Random
from typing import TYPE_CHECKING, Any

from seriatim._common.log import only_problems
from seriatim.errors import SeriatimError, ServiceFailed
from seriatim.services._service import TIME_NS_MAX
from seriatim.simulator.services._checker import Replay, check_service
from seriatim.simulator.services._copy import Copy
from seriatim.simulator.services._service import SimulatedService

if TYPE_CHECKING:
    from seriatim.simulator.venue import SimulatedVenue

SERVICE_FAULTS: dict[str, Callable[[Copy, int], None]] = {
    "service-kill": Copy.kill,
    "service-rollback": Copy.roll_back,
    "service-hang": Copy.hang,
    "service-lag": Copy.lag,
}


class ServiceScheduler:
    """Whatever advances virtual time stops at the native venue's alarm, and calls `on_alarm`."""

    def __init__(self, venue: "SimulatedVenue", faults: list[str]) -> None:
        self._venue, self.faults = venue, faults
        self.injected: dict[int, str] = {}
        self._services: list[SimulatedService[Any]] = []
        self._copies: list[Copy] = []
        self._failure: SeriatimError | None = None

    def __iter__(self) -> Iterator[SimulatedService[Any]]:
        return iter(self._services)

    def add(self, service: SimulatedService[Any]) -> None:
        """Start a service before the next step."""
        self._services.append(service)
        self._copies += service._copies
        self._set_alarm()

    def add_copy(self, copy: Copy) -> None:
        """Start another copy before the next step."""
        self._copies.append(copy)
        self._set_alarm()

    @property
    def is_idle(self) -> bool:
        """True if no copy has anything to do before the next input or timer."""
        self._venue._log.refresh()
        return all(copy.is_idle for copy in self._copies)

    @property
    def wake_ns(self) -> float:
        """The time at which the next copy needs a step."""
        return min([copy.wake_ns for copy in self._copies], default=math.inf)

    def on_alarm(self) -> None:
        """Step the copies that are due. If one fails, stop its service and raise the error."""
        native = self._venue.native
        now_ns = native.now_ns()
        self._venue._log.refresh()
        if (fault := native.take_service_fault()) and self.faults:
            self._inject(*fault, now_ns)
        with only_problems():
            for copy in self._copies:
                try:
                    if copy.wake_ns <= now_ns:
                        copy.step(now_ns)
                except SeriatimError as error:
                    if not self._is_expected(copy, error):
                        self._fail(copy, error)
                        raise
                    copy.error = error
                    copy.exit(f"exits: {error}")
                except BaseException:
                    copy.kill(now_ns)  # an interrupted batch cannot be continued
                    raise
        self._set_alarm()

    def _set_alarm(self) -> None:
        if self._services:
            at_ns = int(min(max(self.wake_ns, self._venue.now_ns + 1), TIME_NS_MAX))
            self._venue.native.set_alarm((at_ns, self._venue._log.blocks))

    def _inject(self, number: int, seed: int, now_ns: int) -> None:
        random = Random(seed)
        name, service = random.choice(self.faults), random.choice(self._services)
        copy = random.choice([each for each in service._copies if not each.has_exited] or service._copies)
        if random.getrandbits(1):
            copy = service._active_copy() or copy
        self.injected[number] = name
        self._venue._timeline.note(f"fault {number}", f"{name}, {copy.label}")
        SERVICE_FAULTS[name](copy, now_ns + random.randint(*self._venue._timing.service_fault_ns))

    def _is_expected(self, copy: Copy, error: SeriatimError) -> bool:
        """True if a newer version has replaced the copy, or if its test looks at the error."""
        is_replaced = copy.version < self._venue._log.service(copy.name).version
        return isinstance(error, ServiceFailed) and (is_replaced or copy.may_fail)

    def _fail(self, failed: Copy, error: SeriatimError) -> None:
        """Stop a service for good. Raises a more precise error if the checks find the cause."""
        service = next(service for service in self if failed in service._copies)
        self._venue._timeline.note(failed.label, f"stops: {error}")
        self._copies = [copy for copy in self._copies if copy not in service._copies]
        for copy in service._copies:
            copy.kill(math.inf)
        try:
            if isinstance(error, ServiceFailed):
                self._check(service)
        except SeriatimError as cause:
            error = cause
            raise
        finally:
            self._failure = self._failure or error

    def heal(self) -> None:
        """End the faults of all copies."""
        for copy in self._copies:
            copy.heal()
        self._set_alarm()

    @contextmanager
    def suspended(self) -> Generator[None]:
        """Give no copy a turn, so that the venue can settle despite periodic timers."""
        self._venue.native.set_alarm(None)
        try:
            yield
        finally:
            if self._services:
                self._venue._log.refresh()
            self._set_alarm()

    def settle(self) -> None:
        """Run without faults until the log has the outputs of its inputs. Raises the error of a failed service."""
        if self._failure is not None:
            raise self._failure
        venue = self._venue
        # Services that keep producing outputs count as settled once those so far are in the log.
        venue._run_until(lambda: self.is_idle, faults=False, timeout_s=venue._timing.recovery_ns / 1e9)
        for service in self:
            replay = service._replay.catch_up()
            self._await_outputs(replay, len(replay.computed.commands))

    def _await_outputs(self, replay: Replay, count: int) -> None:
        def is_logged() -> bool:
            return len(replay.catch_up().numbers) >= count

        self._venue._run_until(lambda: self.is_idle or is_logged(), faults=False)
        if not is_logged():
            self.check()
            number, name = len(replay.numbers) + 1, replay.name
            raise self._venue._violation(f"output {number} of service {name} did not reach the log")

    def check(self) -> None:
        """Raise ServiceFailed for a bug of a service, and InvariantViolation for a lost or repeated output."""
        for service in self:
            self._check(service)

    def _check(self, service: SimulatedService[Any]) -> None:
        if text := service._replay.catch_up().misnumbering():
            raise self._venue._violation(text)
        check_service(service.name, service._versions, self._venue._log)
