"""A member's calls for gateways: their long polls, the edits of their files, and the commands that concern them.

The leader enforces a revocation whatever a gateway does. The waits here only make it orderly: a gateway gets a preview
while it can still write a FIX `Logout` to the log, and a command returns when the gateways have its result.
"""

import os
import re
import secrets
import threading
import time
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Any

from seriatim._reload.apply import member_processes
from seriatim._reload.gateway_clients import gateway_clients
from seriatim.auth._credentials import FINGERPRINT_BYTES, KINDS
from seriatim.cluster.peer_service.calls import Call, Caller, Handler, is_administrator, is_member
from seriatim.cluster.peer_service.protocol import Fields, PeerError
from seriatim.cluster.settings.calls import commit
from seriatim.cluster.settings.differences import STATES, Difference, kind_of, report
from seriatim.cluster.settings.gateways.own_file import OwnFile
from seriatim.cluster.settings.gateways.view import POLL_S, GatewayView, view_of
from seriatim.cluster.settings.keeper import UPDATE_TIMEOUT_S, SettingsKeeper
from seriatim.cluster.settings.table import SETTINGS_LOGIC_VERSION, Changes, Plan, Settings
from seriatim.errors import ConfigError
from seriatim.schemas import Roles

APPLY_TIMEOUT_S = 1.5
"""Time in which a gateway applies a response and polls again. After that it counts as gone."""
EDIT_TIMEOUT_S = 3.0
VIEWS_KEPT = 4
"""A poll's view must outlast the calls of a reload. As many gateways keep theirs between two polls."""
DESCRIPTION = "id", "kind", "host", "listen", "version"
OPTIONAL_EDIT_FIELDS = "waiting", "tables", "old_tables", "place", "is_start"


@dataclass(slots=True)
class _Poll:
    """The last poll of a gateway."""

    description: Fields
    file_report: Fields
    preview: Changes | None = None
    ended_at: float | None = None

    @property
    def is_gone(self) -> bool:
        return self.ended_at is not None and time.monotonic() - self.ended_at > APPLY_TIMEOUT_S


class GatewayService:
    """Adds its handlers to the keeper's peer service."""

    def __init__(self, keeper: SettingsKeeper) -> None:
        self._keeper, handlers = keeper, keeper.service.handlers
        self._polls: dict[tuple[str, str], _Poll] = {}
        self._sent: dict[str, dict[str, GatewayView]] = {}
        """The last views of each gateway by token. One that has `known` such a token gets only the changes."""
        self._polled = threading.Condition()
        handlers["gateway view"] = Handler(self._serve_poll, _is_gateway)
        handlers["gateway edit"] = Handler(self._edit, _is_gateway)
        handlers["gateway clients"] = Handler(_list_clients, _may_name_owners)
        handlers["await gateways"] = Handler(self._await_own, is_member)
        keeper.service.host_reports["remote_gateways"] = lambda: [poll.description for poll in self._connected()]
        keeper.service.file_reports.append(lambda: [poll.file_report for poll in self._connected()])

    def update(self, plan: Plan, timeout_s: float = UPDATE_TIMEOUT_S, sender: str = "") -> Settings:
        """Like `SettingsKeeper.update`, with the waits for the gateways other than `sender`."""
        concerned = set[str]()

        def previewed(settings: Settings) -> Changes:
            changes = plan(settings)
            kinds = {*map(kind_of, changes)}
            for gateway in [each for each, kind in KINDS.items() if kind in kinds and each not in concerned]:
                concerned.add(gateway)
                if "revoked" in kinds:
                    self._await_all(gateway, preview=changes, sender=sender)
            return changes

        settings = self._keeper.update(previewed, timeout_s)
        for gateway in concerned:
            self._await_all(gateway, revision=settings.revision, sender=sender)
        return settings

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

    def _response(self, call: Call, settings: Settings, kind: str, listed: dict[str, str]) -> Fields:
        leads = bool(self._keeper.service.status.get("serving"))
        peers = [(member.id, member.peer) for member in self._keeper.cluster.members]
        view, token, gateway = view_of(settings, kind, listed), secrets.token_hex(8), str(call.fields["gateway"]["id"])
        with self._polled:
            sent, ids = self._sent.get(gateway, {}), {poll.description["id"] for poll in self._connected()}
            others = [each for each in self._sent if each not in ids][-VIEWS_KEPT:]
            self._sent = {it: each for it, each in self._sent.items() if it != gateway and (it in ids or it in others)}
            self._sent[gateway] = dict([*sent.items(), (token, view)][-VIEWS_KEPT:])
        base = sent.get(str(call.fields.get("known")))
        fields = {"view": view.as_json()} if base is None else {"view_changes": view.since(base)}
        return fields | {"token": token, "leads": leads, "peers": peers, "rotated": view.rotated}

    def _serve_poll(self, call: Call) -> Fields:
        self._current()
        description = {name: str(call.fields["gateway"][name])[:256] for name in DESCRIPTION}
        kind, revision = KINDS[description["kind"]], int(call.fields["after"])
        differences = [
            Difference(str(name), state, str(text)) for name, state, text in call.fields.get("differences", ())
        ]
        file_report = report(str(call.fields.get("place")), differences)
        file_report["counts"] = {it: int(each) for it, each in call.fields.get("counts", {}).items() if it in STATES}
        poll = _Poll(description | {"user": call.caller.user, "revision": revision}, file_report)
        with self._polled:
            self._connected()
            self._polls[call.caller.user, description["id"]] = poll
            self._polled.notify_all()
        self._keeper.await_change(revision, POLL_S, lambda: poll.preview is not None)
        poll.ended_at, preview = time.monotonic(), poll.preview or {}
        if (settings := self._current()).revision == revision and call.fields.get("has_view") and not preview:
            return {}
        response = self._response(call, settings.changed(preview), kind, _checked(call.fields["listed"]))
        return response | {"is_preview": bool(preview)}

    def _edit(self, call: Call) -> Fields:
        fields, settings = call.fields, self._current()
        gateway, old, new = fields["gateway"], _checked(fields["old"]), _checked(fields["new"])
        listed = _checked(fields["listed"]) if "listed" in fields else new
        more = {name: fields[name] for name in OPTIONAL_EDIT_FIELDS if name in fields}
        file = OwnFile(KINDS[gateway["kind"]], call.caller.user, old, new, fields["pins"], fields["restorable"], **more)
        if not settings.revision or fields.get("only_reads"):
            return self._response(call, settings, file.kind, listed)
        outcome = file.plan(settings) if fields["is_trial"] or old == new else None
        if outcome and (fields["is_trial"] or not outcome.changes):
            settings = settings.changed(outcome.changes)
        else:
            update = partial(self.update, timeout_s=EDIT_TIMEOUT_S, sender=gateway["id"])
            outcome, settings = commit(update, file.plan, is_trial=False), self._keeper.current
        return self._response(call, settings, file.kind, listed) | {"objections": outcome.objections}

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


def _checked(listed: dict[str, Any]) -> dict[str, str]:
    """A malformed fingerprint in the log would stop every member, or name a user's key."""
    with suppress(TypeError):
        if {*map(len, listed.values())} <= {2 * FINGERPRINT_BYTES} and re.fullmatch(
            "[0-9a-f]*", "".join(listed.values())
        ):
            return listed
    raise ConfigError("a fingerprint is malformed")
