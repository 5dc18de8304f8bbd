"""The incidents that can interrupt a trading day, and their random order."""

import random
from enum import StrEnum


class Incident(StrEnum):
    """An event in the middle of a day, while clients are logged on."""

    NONE = "none"
    BACKUP = "backup"
    NODE_RESTART = "node_restart"
    CRASH = "crash"
    """All processes are killed."""
    LOST_LOGS = "lost_logs"
    """A crash that destroys the event log and the public log, which are rebuilt from the truncated journal."""
    RESTORE = "restore"
    """A crash, then a restore of a recent backup. The event log and the public log survive, ahead of the journal."""
    LOST_DISK = "lost_disk"
    """A restore onto an empty disk."""


RESTORES = Incident.RESTORE, Incident.LOST_DISK
DECK = (*Incident, Incident.BACKUP, *[Incident.NONE] * 4)
"""Twelve days' worth of incidents, which are shuffled and drawn without replacement."""


def draw_incidents(days: int, seed: int, *, has_failures: bool = True) -> list[Incident]:
    """An incident per day, from shuffled decks. The first backup always precedes the first restore."""
    rng, incidents = random.Random(seed), []
    while len(incidents) < days:
        incidents += rng.sample(DECK, len(DECK))
    backup, restore = incidents.index(Incident.BACKUP), min(map(incidents.index, RESTORES))
    if restore < backup:
        incidents[backup], incidents[restore] = incidents[restore], incidents[backup]
    return [each if has_failures or each == Incident.BACKUP else Incident.NONE for each in incidents[:days]]
