"""The settings of a running venue, as `seriatim up` and `seriatim admin settings` reach them."""

import secrets
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from seriatim.client import administer
from seriatim.client._operator_session import operator_client
from seriatim.cluster.access import ClusterAccess
from seriatim.cluster.peer_service.protocol import Fields, PeerError
from seriatim.cluster.settings.differences import title
from seriatim.cluster.settings.listing import Listed, read_listed
from seriatim.cluster.settings.planner import Baseline, Objection
from seriatim.cluster.settings.proposal import Outcome, Proposal
from seriatim.cluster.settings.table import Changes, Settings, SettingsNotHeld
from seriatim.config import ClientConfig
from seriatim.engine import Command
from seriatim.errors import CommandRejected, ConfigError, NoAnswer, SeriatimError
from seriatim.venue.settings.listing_plan import HeldListing, ListingOutcome

CONNECT_TIMEOUT_S, CALL_TIMEOUT_S = 3.0, 60.0
ELECTION_TIMEOUT_S = 5.0
"""Time for which a call waits for a leader."""
LEASE_TIMEOUT_S, RENEWAL_S, RETRY_S = 20.0, 3.0, 0.1
PLANS_MAX = 3


class VenueLog(ABC):
    """`operator` returns the settings of a client. `journal` returns that of a running node on this machine, if any.
    The methods raise ConfigError, NoAnswer, and the errors of a client and a journal.
    """

    def __init__(self, operator: Callable[[], ClientConfig], journal: Callable[[], Path | None]) -> None:
        self.operator, self._journal = operator, journal
        self._holder = secrets.token_hex(8)
        self._listed: Listed | None = None
        self._reading = threading.Lock()
        self.stopping = threading.Event()

    @abstractmethod
    def call(self, name: str, /, **fields: Any) -> Fields:
        """Call one of `CALLS`, or `lease listing`. Raises SettingsNotHeld before logic version 8."""

    def propose(self, proposal: Proposal, is_trial: bool) -> Outcome:
        """See `Propose`."""
        result = self.call("propose settings", proposal=proposal.as_json(), is_trial=is_trial)
        objections = {name: Objection(*each) for name, each in result["objections"].items()}
        return Outcome({}, Baseline.from_json(result["baseline"]), result["written"], objections)

    def listed(self, seq: int) -> Listed:
        """The listing as of `seq` or later. Its live orders may be outdated."""
        with self._reading:
            if self._listed is None or self._listed.seq < seq:
                if journal := self._journal():
                    self._listed = read_listed(journal, self.operator().key, seq)
                else:
                    self._listed = Listed(**self.call("listing", seq=seq))
            return self._listed

    def listing(self, position: str = "listing seq") -> HeldListing:
        """The current listing. At the position `executed seq` its live orders are current too."""
        revisions = self._revisions({})
        return HeldListing(self.listed(self.call("lease listing", holder="", keeps=False)[position]), revisions)

    def change_listing(
        self,
        plan: Callable[[HeldListing], ListingOutcome],
        sending: Callable[[Mapping[str, Sequence[Command]]], AbstractContextManager[object]] = nullcontext,
    ) -> ListingOutcome:
        """Plan, send the commands within `sending`, and record their revisions, while no other host does."""
        outcome = plan(self.listing())
        if outcome.commands or outcome.changes or outcome.objections:
            with self._lease():
                if (outcome := self._plan_current(plan)).commands:
                    with sending(outcome.commands):
                        self.send(outcome.commands, self._await_lease)
                self._revisions(outcome.changes)
        return outcome

    def _plan_current(self, plan: Callable[[HeldListing], ListingOutcome]) -> ListingOutcome:
        """A command takes no lease, so plan again if one has changed an entry that is to be written."""
        held = self.listing("executed seq")
        for _ in range(PLANS_MAX):
            outcome, planned = plan(held), held.listed
            held = replace(held, listed=(now := self.listed(self._await_lease())))
            if now.ids == planned.ids and all(now.values.get(it) == planned.values.get(it) for it in outcome.commands):
                return outcome
        raise NoAnswer("commands keep changing the instruments, fees or calendars; try again")

    def send(self, commands: Mapping[str, Sequence[Command]], renew: Callable[[], object] = lambda: None) -> None:
        """Send the commands of each entry."""
        renewed_at = time.monotonic()
        with operator_client(self.operator()) as client:
            for name, steps in commands.items():
                if time.monotonic() - renewed_at > RENEWAL_S:
                    renew()
                    renewed_at = time.monotonic()
                try:
                    for command in steps:
                        administer(client, command)
                except CommandRejected as error:
                    raise ConfigError(f"{title(name)}: {error}") from None
                finally:
                    with self._reading:
                        self._listed = None

    def _revisions(self, changes: Changes) -> Settings:
        with suppress(SettingsNotHeld):
            return Settings(1, self.call("listing revisions", changes=changes)["entries"])
        return Settings()

    def _await_lease(self) -> int:
        """Take or renew the lease, and return the `listing seq`."""
        deadline = time.monotonic() + LEASE_TIMEOUT_S
        while not (lease := self.call("lease listing", holder=self._holder, keeps=True))["is_granted"]:
            if time.monotonic() > deadline:
                raise NoAnswer("another host is changing the instruments, fees or calendars; try again")
            time.sleep(RETRY_S)
        return lease["listing seq"]

    @contextmanager
    def _lease(self) -> Iterator[None]:
        self._await_lease()
        try:
            yield
        finally:
            with suppress(SeriatimError):
                self.call("lease listing", holder=self._holder, keeps=False)


class ClusterLog(VenueLog):
    """Calls the first member that responds, beginning with `nearest`."""

    def __init__(
        self,
        operator: Callable[[], ClientConfig],
        journal: Callable[[], Path | None],
        access: Callable[[], ClusterAccess],
        nearest: int = 0,
    ) -> None:
        super().__init__(operator, journal)
        self._access, self._nearest = access, nearest
        self._failed_at = 0.0

    def call(self, name: str, /, **fields: Any) -> Fields:
        """See `VenueLog`."""
        access, errors, deadline = self._access(), dict[int, str](), time.monotonic()
        if deadline - self._failed_at > ELECTION_TIMEOUT_S:  # the calls of one reload wait only once
            deadline += ELECTION_TIMEOUT_S
        while not errors or (time.monotonic() < deadline and not self.stopping.wait(RETRY_S)):
            for member in sorted((each.id for each in access.cluster.members), key=self._nearest.__ne__):
                try:
                    with access.connect(member, CONNECT_TIMEOUT_S) as source:
                        source.timeout_s = CALL_TIMEOUT_S
                        result = source.call(name, **fields)
                except PeerError as error:
                    errors[member] = str(error).replace("unknown request", "it runs an earlier release")
                    continue
                if "not_held" in result:
                    raise SettingsNotHeld(result["not_held"])
                self._nearest, self._failed_at = self._nearest or member, 0.0
                return result
        self._failed_at = time.monotonic()
        causes = "; ".join(f"member {member}: {error}" for member, error in errors.items())
        raise NoAnswer(f"no member has confirmed the request ({causes}); see `seriatim cluster status`, and repeat it")
