"""Checks that a credential which was just added can be used, and that commands can name it."""

import shlex
import time
from contextlib import closing, suppress
from pathlib import Path

import click

from seriatim._reload.apply import venue_processes
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.client._owners import OwnerFunds, query_owner
from seriatim.config import IPC, ClientConfig
from seriatim.engine.funds import TENANT_PREFIX
from seriatim.engine.state.credentials import BindingStatus
from seriatim.errors import ConfigError, SeriatimError
from seriatim.tools.options.cluster_access import local_cluster
from seriatim.tools.options.connection import connection_config

TIMEOUT_S, PAUSE_S = 3.0, 0.1
"""The wait for the log's record. There may be none, as while no gateway runs."""


def check_not_locked(name: str, *, cluster: str | None, key_file: Path | None, aeron_dir: str, **_: object) -> None:
    """Raise ConfigError if the log has locked this owner. It stays locked even if no recorder can report that."""
    processes = {} if cluster else {each.kind: each for each in venue_processes(aeron_dir)}
    if (cluster := cluster or local_cluster(aeron_dir)) is None:
        if not {"node", "recorder"} <= processes.keys():
            return
        key_file = Path(file) if (file := processes["node"].files.get("key")) else None
    settings = {"aeron_dir": aeron_dir, "ingress": IPC, "user": "", "tls_ca_file": None, "timeout_s": TIMEOUT_S}
    found = None
    with suppress(SeriatimError), connection_config(cluster=cluster, key_file=key_file, **settings) as config:
        found = _once_listed(config, name)
    if found and found.binding is BindingStatus.LOCKED:
        raise ConfigError(
            f"{name} was added, but is locked: that name has another secret's funds or orders. If it is the same "
            f"person, run `seriatim admin user enable {shlex.quote(name)}`; otherwise remove it, and use another name"
        )
    if found and found.owner != name and not found.owner.startswith(TENANT_PREFIX):
        held = sorted({each.asset for each in found.funds.balances if each.owner == found.owner and each.total})
        if held:
            click.echo(f"{name} now has access to the {', '.join(held)} of user {found.owner}.", err=True)


def _once_listed(config: ClientConfig, name: str) -> OwnerFunds:
    deadline = time.monotonic() + TIMEOUT_S
    with closing(RecorderConnectionPool()) as pool:
        while True:
            found = query_owner(config, name, pool=pool)
            if (found.is_known and found.binding is not BindingStatus.REMOVED) or time.monotonic() >= deadline:
                return found
            time.sleep(PAUSE_S)
