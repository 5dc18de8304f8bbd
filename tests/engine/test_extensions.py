"""Account names and known busts, on both engines."""

import random
import struct
from collections import Counter
from typing import Any

import pytest

from seriatim import engine, schemas
from seriatim.engine import Deposit, NameAccount, NewOrder, RejectReason, RiskScope, Side, Transfer, command_body
from seriatim.engine.accounts import candidates, number_or_digest
from seriatim.engine.errors import FieldOutOfRangeError
from tests.bus.funded_market import funded_market
from tests.engine.differential import DifferentialChecker, sections_of
from tests.engine.orders import POOR, RICH
from tests.engine.random_steps import Opened, Step
from tests.tiers import short_and_long

DIGESTS: dict[str, Any] = {name: number_or_digest(name.encode()) for name in (RICH, POOR)}
HASH, *SPARE = candidates(DIGESTS[POOR])
OWNERS = {7: "desk", 8: "other"}


class Engines(DifferentialChecker):
    """Both engines with the funded instrument 3."""

    def __init__(self, save_every: int = 1, **options: Any) -> None:
        super().__init__(save_every=save_every, compare_every=save_every, **options)
        for session, user in OWNERS.items():
            self.do(Opened(user), session)
        for command in funded_market(3):
            self.do(command)

    def do(self, action: Any, session: int = 7) -> Any:
        """Return the first event."""
        events = self.run_ahead(Step(action, session))
        assert self.catch_up() is None
        return events[0] if events else None

    def buy(self, name: str) -> Any:
        order = NewOrder(self.state().last_order_id + 1, 3, Side.BUY, 1, 100, account=HASH)
        return self.do(command_body(order) + schemas.AccountName(name_digest=DIGESTS[name]).encode())

    def totals(self) -> dict[int, Any]:
        return {it.account: it.total for it in self.subject.funds().balances if it.owner == "desk" and it.total}


def test_a_name_reaches_only_its_own_money_and_a_reject_takes_no_number():
    engines = Engines()
    assert engines.buy(POOR).reason == RejectReason.INSUFFICIENT_FUNDS
    assert engines.do(Deposit("bank", 1, "desk", "XAU", 1, POOR)).reason == RejectReason.UNKNOWN_ASSET
    engines.do(Deposit("bank", 2, "desk", "USD", 100, RICH))
    assert engines.buy(POOR).reason == RejectReason.INSUFFICIENT_FUNDS
    assert [engines.do(Transfer("bank", 3, "desk", "desk", "USD", 30, RICH, POOR)).id for _ in range(2)] == [0, 1]
    assert [engines.buy(name).account for name in (RICH, POOR)] == [HASH, SPARE[0]]
    assert engines.totals() == {HASH: 70, SPARE[0]: 30}


def test_owners_share_a_number_for_equal_names_and_otherwise_only_if_it_is_funded_or_the_last():
    engines = Engines()
    engines.do(Deposit("bank", 1, "funded", "USD", 1, HASH))
    for number, account in enumerate(SPARE, 2):
        engines.do(Deposit("bank", number, "full", "USD", 1, account))
    numbers = [engines.do(NameAccount(*each)).id for each in (("a", RICH), ("b", POOR), ("c", RICH), ("d", POOR))]
    assert numbers == [HASH, SPARE[0]] * 2
    assert [engines.do(NameAccount(owner, POOR)).id for owner in ("funded", "full")] == [HASH, HASH]


def test_a_name_keeps_the_wallet_that_it_had_under_logic_8():
    engines = Engines(logic_version=8)
    engines.do(deposit := Deposit("bank", 1, "desk", "USD", 100, RICH))
    assert engines.buy(POOR).account == HASH
    assert engines.do(NameAccount("desk", RICH)).reason == RejectReason.UNKNOWN_COMMAND
    for each in (engines.subject, engines.reference):
        each.follow_logic(9)
    assert (engines.do(deposit).id, engines.buy(RICH).account) == (1, HASH)
    assert engines.buy(POOR).reason == RejectReason.INSUFFICIENT_FUNDS


