"""Creates a cluster that continues a journal. Its first member is the only voter, and uses that journal in place;
the others are learners with empty journals, or hosts that join with tokens.

1. The cluster's files are written to a staging directory, from which nothing can start. The journal is checked.
2. One transaction turns the journal into the first member's, and notes the digest of the staged cluster file.
3. The member gets the settings that it begins with. The files are moved into place, the cluster file last.

After a crash before step 2 the next attempt starts over. After a later crash it finds the note, and completes step 3.
"""

import hashlib
import itertools
import json
import os
import pwd
import secrets
import shutil
from collections.abc import Collection, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import asdict
from pathlib import Path
from typing import Any

from seriatim._common.atomic_files import sync_folder
from seriatim._common.log import Log, only_problems
from seriatim.auth.keys import read_key, retiring_file
from seriatim.cluster.admin import init
from seriatim.cluster.admin.addresses import AddressPlan
from seriatim.cluster.admin.file_edit import load_draft, locked_folder
from seriatim.cluster.admin.generation import open_generation
from seriatim.cluster.admin.preflight import check_convertible
from seriatim.cluster.config import ClusterConfig, MemberConfig, StandbyConfig, check_size, load_cluster, split_address
from seriatim.cluster.hosts.create import TIMEOUTS_MS, TOKENS_NOTE, FirstHost
from seriatim.cluster.hosts.directory import JOURNAL
from seriatim.cluster.hosts.setup import write_certificate
from seriatim.cluster.peer_service.peer_claims import claim_for
from seriatim.cluster.resolution import check_distinct_sockets
from seriatim.cluster.settings.inherited import check_operator_key, inherit, with_single_node
from seriatim.cluster.settings.store import SettingsStore, venue_store
from seriatim.cluster.settings.table import SETTINGS_LOGIC_VERSION, Changes
from seriatim.cluster.settings.users.entries import OPERATOR
from seriatim.errors import ConfigError
from seriatim.journal import JournalDamaged, Meta, NotAJournal
from seriatim.journal.conversion import convert_to_member, whole_log_end
from seriatim.journal.maintenance.inventory import check_complete
from seriatim.journal.member import MEMBER_WAL_BYTES
from seriatim.journal.storage.claims import readers
from seriatim.journal.storage.lock import check_unlocked
from seriatim.sequencer.recovery.generation import GENERATIONS
from seriatim.sequencer.recovery.overrides import authenticated_skips, seal
from seriatim.sequencer.replica import State

log = Log("seriatim.node")

PEER_CLAIMS = "member-", "standby-"
"""Name prefixes of the reader claims that hold back truncation for other members and standbys."""
INTERRUPTED = "`seriatim cluster recover` was interrupted; run it again"
SEED_FILE = "seed.json"
SURVIVORS_NOTES = ["member-files", "venue-access", "venue-listing", "user-files", "venue-file"]
"""The notes that a survivor keeps, so that its files' edits since it stopped still take effect."""
SKIPPED_TERMS = 1_000_000
"""A cluster that continues another's log begins this many terms later, so that no term has a leader in both."""


def init_from_journal(
    folder: Path | str,
    journal: Path | str,
    plan: AddressPlan,
    *,
    key_file: Path | None = None,
    timeouts_ms: tuple[int, int] = TIMEOUTS_MS,
    wal_bytes: int = MEMBER_WAL_BYTES,
) -> Path:
    """Create a cluster in `folder` whose member 1 continues a stopped single node's journal, and return the path of its
    file. `key_file` has the node's key, by default `operator.key` in `folder`; a node without one gets a new key.

    A new generation is opened if the journal is a backup. Raises ConfigError and `JournalError`; a retry is safe.
    """
    file = Path(folder).expanduser().absolute() / init.CLUSTER_FILE
    with Conversion.open(file, Path(journal).expanduser(), plan, key_file) as conversion:
        if conversion.resume() is None:
            _check_single(conversion)
            init.check_absent(file.parent, [file.name, init.CA_FILE, init.CA_KEY_FILE])
            conversion.stage(1, timeouts_ms, wal_bytes)
            _grow(conversion, wal_bytes)
    return file


def has_journal_to_continue(folder: Path) -> bool:
    """True if a directory has a single node's journal or a backup, or an interrupted conversion of one."""
    with suppress(NotAJournal), Meta(folder / JOURNAL) as meta:
        return not meta.is_member or _is_committed(folder / init.STAGING_NAME / init.CLUSTER_FILE, meta)
    return False


