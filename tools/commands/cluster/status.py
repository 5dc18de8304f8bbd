"""`seriatim cluster status`: show the members' roles, terms and lags."""

import sys
from pathlib import Path

import click
from rich.text import Text

from seriatim.cluster.access import (
    CannotConnect,
    KeyRefused,
    open_cluster,
)
from seriatim.cluster.status import CANNOT_CONNECT, KEY_REFUSED, NO_LEADER, TIMEOUT_S, Status, cluster_status, summarize
from seriatim.tools.commands.cluster.status_hosts import show_hosts
from seriatim.tools.options.cluster_access import cluster_argument, operator_key_option
from seriatim.tools.options.param_types import Number
from seriatim.tools.output import emit
from seriatim.tools.output.tables import plain_table, print_line, print_unfolded

NO_LEADER_EXIT_CODE = 3
"""Exit code if no leader responds; other errors use 1 and 2."""
OUTCOMES = {
    NO_LEADER: "There is no leader.",
    CANNOT_CONNECT: "Cannot connect, so the cluster may still be trading. Check that it runs, and the path to it.",
    KEY_REFUSED: "The key was refused, so the cluster may still be trading. Name the current one with --key-file.",
}


@click.command("status", short_help="Show each member's role, term and lag.")
@cluster_argument
@operator_key_option
@click.option(
    "--timeout",
    "timeout_s",
    type=Number(0, 3_600, min_open=True),
    default=TIMEOUT_S,
    show_default=True,
    metavar="SECONDS",
    help="Time to wait for a member's response.",
)
@click.option("--json", "as_json", is_flag=True, help="Print the status as JSON.")
def status_command(target: str, *, key_file: Path | None, timeout_s: float, as_json: bool) -> None:
    """Query all members and standbys of CLUSTER. Exits with 0 if a leader responds, and otherwise with 3.

    CLUSTER is a cluster file, a host's directory, or one member's HOST[:PORT]. A member's lag is the number of commands
    by which it trails the most advanced one. That of a recorder or publisher is counted from its member.

    \b
    Examples:
      seriatim cluster status venue
      seriatim cluster status 10.0.0.1 --key-file operator.key --json
    """
    try:
        access = open_cluster(target, key_file, only_reads=True, timeout_s=timeout_s)
        status = cluster_status(access.cluster, timeout_s, access.tls, with_hosts=True)
    except (CannotConnect, KeyRefused) as error:
        outcome = KEY_REFUSED if isinstance(error, KeyRefused) else CANNOT_CONNECT
        status = summarize([], []) | {"cluster_id": None, "outcome": outcome, "error": str(error)}
    if as_json:
        emit(status, as_json)
    elif text := status.get("error"):
        print_line(f"{text[0].upper()}{text[1:]}.")
    else:
        show_status(status)
    if status["leader"] is None:
        sys.exit(NO_LEADER_EXIT_CODE)


def show_status(status: Status) -> None:
    """Print a row per member, and a line for each problem."""
    table = plain_table("member", "state", "role", "term", "commit", "seq", "lag", "address", collapse_padding=True)
    for member in (*status["members"], *status["standbys"]):
        numbers = (f"{member[key]:,}" if key in member else "" for key in ("term", "commit", "seq", "lag_commands"))
        state = member.get("state", "no response"), member.get("role", "")
        table.add_row(str(member["id"]), *state, *numbers, Text(member["peer"]))
    print_unfolded(table)
    show_hosts(status)
    for member in status["members"]:
        _show_problems(member, status["members"])
    _show_awaited_blocks(status)
    _show_membership(status)
    _show_standbys(status["standbys"])
    leader = status["leader"]
    print_line(OUTCOMES[status["outcome"]] if leader is None else f"Member {leader} leads in term {status['term']}.")


