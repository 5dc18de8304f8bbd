"""The command group of the drills."""

import click

from seriatim.tools.drill import damage, failover, fix, kill, marketdata, power_command, years


@click.group("drill")
def command() -> None:
    """Inject faults into real processes and check that no data is lost.

    A drill exits with code 1 if an acknowledged command is lost, duplicated or unreadable.

    \b
    Examples:
      seriatim drill kill --times 20
      seriatim drill failover --kills 10
      seriatim drill power --images 500 --json
      seriatim drill damage --journals 1000
      seriatim drill marketdata --loss 0.1
      seriatim drill fix --times 50
      seriatim drill years --days 250
    """


for module in (damage, failover, fix, kill, marketdata, power_command, years):
    command.add_command(module.command)
