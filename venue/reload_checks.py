"""Finds what a running venue's processes would refuse in a new venue file, before anything is changed."""

from collections.abc import Collection
from pathlib import Path

from seriatim.auth._tls import read_server_certificate
from seriatim.errors import ConfigError
from seriatim.gateways.fix.native_gateway import read_dictionaries
from seriatim.gateways.fix.settings import check_new_drop_copies, check_still_closed
from seriatim.gateways.settings import check_gateway_reload
from seriatim.venue.file import PROCESSES, TOP_LEVEL, VenueFile
from seriatim.venue.settings_files import GATEWAYS, SettingsFiles


def check_options(source: Path, old: VenueFile, new: VenueFile, logged: Collection[str]) -> None:
    """Check the options of the processes, other than those that the log holds. Raises ConfigError."""

    def fixed(venue: VenueFile, name: str) -> list[str]:
        return [each for each in venue.options.get(name, ()) if each[2:].partition("=")[0] not in logged]

    changed = [" or ".join(TOP_LEVEL)] if new.top_level != old.top_level else []
    if changed := changed + [f"[{name}]" for name in PROCESSES if fixed(new, name) != fixed(old, name)]:
        raise ConfigError(f"{source}: a change of {changed[0]} needs a restart; undo it to reload the rest")
    for options in new.options.values():
        paths = {name: Path(value) for name, _, value in (each.partition("=") for each in options)}
        read_server_certificate(paths.get("--tls-certificate"), paths.get("--tls-key"))


def check_gateways(source: Path, old: SettingsFiles, new: SettingsFiles, logged_clients: Collection[str]) -> None:
    """Check the generated files of the gateways. Raises ConfigError."""
    for name in GATEWAYS.keys() & new.configs.keys():
        before, after = old.configs[name], new.configs[name]
        try:
            check_gateway_reload(before, after, GATEWAYS[name].RELOADABLE)
            if name == "fix":
                check_still_closed(before, after)
                check_new_drop_copies(before, after, logged_clients)
                read_dictionaries(after)
        except ConfigError as error:
            raise ConfigError(f"{source}: in [{name}]: {error}") from None
