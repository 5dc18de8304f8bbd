"""A new host's side of `seriatim cluster join`."""

import itertools
import os
import shutil
import socket
import time
from collections.abc import Callable
from pathlib import Path

from seriatim._common.atomic_files import SECRET, write_file
from seriatim._common.throttled_log import ThrottledLog
from seriatim.auth.keys import retiring_file
from seriatim.cluster.admin.addresses import Settings
from seriatim.cluster.admin.file_edit import check_text
from seriatim.cluster.admin.init import CA_FILE, CLUSTER_FILE, OPERATOR_KEY_FILE, cluster_text
from seriatim.cluster.authority.new_nodes import issued_elsewhere
from seriatim.cluster.certificates import SERVER_NAME, Identity, new_request
from seriatim.cluster.config import CLUSTER_ID_BYTES, split_address
from seriatim.cluster.hosts.create import TIMEOUTS_MS
from seriatim.cluster.hosts.directory import EVENT_LOG, JOURNAL, Host
from seriatim.cluster.hosts.setup import HostOptions, contents, setting_up, write_certificate
from seriatim.cluster.hosts.tokens import GET_ANOTHER, Token
from seriatim.cluster.listening import check_listen
from seriatim.cluster.peer_service.protocol import AuthenticationFailed, Fields, PeerError
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.peer_service.tls import PinnedAuthority
from seriatim.errors import ConfigError, NoAnswer, OperationIncomplete, OperationRefused
from seriatim.journal.member import MEMBER_WAL_BYTES_MIN

CALL_TIMEOUT_S = 10.0
RETRY_S = 0.5


def join_host(
    folder: Path, token: Token, options: HostOptions, *, is_standby: bool, replaces: int | None, deadline: float
) -> tuple[Host, int | None]:
    """Join a cluster, and return the host and the id that it has replaced. `deadline` is a monotonic time.

    Raises ConfigError, OperationRefused, OperationIncomplete or NoAnswer. It can then be repeated with the same token.
    """
    with setting_up(folder) as setup:
        if "request" not in setup.state:
            request = new_request()
            setup.save(request=request.pem, key=request.key)

        def request_to(member: str) -> Fields:
            return {
                "kind": "standby" if is_standby else "member",
                "addresses": _addresses(options, options.host or _own_address(member), is_standby=is_standby),
                "local": options.local,
                "replaces": replaces,
                "request": setup.state["request"],
                "has_certificate": options.certificate is not None,
            }

        response = _await_admission(token, request_to, deadline)
        cluster, node_id = check_text(folder / CLUSTER_FILE, response["cluster_file"]), response["id"]
        host = Host(folder, cluster, cluster.node(node_id))
        if file := options.certificate:
            own = issued_elsewhere(cluster.cluster_id, node_id, response["ca"], file, SERVER_NAME)
        else:
            own = Identity(response["certificate"], setup.state["key"])
        if not setup.is_writing:
            _set_aside(folder)
            setup.save(is_writing=True)
        write_certificate(cluster, node_id, response["ca"], own)
        for path, key in zip((host.key_file, retiring_file(host.key_file)), response["operator_keys"], strict=False):
            write_file(path, bytes.fromhex(key) + b"\n", SECRET)
        setup.create_journal(host, **response["sizes"] | ({"wal_bytes": MEMBER_WAL_BYTES_MIN} if is_standby else {}))
        setup.finish(response["cluster_file"])
    return host, response["replaced"]


def _await_admission(token: Token, request_to: Callable[[str], Fields], deadline: float) -> Fields:
    log, was_found = ThrottledLog("seriatim.cluster"), False
    while True:
        errors: dict[str, Exception] = {}
        for address in token.addresses:
            try:
                request = request_to(address)
                with Source.at(address, PinnedAuthority(token.pin), CALL_TIMEOUT_S) as source:
                    was_found = True
                    return source.call("join", secret=token.secret.hex(), **request)
            except (PeerError, OperationIncomplete, OSError) as error:
                errors[address] = error
        reasons = "; ".join(f"{address}: {error}" for address, error in errors.items())
        if not was_found and any(isinstance(error, AuthenticationFailed) for error in errors.values()):
            raise OperationRefused(f"the token names another cluster or authority ({reasons}); {GET_ANOTHER}")
        if time.monotonic() > deadline:
            raise NoAnswer(
                f"no member has admitted this host ({reasons}). Check that `seriatim up` runs there and that the TCP "
                "port is open, and repeat this command"
            )
        log.warning("waiting for the cluster", error=reasons)
        time.sleep(RETRY_S)


def _own_address(member: str) -> str:
    """The source address of the route to a member, IPv4 first. No packet is sent. Raises OSError."""
    found = socket.getaddrinfo(*split_address(member, "the token's address"), type=socket.SOCK_DGRAM)
    family, kind, *_, address = min(found, key=lambda each: each[0] != socket.AF_INET)
    with socket.socket(family, kind) as probe:
        probe.connect(address)
        return probe.getsockname()[0]


def _addresses(options: HostOptions, host: str, *, is_standby: bool) -> Settings:
    """Raises ConfigError for a mistake, before that can spend the token or replace another machine's member."""
    addresses = options.addresses(host)
    peer = str(addresses["peer"])
    if is_standby:
        check_listen(options.listen, [peer], "this host")
    else:
        text = cluster_text(bytes(CLUSTER_ID_BYTES), {1: addresses | options.local}, TIMEOUTS_MS)
        try:
            check_text(Path(CLUSTER_FILE), text)
        except ConfigError as error:
            raise ConfigError(str(error).replace("[member.1]", "this host")) from None
    options.check_own(host)
    return {"peer": peer} if is_standby else addresses


def _set_aside(folder: Path) -> None:
    """Move away the files of an earlier node, whose journal is lost. Directories stay, as they may be mount points."""
    aside = next(path for number in itertools.count(1) if not (path := folder / f"replaced-{number}").exists())
    journal, key_file = os.path.realpath(folder / JOURNAL), folder / OPERATOR_KEY_FILE
    nodes = (key.parent for kind in ("member", "standby") for key in folder.glob(f"{kind}-*/key.pem"))
    files = folder / CLUSTER_FILE, folder / CA_FILE, key_file, retiring_file(key_file), *nodes
    moves = {path: aside for path in files if path.exists()}
    for directory in (folder / EVENT_LOG, Path(f"{journal}-public"), Path(f"{journal}-settings")):
        moves |= dict.fromkeys(contents(directory), aside / directory.name)
    for path, target in moves.items():
        target.mkdir(0o700, parents=True, exist_ok=True)
        shutil.move(path, target)
