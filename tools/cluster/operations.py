"""`seriatim cluster transfer`, `add`, `remove`, `replace` and `upgrade`: operations on a running cluster."""

from pathlib import Path
from typing import Any

import click

from seriatim.cluster.admin import membership, operations
from seriatim.cluster.admin.addresses import INGRESS_PORT, PEER_PORT, PUBLISHER_PORT, RECORDER_PORT, AddressPlan
from seriatim.cluster.admin.init import CA_KEY_FILE
from seriatim.cluster.config import MEMBER_ID_MAX, MemberConfig, load_cluster
from seriatim.config import PORT_MAX
from seriatim.tools.cluster.addresses import start_command
from seriatim.tools.options.param_types import Integer, NonEmptyPath, Number
from seriatim.tools.options.shared import json_option, option, stacked
from seriatim.tools.output import emit

MEMBER_ID = Integer(1, MEMBER_ID_MAX)
PORTS = {"peer": PEER_PORT, "ingress": INGRESS_PORT, "recorder": RECORDER_PORT, "publisher": PUBLISHER_PORT}

file_argument = click.argument("file", type=NonEmptyPath(dir_okay=False))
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
    option(
        "--ca-key",
        type=NonEmptyPath(dir_okay=False),
        show_default=f"{CA_KEY_FILE} beside FILE",
        help="Key of the cluster's certificate authority.",
    ),
)


@click.command("transfer", short_help="Move the leadership to another member.")
@file_argument
@option("--to", type=MEMBER_ID, show_default="the most advanced healthy voter", metavar="ID", help="The new leader.")
@request_options
def transfer_command(file: Path, *, to: int | None, timeout_s: float, as_json: bool) -> None:
    """Make the leader of the cluster in FILE finish its commands and hand over. It keeps running as a follower.

    Like the other operations, this needs the certificate and key of any one member.

    \b
    Examples:
      seriatim cluster transfer cluster.toml
      seriatim cluster transfer cluster.toml --to 2
    """
    leader = operations.transfer(load_cluster(file), to, timeout_s=timeout_s)
    if as_json:
        emit({"leader": leader["id"], "term": leader["term"]}, as_json)
    else:
        print(f"Member {leader['id']} leads in term {leader['term']}.")


@click.command("add", short_help="Add a member, which votes once it has caught up.")
@file_argument
@new_member_options
@request_options
def add_command(file: Path, *, ca_key: Path | None, timeout_s: float, as_json: bool, **address: Any) -> None:
    """Add a member to the running cluster in FILE, and create its directory beside FILE.

    It begins as a learner, which has no vote. The leader promotes it once it has caught up. --host may be omitted if
    all members are on loopback.

    \b
    Example:
      seriatim cluster add cluster.toml --host 10.0.0.4
    """
    plan = _plan(**address) or AddressPlan()
    member = membership.add(file, plan, ca_key or file.with_name(CA_KEY_FILE), timeout_s=timeout_s)
    _show_new_member(file, member, None, as_json=as_json)


@click.command("replace", short_help="Replace a member, such as one that has lost its disk.")
@file_argument
@member_argument
@new_member_options
@request_options
def replace_command(
    file: Path, member_id: int, *, ca_key: Path | None, timeout_s: float, as_json: bool, **address: Any
) -> None:
    """Remove member ID from the running cluster in FILE, and add one with a new id and an empty journal.

    Without --host or a port, the new member takes over the old one's addresses, so clients need no new cluster file.

    \b
    Examples:
      seriatim cluster replace cluster.toml 3
      seriatim cluster replace cluster.toml 3 --host 10.0.0.4
    """
    ca_key = ca_key or file.with_name(CA_KEY_FILE)
    member = membership.replace(file, member_id, _plan(**address), ca_key, timeout_s=timeout_s)
    _show_new_member(file, member, member_id, as_json=as_json)


@click.command("remove", short_help="Remove a member permanently.")
@file_argument
@member_argument
@request_options
def remove_command(file: Path, member_id: int, *, timeout_s: float, as_json: bool) -> None:
    """Remove member ID from the running cluster in FILE, and from FILE. A leader hands over first.

    The removal is refused unless a majority of the remaining voters is running. The id is never used again.

    \b
    Example:
      seriatim cluster remove cluster.toml 3
    """
    leader = membership.remove(file, member_id, timeout_s=timeout_s)
    if as_json:
        emit({"removed": member_id, "voters": leader["voters"], "learners": leader["learners"]}, as_json)
        return
    voters = leader["voters"]
    print(f"Removed member {member_id}. Stop it, and copy {file.name} to every machine.")
    print(f"The voters are {', '.join(map(str, voters))}; {(len(voters) - 1) // 2} of them may fail.")


@click.command("upgrade", short_help="Switch to the newest logic version that all members support.")
@file_argument
@request_options
def upgrade_command(file: Path, *, timeout_s: float, as_json: bool) -> None:
    """Raise the logic version of the cluster in FILE, once every member runs a release that supports it.

    The leader finishes its commands, and opens a new epoch. An older release cannot run a member afterwards.

    \b
    Example:
      seriatim cluster upgrade cluster.toml
    """
    before, after = operations.upgrade(load_cluster(file), timeout_s=timeout_s)
    if as_json:
        emit({"previous_logic_version": before, "logic_version": after}, as_json)
    elif after > before:
        print(f"Raised the logic version from {before} to {after}.")
    else:
        print(f"The cluster already has logic version {after}, the newest that its members support.")


def _plan(*, host: str | None, **ports: int | None) -> AddressPlan | None:
    given: dict[str, Any] = {f"{name}s": [port] for name, port in ports.items() if port}
    return None if host is None and not given else AddressPlan(hosts=[] if host is None else [host], **given)


def _show_new_member(file: Path, member: MemberConfig, replaced_id: int | None, *, as_json: bool) -> None:
    if as_json:
        fields = {"id": member.id, "peer": member.peer, "ingress": member.ingress, "directory": str(member.key.parent)}
        emit(fields | ({"removed": replaced_id} if replaced_id else {}), as_json)
        return
    if replaced_id:
        print(f"Removed member {replaced_id}. Stop it if it is still running.")
    print(f"Added member {member.id} at {member.peer}. It votes once it has caught up.")
    print(f"Copy {file.name} to every machine. Move {member.key.parent} to the new member's machine, and run there:")
    print(" ", start_command(file, member))
