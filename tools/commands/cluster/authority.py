"""`seriatim cluster rotate-authority`: replace a running cluster's certificate authority."""

import time
from pathlib import Path

import click

from seriatim.cluster.access import ClusterAccess
from seriatim.cluster.admin.operations import LeaderClient
from seriatim.cluster.authority.state import new_authority
from seriatim.cluster.peer_service.protocol import Fields
from seriatim.errors import ConfigError, NoAnswer, OperationIncomplete
from seriatim.tools.commands.cluster.operations import request_options
from seriatim.tools.options.cluster_access import cluster_access
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.shared import option
from seriatim.tools.output import emit

POLL_S = 0.5


@click.command("rotate-authority", short_help="Replace the certificate authority and all certificates.")
@cluster_access
@option("--ca", type=NonEmptyPath(dir_okay=False), help="Root of your own authority, in place of a built-in one.")
@option("--ca-key", type=NonEmptyPath(dir_okay=False), help="Key that signs under --ca. Every host will hold it.")
@option("--force", is_flag=True, help="Cut off clients whose ca.pem cannot be kept valid, or leave your own authority.")
@request_options
def rotate_authority_command(
    access: ClusterAccess, *, ca: Path | None, ca_key: Path | None, force: bool, timeout_s: float, as_json: bool
) -> None:
    """Give CLUSTER a new certificate authority, and each member and standby a new key, while it trades.

    The cluster completes an interrupted rotation by itself. One from `seriatim cluster init` then holds its authority,
    renews its certificates and accepts join tokens.

    \b
    Examples:
      seriatim cluster rotate-authority venue
      seriatim cluster rotate-authority 10.0.0.1 --key-file operator.key
    """
    new, client = new_authority(ca, ca_key, access.cluster.cluster_id), LeaderClient(access, timeout_s)
    begun = client.call("rotate authority", ca=new.ca, chain=new.chain, key=new.key, force=force)
    status = _await_end(access, begun["revision"], timeout_s)
    if as_json:
        emit({"ca": status["ca"], "down": status["down"], "cuts_off_clients": begun["cuts_off_clients"]}, as_json)
        return
    print("The cluster has its new authority, and its certificates renew themselves. Earlier tokens are void.")
    print("The settings have a new key; back up JOURNAL-settings again.")
    for node in status["down"]:
        print(f"Node {node} is down. Start it with the current operator.key, and it fetches a new certificate.")
    if not status["has_clients"]:
        print("Clients do not use this authority, and need no change.")
        return
    if begun["cuts_off_clients"]:
        print("Clients cannot connect until they have the new ca.pem.")
    else:
        print("Clients keep working with the previous ca.pem, but trust the old authority until they have the new one.")
    print("Copy it from a host, or write it with `seriatim cluster client-files`.")


def _await_end(access: ClusterAccess, revision: int, timeout_s: float) -> Fields:
    step, deadline = "trust", time.monotonic() + timeout_s
    while True:
        try:
            # A new access reads the member's files again, which the rotation replaces.
            client = LeaderClient(ClusterAccess(access.cluster, access.key), timeout_s)
            status = client.call("rotation status", revision=revision)
        except (ConfigError, NoAnswer) as error:
            obstacles = [str(error)]
        else:
            if not (obstacles := status["waiting"]) and status["step"] == "done":
                return status
            if status["step"] != step:
                step, deadline = status["step"], time.monotonic() + timeout_s
        if time.monotonic() > deadline:
            raise OperationIncomplete(
                f"the rotation waits for {'; '.join(obstacles) or 'the leader'}. It continues by itself; repeat this "
                "command to follow it"
            )
        time.sleep(POLL_S)
