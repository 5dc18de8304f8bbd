"""Adds, reloads and stops the processes of a running venue."""

from contextlib import closing, suppress
from dataclasses import dataclass, field

from seriatim._common.log import Log
from seriatim._transport.control import local_processes
from seriatim.errors import ConfigError, NoAnswer, NodeFailed
from seriatim.venue.components import RESTART_DELAY_S, STOP_TIMEOUT_S, Component, stop_component
from seriatim.venue.file import VenueFile
from seriatim.venue.runtime.parent import reap_orphans
from seriatim.venue.service_copies import ServiceComponent, plan_copies
from seriatim.venue.settings_files import SettingsFiles
from seriatim.venue.supervisor.venue import SupervisedVenue

log = Log("seriatim.up")

RELOADING = "node", "recorder", "gateway"
"""The commands that have settings files."""


@dataclass
class VenueProcesses:
    """A venue's components, with the settings that they have accepted."""

    supervised: SupervisedVenue
    venue: VenueFile
    files: SettingsFiles
    components: list[Component]
    _consumers: dict[tuple[str, tuple[str, ...]], Component] = field(default_factory=dict, init=False)
    """The sinks and the copies of services, by name and command."""
    _pending_reload: list[Component] = field(default_factory=list, init=False)
    """Components that were starting during a reload, and may have read the previous files."""

    @property
    def locations(self) -> dict[str, str]:
        """The directory or addresses of each service, by name."""
        return {name: location for each in self.components for name, location in each.services.items()}

    def update_consumers(self) -> None:
        """Stop and start sinks and services to match the venue file, without waiting until they serve."""
        sinks = [(f"sink {name}", ("sink", *arguments)) for name, arguments in self.venue.sinks.items()]
        wanted = [*sinks, *plan_copies(self.venue, self.supervised, self.files.paths.get("key"))]
        for consumer in self._consumers.keys() - wanted:
            self.components.remove(component := self._consumers.pop(consumer))
            stop_component(component)
            del self.supervised.processes[component.name]
        for consumer in wanted:
            if consumer not in self._consumers:
                self._consumers[consumer] = self._add_consumer(*consumer)
                self.components.append(self._consumers[consumer])
                self._spawn_consumer(self._consumers[consumer])
            self._consumers[consumer].restart_delay_s = RESTART_DELAY_S  # a failed service may have been fixed

    def _add_consumer(self, name: str, arguments: tuple[str, ...]) -> Component:
        if arguments[0] == "service":
            return ServiceComponent.add_to(self.supervised, name, arguments)
        process = self.supervised.add_sink(name, *arguments[1:])
        return Component(name, process, arguments[1])  # its kind, because its address may hold a password

    def _spawn_consumer(self, component: Component) -> None:
        component.supervised.spawn()

    def stop(self) -> None:
        """Stop all components, in reverse start order. One that does not exit in time is killed."""
        with closing(self.supervised), suppress(NodeFailed):
            self.supervised.stop(STOP_TIMEOUT_S)
        for consumer in self._consumers.values():
            consumer.close()

    def poll(self) -> None:
        """Reap orphans, and reload the components that were still starting."""
        reap_orphans({child.pid for each in self.components if (child := each.supervised.process)})
        if self._pending_reload:
            self._reload_or_log(self._pending_reload)

    def _reload_or_log(self, components: list[Component]) -> None:
        for refusal in self._reload_components(components):
            log.error("a process refused the reload", error=refusal)

    def _reload_components(self, components: list[Component]) -> list[str]:
        """Reload components in start order, so that nodes know a key before a gateway uses it. Return any refusals."""
        by_pid = {process.pid: process for process in local_processes()}
        refusals, self._pending_reload = [], []
        for component in components:
            child = component.supervised.process
            if child is not None and child.pid in by_pid:
                try:
                    by_pid[child.pid].request("reload")
                except ConfigError as error:
                    refusals.append(f"{component.name}: {error}")
                except NoAnswer as error:  # the request stays in its queue
                    refusals.append(f"{component.name} has not confirmed the reload: {error}")
            elif component.supervised.is_running and component.supervised.subcommand in RELOADING:
                self._pending_reload.append(component)
        return refusals
