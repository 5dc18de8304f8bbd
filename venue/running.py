"""Applies the venue file to the processes and the log of a running venue."""

from collections.abc import Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, field
from operator import attrgetter
from pathlib import Path
from typing import Any

from seriatim._common.log import Log
from seriatim._common.throttled_log import ThrottledLog
from seriatim._transport.control import local_processes
from seriatim.cluster.access import ClusterAccess
from seriatim.cluster.settings.commands import TARGETS
from seriatim.cluster.settings.differences import reasons, report
from seriatim.cluster.settings.listing import LISTING_KINDS
from seriatim.cluster.settings.options import DEFAULTS
from seriatim.cluster.settings.store import SettingsStore, venue_store
from seriatim.cluster.settings.table import Settings
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, NoAnswer, NodeFailed, OperationIncomplete, SeriatimError
from seriatim.metrics.counters import node_counts
from seriatim.venue.components import RESTART_DELAY_S, STOP_TIMEOUT_S, Component, stop_component
from seriatim.venue.file import VENUE_FILE, CommandLookup, VenueFile, read_venue_file
from seriatim.venue.listing import FIRST_INSTRUMENT
from seriatim.venue.reload_checks import check_gateways, check_options
from seriatim.venue.runtime.parent import reap_orphans
from seriatim.venue.service_copies import ServiceComponent, plan_copies
from seriatim.venue.settings.declared import Declared, declared_in
from seriatim.venue.settings.former import migrate_access
from seriatim.venue.settings.single_node import NodeLog
from seriatim.venue.settings.sync import FileSync
from seriatim.venue.settings.venue_log import ClusterLog
from seriatim.venue.settings.watch import FileWatch
from seriatim.venue.settings_files import SettingsFiles, settings_files
from seriatim.venue.supervisor.venue import SupervisedVenue

log = Log("seriatim.up")

