"""Writes golden journals: `python -m tests.golden.make NAME…`, in the environment of `make setup`.

Write a journal once for the features of a release, and never regenerate it: its results must not change. Each is
written by real nodes and archived without their temporary files, next to a text file with the expected results. Their
key is `KEY`.

- `fsync`: logic version 1, then 2. Three sessions, one resumed; every kind of order and command, including rejects; a
  skipped poison command; a killed node.
- `relaxed`: the same orders, a kill and a restart.
- `day`: version 3, see `day.py`; with a snapshot of a full book.
- `halts`: version 3, then 4, see `halts.py`; with a snapshot of halted instruments.
- `owned`: version 4, then 5, see `owned.py`; with a snapshot of assignments to users.
- `numbered`: version 5, then 6, see `numbered.py`; with a snapshot.
- `packed`: version 6; journal format 1, then 2, with packed blocks and a kill.
- `tight`: the same with format 3.
- `wal`: version 7; journal format 4, as a killed node leaves it: with blocks only in its write-ahead log.
- `addressed`: version 6, then 7, see `addressed.py`; with a snapshot of tenants and statuses.
- `settings`: version 8, a backup of a cluster whose users have changed; with a snapshot and its settings directory.
- `messages`: version 7, then 8. Messages, with keys, replies, a probe and rejects, among orders; reported trades,
  with a snapshot.
- `funds`: version 8, see `funds.py`; with a snapshot of balances and transfers.
- `customers`: version 8, then 9, see `customers.py`; with a snapshot of customers, credentials and account names.
- `keys`: version 8, then 9, see `keys.py`; with a snapshot of both kinds of idempotency keys, of expired sessions,
  of a service and of rights per topic.
"""

import io
import lzma
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

import numpy as np

from seriatim.client import Client
from seriatim.cluster.settings.store import SettingsStore
from seriatim.config import ClientConfig
from seriatim.engine import (
    COMMAND,
    BustTrade,
    CancelOrder,
    ClearSchedule,
    CommandKind,
    MassCancel,
    ReduceOrder,
    ReplaceOrder,
    ReportExecution,
    ReportTrade,
    SetUserStatus,
    TradeKind,
    UserAction,
)
from seriatim.schemas import (
    Decimal,
    DefineInstrument,
    Logoff,
    NewOrder,
    OptionalSide,
    OrdType,
    Publish,
    Side,
    TimeInForce,
)
from seriatim.tools.commands.journal.snapshot import write_snapshot
from seriatim.tools.commands.journal.state import journal_state
from seriatim.venue.supervisor.node import SupervisedNode
from tests.cluster.cluster_help import new_cluster
from tests.cluster.cluster_help import trade as trade_at_cluster
from tests.command_line import output_of
from tests.golden import addressed, customers, day, funds, halts, keys, numbered, owned
from tests.waiting import TIMEOUT_S

HERE = Path(__file__).parent
KEY = b"golden"
POISON_ID = 999_999_999
FAULT_ENVIRONMENT = {"SERIATIM_PLANT_PANIC": str(POISON_ID)}
RESULT_FIELDS = (
    "seq",
    "epoch",
    "logic_version",
    "sessions",
    "live_orders",
    "last_order_id",
    "outcome_hash",
    "state_hash",
)
MID_TICKS = 10_000


def config(venue: SupervisedNode) -> ClientConfig:
    return venue.client_config(key=KEY, timeout_s=TIMEOUT_S)


def instrument(number: int, symbol: str) -> DefineInstrument:
    cent, one = Decimal(mantissa=1, exponent=-2), Decimal(mantissa=1, exponent=0)
    return DefineInstrument(instrument=number, symbol=symbol, tick_size=cent, lot_size=one)


def new_order(cl_ord_id: int, **fields: object) -> NewOrder:
    terms = {
        "instrument": 1,
        "account": 7,
        "side": Side.BUY,
        "price": MID_TICKS,
        "order_qty": 10,
        "ord_type": OrdType.LIMIT,
        "time_in_force": TimeInForce.GOOD_TILL_CANCEL,
    }
    return NewOrder(cl_ord_id=cl_ord_id, **{**terms, **fields})


