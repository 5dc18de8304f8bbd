"""What every long-running command relies on, without starting one."""

from pathlib import Path
from unittest.mock import Mock, patch

import pytest

from seriatim._common.log import Log
from seriatim.venue.runtime.readiness import notify_ready, notifying
from seriatim.venue.runtime.scratch import scratch_folder
from tests.waiting import wait_for


def test_a_scratch_directory_is_removed_although_its_removal_is_interrupted(tmp_path: Path):
    interrupted = patch("shutil.rmtree", side_effect=KeyboardInterrupt)
    with pytest.raises(KeyboardInterrupt), interrupted, scratch_folder("scratch-", tmp_path) as folder:
        (folder / "journal").touch()
    wait_for(lambda: not folder.exists())


def test_a_missing_notify_socket_is_only_a_warning(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("NOTIFY_SOCKET", "missing.socket")
    monkeypatch.setattr(Log, "handler", handler := Mock())
    with notifying():
        notify_ready()
    _, level, _, details = handler.call_args.args
    assert (level, details["socket"]) == ("warning", "missing.socket")
