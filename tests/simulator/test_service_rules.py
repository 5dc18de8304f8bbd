"""The rules for a service's timers, replies, sets and standbys."""

import re
from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st

from seriatim import Service
from seriatim.errors import ConfigError, ServiceDiverged
from seriatim.services._execution.exchanges import TURNS_MAX
from seriatim.services._execution.sets import rebuild_sets
from seriatim.simulator import SimulatedVenue
from tests.simulator.deployment_campaign import Account, Relay, messages, version_of
from tests.simulator.service_campaign import MS, Pickled


@pytest.fixture
def calm():
    with SimulatedVenue(faults=()) as venue:
        yield venue


class Pacer(Pickled):
    topics = ("repeat", "once")

    def on_message(self, message):
        if message.topic == "repeat":
            self.repeat_timer("slice", 20 * MS)
        else:
            self.set_timer("late", self.now_ns + 20 * MS)

    def on_timer(self, name):
        self.publish(name, b"%d %d" % (self.now_ns, self.timer_lateness_ns()))


def test_a_repeating_timer_fires_once_and_a_single_one_is_late_after_an_outage_on_a_busy_log(calm):
    pacer, client = calm.service(Pacer, replicas=1), calm.client()
    client.publish("repeat", b"")
    calm.advance(0.07)
    pacer.kill()
    client.publish("once", b"")
    for _ in range(30):
        client.publish("other", b"")
        calm.advance(0.01)
    calm.heal()
    calm.advance(0.07)
    slices = messages(calm, "slice")
    gaps_ns = [later.time_ns - earlier.time_ns for earlier, later in pairwise(slices)]
    assert min(gaps_ns) > 8 * MS
    assert max(gaps_ns) > 300 * MS
    assert all(0 < each.time_ns - int(each.payload.split()[0]) < 8 * MS for each in slices)
    assert sum(int(each.payload.split()[1]) > 200 * MS for each in slices) == 1
    ((deadline_ns, lateness_ns),) = [map(int, each.payload.split()) for each in messages(calm, "late")]
    assert (deadline_ns, lateness_ns > 250 * MS) == (messages(calm, "once")[0].time_ns + 20 * MS, True)
    calm.check()


class Parrot(Pickled):
    """Answers everything, and passes the topic `start` on."""

    def __init__(self, topic, times):
        self.topics, self.times = [topic], times

    def on_message(self, message):
        for _ in range(1 if message.topic == "start" else self.times):
            self.publish("echo", b"") if message.topic == "start" else self.reply(message, b"")


@pytest.mark.seriatim(seeds=2)
@pytest.mark.parametrize("times", [1, 2])
def test_two_services_that_reply_to_everything_come_to_an_end(simulated_venue, times):
    venue = simulated_venue
    asker, _ = (venue.service(lambda topic=topic: Parrot(topic, times), name=topic) for topic in ("start", "echo"))
    venue.client().publish_many("start", [b""] * 2)
    venue.run_until(lambda: asker.counts["outputs"] >= 2 * (TURNS_MAX + 1))
    venue.advance(0.3)
    venue.check()
    assert asker.counts["outputs"] == 2 * (TURNS_MAX + 1)


class Watcher(Service):
    topics = ("in",)

    def on_message(self, message):
        self.set_timer(str(message.seq), self.now_ns + 20 * MS)

    def on_timer(self, name):
        self.publish("expired", name.encode())


@pytest.mark.parametrize(
    ("old", "new", "text"),
    [
        (Watcher, Watcher, "with timers it needs a snapshot"),
        (Account, Relay, "needs `snapshot` and `restore`"),
        (Account, type("Unsaveable", (Account,), {"snapshot": lambda _: 1 / 0}), "ZeroDivisionError.* in snapshot"),
    ],
)
def test_a_version_that_could_lose_state_or_never_hand_over_is_refused(calm, old, new, text):
    service, client = calm.service(old), calm.client()
    client.publish(old.topics[0], b"1")
    calm.advance(0.1)
    service.deploy(version_of(new, 2))
    for copy in (copies := service._copies[2:]):
        copy.may_fail = True
    calm.advance(1)
    assert all(re.search(text, str(copy.error)) for copy in copies), copies[0].error
    assert calm._log.service(service.name).version == 1


