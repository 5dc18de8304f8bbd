"""Checks that a credential which was just added can be used, and that commands can name it."""

import shlex
import time
from contextlib import closing
from pathlib import Path

import click

from seriatim._common.limits import CLIENT_TIMEOUT_S
from seriatim._reload.apply import venue_processes
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.client._owners import OwnerFunds, query_credentials, query_owner
from seriatim.config import IPC, ClientConfig
from seriatim.engine.funds import TENANT_PREFIX
from seriatim.engine.state.credentials import BindingStatus
from seriatim.errors import ConfigError, SeriatimError
from seriatim.tools.options.cluster_access import local_cluster
from seriatim.tools.options.connection import connection_config

RECORD_TIMEOUT_S, PAUSE_S = 3.0, 0.1
"""The wait for the log's record, from the recorder's first response. There may be none, as while no gateway runs."""


def check_not_locked(name: str, *, cluster: str | None, key_file: Path | None, aeron_dir: str, **_: object) -> None:
    """Raise ConfigError if the log has locked this owner, and warn if that is unknown. The lock holds either way."""
    processes = {} if cluster else {each.kind: each for each in venue_processes(aeron_dir)}
    if (cluster := cluster or local_cluster(aeron_dir)) is None:
        if not {"node", "recorder"} <= processes.keys():
            return _warn_unchecked(name, "this machine runs no node with a recorder")
        key_file = Path(file) if (file := processes["node"].files.get("key")) else None
    settings = {"aeron_dir": aeron_dir, "ingress": IPC, "user": "", "tls_ca_file": None, "timeout_s": CLIENT_TIMEOUT_S}
    try:
        with connection_config(cluster=cluster, key_file=key_file, **settings) as config:
            found = _once_recorded(config, name)
    except SeriatimError as error:
        return _warn_unchecked(name, str(error))
    if found is None:
        return _warn_unchecked(name, "the log has no record of it yet")
    if found.binding is BindingStatus.LOCKED:
        raise ConfigError(
            f"{name} was added, but is locked: that name has another secret's funds or orders. If it is the same "
            f"person, run `seriatim admin user enable {shlex.quote(name)}`; otherwise remove it, and use another name"
        )
    if found.owner != name and not found.owner.startswith(TENANT_PREFIX):
        held = sorted({each.asset for each in found.funds.balances if each.owner == found.owner and each.total})
        if held:
            click.echo(f"{name} now has access to the {', '.join(held)} of user {found.owner}.", err=True)
    return None


def _warn_unchecked(name: str, reason: str) -> None:
    click.echo(
        f"{name} was added, but not checked: {reason}. To see whether it is locked, and whose funds it reaches, run "
        f"`seriatim admin funds show {shlex.quote(name)}` later.",
        err=True,
    )


def _once_recorded(config: ClientConfig, name: str) -> OwnerFunds | None:
    with closing(RecorderConnectionPool()) as pool:
        found = query_owner(config, name, pool=pool)
        if not _is_recorded(name, found) and query_credentials(config, pool=pool)[1] is None:
            return found  # the log's logic version records no credentials, and locks no name
        deadline = time.monotonic() + RECORD_TIMEOUT_S
        while not _is_recorded(name, found):
            if time.monotonic() >= deadline:
                return None
            time.sleep(PAUSE_S)
            found = query_owner(config, name, pool=pool)
        return found


def _is_recorded(name: str, found: OwnerFunds) -> bool:
    if found.binding is None:  # a customer's name is known before the log has a user of that name
        return found.is_known and found.owner != name
    return found.binding is not BindingStatus.REMOVED
