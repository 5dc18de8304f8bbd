"""The tables of funds: against the balances, the reference engine, and a calculation from the trades."""

import csv
import json
import shutil
from collections import defaultdict
from decimal import Decimal, localcontext
from fractions import Fraction
from pathlib import Path

import pyarrow.parquet
import pytest

from seriatim import open_journal, schemas
from seriatim.dataset.journal import Journal
from seriatim.engine import (
    Asset,
    Deposit,
    FundedInstrument,
    SettleWithdrawal,
    Transfer,
    Withdraw,
    tenant_owner,
)
from seriatim.journal import JournalReader
from seriatim.tools.commands.journal.snapshot import write_snapshot
from tests.command_line import output_of
from tests.dataset.funded_venue import (
    DECIMALS,
    DEPOSITS,
    MARKETS,
    ROLES,
    SUMS,
    final_balances,
    open_markets,
    recomputed,
    summed_postings,
    totals_of,
    write_funded_venue,
)
from tests.dataset.imported import AAPL, import_file, needs_data
from tests.dataset.table_checks import assert_matches_the_reference, rows_of
from tests.dataset.written_venue import OPERATOR, WrittenVenue
from tests.recorder.recorder_help import remove_segments
from tests.tools.journal.dumps import dump, events_by_seq, lines_by_python


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return write_funded_venue(tmp_path_factory.mktemp("funded") / "journal")


def assert_same_trading(funded: Journal, plain: Journal, *ignored_endings: str) -> None:
    for table in "order_events", "trades", "quotes":
        a, b = getattr(funded, table), getattr(plain, table)
        columns = [name for name in a.schema.names if not name.endswith(("fee", "fee_asset", *ignored_endings))]
        assert a.select(*columns).to_arrow().equals(b.select(*columns).to_arrow()), table


def test_ample_funds_change_no_event_and_the_postings_sum_to_the_balances(folder: Path, tmp_path: Path):
    journal = open_journal(folder)
    plain = open_journal(write_funded_venue(tmp_path / "plain", [market.terms for market in MARKETS]))
    assert_same_trading(journal, plain)
    assert summed_postings(journal) == final_balances(journal) == recomputed(journal, MARKETS, DEPOSITS)
    kinds = {(row["symbol"], row["quantity"] < 0, "aggressor" in row) for row in rows_of(journal.trades)}
    assert len(kinds) == 9, "each market has continuous trades, auction trades and busts"
    assert not any(rows_of(plain.trades.select("buy_fee", "sell_fee", "fee_asset")))


@pytest.mark.system
def test_the_tables_match_the_reference_engine_and_the_dump_matches_the_python_events(folder: Path):
    assert_matches_the_reference(folder)
    assert dump(folder, "--events", "--json") == lines_by_python(folder, events_by_seq(folder, b""))


@pytest.mark.system
@needs_data
def test_the_aapl_hour_trades_as_without_funds_and_its_postings_sum_to_the_balances(tmp_path: Path):
    import_file(AAPL, tmp_path / "plain")
    plain = open_journal(tmp_path / "plain")
    market = FundedInstrument(plain.at().instruments[0], "AAPL", "USD", "-0.000021", "0.000037")
    wallets = [(user, asset) for user in ("book", "takers") for asset in ("AAPL", "USD")]
    deposits = [Deposit("bank", number, *wallet, 10**10) for number, wallet in enumerate(wallets, 1)]
    with (venue := WrittenVenue(tmp_path / "funded")).epoch(), JournalReader(tmp_path / "plain") as reader:
        for session, user in enumerate(("book", "takers"), 1):
            venue.log_on(session, user, user, ROLES)
        for command in (*(Asset(name, DECIMALS[name]) for name in ("AAPL", "USD")), market, *deposits):
            venue.send(1, command)
        for block in reader:
            for frame in block.frames():
                if (header := schemas.Command.wrap(bytes(frame.body))).session:
                    venue.send_bytes(header.session, bytes(frame.body)[header.encoded_length :])
            venue.end_block()
    funded = open_journal(venue.folder)
    assert_same_trading(funded, plain, "seq", "time", "user")
    totals = summed_postings(funded)
    assert totals == final_balances(funded) == recomputed(funded, [market], deposits)
    assert totals["venue fees", 0, "USD"] > 0
    print({name: len(getattr(funded, name).to_arrow()) for name in ("order_events", "trades", "postings")})
    print(*funded.at().balances(), sep="\n")


def test_each_debit_has_its_credit_its_cause_and_a_running_balance(folder: Path):
    journal = open_journal(folder, decimals=12)
    rows, totals = rows_of(journal.postings), defaultdict(Fraction)
    causes = {(row["seq"], row["trade_id"], row["symbol"]) for row in rows_of(journal.trades)}
    causes |= {(row["seq"], row["source"], row["number"]) for row in rows_of(journal.transfers)}
    columns = "seq", "trade_id", "symbol", "source", "number"
    assert {tuple(row[name] for name in columns if name in row) for row in rows} == causes
    assert len({(row["seq"], row["posting"]) for row in rows}) == len(rows)
    assert {row["kind"] for row in rows} == {"deposit", "trade", "fee", "bust", "fee_refund"}
    for debit, credit in zip(rows[::2], rows[1::2], strict=True):
        assert debit["amount"].copy_negate() == credit["amount"] > 0
    for row in rows:
        totals[wallet := (row["owner"], row["account"], row["asset"])] += Fraction(row["amount"])
        assert totals[wallet] == row["balance"]


