"""Companies' certificates, and the renewal and rotation of a cluster's own, without processes."""

import os
import time
from pathlib import Path

import pytest

from seriatim._core import certificates
from seriatim.auth._tls import handshake_error, read_server_certificate
from seriatim.cluster.authority.new_nodes import new_identity
from seriatim.cluster.authority.node_certificates import read_checked
from seriatim.cluster.authority.renewal import update_files
from seriatim.cluster.authority.rotation import advanced, begin
from seriatim.cluster.authority.state import LIFETIME_S, Authority, new_authority
from seriatim.cluster.certificates import SERVER_NAME, Identity, check_certificate, issue, new_request
from seriatim.cluster.config import ClusterConfig, MemberConfig, certificate_name
from seriatim.errors import ConfigError, OperationIncomplete, OperationRefused
from tests.cluster.company import P256, authority, openssl

DAY_S, NOW_S = 86_400, int(time.time())
CA, CERTIFICATE, KEY = Path("ca.pem"), Path("own.pem"), Path("own.key")
MEMBER = MemberConfig(
    id=1, peer="127.0.0.1:1", ingress=("aeron:ipc",), journal=Path("j"), certificate=CERTIFICATE, key=KEY
)
CLUSTER = ClusterConfig(cluster_id=bytes(16), ca=CA, members=(MEMBER,))
NAME = certificate_name(CLUSTER.cluster_id, 1)


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)


def install(online: Authority) -> Authority:
    request = new_request()
    CERTIFICATE.write_text(online.sign_at(CLUSTER.cluster_id, 1, request.pem, NOW_S, NOW_S))
    KEY.write_text(request.key)
    CA.write_text(online.trusted)
    return online


def update(online: Authority, day: int = 0) -> bool:
    return update_files(CLUSTER, 1, read_checked(CLUSTER, 1), online, NOW_S + day * DAY_S)


def rotate(old: Authority, new: Authority, *, force: bool = False) -> Authority:
    state = begin(CLUSTER.cluster_id, old, "", new, has_clients=True, force=force)
    for _ in range(3):
        before = read_checked(CLUSTER, 1)
        assert update(state)
        after, state = read_checked(CLUSTER, 1), advanced(state, [])
        assert certificates.trusts(before.ca, after.chain)
        assert certificates.trusts(after.ca, before.chain)
    assert CA.read_text() == state.ca
    return state


def serves_client_of(online: Authority) -> bool:
    return not handshake_error(online.ca.encode(), read_server_certificate(CERTIFICATE, KEY))


@pytest.mark.parametrize(
    "key", [P256, "genpkey -algorithm EC -pkeyopt group:P-384", "genpkey -algorithm ED25519", "genrsa -traditional"]
)
def test_an_intermediate_with_any_name_and_key_signs_what_openssl_accepts_too(key: str):
    (root, _), (issuing, issuing_key) = authority("root"), authority("issuing", "root", key)
    for anchor in (root, issuing):
        CA.write_text(anchor.read_text())
        identity = new_identity(CLUSTER, 1, issuing_key, None)
        check_certificate(CLUSTER.cluster_id, 1, CA.read_text(), identity)
        CERTIFICATE.write_text(identity.certificate)
        openssl("verify -x509_strict -purpose sslclient -CAfile root.pem -untrusted own.pem own.pem")


def test_an_unusable_signing_key_is_explained():
    authority("ca")
    openssl("pkey -in ca.key -aes128 -passout pass:secret -out locked.key")
    for key, text in ((Path("locked.key"), "decrypt it"), (authority("other")[1], "is not the key of")):
        with pytest.raises(ConfigError, match=text):
            new_identity(CLUSTER, 1, key, None)


def test_a_certificate_from_elsewhere_is_requested_and_then_checked():
    def certify(extension: str = "", days: int = 9, chain: str = "issuing.pem") -> Identity:
        Path("extension").write_text(extension or "keyUsage=digitalSignature")
        options = f"-CA issuing.pem -CAkey issuing.key -days {days} -copy_extensions copy -extfile extension"
        CERTIFICATE.write_text(openssl(f"x509 -req -in own.csr {options}") + Path(chain).read_text())
        time.sleep(days == 0)
        return new_identity(CLUSTER, 1, None, CERTIFICATE)

    authority("ca")
    authority("issuing", "ca")
    with pytest.raises(OperationIncomplete, match=f"sign own.csr .*{NAME}"):
        new_identity(CLUSTER, 1, None, CERTIFICATE)
    assert certify().key == KEY.read_text()
    for defect, text in (
        ({"extension": "extendedKeyUsage=serverAuth"}, "clientAuth"),
        ({"extension": "subjectAltName=DNS:www.example"}, f"lacks subjectAltName=DNS:{NAME}"),
        ({"extension": "basicConstraints=CA:TRUE"}, "CA:FALSE"),
        ({"chain": "ca.pem"}, "append any intermediate"),
        ({"days": 0}, "expired"),
    ):
        with pytest.raises(ConfigError, match=text):
            certify(**defect)
    KEY.write_text(new_request().key)
    with pytest.raises(ConfigError, match="belongs to another certificate"):
        certify()


