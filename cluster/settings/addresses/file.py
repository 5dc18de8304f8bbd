"""Keeps a node's cluster file and the cluster's addresses in step."""

import errno
import time
from contextlib import suppress
from functools import partial
from pathlib import Path

from seriatim._common.log import Log
from seriatim._common.text_files import read_text
from seriatim.cluster.admin.file_edit import FolderBusy, is_writable, locked_folder, replace_file
from seriatim.cluster.peer_service.calls import Call, Handler, is_node
from seriatim.cluster.peer_service.protocol import Fields, PeerError
from seriatim.cluster.resolution import check_distinct_sockets
from seriatim.cluster.settings.addresses.entries import (
    Nodes,
    as_changes,
    last_revision,
    listed_nodes,
    nodes_of,
    removal,
    with_nodes,
)
from seriatim.cluster.settings.addresses.text import updated
from seriatim.cluster.settings.addresses.view import FileEdits, Membership
from seriatim.cluster.settings.differences import Difference, compare, reasons, report, with_objections
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.planner import Value, Version
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.errors import ConfigError

log = Log("seriatim.cluster")

REMOVAL_DELAY_S = 3.0
"""Time for a command to finish with the key of a member that it has removed."""
READ_ONLY = (errno.EACCES, errno.EPERM, errno.EROFS, errno.EBUSY)
"""The errors of replacing a protected file. A file that is mounted into a container is busy."""


class AddressFile:
    """Adds the duty to propose the edits of a node's cluster file, and to write the cluster's addresses into it."""

    def __init__(self, keeper: SettingsKeeper) -> None:
        self._keeper, self._addresses = keeper, keeper.service.addresses
        self._is_member = any(member.id == keeper.node_id for member in keeper.cluster.members)
        self._written: object = None
        self.differences: list[Difference] = []
        """Those that stay because the file cannot be written."""
        keeper.service.file_reports.append(lambda: [report(str(keeper.cluster.file), self.differences)])
        self._held = 0, Nodes()
        self._no_removals_at = time.monotonic()
        self._addresses.settings = lambda: keeper.current
        with suppress(OSError):  # a member also starts on a full disk
            self._addresses.set_baseline(self._addresses.edits.baseline)
        if self._is_member:
            keeper.service.handlers["move node"] = Handler(self._move_caller, is_node)
        keeper.add_duty("keep the cluster file in step with the cluster", self._synchronize)

    def first_entries(self) -> Changes:
        """The entries with which a log begins. A standby's has a revision, so no earlier file can remove it."""
        nodes, membership = listed_nodes(self._keeper.cluster), self._addresses.edits.membership
        members = {key: entry for key, entry in nodes.items() if key in membership.ids}
        standbys = {key: entry | {"revision": 1} for key, entry in nodes.items() if entry["kind"] == "standby"}
        return as_changes(members | standbys)

    def _synchronize(self, settings: Settings) -> None:
        if not (settings.revision and self._keeper.service.status):
            return
        held = self._nodes_of(settings)
        if not self._plan_removals(settings):
            self._no_removals_at = time.monotonic()
        elif time.monotonic() - self._no_removals_at > REMOVAL_DELAY_S:
            held = nodes_of(self._keeper.update(self._plan_removals))
        text, edits = self._addresses.file
        if changed := edits.changes(held):
            self._propose(edits, changed)
            held = nodes_of(self._keeper.current)
        if edits.listed != edits.baseline and not edits.changes(held):
            if conflicts := edits.plan(held).objections:
                log.warning("edits of the cluster file are not applied; repeat them", error=reasons(conflicts))
            self._addresses.set_baseline(edits.listed)
        if (file := self._keeper.cluster.file) and (text, edits, held) != self._written:
            with suppress(FolderBusy):
                self._write(file, text, edits, held)
                self._written = text, edits, held

    def _nodes_of(self, settings: Settings) -> Nodes:
        """Cached, so that an idle node does not scan all credentials every second."""
        if settings.revision != self._held[0]:
            self._held = settings.revision, nodes_of(settings)
        return self._held[1]

    def _plan_removals(self, settings: Settings) -> Changes:
        """As the leader, mark the entries of former members, whichever command has removed them."""
        status, removed = self._keeper.service.status, Nodes()
        if status.get("serving") and status["membership_committed"]:
            membership = Membership({*status["voters"], *status["learners"]}, status["last_id"])
            for node_id, entry in (held := self._nodes_of(settings)).items():
                if membership.has_removed(node_id, entry):
                    removed |= removal(held, node_id)
        return as_changes(removed)

    def _propose(self, edits: FileEdits, changed: Nodes) -> None:
        keeper, own = self._keeper, changed.get(edits.own_id)
        if own and own["addresses"] != listed_nodes(keeper.cluster)[edits.own_id]["addresses"]:
            return  # until its restart, this node must stay reachable
        if self._is_member and keeper.service.status.get("leader"):
            keeper.update(partial(self._plan, edits))
        elif own:  # a leader does not find a member that has moved
            fields = {"baseline": edits.baseline[edits.own_id], "listed": edits.listed[edits.own_id]}
            for member in (member for member in keeper.cluster.members if member.id != edits.own_id):
                with suppress(PeerError):
                    keeper.call(member.id, "move node", revision=edits.revision, **fields)
                    return

    def _plan(self, edits: FileEdits, settings: Settings) -> Changes:
        changed = edits.changes(held := nodes_of(settings))
        if changed:
            check_distinct_sockets(with_nodes(self._keeper.cluster, held | changed), changed)
        return as_changes(changed)

    def _move_caller(self, call: Call) -> Fields:
        """Commit a node's edit of its own addresses. A standby cannot change those of others."""
        own_id = call.caller.node_id
        baseline, listed = ({own_id: call.fields[name]} for name in ("baseline", "listed"))
        edits = FileEdits(own_id, baseline, listed, call.fields["revision"], Membership())
        self._keeper.update(partial(self._plan, edits))
        return {}

    def _write(self, file: Path, text: str, edits: FileEdits, held: Nodes) -> None:
        nodes, revision = edits.effective(held), last_revision(held)
        self.differences = []
        # A member that shares the file may be ahead. A removed node leaves the file to the others.
        if not text or edits.revision > revision or edits.own_id not in nodes:
            return
        try:
            if (new_text := updated(file, text, nodes, revision)) != text:
                _replace(file, text, new_text)
        except (ConfigError, OSError) as error:
            if isinstance(error, FolderBusy) or (isinstance(error, OSError) and error.errno not in READ_ONLY):
                raise
            logged = {name: Version(value) for name, value in _values(nodes).items()}
            self.differences = with_objections(compare(_values(edits.listed), logged, ["node"]), {})
            log.warning(
                "cannot update the cluster file; the cluster's addresses apply", error=str(error), revision=revision
            )


def _values(nodes: Nodes) -> dict[str, Value]:
    return {f"node/{node_id}": entry["addresses"] for node_id, entry in nodes.items()}


def _replace(file: Path, old_text: str, new_text: str) -> None:
    if not is_writable(file):
        raise ConfigError(f"{file} is read-only")
    with locked_folder(file.resolve().parent, timeout_s=0):
        if read_text(file) != old_text:
            raise FolderBusy(f"{file} is being edited")
        replace_file(file, new_text, old_text)
    log.info("cluster file updated", file=str(file))
