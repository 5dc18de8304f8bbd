"""Keeps a node's certificate files in step with the clock and with the cluster's authority.

Each node signs its own certificate, so a renewal needs neither a leader nor a valid certificate.
"""

import time
from contextlib import suppress

from seriatim._common.atomic_files import write_file
from seriatim._common.log import Log
from seriatim._core import certificates
from seriatim._reload.apply import GATEWAYS, reload_processes
from seriatim.auth.certificates import RENEWED
from seriatim.cluster.authority.node_certificates import SERVICE_DELAY_S, NodeCertificates, probe, read_checked
from seriatim.cluster.authority.state import LIFETIME_S, Authority, authority_of
from seriatim.cluster.certificates import IGNORE_EXPIRY, Identity, TlsContext, check_certificate, new_request
from seriatim.cluster.config import ClusterConfig, certificate_name
from seriatim.cluster.peer_service.calls import Handler, is_member
from seriatim.cluster.peer_service.protocol import AuthenticationFailed, PeerError
from seriatim.cluster.peer_service.source import Source
from seriatim.cluster.peer_service.tls import KeyLogon
from seriatim.cluster.settings.keeper import CALL_TIMEOUT_S, SettingsKeeper
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.settings.table import Settings
from seriatim.cluster.settings.users.entries import OPERATOR, revocation
from seriatim.config import NodeConfig
from seriatim.errors import ConfigError, SeriatimError

log = Log("seriatim.cluster")

RENEWAL_AGE_S = LIFETIME_S // 3
"""The rest of the lifetime is the margin for clients' clocks, and far exceeds the period of expiry warnings."""
CLOCK_STEP_S = 86_400
"""A certificate from further in the future shows that a fast clock has been corrected."""
RETRY_S = 3.0
RELOAD_RETRY_S = 15.0


def renew_before_start(cluster: ClusterConfig, node_id: int, operator_key: bytes) -> bool:
    """Update the files of a node that has been stopped. Return True if they have changed. Raises ConfigError."""
    own = cluster.node(node_id)
    tls, authority = (
        TlsContext(own.certificate, own.key, cluster.ca),
        authority_of(SettingsStore(own.journal).read_core()),
    )
    try:
        is_changed = authority is not None and update_files(cluster, node_id, tls, authority, int(time.time()))
    except OSError:  # the duty tries again, and logs it
        is_changed = False
    try:
        read_checked(cluster, node_id)
    except ConfigError:  # nodes that share its CA file may have rotated the authority
        with suppress(SeriatimError, OSError):
            return rejoin(cluster, node_id, TlsContext(*tls.files), operator_key)
    return is_changed


def update_files(cluster: ClusterConfig, node_id: int, tls: TlsContext, authority: Authority, now_s: int) -> bool:
    """Replace the files whose contents are `tls`, if that is due. Return True if so. Raises OSError and ConfigError."""
    if tls.leaf.renewal is None:
        name, is_missed = certificate_name(cluster.cluster_id, node_id), node_id in authority.missed
        if not is_missed and certificates.refusal(authority.trusted.encode(), tls.chain, name, IGNORE_EXPIRY):
            return False  # a new node replays the settings of earlier authorities
        if authority.step == "trust" or (authority.step == "done" and not is_missed):
            return tls.ca.decode() != authority.trusted and _write(tls, authority.trusted, None)
        ca, times_s = authority.trusted, (now_s, now_s)
    else:
        (epoch, previous_s), issued_s = tls.leaf.renewal, tls.leaf.not_after_s - LIFETIME_S
        is_old, is_premature = now_s >= issued_s + RENEWAL_AGE_S, previous_s <= now_s < issued_s - CLOCK_STEP_S
        if epoch > authority.epoch or not (epoch < authority.epoch or is_old or is_premature):
            return False
        ca = authority.trusted if epoch < authority.epoch else None
        times_s = now_s if now_s >= previous_s else issued_s, issued_s if is_old else previous_s
    request = new_request()
    identity = Identity(authority.sign_at(cluster.cluster_id, node_id, request.pem, *times_s), request.key)
    check_certificate(cluster.cluster_id, node_id, authority.trusted, identity)
    return _write(tls, ca, identity)


