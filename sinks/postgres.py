"""PostgreSQL sink: orders, trades, positions and funds.

Each batch is written in one transaction with its checkpoint, so every event is applied exactly once across crashes.
"""

from collections.abc import Callable

from psycopg import errors

from seriatim._common.closeable import Closeable
from seriatim.errors import ConfigError
from seriatim.recorder.event_log import Events
from seriatim.sinks.funds import FundsState
from seriatim.sinks.postgres_connection import (
    connect,
    interrupt,
    is_read_only,
    location_of,
    time_limit,
    transaction,
    translated_errors,
)
from seriatim.sinks.postgres_funds import describe_transfers, reset_funds, write_funds
from seriatim.sinks.postgres_schema import MIGRATIONS
from seriatim.sinks.postgres_tables import load_baseline, undo_events, write_events
from seriatim.sinks.store import (
    START,
    Baseline,
    BatchRefused,
    Checkpoint,
    StoreBusy,
    StoreUnavailable,
    Superseded,
    opening,
)

ADVISORY_LOCK = 5303
"""Key of the advisory lock that serializes the start-up of sinks on one database."""
NO_TIMEOUTS = """
    SELECT set_config(name, '0', true) FROM unnest(ARRAY['statement_timeout', 'transaction_timeout']) AS name
    WHERE current_setting(name, true) IS NOT NULL
"""
"""Lifts the timeouts for a transaction that cannot be split. `transaction_timeout` exists since PostgreSQL 17."""
WRITE_TIMEOUT_S, CHECK_TIMEOUT_S = 30.0, 15.0
READ_CHECKPOINT = "SELECT journal::bytea, seq, index, epochs::bytea, funds_at IS NULL FROM seriatim.place"
"""Reads text as bytes, whatever the client encoding."""
WIDEN_POSITIONS = "ALTER TABLE seriatim.positions ALTER lots TYPE numeric"
SKIPPED_FUNDS = (
    "an older sink has skipped this venue's funds: run this sink with --once on a recorder's LOG, or an archive, that "
    "has the state at seq {seq}, or use a new database"
)