@pytest.mark.parametrize("steps", range(0, 400, 50))
def test_an_input_that_a_new_version_raises_at_is_handled_by_the_old_one_or_can_be_skipped(calm, steps):
    class Picky(Account):
        logic_version = 2

        def on_message(self, message):
            super().on_message(message)
            assert message.payload != b"2"

    account, client = calm.service(Account, replicas=1), calm.client()
    client.request("add", b"1")
    account.deploy(Picky)
    account._copies[1].may_fail = True
    calm.run_until(lambda: account._copies[0]._runner.machine.is_frozen)
    calm.run(steps)
    seq = client.publish("add", b"2")
    calm.advance(1)
    entry = calm._log.service("Account")
    has_reply = any(each.reply_to == seq for each in messages(calm))
    assert (entry.version, has_reply, entry.failure and entry.failure[0]) in ((1, True, None), (2, False, (seq, 0)))


@pytest.mark.parametrize("mistake", ["output", "topic", "timer"])
def test_a_wrong_standby_that_runs_beside_the_holder_stops_alone(calm, mistake):
    class Wrong(Account):
        topics = ("add", "other") if mistake == "topic" else ("add",)

        def on_message(self, _):
            self.set_timer("alarm", self.now_ns + MS) if mistake == "timer" else self.publish("alarm", b"")

        def on_timer(self, name):
            self.publish(name, b"")

    account, client = calm.service(Account, replicas=1), calm.client()
    calm.advance(0.05)
    (wrong := account._add_copy(Wrong)).may_fail = True
    calm.advance(0.05)
    for _ in range(2):
        client.publish("other" if mistake == "topic" else "add", b"0")
        calm.advance(0.2)
    assert isinstance(wrong.error, ServiceDiverged)
    assert (messages(calm, "alarm"), account.counts["takeovers"]) == ([], 0)
    calm.check()


def test_the_old_version_continues_if_the_new_one_dies_after_its_request(calm):
    account, client = calm.service(Account), calm.client()
    client.request("add", b"1")
    account.deploy(version_of(Account, 2))
    calm.run_until(lambda: any(copy._runner.machine.is_frozen for copy in account._copies[:2]))
    for copy in account._copies[2:]:
        copy.exit("dies")
    assert client.request("add", b"1").payload.startswith(b"1 2 ")
    calm.check()
    with pytest.raises(ConfigError, match="logic_version above 2"):
        account.deploy(Account)


class Holder:
    def __init__(self, items):
        self.by_name = {"a": [(items,)]}


ELEMENTS = st.lists(st.integers(-2, 200).map(lambda it: it if it < 0 else 8 * it) | st.tuples(st.integers(-2, 2)))


@given(ELEMENTS, ELEMENTS, st.booleans())
def test_the_order_of_a_rebuilt_set_does_not_depend_on_its_history(added, removed, is_in_class):
    items = {0}
    items.pop()
    items.update(added + removed)
    items.difference_update(removed)
    other = set(sorted(items, key=repr))  # noqa: C414
    for each in items, other:
        service = type("Mine", (Service,), {"items": each} if is_in_class else {})()
        service.nested = Holder(None if is_in_class else each)
        assert rebuild_sets(service)
    assert list(items) == list(other)
    assert [items.pop() for _ in list(items)] == [other.pop() for _ in list(other)]


def test_a_new_version_may_raise_at_an_input_that_the_old_one_has_handled(calm):
    class Picky(version_of(Account, 2)):
        def on_message(self, message):
            assert message.payload != b"2"
            super().on_message(message)

    account, client = calm.service(Account), calm.client()
    calm.advance(0.03)
    client.request("add", b"2")
    account.deploy(Picky)
    for copy in account._copies[2:]:
        copy.may_fail = True
    calm.run_until(lambda: calm._log.service("Account").version == 2)
    assert client.request("add", b"1").payload.startswith(b"2 4 ")
