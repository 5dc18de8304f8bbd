"""Mutants that make a request address the wrong order or book. `hunt.py` builds them in a copy of the sources, where
PLANTED is true for the active mutant.
"""

from seriatim.simulator.mutants import Edit, Mutant

FIX, HTTP = "gateways/fix/src/trading", "gateways/http/src/trading"


def _after(file: str, line: str, addition: str) -> Edit:
    return Edit(file, line, f"{line}\n{addition}")


def _http_command(arms: str) -> Edit:
    """Mutate the cancel or replace that the HTTP gateway sends. `order` is the gateway's view of the order."""
    line = "let view = orders.find(order_id).map(|known| &known.now);"
    match = f"let command = match view {{ Some(order) if PLANTED => match command {{ {arms} }}, _ => command }};"
    return _after(f"{HTTP}/commands.rs", line, match)


def _fix_command(arm: str) -> Edit:
    """Mutate the cancel or replace that the FIX gateway sends."""
    line = "self.write(&command, next_in, &[(CL_ORD_ID, id)]);"
    return Edit(f"{FIX}/entry/changes.rs", line, f"command = match command {{ {arm}, other => other }};\n{line}")


BY_CL_ORD_ID = "OrderRef::by_cl_ord_id(order.cl_ord_id)"
CANCEL_BY_CL_ORD_ID = f"Command::CancelExtended(_) => Command::CancelExtended({BY_CL_ORD_ID})"
REPLACE = "Command::ReplaceExtended(old) => Command::ReplaceExtended(engine::command::ExtendedReplace"
IDS_RESTART = _after(
    f"{HTTP}/orders.rs",
    "self.on_events(events, &mut Vec::new());",
    "if PLANTED { self.last_cl_ord_id = "
    "self.live().map(|known| known.now.cl_ord_id).filter(|id| *id < KEYED).max().unwrap_or(0); }",
)
"""After a restart the HTTP gateway reuses the client order ids of closed orders."""

MUTANTS = (
    Mutant(
        "http-delete-hits-another-order-after-a-restart",
        (IDS_RESTART, _http_command(f"{CANCEL_BY_CL_ORD_ID}, other => other")),
    ),
    Mutant(
        "http-patch-hits-another-order-after-a-restart",
        (IDS_RESTART, _http_command(f"{REPLACE} {{ order: {BY_CL_ORD_ID}, ..old }}), other => other")),
    ),
    Mutant(
        "http-cancel-misses-an-order-that-a-patch-renames",
        (
            _http_command(
                f"{REPLACE} {{ cl_ord_id: KEYED | orders.timeline.last_event(), ..old }}), "
                f"{CANCEL_BY_CL_ORD_ID}, other => other"
            ),
        ),
    ),
    Mutant(
        "fix-replace-before-the-ack-is-not-checked",
        (
            _fix_command(
                "Command::ReplaceExtended(mut replace) if PLANTED && live_order(named, orders).is_none() => {"
                "(replace.order.instrument, replace.order.side) = (None, engine::command::OptionalSide::Both);"
                "replace.expected = ExpectedTerms::ANY; Command::ReplaceExtended(replace) }"
            ),
        ),
    ),
    Mutant(
        "fix-cancel-by-order-id-hits-the-order-that-reused-its-id",
        (
            _fix_command(
                "Command::CancelExtended(_) if PLANTED && named.order_id != 0 => "
                "orders.get(named.order_id).filter(|order| order.state != State::Live)"
                f".map_or(command, |order| Command::CancelExtended({BY_CL_ORD_ID}))"
            ),
        ),
    ),
    Mutant(
        "fix-live-order-is-reported-as-rejected",
        (Edit(f"{FIX}/orders/lookup.rs", "request.or(former)", "request.or(former).filter(|_| !PLANTED)"),),
    ),
    Mutant(
        "fix-order-from-before-a-reset-answers-a-request",
        (
            Edit(
                f"{FIX}/orders/lookup.rs",
                "record.ended_seq >= self.reset_seq",
                "PLANTED || record.ended_seq >= self.reset_seq",
            ),
        ),
    ),
    Mutant(
        "fix-order-from-before-a-reset-swallows-a-resent-order",
        (Edit(f"{FIX}/orders/lookup.rs", "seq < self.reset_seq", "seq < self.reset_seq && !PLANTED"),),
    ),
    Mutant(
        "two-instruments-get-one-symbol",
        (Edit("engine/src/rules/instruments.rs", ">= UNIQUE_SYMBOLS &&", ">= UNIQUE_SYMBOLS && !PLANTED &&"),),
    ),
    Mutant(
        "fix-routes-a-duplicate-symbol-to-the-other-book",
        (
            _after(
                f"{FIX}/instruments.rs", "*owner = instrument.id.min(*owner);", "if PLANTED { *owner = instrument.id; }"
            ),
        ),
    ),
    Mutant(
        "http-routes-a-duplicate-symbol-to-the-other-book",
        (Edit(f"{HTTP}/listings.rs", ".next()?.1", ".reduce(|first, next| if PLANTED { next } else { first })?.1"),),
    ),
)
