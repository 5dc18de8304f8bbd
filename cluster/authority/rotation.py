"""Replaces the cluster's authority. The leader takes each step once the running nodes have applied the last.

trust    nodes trust both authorities
switch   nodes use certificates from the new one
done     nodes trust only the new one
"""

import re
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

from seriatim._common.log import Log
from seriatim._core import certificates
from seriatim.auth.certificates import as_pem
from seriatim.cluster.authority.node_certificates import NodeCertificates
from seriatim.cluster.authority.state import Authority, authority_of
from seriatim.cluster.certificates import (
    IGNORE_EXPIRY,
    SERVER_NAME,
    Identity,
    intermediates,
    issuer_refusal,
    new_request,
    sign,
)
from seriatim.cluster.peer_service.calls import Call, Handler, is_administrator
from seriatim.cluster.peer_service.protocol import Fields, PeerError
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.errors import ConfigError, OperationRefused

log = Log("seriatim.cluster")

MISSED_INTERVAL_S = 10.0
"""Interval at which the leader looks for nodes that have missed a completed rotation."""


def begin(
    cluster_id: bytes, old: Authority | None, old_ca: str, new: Authority, *, has_clients: bool, force: bool
) -> Authority:
    """The first step from `old` to `new`. Without an `old`, the nodes trust `old_ca`, and with `has_clients` so do the
    clients. Raises OperationRefused if a client would be cut off; `force` keeps at most those of `old`.
    """

    def trusts(ca: str, signer: Authority, links: str = "") -> bool:
        return not issuer_refusal(cluster_id, ca, Identity(signer.chain + links, signer.key))

    if reason := issuer_refusal(cluster_id, new.ca, Identity(new.chain, new.key)):
        raise ConfigError(f"the members would refuse a certificate from the new authority: {reason}")
    old_ca = old.ca if old else old_ca
    if _is_built_in(new.ca) and not _is_built_in(old_ca) and not force:
        raise OperationRefused(
            "the cluster uses your own authority; name the next with --ca and --ca-key, or leave it with --force"
        )
    if old and _covers_retired_key(cluster_id, new, old):
        new = replace(new, ca=as_pem(_signer(new).der))
        if _covers_retired_key(cluster_id, new, old) and not force:
            raise OperationRefused("the new authority would trust an earlier one's key; use another, or add --force")
    wanted = [*old.former, old.ca] if old else [old_ca] if has_clients else []
    links = "" if force or old is None else old.cross_certificates
    if old and not trusts(old.ca, new):
        anchors = (as_pem(each.der) for each in certificates.parse(new.ca.encode()))
        anchor = next(each for each in anchors if trusts(each, new))
        links = as_pem(certificates.cross_sign((old.chain, old.key), anchor)) + links
        if not all(trusts(ca, new, links) for ca in wanted):  # a needless intermediate would raise expiry warnings
            links += intermediates(old.chain)
    kept = [ca for ca in wanted if trusts(ca, new, links)]
    if kept != wanted and not force:
        which, needed = ("an earlier", "the current one") if old_ca in kept else ("the current", "the new authority")
        raise OperationRefused(f"this would cut off clients with {which} ca.pem, which need {needed}; add --force")
    new = replace(new, step="trust", retiring=old_ca, former=kept, cross_certificates=links if kept else "")
    if old is None:
        return new
    previous_issuer = [old.chain + old.cross_certificates, old.key]
    return replace(new, epoch=old.epoch + 1, previous_issuer=previous_issuer, missed=old.missed)


def advanced(authority: Authority, missed: list[int]) -> Authority:
    """The state after all nodes but the `missed` ones have applied this one."""
    if authority.step == "trust":
        authority = replace(authority, epoch=authority.epoch + 1, step="switch", previous_issuer=[])
    elif authority.step == "switch":
        authority = replace(authority, epoch=authority.epoch + 1, step="done", retiring="")
    return replace(authority, missed=missed)


def _signer(authority: Authority) -> certificates.Certificate:
    return certificates.parse(authority.chain.encode())[0]


def _covers_retired_key(cluster_id: bytes, new: Authority, old: Authority) -> bool:
    """True if the new anchors would accept a key that removed hosts hold, such as a root its previous intermediate."""
    former = {each.public_key for each in certificates.parse("".join(old.former).encode())} - {_signer(old).public_key}
    if any(each.public_key in former for each in certificates.parse(new.ca.encode())):
        return True
    chain = sign(Identity(old.chain, old.key), cluster_id, 1, new_request().pem).encode()
    is_new_key = _signer(new).public_key != _signer(old).public_key
    return is_new_key and not certificates.refusal(new.ca.encode(), chain, SERVER_NAME, IGNORE_EXPIRY)


