"""The settings that a former cluster has left in a journal, for the new cluster or single node that continues it."""

from collections.abc import Collection
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from seriatim._common.log import Log
from seriatim._reload.change import Change
from seriatim.cluster.settings.commands import plan_command
from seriatim.cluster.settings.sealing import FORMER_KEYS, Cipher, SealedSettings
from seriatim.cluster.settings.store import SettingsStore, read_single_node, venue_store
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.cluster.settings.users.entries import OPERATOR, C, entries_of, revocation, with_users
from seriatim.config import NodeConfig, RecorderConfig
from seriatim.errors import ConfigError
from seriatim.journal import Meta
from seriatim.sequencer.replica import Replica

log = Log("seriatim.node")

CLUSTER_KINDS = "node/", "authority/", "token/"
"""The kinds of entries that end with their cluster."""


@dataclass(frozen=True, slots=True)
class Inheritance:
    """The credentials and revocations that still apply at the end of a journal."""

    revision: int = 0
    """That of the journal's settings; 0 if it has none."""
    entries: Changes = field(default_factory=Changes, repr=False)
    key: str = field(default="", repr=False)
    warning: str = ""
    """Explains which credentials come from files instead."""


def sealed_settings(replica: Replica) -> SealedSettings:
    """The settings at a replica's position."""
    return SealedSettings(*replica.release().settings())


def inherit(journal: Path, sealed: SealedSettings, *, is_survivor: bool = False) -> Inheritance:
    """Read the settings at a journal's end, or a newer copy beside it. That copy counts if it has the log's key, or if
    the journal `is_survivor`: a member's or standby's. Raises ConfigError.
    """
    if not (sealed.revision or is_survivor):
        return Inheritance()
    store, warning = SettingsStore(journal), ""
    key, fetched, seed = store.key(sealed.key_id) or "", store.read(), store.load("seed")
    removals = {_text(name): True for name in sealed.entries if name.startswith(b"removed/")}
    if (key or is_survivor) and fetched.revision > sealed.revision:
        entries = fetched.entries
    elif (key or is_survivor) and seed and seed["replaces_revision"] >= sealed.revision:
        entries = seed["entries"]  # the last conversion's cluster has never run
    elif key:
        entries = Cipher(key).open(sealed).entries
    elif is_survivor and fetched.revision:  # it has copied a rotation, but not fetched the new key
        entries = fetched.entries
        for name in Settings(0, removals).section("removed").keys() & fetched.section("user"):
            entries = Settings(0, entries).changed(plan_command(Change("remove", "users", name), fetched)).entries
        warning = f"changes of credentials after seq {fetched.revision} cannot be decrypted here; repeat them"
    else:
        entries = removals
        warning = missing_key_warning(journal, sealed)
    if own_key := key or (is_survivor and fetched.key):  # the first key salts the log's digests of secrets
        entries = {FORMER_KEYS: [own_key], **entries}
    with Meta(journal) as meta:
        is_superseded = meta.has_superseded_settings
    if is_superseded:
        removed = {f"removed/{_text(name)}" for name in sealed.removed_users}  # `admin user enable` undoes a removal
        entries = {name: value for name, value in entries.items() if name.startswith("revoked/") or name in removed}
        warning = warning or "this journal has run on a single node, so only its former cluster's revocations are kept"
    kept = {name: value for name, value in entries.items() if not name.startswith(CLUSTER_KINDS)}
    return Inheritance(sealed.revision, kept, key, warning)


def with_single_node(entries: Changes, folder: Path) -> Changes:
    """Add the credentials of the single node that has run in `folder`, because its venue file lacks what commands have
    changed. A FIX client without a password is left to that file. Raises ConfigError.
    """
    own = read_single_node(venue_store(folder)) if (folder / "venue.toml").exists() else Settings()

    def is_kept(name: str, entry: Any) -> bool:
        kind, _, own_name = name.partition("/")
        if kind == "user":
            return entries.keys().isdisjoint(
                [f"removed/{own_name}", *(revocation(own_name, it) for it in entry["keys"])]
            )
        return kind != "password" and (kind != "fix-client" or own.entries.get(f"password/{entry['secret']}") != "")

    return {name: entry for name, entry in own.entries.items() if is_kept(name, entry)} | entries


