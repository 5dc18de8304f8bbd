"""A receiver in its own process, which a test can suspend and resume. It polls until it reaches the message number
given on standard input, and then prints its state.

python -m tests.marketdata.receiver_process AERON_DIR
"""

import json
import sys
import threading
import time

import numpy as np

from seriatim.marketdata import Receiver, UpdateKind
from seriatim.tools.drill.book_checker import digest_of_books
from tests.marketdata.market_help import INSTRUMENT


def main() -> None:
    target_numbers: list[int] = []
    threading.Thread(target=lambda: target_numbers.append(int(sys.stdin.readline())), daemon=True).start()
    numbers = []
    with Receiver(aeron_dir=sys.argv[1]) as receiver:
        receiver.wait_until_current()
        print("current", flush=True)
        while not (target_numbers and receiver.is_current and receiver.feed_state.next_number == target_numbers[0]):
            updates = receiver.poll()
            numbers.append(updates["number"][updates["kind"] != UpdateKind.SNAPSHOT])
            if not len(updates):
                time.sleep(0.001)
        final_state = receiver.feed_state
        result = {
            "next_number": final_state.next_number,
            "skipped": final_state.counts["skipped"],
            "in_order": bool((np.diff(np.concatenate(numbers)) == 1).all()),
            "digest": digest_of_books(receiver.books, INSTRUMENT).hex(),
        }
    print(json.dumps(result), flush=True)


if __name__ == "__main__":
    main()
