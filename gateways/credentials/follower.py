"""Reports the edits of a gateway's file to its cluster, and follows the cluster's credentials on a thread."""

import secrets
import socket
import threading
import time
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from importlib.metadata import version
from pathlib import Path
from typing import Any

from seriatim._common.closeable import Closeable
from seriatim._common.deltas import DerivedTable
from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim._reload.apply import venue_processes
from seriatim._transport.discovery import await_addresses, with_learned_members
from seriatim.auth._credentials import KINDS, credential, issued_fingerprint
from seriatim.client import Link
from seriatim.cluster.clients import watch_of
from seriatim.cluster.peer_service.protocol import Fields, PeerError
from seriatim.cluster.peer_service.source import Source, Stopped
from seriatim.cluster.peer_service.tls import KeyLogon
from seriatim.cluster.settings.differences import REPORTED_MAX, Difference, public, with_objections
from seriatim.cluster.settings.gateways.view import POLL_S, GatewayView
from seriatim.cluster.settings.planner import SECRETS, Objection, Value
from seriatim.cluster.settings.store import is_generated
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, NoAnswer, SeriatimError
from seriatim.gateways.credentials.node_check import revoked_among
from seriatim.gateways.credentials.notes import Notes

log = Log("seriatim.gateway")

CONNECT_TIMEOUT_S = 1.0
CALL_TIMEOUT_S = POLL_S + 2.0
NAME_TIMEOUT_S = 0.001
"""Further time for each credential. A call that is repeated too early only adds to a busy member's work."""
RETRY_MIN_S, RETRY_MAX_S = 0.125, 2.0
"""Pause after all members have failed. At the maximum, which outlasts an election, the gateway asks the node."""
SYNC_TIMEOUT_S = 3.0


