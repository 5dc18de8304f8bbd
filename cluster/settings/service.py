"""A member's handlers for an operator's and a host's changes of the settings."""

import json
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from functools import partial

from seriatim._reload.change import Change
from seriatim.auth._credentials import KINDS
from seriatim.cluster.peer_service.calls import HANDLER_TIMEOUT_S, Call, Handler, is_administrator
from seriatim.cluster.peer_service.protocol import Fields, PeerError
from seriatim.cluster.settings import listing
from seriatim.cluster.settings.calls import CALLS, POSITIONS
from seriatim.cluster.settings.commands import entry_name, plan_command
from seriatim.cluster.settings.gateways.service import GatewayService
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.table import Changes, Settings, SettingsNotHeld
from seriatim.config import NodeConfig
from seriatim.errors import ConfigError, NoAnswer
from seriatim.journal.storage.sync_marker import is_in_sync
from seriatim.metrics.counters import node_counts
from seriatim.sequencer.service.reload import check_no_skips

LEASE_S = 15.0
"""Time for which a host that has crashed while it changed the listing holds up the others."""


class SettingsService:
    """Adds its handlers to the keeper's peer service. `config` returns the member's."""

    def __init__(self, keeper: SettingsKeeper, config: Callable[[], NodeConfig]) -> None:
        self._keeper, self._config, self._update = keeper, config, GatewayService(keeper).update
        self._journal = keeper.cluster.node(keeper.node_id).journal
        self._lease, self._lease_lock = ("", 0.0), threading.Lock()
        handlers: dict[str, Callable[[Call], Fields]] = {name: partial(self._serve, name) for name in CALLS}
        handlers |= {"commit change": self._commit_change, "lease listing": self._lease_listing, "listing": self._read}
        keeper.service.handlers.update({name: Handler(serve, is_administrator) for name, serve in handlers.items()})

    def _leader(self) -> int:
        if not (leader := self._keeper.service.status.get("leader")):
            raise PeerError("there is no leader")
        return leader

    def _serve(self, name: str, call: Call) -> Fields:
        self._leader()
        try:
            return CALLS[name](self._update, **call.fields)
        except SettingsNotHeld as error:
            return {"not_held": str(error)}

    def _commit_change(self, call: Call) -> Fields:
        change, result = Change(**call.fields["change"]), {"is_new": False}

        def plan(settings: Settings) -> Changes:
            changes = plan_command(change, settings)
            if changes and (change.target, change.action) == ("key", "rotate"):
                check_no_skips(self._journal)
            if change.action == "revoke-old" and changes.get(call.fields.get("in_use", "")):
                raise ConfigError("this would revoke the key in use; name the new one with --key-file")
            if change.target in KINDS:
                result.setdefault("is_unknown", change.action != "add" and entry_name(change) not in settings.entries)
            result["is_new"] |= bool(changes)
            return changes

        revision = self._update(plan).revision
        return {**result, "revision": revision, "standbys": [standby.id for standby in self._keeper.cluster.standbys]}

    def _lease_listing(self, call: Call) -> Fields:
        """Let one `holder` at a time plan and send the listing's commands, which cannot be one atomic change."""
        if (leader := self._leader()) != self._keeper.node_id:
            try:
                return self._keeper.call(leader, "lease listing", **call.fields)
            except PeerError as error:
                if "unknown request" not in str(error) or not is_in_sync(self._journal):  # release 0.4.0 has no lease
                    raise
        elif not self._keeper.service.status.get("serving"):
            raise PeerError(f"member {leader} does not lead yet")
        with self._lease_lock:
            (holder, until), now = self._lease, time.monotonic()
            if is_granted := holder == call.fields["holder"] or until <= now:
                self._lease = call.fields["holder"], now + LEASE_S * call.fields["keeps"]
        counters = node_counts(self._config().aeron_dir)
        return {"is_granted": is_granted} | {name: counters[name] for name in POSITIONS}

    def _read(self, call: Call) -> Fields:
        """Replay in another process, which takes neither this one's memory nor its interpreter lock."""
        command = sys.executable, "-P", "-m", listing.__name__, str(self._journal), str(int(call.fields["seq"]))
        key = self._config().key
        child = subprocess.run(command, input=key, capture_output=True, timeout=HANDLER_TIMEOUT_S, check=False)
        if child.returncode:
            raise NoAnswer(f"member {self._keeper.node_id} cannot read its journal: {child.stderr.decode()[-400:]}")
        return json.loads(child.stdout.splitlines()[-1])