def create_from_journal(folder: Path, first: FirstHost, wal_bytes: int = MEMBER_WAL_BYTES) -> None:
    """Make a directory that `has_journal_to_continue` a cluster's first host. It replaces the files of a former cluster
    of that journal. Raises as `init_from_journal`, and OperationIncomplete.
    """
    file, plan = folder.absolute() / init.CLUSTER_FILE, first.options.plan(first.options.host or "")
    with Conversion.open(file, folder / JOURNAL, plan, None, first) as conversion:
        if conversion.resume() is not None:
            return
        cluster_id, former = _check_single(conversion), load_cluster(file) if file.exists() else None
        if former is None or former.cluster_id != cluster_id:
            init.check_absent(folder, [file.name])
            first.check_no_other_ca(folder)
        elif "kept" in conversion.note():
            raise ConfigError(INTERRUPTED)
        conversion.stage(first_free_id(former, 1) if former else 1, TIMEOUTS_MS, wal_bytes, require_tls=True)
        _grow(conversion, wal_bytes)


def first_free_id(cluster: ClusterConfig, count: int) -> int:
    """The first of `count` consecutive ids that are above all old member ids and unused by standbys."""
    first_id = cluster.members[-1].id + 1
    for standby in cluster.standbys:
        if first_id <= standby.id < first_id + count:
            first_id = standby.id + 1
    return first_id


def _check_single(conversion: "Conversion") -> bytes:
    """Return the journal's id. Raises ConfigError for a member's."""
    with Meta(conversion.journal) as meta:
        if meta.is_member:
            raise ConfigError(
                f"{conversion.journal} already belongs to a cluster; use `seriatim cluster recover` instead"
            )
        return meta.cluster_id


def _grow(conversion: "Conversion", wal_bytes: int) -> None:
    with Meta(journal := conversion.journal) as meta:
        is_backup, was_backup = meta.is_backup(whole_log_end(journal).index), meta.was_backup
    runs_node = is_backup or conversion.first_host is not None
    if damage := conversion.check(wal_bytes, runs_node=runs_node):
        raise JournalDamaged(f"{journal} is damaged: {damage[0]}. Restore that file, or truncate the journal")
    for warning in conversion.warnings:
        log.warning(warning)
    if runs_node:
        with only_problems():
            conversion.run_node(halt=False)
    conversion.commit({}, wal_bytes, skips_terms=was_backup)


