"""The child process of an `Examination`: prints one JSON line per damaged segment.

Arguments: DIRECTORY ROW_BYTES END_SEQ FIRST_SEQ...
"""

import json
import signal
import sys
from dataclasses import asdict
from pathlib import Path

from seriatim.recorder.event_log.examination import examine_segments


def main(folder: str, row_bytes: str, end_seq: str, *first_seqs: str) -> None:
    """Examine the segments, and print those with a problem."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C is for the parent, which ends this process
    for end in examine_segments(Path(folder), list(map(int, first_seqs)), int(row_bytes), int(end_seq)):
        if end.problem:
            print(json.dumps(asdict(end)), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