def _waits_for_disk(member: Status, members: list[Status]) -> bool:
    """True if a stalled member is unhealthy for no other reason. A hung checkpoint stops its status, but not Raft, so
    its peers may know more.
    """
    views = (peer for other in members if other.get("state") == "running" for peer in other["peers"])
    is_seen_unhealthy = any(peer["id"] == member["id"] and peer["connected"] and not peer["healthy"] for peer in views)
    return not member.get("problem") and (is_seen_unhealthy or not member["healthy"])


def _failure_text(node: Status) -> str:
    return f"at {node['peer']} {'fails authentication' if node['refused'] else 'is not responding'}: {node['error']}"


def _show_problems(member: Status, members: list[Status]) -> None:
    name = f"Member {member['id']}"
    if not member["responds"]:
        print_line(f"{name} {_failure_text(member)}")
    elif member["state"] == "stalled":
        cause = "seems to wait for a stalled disk" if _waits_for_disk(member, members) else "is paused or hung"
        print_line(f"{name} {cause}: its status is {member['age_ms'] / 1e3:.0f} s old.")
    elif member["state"] == "repairing":
        step = f"fetching block {member['needs_index']:,}" if "needs_index" in member else "verifying its segments"
        print_line(f"{name} does not vote until its journal is repaired; it is {step}.")
    elif member["state"] == "needs a skip":
        print_line(f"{name} cannot execute seq {member['needs_seq']}; see `seriatim journal skip --help`.")
    elif member["state"] == "disk full":
        print_line(f"{name} does not vote until its disk has space for the missing blocks.")
    elif member["state"] == "running":
        if (problem := member.get("problem")) or not member["healthy"]:
            cause = "it is stopping, its disk is full or stalled, or its journal was moved"
            print_line(f"{name}: {problem}." if problem else f"{name} cannot lead: {cause}.")
        if absent := [str(peer["id"]) for peer in member["peers"] if not peer["connected"]]:
            print_line(f"{name} has no connection to {', '.join(absent)}.")


def _show_awaited_blocks(status: Status) -> None:
    for kind, nodes in (("Member", status["members"]), ("Standby", status["standbys"])):
        for node in (node for node in nodes if node.get("waiting")):
            print_line(
                f"{kind} {node['id']} waits for block {node['needs_index']:,}, of which no reachable member has an "
                "intact copy; start or reconnect the others."
            )


def _show_membership(status: Status) -> None:
    members, listed = {*status["voters"], *status["learners"]}, {member["id"] for member in status["members"]}
    for member_id in sorted(members - listed):
        print_line(f"Member {member_id} is not in this cluster file; get the current one.")
    for member_id in sorted(listed - members) if members else ():
        print_line(f"Member {member_id} is not in the cluster any more; stop it, and get the current cluster file.")
    for member_id in status["learners"]:
        print_line(f"Member {member_id} does not vote until it has caught up and can reach all running voters.")
    if 0 < len(status["voters"]) < 3:
        print_line(f"With only {len(status['voters'])} voting, the cluster cannot tolerate the loss of a voter.")
    supported = [member.get("logic_version_max", 0) for member in status["members"] if member["id"] in members]
    if min(supported, default=0) > (status["logic_version"] or 0) > 0:
        print_line(f"All members support logic version {min(supported)}; `seriatim cluster upgrade` switches to it.")


def _show_standbys(standbys: list[Status]) -> None:
    for standby in standbys:
        print_line(f"Standby {standby['id']} {_standby_text(standby)}")


def _standby_text(standby: Status) -> str:
    if not standby["responds"]:
        return _failure_text(standby)
    if standby["state"] != "running":
        return f"is not copying: its state is `{standby['state']}`."
    lag = f"is {standby['lag_commands']:,} commands and {standby['lag_ns'] / 1e9:.1f} s behind"
    if not standby["members_reached"]:
        return f"cannot reach any member, and {lag}."
    return f"{lag}." if standby["source"] is None else f"is copying from member {standby['source']}, and {lag}."
