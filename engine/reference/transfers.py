"""Deposits, withdrawals and transfers, each executed at most once under its source and number."""

from dataclasses import replace
from fractions import Fraction

from seriatim.engine.events import Administered
from seriatim.engine.funds import EXTERNAL_OWNER, FEES_OWNER
from seriatim.engine.funds_commands import Deposit, SettleWithdrawal, Transfer, TransferCommand, Withdraw
from seriatim.engine.reference import owner_names
from seriatim.engine.reference.account_names import claim
from seriatim.engine.reference.extensions import ACCOUNT, TO_ACCOUNT, Extensions
from seriatim.engine.reference.funds_digests import transfer_digest
from seriatim.engine.reference.wallets import available, holds, open_wallets
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.funds import Source, Wallet
from seriatim.engine.state.limits import SOURCES_MAX, TRANSFERS_RETAINED, WITHDRAWALS_MAX, owner_limit
from seriatim.engine.state.rejection import Rejection, check
from seriatim.engine.state.validation import is_trader_name, is_user_name
from seriatim.schemas import RejectReason


def execute(state: EngineState, session: int, command: TransferCommand, template: int, names: Extensions) -> None:
    """Execute the source's next transfer, or repeat the result of an earlier one."""
    source = _source(state, command)
    digest = transfer_digest(command, template, *(names[each] for each in (ACCOUNT, TO_ACCOUNT) if each in names))
    check(command.number <= source.last_number + 1, RejectReason.TRANSFER_GAP)
    is_repeat = command.number <= source.last_number
    if not is_repeat:
        source.last_number += 1
        source.results.append((digest, _attempt(state, command, names)))
        del source.results[:-TRANSFERS_RETAINED]
    age = source.last_number - command.number
    check(age < len(source.results), RejectReason.TRANSFER_TOO_OLD)
    original, result = source.results[-1 - age]
    check(original in (digest, transfer_digest(command, template)), RejectReason.TRANSFER_NUMBER_REUSED)
    check(result == RejectReason.NONE, result)
    state.emit(Administered(template, int(is_repeat), session))


def _source(state: EngineState, command: TransferCommand) -> Source:
    sources = state.funds.sources
    check(is_user_name(command.source) and command.number > 0, RejectReason.INVALID_SOURCE)
    if command.source not in sources:
        check(command.number == 1 and len(sources) < SOURCES_MAX, RejectReason.INVALID_SOURCE)
        sources[command.source] = Source(restored_after=0 if state.skipped_trade_ids else None)
    return sources[command.source]


def _attempt(state: EngineState, command: TransferCommand, names: Extensions) -> RejectReason:
    try:
        command = _resolved(state, command, names)
        if ACCOUNT in names and not isinstance(command, SettleWithdrawal):
            command = replace(command, account=claim(state, command.owner, names[ACCOUNT]))
        if TO_ACCOUNT in names and isinstance(command, Transfer):
            command = replace(command, to_account=claim(state, command.to_owner, names[TO_ACCOUNT]))
        match command:
            case Deposit():
                _deposit(state, command)
            case Withdraw():
                _withdraw(state, command)
            case SettleWithdrawal():
                _settle(state, command)
            case Transfer():
                _transfer(state, command)
    except Rejection as rejection:
        return rejection.reason
    return RejectReason.NONE


def _resolved(state: EngineState, command: TransferCommand, names: Extensions) -> TransferCommand:
    if isinstance(command, SettleWithdrawal):
        return command
    wallet = Wallet(command.owner, int(command.account), command.asset)
    if isinstance(command, Deposit):
        return replace(command, owner=owner_names.payee(state, wallet, names.get(ACCOUNT, b"")))
    owners = {"owner": owner_names.payer(state, wallet)}
    if isinstance(command, Transfer):
        payee = Wallet(command.to_owner, int(command.to_account), command.asset)
        owners["to_owner"] = owner_names.payee(state, payee, names.get(TO_ACCOUNT, b""))
    return replace(command, **owners)


def _deposit(state: EngineState, command: Deposit) -> None:
    wallet, amount = _wallet(command.owner, command.account, command.asset), _amount(state, command)
    external = Wallet(EXTERNAL_OWNER, 0, command.asset)
    check(amount - state.funds.totals[external] <= state.funds.maximum(command.asset), RejectReason.SUPPLY_EXCEEDED)
    _move(state, external, wallet, amount)


def _withdraw(state: EngineState, command: Withdraw) -> None:
    wallet, amount = _wallet(command.owner, command.account, command.asset), _amount(state, command)
    check(amount <= available(state, wallet), RejectReason.INSUFFICIENT_FUNDS)
    _check_no_deficit(state, command.owner)
    check(
        len(state.funds.withdrawals) < owner_limit(WITHDRAWALS_MAX, state.logic_version),
        RejectReason.TOO_MANY_WITHDRAWALS,
    )
    state.funds.withdrawals[command.source, command.number] = wallet, amount


def _settle(state: EngineState, command: SettleWithdrawal) -> None:
    check((command.source, command.withdrawal) in state.funds.withdrawals, RejectReason.UNKNOWN_WITHDRAWAL)
    wallet, amount = state.funds.withdrawals.pop((command.source, command.withdrawal))
    if command.paid:
        _move(state, wallet, Wallet(EXTERNAL_OWNER, 0, wallet.asset), amount)


def _transfer(state: EngineState, command: Transfer) -> None:
    payer = _wallet(command.owner, command.account, command.asset)
    payee = _wallet(command.to_owner, command.to_account, command.asset)
    check(payer != payee, RejectReason.INVALID_OWNER)
    amount = _amount(state, command)
    check(amount <= available(state, payer), RejectReason.INSUFFICIENT_FUNDS)
    if payer.owner != payee.owner:
        _check_no_deficit(state, payer.owner)
    _move(state, payer, payee, amount)


def _wallet(owner: str, account: int | str, asset: str) -> Wallet:
    assert isinstance(account, int), "a decoded command has numbers"
    check(is_trader_name(owner) or (owner, account) == (FEES_OWNER, 0), RejectReason.INVALID_OWNER)
    return Wallet(owner, account, asset)


def _amount(state: EngineState, command: Deposit | Withdraw | Transfer) -> int:
    check(command.asset in state.funds.assets, RejectReason.UNKNOWN_ASSET)
    units = Fraction(command.amount) * 10 ** state.funds.assets[command.asset]
    check(units.denominator == 1 and 0 < units <= state.funds.maximum(command.asset), RejectReason.INVALID_AMOUNT)
    return int(units)


def _check_no_deficit(state: EngineState, owner: str) -> None:
    held = holds(state, state.live.values())
    is_covered = all(total >= held[wallet] for wallet, total in state.funds.totals.items() if wallet.owner == owner)
    check(is_covered, RejectReason.OWNER_IN_DEFICIT)


def _move(state: EngineState, payer: Wallet, payee: Wallet, amount: int) -> None:
    open_wallets(state, payee)
    state.funds.totals[payer] -= amount
    state.funds.totals[payee] += amount