def seeded_users(store: SettingsStore) -> Settings:
    """The inherited settings, for a recorder that starts before its member has put them into the log."""
    entries = (store.load("seed") or {}).get("entries", {})
    return Settings(1, entries) if f"user/{OPERATOR}" in entries else Settings()


def missing_key_warning(journal: Path, sealed: SealedSettings) -> str:
    """A warning if a journal has settings that cannot be decrypted here; otherwise empty."""
    store = SettingsStore(journal)
    if not sealed.revision or store.key(sealed.key_id):
        return ""
    return (
        f"the key of the journal's cluster is not in {store.folder}. Removed users stay removed, but all other "
        "credentials come from files, so a revoked key that is still in a file works again. Copy that directory from "
        "a member, a standby or a backup, or else check the files"
    )


def lost_revocations_warning(last_seq: int) -> str:
    """The warning of every recovery and restore."""
    return f"revocations after seq {last_seq} are lost: remove or disable those users and keys again"


def take_over(config: NodeConfig, meta: Meta, sealed: SealedSettings) -> Collection[str]:
    """Let a single node's files replace the journal's settings. Return the names of the entries for `without_revoked`.
    Raises ConfigError and `JournalError`.
    """
    inherited = inherit(config.journal, sealed)
    check_operator_key(config.key, inherited.entries)
    if inherited.revision and not inherited.key:
        log.warning(inherited.warning)
    if inherited.revision and not meta.has_superseded_settings:
        held, own = Settings(0, inherited.entries).section("user"), entries_of(config)
        differing = sorted(name or "the operator" for name, entry in held.items() if own.get(name) != entry)
        log.warning("unlike the journal's cluster, a single node takes users, roles, API keys and FIX passwords from "
                    "files; check that they are current",
                    **({"differing": ", ".join(differing)} if differing else {}))  # fmt: skip
    if inherited.key and (store := SettingsStore(config.journal)).read().revision < inherited.revision:
        with suppress(OSError):  # for the recorder
            store.write(Settings(inherited.revision, inherited.entries, inherited.key))
    return inherited.entries.keys()


def without_revoked(config: C, entries: Collection[str]) -> C:
    """`config` without the users and keys that these entries revoke. Raises ConfigError for the operator's key."""
    if not entries:
        return config
    own, valid = entries_of(config), _valid_keys(config, entries)
    if not (stale := [name or "the operator" for name, entry in own.items() if entry["keys"] != valid[name]]):
        return config
    log.warning(
        "users or keys in the files are ignored, because the journal's cluster has revoked them", users=", ".join(stale)
    )
    kept = [name for name in own if valid[name] or name == OPERATOR]
    return with_users(config, {name: own[name] | {"keys": valid[name]} for name in kept})


def check_not_revived(old: NodeConfig, new: NodeConfig, entries: Collection[str]) -> None:
    """Raise ConfigError if a reload adds a key that these entries revoke."""
    before, valid = entries_of(old), _valid_keys(new, entries)
    for name, entry in entries_of(new).items():
        if {*entry["keys"]} - {*valid[name], *before.get(name, {}).get("keys", ())}:
            remedy = f"run `seriatim admin user enable {name}`, restart the node, and " * (f"removed/{name}" in entries)
            raise ConfigError(f"the journal's cluster has revoked user {name!r} or its key; {remedy}use a new key")


def check_operator_key(key: bytes, entries: Collection[str]) -> None:
    """Raise ConfigError if these entries revoke the operator's key."""
    if revocation(OPERATOR, key.hex()) in entries:
        raise ConfigError(
            "the journal's cluster has revoked this operator's key; use its last one, or a new one from "
            "`seriatim keygen`"
        )


def _valid_keys(config: NodeConfig | RecorderConfig, entries: Collection[str]) -> dict[str, list[str]]:
    check_operator_key(config.key, entries)
    return {
        name: [
            key for key in entry["keys"] if f"removed/{name}" not in entries and revocation(name, key) not in entries
        ]
        for name, entry in entries_of(config).items()
    }


def _text(name: bytes) -> str:
    return name.rstrip(b"\0").decode()
