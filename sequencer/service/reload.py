"""The settings that a running node, member or recorder can replace."""

from pathlib import Path

from seriatim._common.validation import check_reloadable
from seriatim.config import NodeConfig, RecorderConfig
from seriatim.errors import ConfigError
from seriatim.journal import Meta
from seriatim.schemas import AssignedKind

SINGLE_NODE_RELOADABLE = {"key", "retiring_key", "users", "listed_users_only"}
RELOADABLE = SINGLE_NODE_RELOADABLE | {"session_expiry_ns", "idempotency_keys", "idempotency_key_life_ns"}
"""The further settings hold for a whole epoch, and a single node opens one only when it starts."""
APPLY_TIMEOUT_MS = 10_000
"""Time that a reload waits for the agent, which checks at least every 10 ms. A late reload still applies."""
REASSIGNMENT_LOGIC_VERSION = 7
"""The first logic version in which accounts and self-trade groups can be reassigned without a restart."""


def check_reload(
    old: NodeConfig | RecorderConfig, new: NodeConfig | RecorderConfig, reloadable: set[str] = RELOADABLE
) -> None:
    """Raise ConfigError if the change needs a restart."""
    check_reloadable(old, new, reloadable)
    if old.key == new.key:
        return
    if not (old.key and new.key):
        raise ConfigError("adding or removing the operator's key needs a restart")
    check_no_skips(old.journal)


def check_no_skips(journal: Path) -> None:
    """Raise ConfigError if the operator's key cannot be rotated while the venue runs."""
    with Meta(journal) as meta:
        if meta.skips():
            raise ConfigError(
                "the operator's key has signed a skipped command, so changing it needs a restart: stop the venue, and "
                "run `seriatim journal skip` with --old-key-file"
            )


def check_reassignment(old: NodeConfig, new: NodeConfig, logic_version: int | None) -> None:
    """Raise ConfigError if accounts or self-trade groups change, and the running logic version cannot record that.
    Those of a removed user just stay reserved until the next start.
    """
    listed = {user.name for user in new.users}

    def assignments(config: NodeConfig) -> set[object]:
        users = [user for user in config.users if user.name in listed]
        return {(user.name, kind, span) for user in users for kind in AssignedKind for span in user.owned(kind)}

    if logic_version and logic_version < REASSIGNMENT_LOGIC_VERSION and assignments(old) != assignments(new):
        raise ConfigError(
            f"with logic version {logic_version}, a change of accounts or self-trade groups needs a restart"
        )
