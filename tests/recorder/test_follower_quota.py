"""Each user has a quota of the recorder's follower slots."""

from contextlib import ExitStack
from pathlib import Path

import pytest

import seriatim
from seriatim.auth.users import User
from seriatim.client._instruments import instruments
from seriatim.config import IPC, ClientConfig, RecorderConfig
from seriatim.errors import FollowRefused
from seriatim.journal.storage.bounds import journal_end
from seriatim.schemas import FollowEnd, Roles
from tests.venue import RecorderThread
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system


def test_one_observer_leaves_slots_for_others_the_operator_and_queries(recorded: Path, tmp_path: Path, aeron_dir: str):
    users = tuple(User(name, name.encode(), Roles.OBSERVE) for name in ("eye", "ear"))
    config = RecorderConfig(
        journal=recorded / "journal",
        log=tmp_path / "log",
        aeron_dir=aeron_dir,
        key=b"venue",
        users=users,
        followers_max=16,
    )
    next_seq = journal_end(config.journal) + 1  # a follower that leaves a backlog unread loses its slot
    slots = {"eye": 0, "ear": 0, "": 0}
    with RecorderThread(config), ExitStack() as stack:

        def fill(user: str, key: bytes) -> None:
            while True:
                follow = seriatim.follow(next_seq, user=user, key=key, channel=IPC, aeron_dir=aeron_dir)
                stack.enter_context(follow)
                slots[user] += 1

        for user, key in (("eye", b"eye"), ("ear", b"ear"), ("", b"venue")):
            with pytest.raises(FollowRefused) as refused:
                fill(user, key)
            assert refused.value.reason == FollowEnd.TOO_MANY
        assert len(instruments(ClientConfig(aeron_dir=aeron_dir, user="eye", key=b"eye", timeout_s=TIMEOUT_S)))
    assert slots == {"eye": 8, "ear": 4, "": 4}