def flow(seed: int, count: int, first_id: int) -> np.ndarray:
    """Generate orders around a mid price in two books, and changes to them. Some changes target unknown orders."""
    rng = np.random.default_rng(seed)
    rows = np.zeros(count, COMMAND)
    kinds = [CommandKind.NEW_ORDER, CommandKind.CANCEL_ORDER, CommandKind.REDUCE_ORDER, CommandKind.REPLACE_ORDER]
    rows["kind"] = rng.choice(kinds, count, p=[0.7, 0.1, 0.1, 0.1])
    rows["cl_ord_id"] = np.arange(first_id, first_id + count)
    rows["orig_cl_ord_id"] = np.maximum(rows["cl_ord_id"] - rng.integers(1, 40, count), 1)
    rows["instrument"] = rng.integers(1, 2, count, endpoint=True)
    rows["account"] = rng.integers(0, 3, count)
    rows["side"] = rng.integers(Side.BUY, Side.SELL, count, endpoint=True)
    offset_ticks = rng.integers(-4, 15, count)
    rows["price"] = MID_TICKS + np.where(rows["side"] == Side.BUY, -offset_ticks, offset_ticks)
    rows["quantity"] = rng.integers(1, 100, count, endpoint=True)
    rows["ord_type"] = OrdType.LIMIT
    times_in_force = [TimeInForce.GOOD_TILL_CANCEL, TimeInForce.IMMEDIATE_OR_CANCEL, TimeInForce.FILL_OR_KILL]
    rows["time_in_force"] = rng.choice(times_in_force, count, p=[0.8, 0.1, 0.1])
    market = (rows["kind"] == CommandKind.NEW_ORDER) & (rng.random(count) < 0.05)
    rows["ord_type"][market] = OrdType.MARKET
    rows["price"][market] = np.iinfo(np.int64).min
    return rows


def trade(client: Client, seed: int, count: int = 600) -> None:
    """Send a flow in batches and wait for all responses."""
    rows = flow(seed, count, first_id=seed * 10_000)
    for start in range(0, count, 50):
        client.send(rows[start : start + 50])
        client.poll()
    client.wait_all()


def edge_cases(client: Client, first_id: int) -> None:
    """Send edge cases: malformed bytes, invalid orders, client order id 0, and mass cancels."""
    for body in (b"", b"\x0a\x00", bytes(40), bytes(new_order(1))[:20], bytes(new_order(1)) + b"padding"):
        client.call(body)
    for fields in ({"price": -1}, {"order_qty": 0}, {"instrument": 77}, {"price": 2**62}):
        client.call(new_order(first_id, **fields))
    client.call(instrument(1, "OAK"))
    client.call(instrument(1, "ELM"))
    client.call(new_order(0, price=1))
    client.call(new_order(first_id + 1, price=2))
    client.call(new_order(first_id + 1, price=2))
    client.call(ReplaceOrder(0, first_id + 1, 3, 20))
    client.call(ReduceOrder(first_id + 1, 3))
    client.call(CancelOrder(first_id + 1))
    client.call(MassCancel(2, OptionalSide.BUY))
    client.call(MassCancel(None, OptionalSide.BOTH))
    client.call(new_order(first_id + 2, price=4))


def write_fsync(venue: SupervisedNode) -> None:
    with Client(config(venue)) as first, Client(config(venue)) as second:
        for number, symbol in ((1, "OAK"), (2, "ELM")):
            first.call(instrument(number, symbol))
        trade(first, 1)
        trade(second, 2)
        edge_cases(second, 900)
        session = first.session
    venue.stop()
    restart(venue, logic_version=2)
    with Client(config(venue), session=session) as first, Client(config(venue)) as third:
        edge_cases(first, 1_900)
        trade(first, 3)
        trade(third, 4)
        venue.kill()
        venue.start()
        trade(third, 5)
        third.submit(new_order(POISON_ID))
        assert venue.process is not None
        assert venue.process.wait(TIMEOUT_S) == 1, "the injected fault did not fire"
        skip(venue.journal, int(venue.last_log_line().split("journal skip ")[1].split()[0]))
        venue.start()
        third.wait_all()
        trade(third, 6)
        third.submit(Logoff())
    venue.stop()


