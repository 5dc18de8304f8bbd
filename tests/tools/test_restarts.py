"""A child process runs the installed code, whatever lies in the working directory."""

import os
import re
from pathlib import Path
from unittest.mock import Mock, patch

import pytest

from seriatim.venue.components import Component
from seriatim.venue.service_copies import ServiceComponent
from seriatim.venue.supervisor.helpers import python_process
from seriatim.venue.supervisor.venue import SupervisedVenue
from tests.tidy.repository import text, written
from tests.waiting import TIMEOUT_S

SHADOW = "raise SystemExit('shadowed')"


@pytest.mark.parametrize("launcher", [(), ("env",)])
def test_a_new_interpreter_ignores_the_working_directory(tmp_path: Path, launcher: tuple[str, ...]):
    (tmp_path / "colorsys.py").write_text(SHADOW)
    with python_process("-m", "colorsys", launcher=launcher, cwd=tmp_path) as process:
        assert process.wait(TIMEOUT_S) == 0


def test_every_other_interpreter_has_a_safe_path():
    sources = [name for name in written(".py") if not name.startswith("tests/") and "start_process(" not in text(name)]
    sources.remove("src/seriatim/__main__.py")  # it replaces itself with its own command line
    assert [name for name in sources if re.search(r'sys\.executable(?!,\s+"-[PI]")', text(name))] == []


@pytest.mark.system
@pytest.mark.parametrize("target", ["mine:Mine", "venue/mine.py:Mine"])
def test_a_service_finds_its_modules_which_shadow_none_of_ours(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, target: str
):
    monkeypatch.chdir(tmp_path)
    (folder := tmp_path / "venue").mkdir()
    for directory in (tmp_path, folder):
        (directory / "signal.py").write_text(SHADOW)
    Path("helper.py").write_text("WORD = 'found'")
    (folder / "mine.py").write_text(
        f"import helper, os\nassert {str(folder)!r} in os.environ['PYTHONPATH']\nraise KeyError(helper.WORD)"
    )
    copy = ServiceComponent.add_to(SupervisedVenue(folder, str(tmp_path / "driver")), "copy", ("service", target))
    try:
        copy.supervised.spawn()
        assert "KeyError('found')" in copy.supervised.exit_reason()
    finally:
        copy.close()


def test_a_restart_after_an_installation_is_reported(tmp_path: Path):
    (build := tmp_path / "_build.py").touch()
    with patch("seriatim._build.__file__", str(build)), patch("seriatim.venue.components.log") as log:
        component = Component("node", Mock(is_running=False), "", restart_delay_s=-1)
        for warnings in (0, 1):
            component.poll()
            component.poll()
            assert (component.restarts, log.warning.call_count) == (warnings + 1, warnings)
            os.utime(build, (1, 1))
