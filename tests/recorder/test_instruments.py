"""Any authenticated user can query the recorder for the venue's instruments."""

from decimal import Decimal
from pathlib import Path

import pytest

from seriatim.auth.users import User
from seriatim.client import Client, fetch_instruments
from seriatim.client._instruments import instruments
from seriatim.config import IPC, ClientConfig
from seriatim.engine import LISTING, Instrument, ListingStatus
from seriatim.errors import FollowRefused, NoRecorder
from seriatim.schemas import FollowEnd, Roles, TradingPhase
from tests.bus.bus_help import instrument
from tests.venue import ThreadedVenue


@pytest.mark.system
def test_any_user_gets_all_instruments_including_one_just_defined(tmp_path: Path, aeron_dir: str):
    users = (User("desk", b"desk's", Roles.TRADE),)
    trader_config = ClientConfig(aeron_dir=aeron_dir, recorder=IPC, user="desk", key=b"desk's")
    with (
        ThreadedVenue(tmp_path, aeron_dir, key=b"venue", users=users),
        Client(ClientConfig(aeron_dir=aeron_dir, key=b"venue")) as operator,
    ):
        assert instruments(trader_config).tolist() == []
        for number in (7, 3, 12):
            operator.call(instrument(number, f"TREE{number}"))
            assert number in instruments(trader_config)["id"]
        terms = instruments(trader_config)
        assert terms.dtype == LISTING
        assert terms["id"].tolist() == [3, 7, 12]
        assert terms[0].tolist() == (1, 1, 3, -2, 0, b"TREE3", TradingPhase.CONTINUOUS, ListingStatus.LISTED)
        assert list(fetch_instruments(trader_config)) == [
            Instrument(number, f"TREE{number}", Decimal("0.01"), Decimal(1)) for number in (3, 7, 12)
        ]
        with pytest.raises(FollowRefused, match="check the user and the key") as refused:
            instruments(ClientConfig(aeron_dir=aeron_dir, recorder=IPC, user="desk", key=b"another's"))
        assert refused.value.reason is FollowEnd.DENIED


@pytest.mark.system
def test_instruments_spanning_several_messages_arrive_complete(tmp_path: Path, aeron_dir: str):
    count = 5_000
    with ThreadedVenue(tmp_path, aeron_dir), Client(ClientConfig(aeron_dir=aeron_dir, recorder=IPC)) as operator:
        for number in range(1, count + 1):
            operator.submit(instrument(number))
        operator.wait_all()
        assert instruments(operator.config)["id"].tolist() == list(range(1, count + 1))


def test_an_instruments_query_without_a_recorder_raises(aeron_dir: str):
    with pytest.raises(NoRecorder, match="seriatim recorder"):
        instruments(ClientConfig(aeron_dir=aeron_dir, recorder=IPC, timeout_s=0.5))
