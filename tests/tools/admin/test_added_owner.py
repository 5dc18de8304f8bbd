"""The check after a credential is added, while the log lags or no recorder responds."""

from itertools import chain, repeat
from types import SimpleNamespace

import click
import pytest

from seriatim.client._owners import OwnerFunds
from seriatim.engine.state.credentials import BindingStatus, Credentials
from seriatim.errors import ConfigError, NoAnswer
from seriatim.tools.commands.admin import added_owner
from tests.waiting import TIMEOUT_S


@pytest.fixture
def check(monkeypatch: pytest.MonkeyPatch, tmp_path):
    """Run the check against a recorder that gives `responses` in turn, and then repeats the last."""

    def run(name: str, *responses: OwnerFunds | Exception, running: tuple[str, ...] = ("node", "recorder")) -> None:
        script = chain(responses, repeat(responses[-1]))

        def query_owner(*_, **__) -> OwnerFunds:
            if isinstance(response := next(script), Exception):
                raise response
            return response

        processes = [SimpleNamespace(kind=kind, files={}) for kind in running]
        monkeypatch.setattr(added_owner, "venue_processes", lambda _: processes)
        monkeypatch.setattr(added_owner, "query_owner", query_owner)
        monkeypatch.setattr(added_owner, "query_credentials", lambda *_, **__: (1, Credentials({}, {})))
        with click.Context(click.Command("add")):
            added_owner.check_not_locked(name, cluster=None, key_file=None, aeron_dir=str(tmp_path))

    monkeypatch.setattr(added_owner, "RECORD_TIMEOUT_S", 0)
    return run


def owner(name: str, binding: BindingStatus | None, *, is_known: bool = True) -> OwnerFunds:
    return OwnerFunds(name, is_known, binding, SimpleNamespace(balances=()))


@pytest.mark.parametrize(
    "response",
    [NoAnswer("no recorder responds"), owner("", None, is_known=False), owner("desk", BindingStatus.REMOVED)],
    ids=["silent", "unknown", "removed"],
)
def test_a_name_that_could_not_be_checked_gets_a_warning(check, capsys, response):
    check("fix:ACME", response)
    assert "funds show fix:ACME" in capsys.readouterr().err


def test_a_node_without_a_recorder_gets_the_warning(check, capsys):
    check("desk", owner("desk", BindingStatus.LOCKED), running=("node",))
    assert "funds show desk" in capsys.readouterr().err


@pytest.mark.parametrize(("name", "binding"), [("desk", BindingStatus.LISTED), ("fix:ACME", None)])
def test_a_name_that_is_in_order_gets_none(check, capsys, name, binding):
    check(name, owner("desk", binding))
    assert capsys.readouterr().err == ""


def test_a_customer_of_that_name_is_not_taken_for_the_new_user(check, monkeypatch):
    monkeypatch.setattr(added_owner, "RECORD_TIMEOUT_S", TIMEOUT_S)
    with pytest.raises(ConfigError, match="user enable ann"):
        check("ann", owner("ann", None), owner("ann", BindingStatus.LOCKED))
