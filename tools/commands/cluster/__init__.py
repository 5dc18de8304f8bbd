"""`seriatim cluster`: create, watch and operate a cluster."""

import click

from seriatim.tools.commands.cluster import hosts, operations
from seriatim.tools.commands.cluster.authority import rotate_authority_command
from seriatim.tools.commands.cluster.client_files import client_files_command
from seriatim.tools.commands.cluster.init import init_command
from seriatim.tools.commands.cluster.recover import recover_command
from seriatim.tools.commands.cluster.standby import standby_command
from seriatim.tools.commands.cluster.status import status_command
from seriatim.tools.groups import TaskGroup

TASKS = {
    "Set up hosts": ("create", "token", "join", "client-files"),
    "Operate": ("status", "transfer", "remove", "upgrade", "rotate-authority", "recover"),
    "For separate processes, without `up`": ("init", "add", "replace", "standby"),
}


@click.group("cluster", cls=TaskGroup, tasks=TASKS)
def command() -> None:
    """Create a cluster, show its state, and operate it while it runs.

    \b
    Examples:
      seriatim cluster create venue --host 10.0.0.1
      seriatim cluster join venue TOKEN
      seriatim cluster status venue
    """


command.add_command(hosts.create_command)
command.add_command(hosts.join_command)
command.add_command(hosts.token_command)
command.add_command(init_command)
command.add_command(recover_command)
command.add_command(rotate_authority_command)
command.add_command(standby_command)
command.add_command(status_command)
command.add_command(client_files_command)
command.add_command(operations.transfer_command)
command.add_command(operations.add_command)
command.add_command(operations.remove_command)
command.add_command(operations.replace_command)
command.add_command(operations.upgrade_command)
