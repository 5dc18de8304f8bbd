"""Adds, replaces and removes nodes from within a member's handlers. Calls may race, and can be repeated."""

import itertools
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from seriatim.cluster.admin.operations import LeaderClient, check_replaceable, leave, member_ids
from seriatim.cluster.config import FIRST_STANDBY_ID
from seriatim.cluster.peer_service.calls import Call, Handler, is_administrator
from seriatim.cluster.peer_service.protocol import Fields
from seriatim.cluster.resolution import check_distinct_sockets
from seriatim.cluster.settings.addresses.entries import (
    REMOVED,
    Kind,
    Nodes,
    as_changes,
    listed_nodes,
    new_entry,
    nodes_of,
    removal,
    with_nodes,
)
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.cluster.status import Status, local_tls
from seriatim.errors import ConfigError, NoAnswer, OperationRefused


def admit(
    keeper: SettingsKeeper,
    kind: Kind,
    addresses: Mapping[str, Any],
    ticket: str,
    *,
    replaces: int | None = None,
    also: Callable[[Settings, int], Changes] | None = None,
) -> int:
    """Add a learner or a standby, and return its new id. A call with the same `ticket` resumes the first one.

    It first removes the node that it `replaces`, whose addresses are the default. The changes that `also` returns for
    the new id are committed with its entry. Raises the errors of `also`, ConfigError, OperationRefused and NoAnswer.
    """
    client = LeaderClient(keeper.cluster)
    client.access.tls = local_tls(keeper.cluster, [keeper.cluster.node(keeper.node_id)])
    settings, leader = keeper.update(lambda _: {}), client.status()

    def plan(settings: Settings) -> Changes:
        if _holder(held := nodes_of(settings), ticket):
            return {}
        node_id = _next_id(kind, listed_nodes(keeper.cluster) | held, leader["last_id"])
        further, changed = also(settings, node_id) if also else {}, _replaced(held, replaces)
        if replaces is not None and (replaces not in held or held[replaces].get("is_replaced")):
            raise ConfigError(f"there is no member or standby {replaces} to replace; see `seriatim cluster status`")
        inherited = changed[replaces]["addresses"] if replaces else {}
        changed[node_id] = new_entry(held, kind, addresses or inherited) | {"ticket": ticket}
        check_distinct_sockets(with_nodes(keeper.cluster, held | changed), [node_id])
        return as_changes(changed) | further

    if plan(settings) and replaces is not None and replaces in member_ids(leader):
        if replaces == keeper.node_id:
            raise OperationRefused(f"member {replaces} is running; stop it before you replace it")
        check_replaceable(leader, replaces)
        leave(client, replaces)
    held = nodes_of(keeper.update(plan))
    node_id = _holder(held, ticket)
    if held[node_id]["kind"] == REMOVED or (kind == "member" and node_id not in _add_learners(client, held, node_id)):
        raise OperationRefused(f"{kind} {node_id} has been removed; join from an empty directory, with a new token")
    return node_id


def serve_node_changes(keeper: SettingsKeeper) -> None:
    """Add the handlers with which an operator's commands record their changes."""
    keeper.service.handlers["record node"] = Handler(partial(_record, keeper), is_administrator)
    keeper.service.handlers["remove node"] = Handler(partial(_remove, keeper), is_administrator)


def _holder(held: Nodes, ticket: str) -> int:
    return next((node_id for node_id, entry in held.items() if entry.get("ticket") == ticket), 0)


def _next_id(kind: Kind, nodes: Nodes, last_id: int) -> int:
    if kind == "standby":
        return max(FIRST_STANDBY_ID - 1, last_id, *nodes) + 1
    first = max(last_id, *(node_id for node_id, entry in nodes.items() if entry["kind"] == "member")) + 1
    return next(node_id for node_id in itertools.count(first) if node_id not in nodes)


def _replaced(held: Nodes, node_id: int | None) -> Nodes:
    if node_id is None:
        return {}
    return {node_id: (held | removal(held, node_id))[node_id] | {"is_replaced": True}}


def _add_learners(client: LeaderClient, held: Nodes, through_id: int) -> set[int]:
    """Ids must join in ascending order, so also add those of concurrent calls. Return the members."""

    def is_added(node_id: int, leader: Status) -> bool:
        return leader["last_id"] >= node_id and leader["membership_committed"]

    leader = client.status()
    for node_id in sorted(held):
        if held[node_id]["kind"] == "member" and node_id <= through_id and not is_added(node_id, leader):
            leader = client.execute("add", node_id, partial(is_added, node_id), was_accepted=True)
    return member_ids(leader)


def _record(keeper: SettingsKeeper, call: Call) -> Fields:
    """Store the entry of a node whose `id` the caller has chosen, and mark the former member that it `replaces`."""
    node_id, kind, addresses = (call.fields[name] for name in ("id", "kind", "addresses"))

    def plan(settings: Settings) -> Changes:
        held = nodes_of(settings)
        entry = held.get(node_id) or new_entry(held, kind, addresses)
        if (entry["kind"], entry["addresses"]) != (kind, addresses):
            raise OperationRefused(f"another command has taken the id {node_id}; try again")
        changed = {node_id: entry} | _replaced(held, call.fields.get("replaces"))
        with_nodes(keeper.cluster, held | changed)
        return as_changes(changed)

    return {"revision": keeper.update(plan).revision}


def _remove(keeper: SettingsKeeper, call: Call) -> Fields:
    """Mark a standby or a former member as removed."""
    node_id, status = int(call.fields["id"]), keeper.service.status
    if "voters" not in status or node_id in member_ids(status):
        raise NoAnswer(f"the removal of {node_id} is not confirmed; repeat it")
    return {"revision": keeper.update(lambda settings: as_changes(removal(nodes_of(settings), node_id))).revision}
