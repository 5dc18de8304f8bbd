"""The entries `option/NAME`, for the options of a node that must not change with the leader.

A log that release 0.4.0 began lacks them until one is edited or applied. Until then the leader's own apply.
"""

from dataclasses import replace

from seriatim.cluster.settings.planner import Value
from seriatim.cluster.settings.table import Settings
from seriatim.config import NodeConfig

DEFAULTS = {"listed-users-only": False, "session-expiry": 7 * 24 * 3_600}
SECOND_NS = 1_000_000_000


def option_values(given: Value) -> dict[str, Value]:
    """The entries for a table `[node]`."""
    values = DEFAULTS | given
    return {f"option/{name}": {} if values[name] == DEFAULTS[name] else {name: values[name]} for name in DEFAULTS}


def options_of(config: NodeConfig) -> Value:
    """A node's options, as in a table `[node]`."""
    seconds, rest = divmod(config.session_expiry_ns, SECOND_NS)
    expiry = config.session_expiry_ns / SECOND_NS if rest else seconds
    return {"listed-users-only": config.listed_users_only, "session-expiry": expiry}


def with_options(config: NodeConfig, settings: Settings) -> NodeConfig:
    """`config` with the options that the log holds."""
    own = options_of(config)
    only, expiry_s = (settings.entries.get(f"option/{name}", own).get(name, DEFAULTS[name]) for name in DEFAULTS)
    return replace(config, listed_users_only=only, session_expiry_ns=round(expiry_s * SECOND_NS))
