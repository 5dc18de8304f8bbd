"""The faults of `drill failover` in which all members crash, and return with a wrong clock or a damaged disk."""

import random
import time
from collections.abc import Sequence
from contextlib import suppress

from seriatim.errors import NoAnswer, NodeFailed
from seriatim.tools.drill.failover import bit_flips
from seriatim.tools.drill.failover.settings import Fault
from seriatim.tools.drill.failover.site import Site
from seriatim.tools.drill.power import tracer_library
from seriatim.tools.drill.traders import Traders
from seriatim.venue.supervisor.cluster import SupervisedMember
from seriatim.venue.supervisor.process import start_together

CLOCK_SHIFT_S = 30 * 86_400
HEAD_START_TIMEOUTS = 4
"""Election timeouts in which a bare majority with the faulty member may elect a leader, before the others start."""
IN_FLIGHT_S = 0.2
"""Time for the commands and responses on their way to arrive."""


class Restarts:
    """Crashes and restarts the members."""

    def __init__(self, site: Site, rng: random.Random, traders: Traders) -> None:
        self._site, self._cluster, self._rng, self._traders = site, site.cluster, rng, traders

    def inject(self, fault: Fault, leader: SupervisedMember, followers: Sequence[SupervisedMember]) -> None:
        """Inject a fault, and return once all members run."""
        if fault is Fault.WRONG_CLOCK:
            self._with_wrong_clock(leader, followers)
        elif fault is Fault.DAMAGED_RECORD:
            self._with_damaged_record(followers[0], followers[1:])
        else:
            self._with_damaged_blocks()

    def _with_wrong_clock(self, leader: SupervisedMember, followers: Sequence[SupervisedMember]) -> None:
        """The leader returns with its clock far ahead. It dies last, so that its log is the longest, and it is the
        likely next leader. Once the clients are served, it is restarted with the right clock.
        """
        for follower in followers:
            follower.kill()
        time.sleep(IN_FLIGHT_S)
        self._site.kill_machine(leader)
        command, preload = leader.command, f"LD_PRELOAD={tracer_library()}"
        leader.command = ["env", preload, f"SERIATIM_CLOCK_SHIFT_S={CLOCK_SHIFT_S}", *command]
        self._start_with_head_start([leader, *followers[: len(followers) // 2]])
        leader.command = command
        if leader.timed_log()[-1][0].timestamp() < time.time() + CLOCK_SHIFT_S / 2:
            raise NodeFailed(f"the clock of member {leader.id} could not be shifted")
        self._traders.await_responses()
        leader.stop()
        leader.start()

    def _with_damaged_record(self, victim: SupervisedMember, others: Sequence[SupervisedMember]) -> None:
        """A follower's last write-ahead record is damaged, whose blocks were committed by a bare majority. It returns
        first, with those of the `others` that never had them.
        """
        behind, index_file = others[: (len(others) + 1) // 2], victim.journal / bit_flips.WAL_INDEX_NAME
        for member in behind:
            member.kill()
        old_index = index_file.read_bytes()
        time.sleep(IN_FLIGHT_S)
        self._traders.await_responses()
        with self._traders.paused():  # otherwise the last record is mostly unacknowledged
            time.sleep(IN_FLIGHT_S)
            self._site.kill_machine(victim)
        for member in self._cluster.members:
            member.kill()
        index_file.write_bytes(old_index)  # it is never flushed
        bit_flips.flip_in_last_record(victim.journal, self._rng)
        self._start_with_head_start([victim, *behind])

    def _with_damaged_blocks(self) -> None:
        """Each member has another damaged block, and must repair it."""
        journals = [member.journal for member in self._cluster.members]
        self._site.wait_until(lambda: min(map(bit_flips.checkpointed_end, journals)) > len(journals), "a checkpoint")
        for member in self._cluster.members:
            self._site.kill_machine(member)
        damaged = bit_flips.flip_in_different_blocks(journals, self._rng)
        self._cluster.start()
        self._site.wait_until(
            lambda: all(bit_flips.is_intact(*block) for block in damaged.items()),
            f"the repair of the blocks {list(damaged.values())}",
        )
        self._site.repair()

    def _start_with_head_start(self, first: Sequence[SupervisedMember]) -> None:
        start_together(first)
        with suppress(NoAnswer):
            self._cluster.leader(HEAD_START_TIMEOUTS * self._cluster.config.election_timeout_ns / 1e9)
        self._cluster.start()
        self._cluster.leader()
