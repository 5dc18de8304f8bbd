"""Makes a recorder truncate its event log under a running gateway."""

from collections.abc import Callable

import numpy as np

from seriatim.engine import COMMAND, CommandKind, OrdType, Side, TimeInForce
from seriatim.journal.storage.bounds import journal_end
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.layout import segments
from seriatim.venue.supervisor.services import SMALL_LOG
from tests.bus.bus_help import send_all
from tests.gateways.deployment import Deployment
from tests.waiting import wait_for

TRUNCATING = (*SMALL_LOG, "--segment-mib", "1", "--keep", "0")


def await_recorded(deployment: Deployment) -> int:
    """Wait until the event log has all commands so far, and return the last seq."""
    seq = journal_end(deployment.node.journal)
    with EventLog(deployment.folder / "log") as event_log:
        wait_for(lambda: event_log.next_seq > seq)
    return seq


def age_history(deployment: Deployment) -> Callable[[], bool]:
    """Send orders until all earlier events exceed the retention policy.

    Return a predicate that is true once those events are deleted.
    """
    seq, folder = await_recorded(deployment), deployment.folder / "log"
    orders = np.zeros(1_000, COMMAND)
    orders["kind"], orders["ord_type"], orders["side"] = CommandKind.NEW_ORDER, OrdType.LIMIT, Side.BUY
    orders["time_in_force"] = TimeInForce.IMMEDIATE_OR_CANCEL
    for column in ("cl_ord_id", "instrument", "price", "quantity"):
        orders[column] = 1
    with deployment.operator() as other:
        while sum(first_seq > seq for first_seq in segments(folder)) < 2:
            send_all(other, orders)
            await_recorded(deployment)
    return lambda: segments(folder)[0] > seq
