"""Forks the processes of `seriatim up` and the demo from the command's own, so that they share its imports."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from seriatim._common.spares import import_shared
from seriatim.tools.main import module_of
from seriatim.venue.runtime.signals import exit_on_interrupt
from seriatim.venue.supervisor.cluster import SupervisedMember
from seriatim.venue.supervisor.process import spare_process
from seriatim.venue.supervisor.venue import SupervisedVenue

GATEWAY_MODULES = {"http": "seriatim.gateways.http.server", "grpc": "seriatim.gateways.grpc.server"}
"""Slow imports that only one process needs. It is forked first, and loads them while the others start."""
MEMBER_MODULES = "seriatim.cluster.member", "seriatim.cluster.peer_service.server"


@contextmanager
def forked_ahead(venue: SupervisedVenue) -> Iterator[None]:
    """Fork a spare for the first start of each process. Enter it before any thread starts."""
    commands = [process.subcommand for name, process in venue.processes.items() if name not in GATEWAY_MODULES]
    has_member = any(isinstance(process, SupervisedMember) for process in venue.processes.values())
    with ExitStack() as stack:
        for name, module in GATEWAY_MODULES.items():
            if name in venue.processes:
                stack.enter_context(spare_process("gateway", name, preload=(module_of("gateway"), module)))
        with exit_on_interrupt():
            import_shared(*map(module_of, commands), *(MEMBER_MODULES if has_member else ()))
        for name in commands:
            stack.enter_context(spare_process(name))
        yield
