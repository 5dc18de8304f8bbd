"""Creates a cluster whose only voter is its first host."""

import secrets
import time
from dataclasses import dataclass, field
from pathlib import Path

from seriatim._common.atomic_files import SECRET, write_file
from seriatim.auth.certificates import read_certificates
from seriatim.auth.keys import read_key
from seriatim.cluster.admin.file_edit import check_text
from seriatim.cluster.admin.init import (
    CA_FILE,
    CLUSTER_FILE,
    ELECTION_TIMEOUT_MS,
    STALL_TIMEOUT_MS,
    check_absent,
    cluster_text,
    new_operator_key,
)
from seriatim.cluster.authority.new_nodes import issued_elsewhere
from seriatim.cluster.authority.state import new_authority
from seriatim.cluster.certificates import SERVER_NAME, Identity, new_request
from seriatim.cluster.config import CLUSTER_ID_BYTES, ClusterConfig
from seriatim.cluster.hosts.directory import API_KEY_FILE, JOURNAL, NEW_VENUE_NOTE, Host
from seriatim.cluster.hosts.probation import PROBATION_NOTE, second_venue_error
from seriatim.cluster.hosts.setup import STATE_FILE, HostOptions, setting_up, write_certificate
from seriatim.cluster.hosts.tokens import HOUR_NS, VALID_HOURS, Token, entry_name, new_tokens
from seriatim.cluster.settings.commands import first_api_key
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.settings.table import Changes
from seriatim.journal import SEGMENT_BYTES
from seriatim.journal.member import MEMBER_WAL_BYTES

FIRST_ID = 1
TOKENS_NOTE = "first-tokens"
TIMEOUTS_MS = ELECTION_TIMEOUT_MS, STALL_TIMEOUT_MS


@dataclass(frozen=True, slots=True, kw_only=True)
class FirstHost:
    """The operator's choices for a cluster's first host."""

    options: HostOptions = field(default_factory=HostOptions)
    tokens: int = 2
    valid_ns: int = VALID_HOURS * HOUR_NS
    ca: Path | None = None
    ca_key: Path | None = None

    def check_no_other_ca(self, folder: Path) -> None:
        """Raise ConfigError if the authority's file would replace an unrelated one."""
        check_absent(folder, [] if self.ca and self.ca.resolve() == (folder / CA_FILE).resolve() else [CA_FILE])

    def certify(self, cluster_id: bytes, node_id: int) -> tuple[str, Identity, Changes]:
        """The text of `ca.pem`, the member's identity, and the entries of an online authority."""
        if self.ca and self.options.certificate:
            trusted = read_certificates(self.ca)
            return trusted, issued_elsewhere(cluster_id, node_id, trusted, self.options.certificate, SERVER_NAME), {}
        authority, request = new_authority(self.ca, self.ca_key, cluster_id), new_request()
        own = Identity(authority.sign_node(cluster_id, node_id, request.pem), request.key)
        return authority.trusted, own, authority.entries()

    def new_tokens(self, cluster: ClusterConfig) -> tuple[Changes, list[str]]:
        """The entries and texts of the first tokens, once the member's certificate is written."""
        return new_tokens(cluster, cluster.members[0].id, self.tokens, time.time_ns() + self.valid_ns)


def create_host(folder: Path, first: FirstHost, api_key: str) -> Host:
    """Create the first host. An operator's key in `folder` is kept. Raises ConfigError or OperationIncomplete."""
    with setting_up(folder) as setup:
        if not setup.is_writing:
            check_absent(folder, [CLUSTER_FILE, API_KEY_FILE, f"{JOURNAL}-settings"])
            first.check_no_other_ca(folder)
        cluster_id = bytes.fromhex(setup.state.get("cluster_id") or secrets.token_hex(CLUSTER_ID_BYTES))
        table = first.options.addresses(first.options.host or "") | first.options.local
        text = cluster_text(cluster_id, {FIRST_ID: table}, TIMEOUTS_MS, require_tls=True, is_host=True)
        cluster, entries = check_text(folder / CLUSTER_FILE, text), first_api_key(api_key)
        host = Host(folder, cluster, cluster.member(FIRST_ID))
        operator_key = read_key(host.key_file) + b"\n" if host.key_file.exists() else new_operator_key()
        if calls := setup.state.get("calls") or first.options.await_calls():
            setup.save(calls=calls)  # a unit repeats this command, also while the callers restart
            raise second_venue_error(calls, f"delete {folder / STATE_FILE}")
        setup.save(cluster_id=cluster_id.hex())
        trusted, own, authority_entries = first.certify(cluster_id, FIRST_ID)
        setup.save(is_writing=True)
        write_certificate(cluster, FIRST_ID, trusted, own)
        write_file(host.key_file, operator_key, SECRET)
        write_file(folder / API_KEY_FILE, f"{api_key}\n", SECRET)
        setup.create_journal(host, [FIRST_ID], segment_bytes=SEGMENT_BYTES, wal_bytes=MEMBER_WAL_BYTES)
        token_entries, texts = first.new_tokens(cluster)
        store = SettingsStore(host.node.journal)
        store.seed(entries | authority_entries | token_entries)
        store.save(TOKENS_NOTE, texts)
        store.save(NEW_VENUE_NOTE, True)
        store.save(PROBATION_NOTE, {})
        setup.finish(text)
    return host


def unused_tokens(host: Host) -> dict[int, str]:
    """Those of a cluster's first tokens that this host believes to be valid, by their numbers from 1."""
    store = SettingsStore(host.node.journal)
    entries = store.read().entries or (store.load("seed") or {}).get("entries", {})

    def is_unused(text: str) -> bool:
        entry = entries.get(entry_name(Token.decode(text).secret))
        return entry is not None and "ticket" not in entry and time.time_ns() < entry["expires_ns"]

    return {number: text for number, text in enumerate(store.load(TOKENS_NOTE) or (), 1) if is_unused(text)}
