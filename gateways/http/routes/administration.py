"""Routes under /admin: halt and resume trading, and disable and enable a user."""

import asyncio
from contextlib import suppress
from typing import TypeVar

from fastapi import APIRouter, Request, Response
from pydantic import ValidationError

from seriatim._common.log import Log
from seriatim._transport.discovery import with_learned_members
from seriatim._transport.state_query import look_up_symbol
from seriatim.client import Client, administer
from seriatim.engine import EventArray, EventKind, SetHalt, SetUserStatus, UserAction
from seriatim.errors import CommandRejected, LogonRefused, OutcomeUnknown
from seriatim.gateways.credentials.node_check import name_credentials
from seriatim.gateways.http import schema
from seriatim.gateways.http.auth import Authenticator, KeyHolder
from seriatim.gateways.http.body import BodyReader
from seriatim.gateways.http.errors import HttpError, key_revoked, rejected
from seriatim.gateways.http.keys import Scope
from seriatim.gateways.http.responses import JsonResponse, documented
from seriatim.gateways.http.venue_link import VenueLink
from seriatim.schemas import CodecError, RefusalReason, RejectReason

Body = TypeVar("Body", bound=schema.RequestBody)
log = Log("seriatim.http")

SESSION_NAME = "admin over http"
"""The session for operator commands. It is separate from the key's trading session, because the response to a resume
may be an auction trade between other users.
"""
PROBLEMS = 404, 408, 409, 413, 504


class AdministrationRoutes:
    """The request handlers under /admin."""

    def __init__(self, auth: Authenticator, venue: VenueLink, bodies: BodyReader) -> None:
        self._auth, self._venue, self._bodies = auth, venue, bodies
        self._session_lock = asyncio.Lock()
        self.router = router = APIRouter(prefix="/admin", tags=["operation"])
        for handler in (self.halt, self.resume):
            router.post(f"/{handler.__name__}", **documented(schema.Done, 200, schema.HaltTarget, PROBLEMS))(handler)
        for handler in (self.disable, self.enable):
            router.post(f"/{handler.__name__}", **documented(schema.Done, 200, schema.UserTarget, PROBLEMS))(handler)

    async def halt(self, request: Request) -> Response:
        """Halt trading in one instrument, or in all. Resting orders stay and can be cancelled."""
        return await self._set_halt(request, on=True)

    async def resume(self, request: Request) -> Response:
        """Lift the halt of one instrument, or of all."""
        return await self._set_halt(request, on=False)

    async def disable(self, request: Request) -> Response:
        """End a user's logons on every route, and refuse new ones. Orders stay, unless cancelled on disconnect."""
        return await self._set_status(request, UserAction.DISABLE)

    async def enable(self, request: Request) -> Response:
        """Let a user log on and trade again."""
        return await self._set_status(request, UserAction.ENABLE)

    async def _set_halt(self, request: Request, *, on: bool) -> Response:
        caller, target = await self._read(request, schema.HaltTarget)
        instrument = None if target.instrument is None else await self._resolve(target.instrument)
        events = await self._execute(caller, SetHalt(instrument, on))
        return JsonResponse({"seq": int(events[0]["seq"])})

    async def _resolve(self, symbol: str) -> int:
        """Ask the node for a symbol's id, so that a halt needs no recorder."""
        with suppress(CodecError):  # it does not fit a symbol's field
            if (found := await asyncio.to_thread(look_up_symbol, self._venue.config, symbol)).matches:
                return found.instrument
        return await self._venue.instruments.find(symbol)

    async def _set_status(self, request: Request, action: UserAction) -> Response:
        caller, target = await self._read(request, schema.UserTarget)
        owner = None if target.key is None else self._auth.owner_named(target.key)
        user = target.user if owner is None else owner.user
        is_own = user in (caller.owner.user, self._venue.config.user) if user else owner == caller.owner
        if is_own and action is UserAction.DISABLE:
            raise HttpError(409, "own_user", "this would lock you out; use `seriatim admin user disable`")
        session = 0 if user or owner is None else await self._venue.session_of(owner)
        if session is None:
            raise HttpError(404, "unknown_key", "this key has never logged on; use `seriatim admin api-key remove`")
        events = await self._execute(caller, SetUserStatus(action, user or "", session))
        done = {"seq": int(events[0]["seq"])}
        for event in events[events["kind"] == EventKind.ADMINISTERED]:
            done["sessions"] = int(event["account"])
        return JsonResponse(done)

    async def _read(self, request: Request, model: type[Body]) -> tuple[KeyHolder, Body]:
        caller = self._auth.authorize(request, Scope.ADMINISTER)
        try:
            target = model.model_validate_json(await self._bodies.read(request), strict=True)
        except ValidationError as error:
            first = error.errors()[0]
            raise HttpError(422, "invalid_request", ": ".join([*map(str, first["loc"][:1]), first["msg"]])) from None
        if len(target.model_fields_set) != 1 or not target.model_dump(exclude_none=True):
            raise HttpError(422, "invalid_request", f"send exactly one of {' and '.join(model.model_fields)}")
        await self._venue.check_enabled(caller.owner)
        await self._venue.ensure_reachable()
        return caller, target

    async def _execute(self, caller: KeyHolder, command: SetHalt | SetUserStatus) -> EventArray:
        def call() -> EventArray:
            client = Client(with_learned_members(self._venue.config), name=SESSION_NAME, on_behalf_of=caller.owner.user)
            name_credentials(client, [caller.credential])
            with client:
                return administer(client, command)

        async with self._session_lock:
            caller.check_not_revoked()
            log.info("an operator's command is sent", key=caller.key.name, command=repr(command))
            try:
                return await asyncio.to_thread(call)
            except LogonRefused as error:
                if error.reason == RefusalReason.CREDENTIAL_REVOKED:
                    raise key_revoked() from error
                raise
            except CommandRejected as error:
                raise rejected(RejectReason(error.reason)) from error
            except OutcomeUnknown as error:
                raise HttpError(
                    504, "outcome_unknown", "the venue did not respond; it is safe to repeat this"
                ) from error
