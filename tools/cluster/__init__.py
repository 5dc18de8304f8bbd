"""`seriatim cluster`: create a cluster, and show its members."""

import click

from seriatim.tools.cluster.init import init_command
from seriatim.tools.cluster.recover import recover_command
from seriatim.tools.cluster.standby import standby_command
from seriatim.tools.cluster.status import status_command


@click.group("cluster")
def command() -> None:
    """Create a cluster of three or five members, and show its state.

    \b
    Examples:
      seriatim cluster init my-cluster
      seriatim cluster status my-cluster/cluster.toml
    """


command.add_command(init_command)
command.add_command(recover_command)
command.add_command(standby_command)
command.add_command(status_command)
