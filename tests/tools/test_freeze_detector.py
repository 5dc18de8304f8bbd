"""The rules by which a process counts as frozen, on a virtual clock."""

from collections.abc import Callable

import pytest

from seriatim.venue.supervisor.freezes import BLOCKED_S, BUSY_S, Activity, Freeze, FreezeDetector, Pulse

STEP_S, PARK_S, DAY_S = 2, 4, 86_400
Timeline = Callable[[int], Activity]


def asleep(_: int) -> Activity:
    return Activity(awaits_disk=False, is_runnable=False, processor_s=7.0)


def running(share: float) -> Timeline:
    return lambda now_s: Activity(awaits_disk=False, is_runnable=True, processor_s=share * now_s)


def verdict(
    activity: Timeline, value: Callable[[int], int] = lambda _: 1, until_s: int = 3_600, step_s: int = STEP_S
) -> tuple[int, Freeze] | None:
    """The first verdict and its time, for a process that also has a healthy pulse."""
    detector = FreezeDetector(BUSY_S)
    for now_s in range(0, until_s, step_s):
        pulses = {"healthy": Pulse(now_s, PARK_S, "healthy"), "loop": Pulse(value(now_s), PARK_S, "stuck")}
        if freeze := detector.sample(now_s, pulses, lambda now_s=now_s: activity(now_s)):
            return now_s, freeze
    return None


def test_a_sleeping_process_with_one_stuck_loop_is_frozen_after_its_park_and_the_limit():
    assert verdict(asleep) == (PARK_S + BLOCKED_S, Freeze("stuck for 34 s", is_busy=False))


def test_a_healthy_process_is_not_examined():
    assert verdict(lambda _: pytest.fail("its threads were read"), lambda now_s: now_s // PARK_S) is None


def test_each_sign_of_life_starts_the_count_again():
    assert verdict(asleep, lambda now_s: now_s // int(BLOCKED_S)) is None


@pytest.mark.parametrize("is_runnable", [False, True])
def test_a_stalled_disk_counts_for_nothing_even_beside_a_spinning_thread(is_runnable: bool):
    assert verdict(lambda now_s: Activity(True, is_runnable, now_s * is_runnable)) is None


def test_the_count_begins_when_the_disk_is_back():
    at_s, _ = verdict(lambda now_s: asleep(now_s)._replace(awaits_disk=now_s <= 600))
    assert at_s == 600 + BLOCKED_S


def test_frequent_flushes_only_delay_the_verdict():
    at_s, _ = verdict(lambda now_s: asleep(now_s)._replace(awaits_disk=now_s % 4 == 0))
    assert at_s == pytest.approx(PARK_S + 2 * BLOCKED_S, abs=STEP_S)


@pytest.mark.parametrize("share", [1, 0.125])
def test_a_running_process_is_judged_by_the_processor_time_that_it_got(share: float):
    at_s, freeze = verdict(running(share))
    assert (at_s, freeze.is_busy) == (PARK_S + STEP_S + BUSY_S / share, True)


def test_a_starved_process_is_not_frozen():
    assert verdict(running(0)) is None


def test_processor_time_before_a_silence_does_not_count():
    assert verdict(running(1), lambda now_s: now_s if now_s % 600 > 20 else -1) is None


def test_a_paused_machine_counts_as_one_short_step():
    assert verdict(asleep, until_s=5 * DAY_S, step_s=DAY_S) is None


def test_a_thread_that_has_ended_is_forgotten():
    detector = FreezeDetector(BUSY_S)
    for now_s in range(0, 600, STEP_S):
        pulses = {"loop": Pulse(1, PARK_S, "stuck")} if now_s % BLOCKED_S else {}
        assert detector.sample(now_s, pulses, lambda: asleep(0)) is None
