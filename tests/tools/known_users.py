"""Test users: `control` may administer, `desk` may trade, and the operator may do both."""

from pathlib import Path

from seriatim.auth.keys import write_key

USERS = (
    '[control]\nkey-file = "control.key"\nroles = ["administer"]\n[desk]\nkey-file = "desk.key"\nroles = ["trade"]\n'
)


def with_known_users(folder: Path) -> tuple[str, ...]:
    """Write the key files and the users file into `folder`, and return the node options that use them."""
    for name in ("venue", "control", "desk"):
        write_key(folder / f"{name}.key")
    (folder / "users.toml").write_text(USERS)
    return "--segment-mib", "2", "--key-file", str(folder / "venue.key"), "--users", str(folder / "users.toml")
