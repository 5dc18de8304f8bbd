"""Directory names resolve to the same path from any working directory."""

import os
from pathlib import Path

import pytest

from seriatim._transport.drivers import is_driver_running, start_driver
from seriatim.config import ClientConfig, driver_folder
from seriatim.errors import ConfigError
from seriatim.tools.options.param_types import NonEmptyPath


def test_a_named_driver_is_found_from_any_working_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    name = f"test-{os.getpid()}"
    (tmp_path / "elsewhere").mkdir()
    monkeypatch.chdir(tmp_path)
    with start_driver(name) as driver:
        monkeypatch.chdir("elsewhere")
        assert ClientConfig(aeron_dir=name).aeron_dir == driver.dir
        assert is_driver_running(driver.dir)
    assert not Path(driver.dir).exists()
    assert not (tmp_path / name).exists()


def test_a_driver_in_the_working_directory_is_found_by_its_directory_name(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.chdir(tmp_path)
    with start_driver("./driver") as driver:
        assert driver_folder("driver") == driver.dir == str(tmp_path / "driver")


def test_a_path_is_made_absolute_at_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", "/home-of-a-user")
    assert driver_folder("a/b") == driver_folder(Path("a/b")) == str(tmp_path / "a/b")
    assert driver_folder(".") == str(tmp_path)
    assert driver_folder("~/b") == "/home-of-a-user/b"
    assert driver_folder("/dev/shm/venue") == "/dev/shm/venue"
    with pytest.raises(ConfigError, match="is empty"):
        driver_folder("")


def test_only_a_leading_tilde_expands_to_the_home_directory(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("HOME", "/home-of-a-user")
    assert NonEmptyPath().convert("~/venue", None, None) == Path("/home-of-a-user/venue")
    assert NonEmptyPath().convert("a~/venue", None, None) == Path("a~/venue")