def rejoin(cluster: ClusterConfig, node_id: int, tls: TlsContext, operator_key: bytes) -> bool:
    """If the members refuse this node after a rotation, get new files with the operator's key. Return True if so."""
    refusal = ""
    for member in cluster.members:
        if member.id == node_id or not isinstance(probe(cluster, tls, member.id), AuthenticationFailed):
            continue
        request, (epoch, _) = new_request(), tls.leaf.renewal or (0, 0)
        try:
            with Source.at(member.peer, KeyLogon(operator_key), CALL_TIMEOUT_S) as source:
                files = source.call("reissue certificate", node=node_id, epoch=epoch, request=request.pem)
        except AuthenticationFailed:
            refusal = f"member {member.id} refuses this node's certificate and its operator's key"
            continue
        except PeerError:
            continue
        if files:
            check_certificate(
                cluster.cluster_id, node_id, files["ca"], identity := Identity(files["chain"], request.key)
            )
            return _write(tls, files["ca"], identity)
    if refusal:
        raise ConfigError(f"{refusal}; if the authority was rotated, restart this node with the current operator.key")
    return False


def _write(old: TlsContext, ca: str | None, identity: Identity | None) -> bool:
    """The key file keeps the old key too, so that it fits the certificate after a crash, and for any reader."""
    certificate_file, key_file, ca_file = old.files
    writes = [(ca_file, ca)] if ca else []
    if identity:
        own = identity.key + old.key.decode()
        is_combined = key_file == certificate_file
        writes += [] if is_combined else [(key_file, own)]
        writes += [(certificate_file, identity.certificate + own * is_combined)]
    for file, text in writes:
        write_file(file.resolve(strict=True), text)  # only an existing file has permissions to keep
    log.info("certificate renewed" if identity else "trusted authorities updated", file=str(writes[-1][0]))
    RENEWED.set()
    return True


class Renewal:
    """The duties that update a running node's files. `is_renewed` is the result of `renew_before_start`."""

    def __init__(self, keeper: SettingsKeeper, own: NodeCertificates, config: NodeConfig, *, is_renewed: bool) -> None:
        self._keeper, self._own, self._config = keeper, own, config
        self._epoch, self._error = 0, ""
        """The epoch that this machine's processes have reached, and the obstacle to the next."""
        self._stale_kinds = {"recorder", *GATEWAYS} if is_renewed else set[str]()
        self._retry_at, self._rejoin_at = 0.0, time.monotonic() + RETRY_S
        handler = Handler(lambda _: {"epoch": self._epoch, "obstacle": self._error}, is_member)
        keeper.service.handlers["certificate epoch"] = handler
        keeper.add_duty("renew this node's certificate", self._run)

    def _run(self, settings: Settings) -> None:
        if time.monotonic() < self._retry_at:
            return
        try:
            self._update(authority_of(settings))
        except (SeriatimError, OSError) as error:
            self._error, self._retry_at = str(error), time.monotonic() + RETRY_S
            raise

    def _update(self, authority: Authority | None) -> None:
        keeper, own = self._keeper, self._own
        if authority and (own.current.leaf.renewal or authority.epoch != self._epoch):
            with own.lock:
                if update_files(keeper.cluster, keeper.node_id, own.current, authority, int(time.time())):
                    self._use_files()
        if self._is_isolated() and rejoin(keeper.cluster, keeper.node_id, own.current, self._operator_key()):
            self._use_files()
        if self._stale_kinds:
            outcomes = reload_processes(self._config.aeron_dir, keeper.cluster.file, self._stale_kinds)
            if failed := next((each for each in outcomes if each.result == "failed"), None):
                self._error = f"{failed.subject} has not reloaded: {failed.reason}"
                self._retry_at = time.monotonic() + RELOAD_RETRY_S
                log.warning("a process still uses the previous certificate files", error=self._error)
                return
            self._stale_kinds.clear()
            keeper.stopping.wait(SERVICE_DELAY_S)
        self._epoch, self._error = authority.epoch if authority else 0, ""

    def _use_files(self) -> None:
        with self._own.lock:
            tls = read_checked(self._keeper.cluster, self._keeper.node_id)
            self._stale_kinds |= {"recorder", *(GATEWAYS if tls.ca != self._own.current.ca else ())}
            if not self._keeper.stopping.is_set():
                self._own.use(tls)

    def _is_isolated(self) -> bool:
        """True at intervals, while this node has no contact with its cluster."""
        status, now = self._keeper.service.status, time.monotonic()
        has_contact = status.get("members_reached") or (status.get("state") == "running" and status.get("leader"))
        if not has_contact and now < self._rejoin_at:
            return False
        self._rejoin_at = now + RETRY_S
        return not has_contact

    def _operator_key(self) -> bytes:
        """The key with which the node was started, unless the settings have replaced it since."""
        entries = self._keeper.current.entries
        is_revoked = revocation(OPERATOR, self._config.key.hex()) in entries
        return bytes.fromhex(entries[f"user/{OPERATOR}"]["keys"][0]) if is_revoked else self._config.key
