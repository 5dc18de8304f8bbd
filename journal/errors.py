"""The journal's exceptions."""

# The names describe the condition (`JournalFull`); an `Error` suffix would not make them clearer.

from pathlib import Path

from seriatim._common.base_error import SeriatimError


class JournalError(SeriatimError):
    """Base class of all journal errors."""


class JournalFull(JournalError):
    """No disk space for the next block. Nothing was lost: free some space and append the same block again."""


class JournalFailed(JournalError):
    """A commit failed on disk. The writer is unusable: close it, check the disk, verify the journal and restart."""


class OpenSegmentDamaged(JournalFailed):
    """The segment being written is corrupt or missing. A member or standby closes its writer, and repairs it."""


class JournalMoved(JournalError):
    """The journal's directory was renamed or deleted under its writer; a restart would not find it at the old path."""


class JournalLocked(JournalError):
    """Another process is writing to this journal."""


class JournalReadOnly(JournalError):
    """The journal's directory or file system is not writable."""


class NotReadable(JournalError):
    """This user may not read the journal or event log, or it is on a file system where reading is unsafe."""


class TooManyReaders(JournalError):
    """LMDB's reader table is full at the moment. Nothing is damaged: stop some readers, or retry."""


class JournalClosed(JournalError):
    """The writer, reader or environment was closed before this call."""


class UsedAfterFork(JournalError):
    """LMDB environments do not survive a fork; the child process must open the journal itself."""


class NotAJournal(JournalError):
    """The path does not contain a journal."""


class UnknownFormat(JournalError):
    """The journal was written in a format that this version of Seriatim does not know."""


class SchemaMismatch(JournalError):
    """The journal stores a different schema under the same schema version."""


class BlockTooLarge(JournalError):
    """The block does not fit into an empty segment."""


class OutOfOrder(JournalError):
    """The block does not continue the log: wrong index, sequence number, term or previous hash."""


class HistoryTruncated(JournalError):
    """The requested position precedes the first block that the journal still holds."""

    def __init__(self, message: str, first_index: int) -> None:
        super().__init__(message)
        self.first_index = first_index


class JournalDamaged(JournalError):
    """Data on disk is corrupt or missing. `path` is the file, `index` the block if it is known."""

    def __init__(self, message: str, path: Path | None = None, index: int | None = None) -> None:
        location = f" (file {path})" if path else ""
        super().__init__(
            f"{message}{location}. Run `seriatim journal verify` to see how much of the journal is intact."
        )
        self.detail = message
        self.path = path
        self.index = index


class EventLogDamaged(JournalError):
    """Part of an event log or a public log is corrupt or missing. Its recorder or publisher rebuilds it."""


class EventLogMismatch(JournalError):
    """The directory holds another journal's event log, or unrelated files."""
