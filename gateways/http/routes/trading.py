"""Trading routes: orders, executions, positions and outcomes.

Most orders, changes and cancels bypass these handlers. They get a key's first request, and those that must wait, are
refused by the gateway, or come from a browser. Either way the native core prepares and executes the request
(`src/trading/http_request.rs`); a handler only adds the waits.

The native core parses the bodies (`src/trading/body.rs`); `schema.py` only describes them for OpenAPI.
"""

from functools import partial
from typing import Annotated, Any

from fastapi import APIRouter, Path, Query, Request, Response
from pydantic import Field

from seriatim._core.http_orders import PreparedBatch
from seriatim.engine import Side
from seriatim.gateways.http import mass_cancel, resume, schema
from seriatim.gateways.http.auth import Authenticator, KeyHolder
from seriatim.gateways.http.body import BodyReader
from seriatim.gateways.http.cancel_on_disconnect import ARMED
from seriatim.gateways.http.errors import HttpError, symbol_unverified
from seriatim.gateways.http.keys import Scope
from seriatim.gateways.http.native_orders import NUMBER_MAX, idempotency_key, reject_reason
from seriatim.gateways.http.positions import positions_of
from seriatim.gateways.http.responses import JsonResponse, documented
from seriatim.gateways.http.session_loader import SessionView
from seriatim.gateways.http.session_reader import SessionReader
from seriatim.gateways.http.trading_session import TradingSession
from seriatim.gateways.http.venue_link import VenueLink
from seriatim.schemas import OutcomeKind

CommandNumber = Annotated[int, Path(ge=1, lt=1 << 63)]
LogonNumber = Annotated[int, Query(ge=0)]
CursorText = Annotated[str, Query(pattern=f"^({resume.CURSOR.pattern})?$")]
OrderList = Annotated[list[schema.NewOrder], Field(min_length=1, max_length=schema.ORDERS_MAX)]


