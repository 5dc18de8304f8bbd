"""Opens a generation in a journal before a venue continues it, so that no order, election or crash comes in between."""

import secrets
import tempfile
from pathlib import Path

from seriatim._common.limits import NODE_SEGMENT_BYTES_MIN
from seriatim._common.log import only_problems
from seriatim.auth.keys import KEY_BYTES
from seriatim.auth.users import User
from seriatim.client import Client, administer
from seriatim.config import ClientConfig, NodeConfig
from seriatim.engine import SetHalt
from seriatim.engine.settings import InstrumentSettings, Settings
from seriatim.journal import Meta
from seriatim.schemas import Roles
from seriatim.sequencer.node import Node
from seriatim.sequencer.node.conductor import recover_replica
from seriatim.sequencer.recovery.generation import GENERATIONS
from seriatim.sequencer.replica import Replica, State
from seriatim.sequencer.settings import venue_settings

TIMEOUT_S = 60.0


class _NodeWithoutTimers(Node):
    """A node that leaves overdue phase changes for the venue to run, so that no auction trades before the halt. It
    does not supersede a cluster's settings.
    """

    def _open_venue(self, replica: Replica) -> None:
        self._native = self._build(replica)
        self._native.suspend_timers()

    def _open_holders(self) -> None:
        """Its users' keys are placeholders, so it binds nobody."""


def replayed_instruments(journal: Path, key: bytes) -> tuple[State, tuple[InstrumentSettings, ...]]:
    """The state and the listed instruments at a journal's end. Raises the errors of `recover_replica`."""
    state, engine = _replayed(journal, key)
    return state, _listed(engine)


def _replayed(journal: Path, key: bytes) -> tuple[State, Settings]:
    replica, _ = recover_replica(NodeConfig(journal=journal, key=key), None)
    with replica:
        return replica.state, venue_settings(replica).engine


def _listed(engine: Settings) -> tuple[InstrumentSettings, ...]:
    return tuple(each for each in engine.instruments if each.terms.id not in engine.retired)


def open_generation(
    journal: Path, key: bytes, aeron_dir: Path, *, halt: bool, logic_version_min: int = GENERATIONS
) -> State:
    """Briefly run a single node with a private media driver, which opens a generation if the journal is a backup. With
    `halt` it halts every instrument. Users stay listed. Raises the same errors as `Node`.
    """
    state, engine = _replayed(journal, key)
    users = tuple(User(user.name, _unknown_key(), Roles.TRADE) for user in engine.users if user.listed)
    with Meta(journal) as meta:
        segment_bytes, is_restored = meta.segment_bytes, meta.is_newly_restored(state.index)
    config = NodeConfig(
        journal=journal,
        aeron_dir=str(aeron_dir),
        key=key or (_unknown_key() if users else b""),
        users=users,
        segment_bytes=segment_bytes,
        session_expiry_ns=0,
        logic_version=max(state.logic_version, logic_version_min) if state.logic_version else None,
    )
    state = _run_node(config, _listed(engine) if halt else ())
    if is_restored or halt:
        with Meta(journal) as meta:
            meta.set_restored(state.index)
    return state


def _unknown_key() -> bytes:
    return secrets.token_hex(KEY_BYTES).encode()


def rehearse_generation(key: bytes, aeron_dir: Path) -> None:
    """Run the node of `open_generation` on a temporary journal beside `aeron_dir`, and raise its errors."""
    with tempfile.TemporaryDirectory(prefix="rehearsal-", dir=aeron_dir.parent) as folder:
        config = NodeConfig(
            journal=Path(folder), aeron_dir=str(aeron_dir), key=key, segment_bytes=NODE_SEGMENT_BYTES_MIN
        )
        with only_problems():  # an operator would take the empty journal for the venue's
            _run_node(config, ())


def _run_node(config: NodeConfig, to_halt: tuple[InstrumentSettings, ...]) -> State:
    node = _NodeWithoutTimers(config)
    node.start()
    try:
        with Client(ClientConfig(aeron_dir=config.aeron_dir, key=config.key, timeout_s=TIMEOUT_S)) as operator:
            # One by one, because a halt of all instruments may still be in progress after its response.
            for instrument in to_halt:
                if instrument.under_halt is None:
                    administer(operator, SetHalt(instrument.terms.id, on=True))
    finally:
        state = node.stop()
    return state
