"""Applies the venue file to the processes and the log of a running venue."""

import time
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from threading import Event

from seriatim._common.log import Log
from seriatim._transport.control import local_processes
from seriatim.client import fetch_instruments
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, NoAnswer, NodeFailed
from seriatim.gateways.settings import check_gateway_reload
from seriatim.metrics.counters import counts, node_counts
from seriatim.venue.components import RESTART_DELAY_S, STOP_TIMEOUT_S, Component, stop_component
from seriatim.venue.file import PROCESSES, TOP_LEVEL, VENUE_FILE, CommandLookup, VenueFile, read_venue_file
from seriatim.venue.listing import Listing, Step, check_still_funded, funds_planner, plan_steps, send_steps
from seriatim.venue.runtime.parent import reap_orphans
from seriatim.venue.service_copies import ServiceComponent, plan_copies
from seriatim.venue.settings_files import GATEWAYS, SettingsFiles, settings_files
from seriatim.venue.supervisor.venue import SupervisedVenue

log = Log("seriatim.up")

TIMEOUT_S = 60.0
POLL_S = 0.05
RELOADING = "node", "recorder", "gateway"
"""The commands that have settings files."""


@dataclass
class RunningVenue:
    """A venue's components, with the settings that they have accepted."""

    supervised: SupervisedVenue
    users_file: Path | None
    venue: VenueFile
    files: SettingsFiles
    components: list[Component]
    command_named: CommandLookup
    _consumers: dict[tuple[str, tuple[str, ...]], Component] = field(default_factory=dict)
    """The sinks and the copies of services, by name and command."""
    _pending_reload: list[Component] = field(default_factory=list)
    """Components that were starting during a reload, and may have read the previous files."""
    _deferred_fees: set[str] = field(default_factory=set)
    """The symbols whose fees the start has left to a reload."""

    @property
    def locations(self) -> dict[str, str]:
        """The directory or addresses of each service, by name."""
        return {name: location for each in self.components for name, location in each.services.items()}

    def plan(self, listing: Listing, previous: Listing | None, stopped: Event) -> list[Step]:
        """Return the commands for a change of the listing. Raises ConfigError or a client's error."""
        if listing == previous or (listing == Listing() and not (previous and previous.fees)):
            return []
        config = self._operator()
        _await_recorder(config.aeron_dir, stopped)
        if stopped.is_set():
            return []
        cluster = self.supervised.cluster
        journal = cluster.leader().journal if cluster else self.supervised.journal
        planner = funds_planner(previous if previous and previous.fees else listing, config, journal)
        steps = plan_steps(listing, previous, fetch_instruments(config), planner)
        self._deferred_fees |= planner.deferred
        return steps

    def send(self, steps: list[Step]) -> None:
        """Send commands as the operator. Raises ConfigError or a client's error."""
        if steps:
            send_steps(self._operator(), steps)

    def _prepare(self, listing: Listing, stopped: Event) -> Callable[[], None]:
        """Check the instruments and calendars of a reload, and return the function that applies them."""
        return partial(self.send, self.plan(listing, self.venue.listing.without_funding(self._deferred_fees), stopped))

    def _operator(self) -> ClientConfig:
        cluster = self.supervised.cluster
        aeron_dir = cluster.leader().aeron_dir if cluster else self.supervised.aeron_dir
        return ClientConfig(aeron_dir=aeron_dir, key_file=self.files.paths.get("key"), timeout_s=TIMEOUT_S)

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

    def reload(self, stopped: Event) -> None:
        """Check the whole venue file, and then apply it. If a process refuses, all revert to the old settings."""
        try:
            venue = read_venue_file(self.supervised.folder, self.command_named)
            files = settings_files(
                self.supervised.folder, venue, self.users_file, self.supervised.aeron_dir, is_host=self.files.is_host
            )
            self._check_reloadable(venue, files)
            check_still_funded(venue.listing, self.venue.listing, self._operator)
            apply_listing = self._prepare(venue.listing, stopped)
            files.write()
            if refusals := self._reload_components(self.components):
                raise ConfigError("; ".join(refusals))
            apply_listing()
        except Exception:
            self.files.write()
            self._reload_or_log(self.components)  # even if nothing was applied, so that they reopen their logs
            raise
        self.venue, self.files = venue, files
        self._deferred_fees.clear()
        self.update_consumers()

    def poll(self) -> None:
        """Retry the reload for components that were still starting, and reap orphans."""
        reap_orphans({child.pid for each in self.components if (child := each.supervised.process)})
        if self._pending_reload:
            self._reload_or_log(self._pending_reload)

    def _reload_or_log(self, components: list[Component]) -> None:
        for refusal in self._reload_components(components):
            log.error("a process refused the reload", error=refusal)

    def _check_reloadable(self, venue: VenueFile, files: SettingsFiles) -> None:
        source, old = self.supervised.folder / VENUE_FILE, self.venue
        if venue.exists != old.exists or files.paths != self.files.paths:
            raise ConfigError(f"adding or removing {source}, [grpc] or a gateway's own file needs a restart")
        changed = [" or ".join(TOP_LEVEL)] if venue.top_level != old.top_level else []
        changed += [f"[{name}]" for name in PROCESSES if venue.options.get(name, ()) != old.options.get(name, ())]
        if changed:
            raise ConfigError(f"{source}: a change of {changed[0]} needs a restart; undo it to reload the rest")
        for name in GATEWAYS.keys() & files.configs.keys():
            try:
                check_gateway_reload(self.files.configs[name], files.configs[name], GATEWAYS[name].RELOADABLE)
            except ConfigError as error:
                raise ConfigError(f"{source}: in [{name}]: {error}") from None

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
                    log.warning("a process has not confirmed the reload", error=str(error))
            elif component.supervised.is_running and component.supervised.subcommand in RELOADING:
                self._pending_reload.append(component)
        return refusals


def _await_recorder(aeron_dir: str, stopped: Event) -> None:
    """Wait until the recorder has caught up with the node's current seq. Raises NoAnswer if it stalls."""
    target, last_seq, deadline = node_counts(aeron_dir).get("executed seq"), 0, time.monotonic() + TIMEOUT_S
    while not stopped.is_set():
        seq = next((each.value for each in counts(aeron_dir) if (each.who, each.name) == ("recorder", "seq")), 0)
        if target is None or (seq == last_seq and time.monotonic() > deadline):
            raise NoAnswer("instruments and calendars need the node and its recorder; try again when both are up")
        if seq >= target:
            return
        if seq != last_seq:
            last_seq, deadline = seq, time.monotonic() + TIMEOUT_S
        stopped.wait(POLL_S)
