"""Reads an operator's command about one credential as a proposal."""

from seriatim._reload.change import Change
from seriatim.auth._api_keys import hash_of
from seriatim.auth._credentials import KINDS
from seriatim.cluster.settings.gateways import entries as gateways
from seriatim.cluster.settings.held import FIRST_KEY_ENTRY, held_entry
from seriatim.cluster.settings.planner import COMMAND, SECRETS
from seriatim.cluster.settings.proposal import Proposal
from seriatim.cluster.settings.table import Changes, Settings
from seriatim.cluster.settings.users import entries as users

TARGETS = {"user": "users", "api-key": "http", "fix-client": "fix"}
"""The file that lists each kind of credential."""
TARGET_KINDS = {"key": "user"} | {target: kind for kind, target in TARGETS.items()}
"""The kind of entry for each target of a `Change`."""


def entry_name(change: Change) -> str:
    """The entry that a command is about."""
    return f"{TARGET_KINDS[change.target]}/{change.name}"


def plan_command(change: Change, settings: Settings) -> Changes:
    """The changes for a command. Raises ConfigError."""
    held = held_entry(settings, name := entry_name(change))
    if change.target in KINDS:
        value, secrets = gateways.commanded(change, settings)
        is_final = held.author == COMMAND or bool(gateways.entry_of(settings, name).secret)
    else:
        is_known = held.value or f"removed/{change.name}" in settings.entries
        value, secrets = users.commanded(change, held if is_known else None), {}
        is_final = held.author == COMMAND or held.value is not None
    if value == held.value and not is_final:  # write it again, so that it overrides every file
        held = held._replace(value={SECRETS: []})
    return Proposal({name: value} if value else {}, COMMAND, secrets=secrets).plan(settings, {name: held}).changes


def first_api_key(secret: str) -> Changes:
    """The seed for a key that may trade and administer at every gateway of a new cluster."""
    name = FIRST_KEY_ENTRY.partition("/")[2]
    return plan_command(Change("add", "http", name, hash_of(secret), {"scopes": ["trade", "administer"]}), Settings(1))