def test_a_deposit_that_is_repeated_after_a_restore_follows_its_name():
    deposit, lost, restored = Deposit("bank", 1, "desk", "USD", 100, RICH), Engines(), Engines()
    restored.do(NameAccount("desk", POOR))
    for engines in (lost, restored):
        engines.do(deposit)
        assert engines.totals() == {engines.buy(RICH).account: 100}
        assert engines.buy(POOR).reason == RejectReason.INSUFFICIENT_FUNDS
    assert lost.totals() != restored.totals()


def test_a_displaced_name_avoids_numbers_with_a_wallet_a_limit_or_a_reservation():
    engines = Engines()
    engines.do(NameAccount("desk", RICH))
    engines.do(engine.SetLimits(RiskScope.ACCOUNT, SPARE[0], position_max=1))
    engines.do(Deposit("bank", 1, "desk", "USD", 1, SPARE[1]))
    engines.do(engine.SetKillSwitch(RiskScope.ACCOUNT, SPARE[2]))
    for each in (engines.subject, engines.reference):
        assert all(each.assign("other", schemas.AssignedKind.ACCOUNT, number, number) for number in SPARE[3:])
    assert engines.do(deposit := Deposit("bank", 2, "desk", "USD", 1, POOR)).reason == RejectReason.TOO_MANY_ACCOUNTS
    for each in (engines.subject, engines.reference):
        each.follow_logic(9)  # a new epoch has no reservations
    assert engines.do(NameAccount("desk", POOR)).id == SPARE[3]
    assert engines.do(deposit).reason == RejectReason.TOO_MANY_ACCOUNTS


def test_a_transfer_to_another_name_with_the_same_hash_is_no_repeat():
    engines = Engines()
    engines.do(Deposit("bank", 1, "desk", "USD", 100, RICH))
    assert engines.do(Deposit("bank", 1, "desk", "USD", 100, POOR)).reason == RejectReason.TRANSFER_NUMBER_REUSED


def test_a_removed_owners_deficit_is_covered_by_its_displaced_name():
    engines = Engines()
    engines.do(NameAccount("desk", RICH))
    engines.do(Deposit("bank", 1, "desk", "USD", 100, POOR))
    engines.do(Deposit("bank", 2, "other", "LOT", 1))
    engines.buy(POOR)
    engines.do(NewOrder(9, 3, Side.SELL, 1, 100), 8)
    engines.do(Transfer("bank", 3, "desk", "other", "LOT", 1, POOR))
    engines.do(engine.BustTrade(1))
    for each in (engines.subject, engines.reference):
        assert all(each.set_listed("desk", listed=listed) for listed in (True, False))
    assert engines.do(Deposit("bank", 4, "desk", "LOT", 1, RICH), 8).reason == RejectReason.INVALID_OWNER
    assert engines.do(Deposit("bank", 5, "desk", "LOT", 1, POOR), 8).id == 0


def test_busted_lots_count_towards_no_minimum_and_no_maximum():
    engines = Engines()
    engines.do(
        engine.SetInstrumentRules(instrument=1, order_quantity_max=10, order_quantity_min=3, order_value_min=300)
    )
    engines.do(engine.SetLimits(RiskScope.SESSION, 7, order_quantity_max=10, order_value_max=1_000))
    order = engines.do(NewOrder(1, 1, Side.BUY, 10, 100)).order_id
    engines.do(NewOrder(2, 1, Side.SELL, 4, 100), 8)
    engines.do(engine.BustTrade(1))
    results = [engines.do(engine.ReplaceOrder(order_id=order, quantity=4 + lots)) for lots in (2, 3, 10, 11)]
    reasons = [RejectReason.QUANTITY_BELOW_MINIMUM, None, None, RejectReason.QUANTITY_ABOVE_MAXIMUM]
    assert [getattr(each, "reason", None) for each in results] == reasons


