"""`seriatim cluster client-files`: fetch the files with which a client connects."""

from pathlib import Path

import click

from seriatim._common.atomic_files import write_file
from seriatim.cluster.access import open_cluster
from seriatim.cluster.admin.init import CA_FILE, CLUSTER_FILE
from seriatim.cluster.config import load_cluster
from seriatim.errors import ConfigError
from seriatim.tools.options.cluster_access import cluster_argument
from seriatim.tools.options.param_types import NonEmptyPath
from seriatim.tools.options.shared import json_option, key_file_option, user_option
from seriatim.tools.output import emit


@click.command("client-files", short_help="Fetch ca.pem and a cluster file for clients.")
@cluster_argument
@click.argument("folder", metavar="DIRECTORY", type=NonEmptyPath(file_okay=False))
@key_file_option("Key of --user, or the operator's key. [default: a key beside the cluster file]")
@user_option
@json_option
def client_files_command(target: str, folder: Path, *, key_file: Path | None, user: str, as_json: bool) -> None:
    """Write the certificate authority and the current addresses of CLUSTER into DIRECTORY. Neither is secret.

    CLUSTER is a cluster file, a host's directory, or one member's HOST[:PORT]. The member proves that it knows the key,
    so nothing else needs to be trusted. Repeat the command to update the files.

    \b
    Example:
      seriatim cluster client-files 10.0.0.1 client --key-file operator.key
    """
    access = open_cluster(target, key_file, user, only_reads=True)
    file, ca = folder / CLUSTER_FILE, folder / CA_FILE
    contents = {file: access.client_file(), ca: access.authority()}
    if file.exists():
        old = load_cluster(file)
        if old.cluster_id != access.cluster.cluster_id or any(node.key.parent.exists() for node in old.nodes):
            raise ConfigError(f"{file} belongs to a member or to another cluster; name another directory")
    elif ca.exists() and ca.read_bytes() != contents[ca].encode():
        raise ConfigError(f"{ca} holds another authority; name another directory")
    folder.mkdir(parents=True, exist_ok=True)
    for path, text in contents.items():
        write_file(path, text)
    if as_json:
        emit({"cluster_file": str(file), "ca": str(ca)}, as_json)
    else:
        print(f"Wrote {file} and {ca}.")
