"""`open_journal`: a journal as tables, and its state at any moment."""

import copy
from datetime import tzinfo
from pathlib import Path
from typing import TYPE_CHECKING, Literal, Self, SupportsIndex

from seriatim._common.extras import optional_extra
from seriatim.auth.keys import read_key
from seriatim.dataset.diff import Diff, diff_event_log, diff_journals, is_event_log
from seriatim.dataset.omission import RangeWithOmission
from seriatim.dataset.source import JournalRange, ProgressCallback
from seriatim.dataset.state import JournalState
from seriatim.dataset.tables import DECIMALS, Table, check_decimals, finer_decimals
from seriatim.dataset.times import MomentLike
from seriatim.errors import ConfigError, InvalidMoment

if TYPE_CHECKING:
    from seriatim.dataset.order_life import OrderLife


class Journal:
    """The commands of a journal, or of a range of it, and their effects. Returned by `open_journal`.

    Commands appended after opening are not included. The object holds no file open, so it need not be closed.

    A read raises PositionGone if its part was truncated since, and JournalError if a restore has changed it. Threads
    may read at once. So may a forked child, unless another thread was reading (UsedAfterFork). A pickled journal or
    state holds the `key`, and is read again from its directory.
    """

    def __init__(self, source: JournalRange, decimals: int | None = None) -> None:
        self._decimals = DECIMALS if decimals is None else decimals
        check_decimals(self._decimals)
        self._finer: list[int] | None = None if decimals is None else []
        self.source = source
        """The range of blocks from which tables and states are computed."""

    def __repr__(self) -> str:
        return f"<Journal {self.source}, seq {self.first_seq} to {self.last_seq}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        return None

    def _priced_table(self, name: str) -> Table:
        if self._finer is None:
            self._finer = finer_decimals(self.source)
        return Table(self.source, name, decimals=self._decimals, finer=self._finer)

    @property
    def first_seq(self) -> int:
        """The seq of the first command."""
        return self.source.first_seq

    @property
    def last_seq(self) -> int:
        """The seq of the last command; below `first_seq` if there is none."""
        return self.source.last_seq

    @property
    def commands(self) -> Table:
        """The table of all commands, including the node's own."""
        return self._priced_table("commands")

    @property
    def order_events(self) -> Table:
        """The table of every event of every order, including rejects."""
        return self._priced_table("order_events")

    @property
    def trades(self) -> Table:
        """The table of trades and busts."""
        return self._priced_table("trades")

    @property
    def quotes(self) -> Table:
        """The table of changes to the best bid and ask."""
        return self._priced_table("quotes")

    @property
    def sessions(self) -> Table:
        """The table of sessions, with their users."""
        return Table(self.source, "sessions")

    @property
    def instruments(self) -> Table:
        """The table of the instruments as of the last command."""
        return self._priced_table("instruments")

    @property
    def messages(self) -> Table:
        """The table of published messages and replies."""
        return Table(self.source, "messages")

    @property
    def postings(self) -> Table:
        """The double-entry table of all changes to wallets. It begins with the balances before the first command."""
        return Table(self.source, "postings")

    @property
    def transfers(self) -> Table:
        """The table of deposits, withdrawals and transfers, including refused ones."""
        return Table(self.source, "transfers")

    def between(self, since: MomentLike | None = None, until: MomentLike | None = None) -> "Journal":
        """The commands from `since` to `until`, both inclusive."""
        return self._with(self.source.between(since, until))

    def at(self, moment: MomentLike | None = None) -> JournalState:
        """The venue after the last command at or before a moment: a seq, a datetime, or text such as "10:15 New York".
        The default is the last command. Raises InvalidMoment, and PositionGone if the moment was truncated.
        """
        return JournalState(self.source, self.last_seq if moment is None else self.source.seq_at(moment))

    def order(
        self,
        id: int | str,  # noqa: A002
        *,
        by: Literal["order_id", "client_order_id"] | None = None,
        user: str | None = None,
        session: int | str | None = None,
    ) -> "OrderLife":
        """An order's events and its queue position over time. An integer is an OrderID. A string is a ClOrdID that the
        order has had, or that of a FIX cancel; if it is all digits, it may also be an OrderID, unless `by` decides.

        Finds all orders with the id, optionally filtered by `user` or `session` (an id or a name). Raises
        OrderNotFound.
        """
        with optional_extra("query"):
            from seriatim.dataset.order_life import find_order  # noqa: PLC0415 - pyarrow is optional

        return find_order(self, id, by, user, session)

    def without(self, seq: SupportsIndex) -> "Journal":
        """This journal replayed as if the command `seq` had been rejected. All other commands are the same, and
        name the same orders and trades, even though ids shift. Raises InvalidMoment unless a client sent that command.
        """
        if not isinstance(seq, SupportsIndex):
            raise InvalidMoment(f"{seq!r} is not a seq; `Journal.order` finds the seqs of an order")
        return self._with(RangeWithOmission(self.source, int(seq)))

    def diff(self, other: "Journal | Path | str") -> Diff:
        """Compare with another journal, given as an object or a directory, or with this journal's event log.

        Order and trade ids that merely shift do not count, nor do the seqs and times of different journals. If the
        directory holds a copy of this journal, such as a backup, the copy is limited to the same range.
        """
        if isinstance(other, Journal):
            return diff_journals(self.source, other.source)
        if is_event_log(folder := Path(other).expanduser()):
            return diff_event_log(self.source, folder)
        own, source = self.source, JournalRange(folder, key=self.source.key)
        if source.journal_id == own.journal_id:
            source = source.between(own.first_seq if own.has_since else None, own.last_seq if own.has_until else None)
        return diff_journals(own, source)

    def _with(self, source: JournalRange) -> "Journal":
        journal = copy.copy(self)
        journal.source = source
        return journal


def open_journal(
    path: Path | str,
    since: MomentLike | None = None,
    until: MomentLike | None = None,
    *,
    key: bytes = b"",
    key_file: Path | str | None = None,
    zone: tzinfo | str | None = None,
    decimals: int | None = None,
    on_progress: ProgressCallback | None = None,
) -> Journal:
    """Open the journal in directory `path`, which may be live, truncated, a backup or an archive.

    `since` and `until` are inclusive. Each is a seq, a datetime, or text such as "10:15" or "2012-06-21 10:15 New
    York"; a time without a zone is in `zone`, by default UTC. `key` or `key_file` is the operator's key, needed only
    after `seriatim journal skip`. `decimals` is the number of decimal places of the tables' prices and quantities:
    by default 9, or more in a column whose values need them. Reads call `on_progress(seq, last_seq)`.

    Raises `JournalError` if the journal is missing or incomplete, InvalidMoment, and PositionGone.
    """
    if key and key_file is not None:
        raise ConfigError("pass either key or key_file, not both")
    source = JournalRange(path, since, until, key=key or read_key(key_file), zone=zone, on_progress=on_progress)
    return Journal(source, decimals)