def write_relaxed(venue: SupervisedNode) -> None:
    with Client(config(venue)) as first, Client(config(venue)) as second:
        for number, symbol in ((1, "OAK"), (2, "ELM")):
            first.call(instrument(number, symbol))
        trade(first, 11)
        trade(second, 12)
        edge_cases(first, 900)
    venue.kill()
    venue.start()
    with Client(config(venue)) as third:
        trade(third, 13)
    venue.stop()


def write_day(venue: SupervisedNode) -> int:
    """Return the seq of the snapshot to keep."""
    with Client(config(venue)) as operator, Client(config(venue)) as first, Client(config(venue)) as second:
        clients = {7: first, 8: second, 9: operator}
        for number, symbol in ((1, "OAK"), (2, "ELM")):
            operator.call(instrument(number, symbol))
        day.trading_day(operator, first, second)
        snapshot_seq = day.fill_books(operator, first, second)
        day.random_steps(clients, seed=3, count=300, admin_ratio=8)
        venue.kill()
        venue.start()
        day.random_steps(clients, seed=4, count=300, admin_ratio=3)
    venue.stop()
    return snapshot_seq


def write_halts(venue: SupervisedNode) -> int:
    """Return the seq of the snapshot to keep."""
    with Client(config(venue)) as operator, Client(config(venue)) as first:
        for number, symbol in ((1, "OAK"), (2, "ELM")):
            operator.call(instrument(number, symbol))
        halts.under_version_3(operator, first)
        sessions = operator.session, first.session
    venue.stop()
    restart(venue, logic_version=4)
    with (
        Client(config(venue), session=sessions[0]) as operator,
        Client(config(venue), session=sessions[1]) as first,
        Client(config(venue)) as second,
    ):
        snapshot_seq = halts.under_version_4(operator, first, second)
        venue.kill()
        venue.start()
        halts.after_a_restart({7: first, 8: second, 9: operator}, seed=5)
    venue.stop()
    return snapshot_seq


def write_owned(venue: SupervisedNode) -> int:
    """Return the seq of the snapshot to keep."""
    venue.stop()
    venue.command += ["--users", str(owned.write_users(venue.journal.parent, {}))]
    venue.start()
    users = [venue.client_config(user=user, key=key, timeout_s=TIMEOUT_S) for user, key in owned.USERS.items()]
    with Client(config(venue)) as operator, Client(users[0]) as desk, Client(users[1]) as other:
        for number, symbol in ((1, "OAK"), (2, "ELM")):
            operator.call(instrument(number, symbol))
        owned.under_version_4(operator, desk, other)
        sessions = operator.session, desk.session, other.session
    venue.stop()
    owned.write_users(venue.journal.parent, {"desk": 'accounts = ["8-9"]\nself-trade-groups = [3]'})
    restart(venue, logic_version=5)
    with (
        Client(config(venue), session=sessions[0]) as operator,
        Client(users[0], session=sessions[1]) as desk,
        Client(users[1], session=sessions[2]) as other,
    ):
        snapshot_seq = owned.under_version_5(operator, desk, other)
        owned.schedule(operator)
        venue.stop()
        time.sleep(6)
        venue.start()
        for number in (1, 2):
            operator.call(ClearSchedule(number))
        day.random_steps({7: desk, 8: other, 9: operator}, seed=6, count=400, admin_ratio=8)
    venue.stop()
    return snapshot_seq


