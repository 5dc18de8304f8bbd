"""Random histories of a funded venue, and the comparison of a PostgreSQL store with the engine."""

import random
import shutil
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from copy import copy, deepcopy
from dataclasses import replace
from decimal import Decimal
from pathlib import Path
from typing import Any, Self

import psycopg

from seriatim import engine, schemas
from seriatim.engine import Asset, FundedInstrument, Instrument, NewOrder, Side, TradingPhase, tenant_owner
from seriatim.engine.funds import read_funds
from seriatim.journal import JournalReader
from seriatim.schemas import Roles
from seriatim.sequencer.recovery.replay import replay
from seriatim.sequencer.replica import Replica
from tests.dataset.written_venue import OPERATOR, WrittenVenue
from tests.recorder.recorder_help import record_once
from tests.sinks.store_readers import PostgresReader

LABEL, ODD_ASSET = "注文 'a\\N", '"{\\N,'
"""Valid names that need escaping in arrays and in COPY."""
USERS = {OPERATOR: "", 2: "NULL", 3: "operator"}
TENANT = 4
OWNERS = *USERS.values(), tenant_owner(LABEL, "gateway")
ASSETS = Asset("BTC", 8), Asset("DAI", 18), Asset(ODD_ASSET, 0)
SOURCES = "bank", "o'\\%s"
RATES = Decimal("-0.0001"), Decimal("0.001237"), Decimal("0.01")
MARKETS = (
    FundedInstrument(Instrument(1, "BTC/DAI", Decimal("0.37"), Decimal("0.001")), "BTC", "DAI", *RATES),
    FundedInstrument(Instrument(2, "ODD/BTC", Decimal("0.01"), Decimal(1)), ODD_ASSET, "BTC", *RATES),
)
UNFUNDED = Instrument(3, "OAK", Decimal(1), Decimal(1))
UNBALANCED = """
    SELECT owner, account, asset FROM seriatim.balances
    FULL JOIN (SELECT owner, account, asset, sum(amount) FROM seriatim.postings GROUP BY 1, 2, 3) AS sums
    USING (owner, account, asset) WHERE total IS DISTINCT FROM coalesce(sum, 0)
    UNION ALL SELECT kind, seq, asset FROM seriatim.postings GROUP BY 1, 2, 3, trade_id HAVING sum(amount) <> 0
    UNION ALL SELECT owner, seq, asset FROM (
        SELECT *, sum(amount) OVER (PARTITION BY owner, account, asset ORDER BY seq, posting) FROM seriatim.postings
    ) AS running WHERE sum <> balance
"""


