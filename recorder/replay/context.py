"""The parts of a recorder that its replay service uses."""

from collections.abc import Callable
from typing import NamedTuple

from seriatim._core.follower import EventOutput
from seriatim.recorder.builder.committer import Committer
from seriatim.recorder.builder.journal_follower import JournalFollower
from seriatim.recorder.event_log.statement_index import StatementIndex
from seriatim.recorder.ledger import LedgerReplica


class RecorderContext(NamedTuple):
    """Another thread advances `replica`, so two reads of it agree only inside `follower.paused()`."""

    replica: LedgerReplica
    follower: JournalFollower
    output: EventOutput
    committer: Committer
    may_be_stale: Callable[[], bool]
    statements: StatementIndex
