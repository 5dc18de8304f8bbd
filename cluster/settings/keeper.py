"""A member's or standby's copy of the settings, and its way to change them."""

import threading
import time
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

from seriatim._common.closeable import Closeable
from seriatim._common.throttled_log import ThrottledLog
from seriatim.cluster.config import ClusterConfig
from seriatim.cluster.peer_service.calls import Call, Caller, Handler, is_member, is_node
from seriatim.cluster.peer_service.protocol import Fields, PeerError
from seriatim.cluster.peer_service.service import PeerService
from seriatim.cluster.peer_service.source import Source, Stopped
from seriatim.cluster.settings.sealing import key_id
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.settings.table import SETTINGS_LOGIC_VERSION, Plan, Settings, SettingsNotHeld
from seriatim.cluster.settings.users.entries import check_topics_held
from seriatim.cluster.status import local_tls
from seriatim.errors import NoAnswer, SeriatimError

DUTY_INTERVAL_S = 1.0
CONNECT_TIMEOUT_S = 1.0
CALL_TIMEOUT_S = 5.0
UPDATE_TIMEOUT_S = 15.0
RETRY_S = 0.1
RECENT_MAX = 3
"""Former revisions that are kept, so that a peer which has one of them gets only the changes."""

Duty = Callable[[Settings], None]


