"""Commits an operator's changes of credentials."""

from collections.abc import Callable

from seriatim._reload.change import Change
from seriatim.cluster.peer_service.calls import Call
from seriatim.cluster.peer_service.protocol import Fields
from seriatim.cluster.settings.gateways import entries as gateways
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.cluster.settings.users import entries as users
from seriatim.errors import ConfigError
from seriatim.sequencer.service.reload import check_no_skips

PLANS: dict[str, Callable[[Change, Settings], Changes]] = {
    "users": users.plan_command,
    "key": users.plan_command,
    "http": gateways.plan_command,
    "fix": gateways.plan_command,
}
"""The plan for each target of a `Change`."""


def commit_change(keeper: SettingsKeeper, call: Call) -> Fields:
    """Commit the call's `change`. Return the `revision` that has it, whether it `is_new`, and the `standbys`."""
    change, is_new = Change(**call.fields["change"]), False

    def plan(settings: Settings) -> Changes:
        nonlocal is_new
        changes = settings.differing(PLANS[change.target](change, settings))
        if changes and (change.target, change.action) == ("key", "rotate"):
            check_no_skips(keeper.cluster.node(keeper.node_id).journal)
        if change.action == "revoke-old" and changes.get(call.fields.get("in_use", "")):
            raise ConfigError("this would revoke the key in use; name the new one with --key-file")
        is_new |= bool(changes)
        return changes

    revision = keeper.update(plan).revision
    return {"revision": revision, "is_new": is_new, "standbys": [standby.id for standby in keeper.cluster.standbys]}
