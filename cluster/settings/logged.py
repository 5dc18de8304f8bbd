"""Connects a member's log to its keeper: decrypts each revision, and proposes changes while the member leads."""

import hmac
import json
import secrets
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import suppress

from seriatim._common.deltas import changes_between
from seriatim._common.log import Log
from seriatim.auth._topics import TOPICS_LOGIC_VERSION, topic_lists
from seriatim.cluster.authority.state import authority_of
from seriatim.cluster.member_run import MemberRun
from seriatim.cluster.peer_service.calls import Call, Handler, is_member
from seriatim.cluster.peer_service.protocol import RESPONSE_BYTES_MAX, Fields, PeerError
from seriatim.cluster.settings.addresses.file import AddressFile
from seriatim.cluster.settings.gateways.entries import node_rules
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.sealing import FORMER_KEYS, Cipher, SealedSettings, key_id, keys_of, tag_key
from seriatim.cluster.settings.table import SETTINGS_LOGIC_VERSION, Changes, Settings
from seriatim.cluster.settings.users.files import UserFiles
from seriatim.config import KEY_LIMITS_LOGIC_VERSION
from seriatim.errors import ConfigError

log = Log("seriatim.node")

COMMIT_TIMEOUT_S = 3.0
SETTINGS_BYTES_MAX = RESPONSE_BYTES_MAX // 2
"""Size beyond which no entry is added. Settings travel in one message, which must keep room for revocations."""
TOTAL_BYTES_MAX, REVOCATION_BYTES = RESPONSE_BYTES_MAX - (1 << 19), 2 << 20
"""The limit that includes revisions and places, and the part of it that no addition may take."""
UNCOUNTED = "revision/", "reach/"


