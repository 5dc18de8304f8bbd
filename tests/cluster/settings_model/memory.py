"""The in-memory back end: the product's code, with a store and a transport that can fail at every point."""

import json
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from decimal import Decimal
from itertools import count
from typing import Any

from seriatim.cluster.settings.calls import CALLS, POSITIONS, commit
from seriatim.cluster.settings.commands import plan_command
from seriatim.cluster.settings.differences import public
from seriatim.cluster.settings.gateways.own_file import OwnFile
from seriatim.cluster.settings.gateways.view import view_of
from seriatim.cluster.settings.held import ACCESS_KINDS, differences
from seriatim.cluster.settings.listing import Listed, listed_in
from seriatim.cluster.settings.planner import APPLY, Baseline, Version
from seriatim.cluster.settings.proposal import Proposal
from seriatim.cluster.settings.table import Plan, Settings
from seriatim.engine import AmendInstrument, Command, Deposit, Engine, Instrument, NewOrder, Rejected, SetFees, Side
from seriatim.engine.open_orders import live_orders
from seriatim.errors import ConfigError, NoAnswer, SeriatimError
from seriatim.gateways.credentials.notes import Notes
from seriatim.sequencer.settings import VenueSettings
from seriatim.venue.settings.declared import Declared
from seriatim.venue.settings.listing_plan import HeldListing
from seriatim.venue.settings.sync import FileSync
from seriatim.venue.settings.venue_log import VenueLog
from tests.cluster.settings_model import translation
from tests.cluster.settings_model.oracle import DONE, REFUSED, UNKNOWN, Access
from tests.cluster.settings_model.scenario import HOSTS, Facts, Request, Scenario, Step, kind_of
from tests.cluster.settings_model.translation import GATEWAY_KINDS, fingerprints, gateway_facts, own_name

Report = Callable[[Mapping[Request, str | None]], None]
"""Takes the requests that have run since the last report, with the results of those that have ended."""
CACHED_REVISION_MAX = 3

responses: dict[str, tuple[dict[str, Any], Settings]] = {}


class Crash(BaseException):
    """The host has lost power."""


def listing_command(request: Request, listed: Listed) -> Command:
    ((name, field, value),) = request.facts
    if field == "tick-size":
        return AmendInstrument(listed.ids[name], Instrument(listed.next_id, own_name(name), Decimal(value), Decimal(1)))
    target = {"instrument": listed.ids[name]} if name in listed.ids else {"owner": own_name(name)}
    return SetFees(Decimal(0), translation.fraction(value), **target)


class MemoryLog(VenueLog):
    """The log of all hosts. It calls `point` before and after each call and send, with True if that can time out."""

    def __init__(self, *, has_listing: bool) -> None:
        super().__init__(NotImplemented, NotImplemented)
        self.settings = Settings(1, {"user/": {"keys": [b"operator".hex()]}})
        self.engine = Engine() if has_listing else None
        self.point: Callable[[bool], None] = lambda _: None
        self.is_leased, self.sent = False, 0

    def update(self, plan: Plan) -> Settings:
        if changes := self.settings.differing(plan(self.settings)):
            entries = self.settings.changed(json.loads(json.dumps(changes))).entries
            self.settings = Settings(self.settings.revision + 1, entries)
        return self.settings

    def call(self, name: str, /, **fields: Any) -> dict[str, Any]:
        self.point(True)
        if name == "lease listing":
            self.is_leased = fields["keeps"]
            result = {"is_granted": True} | dict.fromkeys(POSITIONS, 0)
        else:
            result = self._serve(name, fields)
        self.point(True)
        return result

    def _serve(self, name: str, fields: dict[str, Any]) -> dict[str, Any]:
        """The calls are pure, and many seeds begin alike, so the early ones are cached."""
        if self.settings.revision > CACHED_REVISION_MAX:
            return CALLS[name](self.update, **fields)
        if len(responses) > translation.CACHED_MAX:
            responses.clear()
        if (key := repr((name, fields, self.settings.as_json()))) not in responses:
            responses[key] = CALLS[name](self.update, **fields), self.settings
        result, self.settings = responses[key]
        return result

    def listed(self, seq: int = 0) -> Listed:
        if self._listed is None:
            orders = live_orders(self.engine.snapshot())
            self._listed = listed_in(VenueSettings(seq, 0, (), self.engine.settings(), orders, self.engine.funds()))
        return self._listed

    def send(self, commands: Mapping[str, Sequence[Command]], _renew: object = None) -> None:
        for command in (each for steps in commands.values() for each in steps):
            self.point(True)
            self._listed, self.sent = None, self.sent + 1
            if isinstance(event := self.engine.apply(1, command)[0], Rejected):
                raise ConfigError(str(event))
            self.point(True)