def test_renewals_follow_the_clock_but_a_wrong_one_cuts_no_node_off():
    online = install(new_authority())
    for day, issued, cutoff in (
        (29, 0, 0),
        (30, 30, 0),
        (-9_000, 30, 0),
        (9_000, 9_000, 30),
        (40, 40, 30),
        (70, 70, 40),
    ):
        old, is_renewed, new = read_checked(CLUSTER, 1), update(online, day), read_checked(CLUSTER, 1)
        assert is_renewed == (day == issued) == (old.key != new.key)
        assert new.leaf.not_after_s == NOW_S + issued * DAY_S + LIFETIME_S
        assert new.leaf.renewal == (1, NOW_S + cutoff * DAY_S)
    expired = online.sign_at(CLUSTER.cluster_id, 1, new_request().pem, NOW_S - LIFETIME_S - DAY_S, 0).encode()
    for cutoff_s, is_refused in ((None, True), (NOW_S, True), (NOW_S - 2 * DAY_S, False)):
        assert bool(certificates.refusal(online.ca.encode(), expired, SERVER_NAME, cutoff_s)) == is_refused


def test_peers_outlast_the_expiry_of_their_intermediate():
    online = install(new_authority(authority("root")[0], authority("issuing", "root")[1]))
    assert all(update(online, day) for day in (1_000, 1_030))
    leaf, intermediate = certificates.parse(CERTIFICATE.read_bytes())
    assert leaf.renewal == (1, intermediate.not_after_s)


@pytest.mark.parametrize("files_written", range(3))
def test_the_files_work_after_a_failure_between_any_two(files_written: int, monkeypatch: pytest.MonkeyPatch):
    old, renames = install(new_authority()), [os.replace] * files_written
    state = advanced(begin(CLUSTER.cluster_id, old, "", new_authority(), has_clients=True, force=False), [])
    with monkeypatch.context() as patch:
        patch.setattr(os, "replace", lambda *paths: renames.pop()(*paths))  # noqa: PLW0108
        with pytest.raises(IndexError):
            update(state)
    assert serves_client_of(old)
    assert update(state)
    assert serves_client_of(state)


def test_clients_outlast_rotations_until_the_operator_agrees_to_cut_them_off():
    history = [install(new_authority())]
    for _ in range(6):
        history.append(rotate(history[-1], new_authority()))
        assert all(map(serves_client_of, history))
    assert not update(history[0], 99), "settings that are replayed must not undo a rotation"
    with pytest.raises(OperationRefused, match="an earlier"):
        rotate(history[-1], new_authority())
    rotate(history[-1], new_authority(), force=True)
    assert list(filter(serves_client_of, history)) == history[-1:]


def test_a_cluster_moves_to_a_company_and_each_intermediate_shuts_out_the_earlier_ones():
    first, (root, root_key) = install(new_authority()), authority("root")
    history = [first, rotate(first, new_authority(root, authority("issuing", "root")[1]))]
    for new, text in ((new_authority(*authority("other")), "with the current"), (new_authority(root, root_key), "key")):
        with pytest.raises(OperationRefused, match=text):
            rotate(history[-1], new)
    for name in ("next", "third", "Seriatim issuing"):
        history.append(rotate(history[-1], new_authority(root, authority(name, "root")[1])))
        assert all(map(serves_client_of, history))
        for retired in history[:-1]:
            chain = retired.sign_node(CLUSTER.cluster_id, 1, new_request().pem)
            assert not certificates.trusts(CA.read_bytes(), chain.encode() + CERTIFICATE.read_bytes())
    assert Path("third.pem").read_text() not in CERTIFICATE.read_text()
    with pytest.raises(OperationRefused, match="your own"):
        rotate(history[-1], new_authority())


def test_an_intermediate_may_have_the_name_of_its_root():
    (root, _), (_, key) = authority("root", options="-subj /O=Acme"), authority("sub", "root", options="-subj /O=Acme")
    assert serves_client_of(install(new_authority(root, key)))


def test_name_constraints_may_permit_only_one_cluster():
    cluster_id = bytes(range(16))
    names = f"permitted;DNS:{cluster_id.hex()}.seriatim.invalid,permitted;DNS:{SERVER_NAME}"
    (root, _), (_, key) = authority("root"), authority("issuing", "root", options=f"-addext nameConstraints={names}")
    check_certificate(cluster_id, 2, root.read_text(), issue(cluster_id, 2, root, key))
    assert begin(cluster_id, new_authority(), "", new_authority(root, key, cluster_id), has_clients=True, force=False)
    with pytest.raises(ConfigError, match="name constraints must permit"):
        issue(bytes(16), 2, root, key)


@pytest.mark.parametrize("options", ["-sha512", "-addext inhibitAnyPolicy=critical,0"])
def test_an_unsupported_intermediate_is_explained_and_works_as_an_anchor(options: str):
    (root, _), (issuing, key) = authority("root"), authority("issuing", "root", options=options)
    with pytest.raises(ConfigError, match=r"has an unsupported .* issuer in the CA file"):
        new_authority(root, key)
    assert serves_client_of(install(new_authority(issuing, key)))
