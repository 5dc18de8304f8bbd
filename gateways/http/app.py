"""The ASGI application: routes, error handlers and the OpenAPI description."""

import asyncio
import functools
from collections.abc import Awaitable, Callable
from http import HTTPMethod

from fastapi import Depends, FastAPI, Request, Response
from fastapi.exceptions import RequestValidationError
from fastapi.middleware.cors import CORSMiddleware
from pydantic.json_schema import models_json_schema
from starlette.exceptions import HTTPException
from starlette.routing import Match
from starlette.types import ASGIApp

from seriatim._common.log import Log
from seriatim.errors import SeriatimError
from seriatim.gateways.http import schema
from seriatim.gateways.http.auth import Authenticator
from seriatim.gateways.http.body import BodyReader
from seriatim.gateways.http.errors import HttpError
from seriatim.gateways.http.market_data import MarketDataServer
from seriatim.gateways.http.page import PageRoutes
from seriatim.gateways.http.responses import MODEL, JsonResponse, error_response, to_json
from seriatim.gateways.http.routes.administration import AdministrationRoutes
from seriatim.gateways.http.routes.funds import FundsRoutes
from seriatim.gateways.http.routes.history import HistoryRoutes
from seriatim.gateways.http.routes.market import MarketRoutes
from seriatim.gateways.http.routes.operations import OperationRoutes
from seriatim.gateways.http.routes.order_entry import OrderEntryRoutes
from seriatim.gateways.http.routes.stream import StreamRoutes
from seriatim.gateways.http.routes.trading import TradingRoutes
from seriatim.gateways.http.session_reader import SessionReader
from seriatim.gateways.http.settings import HttpConfig
from seriatim.gateways.http.venue_link import VenueLink

log = Log("seriatim.http")

EMPTY_BODIES = (b"", b"{}", b"null")
"""Request bodies that count as empty. Some clients send one of these with every request."""
EXPOSED_HEADERS = "Retry-After", "WWW-Authenticate", "Allow", "Date"
"""The headers of the API that a browser would hide from a page of another origin."""
DESCRIPTION = """
Order entry, executions and market data of a venue. An order is on the venue's disk before its response is sent.

Requests need an API key, `Authorization: Bearer KEY`, unless the operator has made market data public. Errors have a
stable code (`error`) for programs and a text (`message`) for people.

The WebSocket `/trade` takes a `TradeRequest` or a list of them, and responds with a `TradeResponse` for each. The
WebSocket `/stream` sends orders and executions. Both take the parameter `cancel_on_disconnect`, in seconds.
"""


def make_app(
    config: HttpConfig,
    venue: VenueLink,
    bodies: BodyReader,
    market_data: MarketDataServer,
    auth: Authenticator,
    *,
    reader: SessionReader,
) -> ASGIApp:
    """Build the application. `venue` must be connected; the caller manages `bodies` and `market_data`."""
    trading = TradingRoutes(auth, venue, reader, bodies)
    # This also removes FastAPI's documentation pages, whose third-party scripts could read API keys.
    app = FastAPI(title="Seriatim", version="1", description=DESCRIPTION, openapi_url=None)
    app.add_route("/openapi.json", _openapi(app), include_in_schema=False)
    app.router.redirect_slashes = False  # /orders/ may be /orders/ID without its id
    input_checks = [Depends(_input_check(bodies, auth))]
    app.include_router(trading.router, dependencies=input_checks)
    app.include_router(FundsRoutes(auth, venue, reader).router, dependencies=input_checks)
    market = MarketRoutes(auth, market_data, config, venue, reader.funds)
    app.include_router(market.router, dependencies=[Depends(_input_check(bodies, auth, is_private=False))])
    app.include_router(StreamRoutes(auth, venue, reader).router)
    app.include_router(OrderEntryRoutes(auth, venue).router)
    app.include_router(HistoryRoutes(auth, venue, reader).router, dependencies=input_checks)
    app.include_router(AdministrationRoutes(auth, venue, bodies).router, dependencies=input_checks)
    operations = OperationRoutes(auth, config.venue)
    app.include_router(operations.router, dependencies=input_checks)
    app.include_router(PageRoutes(market.address).router)
    app.add_api_route("/ready", _ready(venue), responses={503: {"model": schema.Problem}}, tags=["operation"])
    app.add_exception_handler(HttpError, _on_http_error)
    app.add_exception_handler(RequestValidationError, _on_invalid_request)
    app.add_exception_handler(SeriatimError, _on_venue_error)
    app.add_exception_handler(HTTPException, _on_no_route)
    if config.origins:
        return CORSMiddleware(
            app,
            list(config.origins),
            allow_methods=["*"],
            allow_headers=["*"],
            expose_headers=EXPOSED_HEADERS,
            max_age=3_600,
        )
    return app