def test_text_is_a_number_or_a_name_as_in_fix():
    assert command_body(Deposit("bank", 1, "", "USD", 1, "007")) == command_body(Deposit("bank", 1, "", "USD", 1, 7))
    for command in (Deposit("bank", 1, "", "USD", 1, ""), NameAccount("", "é" * 33), NameAccount("", "7")):
        with pytest.raises(FieldOutOfRangeError):
            command_body(command)


def random_body(rng: random.Random, engines: Engines, names: list[bytes]) -> tuple[bytes, int]:
    """Draw a command with extensions, which are mostly valid, and its session."""
    state, (owner, payee) = engines.state(), rng.choices(["desk", "desk", "other", "venue fees"], k=2)
    name, to_name = (
        kind(name_digest=rng.choice(names)).encode() for kind in (schemas.AccountName, schemas.ToAccountName)
    )
    known = schemas.KnownBusts(busted_qty=rng.choice([0, 0, 0, 1, 3, -1, 2**63 - 1])).encode()
    live = rng.choice([it for it in state.live.values() if it.busted] * 5 + list(state.live.values()) or [None])
    source = "bank", 1 + getattr(state.funds.sources.get("bank"), "last_number", 0) - (rng.random() < 0.1)
    amount = rng.choice(["USD", "LOT"]), rng.randint(1, 60)
    terms = rng.choice([1, 3]), rng.choice(list(Side)), rng.choice([1, 2, 30]), 100
    quantity = rng.choice([None, 0, 5, 40, 40, 2**63 - 1])
    replace = engine.ReplaceOrder(order_id=live.order_id if live else 1, price=rng.randint(99, 101), quantity=quantity)
    command, extensions = rng.choice(
        [
            *[(NewOrder(state.last_order_id + 1, *terms, self_trade_group=rng.randint(0, 1)), name)] * 6,
            *[(engine.BustTrade(max(1, state.last_trade_id - rng.randint(0, 2))), b"")] * 2,
            *[(replace, rng.choice([known, known, name + known]))] * 3,
            (Deposit(*source, owner, *amount), name),
            (engine.Withdraw(*source, owner, *amount), name),
            (Transfer(*source, owner, payee, *amount), rng.choice([to_name, to_name + name])),
            (engine.MassCancel(), name),
            (NameAccount(owner, rng.choice([RICH, POOR])), b""),
        ]
    )
    if rng.random() < 0.1:
        extensions = rng.choice([extensions[:-1], extensions * 2, name, to_name, known, b"\1" + name[1:]])
    origin = schemas.Origin(next_in=1, key=bytes(16), key_life=0).encode() * rng.randint(0, 1)
    session = live.session if live and command is replace else rng.choice(list(OWNERS))
    return command_body(command) + origin + extensions, session


@short_and_long("rounds", 3, 30)
def test_the_engines_agree_on_random_extensions_across_the_upgrade(rounds: int):
    seen = Counter[Any]()
    for seed in range(rounds):
        rng, engines = random.Random(seed), Engines(save_every=20, logic_version=8)
        names = [struct.pack("<8I", rng.randint(0, 1), *rng.choices(range(6), k=7)) for _ in range(7)]
        for step in range(400):
            for each in (engines.subject, engines.reference) if step == 80 else ():
                each.follow_logic(9)
            event = engines.do(*random_body(rng, engines, names))
            seen[event.reason.name if isinstance(event, engine.Rejected) else type(event).__name__] += 1
            seen.update(sections_of(engines.subject.snapshot()).keys())
    assert {"ACCT", "BUST", "Replaced", "Cancelled", "MALFORMED", "TERMS_MISMATCH", "TOO_MANY_ACCOUNTS"} <= seen.keys()
