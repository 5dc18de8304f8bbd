"""The entries by which a host knows that a table of its venue file is outdated.

listing/NAME   the digest of each version of that part of the file that a host has applied, the newest last
"""

from seriatim.cluster.peer_service.calls import Call
from seriatim.cluster.peer_service.protocol import Fields
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.table import Changes, Settings, SettingsNotHeld

VERSIONS_KEPT = 64


def record_listing(keeper: SettingsKeeper, call: Call) -> Fields:
    """Record the digests that the caller has `applied`. If there are none, return all `versions`, by name."""

    def plan(settings: Settings) -> Changes:
        changes: Changes = {}
        for name, digest in call.fields["applied"].items():
            earlier = (each for each in settings.entries.get(f"listing/{name}", ()) if each != digest)
            changes[f"listing/{name}"] = [*earlier, digest][-VERSIONS_KEPT:]
        return changes

    try:
        settings = keeper.update(plan)
    except SettingsNotHeld:
        settings = Settings()
    return {"versions": {} if call.fields["applied"] else settings.section("listing")}
