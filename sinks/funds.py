"""Parses the funds in the event log, as `dataset/src/funds_changes.rs` writes them. See
docs/internals/event-log-format.md.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

from seriatim._core.recording import funds_changes
from seriatim.errors import ConfigError
from seriatim.recorder.event_log import EventLog, Events, Record
from seriatim.recorder.event_log.checkpoints import funds_checkpoint

Wallet = tuple[str, str, str]
"""Owner, account and asset."""


class WalletState(NamedTuple):
    """A wallet's amounts, in units of its asset."""

    decimals: int
    total: int
    held: int


class Posting(NamedTuple):
    """A change of a wallet's total, in units of its asset. `number` counts within the command."""

    number: int
    kind: str
    wallet: Wallet
    decimals: int
    amount: int
    balance: int


class DecidedTransfer(NamedTuple):
    """A transfer that has consumed its number. A field that does not apply is empty."""

    kind: str
    source: str
    number: str
    withdrawal: str
    owner: str
    account: str
    asset: str
    amount: str
    to_owner: str
    to_account: str
    reject_reason: str


@dataclass(slots=True)
class FundsState:
    """A venue's funds, or the part of them that some events have changed."""

    has_beginning: bool = False
    """True if the events include the venue's first change of funds."""
    assets: dict[str, int] = field(default_factory=dict)
    instruments: dict[int, tuple[str, str]] = field(default_factory=dict)
    """Base and quote asset by instrument id."""
    tenants: dict[str, tuple[str, str]] = field(default_factory=dict)
    """User and label by owner."""
    wallets: dict[Wallet, WalletState] = field(default_factory=dict)
    withdrawals: dict[tuple[str, str], DecidedTransfer] = field(default_factory=dict)
    """The pending ones, by source and number."""

    def apply(self, text: str) -> tuple[list[Posting], DecidedTransfer | None]:
        """Apply a checkpoint or the changes of one event, and return that event's postings and transfer."""
        wallets, payments, transfer = list[Wallet](), list[tuple[int, str, Wallet, int]](), None
        for line in text.split("\n")[:-1]:
            match line.split("\t"):
                case "w", owner, account, asset, decimals, total, held:
                    wallets.append((owner, account, asset))
                    self.wallets[wallets[-1]] = WalletState(int(decimals), int(total), int(held))
                case "p", number, kind, payer, payee, units:
                    payments.append((int(number), kind, wallets[int(payer)], -int(units)))
                    payments.append((int(number) + 1, kind, wallets[int(payee)], int(units)))
                case "t", *fields:
                    self._on_transfer(transfer := DecidedTransfer(*fields))
                case "a", name, decimals:
                    self.assets[name] = int(decimals)
                case "i", instrument, base, quote:
                    self.instruments[int(instrument)] = base, quote
                case "n", owner, user, label:
                    self.tenants[owner] = user, label
                case ["b"]:
                    self.has_beginning = True
                case _:
                    raise ConfigError("the funds in the event log are from a later release; upgrade this program")
        return self._with_balances(payments), transfer

    def _on_transfer(self, transfer: DecidedTransfer) -> None:
        if not transfer.reject_reason:
            self.withdrawals.pop((transfer.source, transfer.withdrawal), None)
            if transfer.kind == "withdraw":
                self.withdrawals[transfer.source, transfer.number] = transfer

    def _with_balances(self, payments: list[tuple[int, str, Wallet, int]]) -> list[Posting]:
        """Work back from the totals after the event to the balance after each of its postings."""
        postings, totals = list[Posting](), dict[Wallet, int]()
        for number, kind, wallet, amount in reversed(payments):
            decimals, total, _ = self.wallets[wallet]
            balance = totals.get(wallet, total)
            totals[wallet] = balance - amount
            postings.append(Posting(number, kind, wallet, decimals, amount, balance))
        return postings[::-1]


def changes_of(events: Events) -> list[tuple[int, str]]:
    """Return the row index and the changes of each event that has any, in order."""
    return funds_changes(events.attribution, events.rows) if events.attribution else []


def funds_before(log: EventLog, seq: int, event: int, read: Callable[[int], Record | None]) -> FundsState | None:
    """Return the funds before an event; None if the log begins too late or ends too early. `read` returns the record
    of a seq, with its attribution.
    """
    if (checkpoint := funds_checkpoint(log, seq - 1)) is None:
        return None
    next_seq, funds = checkpoint[0] + 1, FundsState()
    funds.apply(checkpoint[1])
    while (next_seq, 0) < (seq, event):
        if (record := read(next_seq)) is None:
            return None
        rows = record.events.rows
        for row, text in changes_of(record.events):
            if (next_seq, 0) <= (int(rows["seq"][row]), int(rows["index"][row])) < (seq, event):
                funds.apply(text)
        next_seq = record.next_seq
    return funds