class SettingsKeeper(Closeable):
    """Keeps the newest settings on this machine. A node that cannot get them from its log fetches them from its peers.
    Thread-safe.
    """

    def __init__(self, service: PeerService, node_id: int) -> None:
        self.service, self.node_id = service, node_id
        self.store = SettingsStore(service.cluster.node(node_id).journal)
        self.current = self.store.read()
        self._recent = deque[Settings](maxlen=RECENT_MAX)
        self.problem = ""
        """Set while the current settings are only in memory."""
        self.stopping = threading.Event()
        self._changed = threading.Condition()
        self._log = ThrottledLog("seriatim.cluster")
        self._threads: list[threading.Thread] = []
        self._sources: dict[int, Source] = {}
        service.handlers["settings"] = Handler(self._serve_settings, is_node)
        service.handlers["store key"] = Handler(self._store_key, is_member)
        self.add_duty("fetch the cluster's settings", self._fetch)
        self.add_duty("store the cluster's settings", self.publish)

    @property
    def cluster(self) -> ClusterConfig:
        """The members and standbys."""
        return self.service.cluster

    def add_duty(self, purpose: str, duty: Duty) -> None:
        """Call `duty` on a thread of its own after each change, and once a second. It may block. Its errors are logged
        as "cannot PURPOSE".
        """
        self._threads.append(
            threading.Thread(target=self._run, args=(purpose, duty), name="seriatim-duty", daemon=True)
        )
        self._threads[-1].start()

    def publish(self, settings: Settings) -> None:
        """Make these the `current` settings, unless they are older. Raises OSError if they are only in memory."""
        with self._changed:
            if settings.revision > self.current.revision:
                self._recent.append(self.current)
                self.current = settings
                self._changed.notify_all()
            if self.current.revision != self.store.read().revision:
                try:
                    self.store.write(self.current)
                except OSError as error:
                    self.problem = (
                        f"it cannot write to {self.store.folder} ({error.strerror}), so its recorder goes by outdated "
                        "keys; repair that directory"
                    )
                    raise
            self.problem = ""

    def wake(self) -> None:
        """Run the duties now."""
        with self._changed:
            self._changed.notify_all()

    def await_change(self, revision: int, timeout_s: float, is_done: Callable[[], bool] = bool) -> Settings:
        """Return the current settings once they are newer than `revision`, `is_done` at a `wake`, or timed out."""
        with self._changed:
            self._changed.wait_for(
                lambda: self.current.revision > revision or self.stopping.is_set() or is_done(), timeout_s
            )
            return self.current

    def update(self, plan: Plan, timeout_s: float = UPDATE_TIMEOUT_S) -> Settings:
        """Change the settings atomically, through the leader. Return them once they are committed, and the leader
        enforces them. Raises the errors of `plan`, ConfigError, SettingsNotHeld, or NoAnswer if the outcome is unknown.
        """
        deadline = time.monotonic() + timeout_s
        while True:
            if not self.current.revision and 0 < self.service.status.get("logic_version", 0) < SETTINGS_LOGIC_VERSION:
                raise SettingsNotHeld("the cluster holds its settings only after `seriatim cluster upgrade`")
            try:
                settings = self._update(plan)
            except PeerError as error:
                if time.monotonic() < deadline and not self.stopping.wait(RETRY_S):
                    continue
                raise NoAnswer(
                    f"the change is not confirmed, but may still take effect: {error}; see `seriatim cluster status`, "
                    "and repeat it"
                ) from None
            with suppress(OSError):
                self.publish(settings)
            return settings

    def call(self, node_id: int, name: str, /, **fields: Any) -> Fields:
        """Call a handler of any node, this one included. Raises PeerError, and the handler's errors."""
        if node_id == self.node_id:
            return self.service.handlers[name].serve(Call(fields, Caller("member", node_id)))
        try:
            with self._connect(node_id) as source:
                return source.call(name, **fields)
        except Stopped:
            raise PeerError("this node is stopping") from None

    def response(self, settings: Settings, call: Call) -> Fields:
        """The settings for a peer: their changes since the revision that it has `known`, or else all of them."""
        with self._changed:
            bases = [
                each for each in (settings, self.current, *self._recent) if _identity(each) == call.fields.get("known")
            ]
        return settings.since(bases[0]) if bases else settings.as_json()

    def close(self) -> None:
        """End the duties."""
        self.stopping.set()
        self.wake()
        deadline = time.monotonic() + CONNECT_TIMEOUT_S
        for thread in self._threads:
            thread.join(deadline - time.monotonic())
        self._disconnect()

    def _update(self, plan: Plan) -> Settings:
        if not (leader := self.service.status.get("leader")):
            raise PeerError("there is no leader")
        change = partial(self.call, leader, "change settings")
        before = _request(change, self.current, revision=0, changes={})
        if not (changes := before.differing(plan(before))):
            return before
        if logic_version := self.service.status.get("logic_version"):  # here, because an older leader does not check
            check_topics_held(before, changes, logic_version)
        after = _request(change, before, revision=before.revision, changes=changes)
        if after.differing(changes):
            raise PeerError("the leader has not committed it")
        return after

    def _connect(self, node_id: int) -> Source:
        cluster = self.cluster
        if all(node.id != node_id for node in cluster.nodes):
            raise PeerError(f"the address of member {node_id} is unknown")
        tls = local_tls(cluster, [cluster.node(self.node_id)])
        return Source(cluster, node_id, tls, CALL_TIMEOUT_S, self.stopping, connect_timeout_s=CONNECT_TIMEOUT_S)

    def _disconnect(self) -> None:
        sources, self._sources = self._sources, {}
        for source in list(sources.values()):
            source.close()

    def _run(self, purpose: str, duty: Duty) -> None:
        settings = self.current
        while not self.stopping.is_set():
            try:
                duty(settings)
            except Exception as error:  # the duty is tried again, and must never stop a member
                if not self.stopping.is_set():
                    reason = str(error) if isinstance(error, SeriatimError | OSError) else repr(error)
                    self._log.warning(f"cannot {purpose}", error=reason)
            with self._changed:
                if self.current is settings and not self.stopping.is_set():
                    self._changed.wait(DUTY_INTERVAL_S)
                settings = self.current

    def _fetch(self, settings: Settings) -> None:
        status = self.service.status
        if not status or _has_nothing_after(status, settings.revision):
            return self._disconnect()
        for node_id in {node.id for node in self.cluster.nodes} - {self.node_id}:
            try:
                if node_id not in self._sources:
                    self._sources[node_id] = self._connect(node_id)
                source, revision = self._sources[node_id], self.current.revision
                if not _has_nothing_after(source.status(), revision):  # unlike a call, this does not wake the member
                    self.publish(_request(partial(source.call, "settings"), self.current, after=revision))
            except (PeerError, NoAnswer):
                if source := self._sources.pop(node_id, None):
                    source.close()
        return None

    def _serve_settings(self, call: Call) -> Fields:
        settings = self.current
        return self.response(settings, call) if settings.revision > call.fields["after"] else {}

    def _store_key(self, call: Call) -> Fields:
        self.store.add_key(call.fields["key"])
        return {}


def _identity(settings: Settings) -> list[object]:
    """A recovered cluster may use a revision again, but has another key."""
    return [settings.revision, key_id(settings.key)]


def _request(call: Callable[..., Fields], known: Settings, **fields: Any) -> Settings:
    """Call a handler that returns a `SettingsKeeper.response`."""
    response = call(known=_identity(known), **fields)
    if "changes" not in response:
        return Settings(**response)
    return known if response["revision"] == known.revision else known.changed(**response)


def _has_nothing_after(status: Fields, revision: int) -> bool:
    """True for a member that has a leader, and no later revision in its log."""
    is_following = status.get("state") == "running" and bool(status.get("leader"))
    return is_following and status.get("settings_revision", 0) <= revision
