"""A member's calls for gateways: their long polls, the edits of their files, and the commands that concern them.

The leader enforces a revocation whatever a gateway does. The waits here only make it orderly: a gateway gets a preview
while it can still write a FIX `Logout` to the log, and a command returns when the gateways have its result.
"""

import os
import re
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import asdict, dataclass
from typing import Any

from seriatim._reload.apply import member_processes
from seriatim._reload.change import Change
from seriatim._reload.gateway_clients import gateway_clients
from seriatim.auth._credentials import FINGERPRINT_BYTES, KINDS
from seriatim.cluster.peer_service.calls import Call, Caller, Handler, is_administrator, is_member
from seriatim.cluster.peer_service.protocol import Fields, PeerError
from seriatim.cluster.settings.gateways.edits import FileEdit
from seriatim.cluster.settings.gateways.entries import plan_command
from seriatim.cluster.settings.gateways.view import POLL_S, view_of
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.table import SETTINGS_LOGIC_VERSION, Changes, Settings
from seriatim.errors import ConfigError
from seriatim.schemas import Roles

APPLY_TIMEOUT_S = 1.5
"""Time in which a gateway applies a response and polls again. After that it counts as gone."""
EDIT_TIMEOUT_S = 3.0
DESCRIPTION = "id", "kind", "host", "listen", "version"


@dataclass(slots=True)
class _Poll:
    """The last poll of a gateway."""

    description: Fields
    preview: Changes | None = None
    ended_at: float | None = None

    @property
    def is_gone(self) -> bool:
        return self.ended_at is not None and time.monotonic() - self.ended_at > APPLY_TIMEOUT_S


