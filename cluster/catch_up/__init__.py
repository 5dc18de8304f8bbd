"""Catch-up: members copy committed blocks and snapshots from each other, outside Raft."""

from seriatim.cluster.catch_up.copier import catch_up
from seriatim.cluster.catch_up.segment_repair import repair

__all__ = ["catch_up", "repair"]