def test_a_range_and_a_truncated_journal_begin_with_opening_balances(folder: Path, tmp_path: Path):
    journal = open_journal(folder)
    whole, half = rows_of(journal.postings), journal.last_seq // 2
    truncated = Path(shutil.copytree(folder, tmp_path / "truncated"))
    write_snapshot(truncated, at_seq=half)
    remove_segments(truncated, 1)
    ranges = (15, 20), (half, half), (half + 1, None), (half + 2, half + 1), (journal.last_seq + 1, None)
    for part in open_journal(truncated), *(journal.between(*each) for each in ranges):
        assert summed_postings(part) == final_balances(journal.between(until=part.last_seq))
        rows = rows_of(part.postings)
        opening = [row for row in rows if row["kind"] == "opening"]
        assert {row["seq"] for row in opening} == {part.first_seq - 1}
        assert rows[len(opening) :] == [row for row in whole if part.first_seq <= row["seq"] <= part.last_seq]


def test_every_used_number_has_one_row_and_a_tenant_has_its_label_before_its_logon(tmp_path: Path):
    tenant = tenant_owner("http bot", "web")
    with (venue := WrittenVenue(tmp_path / "journal")).epoch():
        open_markets(venue)
        for command in (
            *[Deposit("bank", 1, tenant, "BTC", 10)] * 2,
            Deposit("bank", 9, tenant, "BTC", 10),
            Withdraw("bank", 2, tenant, "BTC", 11),
            Withdraw("bank", 3, tenant, "BTC", 3),
            SettleWithdrawal("bank", 4, 3, paid=True),
            SettleWithdrawal("bank", 5, 3, paid=False),
            Transfer("bank", 6, tenant, "operator", "BTC", 2, to_account=7),
            Deposit("bank", 7, "", "JPY", "-0.5"),
            Deposit("bank", 8, "", "GOLD", "1e100"),
            Withdraw("bank", 9, tenant, "BTC", 1),
        ):
            venue.send(OPERATOR, command)
        venue.log_on(4, "web", tenant="http bot")
    journal = open_journal(venue.folder)
    columns = "number", "kind", "withdrawal", "tenant", "to_owner", "to_account", "asset", "amount", "reject_reason"
    assert [tuple(row.values()) for row in rows_of(journal.transfers.select(*columns))] == [
        (1, "deposit", "http bot", "BTC", 10),
        (2, "withdraw", "http bot", "BTC", 11, "insufficient_funds"),
        (3, "withdraw", "http bot", "BTC", 3),
        (4, "withdrawal_paid", 3, "http bot", "BTC", 3),
        (5, "withdrawal_cancelled", 3, "unknown_withdrawal"),
        (6, "transfer", "http bot", "user operator", 7, "BTC", 2),
        (7, "deposit", "JPY", Decimal("-0.5"), "invalid_amount"),
        (8, "deposit", "GOLD", "unknown_asset"),
        (9, "withdraw", "http bot", "BTC", 1),
    ]
    own = [(row["kind"], row["number"], row["amount"]) for row in rows_of(journal.postings) if "tenant" in row]
    assert own == [("deposit", 1, 10), ("withdrawal", 4, -3), ("transfer", 6, -2)]
    assert summed_postings(journal) == final_balances(journal)
    assert journal.at().balances()[0] == (tenant, "http bot", 0, "BTC", 5, 1, 4)
    assert journal.at().funds().withdrawals == (Withdraw("bank", 9, tenant, "BTC", 1),)
    assert journal.at(1).balances() == []


@pytest.mark.system
def test_amounts_are_exact_in_every_output(folder: Path, tmp_path: Path):
    expected, sql = final_balances(open_journal(folder)), ("journal", "sql", folder, SUMS)
    assert totals_of(map(json.loads, output_of(*sql, "--json").splitlines())) == expected
    assert totals_of(csv.DictReader(output_of(*sql, "--csv").splitlines())) == expected
    assert {Fraction(line.split()[-1]) for line in output_of(*sql).splitlines()[2:]} == set(expected.values())
    output_of(*sql, "--parquet", tmp_path / "sums.parquet")
    assert totals_of(pyarrow.parquet.read_table(tmp_path / "sums.parquet").to_pylist()) == expected


@pytest.mark.system
def test_pandas_and_polars_sum_exactly(folder: Path):
    pd, pl = pytest.importorskip("pandas"), pytest.importorskip("polars")
    journal, wallet = open_journal(folder), ["owner", "account", "asset"]
    sums = pl.DataFrame(journal.postings).group_by(wallet).agg(total=pl.sum("amount"))
    assert totals_of(sums.to_dicts()) == final_balances(journal)
    with localcontext(prec=38):
        sums = pd.DataFrame.from_arrow(journal.postings).groupby(wallet).agg(total=("amount", "sum"))
    assert totals_of(sums.reset_index().to_dict("records")) == final_balances(journal)
