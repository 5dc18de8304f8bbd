"""Applies the venue file to the processes and the log of a running venue."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from seriatim._common.throttled_log import ThrottledLog
from seriatim.cluster.access import ClusterAccess
from seriatim.cluster.settings.commands import TARGETS
from seriatim.cluster.settings.differences import reasons, report
from seriatim.cluster.settings.listing import LISTING_KINDS
from seriatim.cluster.settings.options import DEFAULTS
from seriatim.cluster.settings.store import SettingsStore, venue_store
from seriatim.cluster.settings.table import Settings
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, NoAnswer, OperationIncomplete, SeriatimError
from seriatim.metrics.counters import node_counts
from seriatim.venue.components import STOP_TIMEOUT_S
from seriatim.venue.file import VENUE_FILE, CommandLookup, VenueFile, read_venue_file
from seriatim.venue.listing import FIRST_INSTRUMENT
from seriatim.venue.processes import VenueProcesses
from seriatim.venue.reload_checks import check_gateways, check_options
from seriatim.venue.settings.declared import Declared, declared_in
from seriatim.venue.settings.former import migrate_access
from seriatim.venue.settings.single_node import NodeLog
from seriatim.venue.settings.sync import FileSync
from seriatim.venue.settings.venue_log import ClusterLog
from seriatim.venue.settings.watch import FileWatch
from seriatim.venue.settings_files import SettingsFiles, settings_files

TIMEOUT_S = 60.0
COMPARE_TIMEOUT_S = 0.9
"""Time for which a status waits for a fresh comparison of the venue file."""


@dataclass
class RunningVenue(VenueProcesses):
    """A venue's processes, and the file that they follow."""

    users_file: Path | None
    command_named: CommandLookup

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
        self.sync.announce(self._stores)
        self._write_files()

    def list_first_instrument(self) -> None:
        """Give a new venue its default instrument. Raises ConfigError or a client's error."""
        self.sync.log.send({FIRST_INSTRUMENT.symbol: [FIRST_INSTRUMENT]})

    def apply_file(self) -> None:
        """Apply the venue file at a start, once the nodes run. Raises ConfigError or a client's error."""
        if self.supervised.cluster and self.venue.exists:
            self.supervised.cluster.leader()
            try:
                self.sync.start_access()
            except NoAnswer:  # a busy leader may step down while it decrypts thousands of new entries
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
            return FileSync(
                NodeLog(self._operator, self.supervised.journal, store), store, VENUE_FILE, file, store.read
            )
        venue_log = ClusterLog(self._operator, lambda: cluster.leader().journal, lambda: ClusterAccess(cluster.config))
        return FileSync(venue_log, store, VENUE_FILE, file, self._local_settings)

    def _declared(self, venue: VenueFile) -> Declared:
        """The entries of the kinds that no other file has."""
        kinds = [*LISTING_KINDS, *(kind for kind, it in TARGETS.items() if it in self.files.generated)]
        kinds += ["user"] * (self.files.is_host and self.users_file is None)
        file = declared_in(venue, self.file)
        return file.only([*kinds, "option"]) if self._stores else file.only(kinds).for_single_node()

    def _read_declared(self) -> Declared:
        return self._declared(read_venue_file(self.supervised.folder, self.command_named))

    def _local_settings(self) -> Settings:
        return max(self._stores or [self.sync.store], key=lambda store: store.read_core().revision).read()

    def _local_state(self) -> tuple[Settings, int]:
        drivers = [aeron_dir for _, aeron_dir in self._members()] or [self.supervised.aeron_dir]
        return self._local_settings(), max(node_counts(aeron_dir).get("listing seq", -1) for aeron_dir in drivers)

    def _catch_up(self) -> None:
        """Apply the file once `cluster upgrade` has given the log its settings."""
        if not self.sync.is_held and self._local_settings().revision:
            self.sync.start_access()

    def _operator(self) -> ClientConfig:
        cluster = self.supervised.cluster
        aeron_dir = cluster.leader().aeron_dir if cluster else self.supervised.aeron_dir
        return ClientConfig(aeron_dir=aeron_dir, key_file=self.files.paths.get("key"), timeout_s=TIMEOUT_S)

    def stop(self) -> None:
        """Also end the comparisons of the file."""
        self.sync.log.stopping.set()
        self.watch.stop(STOP_TIMEOUT_S / 3)
        super().stop()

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
        """Also reload the components if they have missed a command's change."""
        super().poll()
        if self._written != self._generated_from() and (error := self.follow()):
            self._log.warning("a change of the settings is not in effect", error=error)

    def _generated_from(self) -> object:
        """A value that changes if a start's reading or a command has outdated the generated files."""
        return self.sync.access.current.waiting if self._stores else self.sync.store.read().revision

    def _write_files(self) -> None:
        source, node = self._generated_from(), self.sync.log
        self.files.write(node.generated if isinstance(node, NodeLog) else self.sync.generated)
        self._written = source
        if isinstance(node, NodeLog) and "users" in self.files.generated:
            node.delete_unused_keys(self.files.paths["users"])

    def _read_checked(self) -> tuple[VenueFile, SettingsFiles]:
        folder, aeron_dir, settings = self.supervised.folder, self.supervised.aeron_dir, self._local_settings()
        venue = read_venue_file(folder, self.command_named)
        files = settings_files(folder, venue, self.users_file, aeron_dir, is_host=self.files.is_host)
        if venue.exists != self.venue.exists or files.paths != self.files.paths:
            raise ConfigError(f"adding or removing {self.file}, [grpc] or a gateway's own file needs a restart")
        check_options(self.file, self.venue, venue, DEFAULTS if self._stores and settings.revision else ())
        check_gateways(self.file, self.files, files, settings.section("fix-client"))
        return venue, files
