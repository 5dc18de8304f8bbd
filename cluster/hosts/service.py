"""A member's side of `seriatim cluster token` and `join`."""

import hashlib
import json
import time
from contextlib import suppress

from seriatim._common.log import Log
from seriatim.auth.certificates import read_certificates
from seriatim.cluster.admin.admission import admit
from seriatim.cluster.authority.state import authority_of
from seriatim.cluster.config import split_address
from seriatim.cluster.hosts.tokens import GET_ANOTHER, check_token, new_tokens, prune, spend
from seriatim.cluster.peer_service.calls import Call, Handler, is_administrator, is_member
from seriatim.cluster.peer_service.protocol import Fields, PeerError
from seriatim.cluster.resolution import node_at
from seriatim.cluster.settings.addresses.entries import nodes_of
from seriatim.cluster.settings.addresses.text import render
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.cluster.settings.users.entries import OPERATOR
from seriatim.errors import OperationRefused
from seriatim.journal import Meta
from seriatim.metrics.counters import node_counts

log = Log("seriatim.cluster")


class JoinService:
    """Issues tokens, and admits their holders."""

    def __init__(self, keeper: SettingsKeeper, aeron_dir: str) -> None:
        self._keeper, self._aeron_dir = keeper, aeron_dir
        keeper.service.handlers["issue token"] = Handler(self._issue, is_administrator)
        keeper.service.handlers["join"] = Handler(self._join, lambda _: True)
        keeper.service.handlers["timed status"] = Handler(self._timed_status, is_member)

    def _timed_status(self, _: Call) -> Fields:
        """The status, and the time that this member would give the next command."""
        now_ns = max(time.time_ns(), node_counts(self._aeron_dir).get("time ns", 0))
        return self._keeper.service.status | {"now_ns": now_ns}

    def _leader(self) -> Fields:
        leader = self._keeper.service.status.get("leader")
        if not leader or not (status := self._keeper.call(leader, "timed status")).get("serving"):
            raise PeerError("there is no leader")
        return status

    def _issue(self, call: Call) -> Fields:
        keeper, leader = self._keeper, self._leader()
        expires_ns = leader["now_ns"] + call.fields["valid_ns"]
        entries, (token,) = new_tokens(keeper.cluster, keeper.node_id, 1, expires_ns)
        keeper.update(lambda settings: prune(settings, leader["now_ns"], leader["voters"]) | entries)
        return {"token": token, "expires_ns": expires_ns}

    def _join(self, call: Call) -> Fields:
        """Admit a host, or repeat the response to it. Its ticket covers its key, so nobody else can resume."""
        keeper, fields, leader = self._keeper, call.fields, self._leader()
        secret, now_ns = bytes.fromhex(fields["secret"]), leader["now_ns"]
        ticket = hashlib.sha256(json.dumps([fields["secret"], fields["request"]]).encode()).hexdigest()
        if not keeper.current.revision or keeper.current.revision < leader["settings_revision"]:
            raise PeerError("this member does not have the newest settings yet")
        earlier_id = check_token(keeper.current, secret, ticket, now_ns)
        if earlier_id is not None:
            self._check_resumable(earlier_id, fields, leader)
        if not fields["has_certificate"]:
            self._sign(keeper.node_id, fields["request"])  # a refusal must not spend the token

        def spend_token(settings: Settings, node_id: int) -> Changes:
            return prune(settings, now_ns, leader["voters"]) | spend(settings, secret, ticket, now_ns, node_id)

        replaced = None if earlier_id else self._replaced(fields, leader)
        node_id = admit(keeper, fields["kind"], fields["addresses"], ticket, replaces=replaced, also=spend_token)
        log.info("host admitted", kind=fields["kind"], id=node_id, peer=fields["addresses"]["peer"], replaces=replaced)
        with Meta(keeper.cluster.node(keeper.node_id).journal) as meta:
            sizes = {"segment_bytes": meta.segment_bytes, "wal_bytes": meta.wal_bytes}
        return {
            "id": node_id,
            "replaced": replaced,
            "cluster_file": render(keeper.cluster, nodes_of(keeper.current), {node_id: fields["local"]}),
            "ca": read_certificates(keeper.cluster.ca),
            "certificate": None if fields["has_certificate"] else self._sign(node_id, fields["request"]),
            "operator_keys": keeper.current.entries[f"user/{OPERATOR}"]["keys"],
            "sizes": sizes,
        }

    def _check_resumable(self, node_id: int, fields: Fields, leader: Fields) -> None:
        """A voter must never get a second, empty journal."""
        entry = self._keeper.current.entries.get(f"node/{node_id}", {"kind": "removed"})
        if node_id in leader["voters"] or entry["kind"] == "removed":
            raise OperationRefused(f"the token has been used, by the host with id {node_id}; {GET_ANOTHER}")
        if (entry["kind"], entry["addresses"]) != (fields["kind"], fields["addresses"]):
            raise OperationRefused(
                f"the token has admitted this host as {entry['kind']} {node_id} at {entry['addresses']['peer']}; "
                f"repeat those options, or {GET_ANOTHER} and add --replace {node_id}"
            )

    def _sign(self, node_id: int, request: str) -> str:
        if (authority := authority_of(self._keeper.current)) is None:
            raise OperationRefused(
                "the cluster holds no key to sign certificates; run `seriatim cluster rotate-authority`, or join with "
                "--certificate"
            )
        return authority.sign_node(self._keeper.cluster.cluster_id, node_id, request)

    def _replaced(self, fields: Fields, leader: Fields) -> int | None:
        """The node that the joiner names, or else the one of its kind that has its address. It must be down."""
        cluster, address = self._keeper.cluster, split_address(fields["addresses"]["peer"], "the address")
        nodes = cluster.members if fields["kind"] == "member" else cluster.standbys
        node_id = fields["replaces"] or node_at(nodes, *address)
        if node_id is None:
            return None
        if node_id in {node.id for node in cluster.nodes if node not in nodes}:
            raise OperationRefused(f"{node_id} is not a {fields['kind']}'s id; correct --replace or --standby")
        with suppress(PeerError):
            self._keeper.call(node_id, "settings", after=self._keeper.current.revision)
            raise OperationRefused(
                f"{fields['kind']} {node_id} is running at {cluster.node(node_id).peer}; stop it to replace it, or "
                "join with another --host or other ports"
            )
        if node_id == leader["id"] or any(peer["id"] == node_id and peer["connected"] for peer in leader["peers"]):
            raise PeerError(f"member {node_id} still takes part in the cluster; stop it to replace it")
        return node_id