class LoggedSettings:
    """The settings at a member's position in the log."""

    def __init__(self, keeper: SettingsKeeper, files: UserFiles, addresses: AddressFile) -> None:
        self._keeper, self._files, self._addresses = keeper, files, addresses
        self.checks: list[Callable[[Settings], object]] = [files.check]
        """Each raises ConfigError for settings that the leader must not propose."""
        self._seed = keeper.store.load("seed") or {"entries": {}, "replaces_revision": 0}
        self._cipher = Cipher(secrets.token_hex(32))
        """That of the log, or else the one that this member would begin with."""
        self._run: MemberRun | None = None
        self._sealed = SealedSettings(0, {}, [])
        self._installed = self._enforced = Settings()
        self._measured = Settings(), 0, 0
        """The last settings that were checked, with their size without and with the `UNCOUNTED`."""
        self._changed = threading.Condition()
        keeper.service.handlers["change settings"] = Handler(self._change, is_member)
        keeper.add_duty("put the settings into the log", self._adopt)
        keeper.add_duty("install the users of the log", self._reinstall)

    def attach(self, run: MemberRun | None) -> None:
        """Follow this run from now on."""
        with self._changed:
            self._run, self._sealed = run, SealedSettings(0, {}, [])
            self._installed = self._enforced = Settings()

    def poll(self, run: MemberRun) -> None:
        """Install the users of a new revision. Call it after each report of the run."""
        with self._changed:
            if run.status["settings_revision"] > self._sealed.revision:
                self._open(run.sealed_settings())
            if run.enforced_revision == self._installed.revision != self._enforced.revision:
                self._enforced = self._installed
                self._changed.notify_all()
                with suppress(OSError):
                    self._keeper.publish(self._enforced)
        if run.status["serving"] and not self._installed.revision and self._can_adopt(run.status):
            self._keeper.wake()

    def install(self, timeout_ms: int = 0) -> None:
        """Give the run the log's users, with the edits of this member's files that are not committed yet."""
        with self._changed:
            if self._run is not None:
                settings = self._installed if self._installed.revision else Settings(0, self._seed["entries"])
                config, logic_version = self._files.effective(settings), self._run.status.get("logic_version", 0)
                if config._has_key_limits and 0 < logic_version < KEY_LIMITS_LOGIC_VERSION:
                    log.warning("the settings of idempotency keys apply only once every member is upgraded",
                                logic_version=logic_version)  # fmt: skip
                if 0 < logic_version < TOPICS_LOGIC_VERSION and any(map(topic_lists, config.users)):
                    log.warning("users may publish on their topics only once every member is upgraded",
                                logic_version=logic_version)  # fmt: skip
                revision = self._sealed.revision
                self._run.set_users(config, node_rules(settings), revision, timeout_ms, tag_key(settings, "user"))

    def _reinstall(self, _: Settings) -> None:
        if self._files.is_outdated:
            self.install()

    def _open(self, sealed: SealedSettings) -> None:
        if sealed.revision > self._seed["replaces_revision"]:
            if sealed.key_id != self._cipher.key_id:
                fetched = self._keeper.current.key
                if not (key := fetched if key_id(fetched) == sealed.key_id else self._keeper.store.key(sealed.key_id)):
                    return
                self._cipher = Cipher(key)
            self._installed = self._cipher.open(sealed)
        self._sealed = sealed
        self.install()

    def _change(self, call: Call) -> Fields:
        """Propose changes unless their revision is outdated, and return the settings that are enforced afterwards."""
        changes: Changes = call.fields["changes"]
        before = self._enforced
        if not self._keeper.service.status.get("serving"):
            raise PeerError(f"member {self._keeper.node_id} does not lead")
        if not before.revision:
            raise PeerError(f"member {self._keeper.node_id} has not put the settings into the log; see its log")
        if changes and call.fields["revision"] == before.revision:
            self._check(before, changes)
            self._propose(before.revision, self._seal(before, changes))
        return self._keeper.response(self._enforced, call)

    def _seal(self, before: Settings, changes: Changes) -> dict[bytes, bytes]:
        """A new authority comes with a new key, or a removed host could read it from any later copy of the journal."""
        after = before.changed(changes | {FORMER_KEYS: keys_of(before)})
        old, new = authority_of(before), authority_of(after)
        if new is None or (old and old.key == new.key):
            return self._cipher.seal(changes)
        cipher = Cipher(hmac.digest(bytes.fromhex(before.key), new.key.encode(), "sha256").hex())  # as in each retry
        self._distribute(cipher.key, self._keeper.service.status["voters"])
        return cipher.seal_all(after.entries, self._sealed)

    def _check(self, before: Settings, changes: Changes) -> None:
        after, (measured, counted, total) = before.changed(changes), self._measured
        changed = changes_between(measured.entries, after.entries)
        for sign, entries in ((-1, measured.entries), (1, after.entries)):
            part = {name: entries[name] for name in changed if name in entries}
            counted += sign * _size({name: value for name, value in part.items() if not name.startswith(UNCOUNTED)})
            total += sign * _size(part)
        self._measured = after, counted, total
        added = (name for name in changes if name in after.entries and name not in before.entries)
        is_growing = any(not name.startswith((*UNCOUNTED, "revoked/", "removed/")) for name in added)
        if (is_growing and counted > SETTINGS_BYTES_MAX) or total > TOTAL_BYTES_MAX - REVOCATION_BYTES * is_growing:
            raise ConfigError(f"the cluster's settings would exceed {SETTINGS_BYTES_MAX >> 20} MiB; remove unused ones")
        for check in self.checks:
            check(after)

    def _propose(self, revision: int, sealed_changes: dict[bytes, bytes]) -> None:
        with self._changed:
            if self._run is not None:
                self._run.propose(revision, sealed_changes)
                self._changed.wait_for(lambda: self._enforced.revision > revision, COMMIT_TIMEOUT_S)

    def _can_adopt(self, status: Fields) -> bool:
        is_empty = status["settings_revision"] <= self._seed["replaces_revision"]
        return is_empty and status["logic_version"] >= SETTINGS_LOGIC_VERSION

    def _adopt(self, _: Settings) -> None:
        """As the leader of a log without settings, begin them with the users that are in effect."""
        with self._changed:
            if (run := self._run) is None or not run.status.get("serving") or not self._can_adopt(run.status):
                return
            old, cipher = run.sealed_settings(), self._cipher
        if old.revision > self._seed["replaces_revision"]:
            return
        self._distribute(cipher.key, run.status["voters"])
        first = self._files.first_settings(
            self._seed["entries"], [name.decode().rstrip("\0") for name in old.removed_users]
        )
        self._propose(old.revision, cipher.seal_all({**first.entries, **self._addresses.first_entries()}, old))

    def _distribute(self, key: str, voters: list[int]) -> None:
        """Store a new key on a majority, so that every later majority can decrypt the log."""
        pool, stored, errors = ThreadPoolExecutor(len(voters)), 0, list[str]()
        calls = {pool.submit(self._keeper.call, voter, "store key", key=key): voter for voter in voters}
        pool.shutdown(wait=False)
        for call in as_completed(calls):
            if error := call.exception():
                errors.append(f"member {calls[call]}: {error}")
            elif 2 * (stored := stored + 1) > len(voters):
                return
        raise PeerError(f"no majority has stored their key: {'; '.join(errors)}")


def _size(entries: Changes) -> int:
    """The bytes that these entries add to a table in JSON."""
    return len(json.dumps(entries)) if entries else 0
