"""Creates a cluster whose only voter is its first host."""

import secrets
import time
from pathlib import Path

from seriatim.auth.certificates import read_pem
from seriatim.auth.keys import read_key
from seriatim.cluster.admin.addresses import Settings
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
from seriatim.cluster.authority.state import Authority, new_authority
from seriatim.cluster.certificates import SERVER_NAME, Identity, new_request
from seriatim.cluster.config import CLUSTER_ID_BYTES, ClusterConfig
from seriatim.cluster.hosts.directory import API_KEY_FILE, JOURNAL, NEW_VENUE_NOTE, Host
from seriatim.cluster.hosts.setup import SECRET, HostOptions, setting_up, write_certificate, write_file
from seriatim.cluster.hosts.tokens import Token, entry_name, new_tokens
from seriatim.cluster.settings.gateway_credentials import first_api_key
from seriatim.cluster.settings.store import SettingsStore
from seriatim.journal import SEGMENT_BYTES
from seriatim.journal.member import MEMBER_WAL_BYTES

FIRST_ID = 1
API_KEY_NAME = "admin"
TOKENS_NOTE = "first-tokens"
TIMEOUTS_MS = ELECTION_TIMEOUT_MS, STALL_TIMEOUT_MS


def create_host(
    folder: Path,
    options: HostOptions,
    api_key: str,
    *,
    tokens: int,
    valid_ns: int,
    ca: Path | None = None,
    ca_key: Path | None = None,
) -> Host:
    """Create the first host. An operator's key in `folder` is kept. Raises ConfigError or OperationIncomplete."""
    with setting_up(folder) as setup:
        if not setup.is_writing:
            check_absent(folder, [CLUSTER_FILE, API_KEY_FILE, f"{JOURNAL}-settings"])
            check_absent(folder, [] if ca and ca.resolve() == (folder / CA_FILE).resolve() else [CA_FILE])
        cluster_id = bytes.fromhex(setup.state.get("cluster_id") or secrets.token_hex(CLUSTER_ID_BYTES))
        table = options.addresses(options.host or "") | options.local
        text = cluster_text(cluster_id, {FIRST_ID: table}, TIMEOUTS_MS, require_tls=True, is_host=True)
        cluster, entries = check_text(folder / CLUSTER_FILE, text), first_api_key(API_KEY_NAME, api_key)
        host = Host(folder, cluster, cluster.member(FIRST_ID))
        operator_key = read_key(host.key_file) + b"\n" if host.key_file.exists() else new_operator_key()
        setup.save(cluster_id=cluster_id.hex())
        if ca and options.certificate:
            trusted = read_pem(ca).decode()
            own = issued_elsewhere(cluster_id, FIRST_ID, trusted, options.certificate, SERVER_NAME)
        else:
            authority = new_authority(ca, ca_key)
            trusted, own = authority.trusted, _identity(authority, cluster_id, FIRST_ID)
            entries |= authority.entries()
        setup.save(is_writing=True)
        write_certificate(cluster, FIRST_ID, trusted, own)
        write_file(host.key_file, operator_key, SECRET)
        write_file(folder / API_KEY_FILE, f"{api_key}\n", SECRET)
        setup.create_journal(host, [FIRST_ID], segment_bytes=SEGMENT_BYTES, wal_bytes=MEMBER_WAL_BYTES)
        token_entries, texts = new_tokens(cluster, FIRST_ID, tokens, time.time_ns() + valid_ns)
        store = SettingsStore(host.node.journal)
        store.seed(entries | token_entries)
        store.save(TOKENS_NOTE, texts)
        store.save(NEW_VENUE_NOTE, True)
        setup.finish(text)
    return host


def write_first_host(
    folder: Path,
    cluster_id: bytes,
    node_id: int,
    table: Settings,
    authority: Authority,
    *,
    timeouts_ms: tuple[int, int] = TIMEOUTS_MS,
    require_tls: bool = True,
) -> tuple[str, ClusterConfig]:
    """Write the certificates of a cluster's only member. Return the text and the settings of its cluster file."""
    text = cluster_text(cluster_id, {node_id: table}, timeouts_ms, require_tls=require_tls, is_host=True)
    cluster = check_text(folder / CLUSTER_FILE, text)
    write_certificate(cluster, node_id, authority.trusted, _identity(authority, cluster_id, node_id))
    return text, cluster


def unused_tokens(host: Host) -> dict[int, str]:
    """Those of a cluster's first tokens that this host believes to be valid, by their numbers from 1."""
    store = SettingsStore(host.node.journal)
    entries = store.read().entries or (store.load("seed") or {}).get("entries", {})

    def is_unused(text: str) -> bool:
        entry = entries.get(entry_name(Token.decode(text).secret))
        return entry is not None and "ticket" not in entry and time.time_ns() < entry["expires_ns"]

    return {number: text for number, text in enumerate(store.load(TOKENS_NOTE) or (), 1) if is_unused(text)}


def _identity(authority: Authority, cluster_id: bytes, node_id: int) -> Identity:
    request = new_request()
    return Identity(authority.sign_node(cluster_id, node_id, request.pem), request.key)
