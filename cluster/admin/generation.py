"""Opens a generation in a journal before a cluster continues it, so that no election or crash can come in between."""

import tempfile
from pathlib import Path

from seriatim._common.limits import NODE_SEGMENT_BYTES_MIN
from seriatim._common.log import only_problems
from seriatim._core.node import Node as NativeNode
from seriatim.client import Client, administer
from seriatim.config import ClientConfig, NodeConfig
from seriatim.engine import SetHalt
from seriatim.engine.settings import InstrumentSettings
from seriatim.journal import Meta
from seriatim.sequencer.node import Node
from seriatim.sequencer.node.conductor import recover_replica
from seriatim.sequencer.recovery.generation import GENERATIONS
from seriatim.sequencer.replica import Replica, State
from seriatim.sequencer.settings import venue_settings

TIMEOUT_S = 60.0


class _NodeWithoutTimers(Node):
    """A node that leaves overdue phase changes for the cluster to run, so that no auction trades before the halt."""

    def _build(self, replica: Replica) -> NativeNode:
        native = super()._build(replica)
        native.suspend_timers()
        return native


def replayed_instruments(journal: Path, key: bytes) -> tuple[State, tuple[InstrumentSettings, ...]]:
    """The state and the listed instruments at a journal's end. Raises the errors of `recover_replica`."""
    replica, _ = recover_replica(NodeConfig(journal=journal, key=key), None)
    with replica:
        engine = venue_settings(replica).engine
        return replica.state, tuple(each for each in engine.instruments if each.terms.id not in engine.retired)


def open_generation(journal: Path, key: bytes, aeron_dir: Path, *, halt: bool) -> State:
    """Open a generation by briefly running a single node on a backup, with a private media driver. With `halt` it
    halts every instrument. The logic version is raised only if it predates generations. Raises the same errors as
    `Node`.
    """
    state, instruments = replayed_instruments(journal, key)
    with Meta(journal) as meta:
        segment_bytes = meta.segment_bytes
    config = NodeConfig(
        journal=journal,
        aeron_dir=str(aeron_dir),
        key=key,
        segment_bytes=segment_bytes,
        session_expiry_ns=0,
        logic_version=max(state.logic_version, GENERATIONS) if state.logic_version else None,
    )
    return _run_node(config, instruments if halt else ())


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