class PostgresStore(Closeable):
    """A connection to the database.

    Raises StoreUnavailable, and ConfigError if the database rejects a statement, belongs to another journal, or was
    migrated by a later release.
    """

    events_max = 50_000
    pause_s = 0.0

    def __init__(self, address: str, journal: str) -> None:
        self._journal, self.may_lack_funds = journal, False
        with translated_errors():
            self._connection = connect(address)
        try:
            self.location = location_of(address, self._connection)
            with opening(self.location), translated_errors(), transaction(self._connection):
                self._connection.execute(NO_TIMEOUTS)
                self._migrate()
                self.checkpoint = self._load_checkpoint()
        except BaseException:
            self.close()
            raise

    def _migrate(self) -> None:
        self._connection.execute("SELECT pg_advisory_xact_lock(%s)", (ADVISORY_LOCK,))
        # `IF NOT EXISTS` would need the privilege to create, even if there is nothing to create.
        if not self._connection.execute("SELECT FROM pg_namespace WHERE nspname = 'seriatim'").rowcount:
            self._connection.execute("CREATE SCHEMA seriatim")
        self._connection.execute("CREATE TABLE IF NOT EXISTS seriatim.version (version int NOT NULL)")
        row = self._connection.execute("SELECT version FROM seriatim.version").fetchone()
        version = 0 if row is None else row[0]
        if version > len(MIGRATIONS):
            raise ConfigError("the database was migrated by a later release; use that release's `seriatim sink`")
        if version < len(MIGRATIONS):
            for migration in MIGRATIONS[version:]:
                self._connection.execute(migration)
            self._connection.execute("DELETE FROM seriatim.version")
            self._connection.execute("INSERT INTO seriatim.version VALUES (%s)", (len(MIGRATIONS),))

    def _load_checkpoint(self) -> Checkpoint:
        checkpoint = self._read_checkpoint(for_update=True)
        if checkpoint is None:
            self._connection.execute("INSERT INTO seriatim.place VALUES (%s, %s, %s, %s)", (self._journal, *START))
        return checkpoint or START

    def _read_checkpoint(self, *, for_update: bool) -> Checkpoint | None:
        """Read the checkpoint; with `for_update`, wait for a batch that a previous connection is still committing."""
        try:
            row = self._connection.execute(READ_CHECKPOINT + (" FOR UPDATE" if for_update else "")).fetchone()
        except (errors.UndefinedTable, errors.UndefinedColumn) as error:  # a pooler has switched to another server
            raise StoreUnavailable("the database has lost the table seriatim.place, or its migration") from error
        if row is None:
            return None
        journal, seq, event, epochs, is_unchecked = row
        self.may_lack_funds = is_unchecked and (seq, event) != START[:2]
        if journal.decode() != self._journal:
            raise ConfigError("the database belongs to another journal; use another database")
        return Checkpoint(seq, event, epochs.decode())

    def write(self, events: Events, checkpoint: Checkpoint) -> None:
        """Write a batch and the checkpoint after it, atomically.

        Raises BatchRefused after any transient failure, because a proxy or the kernel ends the connection of a
        batch that is too large. Raises Superseded if another sink has moved the checkpoint.
        """

        def change() -> None:
            write_events(self._connection, events)
            if (funds := write_funds(self._connection, events)) is not None and self.may_lack_funds:
                if not funds.has_beginning:
                    raise ConfigError(SKIPPED_FUNDS.format(seq=self.checkpoint.seq))
                self.may_lack_funds = False

        try:
            with time_limit(self._connection, WRITE_TIMEOUT_S):
                self._commit(change, checkpoint)
        except Superseded:
            raise
        except StoreUnavailable as error:
            raise BatchRefused(str(error)) from error

    def reset(self, baseline: Baseline) -> None:
        """Undo all events from the baseline's checkpoint on, and continue from its state, atomically."""

        def change() -> None:
            self._connection.execute(NO_TIMEOUTS)
            (load_baseline if self.checkpoint == START else undo_events)(self._connection, baseline)
            reset_funds(self._connection, baseline.funds or FundsState(), baseline.checkpoint)
            self.may_lack_funds = False

        self._commit(change, baseline.checkpoint)

    def load_funds(self, funds: FundsState) -> None:
        """Store the funds at the checkpoint, unless another sink has just done so."""

        def change() -> None:
            if self.may_lack_funds:
                self._connection.execute(NO_TIMEOUTS)
                reset_funds(self._connection, funds, self.checkpoint)
                self.may_lack_funds = False

        self._commit(change, self.checkpoint)

    def describe_transfers(self, seq: int) -> str:
        """Name the stored transfers from a seq on; empty if there are none."""
        with translated_errors(), transaction(self._connection):
            self._connection.execute(NO_TIMEOUTS)
            return describe_transfers(self._connection, seq)

    def _commit(self, change: Callable[[], None], checkpoint: Checkpoint) -> None:
        def attempt() -> None:
            with transaction(self._connection):
                self._check_checkpoint(self._read_checkpoint(for_update=True))
                change()
                self._advance_checkpoint(checkpoint)

        with translated_errors():
            try:
                attempt()
            except errors.NumericValueOutOfRange:
                self._widen_positions()
                attempt()
        self.checkpoint = checkpoint

    def _widen_positions(self) -> None:
        """Widen the column for a position beyond 2^63. Until then it is a `bigint`, which readers expect."""
        try:
            self._connection.execute(WIDEN_POSITIONS)
        except errors.FeatureNotSupported as error:
            raise ConfigError(
                f"a position exceeds a bigint: drop the views on its column, run `{WIDEN_POSITIONS}`, and create them "
                f"again ({error.diag.message_detail})"
            ) from error

    def _advance_checkpoint(self, checkpoint: Checkpoint) -> None:
        values = *checkpoint, None if self.may_lack_funds else list(checkpoint[:2])
        self._connection.execute("UPDATE seriatim.place SET seq = %s, index = %s, epochs = %s, funds_at = %s", values)

    def check(self) -> None:
        """Raise StoreUnavailable if the database is gone, unresponsive or read-only, or has lost commits."""
        with time_limit(self._connection, CHECK_TIMEOUT_S), translated_errors():
            self._check_checkpoint(self._read_checkpoint(for_update=False))
            if is_read_only(self._connection):
                raise StoreBusy("the database accepts no writes: it is read-only")

    def _check_checkpoint(self, stored: Checkpoint | None) -> None:
        if stored is not None and stored[:2] > self.checkpoint[:2]:
            raise Superseded("another sink is writing to this database")
        if stored != self.checkpoint:
            raise StoreUnavailable(
                f"the database is at seq {(stored or START).seq} instead of {self.checkpoint.seq}: it has lost "
                "commits, or another sink has written to it"
            )

    def interrupt(self) -> None:
        """Make a call that is blocked in another thread raise StoreUnavailable."""
        interrupt(self._connection)

    def close(self) -> None:
        """Close the connection."""
        self._connection.close()
