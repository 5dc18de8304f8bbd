"""The node: the process that sequences, journals and executes commands."""

from seriatim.sequencer.node.conductor import Node
from seriatim.sequencer.node.resources import COUNTER_TYPE_ID

__all__ = ["COUNTER_TYPE_ID", "Node"]
