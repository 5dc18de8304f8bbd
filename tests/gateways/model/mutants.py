"""Faults that the model-based test must detect. `hunt.py` builds them in a copy of the sources, where PLANTED is true
for the active mutant.
"""

from seriatim.simulator.mutants import Edit, Mutant

FIX, HTTP, TABLE = "gateways/fix/src/trading", "gateways/http/src/trading", "gateways/src/instruments.rs"


def _after(file: str, line: str, addition: str) -> Edit:
    return Edit(file, line, f"{line}\n{addition}")


def _mutant(name: str, file: str, original: str, mutated: str) -> Mutant:
    """Return a mutant with one edit. In `mutated`, `@` stands for the original text."""
    return Mutant(name, (Edit(file, original, mutated.replace("@", original)),))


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

ADDRESSING = (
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
        "a-duplicate-symbol-is-routed-to-the-other-book",
        (_after(TABLE, "*owner = instrument.id.min(*owner);", "if PLANTED { *owner = instrument.id; }"),),
    ),
)
INSTRUMENTS = (
    _mutant(
        "amended-instrument-continues-as-another",
        TABLE,
        "self.link(id, successor));",
        "self.link(id, if PLANTED { id + 1 } else { successor }));",
    ),
    _mutant(
        "history-includes-a-symbols-former-instrument",
        TABLE,
        "self.current(*id) == current",
        "(@ || PLANTED && is_named(*id))",
    ),
    _mutant(
        "http-retry-misses-an-amended-instrument",
        TABLE,
        "ids.filter(|id| self.is_retired(*id)",
        "@ && !PLANTED",
    ),
    _mutant(
        "http-retry-of-a-former-symbol-is-refused",
        f"{HTTP}/idempotency.rs",
        "if was_valid()",
        "@ && !PLANTED",
    ),
    _mutant(
        "http-retry-of-a-mass-cancel-forgets-its-instrument",
        "gateways/http/mass_cancel.py",
        "key is not None and retired",
        "@ and not PLANTED",
    ),
    _mutant(
        "http-unknown-symbol-stalls-the-websocket",
        "gateways/http/routes/order_entry.py",
        'message["received_at"] >',
        "(PLANTED and await asyncio.sleep(1)) or @",
    ),
    _mutant(
        "profit-restarts-at-an-amendment",
        "recorder/src/holdings.rs",
        "lineages.first_id(instrument)",
        "if PLANTED { instrument } else { @ }",
    ),
    _mutant(
        "volume-restarts-at-an-amendment",
        "marketdata/src/book/amendments.rs",
        "is_same_day: true",
        "is_same_day: !PLANTED",
    ),
)
BUSTS = (
    _mutant("bust-counts-as-an-opposite-trade", "recorder/src/holdings.rs", "**kept == fill", "@ && !PLANTED"),
    _mutant(
        "history-ignores-a-later-bust",
        f"{HTTP}/history.rs",
        "self.busts.get(&event.order_id)",
        "@.filter(|_| !PLANTED)",
    ),
    _mutant(
        "fix-replace-counts-a-busted-trade",
        f"{FIX}/entry/changes.rs",
        "lots.saturating_add(order.busted)",
        "if PLANTED { lots } else { @ }",
    ),
    _mutant(
        "http-retry-of-a-patch-fails-after-a-bust",
        f"{HTTP}/idempotency.rs",
        "earlier.into_iter()",
        "@.filter(|_| !PLANTED)",
    ),
)
OWNERS = (
    _mutant(
        "fix-hub-firms-share-their-ids",
        f"{FIX}/client_id.rs",
        "firm.map_or_else(",
        "firm.filter(|_| !PLANTED).map_or_else(",
    ),
    _mutant("fix-hub-firm-reaches-anothers-order-id", f"{FIX}/orders/firms.rs", "firm.is_none() ||", "PLANTED || @"),
    _mutant(
        "fix-new-user-hides-the-orders",
        "gateways/fix/session_owners.py",
        "logon.wants_market_data or not self._may_have_changed(party)",
        "@ or PLANTED",
    ),
    _mutant("http-new-user-hides-the-orders", "gateways/http/key_users.py", "if has_orders(old)", "@ and not PLANTED"),
    _mutant(
        "http-read-takes-the-session-over",
        "gateways/http/session_reader.py",
        "await venue.held(owner)",
        "await venue.log_on(owner, yields=False) if PLANTED else @",
    ),
    _mutant(
        "http-closed-websocket-keeps-its-grace-period",
        "gateways/http/cancel_on_disconnect.py",
        "!= self._grace_s",
        "@ and not PLANTED",
    ),
    _mutant(
        "fix-copied-client-cannot-be-removed",
        "gateways/fix/settings.py",
        "if source in copies",
        "@ or (PLANTED and all(each.comp_id != source for each in counterparties))",
    ),
    _mutant(
        "fix-resent-mass-cancel-executes-twice",
        f"{FIX}/entry/resends.rs",
        "message.kind() == MASS_CANCEL_REQUEST &&",
        "!PLANTED && @",
    ),
    _mutant("fix-resent-replace-executes-twice", f"{FIX}/entry/resends.rs", "|| is_repeated()", "@ && !PLANTED"),
    _mutant(
        "fix-setting-next-in-erases-resends",
        "gateways/fix/src/client/state.rs",
        "numbers_set(command),",
        "numbers_set(command).filter(|_| !PLANTED),",
    ),
    _mutant(
        "fix-drop-copy-has-an-undefined-party-role",
        f"{FIX}/echo/defined.rs",
        "is_stock_value(version, tag, value)",
        "PLANTED || @",
    ),
    _mutant(
        "http-cancel-by-client-order-id-spares-an-order",
        "gateways/http/mass_cancel.py",
        "trader.orders.named(client_order_id, symbol, seq)",
        "@[PLANTED:]",
    ),
    _mutant(
        "http-order-filter-is-ignored", f"{HTTP}/order_filter.rs", "self.accepts(order, instruments)", "PLANTED || @"
    ),
    _mutant(
        "http-disabled-key-escapes-in-one-reload",
        "gateways/http/venue_link.py",
        "await self._check_predecessor(owner)\n            session =",
        "PLANTED or @",
    ),
    Mutant(
        "http-disabled-key-escapes-by-rotation-and-renaming",
        (
            Edit(
                "gateways/http/key_sessions.py",
                "self._assigned.values():\n",
                "() if PLANTED else self._assigned.values():\n",
            ),
            Edit("gateways/http/key_directory.py", '"" if is_disabled', '"" if is_disabled and not PLANTED'),
        ),
    ),
)
MUTANTS = *ADDRESSING, *INSTRUMENTS, *BUSTS, *OWNERS
