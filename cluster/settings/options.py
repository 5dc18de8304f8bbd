"""The entries `option/NAME`, for the options of a node that must not change with the leader.

A log that release 0.4.0 began lacks them until one is edited or applied. Until then the leader's own apply.
"""

from dataclasses import replace

from seriatim._common.limits import IDEMPOTENCY_KEYS_DEFAULT, KEY_LIFE_S
from seriatim.cluster.settings.planner import Value
from seriatim.cluster.settings.table import Settings
from seriatim.config import NodeConfig

DEFAULTS = {
    "listed-users-only": False,
    "session-expiry": 7 * 24 * 3_600,
    "idempotency-keys": IDEMPOTENCY_KEYS_DEFAULT,
    "idempotency-key-life": KEY_LIFE_S,
}
SECOND_NS = 1_000_000_000


def option_values(given: Value) -> dict[str, Value]:
    """The entries for a table `[node]`."""
    values = DEFAULTS | given
    return {f"option/{name}": {} if values[name] == DEFAULTS[name] else {name: values[name]} for name in DEFAULTS}


def options_of(config: NodeConfig) -> Value:
    """A node's options, as in a table `[node]`."""
    return {
        "listed-users-only": config.listed_users_only,
        "session-expiry": _seconds(config.session_expiry_ns),
        "idempotency-keys": config.idempotency_keys,
        "idempotency-key-life": _seconds(config.idempotency_key_life_ns),
    }


def with_options(config: NodeConfig, settings: Settings) -> NodeConfig:
    """`config` with the options that the log holds."""
    own = options_of(config)
    values = {name: settings.entries.get(f"option/{name}", own).get(name, DEFAULTS[name]) for name in DEFAULTS}
    return replace(
        config,
        listed_users_only=values["listed-users-only"],
        session_expiry_ns=round(values["session-expiry"] * SECOND_NS),
        idempotency_keys=values["idempotency-keys"],
        idempotency_key_life_ns=round(values["idempotency-key-life"] * SECOND_NS),
    )


def _seconds(duration_ns: int) -> int | float:
    seconds, rest = divmod(duration_ns, SECOND_NS)
    return duration_ns / SECOND_NS if rest else seconds