class CredentialFollower(Closeable):
    """`values` has each name in the gateway's `file`. For a single node it does nothing, and for a generated file it
    only follows.

    The gateway applies `view` whenever `on_change` is called, and then sets `applied`.
    """

    def __init__(self, kind: str, venue: ClientConfig, values: dict[str, Value], file: Path | None) -> None:
        self._values, listed, self._is_generated = values, _fingerprints(values), is_generated(file)
        self.file, self._place = file, f"{socket.gethostname()}:{file.absolute() if file else kind}"
        self._objections: dict[str, Objection] = {}
        self._compared: tuple[object, list[Difference]] = None, []
        self._log = ThrottledLog("seriatim.gateway")
        self._venue, self._listed, self._watch = venue, listed, watch_of(venue)
        self._description = {"id": secrets.token_hex(8), "kind": kind, "host": socket.gethostname()}
        self._notes = Notes(file if self._watch else None, KINDS[kind], listed, self._tables(values))
        self.view = self._notes.view
        self.on_change: Callable[[], object] | None = None
        self.applied = threading.Event()
        self.applied.set()
        self._lock = threading.Lock()
        """Held while the view or the notes change."""
        self._stopping, self._retry, self._attempted = threading.Event(), threading.Event(), threading.Event()
        self._thread = threading.Thread(target=self._run, name="seriatim-credentials", daemon=True)
        self._member, self._is_connected, self._pause_s = 0, False, RETRY_MIN_S
        self._received: tuple[str, GatewayView] = "", self.view
        """The last view from a member, with its token."""
        self._has_whole_file = 0
        """The member that has accepted a report of the whole file on the current connection, and takes partial ones."""
        self._link: Link | None = None
        self._peers: dict[int, str] = {}
        """The members' peer addresses in the last response, because the cluster file may lack some."""

    @property
    def is_cluster(self) -> bool:
        """True once `sync` has found the venue to be a cluster."""
        return self._thread.ident is not None

    @property
    def has_had_entries(self) -> bool:
        """True if the cluster holds credentials, and it or this gateway's file has ever listed one."""
        return bool(self.view.revision and (self.view.pins or self._notes.baseline or self._notes.dropped))

    @property
    def is_complete(self) -> bool:
        """False if the gateway's cluster may have credentials that it has not learned yet."""
        return self._is_connected or not self.is_cluster

    def entries(self) -> dict[str, Value]:
        """The planner's entries for the file as last read."""
        return {f"{self.view.kind}/{name}": value for name, value in self._values.items()}

    def differences(self) -> list[Difference]:
        """Those between the gateway's own file and the cluster."""
        view, values, objections = inputs = self.view, self._values, self._objections
        if not self._is_generated:
            is_new = inputs != self._compared[0]
            self._compared = (
                inputs,
                with_objections(view.differences(values), objections) if is_new else self._compared[1],
            )
        return self._compared[1]

    def sync(self, listen: str) -> None:
        """Start following, and wait briefly for a current view."""
        if not (self.is_cluster or _leads_to_cluster(self._venue)):
            return
        self._attempted.clear()
        if not self.is_cluster:
            self._description |= {"listen": listen, "version": version("seriatim")}
            self._thread.start()
        if not self._is_connected:
            self._retry.set()
            self._attempted.wait(SYNC_TIMEOUT_S)

    def reload(self, venue: ClientConfig, values: dict[str, Value], apply: Callable[[GatewayView], None]) -> None:
        """Call `apply` with the view for an edited file, and commit the edits. Raises ConfigError, and then changes
        nothing; or NoAnswer if a revocation is applied here, but not confirmed.
        """
        listed = _fingerprints(values)
        if self._watch is None or (values == self._values and self._is_reported() and not self._notes.waiting):
            apply(self.view)
            self._venue, self._listed, self._values = venue, listed, values
            return
        with self._lock:
            revoked = () if self._is_generated else {*self._notes.baseline.values()} - {*listed.values()}
            shared = (self.view.issued.get(name, {}).get("table") for name in self._notes.edited(self._tables(values)))
            must_confirm = bool(self.view.revision and (revoked or any(shared)))
            trial = self._send_edit(venue, values, is_trial=True) if must_confirm or self._is_connected else None
            apply(view := GatewayView(**trial["view"]) if trial else self.view)
            self._venue, self._listed, self._values, self.view = venue, listed, values, view
            if response := trial and (trial if self._is_generated else self._send_edit(venue, values, is_trial=False)):
                self._advance(response)
                self._adopt(response)
                if self.view != view:
                    apply(self.view)
            elif must_confirm:
                raise NoAnswer(
                    "this gateway has applied its file, but the cluster has not confirmed what it revokes; the gateway "
                    f"keeps trying. To be sure, use `seriatim admin {self.view.kind} remove --cluster`"
                )

    def close(self) -> None:
        """End the thread."""
        self.on_change = None
        for event in (self._stopping, self._retry, self.applied):
            event.set()
        if self.is_cluster:
            self._thread.join(SYNC_TIMEOUT_S)

    def _tables(self, values: dict[str, Value]) -> dict[str, Value]:
        return {} if self._is_generated else dict(_public(values))

    def _is_reported(self) -> bool:
        return self._listed == self._notes.baseline and not self._notes.edited(self._tables(self._values))

    def _members(self) -> list[int]:
        ids = [member.id for member in self._watch.current().members] if self._watch else []
        return sorted(dict.fromkeys([*self._peers, *ids]), key=lambda member: member != self._member)

    def _connect(self, member: int, venue: ClientConfig) -> Source:
        assert self._watch is not None
        cluster = self._watch.current()
        if all(each.id != member for each in cluster.members):
            if (peer := self._peers.get(member)) is None:
                raise PeerError("it has left the cluster")
            learned = replace(cluster.members[0], id=member, peer=peer, listen=())
            cluster = replace(cluster, members=(learned,), standbys=())
        logon = KeyLogon(venue.key, venue.user)
        timeout_s = CALL_TIMEOUT_S + NAME_TIMEOUT_S * (len(self._listed) + len(self.view.issued))
        return Source(cluster, member, logon, timeout_s, self._stopping, connect_timeout_s=CONNECT_TIMEOUT_S)

    def _call(self, source: Source, name: str, **fields: Any) -> Fields:
        token, known = self._received
        response = source.call(name, gateway=self._description, known=token, **fields)
        if "view_changes" in response:
            response["view"] = known.completed(response["view_changes"])
        if "rotated" in response:
            response["view"]["rotated"] = response["rotated"]
        if "token" in response:
            self._received = response["token"], GatewayView(**response["view"])
        return response

    def _read_view(self, source: Source, listed: dict[str, str], *, is_whole: bool = True) -> Fields:
        names = {"old": listed, "new": listed} if is_whole else {"old": {}, "new": {}, "listed": listed}
        response = self._call(source, "gateway edit", pins={}, restorable=[], only_reads=True, is_trial=True, **names)
        return response | {"objections": {}}

    def _edit(
        self, source: Source, values: dict[str, Value], *, is_start: bool, is_trial: bool = False, is_whole: bool = True
    ) -> Fields:
        notes, listed, tables = self._notes, _fingerprints(values), self._tables(values)
        if self._is_generated:
            return self._read_view(source, listed, is_whole=is_whole)
        return self._call(
            source,
            "gateway edit",
            **notes.edit(listed, tables, is_whole=is_whole),
            **({} if is_whole else {"listed": listed}),
            restorable=[] if is_start else notes.dropped,
            place=self._place,
            is_start=is_start,
            is_trial=is_trial,
        )

    def _advance(self, response: Fields) -> None:
        self._objections = {name: Objection(*each) for name, each in response.get("objections", {}).items()}
        waiting = [name.partition("/")[2] for name in self._objections]
        self._notes.advance(self._listed, self._tables(self._values), waiting)

    def _send_edit(self, venue: ClientConfig, values: dict[str, Value], *, is_trial: bool) -> Fields | None:
        """Raises ConfigError if the cluster refuses the edit."""
        deadline = time.monotonic() + SYNC_TIMEOUT_S
        for member in self._members():
            try:
                with self._connect(member, venue) as source:
                    return self._edit(
                        source, values, is_start=False, is_trial=is_trial, is_whole=member != self._has_whole_file
                    )
            except ConfigError:
                raise
            except SeriatimError:
                if time.monotonic() > deadline:
                    break
        return None

    def _run(self) -> None:
        with suppress(Stopped):
            while not self._stopping.is_set():
                self._retry.clear()
                errors = [self._follow(member) for member in self._members()]
                if self._pause_s == RETRY_MAX_S / 2:
                    log.warning(
                        "the cluster's API keys and FIX clients cannot be fetched, and edits of this gateway's file "
                        "apply only here. Revoked ones are still refused",
                        error="; ".join(errors) or "[venue] names no cluster file",
                    )
                self._attempted.set()
                self._pause_s = min(2 * self._pause_s, RETRY_MAX_S)
                if self._pause_s == RETRY_MAX_S:
                    self._ask_node()
                self._retry.wait(self._pause_s)
        self._close_link()

    def _follow(self, member: int) -> str:
        """Follow a member until it fails, and return the reason."""
        try:
            with self._connect(member, self._venue) as source:
                self._report(source, member)
                if self._pause_s == RETRY_MAX_S:
                    log.info("the cluster's API keys and FIX clients are fetched again", member=member)
                self._member, self._is_connected, self._pause_s = member, True, RETRY_MIN_S
                self._attempted.set()
                self._close_link()
                while True:
                    self._await_applied()
                    self._poll(source, member)
        except (SeriatimError, OSError) as error:
            self._is_connected, self._has_whole_file = False, 0
            return f"member {member}: {error}"

    def _poll(self, source: Source, member: int) -> None:
        listed, revision, differences = self._listed, self.view.revision, self.differences()
        response = self._call(
            source,
            "gateway view",
            listed=listed,
            after=revision,
            has_view=bool(revision) and self.view is self._notes.view and self._is_reported(),
            place=self._place,
            differences=differences[:REPORTED_MAX],
            counts=Counter(each.state for each in differences),
        )
        if not response:  # the view is unchanged
            return
        with self._lock:
            is_reported = (
                listed == self._listed and self._is_reported() and (revision or not response["view"]["revision"])
            )
            if is_reported:
                self._check_not_behind(response)
                self._adopt(response)
        if not is_reported:
            self._report(source, member)

    def _report(self, source: Source, member: int) -> None:
        with self._lock:
            try:
                response = self._edit(source, self._values, is_start=True, is_whole=member != self._has_whole_file)
                self._check_not_behind(response)
                self._advance(response)
                self._has_whole_file = member if "token" in response and response["view"]["revision"] else 0
            except ConfigError as error:  # the next poll tries again
                self._log.warning("the cluster has not accepted the edits of this gateway's file", error=str(error))
                self._check_not_behind(response := self._read_view(source, self._listed))
            self._adopt(response)

    def _check_not_behind(self, response: Fields) -> None:
        """Only a leader may have an older revision than this gateway, as it has after a recovery."""
        if response["view"]["revision"] < self.view.revision and not response["leads"]:
            raise PeerError("its settings are outdated")

    def _adopt(self, response: Fields) -> None:
        self._peers = dict(response["peers"])
        self._set_view(view := GatewayView(**response["view"]))
        if not response.get("is_preview"):
            outdated = sorted(name for each, name in view.refused.items() if each not in self._notes.view.refused)
            if outdated and not self._is_generated:
                log.warning(
                    "this gateway's file is outdated; the cluster's settings apply", revoked=", ".join(outdated)
                )
            self._notes.view = view
            self._notes.save()

    def _set_view(self, view: GatewayView) -> None:
        old, self.view = self.view, view
        if (view, bool(view.revision)) != (old, bool(old.revision)) and (on_change := self.on_change) is not None:
            self.applied.clear()
            on_change()

    def _await_applied(self) -> None:
        """The next poll confirms a view."""
        self.applied.wait(SYNC_TIMEOUT_S)
        self.applied.set()

    def _ask_node(self) -> None:
        """Find the revoked credentials, so that they also lose reads and market data, which need no logon."""
        view, listed = self._notes.view, self._listed
        issued = [(name, issued_fingerprint(view.kind, each["secret"])) for name, each in view.issued.items()]
        names = {credential(view.kind, name, each): name for name, each in (*listed.items(), *issued)}
        if not names:
            return
        try:
            if self._link is None:
                venue = with_learned_members(self._venue)
                self._link = Link(replace(venue, timeout_s=RETRY_MAX_S, reconnect_s=RETRY_MAX_S))
                self._link.connect()
            refused = {each.hex(): names[each] for each in revoked_among(self._link, list(names))}
        except (SeriatimError, OSError):
            self._close_link()
            return
        with self._lock:
            if view is self._notes.view:
                self._set_view(replace(view, refused=refused))

    def _close_link(self) -> None:
        link, self._link = self._link, None
        if link is not None:
            with suppress(SeriatimError):
                link.close()


@DerivedTable
def _public(_: str, value: Value) -> Value:
    return public(value)


def _fingerprints(values: dict[str, Value]) -> dict[str, str]:
    return {name: value[SECRETS][0] for name, value in values.items()}


def _leads_to_cluster(venue: ClientConfig) -> bool:
    if venue.members or await_addresses(venue).is_cluster:
        return True
    with suppress(ConfigError, OSError):
        return any(each.kind == "node" and "cluster" in each.files for each in venue_processes(venue.aeron_dir))
    return False