class GatewayService:
    """Adds its handlers to the keeper's peer service, and extends the handler `commit change`."""

    def __init__(self, keeper: SettingsKeeper) -> None:
        self._keeper, handlers = keeper, keeper.service.handlers
        self._polls: dict[tuple[str, str], _Poll] = {}
        self._polled = threading.Condition()
        self._commit_change: Callable[[Call], Fields] = handlers["commit change"].serve
        handlers["commit change"] = Handler(self._commit, is_administrator)
        handlers["gateway view"] = Handler(self._serve_poll, _is_gateway)
        handlers["gateway edit"] = Handler(self._edit, _is_gateway)
        handlers["gateway clients"] = Handler(_list_clients, _may_name_owners)
        handlers["await gateways"] = Handler(self._await_own, is_member)
        keeper.service.host_reports["remote_gateways"] = lambda: [poll.description for poll in self._connected()]

    def _connected(self) -> list[_Poll]:
        with self._polled:
            self._polls = {key: poll for key, poll in self._polls.items() if not poll.is_gone}
            return list(self._polls.values())

    def _current(self) -> Settings:
        """Raises PeerError if another member may have newer settings."""
        status, settings = self._keeper.service.status, self._keeper.current
        if status.get("state") != "running" or not status.get("leader") or self._keeper.stopping.is_set():
            raise PeerError(f"member {self._keeper.node_id} follows no leader")
        if not settings.revision and not 0 < status["logic_version"] < SETTINGS_LOGIC_VERSION:
            settings = self._keeper.await_change(0, APPLY_TIMEOUT_S)
            if not settings.revision:
                raise PeerError(f"member {self._keeper.node_id} has no settings yet")
        return settings

    def _response(self, settings: Settings, kind: str, listed: dict[str, str]) -> Fields:
        leads = bool(self._keeper.service.status.get("serving"))
        peers = [(member.id, member.peer) for member in self._keeper.cluster.members]
        return {"view": asdict(view_of(settings, kind, listed)), "leads": leads, "peers": peers}

    def _serve_poll(self, call: Call) -> Fields:
        self._current()
        description = {name: str(call.fields["gateway"][name])[:256] for name in DESCRIPTION}
        kind, revision = KINDS[description["kind"]], int(call.fields["after"])
        poll = _Poll(description | {"user": call.caller.user, "revision": revision})
        with self._polled:
            self._connected()
            self._polls[call.caller.user, description["id"]] = poll
            self._polled.notify_all()
        self._keeper.await_change(revision, POLL_S, lambda: poll.preview is not None)
        poll.ended_at, preview = time.monotonic(), poll.preview or {}
        response = self._response(self._current().changed(preview), kind, _checked(call.fields["listed"]))
        return response | {"is_preview": bool(preview)}

    def _edit(self, call: Call) -> Fields:
        fields, settings = call.fields, self._current()
        gateway, old, new = fields["gateway"], _checked(fields["old"]), _checked(fields["new"])
        edit = FileEdit(KINDS[gateway["kind"]], call.caller.user, old, new, fields["pins"], fields["restorable"])
        changes = edit.plan(settings) if settings.revision else {}
        if fields["is_trial"] or not settings.revision or not (changes or old != new):
            return self._response(settings.changed(changes), edit.kind, new)
        if is_revocation := _revokes(changes):
            self._await_all(gateway["kind"], preview=changes, sender=gateway["id"])
        settings = self._keeper.update(edit.plan, EDIT_TIMEOUT_S)
        if is_revocation:
            self._await_all(gateway["kind"], revision=settings.revision, sender=gateway["id"])
        return self._response(settings, edit.kind, new)

    def _commit(self, call: Call) -> Fields:
        change = Change(**call.fields["change"])
        if change.target not in KINDS:
            return self._commit_change(call)
        before = self._keeper.update(lambda _: {})
        if _revokes(changes := before.differing(plan_command(change, before))):
            self._await_all(change.target, preview=changes)
        result = self._commit_change(call)
        self._await_all(change.target, revision=result["revision"])
        is_unknown = change.action != "add" and f"{KINDS[change.target]}/{change.name}" not in before.entries
        return result | {"is_unknown": is_unknown}

    def _await_all(self, kind: str, *, preview: Changes | None = None, revision: int = 0, sender: str = "") -> None:
        """Wait briefly until the gateways of all members, except `sender`, have applied a preview or a revision."""
        members = self._keeper.cluster.members
        fields = {"kind": kind, "preview": preview, "revision": revision, "sender": sender}
        pool = ThreadPoolExecutor(len(members))
        wait([pool.submit(self._keeper.call, each.id, "await gateways", **fields) for each in members], APPLY_TIMEOUT_S)
        pool.shutdown(wait=False)

    def _await_own(self, call: Call) -> Fields:
        fields, deadline, previewed = call.fields, time.monotonic() + APPLY_TIMEOUT_S, set[str]()

        def is_done(poll: _Poll) -> bool:
            gateway = poll.description
            if gateway["kind"] != fields["kind"] or gateway["id"] == fields["sender"]:
                return True
            if fields["preview"] and gateway["id"] not in previewed and poll.ended_at is None:
                previewed.add(gateway["id"])
                poll.preview = fields["preview"]
                self._keeper.wake()
            return poll.ended_at is None and poll.preview is None and gateway["revision"] >= fields["revision"]

        with self._polled:
            while [poll for poll in self._connected() if not is_done(poll)] and time.monotonic() < deadline:
                self._polled.wait(deadline - time.monotonic())
        return {}


def _list_clients(call: Call) -> Fields:
    return {"clients": list(gateway_clients(member_processes(os.getpid()), call.fields["client"]))}


def _may_name_owners(caller: Caller) -> bool:
    return is_administrator(caller) or bool(caller.roles & (Roles.TREASURY | Roles.ADMINISTER))


def _is_gateway(caller: Caller) -> bool:
    return caller.kind == "user" and (not caller.user or bool(caller.roles & Roles.GATEWAY))


def _revokes(changes: Changes) -> bool:
    return any(name.startswith("revoked/") for name in changes)


def _checked(listed: dict[str, Any]) -> dict[str, str]:
    """A malformed fingerprint in the log would stop every member, or name a user's key."""
    pattern = f"[0-9a-f]{{{2 * FINGERPRINT_BYTES}}}"
    if not all(name.isprintable() and re.fullmatch(pattern, str(each)) for name, each in listed.items()):
        raise ConfigError("a name has control characters, or its fingerprint is malformed")
    return {name: str(each) for name, each in listed.items()}
