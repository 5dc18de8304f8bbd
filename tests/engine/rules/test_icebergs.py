"""Iceberg orders: display, refresh, and the treatment of hidden quantity."""

from seriatim.engine import Side
from tests.engine.harness import FOK, IOC, ME, OTHER


def test_an_iceberg_refreshes_at_the_back_of_the_queue(harness):
    harness.sell(1, 25, 100, display_quantity=10)
    harness.sell(2, 5, 100)
    assert harness.book(Side.SELL) == [(100, 15)]
    assert harness.buy(3, 10, 100) == ["3 accepted", "3 buys 10 @ 100 with 1", "1 shows 10 of 15"]
    assert harness.queue(Side.SELL, 100) == [(2, 5), (1, 10)]


def test_a_taker_matches_refreshed_slices_again(harness):
    harness.sell(1, 25, 100, display_quantity=10)
    harness.sell(2, 5, 100)
    assert harness.buy(3, 30, 100) == [
        "3 accepted",
        "3 buys 10 @ 100 with 1",
        "1 shows 10 of 15",
        "3 buys 5 @ 100 with 2",
        "3 buys 10 @ 100 with 1",
        "1 shows 5 of 5",
        "3 buys 5 @ 100 with 1",
    ]
    assert harness.book(Side.SELL) == []


def test_a_partly_filled_slice_keeps_its_priority(harness):
    harness.sell(1, 25, 100, display_quantity=10)
    harness.sell(2, 5, 100)
    assert harness.buy(3, 4, 100) == ["3 accepted", "3 buys 4 @ 100 with 1"]
    assert harness.queue(Side.SELL, 100) == [(1, 6), (2, 5)]


def test_the_last_slice_may_be_smaller(harness):
    harness.sell(1, 12, 100, display_quantity=10)
    assert harness.buy(2, 10, 100)[-1] == "1 shows 2 of 2"
    assert harness.buy(3, 10, 100, time_in_force=IOC) == [
        "3 accepted",
        "3 buys 2 @ 100 with 1",
        "3 cancelled 8: UNFILLED",
    ]


def test_the_remainder_of_an_aggressive_iceberg_displays_its_peak(harness):
    harness.sell(1, 7, 100)
    assert harness.buy(2, 20, 100, display_quantity=5) == ["2 accepted", "2 buys 7 @ 100 with 1"]
    assert harness.book(Side.BUY) == [(100, 5)]


def test_fill_or_kill_and_minimum_quantity_count_hidden_lots(harness):
    harness.sell(1, 25, 100, display_quantity=1)
    assert harness.buy(2, 20, 100, time_in_force=FOK, session=ME)[-1] == "1 shows 1 of 5"
    assert harness.buy(3, 6, 100, time_in_force=FOK) == ["3 accepted", "3 cancelled 6: UNFILLED"]
    assert harness.buy(4, 9, 100, time_in_force=IOC, minimum_quantity=5)[-2:] == [
        "4 buys 1 @ 100 with 1",
        "4 cancelled 4: UNFILLED",
    ]


def test_a_reduce_takes_hidden_lots_first(harness):
    harness.sell(1, 25, 100, display_quantity=10)
    harness.sell(2, 5, 100)
    assert harness.reduce(1, 12, OTHER) == ["1 reduced by 12 to 13"]
    assert harness.queue(Side.SELL, 100) == [(1, 10), (2, 5)]
    assert harness.reduce(1, 9, OTHER) == ["1 reduced by 9 to 4"]
    assert harness.queue(Side.SELL, 100) == [(1, 4), (2, 5)]


def test_a_replace_keeps_the_display_quantity(harness):
    harness.sell(1, 25, 100, display_quantity=10)
    harness.sell(2, 5, 100)
    harness.buy(3, 4, 100)
    assert harness.replace(1, 20, 100, OTHER) == ["1 replaced, 16 @ 100, priority kept"]
    assert harness.queue(Side.SELL, 100) == [(1, 6), (2, 5)]
    assert harness.replace(1, 30, 100, OTHER) == ["1 replaced, 26 @ 100, priority lost"]
    assert harness.queue(Side.SELL, 100) == [(2, 5), (1, 10)]
    assert harness.replace(1, 8, 101, OTHER) == ["1 replaced, 4 @ 101, priority lost"]
    assert harness.queue(Side.SELL, 101) == [(1, 4)]


def test_a_replace_may_not_make_too_many_slices(harness):
    harness.sell(1, 1000, 100, display_quantity=1)
    assert harness.replace(1, 1001, 100, OTHER) == ["rejected: INVALID_DISPLAY_QUANTITY"]


def test_queue_positions_count_displayed_lots(harness):
    harness.sell(1, 25, 100, display_quantity=10)
    harness.sell(2, 5, 100)
    position = harness.engine.queue_position(OTHER, 2)
    assert (position.orders_ahead, position.quantity_ahead) == (1, 10)
    assert harness.engine.queue_position(OTHER, 1).leaves == 25
