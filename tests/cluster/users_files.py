"""Gives each member a users file of its own, and checks who can log on."""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from seriatim import Client, ClientConfig
from seriatim.auth.keys import write_key
from seriatim.cluster.admin.operations import transfer
from seriatim.cluster.settings.store import SettingsStore
from seriatim.errors import LogonRefused
from seriatim.venue.supervisor.cluster import SupervisedCluster, SupervisedMember
from tests.cluster.cluster_help import new_cluster
from tests.command_line import output_of
from tests.waiting import TIMEOUT_S, wait_for


def list_users(member_id: int, *names: str) -> None:
    for name in names:
        if not Path(f"{name}.key").exists():
            write_key(Path(f"{name}.key"))
    tables = "".join(f'[{name}]\nkey-file = "../{name}.key"\nroles = ["trade"]\n' for name in names)
    Path(f"machine-{member_id}/users.toml").write_text(f"# Our users.\n{tables}")


def give_own_files(cluster: SupervisedCluster, *names: str) -> None:
    for member in cluster.members:
        (machine := Path(f"machine-{member.id}")).mkdir()
        list_users(member.id, *names)
        member.command += ["--key-file", shutil.copy(cluster.key_file, machine), "--users", f"{machine}/users.toml"]


@contextmanager
def running(*names: str) -> Iterator[SupervisedCluster]:
    give_own_files(cluster := new_cluster(Path.cwd()), *names)
    with cluster:
        for member in cluster.members:
            wait_for(lambda journal=member.journal: not SettingsStore(journal).load("member-files")["is_first"])
        yield cluster


def admin(cluster: SupervisedCluster, line: str) -> str:
    return output_of("admin", *line.split(), "--cluster", cluster.file)


def logs_on(member: SupervisedMember, user: str, key_file: Path) -> bool:
    try:
        with Client(ClientConfig(aeron_dir=member.aeron_dir, user=user, key_file=key_file, timeout_s=TIMEOUT_S)):
            return True
    except LogonRefused:
        return False


def admitted(cluster: SupervisedCluster, member: SupervisedMember) -> set[str]:
    """Make a member the leader, and return the users with a key file that can log on."""
    transfer(cluster.config, member.id, timeout_s=TIMEOUT_S)
    return {file.stem for file in Path().glob("*.key") if logs_on(member, file.stem, file)}
