"""Routes for the caller's balances and fee rates."""

from collections.abc import Iterator

from fastapi import APIRouter, Request, Response

from seriatim.engine import Balance, Funds, tenant_owner
from seriatim.engine.funds import effective_fees
from seriatim.gateways.http import schema
from seriatim.gateways.http.auth import Authenticator
from seriatim.gateways.http.errors import recorder_too_old
from seriatim.gateways.http.keys import Scope
from seriatim.gateways.http.responses import JsonResponse, documented
from seriatim.gateways.http.session_reader import SessionReader
from seriatim.gateways.http.venue_link import VenueLink


class FundsRoutes:
    """The handlers of /balances and /fees."""

    def __init__(self, auth: Authenticator, venue: VenueLink, reader: SessionReader) -> None:
        self._auth, self._venue, self._reader = auth, venue, reader
        self.router = APIRouter(tags=["trading"])
        self.router.get("/balances", **documented(list[schema.Balance]))(self.balances)
        self.router.get("/fees", **documented(list[schema.FeeRates]))(self.fees)

    async def balances(self, request: Request) -> Response:
        """List your wallets, by account and asset. They reflect all that the venue has acknowledged."""
        _, funds = await self._read(request)
        return JsonResponse([_balance(each) for each in funds.balances])

    async def fees(self, request: Request) -> Response:
        """List your own maker and taker rates in each instrument that has assets."""
        owner, funds = await self._read(request)
        return JsonResponse(list(_fee_rates(funds, owner)))

    async def _read(self, request: Request) -> tuple[str, Funds]:
        """Return the engine's name of the caller's owner, and its funds."""
        caller = self._auth.authorize(request, Scope.READ)
        owner = caller.owner
        await self._reader.find(owner)  # refuses an owner that is disabled or not listed
        tenant = "" if owner.user else await self._venue.session_name(owner)
        if (funds := await self._reader.funds.read(owner.user, tenant)) is None:
            raise recorder_too_old()
        caller.check_not_revoked()  # a reload may have given its name to another key
        return owner.user or tenant_owner(tenant, self._venue.config.user), funds


def _fee_rates(funds: Funds, owner: str) -> Iterator[dict[str, str]]:
    """This runs in the event loop, so instruments with equal rates share one computation."""
    own, known = {entry.instrument: entry for entry in funds.fees}, dict[object, dict[str, str]]()
    for it in sorted(funds.instruments, key=lambda it: it.terms.symbol):
        entry = own.get(it.terms.id) or own.get(None)
        if (key := (it.maker_fee, it.taker_fee, it.fee_cap, entry)) not in known:
            rates = effective_fees(Funds(instruments=(it,), fees=(entry,) if entry else ()), owner, it.terms.id)
            assert rates is not None
            known[key] = {"maker_fee": f"{rates[0]:f}", "taker_fee": f"{rates[1]:f}"}
        if it.terms.id not in funds.retired:
            yield {"instrument": it.terms.symbol, **known[key]}


def _balance(balance: Balance) -> dict[str, str | int]:
    amounts = {"total": balance.total, "held": balance.held, "available": balance.available}
    return {"account": balance.account, "asset": balance.asset} | {name: f"{it:f}" for name, it in amounts.items()}
