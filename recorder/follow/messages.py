"""Extracts a subscriber's messages and events from recorded events."""

from operator import attrgetter
from typing import TypeAlias

import numpy as np

from seriatim._core.bus import RESEND_REASONS, Selection
from seriatim.client._messages import SequencedMessage
from seriatim.engine import EventKind
from seriatim.recorder.event_log.record import Events, SequencedEvent
from seriatim.schemas import Publish

Item: TypeAlias = SequencedMessage | SequencedEvent


def select_items(batch: Events, selection: Selection, *, events: bool) -> list[Item]:
    """The selected messages in log order. With `events`, they are merged with all events, except the messages' acks
    and the rejects after which a service sends again. One that published on each of those would never finish.
    """
    rows = np.ascontiguousarray(batch.rows)
    items: list[Item] = []
    if batch.commands:
        items += selection.messages(rows, batch.commands, batch.attribution, SequencedMessage)
    if events:
        is_omitted = rows["kind"] == EventKind.ADMINISTERED.value
        if (is_rejected := rows["kind"] == EventKind.REJECTED.value).any():
            is_omitted |= is_rejected & np.isin(rows["reason"], RESEND_REASONS)
        others = ~is_omitted | (rows["template_id"] != Publish.TEMPLATE_ID)
        if others.any():
            items += batch.where(others).objects()
            items.sort(key=attrgetter("seq"))
    return items