class FundedVenue(WrittenVenue):
    """A journal in `folder`, whose first day has no funds."""

    def __init__(self, folder: Path, seed: int = 0) -> None:
        super().__init__(folder / "journal")
        self._rng, self.transfers = random.Random(seed), Counter[str]()
        self._instruments = [1, 2, 3]
        with self.day():
            for instrument in (UNFUNDED, MARKETS[0].terms):
                self.send(OPERATOR, instrument)
            for side in (Side.BUY, Side.SELL):
                self.send(OPERATOR, NewOrder(self.seq, 1, side, 1, 100))

    @contextmanager
    def day(self) -> Iterator[None]:
        with self.epoch():
            for session, user in USERS.items():
                self.log_on(session, user, roles=Roles.TRADE | Roles.ADMINISTER | Roles.TREASURY)
            self._logons[TENANT] += 1
            logon = {"session_epoch": self._logons[TENANT], "instance": 1, "roles": Roles.TRADE}
            self.send_bytes(0, schemas.OpenSession(session=TENANT, user="gateway", tenant=LABEL, **logon).encode())
            yield

    def send_bytes(self, session: int, body: bytes) -> None:
        """Give the name `invalid` characters that Python's commands refuse."""
        super().send_bytes(session, body.replace(b"invalid", b"in\tva\nd"))

    def transfer(self, kind: Any, *fields: Any, source: str = "bank") -> None:
        self.transfers[source] += 1
        self.send(OPERATOR, kind(source, self.transfers[source], *fields))

    def fund(self) -> Self:
        with self.day():
            self.transfer(engine.Deposit, "", "BTC", 1)  # refused: there is no asset yet
            for command in (*ASSETS, *MARKETS):
                self.send(OPERATOR, command)
            for owner in OWNERS:
                for asset, amount in zip(ASSETS, (1_000, "123456789012.000000000000000001", 1_000), strict=True):
                    self.transfer(engine.Deposit, owner, asset.name, amount)
            self.transfer(engine.Withdraw, OWNERS[-1], "BTC", "0.00000001", source="never-settled")
        return self

    def trade(self, steps: int) -> Self:
        """Write a day of random commands, with an auction, a new asset and an amendment."""
        with self.day():
            for phase in (TradingPhase.PRE_OPEN, TradingPhase.CONTINUOUS):
                self.send(OPERATOR, engine.SetPhase(phase))
                for _ in range(steps // 2):
                    (self._random_transfer if self._rng.random() < 0.2 else self._random_command)()
                    if self._rng.random() < 0.1:
                        self.end_block()
            successor = replace(MARKETS[1].terms, id=self.seq)
            self.send(OPERATOR, engine.AmendInstrument(self._instruments[1], successor))
            self.send(OPERATOR, Asset(f"A{self.seq}", 2))
            self._instruments[1] = successor.id
        return self

    def _random_command(self) -> None:
        rng = self._rng
        session, price, lots = rng.randint(1, TENANT), rng.randint(98, 102), rng.randint(1, 30)
        earlier, side = max(self.seq - rng.randint(1, 20), 1), rng.choice((Side.BUY, Side.SELL))
        order = NewOrder(self.seq, rng.choice(self._instruments), side, lots, price, account=int(rng.random() < 0.2))
        others = (
            engine.CancelOrder(earlier),
            engine.ReplaceOrder(self.seq, earlier, price, lots),
            engine.BustTrade(rng.randint(1, self.seq // 5)),
            engine.SetFees(Decimal(rng.randint(-9, 9)) / 1_000, Decimal("0.002"), owner=rng.choice(OWNERS)),
        )
        self.send(session, order if rng.random() < 0.7 else rng.choice(others))

    def _random_transfer(self) -> None:
        rng = self._rng
        source, owner, payee = rng.choice(SOURCES), rng.choice(OWNERS), rng.choice((*OWNERS, "venue fees", "invalid"))
        terms = rng.choice(("BTC", "DAI", ODD_ASSET, "invalid")), rng.choice((1, 7, "0.5", 10**6))
        choices = (
            (engine.Deposit, owner, *terms, rng.randint(0, 1)),
            (engine.Withdraw, owner, *terms),
            (engine.SettleWithdrawal, max(self.transfers[source] - rng.randint(0, 2), 1), rng.random() < 0.5),
            (engine.Transfer, owner, payee, *terms, 0, rng.randint(0, 1)),
        )
        kind, *fields = rng.choice(choices)
        self.transfer(kind, *fields, source=source)
        if rng.random() < 0.2:  # a retry, or a gap
            self.send(OPERATOR, kind(source, self.transfers[source] + rng.choice((0, 2)), *fields))

    def branch(self, folder: Path) -> Self:
        """Return a copy whose history diverges from here on."""
        other = copy(self)
        del other._writer
        other = deepcopy(other)
        other.folder = shutil.copytree(self.folder, folder / "journal", ignore=shutil.ignore_patterns("*.claim"))
        other._rng.seed(self.seq)
        other.time_ns += 10**12
        return other

    def record(self, name: str = "log") -> Path:
        record_once(self.folder, log := self.folder.with_name(name))
        return log

    def funds(self) -> engine.Funds:
        with Replica() as replica, JournalReader(self.folder) as reader:
            replay((block.data for block in reader), replica)
            return read_funds(replica.write_funds())


def query(store: PostgresReader, text: str) -> list[tuple[Any, ...]]:
    with psycopg.connect(store.address, client_encoding="UTF8", options="-c search_path=seriatim") as connection:
        return connection.execute(text.encode()).fetchall()


def assert_has_funds(store: PostgresReader, funds: engine.Funds) -> None:
    """Check the store's state against the engine's, and its postings against its balances."""

    def wallet(of: engine.Balance | engine.Withdraw) -> tuple[str, int, str]:
        return {"": "operator", "operator": "user operator"}.get(of.owner, of.owner), of.account, of.asset

    expected = {
        "owner, account, asset, total, held, available FROM balances": [
            (*wallet(each), each.total, each.held, each.available) for each in funds.balances
        ],
        "source, number, owner, account, asset, amount FROM pending_withdrawals": [
            (each.source, each.number, *wallet(each), each.amount) for each in funds.withdrawals
        ],
        "* FROM assets": [(each.name, each.decimals) for each in funds.assets],
        "id, base, quote FROM instruments WHERE base IS NOT NULL": [
            (each.terms.id, each.base, each.quote) for each in funds.instruments
        ],
    }
    for text, rows in expected.items():
        stored = query(store, f"SELECT {text}")
        assert sorted(stored) == sorted(rows), (text, {*stored} ^ {*rows})
    assert query(store, UNBALANCED) == []
