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
from seriatim.config import NodeConfig
from seriatim.errors import ConfigError
from seriatim.gateways.fix.settings import Counterparty, read_config
from seriatim.sequencer.service.reload import check_reassignment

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


def test_an_inline_table_is_removed_only_if_it_has_its_own_line():
    assert without_table("[client]\nBA = {}\nA = {user = 'a'}\n", ("client", "A")) == "[client]\nBA = {}\n"
    with pytest.raises(ConfigError, match="edit the file manually"):
        without_table("client = { A = {}, B = {} }", ("client", "A"))


def test_the_last_fix_client_is_removed_without_admitting_everyone_and_can_return(tmp_path: Path):
    head = 'listen = ["192.0.2.1:9878"]\nlisten-beyond-loopback = true\n'
    (file := tmp_path / "fix.toml").write_text(f'{head}[client.A]\npassword = "old"')
    for change, expected in (
        (Change("remove", "fix", "A"), Counterparty(comp_id="A", disabled=True)),
        (Change("add", "fix", "A", "new"), Counterparty(comp_id="A", password="new")),
    ):
        file.write_bytes(change.writes(file)[file])
        assert read_config(file, "driver").counterparties == (expected,)


def test_a_user_with_accounts_can_be_removed_where_accounts_cannot_be_reassigned(tmp_path: Path):
    write_key(tmp_path / "desk.key")
    (file := tmp_path / "users.toml").write_text('[desk]\nkey-file = "desk.key"\nroles = ["trade"]\naccounts = [7]')
    listed, removed = (NodeConfig(journal=tmp_path, key=b"k" * 32, users=users) for users in (read_users(file), ()))
    check_reassignment(listed, removed, 6)
    with pytest.raises(ConfigError, match="restart"):
        check_reassignment(removed, listed, 6)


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
