"""The venue builders. A test names the parts that it needs, and the context starts and ends them.

| builder | runs | for |
|---|---|---|
| `Venue` | a node or cluster and the parts beside it, each a process | most tests; any part can be crashed |
| `ThreadedVenue` | a node and its recorder in this process | quick tests, and those that patch or inspect a part |
| `Up` | `seriatim up` | the venue file, supervision, and the operator's commands |
"""

from tests.venue.processes import Venue
from tests.venue.threads import RecorderThread, ThreadedVenue
from tests.venue.up import Up

__all__ = ["RecorderThread", "ThreadedVenue", "Up", "Venue"]
