"""Obtains the certificate of a member or standby that an operator adds."""

from pathlib import Path

from seriatim._reload.apply import write_files
from seriatim.auth.certificates import read_certificates, read_pem
from seriatim.cluster.admin.init import CA_KEY_FILE
from seriatim.cluster.authority.state import authority_of
from seriatim.cluster.certificates import SERVER_NAME, Identity, check_certificate, issue, new_request
from seriatim.cluster.config import ClusterConfig, certificate_name
from seriatim.cluster.settings.store import SettingsStore
from seriatim.errors import ConfigError, OperationIncomplete


def new_identity(cluster: ClusterConfig, node_id: int, ca_key: Path | None, certificate: Path | None) -> Identity:
    """Sign with `ca_key`, or take a `certificate` that is `issued_elsewhere`. By default the online authority signs, if
    a node on this machine has it, or else the key beside the cluster file. Raises ConfigError.
    """
    if certificate is not None:
        if ca_key is not None:
            raise ConfigError("--ca-key signs a certificate, and --certificate brings one; use only one of them")
        more_names = [SERVER_NAME] if cluster.require_tls else []
        return issued_elsewhere(cluster.cluster_id, node_id, read_pem(cluster.ca).decode(), certificate, *more_names)
    if ca_key is None:
        stored = (SettingsStore(node.journal).read_core() for node in cluster.nodes)
        if authority := authority_of(max(stored, key=lambda settings: settings.revision)):
            request = new_request()
            return Identity(authority.sign_node(cluster.cluster_id, node_id, request.pem), request.key)
        if not (ca_key := (cluster.file or cluster.ca).with_name(CA_KEY_FILE)).exists():
            raise ConfigError(f"cannot use {ca_key}: No such file. Name the key with --ca-key, or use --certificate")
    return issue(cluster.cluster_id, node_id, cluster.ca, ca_key, [node.certificate for node in cluster.nodes])


def issued_elsewhere(cluster_id: bytes, node_id: int, ca: str, file: Path, *more_names: str) -> Identity:
    """The checked certificate in `file`, with the key beside it. If it is missing, write that key and a signing
    request, and raise OperationIncomplete. Raises ConfigError.
    """
    key_file, request_file = file.with_suffix(".key"), file.with_suffix(".csr")
    if file in (key_file, request_file):
        raise ConfigError(f"{file} cannot be the certificate's name; use {file.with_suffix('.pem')}")
    if file.exists():
        identity = Identity(read_certificates(file), read_pem(key_file).decode())
        check_certificate(cluster_id, node_id, ca, identity, *more_names)
        return identity
    names = certificate_name(cluster_id, node_id), *more_names
    if not key_file.exists():
        request = new_request(*names)
        write_files(key_file, {request_file: request.pem.encode(), key_file: request.key.encode()})
    task = f"sign {request_file}" if request_file.exists() else f"certify {key_file}"
    raise OperationIncomplete(
        f"have your authority {task} for serverAuth, clientAuth and the DNS name {' and '.join(names)}. Save the "
        f"certificate, followed by any intermediates, as {file}, and repeat this command"
    )
