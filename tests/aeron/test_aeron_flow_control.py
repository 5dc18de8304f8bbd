"""Flow control of a publication with several receivers."""

import time
from contextlib import ExitStack

import pytest

from seriatim.aeron import Aeron, Channel, MediaDriver
from seriatim.venue.supervisor.helpers import free_port
from tests.waiting import wait_for

TERM_BYTES = 1 << 16
MESSAGE = bytes(1_000)


@pytest.mark.parametrize(("flow_control", "continues"), [(None, True), ("min", False)])
def test_the_fastest_receiver_sets_the_pace_unless_flow_control_is_min(
    flow_control: str | None, continues: bool
) -> None:
    with ExitStack() as stack:
        drivers = [stack.enter_context(MediaDriver(counters_buffer_bytes=1 << 20)) for _ in range(3)]
        sender, *receivers = [stack.enter_context(Aeron(driver)) for driver in drivers]
        control = f"127.0.0.1:{free_port()}"
        channel = Channel.mdc(control, term_length_bytes=TERM_BYTES, flow_control=flow_control)
        publication = sender.add_exclusive_publication(channel, 1)
        active, idle = (aeron.add_subscription(Channel.mdc(control, "127.0.0.1:0"), 1) for aeron in receivers)
        wait_for(lambda: active.is_connected and idle.is_connected and publication.is_connected)
        last_progress_s = time.monotonic()

        def is_past_window_or_stalled() -> bool:
            """True once the publication is beyond the idle receiver's window, or has stalled although the active
            receiver reads. If progress is expected, no pause counts as a stall.
            """
            nonlocal last_progress_s
            if publication.offer(MESSAGE) > 0 or active.poll(lambda *_: None, 100):
                last_progress_s = time.monotonic()
            has_stalled = not continues and time.monotonic() - last_progress_s > 0.5
            return publication.position > 4 * TERM_BYTES or has_stalled

        wait_for(is_past_window_or_stalled)
        assert (publication.position > 4 * TERM_BYTES) == continues
        assert idle.image_count == 1
