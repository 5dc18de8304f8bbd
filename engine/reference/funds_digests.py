"""The digests of a transfer and of all balances, as docs/internals/snapshot-format.md defines them."""

from functools import lru_cache

from seriatim.engine.amounts import EXACT
from seriatim.engine.funds_commands import SettleWithdrawal, Transfer, TransferCommand
from seriatim.engine.outcome import MULTIPLIER, SEED, chain, digest
from seriatim.engine.reference.wallets import holds
from seriatim.engine.state.engine_state import EngineState


def transfer_digest(command: TransferCommand, template: int, *names: bytes) -> int:
    """Return the digest by which a retry is recognised."""
    if isinstance(command, SettleWithdrawal):
        return _hash(template, command.withdrawal, command.paid)
    exponent = int(EXACT.normalize(command.amount).as_tuple().exponent)
    mantissa = int(EXACT.scaleb(command.amount, -exponent))
    payee = (command.to_owner, command.to_account) if isinstance(command, Transfer) else ()
    blocks = (int.from_bytes(name[:16], "little") for name in names)
    return _hash(template, command.owner, command.account, command.asset, mantissa, exponent, *payee, *blocks)


def funds_digest(state: EngineState) -> int | None:
    """Return the digest that is part of a replica's state hash, or None if there is no asset."""
    held = holds(state, state.live.values())
    terms = [(_hash(*wallet) | 1) * (total + held[wallet] * MULTIPLIER) for wallet, total in state.funds.totals.items()]
    return sum(terms) % 2**64 if terms else None


@lru_cache(maxsize=1_024)
def _hash(*blocks: int | str) -> int:
    result = SEED
    for block in blocks:
        number = int.from_bytes(block.encode("latin-1"), "little") if isinstance(block, str) else int(block)
        result = chain(result, digest([number, number >> 64]))
    return result