TIMEOUT_S = 60.0
COMPARE_TIMEOUT_S = 0.9
"""Time for which a status waits for a fresh comparison of the venue file."""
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

    def __post_init__(self) -> None:
        self.file = self.supervised.folder / VENUE_FILE
        self._log = ThrottledLog("seriatim.up")
        self._stores = [SettingsStore(journal) for journal, _ in self._members()]
        self.sync = self._open_sync(self._declared(self.venue))
        self.watch = FileWatch(self.file, self.sync, self._read_declared, self._local_state, self._catch_up)
        if not self._stores:
            self.sync.start_access()
        elif self.venue.exists:
            migrate_access(self.sync.access, self.sync.accepted.access, self.supervised.folder, self._stores[0])
        self._write_files()

    @property
    def locations(self) -> dict[str, str]:
        """The directory or addresses of each service, by name."""
        return {name: location for each in self.components for name, location in each.services.items()}

    def list_first_instrument(self) -> None:
        """Give a new venue its default instrument. Raises ConfigError or a client's error."""
        self.sync.log.send({FIRST_INSTRUMENT.symbol: [FIRST_INSTRUMENT]})

    def apply_file(self) -> None:
        """Apply the venue file at a start, once the nodes run. Raises ConfigError or a client's error."""
        if self.supervised.cluster and self.venue.exists:
            self.supervised.cluster.leader()
            self.sync.start_access()
        self.sync.set_listing()
        self.watch.start()

    def report_differences(self) -> dict[str, Any]:
        """The response to the control request `differences`."""
        is_current = not self.venue.exists or self.watch.refresh(COMPARE_TIMEOUT_S)
        return report(str(self.file.absolute()), self.watch.differences, is_current=is_current)

    def _members(self) -> Sequence[tuple[Path, str]]:
        """The journal and the media driver of each node of a cluster on this machine."""
        return (
            [(each.journal, each.aeron_dir) for each in self.supervised.cluster.members]
            if self.supervised.cluster
            else ()
        )

    def _open_sync(self, file: Declared) -> FileSync:
        store, cluster = venue_store(self.supervised.folder), self.supervised.cluster
        if cluster is None:
            return FileSync(NodeLog(self._operator, self.supervised.journal, store), store, VENUE_FILE, file)
        venue_log = ClusterLog(self._operator, lambda: cluster.leader().journal, lambda: ClusterAccess(cluster.config))
        return FileSync(venue_log, store, VENUE_FILE, file)

    def _declared(self, venue: VenueFile) -> Declared:
        """The entries of the kinds that no other file has."""
        kinds = [*LISTING_KINDS, *(kind for kind, it in TARGETS.items() if it in self.files.generated)]
        kinds += ["user"] * (self.files.is_host and self.users_file is None)
        file = declared_in(venue, self.file)
        return file.only([*kinds, "option"]) if self._stores else file.only(kinds).for_single_node()

    def _read_declared(self) -> Declared:
        return self._declared(read_venue_file(self.supervised.folder, self.command_named))

    def _local_state(self) -> tuple[Settings, int]:
        drivers = [aeron_dir for _, aeron_dir in self._members()] or [self.supervised.aeron_dir]
        settings = max((store.read() for store in self._stores or [self.sync.store]), key=attrgetter("revision"))
        return settings, max(node_counts(aeron_dir).get("listing seq", -1) for aeron_dir in drivers)

    def _catch_up(self) -> None:
        """Apply the file once `cluster upgrade` has given the log its settings."""
        if not self.sync.is_held and self._local_state()[0].revision:
            self.sync.start_access()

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
        self.sync.log.stopping.set()
        self.watch.stop(STOP_TIMEOUT_S / 3)
        with closing(self.supervised), suppress(NodeFailed):
            self.supervised.stop(STOP_TIMEOUT_S)
        for consumer in self._consumers.values():
            consumer.close()

    def reload(self) -> None:
        """Check the whole venue file, and then apply it. Nothing is ever taken back. Raises ConfigError if nothing has
        changed, NoAnswer if that is unknown, and OperationIncomplete for what is left.
        """
        try:
            venue, files = self._read_checked()
            self.sync.reload(self._declared(venue))
        except Exception:
            self._reload_or_log(self.components)  # their files are unchanged, but they reopen their logs
            raise
        self.venue, self.files = venue, files
        refusals = self.follow()
        with suppress(SeriatimError, OSError):  # it leaves an objection for each edit
            self.sync.apply_listing()
        self.update_consumers()
        self.watch.refresh(COMPARE_TIMEOUT_S)
        if left := "; ".join(filter(None, (refusals, reasons(self.sync.objections)))):
            raise OperationIncomplete(left)

    def reload_keys(self) -> str:
        """Read the users' key files again, but not the venue file, which may have edits that are not due yet."""
        self.sync.reload(self._declared(self.venue))
        return self.follow()

    def follow(self) -> str:
        """Generate the processes' files, and reload them. Return what has failed."""
        try:
            self._write_files()
        except (ConfigError, OSError) as error:
            return f"the processes' files cannot be written: {error}"
        return "; ".join(self._reload_components(self.components))

    def poll(self) -> None:
        """Reload components that were still starting or have missed a command's change, and reap orphans."""
        reap_orphans({child.pid for each in self.components if (child := each.supervised.process)})
        if self._written != self._generated_from() and (error := self.follow()):
            self._log.warning("a change of the settings is not in effect", error=error)
        if self._pending_reload:
            self._reload_or_log(self._pending_reload)

    def _generated_from(self) -> object:
        """A value that changes if a start's reading or a command has outdated the generated files."""
        return self.sync.access.current.waiting if self._stores else self.sync.store.read().revision

    def _write_files(self) -> None:
        source, node = self._generated_from(), self.sync.log
        self.files.write(node.generated if isinstance(node, NodeLog) else self.sync.generated)
        self._written = source
        if isinstance(node, NodeLog) and "users" in self.files.generated:
            node.delete_unused_keys(self.files.paths["users"])

    def _reload_or_log(self, components: list[Component]) -> None:
        for refusal in self._reload_components(components):
            log.error("a process refused the reload", error=refusal)

    def _read_checked(self) -> tuple[VenueFile, SettingsFiles]:
        folder, aeron_dir, settings = self.supervised.folder, self.supervised.aeron_dir, self._local_state()[0]
        venue = read_venue_file(folder, self.command_named)
        files = settings_files(folder, venue, self.users_file, aeron_dir, is_host=self.files.is_host)
        if venue.exists != self.venue.exists or files.paths != self.files.paths:
            raise ConfigError(f"adding or removing {self.file}, [grpc] or a gateway's own file needs a restart")
        check_options(self.file, self.venue, venue, DEFAULTS if self._stores and settings.revision else ())
        check_gateways(self.file, self.files, files, settings.section("fix-client"))
        return venue, files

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