def write_numbered(venue: SupervisedNode) -> int:
    """Return the seq of the snapshot to keep."""
    with Client(config(venue)) as operator, Client(config(venue)) as first:
        for number, symbol in ((1, "OAK"), (2, "ELM")):
            operator.call(instrument(number, symbol))
        with Client(config(venue)) as second:
            numbered.trades(first, second, 1)
        sessions = operator.session, first.session, second.session
    venue.stop()
    restart(venue, logic_version=6)
    operator, first, second = (Client(config(venue), session=session) for session in sessions)
    with operator, first, second:
        numbered.trades(first, second, 11)
        numbered.through_a_gateway(first)
        for _ in range(2):
            with Client(config(venue), name="Zürich", on_behalf_of="desk") as named:
                named.call(new_order(80))
        numbered.busts(operator, first, second)
        snapshot_seq = numbered.grace_periods(first, second)
        numbered.cancel_on_disconnect(second)
        venue.kill()
        venue.start()
        day.random_steps({7: first, 8: second, 9: operator}, seed=7, count=300, admin_ratio=8)
    venue.stop()
    return snapshot_seq


def write_packed(venue: SupervisedNode) -> None:
    with Client(config(venue)) as first:
        for number, symbol in ((1, "OAK"), (2, "ELM")):
            first.call(instrument(number, symbol))
        trade(first, 21, count=200)
    venue.stop()
    restart_with_newest_logic(venue)
    with Client(config(venue)) as second:
        trade(second, 22)
        edge_cases(second, 900)
        venue.kill()
        venue.start()
        trade(second, 23)
        for number in range(1, 60):  # commands that span several fragments
            second.submit(bytes(new_order(number)) + b"padding" * (number % 5 * 20))
        second.wait_all()
    venue.stop()


def write_wal(venue: SupervisedNode) -> None:
    venue.stop()
    restart_with_newest_logic(venue)
    with Client(config(venue)) as client:
        for number, symbol in ((1, "OAK"), (2, "ELM")):
            client.call(instrument(number, symbol))
        trade(client, 24, count=200)
        venue.stop()
        venue.start()
        trade(client, 25, count=200)
        venue.kill()  # before the disconnect, whose block could be on disk and not published yet


def write_addressed(venue: SupervisedNode) -> int:
    """Return the seq of the snapshot to keep."""
    venue.stop()
    users = owned.write_users(venue.journal.parent, {})
    venue.command += ["--users", str(users), "--session-expiry", "2"]
    venue.start()
    operator = Client(config(venue), name="operator")
    ann, bob = (
        Client(config(venue), name=name, tenant=name, client_tag=name.encode() * 4) for name in ("anna", "bert")
    )
    with operator, ann, bob:
        addressed.under_version_6(operator, ann, bob)
    venue.stop()
    restart(venue, logic_version=7)
    desk = Client(venue.client_config(user="desk", key=owned.USERS["desk"], timeout_s=TIMEOUT_S), name="desk")
    with operator, ann, bob:
        addressed.tenants(ann, bob)
        addressed.symbols(operator)
        addressed.life_cycle(operator, bob)
        with ExitStack() as stack:
            addressed.detach_sessions(operator, [stack.enter_context(Client(config(venue))) for _ in range(4)])
        users.write_text(users.read_text().partition("[other]")[0])
        venue.kill()
        venue.start()
        time.sleep(5)
        with desk:
            addressed.addressing(desk, bob)
            snapshot_seq = addressed.statuses(operator, desk, ann, bob)
            operator.call(SetUserStatus(UserAction.ENABLE, session=ann.session))
        day.random_steps({7: ann, 8: bob, 9: operator}, seed=8, count=400, admin_ratio=8)
    venue.stop()
    return snapshot_seq


def write_settings(venue: SupervisedNode) -> int:
    """Replace the node's journal by a cluster's. Return the seq of the snapshot to keep."""
    venue.stop()
    shutil.rmtree(venue.journal)
    cluster = new_cluster(venue.journal.parent)
    cluster.key_file.write_bytes(KEY)
    cluster.key, key_file = KEY, venue.journal.with_name("user.key")
    with cluster:
        for name in ("leaver", "desk"):
            key_file.write_text(name * 4)
            output_of("admin", "user", "add", name, key_file, "--cluster", cluster.file)
        snapshot_seq = trade_at_cluster(cluster, 1, 500)
        output_of("admin", "user", "remove", "leaver", "--cluster", cluster.file)
        journal = cluster.leader().journal
        cluster.stop()
    output_of("journal", "backup", journal, venue.journal)
    pack(SettingsStore(journal).folder, HERE / "settings-store.txz")
    return snapshot_seq