def _is_built_in(ca: str) -> bool:
    names = (each.common_name for each in certificates.parse(ca.encode()))
    return all(re.fullmatch("Seriatim (cluster|venue) [0-9a-f]{32}", name) for name in names)


class Rotation:
    """A member's handlers and duty. With `has_clients`, its certificate also serves its clients."""

    def __init__(self, keeper: SettingsKeeper, own: NodeCertificates, *, has_clients: bool) -> None:
        self._keeper, self._own, self._has_clients = keeper, own, has_clients
        self._missed_at = 0.0
        keeper.service.handlers["rotate authority"] = Handler(self._begin, is_administrator)
        keeper.service.handlers["rotation status"] = Handler(self._status, is_administrator)
        keeper.service.handlers["reissue certificate"] = Handler(self._reissue, is_administrator)
        keeper.add_duty("continue the rotation of the authority", self._advance)

    def _begin(self, call: Call) -> Fields:
        new = Authority(ca=call.fields["ca"], chain=call.fields["chain"], key=call.fields["key"])
        result, cluster_id = {"cuts_off_clients": False}, self._keeper.cluster.cluster_id

        def plan(settings: Settings) -> Changes:
            old, old_ca = authority_of(settings), self._own.current.ca.decode()
            is_repeated = old and old.chain == new.chain and old.ca in (new.ca, as_pem(_signer(new).der))
            if old and (is_repeated or (old.step != "done" and _is_built_in(new.ca))):
                return {}
            if old and old.step != "done":
                raise OperationRefused("another rotation is under way; repeat this without --ca to complete it first")
            first = begin(cluster_id, old, old_ca, new, has_clients=self._has_clients, force=call.fields["force"])
            result["cuts_off_clients"] = self._has_clients and first.retiring not in first.former
            return first.entries() | {f"token/{name}": None for name in settings.section("token")}

        return {"revision": self._keeper.update(plan).revision} | result

    def _status(self, call: Call) -> Fields:
        settings = self._keeper.current
        if settings.revision < call.fields["revision"] or (authority := authority_of(settings)) is None:
            raise PeerError("its settings are outdated")
        waiting, down = self._survey(authority)
        progress = {"step": authority.step, "waiting": waiting, "down": down}
        return progress | {"ca": authority.ca, "has_clients": self._has_clients}

    def _reissue(self, call: Call) -> Fields:
        """Certify a node that has missed a rotation, and no other: the operator's key must not stand for any node's."""
        authority, node_id = authority_of(self._keeper.current), call.fields["node"]
        if not authority or node_id not in authority.missed or authority.epoch <= call.fields["epoch"]:
            return {}
        chain = authority.sign_node(self._keeper.cluster.cluster_id, node_id, call.fields["request"])
        log.info("certified a node that has missed a rotation of the authority", node=node_id)
        return {"ca": authority.trusted, "chain": chain}

    def _advance(self, settings: Settings) -> None:
        if not self._keeper.service.status.get("serving") or (authority := authority_of(settings)) is None:
            return
        if authority.step == "done" and (not authority.missed or time.monotonic() < self._missed_at):
            return
        self._missed_at = time.monotonic() + MISSED_INTERVAL_S
        waiting, down = self._survey(authority)
        if waiting:
            return
        after = advanced(authority, [node for node in down if authority.step != "done" or node in authority.missed])
        if after != authority:
            self._keeper.update(lambda latest: after.entries() if authority_of(latest) == authority else {})
            log.info("rotating the authority", step=after.step, missed=after.missed)

    def _survey(self, authority: Authority) -> tuple[list[str], list[int]]:
        """What the next step waits for, and the nodes that are down."""
        status, ids = self._keeper.service.status, [node.id for node in self._keeper.cluster.nodes]
        connected = {peer["id"] for peer in status.get("peers", ()) if peer["connected"]}
        waiting, down = list[str](), list[int]()
        with ThreadPoolExecutor(len(ids)) as pool:
            calls = {node: pool.submit(self._keeper.call, node, "certificate epoch") for node in ids}
        for node, call in calls.items():
            if (error := call.exception()) is None:
                if call.result()["epoch"] < authority.epoch:
                    waiting.append(f"node {node}: {call.result()['obstacle'] or 'it has not updated its files yet'}")
            elif str(error) == "unknown request":
                waiting.append(f"node {node}: it runs an earlier release; upgrade it")
            elif node in connected:
                waiting.append(f"node {node}: {error}")
            else:
                down.append(node)
        if 2 * len((voters := set(status.get("voters", ()))) & set(ids) - set(down)) <= len(voters):
            waiting.append("a majority of the voters")
        return waiting, down