class Conversion:
    """Converts `journal` into the first member's journal for the cluster defined in `file`. With `first_host`, that is
    its only member.
    """

    def __init__(
        self, file: Path, journal: Path, plan: AddressPlan, key_file: Path | None, first_host: FirstHost | None
    ) -> None:
        self.journal = Path(os.path.abspath(journal))
        self._file, self._plan, self.first_host = file, plan, first_host
        self._staging = file.with_name(init.STAGING_NAME)
        self._draft = self._staging / file.name
        self._own_key_file = file.with_name(init.OPERATOR_KEY_FILE)
        self._key_file = key_file or (self._own_key_file if self._own_key_file.exists() else None)
        self.old_key = read_key(self._key_file)
        """The operator's key before the conversion; empty if there was none."""
        self.driver_folder = self._staging / "aeron"
        self._entries: Changes = {}
        """The settings with which the cluster begins."""
        self._tokens: list[str] = []
        self.warnings: list[str] = []

    @classmethod
    @contextmanager
    def open(
        cls, file: Path, journal: Path, plan: AddressPlan, key_file: Path | None, first_host: FirstHost | None = None
    ) -> "Iterator[Conversion]":
        """Check that the journal is not in use, and exclude other conversions. After an error the staged files are
        removed, unless the journal needs them.
        """
        conversion = cls(file, journal, plan, key_file, first_host)
        conversion._check_journal()
        with ExitStack() as undo:
            init.make_folders(file.parent, undo)
            with locked_folder(file.parent):
                try:
                    yield conversion
                finally:
                    if not conversion._is_committed():
                        shutil.rmtree(conversion._staging, ignore_errors=True)
            undo.pop_all()

    def _check_journal(self) -> None:
        with Meta(self.journal) as meta:
            owner = meta.path.stat().st_uid
        if self._file.resolve().is_relative_to(self.journal.resolve()):
            raise ConfigError(f"the cluster's directory is inside the journal {self.journal}; choose another")
        if owner != os.geteuid():
            name = next((user.pw_name for user in pwd.getpwall() if user.pw_uid == owner), owner)
            raise ConfigError(f"{self.journal} belongs to the user {name}; run this command as that user")
        check_unlocked(self.journal)
        claims = (claim for claim in readers(self.journal) if not claim.name.startswith(PEER_CLAIMS))
        if running := [claim.claimed.who for claim in claims if claim.is_alive]:
            raise ConfigError(f"{self.journal} is in use; first stop its {' and '.join(running)}")

    def note(self) -> dict[str, Any]:
        """The note that the journal's last conversion stored in its metadata."""
        with Meta(self.journal) as meta:
            return json.loads(meta.conversion_note or b"{}")

    def _is_committed(self) -> bool:
        with Meta(self.journal) as meta:
            return _is_committed(self._draft, meta)

    def resume(self, *, dry_run: bool = False) -> dict[str, Any] | None:
        """Complete an attempt that was interrupted after its `commit` had changed the journal, and return its result.
        Return None if there was no such attempt.
        """
        if not self._is_committed():
            return None
        note = self.note()
        if note["plan"] != json.loads(json.dumps(asdict(self._plan))):
            raise ConfigError(
                f"an interrupted attempt already chose the addresses in {self._draft}; retry with the same options"
            )
        if not dry_run:
            self._publish()
        return note["result"]

    def stage(
        self,
        first_id: int,
        timeouts_ms: tuple[int, int],
        wal_bytes: int,
        retired: Collection[tuple[str, int]] = (),
        survivor: MemberConfig | StandbyConfig | None = None,
        *,
        require_tls: bool = False,
    ) -> None:
        """Check the journal and the key, and write the cluster's files. The journal is not changed."""
        if (host := self.first_host) is None:
            check_size(self._plan.nodes)
        folder, members = self._file.parent, dict(enumerate(self._plan.settings(retired), first_id))
        init.check_absent(folder, map(init.member_folder, members))
        if self._own_key_file.exists() and read_key(self._own_key_file) != self.old_key:
            raise ConfigError(f"{self._own_key_file} and {self._key_file} hold different keys; remove the wrong one")
        check_complete(self.journal)
        with Meta(self.journal) as meta:
            cluster_id, segment_bytes = meta.cluster_id, meta.segment_bytes
            authenticated_skips(meta, self.old_key)
        is_inside = self.journal.is_relative_to(folder)
        members[first_id]["journal"] = str(self.journal.relative_to(folder) if is_inside else self.journal)
        if survivor is not None and (listen := _kept_listen(survivor, str(members[first_id]["peer"]))):
            members[first_id]["listen"] = listen
        if host is not None and host.options.listen:
            members[first_id]["listen"] = list(host.options.listen)
        text = init.cluster_text(cluster_id, members, timeouts_ms, require_tls=require_tls, is_host=host is not None)
        shutil.rmtree(self._staging, ignore_errors=True)
        self._staging.mkdir()
        undo = ExitStack()  # never run: `open` removes the whole directory
        init.write_new_file(self._draft, f"{text}\n# Continues a journal; attempt {secrets.token_hex(8)}.\n", undo)
        cluster = load_draft(self._draft)
        check_distinct_sockets(cluster)
        if host is None:
            init.write_certificates(cluster, undo)
        else:
            trusted, own, authority_entries = host.certify(cluster_id, first_id)
            write_certificate(cluster, first_id, trusted, own)
            token_entries, self._tokens = host.new_tokens(cluster)
            self._entries = authority_entries | token_entries
        for learner in cluster.members[1:]:
            init.create_journal(cluster, learner, [first_id], segment_bytes=segment_bytes, wal_bytes=wal_bytes)

    def check(self, wal_bytes: int, *, runs_node: bool, is_survivor: bool = False) -> list[str]:
        """Replay the journal, and stage the credentials that it passes on. Return the damage that a snapshot covers."""
        driver_folder = self.driver_folder if runs_node else None
        damage, sealed = check_convertible(self.journal, self.old_key, wal_bytes, driver_folder)
        inherited = inherit(self.journal, sealed, is_survivor=is_survivor)
        self.warnings += filter(None, [inherited.warning])
        operator = {f"user/{OPERATOR}": {"keys": self._stage_operator_keys(inherited.entries)}}
        if entries := inherited.entries if is_survivor else with_single_node(inherited.entries, self.journal.parent):
            self._entries |= entries | operator
        seed: dict[str, Any] = {"entries": self._entries, "replaces_revision": sealed.revision, "tokens": self._tokens}
        seed["kept_notes"] = SURVIVORS_NOTES if is_survivor else []
        init.write_new_file(self._staging / SEED_FILE, json.dumps(seed), ExitStack(), 0o600)
        sync_folder(self._staging)
        sync_folder(self._file.parent)
        return damage

    def _stage_operator_keys(self, entries: Changes) -> list[str]:
        """Stage the operator's key file unless it is up to date. Return the current key and any retiring one."""
        file = self._staging / init.OPERATOR_KEY_FILE
        if not (keys := entries.get(f"user/{OPERATOR}", {}).get("keys")):
            check_operator_key(self.old_key, entries)
            keys = [(self.old_key or init.new_operator_key().strip().encode()).hex()]
        if is_outdated := self.old_key.hex() not in ("", keys[0]):
            self.warnings.append(f"{self._key_file} is outdated; {self._own_key_file} gets the operator's current key")
        if is_outdated or not self._own_key_file.exists():
            for path, key in zip((file, retiring_file(file)), keys, strict=False):
                init.write_new_file(path, bytes.fromhex(key) + b"\n", ExitStack(), 0o600)
        return keys

    def run_node(self, *, halt: bool) -> State:
        """Open a generation if the journal is a backup, at a logic version that can hold the staged settings."""
        version = SETTINGS_LOGIC_VERSION if self._entries or self.first_host else GENERATIONS
        return open_generation(self.journal, self.old_key, self.driver_folder, halt=halt, logic_version_min=version)

    def commit(self, result: dict[str, Any], wal_bytes: int, *, skips_terms: bool) -> None:
        """Change the journal, which must be a single node's by now, and move the staged files into place."""
        shutil.rmtree(self.driver_folder, ignore_errors=True)
        first, *learners = load_draft(self._draft).members
        key_file = self._staging / init.OPERATOR_KEY_FILE
        key = read_key(key_file) if key_file.exists() else self.old_key
        with Meta(self.journal) as meta:
            skips = authenticated_skips(meta, self.old_key)
            sealed = {skip.seq: seal(key, meta.cluster_id, skip.seq, skip.crc) for skip in skips}
        note = {"file_sha256": _sha256(self._draft), "plan": asdict(self._plan), "result": result}
        convert_to_member(
            self.journal,
            member_id=first.id,
            learners=[learner.id for learner in learners],
            wal_bytes=wal_bytes,
            skipped_terms=SKIPPED_TERMS * skips_terms,
            skips=sealed,
            note=json.dumps(note).encode(),
        )
        self._publish()

    def _publish(self) -> None:
        folder = self._file.parent
        if (seed_file := self._staging / SEED_FILE).exists():
            seed, store = json.loads(seed_file.read_bytes()), SettingsStore(self.journal)
            store.drop_notes(seed.pop("kept_notes"))
            if tokens := seed.pop("tokens"):
                store.save(TOKENS_NOTE, tokens)
            store.seed(**seed)
            shutil.rmtree(venue_store(self.journal.parent).folder, ignore_errors=True)  # it would become outdated
            seed_file.unlink()
            sync_folder(self._staging)
        for claim in readers(self.journal):
            if claim.name.startswith(PEER_CLAIMS):
                claim.path.unlink()
        for learner in load_draft(self._draft).members[1:]:  # so that truncation waits for them
            claim_for(self.journal, learner.id).close()
        for path in sorted(self._staging.iterdir(), key=lambda path: (path == self._draft, path)):
            sync_folder(folder)
            _keep_replaced(folder / path.name)
            path.replace(folder / path.name)
        sync_folder(folder)
        self._staging.rmdir()
        for key in folder.glob("standby-*/key.pem") if self.first_host else ():  # a new standby may get its id
            _keep_replaced(key)
            key.unlink()


def _kept_listen(survivor: MemberConfig | StandbyConfig, peer: str) -> list[str]:
    """The entries of a survivor's `listen` that still apply at its new address `peer`. Warns of the others, which
    could let the old cluster's addresses lead to the new one.
    """
    is_same_host = split_address(peer, "peer")[0] == survivor.address[0]
    kept = [entry for entry in survivor.listen if is_same_host and "=" not in entry]
    if dropped := [entry for entry in survivor.listen if entry not in kept]:
        log.warning("`listen` is not kept for old addresses; set it in the new cluster file", dropped=dropped)
    return kept


def _keep_replaced(path: Path) -> None:
    """Back up a file before it is replaced, as a hard link named `NAME.replaced-N`."""
    if path.is_file():
        names = (path.with_name(f"{path.name}.replaced-{number}") for number in itertools.count(1))
        os.link(path, next(name for name in names if not name.exists()))


def _is_committed(draft: Path, meta: Meta) -> bool:
    return draft.exists() and json.loads(meta.conversion_note or b"{}").get("file_sha256") == _sha256(draft)


def _sha256(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()
