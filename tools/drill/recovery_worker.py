"""Worker process of `drill power`: recovers journal images as a starting node would, using a snapshot if present.

python -m seriatim.tools.drill.recovery_worker [MUTANT]

It reads one directory per line from standard input and prints a JSON object for each. If corrupt pages crash the
worker, the parent knows which image was the cause.
"""

import json
import os
import signal
import sys
from pathlib import Path
from typing import Any

from seriatim._common.log import Log
from seriatim.errors import SeriatimError
from seriatim.journal import JournalReader, JournalWriter
from seriatim.journal.writer import SEGMENT_BYTES_MIN
from seriatim.schemas import SCHEMA
from seriatim.schemas.dynamic import bundled_ir
from seriatim.sequencer.recovery.replay import remaining_blocks, replay
from seriatim.sequencer.recovery.snapshot_store import restore_replica
from seriatim.tools.drill.mutant import inject
from seriatim.tools.output.logs import set_up_logs

log = Log("seriatim.drill")


def recover(folder: Path) -> dict[str, Any]:
    """Recover and validate a journal. Returns its last index, seq, header hash and state hash, or an `error`."""
    try:
        writer = JournalWriter(
            folder,
            randomness=os.urandom,
            schema_ir=bundled_ir(),
            schema_version=SCHEMA.version,
            segment_bytes=SEGMENT_BYTES_MIN,
            spares=0,
        )
        writer.close()
        index, seq, header_hash = 0, 0, ""
        with JournalReader(folder) as reader:
            for block in reader:
                index, seq, header_hash = block.index, block.next_seq - 1, block.hash().hex()
            with restore_replica(reader, b"", log) as replica:
                replay(remaining_blocks(reader), replica)
                state_hash = replica.state.state_hash
    except (SeriatimError, OSError) as error:
        return {"error": f"{type(error).__name__}: {error}"}
    return {"index": index, "seq": seq, "hash": header_hash, "state_hash": f"{state_hash:016x}"}


def main() -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C is for the parent, which ends this process
    inject("".join(sys.argv[1:]))
    set_up_logs(as_json=True)  # standard output is for results
    for line in sys.stdin:
        print(json.dumps(recover(Path(line.rstrip("\n")))), flush=True)


if __name__ == "__main__":
    main()
