"""Changes the PostgreSQL sink's tables of assets, wallets, postings and transfers, in the caller's transaction."""

from collections.abc import Iterable, Sequence
from typing import Any

from seriatim.recorder.event_log import Events
from seriatim.sinks.funds import DecidedTransfer, FundsState, changes_of
from seriatim.sinks.postgres_connection import Connection
from seriatim.sinks.postgres_rows import copy_rows, time_of
from seriatim.sinks.proof import Proof
from seriatim.sinks.store import Checkpoint

POSTINGS = """postings (
    seq, time, trade_id, instrument, source, number, posting, kind, owner, account, asset, amount, balance
)"""
TRANSFERS = f"transfers (seq, time, session, {', '.join(DecidedTransfer._fields)})"
ADD_ASSETS = "INSERT INTO seriatim.assets SELECT * FROM unnest(%s::text[], %s::smallint[]) ON CONFLICT DO NOTHING"
ADD_TENANTS = """
    INSERT INTO seriatim.tenants SELECT * FROM unnest(%s::text[], %s::text[], %s::text[]) ON CONFLICT DO NOTHING
"""
FUND_INSTRUMENTS = """
    UPDATE seriatim.instruments SET base = funded.base, quote = funded.quote
    FROM unnest(%s::bigint[], %s::text[], %s::text[]) AS funded (id, base, quote) WHERE instruments.id = funded.id
"""
SET_WALLETS = """
    INSERT INTO seriatim.wallets
    SELECT * FROM unnest(%s::text[], %s::bigint[], %s::text[], %s::numeric[], %s::numeric[])
    ON CONFLICT (owner, account, asset) DO UPDATE SET total = excluded.total, held = excluded.held
"""
UNDO = (
    "DELETE FROM seriatim.postings WHERE seq >= %(seq)s",
    "DELETE FROM seriatim.transfers WHERE seq >= %(seq)s",
    "DELETE FROM seriatim.wallets",
    "DELETE FROM seriatim.assets",
    "UPDATE seriatim.instruments SET base = NULL, quote = NULL WHERE base IS NOT NULL",
)
ADD_OPENING_POSTINGS = """
    INSERT INTO seriatim.postings (seq, time, posting, kind, owner, account, asset, amount, balance)
    SELECT %s, %s, -row_number() OVER (), 'opening', owner, account, asset, total, total
    FROM seriatim.wallets WHERE total <> 0
"""
"""Their numbers are negative, because further postings of the same command may follow."""
TRANSFER_RANGES = """
    SELECT convert_to(source, 'UTF8'), min(number), max(number) FROM seriatim.transfers WHERE seq >= %s
    GROUP BY 1 ORDER BY 1
"""


def write_funds(connection: Connection, events: Events) -> FundsState | None:
    """Apply a batch, after its instruments. Return what it has changed, or None if it has no funds."""
    if not (changes := changes_of(events)):
        return None
    funds, posting_rows, transfer_rows = FundsState(), list[Sequence[Any]](), list[Sequence[Any]]()
    rows = events.rows[[row for row, _ in changes]][["seq", "time_ns", "session", "orig_cl_ord_id", "instrument"]]
    for (_, text), (seq, time_ns, session, trade_id, instrument) in zip(changes, rows.tolist(), strict=True):
        postings, transfer = funds.apply(text)
        if transfer is not None:
            transfer_rows.append(_transfer_row(seq, time_ns, session, transfer))
        if postings:
            cause = (None, None, transfer.source, transfer.number) if transfer else (trade_id, instrument, None, None)
            shared = seq, str(time_of(time_ns)), *cause
            posting_rows += [
                (*shared, number, kind, *wallet, _numeric(amount, decimals), _numeric(balance, decimals))
                for number, kind, wallet, decimals, amount, balance in postings
            ]
    _write_state(connection, funds)
    for table, added in ((POSTINGS, posting_rows), (TRANSFERS, transfer_rows)):
        if added:
            copy_rows(connection, table, added)
    return funds


def reset_funds(connection: Connection, funds: FundsState, checkpoint: Checkpoint) -> None:
    """Continue from the funds at a checkpoint. If no earlier posting explains them, add opening postings."""
    for statement in UNDO:
        connection.execute(statement.encode(), {"seq": checkpoint.seq})
    _write_state(connection, funds)
    if not connection.execute("SELECT FROM seriatim.postings LIMIT 1").rowcount:
        proof = Proof.decode(checkpoint.epochs)
        seq, _, time_ns = proof.last if proof.spans else (checkpoint.seq, 0, 0)
        connection.execute(ADD_OPENING_POSTINGS, (seq, time_of(time_ns)))
        pending = (_transfer_row(seq, time_ns, None, withdrawal) for withdrawal in funds.withdrawals.values())
        copy_rows(connection, TRANSFERS, pending)


def describe_transfers(connection: Connection, seq: int) -> str:
    """Name the stored transfers from a seq on; empty if there are none."""
    ranges = connection.execute(TRANSFER_RANGES, [seq])
    names = ", ".join(f"{source.decode()} {first} to {last}" for source, first, last in ranges)
    return names and f"{names} (SELECT * FROM seriatim.transfers WHERE seq >= {seq})"


def _write_state(connection: Connection, funds: FundsState) -> None:
    # Only labels can have other characters than ASCII, and the server does not convert this connection's text.
    is_utf8 = connection.info.parameter_status("server_encoding") == "UTF8"
    tenants = (
        (owner, user, label if is_utf8 else label.encode("ascii", "backslashreplace").decode())
        for owner, (user, label) in funds.tenants.items()
    )
    wallets = (
        (*wallet, _numeric(total, decimals), _numeric(held, decimals))
        for wallet, (decimals, total, held) in funds.wallets.items()
    )
    _execute_by_column(connection, ADD_ASSETS, funds.assets.items())
    _execute_by_column(connection, FUND_INSTRUMENTS, ((id_, *assets) for id_, assets in funds.instruments.items()))
    _execute_by_column(connection, ADD_TENANTS, tenants)
    _execute_by_column(connection, SET_WALLETS, wallets)


def _execute_by_column(connection: Connection, statement: str, rows: Iterable[Sequence[Any]]) -> None:
    if columns := list(map(list, zip(*rows, strict=True))):
        connection.execute(statement.encode(), columns)


def _transfer_row(seq: int, time_ns: int, session: int | None, transfer: DecidedTransfer) -> Sequence[Any]:
    return seq, time_of(time_ns), session, *(text or None for text in transfer)


def _numeric(units: int, decimals: int) -> str:
    return f"{units}e-{decimals}"
