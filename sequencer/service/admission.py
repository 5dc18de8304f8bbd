"""Admission control for a service with a limited number of slots."""

from collections.abc import Sequence

OPERATOR_SHARE_DIVISOR = 16
"""One in this many slots is reserved for the operator."""


def has_slot_for(user: str, taken: Sequence[str], slots: int) -> bool:
    """True if `user` may have a slot, where `taken` lists the user of each occupied slot. A user must hold fewer slots
    than remain free, so that no user can take them all. The operator, whose name is empty, may take any free slot,
    including the reserved ones.
    """
    free_slots = slots - len(taken) - (slots // OPERATOR_SHARE_DIVISOR if user else 0)
    return free_slots > 0 and (not user or taken.count(user) < free_slots)