def write_messages(venue: SupervisedNode) -> int:
    """Return the seq of the snapshot to keep."""

    def message(topic: str, payload: bytes = b"", reply_to: int = 0, recipient: int = 0) -> Publish:
        return Publish(reply_to=reply_to, recipient=recipient, topic=topic, payload=payload)

    with Client(config(venue)) as client:
        client.call(message("too early"))
        client.call(ReportTrade(1, 100, 5))
    venue.stop()
    restart_with_newest_logic(venue)
    with Client(config(venue)) as client, Client(config(venue), name="service:echo") as service:
        client.call(instrument(1, "OAK"))
        client.call(new_order(900))
        client.call(ReportExecution(900, 1))
        for kind in TradeKind:
            client.call(ReportTrade(1, 100, 5, kind, OptionalSide(kind % 3), price_offset=25 * kind - 75))
        snapshot_seq = int(client.call(BustTrade(2))[0]["seq"])
        for payload in (b"first", b"first", b"other"):
            client.call(message("keyed", payload), key="once")
        trade(client, seed=1)
        seq = int(client.call(message("Zürich", bytes(range(256))))[0]["seq"])
        service.call(message(""))
        service.call(message("Zürich", b"reply", seq, client.session), next_in=2)
        service.call(new_order(1), next_in=3)
        for fields in [
            ("t" * 64, bytes(16_000)),
            ("t" * 65,),
            ("t", bytes(16_001)),
            ("\n",),
            ("", b"x"),
            ("t", b"", 1),
        ]:
            client.call(message(*fields))
    venue.stop()
    return snapshot_seq


def write_funds(venue: SupervisedNode) -> int:
    """Return the seq of the snapshot to keep."""
    venue.stop()
    restart_with_newest_logic(venue)
    with Client(config(venue)) as operator:
        with Client(config(venue), name="anna") as ann:
            funds.open_markets(operator, ann)
        ann, bob = (Client(config(venue), name=name, tenant=name) for name in ("anna", "bert"))
        with ann, bob:
            snapshot_seq = funds.trade(operator, ann, bob)
            venue.kill()
            venue.start()
            funds.after_a_restart(operator)
            trade(bob, seed=26, count=100)
            day.random_steps({7: ann, 8: bob, 9: operator}, seed=9, count=300, admin_ratio=30)
    venue.stop()
    return snapshot_seq


def write_customers(venue: SupervisedNode) -> int:
    """Return the seq of the snapshot to keep."""
    with Client(config(venue)) as operator, Client(config(venue), name="anna", tenant="anna") as ann:
        customers.under_version_8(operator, ann)
    venue.stop()
    venue.command += ["--users", str(owned.write_users(venue.journal.parent, {}))]
    restart_with_newest_logic(venue)
    with Client(config(venue)) as operator:
        customers.open_customers(operator)
        with Client(config(venue), name="http", on_behalf_of="cy") as cy:
            snapshot_seq = customers.trade(operator, cy)
            venue.kill()
            venue.start()
            customers.after_a_restart(operator)
            trade(cy, seed=27, count=100)
    venue.stop()
    return snapshot_seq


def write_keys(venue: SupervisedNode) -> int:
    """Return the seq of the snapshot to keep."""
    venue.stop()
    venue.command += ["--session-expiry", "1"]
    venue.start()
    with Client(config(venue), name="operator") as operator:
        keys.define_instrument(operator)
        keys.use_keys(operator, 1, 10)
        keys.let_sessions_expire(config(venue))
    venue.stop()
    venue.command += ["--idempotency-keys", "1000", "--idempotency-key-life", "3600"]
    venue.command += ["--users", str(keys.write_users(venue.journal.parent))]
    restart_with_newest_logic(venue)
    with Client(config(venue), name="operator") as operator:
        keys.use_keys(operator, 11, 200)
        keys.let_sessions_expire(config(venue))
        keys.record_service(config(venue))
        snapshot_seq = operator.publish("news", bytes(8_000))  # a packed block, however the keys were batched
        keys.limit_messages(operator)
        keys.let_sessions_expire(config(venue))
    venue.stop()
    return snapshot_seq


