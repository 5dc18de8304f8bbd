"""`seriatim cluster transfer`, `add`, `remove`, `replace` and `upgrade`: operations on a running cluster."""

from functools import partial
from pathlib import Path
from typing import Any

import click

from seriatim.cluster.access import (
    ClusterAccess,
)
from seriatim.cluster.admin import membership, operations
from seriatim.cluster.admin.addresses import INGRESS_PORT, PEER_PORT, PUBLISHER_PORT, RECORDER_PORT, AddressPlan
from seriatim.cluster.admin.init import CA_KEY_FILE
from seriatim.cluster.config import MEMBER_ID_MAX, MemberConfig
from seriatim.cluster.settings.addresses.entries import listed_nodes
from seriatim.cluster.settings.table import SETTINGS_LOGIC_VERSION
from seriatim.config import PORT_MAX
from seriatim.tools.commands.cluster.addresses import start_command
from seriatim.tools.options.cluster_access import cluster_access
from seriatim.tools.options.param_types import ClusterFile, Integer, NonEmptyPath, Number
from seriatim.tools.options.shared import json_option, option, stacked
from seriatim.tools.output import emit

MEMBER_ID = Integer(1, MEMBER_ID_MAX)
PORTS = {"peer": PEER_PORT, "ingress": INGRESS_PORT, "recorder": RECORDER_PORT, "publisher": PUBLISHER_PORT}

file_argument = click.argument("file", type=ClusterFile(exists=False))
member_argument = click.argument("member_id", metavar="ID", type=MEMBER_ID)
request_options = stacked(
    option(
        "--timeout",
        "timeout_s",
        type=Number(0, 3_600, min_open=True),
        default=operations.TIMEOUT_S,
        metavar="SECONDS",
        help="Time to wait for a leader, and for each step to take effect.",
    ),
    json_option,
)
signing_options = stacked(
    option(
        "--ca-key",
        type=NonEmptyPath(dir_okay=False),
        show_default=f"the cluster's own, or {CA_KEY_FILE} beside FILE",
        help="Key of the cluster's certificate authority.",
    ),
    option(
        "--certificate",
        type=NonEmptyPath(dir_okay=False),
        help="Certificate that is issued elsewhere. If it is missing, write a key and a signing request beside it.",
    ),
)
new_member_options = stacked(
    click.option("--host", metavar="HOST", help="Name or address of the new member's machine."),
    *(
        option(
            f"--{name}-port",
            type=Integer(1, PORT_MAX - 1),
            show_default=f"the first unused one from {port}",
            metavar="PORT",
            help=f"The new member's {name} port, as in `seriatim cluster init`.",
        )
        for name, port in PORTS.items()
    ),
    signing_options,
)


@click.command("transfer", short_help="Move the leadership to another member.")
@cluster_access
@option("--to", type=MEMBER_ID, show_default="the most advanced healthy voter", metavar="ID", help="The new leader.")
@request_options
def transfer_command(access: ClusterAccess, *, to: int | None, timeout_s: float, as_json: bool) -> None:
    """Make the leader of CLUSTER finish its commands and hand over. It keeps running as a follower.

    CLUSTER is a cluster file, a host's directory, or one member's HOST[:PORT].

    \b
    Examples:
      seriatim cluster transfer venue
      seriatim cluster transfer 10.0.0.1 --key-file operator.key --to 2
    """
    leader = operations.transfer(access, to, timeout_s=timeout_s)
    if as_json:
        emit({"leader": leader["id"], "term": leader["term"]}, as_json)
    else:
        print(f"Member {leader['id']} leads in term {leader['term']}.")


@click.command("add", short_help="Add a member, which votes once it has caught up.")
@file_argument
@new_member_options
@request_options
def add_command(
    file: Path, *, ca_key: Path | None, certificate: Path | None, timeout_s: float, as_json: bool, **address: Any
) -> None:
    """Add a member to the running cluster in FILE, and create its directory beside FILE.

    It begins as a learner, which has no vote. The leader promotes it once it has caught up. --host may be omitted if
    all members are on loopback.

    \b
    Example:
      seriatim cluster add cluster.toml --host 10.0.0.4
    """
    plan = _plan(**address) or AddressPlan()
    added = membership.add(file, plan, ca_key, certificate=certificate, timeout_s=timeout_s)
    _show_new_member(file, added, None, as_json=as_json)