class MemoryStore:
    """A `SettingsStore`."""

    def __init__(self, log: MemoryLog) -> None:
        self._log, self._notes = log, dict[str, str]()

    def load(self, name: str) -> Any:
        return json.loads(self._notes[name]) if name in self._notes else None

    def check_intact(self, *_: str) -> None:
        pass

    def save(self, name: str, value: Any) -> None:
        self._log.point(False)
        self._notes[name] = json.dumps(value)
        self._log.point(False)


class MemoryCluster:
    """Three hosts, which take the steps of `RunningHost`, or of `CredentialFollower` for a gateway's own file."""

    def __init__(self, scenario: Scenario) -> None:
        self._scenario, kinds, base = scenario, {*map(kind_of, scenario.names)}, scenario.base
        self._options = tuple(name for name in scenario.names if name.startswith("option"))
        self._kinds = [kind for kind in GATEWAY_KINDS if kind in kinds]
        self._log = log = MemoryLog(has_listing="instrument" in kinds)
        self._stores, self._syncs, self._notes = [MemoryStore(log) for _ in HOSTS], dict[int, FileSync](), list[Notes]()
        self._accepted: dict[int, Facts] = {}
        """The file of each running host's gateways."""
        self._observed: tuple[object, Access] = None, Access(base, {})
        log.update(lambda _: {name: self._declared(base).access[name] for name in self._options})
        if scenario.local == "own file":
            self._notes = [Notes(None, self._kinds[0], fingerprints(base, self._kinds[0]), {}) for _ in HOSTS]
        elif scenario.local:
            entries = self._declared(base).access.items()
            fields = {"pinned_at": 0, "secret": "", "table": None}
            log.update(lambda _: {name: {"fingerprints": value["secrets"], **fields} for name, value in entries})
            for store in self._stores:
                store.save("venue-access", Baseline({name: Version(value) for name, value in entries}).as_json())
        for host in HOSTS:
            if host != scenario.newcomer:
                self._execute(Request("start", host, base))

    def position(self) -> object:
        """A value that changes with each write to the log."""
        return self._log.settings.revision, self._log.sent

    def access(self) -> Access:
        if (inputs := (self.position(), *self._accepted.items())) != self._observed[0]:
            log, scenario = self._log, self._scenario
            node = frozenset(translation.node_facts(log.settings, log.engine and log.listed(), scenario.names))
            files = {frozenset(), *self._accepted.values()}
            at = {it: node.union(*(gateway_facts(log.settings, kind, it) for kind in self._kinds)) for it in files}
            self._observed = inputs, Access(at[frozenset()], {host: at[it] for host, it in self._accepted.items()})
        return self._observed[1]

    def reported(self, host: int, file: Facts) -> set[str]:
        read, log = self._declared(file), self._log
        if self._notes:
            found = self._notes[host].view.differences({own_name(it): each for it, each in read.access.items()})
        else:
            found = differences(read.access, log.settings, ACCESS_KINDS)
            found += HeldListing(log.listed()).differences(read.listing) if log.engine else ()
        return {each.name for each in found}

    def run(self, step: Step, report: Report) -> None:
        log, points, rivals, faults = self._log, count(), [step.rival] if step.rival else [], list[str]()

        def point(can_time_out: bool) -> None:
            number = next(points)
            if step.fault == "crash" and number >= step.fault_point:
                raise Crash
            # A reload would wait for the lease. A command on the listing takes none, so there the last writer wins.
            if rivals and number >= step.rival_point and not (log.is_leased and rivals[0].action in ("reload", "set")):
                report({step.request: None})
                log.point, rival = lambda _: None, rivals.pop()
                report({rival: self._execute(rival)})
                log.point = point
            if step.fault == "timeout" and can_time_out and number >= step.fault_point and not faults:
                faults.append(step.fault)
                raise NoAnswer("the request or its response was lost")

        log.point = point
        result = self._execute(step.request)
        log.point, log.is_leased = lambda _: None, False
        if step.fault == "crash":
            self._accepted.pop(step.request.host, None)
            self._poll()
        report({step.request: UNKNOWN if faults and result == DONE else result})
        for rival in rivals:
            report({rival: self._execute(rival)})

    def _declared(self, file: Facts) -> Declared:
        return translation.declared(file, self._options)

    def _execute(self, request: Request) -> str:
        try:
            if request.name:
                self._command(request)
            elif request.action == "apply":
                self._apply(self._declared(request.facts))
            elif request.action != "edit":
                if request.action == "start":
                    self._accepted.pop(request.host, None)
                (self._read_own_file if self._notes else self._read)(request)
        except ConfigError:
            return REFUSED
        except (Crash, NoAnswer):
            return UNKNOWN
        self._poll()
        return DONE

    def _poll(self) -> None:
        for host, file in self._accepted.items() if self._notes else ():
            self._notes[host].view = view_of(self._log.settings, self._kinds[0], fingerprints(file, self._kinds[0]))

    def _read(self, request: Request) -> None:
        host, file = request.host, self._declared(request.facts)
        if request.action == "start":
            self._syncs[host] = FileSync(
                self._log, self._stores[host], f"host {host}", file, lambda: self._log.settings
            )
            self._syncs[host].apply_access(file, is_start=True)
        else:
            self._syncs[host].reload(file)
        self._accepted[host] = request.facts
        with suppress(SeriatimError):
            self._syncs[host].apply_listing(is_start=request.action == "start")

    def _read_own_file(self, request: Request) -> None:
        notes, (kind,), log, is_start = self._notes[request.host], self._kinds, self._log, request.action == "start"
        listed, restorable = fingerprints(request.facts, kind), [] if is_start else notes.dropped
        tables = {own_name(name): public(value) for name, value in self._declared(request.facts).access.items()}
        edit = OwnFile(kind, "", restorable=restorable, **notes.edit(listed, tables, is_whole=is_start))
        log.point(False)
        outcome = commit(
            log.update, replace(edit, place=f"host {request.host}", is_start=is_start).plan, is_trial=False
        )
        self._accepted[request.host] = request.facts
        log.point(False)
        notes.advance(listed, tables, [*map(own_name, outcome.objections)])

    def _apply(self, file: Declared) -> None:
        if file.listing and self._log.listing().plan(file.listing, None, APPLY).refusals:
            raise ConfigError("the listing is invalid")
        self._log.propose(Proposal(file.access, APPLY, secrets=file.secrets), is_trial=False)
        if file.listing:
            self._log.change_listing(lambda held: held.plan(file.listing, None, APPLY))

    def _command(self, request: Request) -> None:
        log = self._log
        if request.action == "order":
            log.engine.session_opened(1, "maker")
            order = NewOrder(1, log.listed().ids[request.name], Side.SELL, 1, 10)
            log.send({"": [Deposit("bank", 1, "maker", "BTC", 1), order]})
        elif request.action == "set":
            log.send({"": [listing_command(request, log.listed())]})
        else:
            log.update(lambda settings: plan_command(translation.change_of(request), settings))
