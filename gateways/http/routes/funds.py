"""Routes for the caller's balances and fee rates."""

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
        return JsonResponse(_fee_rates(funds, owner))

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


def _fee_rates(funds: Funds, owner: str) -> list[dict[str, str]]:
    return [
        {"instrument": terms.symbol, "maker_fee": f"{maker:f}", "taker_fee": f"{taker:f}"}
        for terms, maker, taker in sorted(effective_fees(funds, owner), key=lambda rates: rates[0].symbol)
    ]


def _balance(balance: Balance) -> dict[str, str | int]:
    amounts = {"total": balance.total, "held": balance.held, "available": balance.available}
    return {"account": balance.account, "asset": balance.asset} | {name: f"{it:f}" for name, it in amounts.items()}