WRITERS = {
    "fsync": (write_fsync, "fsync", 1),
    "relaxed": (write_relaxed, "relaxed", 2),
    "day": (write_day, "fsync", 3),
    "halts": (write_halts, "fsync", 3),
    "owned": (write_owned, "fsync", 4),
    "numbered": (write_numbered, "fsync", 5),
    "packed": (write_packed, "fsync", 6),
    "tight": (write_packed, "fsync", 6),
    "wal": (write_wal, "fsync", 7),
    "schema7": (write_wal, "fsync", 7),
    "addressed": (write_addressed, "fsync", 6),
    "settings": (write_settings, "fsync", 8),
    "messages": (write_messages, "fsync", 7),
    "funds": (write_funds, "fsync", 8),
    "customers": (write_customers, "fsync", 8),
    "keys": (write_keys, "fsync", 8),
}
"""By name: the function that writes the journal, its durability, and its initial logic version."""


def restart(venue: SupervisedNode, logic_version: int) -> None:
    """Restart the node under another logic version."""
    index = venue.command.index("--logic-version") + 1
    venue.command[index] = str(logic_version)
    venue.start()


def restart_with_newest_logic(venue: SupervisedNode) -> None:
    """Restart the node without a logic version, so that it also upgrades the journal's format."""
    index = venue.command.index("--logic-version")
    del venue.command[index : index + 2]
    venue.start()


def skip(journal: Path, seq: int) -> None:
    with tempfile.NamedTemporaryFile() as key_file:
        key_file.write(KEY)
        key_file.flush()
        command = [sys.executable, "-m", "seriatim", "journal", "skip", str(seq), str(journal)]
        environment = {**os.environ, **FAULT_ENVIRONMENT}
        subprocess.run([*command, "--key-file", key_file.name], env=environment, check=True, timeout=TIMEOUT_S)


def pack(journal: Path, target: Path) -> None:
    """Archive the journal's segments, metadata and write-ahead log, without LMDB lock files and spare segments."""
    with tarfile.open(target, "w:xz") as archive:
        for path in sorted([*journal.glob("*.lmdb"), *journal.glob("wal*"), *journal.glob("*.json")]):
            if not path.name.startswith("spare-"):
                entry = tarfile.TarInfo(path.name)
                entry.size = path.stat().st_size
                archive.addfile(entry, io.BytesIO(path.read_bytes()))


def write_results(name: str, state: dict[str, object]) -> None:
    """Write the journal's expected results."""
    (HERE / f"{name}.txt").write_text("".join(f"{field} {state[field]}\n" for field in RESULT_FIELDS))


def store_snapshot(journal: Path, name: str, at_seq: int) -> None:
    """Save the snapshot taken after the block that contains `at_seq`."""
    with tempfile.TemporaryDirectory() as folder:
        write_snapshot(journal, Path(folder) / "snapshot", at_seq, KEY)
        packed = lzma.compress((Path(folder) / "snapshot").read_bytes())
    (HERE / f"{name}-{at_seq}.snapshot.xz").write_bytes(packed)


def write(name: str) -> None:
    writer, durability, logic_version = WRITERS[name]
    if (HERE / f"{name}.tar.xz").exists():
        sys.exit(f"{name}.tar.xz exists. A released journal is frozen; to rewrite an unreleased one, delete it first")
    with tempfile.TemporaryDirectory() as folder:
        journal, key_file = Path(folder) / "journal", Path(folder) / "key"
        key_file.write_bytes(KEY)
        options = ("--segment-mib", "2", "--key-file", str(key_file), "--logic-version", str(logic_version))
        with SupervisedNode(journal, durability=durability, options=options, environment=FAULT_ENVIRONMENT) as venue:
            snapshot_seq = writer(venue)
        state = journal_state(journal, key=KEY)
        pack(journal, HERE / f"{name}.tar.xz")
        write_results(name, state)
        if snapshot_seq is not None:
            store_snapshot(journal, name, snapshot_seq)


if __name__ == "__main__":
    for journal_name in sys.argv[1:]:
        write(journal_name)
