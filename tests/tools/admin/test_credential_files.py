"""`seriatim admin` preserves the layout of hand-written settings files. PEM files are read in common encodings."""

import tomllib
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from seriatim._reload.change import Change
from seriatim._reload.toml_edit import with_string, with_table, without_table
from seriatim.auth.certificates import read_pem
from seriatim.auth.keys import read_key, retiring_file, write_key
from seriatim.auth.users import read_users
from seriatim.cluster.certificates import generate
from seriatim.errors import ConfigError

CLIENTS = """# Our clients.
[ client . "A" ]  # since May
password = 'old#1'  # sent by post

# The second.
[client.B]
user = "b"
"""


@settings(deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(name=st.text(min_size=2), first=st.text(), second=st.text())
def test_any_name_and_secret_can_be_added_rotated_and_removed(name: str, first: str, second: str):
    path = "client", name
    text = with_string(with_table(CLIENTS, path, {"password": first}), path, "password", second)
    assert tomllib.loads(text)["client"][name] == {"password": second}
    assert without_table(text, path) == CLIENTS


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_an_edit_keeps_the_comments(tmp_path: Path, encoding: str):
    (file := tmp_path / "fix.toml").write_text(CLIENTS.rstrip(), encoding, newline="\r\n")
    for change, expected in (
        (Change("rotate", "fix", "A", "new"), CLIENTS.replace("'old#1'", '"new"')),
        (Change("rotate", "fix", "B", "new"), CLIENTS + 'password = "new"\n'),
        (Change("remove", "fix", "A"), '# Our clients.\n\n# The second.\n[client.B]\nuser = "b"\n'),
    ):
        assert change.writes(file) == {file: expected.encode()}


@pytest.mark.parametrize(
    ("text", "message"), [("client = { A = {}, B = {} }", "edit the file manually"), ("[client.A]", "last client")]
)
def test_an_unsafe_removal_is_refused(tmp_path: Path, text: str, message: str):
    (file := tmp_path / "fix.toml").write_text(text)
    with pytest.raises(ConfigError, match=message):
        Change("remove", "fix", "A").writes(file)


def test_a_rotation_is_idempotent_and_a_new_one_is_refused_until_the_old_key_is_revoked(tmp_path: Path):
    (file := tmp_path / "venue.key").write_text("second")
    (tmp_path / "venue.key.retiring").write_text("first")
    assert Change("rotate", "key", secret="second", keeps_old=True).writes(file) == {}
    with pytest.raises(ConfigError, match="revoke-old"):
        Change("rotate", "key", secret="third", keeps_old=True).writes(file)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_concatenated_pem_files_are_read_alike(tmp_path: Path, encoding: str):
    pem = generate(bytes(16), [])[0].certificate
    (file := tmp_path / "firms.pem").write_bytes(2 * pem.rstrip().replace("\n", " \r\n").encode(encoding))
    assert read_pem(file) == 2 * pem.encode()


def test_a_user_keeps_the_old_key_while_its_retiring_file_exists(tmp_path: Path):
    key_file, users_file = tmp_path / "desk.key", tmp_path / "users.toml"
    users_file.write_text('[desk]\nkey-file = "desk.key"\nroles = ["trade"]\n')
    for path in (key_file, retiring_file(key_file)):
        write_key(path)
    assert [user.retiring_key for user in read_users(users_file)] == [read_key(retiring_file(key_file))]
    retiring_file(key_file).unlink()
    assert [user.retiring_key for user in read_users(users_file)] == [b""]
