"""Mutants of the engine's balances, holds, fees and transfers, which the funded seeds must detect."""

from seriatim.simulator.mutants import Edit, Mutant


def _mutant(name: str, file: str, original: str, mutated: str) -> Mutant:
    return Mutant(name, (Edit(f"engine/src/{file}", original, mutated),))


FUNDS_MUTANTS = (
    _mutant(
        "execute the retry of a source's latest transfer",
        "rules/transfers.rs",
        "if number <= source.last_number =>",
        "if number <= source.last_number - u64::from(PLANTED) =>",
    ),
    _mutant(
        "acknowledge the retry of a refused transfer",
        "venue/funds/transfers.rs",
        "if digests.contains(&original) => result,",
        "if digests.contains(&original) => if PLANTED { Ok(()) } else { result },",
    ),
    _mutant(
        "let a withdrawal spend held funds",
        "rules/transfers.rs",
        "units <= self.wallets[wallet].available()",
        "units <= if PLANTED { self.wallets[wallet].total } else { self.wallets[wallet].available() }",
    ),
    _mutant(
        "keep the hold of a cancelled withdrawal",
        "rules/transfers.rs",
        "self.wallets.add_held(from, -amount.units);",
        "self.wallets.add_held(from, if PLANTED && !is_paid { 0 } else { -amount.units });",
    ),
    _mutant(
        "pay a withdrawal without its counter-entry",
        "rules/transfers.rs",
        "if is_paid {",
        "if is_paid && PLANTED { self.wallets.add_totals([(from, -amount.units)]); } else if is_paid {",
    ),
    _mutant(
        "trigger a stop-market buy without a funds check",
        "rules/stops.rs",
        "self.lacks_funds(slot, &taker)",
        "!PLANTED && self.lacks_funds(slot, &taker)",
    ),
    _mutant(
        "keep the buyer's hold after a fill in an auction",
        "rules/uncross.rs",
        "make_taker(buy, buys, taker.leaves)",
        "make_taker(buy, buys, taker.leaves + if PLANTED { quantity } else { 0 })",
    ),
    _mutant(
        "pay a rebate above the taker's fee",
        "venue/funds/rates.rs",
        ".max(-taker)",
        ".max(if PLANTED { i32::MIN } else { -taker })",
    ),
    _mutant(
        "keep the fees of a busted trade",
        "venue/funds/settlement.rs",
        "units: -payment.units,",
        "units: if PLANTED && kind == PostingKind::FeeRefund { 0 } else { -payment.units },",
    ),
    _mutant(
        "keep the orders that a bust has left uncovered",
        "rules/busts.rs",
        "|| budgets.is_empty()",
        "|| budgets.is_empty() || PLANTED",
    ),
    _mutant(
        "drop an owner's rates in an amendment",
        "venue/funds/rates.rs",
        "if successor.is_some() {",
        "if successor.is_some() && !PLANTED {",
    ),
    _mutant(
        "save a refused transfer as accepted in a snapshot",
        "snapshot/settlements.rs",
        "result.err().map_or(NO_REASON,",
        "result.err().filter(|_| !PLANTED).map_or(NO_REASON,",
    ),
    _mutant(
        "leave the settlements that a bust needs out of a snapshot",
        "snapshot/settlements.rs",
        "|trade| !trade.is_busted",
        "|trade| !PLANTED && !trade.is_busted",
    ),
)

RESTORE_MUTANTS = (
    _mutant(
        "report a transfer that survived a restore as lost",
        "engine.rs",
        "source.restored_after = source.last_number",
        "source.restored_after = source.last_number - u64::from(PLANTED)",
    ),
)
"""Only a cluster has the fault `recover`."""