@click.command("replace", short_help="Replace a member, such as one that has lost its disk.")
@file_argument
@member_argument
@new_member_options
@request_options
def replace_command(
    file: Path,
    member_id: int,
    *,
    ca_key: Path | None,
    certificate: Path | None,
    timeout_s: float,
    as_json: bool,
    **address: Any,
) -> None:
    """Remove member ID from the running cluster in FILE, and add one with a new id and an empty journal.

    Without --host or a port, the new member takes over the old one's addresses, so clients need no new cluster file.

    \b
    Examples:
      seriatim cluster replace cluster.toml 3
      seriatim cluster replace cluster.toml 3 --host 10.0.0.4
    """
    added = membership.replace(file, member_id, _plan(**address), ca_key, certificate=certificate, timeout_s=timeout_s)
    _show_new_member(file, added, member_id, as_json=as_json)


@click.command("remove", short_help="Remove a member or standby permanently.")
@cluster_access
@member_argument
@request_options
def remove_command(access: ClusterAccess, member_id: int, *, timeout_s: float, as_json: bool) -> None:
    """Remove member or standby ID from the running CLUSTER. A leader hands over first.

    The removal is refused unless a majority of the remaining voters is running. The id is never used again.
    CLUSTER is a cluster file, a host's directory, or one member's HOST[:PORT].

    \b
    Example:
      seriatim cluster remove venue 3
    """
    leader = membership.remove(access, member_id, timeout_s=timeout_s)
    if as_json:
        emit({"removed": member_id, "voters": leader["voters"], "learners": leader["learners"]}, as_json)
        return
    voters = leader["voters"]
    entry = (access.held | listed_nodes(access.cluster)).get(member_id)
    kind = "standby" if entry and "ingress" not in entry["addresses"] else "member"
    copy = ", and copy the cluster file to every machine" if leader["logic_version"] < SETTINGS_LOGIC_VERSION else ""
    print(f"Removed {kind} {member_id}. Stop it{copy}.")
    print(f"The voters are {', '.join(map(str, voters))}; {(len(voters) - 1) // 2} of them may fail.")


@click.command("upgrade", short_help="Switch to the newest logic version that all members support.")
@cluster_access
@request_options
def upgrade_command(access: ClusterAccess, *, timeout_s: float, as_json: bool) -> None:
    """Raise the logic version of CLUSTER, once every member runs a release that supports it.

    The leader finishes its commands, and opens a new epoch. An older release cannot run a member afterwards.
    CLUSTER is a cluster file, a host's directory, or one member's HOST[:PORT].

    \b
    Example:
      seriatim cluster upgrade venue
    """
    before, after = operations.upgrade(access, partial(click.echo, err=True), timeout_s=timeout_s)
    if as_json:
        emit({"previous_logic_version": before, "logic_version": after}, as_json)
    elif after > before:
        print(f"Raised the logic version from {before} to {after}.")
    else:
        print(f"The cluster already has logic version {after}, the newest that its members support.")


def _plan(*, host: str | None, **ports: int | None) -> AddressPlan | None:
    given: dict[str, Any] = {f"{name}s": [port] for name, port in ports.items() if port}
    return None if host is None and not given else AddressPlan(hosts=[] if host is None else [host], **given)


def _show_new_member(file: Path, added: membership.Added, replaced_id: int | None, *, as_json: bool) -> None:
    member = added.node
    assert isinstance(member, MemberConfig)
    if as_json:
        fields = {"id": member.id, "peer": member.peer, "ingress": member.ingress, "directory": str(member.key.parent)}
        emit(fields | ({"removed": replaced_id} if replaced_id else {}), as_json)
        return
    if replaced_id:
        print(f"Removed member {replaced_id}. Stop it if it is still running.")
    print(f"Added member {member.id} at {member.peer}. It votes once it has caught up.")
    if not added.is_recorded:
        print(f"Copy {file.name} to every machine.")
    print(f"Move {member.key.parent} to the new member's machine, with a copy of {file.name}, and run there:")
    print(" ", start_command(file, member))