class TradingRoutes:
    """The trading request handlers."""

    def __init__(self, auth: Authenticator, venue: VenueLink, reader: SessionReader, bodies: BodyReader) -> None:
        self._auth, self._venue, self._reader, self._bodies = auth, venue, reader, bodies
        self.router = router = APIRouter(tags=["trading"])
        order_path = "/orders/{order_id}"
        one_or_many = schema.Order | list[schema.Outcome]
        body_options = {"body": schema.NewOrder | OrderList, "problems": (404, 408, 409, 413, 504), "key": True}
        router.post("/orders", **documented(one_or_many, 201, **body_options))(self.place_orders)
        router.get("/orders", **documented(list[schema.Order], problems=(404,)))(self.live_orders)
        router.delete("/orders", **documented(schema.Cancelled, problems=(404, 409, 504), key=True))(self.cancel_orders)
        router.get(order_path, **documented(schema.Order, problems=(404,)))(self.one_order)
        router.delete(order_path, **documented(schema.Order, problems=(404, 409, 504), key=True))(self.cancel_order)
        change = documented(schema.Order, body=schema.Change, problems=(404, 408, 409, 413, 504), key=True)
        router.patch(order_path, **change)(self.change_order)
        router.get("/executions", **documented(list[schema.Execution], problems=(409, 410)))(self.executions)
        settled = documented(schema.Settled, problems=(404, 409, 410, 504))
        router.get("/outcomes/{number}", **settled)(self.settle)
        router.get("/positions", **documented(list[schema.Position], problems=(410,)))(self.positions)

    async def place_orders(self, request: Request) -> Response:
        """Place an order, or a list of orders, whose response is a list of results.

        With an Idempotency-Key nothing is executed twice: for a day, a retry gets the original response, from any
        gateway and after any crash.
        """
        caller = self._auth.authorize(request, Scope.TRADE)
        trader = await self._venue.trader(caller, request)
        body, keys = await self._bodies.read(request), (caller.key_hash, idempotency_key(request))
        prepare = partial(trader.orders.prepare_request, keys, None, body, trader.session.logic_version)
        prepared, is_verified = prepare(), True
        if _lacks_instrument(prepared):
            is_verified = await self._venue.instruments.look_up()
            prepared = prepare()
        if not isinstance(prepared, PreparedBatch):
            raise HttpError(*prepared) if prepared and is_verified else symbol_unverified()
        if not is_verified:
            prepared.mark_symbols_unverified()
        await self._venue.ensure_reachable()
        caller.take_orders(prepared.order_count)
        response = await trader.run_request(prepared)
        return JsonResponse(response.body, response.status)

    async def live_orders(self, request: Request, query: Annotated[schema.OrderFilter, Query()]) -> Response:
        """List your live orders, oldest first: all, or those that match every filter."""
        view = await self._read(request)
        if query.instrument is not None:
            await self._venue.instruments.find(query.instrument)
        side = None if query.side is None else Side[query.side.upper()]
        select = partial(view.orders.live_orders, query.instrument, side, query.account, query.client_order_id)
        return JsonResponse(await self._venue.instruments.with_terms(select))

    async def one_order(self, request: Request, order_id: int) -> Response:
        """Get the current state of an order that is live, or has ended recently."""
        return await self._current_order(await self._read(request), order_id)

    async def cancel_order(self, request: Request, order_id: int) -> Response:
        """Cancel the open quantity of an order. No rate limit applies."""
        caller = self._auth.authorize_cancel(request)
        return await self._change(request, caller, await self._venue.trader(caller, request), order_id, None)

    async def change_order(self, request: Request, order_id: int) -> Response:
        """Change the price, the quantity or both of a live order. It keeps its time priority if the price is unchanged
        and the quantity does not rise.
        """
        caller = self._auth.authorize(request, Scope.TRADE)
        trader = await self._venue.trader(caller, request)
        body = await self._bodies.read(request)
        caller.take_orders(1)
        return await self._change(request, caller, trader, order_id, body)

    async def cancel_orders(self, request: Request, query: Annotated[schema.CancelFilter, Query()]) -> Response:
        """Cancel all your orders, or those that match every filter. No rate limit applies."""
        trader = await self._venue.trader(self._auth.authorize_cancel(request), request)
        key = idempotency_key(request)
        if query.client_order_id is None:
            count = await mass_cancel.cancel_all(self._venue, trader, query.instrument, key)
        else:
            count = await mass_cancel.cancel_named(self._venue, trader, query.client_order_id, query.instrument, key)
        return JsonResponse({"orders": count})

    async def executions(self, request: Request, after: int = 0, cursor: CursorText = "") -> Response:
        """List your executions, from the last 10,000: those after the one with this `cursor`, or with the number
        `after`. A busted trade appears a second time, with `busted` set.
        """
        owner = self._auth.authorize(request, Scope.READ).owner
        start = resume.parse_point(after, cursor)
        view = await resume.session_at(self._venue, self._reader, owner, start)
        if text := await self._venue.instruments.with_terms(lambda: view.orders.executions(start)):
            return JsonResponse(text)
        raise HttpError(
            410, "too_long_ago", "this position is too old; omit `after` and `cursor`, or use GET /history/executions"
        )

    async def settle(self, request: Request, number: CommandNumber, logon: LogonNumber = 0) -> Response:
        """Get the outcome of a request that timed out with status 504, at the URL in that response. The outcome is
        final: a command that has not been executed never will be.
        """
        caller = self._auth.authorize(request, Scope.TRADE)
        session = await self._reader.find(caller.owner)
        if not isinstance(session, TradingSession) and session.is_connected and session.next_in >= ARMED:
            # Only a logon makes the outcome final, and it would close the WebSockets that keep the orders alive.
            message = "another gateway holds this key's session with cancel-on-disconnect; ask there, or try again"
            raise HttpError(503, "venue_busy", message, retry_after_s=1.0)
        trader = await self._venue.trader(caller, request)
        result = await trader.outcome(number, logon)
        if result is None:
            return JsonResponse({"executed": False})
        settled: dict[str, Any] = {"executed": result.outcome != OutcomeKind.NOT_EXECUTED}
        if result.order_id:
            settled["order_id"] = result.order_id
        if (reason := reject_reason(result)) is not None:
            settled["reason"] = reason.name.lower()
        return JsonResponse(settled)

    async def positions(self, request: Request) -> Response:
        """List your net position, average price, realized profit and fees in each instrument that you have traded."""
        view = await self._read(request)
        if not view.orders.is_partial:
            return JsonResponse(positions_of(await self._venue.instruments.with_terms(view.orders.positions)))
        raise HttpError(410, "too_long_ago", "the venue no longer has this key's first trades; keep your own positions")

    async def _read(self, request: Request) -> SessionView:
        return await self._reader.read(self._auth.authorize(request, Scope.READ).owner)

    async def _change(
        self, request: Request, caller: KeyHolder, trader: TradingSession, order_id: int, body: bytes | None
    ) -> JsonResponse:
        """Replace an order according to `body`, or cancel it if `body` is None."""
        keys = caller.key_hash, idempotency_key(request)
        if not 0 < order_id <= NUMBER_MAX:
            raise unknown_order(order_id)
        prepared = await self._venue.instruments.with_terms(
            lambda: trader.orders.prepare_request(keys, order_id, body, trader.session.logic_version)
        )
        if not isinstance(prepared, PreparedBatch):
            raise HttpError(*prepared)
        caller.check_not_revoked()
        try:
            response = await trader.run_request(prepared)
        except HttpError as error:
            if error.code != "done_before":
                raise
            return await self._current_order(trader, order_id)  # the order, or its instrument, was not known
        return JsonResponse(response.body, response.status)

    async def _current_order(self, view: SessionView, order_id: int) -> JsonResponse:
        """Respond with an order's current state. Raises HttpError if there is no such order."""
        if 0 <= order_id <= NUMBER_MAX and (
            text := await self._venue.instruments.with_terms(lambda: view.orders.order(order_id))
        ):
            return JsonResponse(text)
        raise unknown_order(order_id)


def _lacks_instrument(prepared: PreparedBatch | tuple[int, str, str] | None) -> bool:
    if isinstance(prepared, PreparedBatch):
        return prepared.lacks_instrument
    return prepared is None or prepared[1] == "unknown_instrument"


def unknown_order(order_id: int) -> HttpError:
    """Return the error for an order that does not exist or belongs to another owner."""
    return HttpError(
        404, "unknown_order", f"you have no order {order_id}, or it ended long ago (see GET /history/orders)"
    )
