"""The options with which a command logs on to a node or a cluster."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import click

from seriatim._common.limits import CLIENT_TIMEOUT_S
from seriatim._transport.drivers import is_driver_running
from seriatim.auth.keys import read_key
from seriatim.client._operator_session import temporary_driver
from seriatim.cluster.access import (
    ClusterAccess,
    cluster_file_of,
    open_cluster,
    operator_key_beside,
)
from seriatim.cluster.clients import client_config
from seriatim.cluster.config import load_cluster
from seriatim.config import IPC, ClientConfig
from seriatim.tools.options.cluster_access import cluster_option, local_cluster
from seriatim.tools.options.param_types import Number
from seriatim.tools.options.shared import (
    driver_option,
    is_given,
    key_file_option,
    option,
    stacked,
    tls_ca_option,
    user_option,
)

_CHOSEN_CLUSTER = f"{__name__}.cluster"

connection_options = stacked(
    driver_option("Directory of the node's media driver"),
    option("--ingress", metavar="CHANNEL", default=IPC, help="The node's Aeron ingress channel."),
    cluster_option,
    key_file_option("Key of --user, or the operator's key. [default: operator.key beside the cluster file, or none]"),
    user_option,
    tls_ca_option,
    option(
        "--timeout",
        "timeout_s",
        type=Number(0.1, 3_600),
        default=CLIENT_TIMEOUT_S,
        metavar="SECONDS",
        help="Timeout for the node's response.",
    ),
)


def chosen_cluster() -> str | None:
    """The cluster that `connection_config` has chosen for the running command, or None for a single node."""
    return click.get_current_context().meta[_CHOSEN_CLUSTER]


@contextmanager
def connection_config(*, cluster: str | None, key_file: Path | None, **settings: Any) -> Iterator[ClientConfig]:
    """Yield the settings for `connection_options`. Without --cluster or a channel, they are those of this host's
    cluster, if it runs one. For a cluster, run a media driver if there is none.
    """
    if cluster is None and not (is_given("ingress") or is_given("recorder")):
        cluster = local_cluster(settings["aeron_dir"], ["up"])
    click.get_current_context().meta[_CHOSEN_CLUSTER] = cluster
    with ExitStack() as stack:
        if cluster is None:
            config = ClientConfig(key=read_key(key_file), **settings)
        else:
            config = _cluster_config(cluster, key_file, settings)
            if not (is_given("aeron_dir") or is_driver_running(config.aeron_dir)):
                config = replace(config, aeron_dir=stack.enter_context(temporary_driver()))
        yield config


def _cluster_config(target: str, key_file: Path | None, settings: dict[str, Any]) -> ClientConfig:
    """A client's settings. The addresses or the authority that this machine lacks come from a peer service."""
    if settings["ingress"] != IPC:
        raise click.UsageError("--cluster names the members; omit --ingress")
    file, user = cluster_file_of(target), settings["user"]
    key_file = key_file or (None if user else operator_key_beside(file))
    if file:
        access = ClusterAccess(load_cluster(file), read_key(key_file), user)
    else:
        access = open_cluster(target, key_file, user, timeout_s=settings["timeout_s"])
    if access.cluster.require_tls and not settings["tls_ca_file"] and not (file and access.cluster.ca.exists()):
        settings = settings | {"tls_ca": access.authority().encode()}
    return client_config(access.cluster, key=access.key, **settings)