def check_parameters(request: Request) -> None:
    """Refuse a query parameter that the route does not have, or that has two values. Raises HttpError."""
    fields = request.scope["route"].dependant.query_params  # each is one parameter, or a model of several
    parameters = [name for each in fields for name in getattr(each.field_info.annotation, "model_fields", [each.alias])]
    for name in request.query_params:
        if name not in parameters:
            hint = f"its parameters are: {', '.join(parameters)}" if parameters else "it takes none"
            if request.method in ("POST", "PATCH"):
                hint = "send the fields in the body, as JSON"
            raise HttpError(422, "invalid_request", f"this request has no parameter {name!r}; {hint}")
        if len(set(request.query_params.getlist(name))) > 1:
            raise HttpError(422, "invalid_request", f"the parameter {name!r} takes one value")


def _input_check(
    bodies: BodyReader, auth: Authenticator, *, is_private: bool = True
) -> Callable[[Request], Awaitable[None]]:
    async def check(request: Request) -> None:
        """Refuse input that the route would ignore: `DELETE /orders` with an ignored filter would cancel all orders.
        Then look up a customer's key. Raises HttpError.
        """
        check_parameters(request)
        if request.method in ("GET", "DELETE") and (await bodies.read(request)).strip() not in EMPTY_BODIES:
            raise HttpError(422, "invalid_request", f"{request.method} takes no body; a filter belongs in the query")
        await auth.look_up(request, must_be_current=is_private and request.method == "GET")

    return check


def _ready(venue: VenueLink) -> Callable[[], Awaitable[schema.Ready]]:
    async def ready() -> schema.Ready:
        """Report whether the venue is reachable. Intended for load balancers, so it needs no key. During a failover
        it waits, like other requests.
        """
        await venue.ensure_reachable()
        return schema.Ready(ready=True)

    return ready


def _openapi(app: FastAPI) -> Callable[[Request], Awaitable[Response]]:
    """Return the handler of /openapi.json. The description takes long to build, so its first request does that."""
    building = functools.cache(lambda: asyncio.create_task(asyncio.to_thread(_describe, app)))

    async def openapi(_: Request) -> Response:
        return JsonResponse(await asyncio.shield(building()))

    return openapi


def _describe(app: FastAPI) -> bytes:
    """Encode the OpenAPI description, including the bodies that handlers parse themselves."""
    description = app.openapi()
    components = description["components"]
    models = schema.TradeRequest, schema.TradeResponse  # they refer to the bodies of orders and changes
    _, bodies = models_json_schema([(model, "validation") for model in models], ref_template=MODEL)
    components["schemas"] = bodies["$defs"] | components["schemas"]
    for model in components["schemas"].values():
        for field in model.get("properties", {}).values():
            field.pop("default", None)  # openapi-typescript makes a field with a default a required one
    components["securitySchemes"] = {"key": {"type": "http", "scheme": "bearer"}}
    return to_json(description).encode()


async def _on_http_error(_: Request, error: Exception) -> Response:
    assert isinstance(error, HttpError)
    return error_response(error)


async def _on_no_route(request: Request, error: Exception) -> Response:
    assert isinstance(error, HTTPException)
    response = await _on_http_error(request, HttpError(error.status_code, "no_such_request", str(error.detail)))
    if error.status_code == 405:
        response.headers["Allow"] = ", ".join(method for method in sorted(HTTPMethod) if _allows(request, method))
    return response


def _allows(request: Request, method: str) -> bool:
    """Return True if a route has this method for the request's path. The connection serves HEAD as GET."""
    scope = {"type": "http", "path": request.scope["path"], "method": "GET" if method == "HEAD" else method}
    return any(route.matches(scope)[0] is Match.FULL for route in request.app.router.routes)


async def _on_venue_error(request: Request, error: Exception) -> Response:
    if isinstance(error, ValueError):  # a value that the gateway failed to validate: a retry would fail too
        raise error
    log.warning("request failed", path=request.url.path, why=str(error))
    return await _on_http_error(request, HttpError(503, "venue_away", str(error), retry_after_s=1.0))


async def _on_invalid_request(request: Request, error: Exception) -> Response:
    assert isinstance(error, RequestValidationError)
    first_error = error.errors()[0]
    parameter = first_error["loc"][:2][-1]  # after it comes the member of a union type
    return await _on_http_error(request, HttpError(422, "invalid_request", f"{parameter}: {first_error['msg']}"))
