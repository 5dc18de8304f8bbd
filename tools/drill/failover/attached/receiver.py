"""A market data receiver that follows all publishers of the cluster, and records the trades."""

import threading
import time

from seriatim.marketdata import Receiver, UpdateKind
from seriatim.tools.drill.failover.attached.child import Line, LineWriter, run_child

POLL_S = 0.005
CURRENT_TIMEOUT_S = 60.0


def main(write_line: LineWriter, _stopped: threading.Event, *, cluster_file: str, aeron_dir: str) -> None:
    """Receive until the process is killed."""
    with Receiver(cluster=cluster_file, aeron_dir=aeron_dir) as receiver:
        receiver.wait_until_current(CURRENT_TIMEOUT_S)
        write_line(Line.CONNECTED)
        while True:
            updates = receiver.poll()
            for trade in updates[updates["kind"] == UpdateKind.TRADED][["trade_id", "quantity"]].tolist():
                write_line(Line.EXECUTION, *trade)
            if not len(updates):
                time.sleep(POLL_S)


if __name__ == "__main__":
    run_child(main)
