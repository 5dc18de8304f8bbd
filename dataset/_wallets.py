"""The wallets of a replica, with their owners named as in the tables."""

from dataclasses import replace
from decimal import Decimal
from typing import NamedTuple

from seriatim.auth.users import user_label
from seriatim.engine.funds import Funds, read_funds
from seriatim.sequencer.replica import Replica


class WalletBalance(NamedTuple):
    """An owner's balance of one asset in one account. Orders and pending withdrawals hold a part of the total."""

    owner: str
    tenant: str | None
    """The gateway's label, if the owner is a tenant with a session."""
    account: int
    asset: str
    total: Decimal
    held: Decimal
    available: Decimal


class DifferingBalance(NamedTuple):
    """A wallet that two logs leave in different states. A missing wallet counts as empty."""

    owner: str
    tenant: str | None
    account: int
    asset: str
    a_total: Decimal
    b_total: Decimal
    a_held: Decimal
    b_held: Decimal


def replica_funds(replica: Replica) -> Funds:
    """All funds, with the labels of the tenants."""
    return replace(read_funds(replica.write_funds()), owners=replica.owners())


def wallet_balances(replica: Replica) -> list[WalletBalance]:
    """All wallets, by owner, account and asset."""
    funds = replica_funds(replica)
    labels = {owner: label for owner, (_, label) in funds.owners.items() if label}
    return sorted(
        WalletBalance(user_label(it.owner), labels.get(it.owner), it.account, it.asset, it.total, it.held, it.available)
        for it in funds.balances
    )


def differing_balances(a: Replica, b: Replica) -> list[DifferingBalance]:
    """The wallets whose total or held amount differs, by owner, account and asset."""
    sides = wallet_balances(a), wallet_balances(b)
    labels = {it.owner: it.tenant for side in sides for it in side if it.tenant}
    amounts = [{(it.owner, it.account, it.asset): (it.total, it.held) for it in side} for side in sides]
    empty, differing = (Decimal(0), Decimal(0)), []
    for owner, account, asset in sorted({*amounts[0], *amounts[1]}):
        (a_total, a_held), (b_total, b_held) = (side.get((owner, account, asset), empty) for side in amounts)
        if (a_total, a_held) != (b_total, b_held):
            wallet = owner, labels.get(owner), account, asset
            differing.append(DifferingBalance(*wallet, a_total, b_total, a_held, b_held))
    return differing
