"""Updates the operator's key file on a machine that has missed a rotation. Its gateways and tools log on with it."""

from pathlib import Path

from seriatim._common.log import Log
from seriatim._reload.apply import reload_processes, write_files
from seriatim.auth.keys import read_key, retiring_file
from seriatim.cluster.settings.keeper import SettingsKeeper
from seriatim.cluster.settings.table import Settings
from seriatim.cluster.settings.users.entries import OPERATOR, revocation

log = Log("seriatim.cluster")


def follow_operator_key(keeper: SettingsKeeper, file: Path, aeron_dir: str) -> None:
    """Add the duty to replace a retiring or revoked key in `file`, and then to reload this machine's processes."""
    checked_revision = 0

    def update(settings: Settings) -> None:
        nonlocal checked_revision
        if settings.revision == checked_revision:
            return
        own, keys = read_key(file).hex(), settings.entries[f"user/{OPERATOR}"]["keys"]
        if keys and (own in keys[1:] or revocation(OPERATOR, own) in settings.entries):
            current, retiring, *_ = (
                *(key if key.endswith(b"\r") else key + b"\n" for key in map(bytes.fromhex, keys)),
                None,
            )
            write_files(file, {retiring_file(file): retiring, file: current})
            log.info("the operator's key was rotated", file=str(file))
            reload_processes(aeron_dir, keeper.cluster.file)
        checked_revision = settings.revision

    keeper.add_duty("update the operator's key file", update)
