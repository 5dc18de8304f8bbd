"""Routes for the caller's balances, fee rates and statement."""

from collections import defaultdict
from decimal import Decimal
from typing import Annotated

from fastapi import APIRouter, Query, Request, Response

from seriatim.engine import Balance, Funds, tenant_owner
from seriatim.engine.amounts import EXACT
from seriatim.engine.funds import effective_fees
from seriatim.gateways.http import schema
from seriatim.gateways.http.auth import Authenticator
from seriatim.gateways.http.errors import recorder_too_old
from seriatim.gateways.http.key_directory import Owner
from seriatim.gateways.http.keys import Scope
from seriatim.gateways.http.responses import JsonResponse, documented
from seriatim.gateways.http.session_reader import SessionReader
from seriatim.gateways.http.statements import Statements
from seriatim.gateways.http.venue_link import VenueLink


class FundsRoutes:
    """The handlers of /balances, /fees and /statement."""

    def __init__(self, auth: Authenticator, venue: VenueLink, reader: SessionReader) -> None:
        self._auth, self._venue, self._reader = auth, venue, reader
        self._statements = Statements(venue)
        self.router = APIRouter(tags=["trading"])
        self.router.get("/balances", **documented(list[schema.Balance]))(self.balances)
        self.router.get("/fees", **documented(list[schema.FeeRates]))(self.fees)
        self.router.get("/statement", **documented(schema.StatementPage, problems=(409,)))(self.statement)

    async def balances(self, request: Request) -> Response:
        """List your wallets, by account and asset. They reflect all that the venue has acknowledged."""
        _, funds = await self._read(request)
        pending = defaultdict[tuple[int | str, str], Decimal](Decimal)
        for each in funds.withdrawals:
            pending[each.account, each.asset] = EXACT.add(pending[each.account, each.asset], each.amount)
        return JsonResponse([_balance(each, pending[each.account, each.asset]) for each in funds.balances])

    async def fees(self, request: Request) -> Response:
        """List your own maker and taker rates in each instrument that has assets."""
        owner, funds = await self._read(request)
        return JsonResponse(_fee_rates(funds, owner))

    async def statement(self, request: Request, query: Annotated[schema.StatementQuery, Query()]) -> Response:
        """List the changes of your wallets through any gateway, newest first, as far back as the venue keeps them."""
        caller = self._auth.authorize(request, Scope.READ)
        page = await self._statements.page(caller.owner.user, await self._tenant_of(caller.owner), query)
        caller.check_not_revoked()
        return JsonResponse(page)

    async def _tenant_of(self, owner: Owner) -> str:
        """Return the owner's label, which is empty for a user."""
        await self._reader.find(owner)  # refuses an owner that is disabled or not listed
        return "" if owner.user else await self._venue.session_name(owner)

    async def _read(self, request: Request) -> tuple[str, Funds]:
        """Return the engine's name of the caller's owner, and its funds."""
        caller = self._auth.authorize(request, Scope.READ)
        owner = caller.owner
        tenant = await self._tenant_of(owner)
        if (funds := await self._reader.funds.read(owner.user, tenant)) is None:
            raise recorder_too_old()
        caller.check_not_revoked()  # a reload may have given its name to another key
        return owner.user or tenant_owner(tenant, self._venue.config.user), funds


def _fee_rates(funds: Funds, owner: str) -> list[dict[str, str]]:
    return [
        {"instrument": terms.symbol, "maker_fee": f"{maker:f}", "taker_fee": f"{taker:f}"}
        for terms, maker, taker in sorted(effective_fees(funds, owner), key=lambda rates: rates[0].symbol)
    ]


def _balance(balance: Balance, withdrawing: Decimal) -> dict[str, str | int]:
    amounts = {"total": balance.total, "held": balance.held, "available": balance.available}
    if withdrawing:
        amounts["withdrawing"] = EXACT.quantize(withdrawing, balance.total)
    return {"account": balance.account, "asset": balance.asset} | {name: f"{it:f}" for name, it in amounts.items()}
