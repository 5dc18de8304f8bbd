"""`seriatim sim --fix`: firms and a drop copy use two gateways through kills, cuts and failovers."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, replace
from decimal import Decimal
from random import Random

import numpy as np

from seriatim.engine import Instrument
from seriatim.errors import SeriatimError
from seriatim.gateways.fix.client import LOGON, RESEND_REQUEST, SESSION_KINDS
from seriatim.gateways.fix.settings import Counterparty, FixConfig
from seriatim.simulator.fix._checker import check_drop_copy, check_firm, check_resends
from seriatim.simulator.fix._firm import SYMBOL, Firm
from seriatim.simulator.simulation import RunResult, Simulation
from seriatim.simulator.venue import DEFAULT_CLUSTER_FAULTS, DEFAULT_FAULTS, FIX_FAULTS, SimulatedVenue

FIX_STEPS = 100
GATEWAYS = 2
DROP_COPY = "COPY"
PAUSES_S = {"fast": (0, 0.000_2, 0.001), "production": (0, 0.000_2, 0.001, 0.4)}
"""Pauses between actions, by timing. After a short one, the next action overlaps the last."""
SETTLE_ROUNDS, ROUND_PAUSE_S = 50, 0.01
"""Once the faults stop, all reports must arrive within these rounds. Each pause is longer by this much, so that
they outlast the five seconds in which a gateway notices a silent node.
"""


def faults_with_fix(nodes: int) -> tuple[str, ...]:
    """Return the faults of a run with this number of nodes."""
    return (*(DEFAULT_FAULTS if nodes == 1 else DEFAULT_CLUSTER_FAULTS), *FIX_FAULTS)


@dataclass(frozen=True)
class FixSimulation(Simulation):
    """Parameters of a run. `clients` are firms, and a step is one firm's action. Odd seeds use production timing."""

    steps: int = FIX_STEPS
    faults: tuple[str, ...] = FIX_FAULTS
    nodes: int = 1

    @property
    def _faults(self) -> tuple[str, ...]:  # pyright: ignore[reportIncompatibleVariableOverride]
        return faults_with_fix(self.nodes)

    def _nodes(self) -> int:
        return self.nodes

    @property
    def command(self) -> str:
        """The command line that reproduces this run."""
        return f"{super().command} --fix"


def run_fix(simulation: Simulation) -> RunResult:
    """Run a `FixSimulation`."""
    timing = "production" if simulation.seed % 2 else "fast"
    with SimulatedVenue(simulation.seed, nodes=simulation._nodes(), faults=simulation.faults, timing=timing) as venue:
        run = FixRun(venue, simulation.clients)
        try:
            run.trade(simulation.steps, PAUSES_S[timing])
            violation = run.settle()
        except SeriatimError as error:
            violation = str(error)
        return replace(venue.outcome, exercised=run.counts(), violation=violation)


class FixRun:
    """The gateways and firms of one run."""

    def __init__(self, venue: SimulatedVenue, firms: int) -> None:
        self._venue, self._random = venue, Random(venue.seed)
        names = tuple(f"FIRM{number + 1}" for number in range(firms))
        parties = [Counterparty(comp_id=name) for name in names]
        parties.append(Counterparty(comp_id=DROP_COPY, drop_copy_of=names, read_only=True))
        config = FixConfig(listen=("127.0.0.1:0",), counterparties=tuple(parties))
        self._gateways = [venue.fix_gateway(config) for _ in range(GATEWAYS)]
        self._firms = [Firm(it.comp_id, self._gateways, self._random, trades=it.may_trade) for it in parties]
        *self._traders, self._drop_copy = self._firms

    def trade(self, steps: int, pauses_s: tuple[float, ...]) -> None:
        """Let the firms act under the seed's faults."""
        self._venue.client().call(Instrument(1, SYMBOL, tick_size=Decimal(1), lot_size=Decimal(1)))
        for _ in range(steps):
            has_copies = any(message[49] != DROP_COPY for message in self._drop_copy.traffic)  # from its first logon
            (self._random.choice(self._firms) if has_copies else self._drop_copy).step(is_active=True)
            self._venue.advance(self._random.choice(pauses_s))

    def settle(self) -> str | None:
        """Stop the faults, let the firms catch up, and return the first violation that remains."""
        self._venue.native.end_faults()
        self._venue.heal()
        violation, rounds_passed = None, 0
        for number in range(SETTLE_ROUNDS):
            self._venue.advance(number * ROUND_PAUSE_S)
            for firm in self._firms:
                firm.step(is_active=False)
            violation = next(self._violations(), None)
            rounds_passed = 0 if violation else rounds_passed + 1
            if rounds_passed > 1:  # the extra round lets a duplicate arrive
                break
        self._venue.check()
        return violation

    def _violations(self) -> Iterator[str]:
        log = self._venue._log
        log.refresh()
        rows = np.asarray(log.read(0, len(log))[0].rows)
        sessions = self._gateways[0]._native.sessions()
        yield from (f"{it.name} cannot stay logged on: {it.last_error}" for it in self._firms if not it.is_logged_on)
        for firm in self._traders:
            session = next(session for session, name, _ in sessions if f":{firm.name}->" in name)
            yield from check_firm(firm, session, rows)
            yield from check_drop_copy(self._drop_copy, firm.name, session, rows)
        for firm in self._firms:
            yield from check_resends(firm)

    def counts(self) -> dict[str, int]:
        """Return what the run has exercised."""
        faults = Counter(self._venue.injected_faults.values())
        sent = [message for firm in self._firms for message in firm.traffic if message[49] == firm.name]
        return {
            "requests": sum(len(firm.requests) for firm in self._firms),
            "requests_resent": sum(message.is_poss_dup and message.kind not in SESSION_KINDS for message in sent),
            "reports": sum(len(firm.reports) for firm in self._traders),
            "reports_recovered": sum(report.is_poss_dup for firm in self._traders for report in firm.reports),
            "drop_copies": len(self._drop_copy.reports),
            "logons": sum(message.kind == LOGON for message in sent),
            "resend_requests": sum(message.kind == RESEND_REQUEST for message in sent),
            "gateway_kills": faults.pop("fix-kill", 0),
            "tcp_cuts": faults.pop("fix-cut", 0),
            "venue_faults": faults.total(),
        }
